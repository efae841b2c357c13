"""Selection and order of the tests, and the process state that all of them rely on."""

from __future__ import annotations

import ctypes
import os

import pytest

from tests.requirements import need, need_hosts, table

pytest_plugins = ["raftfleet.testing.fixtures"]

_RT_SIGACTION = {"x86_64": 13, "aarch64": 134}
_GLIBC_SIGNALS = (32, 33)
SLOW = {path: int(seconds) for seconds, path in table("slow.txt")}
_DEFAULT_SECONDS_ON_HOSTS = 20


@pytest.hookimpl(tryfirst=True)  # before -m deselects tests
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests that `make test` runs as `quick`, and move the longest files to the front."""
    seconds: dict[str, int] = {}
    for item in items:
        file = _file(item)
        on_hosts = item.get_closest_marker("hosts") is not None
        listed = SLOW.get(file, SLOW.get(f"{file.rpartition('/')[0]}/"))
        estimate = listed or (_DEFAULT_SECONDS_ON_HOSTS if on_hosts else 0)
        if not estimate:
            item.add_marker("quick")
        seconds[file] = max(seconds.get(file, 0), estimate)
    items.sort(key=lambda item: -seconds[_file(item)])


def _file(item: pytest.Item) -> str:
    return item.nodeid.partition("::")[0]


def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.get_closest_marker("hosts"):
        need_hosts()
    if item.get_closest_marker("root") and os.geteuid() != 0:
        pytest.skip("needs root")
    for marker in item.iter_markers("needs"):
        need(*marker.args)


def pytest_configure() -> None:
    """Reset the two glibc-internal signals that GNU make leaves ignored (glibc 2.36, posix_spawn).

    Tests assert that nodes and hosts ignore no signals, and they would inherit these two. glibc
    refuses to change them, so this uses the system call directly.
    """
    number = _RT_SIGACTION.get(os.uname().machine)
    if number is None:
        return
    default = ctypes.create_string_buffer(64)  # a struct sigaction of zeros is SIG_DFL
    libc = ctypes.CDLL(None, use_errno=True)
    for signal in _GLIBC_SIGNALS:
        libc.syscall(number, signal, default, None, ctypes.c_size_t(8))
