"""The fixture `cluster`, which consecutive live tests of a product share."""

import gc
import shutil
from contextlib import ExitStack

import pytest

from tests.e2e.by_hand.hosts import empty_hosts
from tests.products import DIRECTORY
from tests.products.cluster import ProductCluster, cluster_class
from tests.products.plugin import is_hardened, is_live, shares_cluster

_FAILED = pytest.StashKey[bool]()


class _Shared(ExitStack):
    """Holds the one running cluster of this process."""

    cluster: ProductCluster | None = None

    def remove(self) -> None:
        self.cluster = None
        self.close()


_shared = _Shared()


@pytest.fixture
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory):
    """A healthy cluster of the directory's product, with user data and the inventory from `init`."""
    assert shares_cluster(request.node), (
        "move this test to one of `LIVE_FILES`, which `make test` omits"
    )
    product, release = request.path.parent.name, request.config.option.release
    if _shared.cluster is None:
        request.config.add_cleanup(_shared.remove)  # after an interruption
        kind = cluster_class(product)
        made = kind(next(iter(kind.RELEASES)) if release in {None, "default"} else release)
        made.install()
        folder = tmp_path_factory.mktemp(product)
        hardening = kind.HARDENING if is_hardened(request.node) else None
        hosts = empty_hosts(folder, product, *kind.HOST_OPTIONS, hardening=hardening)
        made.hosts = _shared.enter_context(hosts)
        _shared.callback(made.close)
        made.start()
        made.write_user_data()
        made.init()
        _shared.cluster = made
    running = _shared.cluster
    yield running
    if running.recordings.exists():
        if request.config.option.record and not request.node.stash.get(_FAILED, True):
            target = DIRECTORY / product / "recordings" / running.release
            shutil.copytree(running.recordings, target, dirs_exist_ok=True)
        shutil.rmtree(running.recordings)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item):
    report = yield
    if report.failed or report.when == "call":
        item.stash[_FAILED] = report.failed
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None):
    """Remove the cluster unless the next test can use it."""
    is_sound = False
    try:
        yield
        has_run = _FAILED in item.stash
        is_sound = not (
            has_run and (item.stash[_FAILED] or item.get_closest_marker("spoils_cluster"))
        )
    finally:
        is_needed = (
            nextitem
            and shares_cluster(nextitem)
            and nextitem.path.parent == item.path.parent
            and is_hardened(nextitem) == is_hardened(item)
        )
        if not (is_sound and is_needed and _shared.cluster):
            had_clients = _shared.cluster or (_FAILED in item.stash and is_live(item))
            _shared.remove()
            if had_clients:  # the warnings about their sockets would fail a later test
                gc.collect()
