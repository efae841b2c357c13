"""A Debian virtual machine that runs etcd, for tests that reset a host.

It is built with debootstrap and run by QEMU without hardware acceleration, so it is slow. It has no
outbound network access, and accepts SSH on a port of 127.0.0.1.
"""

from __future__ import annotations

import shutil
import socket
import subprocess
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_PACKAGES = (
    "systemd-sysv",
    "dbus",
    "udev",
    "openssh-server",
    "iproute2",
    "procps",
    "etcd-server",
    "linux-image-cloud-amd64",
    "initramfs-tools",
)
_NETWORK = "[Match]\nName=e*\n[Network]\nDHCP=yes\n"
_BOOTED = 300
"""Boot timeout in seconds."""


def build(folder: Path) -> None:
    """Make ``disk.img``, ``kernel``, ``initrd`` and the ``key`` that root logs in with."""
    for tool, package in (
        ("debootstrap", "debootstrap"),
        ("qemu-system-x86_64", "qemu-system-x86"),
    ):
        if shutil.which(tool) is None:
            pytest.skip(f"{tool} is missing: apt-get install {package}")
    files, key = folder / "files", folder / "key"
    packages = ",".join(_PACKAGES)
    _run("debootstrap", "--variant=minbase", f"--include={packages}", "bookworm", files)
    _run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
    (files / "root" / ".ssh").mkdir(mode=0o700, exist_ok=True)
    shutil.copy(key.with_suffix(".pub"), files / "root/.ssh/authorized_keys")
    (files / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (files / "etc/resolv.conf").write_text("")
    (files / "etc/fstab").write_text("/dev/vda / ext4 defaults 0 1\n")
    (files / "etc/systemd/network/10.network").write_text(_NETWORK)
    _run("chroot", files, "systemctl", "enable", "systemd-networkd", "ssh", "etcd")
    for name, pattern in (("kernel", "vmlinuz-*"), ("initrd", "initrd.img-*")):
        shutil.copy(next((files / "boot").glob(pattern)), folder / name)
    _run("truncate", "-s", "3G", folder / "disk.img")
    _run("mke2fs", "-q", "-t", "ext4", "-d", files, folder / "disk.img")
    shutil.rmtree(files)


@contextmanager
def running(folder: Path) -> Iterator[int]:
    """Run the machine; yield the port on which it answers SSH."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [
        "qemu-system-x86_64",
        "-accel",
        "tcg,thread=multi",
        "-smp",
        "2",
        "-m",
        "1024",
        "-kernel",
        "kernel",
        "-initrd",
        "initrd",
        "-append",
        "root=/dev/vda rw console=ttyS0",
        "-drive",
        "file=disk.img,format=raw,if=virtio",
        "-netdev",
        f"user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:{port}-:22",
        "-device",
        "virtio-net-pci,netdev=net",
        "-display",
        "none",
        "-monitor",
        "none",
        "-serial",
        "file:console",
    ]
    machine = subprocess.Popen(command, cwd=folder)
    try:
        latest = time.monotonic() + _BOOTED
        while not _answers(port):
            assert time.monotonic() < latest, (folder / "console").read_text()[-2000:]
        unknown = ("-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null")
        login = ("ssh", *unknown, "-i", folder / "key", "-p", port, "root@127.0.0.1")
        _run(*login, "systemctl is-system-running --wait || true")
        # A freshly booted host refuses the cluster lock for 30 s, because an earlier holder may
        # still be active.
        _run(*login, "while read -r up _ </proc/uptime && [ ${up%.*} -le 30 ]; do sleep 1; done")
        yield port
    finally:
        machine.terminate()
        machine.wait()


def _answers(port: int) -> bool:
    """Return whether sshd sends its banner. QEMU accepts connections before the guest has booted."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
            return connection.recv(4) == b"SSH-"
    except OSError:
        time.sleep(0.2)
        return False


def _run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True, stdout=subprocess.DEVNULL)
