"""Shifts the wall clock of selected processes. This script runs on the hosts.

A process reads the time through the vDSO, a library that the kernel maps into its memory. This
script patches each selected process's private copy of the vDSO. The host's clock and
CLOCK_MONOTONIC do not change. It needs only Python 3 on x86-64.
"""

from __future__ import annotations

import os
import signal
import struct
import sys
import time
from contextlib import suppress
from pathlib import Path

FUNCTIONS = {
    # mov eax, 228; syscall; test edi, edi; je 1f; cmp edi, 5; jne 2f; 1: test eax, eax; jne 2f;
    # add qword [rsi], SECONDS; 2: ret
    b"__vdso_clock_gettime": ("b8e40000000f0585ff740583ff05750b85c07507488106", "c3"),
    # mov eax, 96; syscall; test eax, eax; jne 1f; test rdi, rdi; je 1f; add qword [rdi], SECONDS;
    # 1: ret
    b"__vdso_gettimeofday": ("b8600000000f0585c0750c4885ff7407488107", "c3"),
    # mov eax, 201; syscall; add rax, SECONDS; test rdi, rdi; je 1f; mov [rdi], rax; 1: ret
    b"__vdso_time": ("b8c90000000f054805", "4885ff7403488907c3"),
}
"""The machine code that replaces each of the kernel's wall clock functions in a process.

Each value is two hex strings. The clock shift in seconds is inserted between them.
"""

PATCH_TIMEOUT = 5.0
"""The timeout in seconds for patching the clock functions of one process."""
MAX_STOP = 0.02
"""The maximum seconds for which a process is paused in one attempt to patch its clock."""
PAGE = 4096


def vdso(pid: int | str) -> tuple[int, bytes]:
    """Return the address and bytes of a process's vDSO, the kernel code that reads the clock."""
    for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
        if line.endswith("[vdso]"):
            start, end = (int(address, 16) for address in line.split()[0].split("-"))
            with Path(f"/proc/{pid}/mem").open("rb", buffering=0) as memory:
                return start, os.pread(memory.fileno(), end - start, start)
    raise LookupError("the process has no vDSO to patch, so its clock cannot be shifted")


def functions(image: bytes) -> dict[bytes, int]:
    """Return the offset of each symbol in a vDSO image, which is an ELF file mapped at offset 0."""
    (headers,) = struct.unpack_from("<Q", image, 32)
    size, count = struct.unpack_from("<HH", image, 54)
    places = [struct.unpack_from("<IIQQQQ", image, headers + size * n) for n in range(count)]
    dynamic = next(place for place in places if place[0] == 2)
    entries = range(dynamic[2], dynamic[2] + dynamic[5], 16)
    known = dict(struct.unpack_from("<QQ", image, at) for at in entries)
    names, symbols = known[5], known[6]
    offsets = {}
    for at in range(symbols, names, 24):  # the string table follows the symbol table
        name, _, _, _, value = struct.unpack_from("<IBBHQ", image, at)
        offsets[image[names + name : image.index(b"\0", names + name)]] = value
    return offsets


def shifted(image: bytes, seconds: int) -> bytes:
    """Return a copy of a vDSO (the kernel's clock code) that adds ``seconds`` to the wall clock.

    The new clock functions are placed in unused space at the end of the image, and the original
    functions jump to them.
    """
    changed = bytearray(image)
    free = len(image.rstrip(b"\0")) + 32 & ~15
    for name, at in functions(image).items():
        if name in FUNCTIONS:
            before, after = map(bytes.fromhex, FUNCTIONS[name])
            code = before + struct.pack("<i", seconds) + after
            changed[at : at + 5] = b"\xe9" + struct.pack("<i", free - at - 5)
            changed[free : free + len(code)] = code
            free += len(code)
    if len(changed) != len(image):
        raise LookupError("the vDSO has no free space for the patch that shifts the clock")
    return bytes(changed)


def state(process: Path) -> str:
    """Return the one-letter state of a process or thread from /proc."""
    return (process / "stat").read_text().rpartition(") ")[2][0]


def stopped_at(process: Path) -> list[int] | None:
    """Return the instruction pointer of every thread, or None if a thread is still running."""
    threads = []
    try:
        for thread in (process / "task").iterdir():
            if state(thread) not in "Tt":
                return None
            threads.append(int((thread / "syscall").read_text().split()[-1], 16))
    except (OSError, ValueError):  # a thread has exited or has not stopped yet
        return None
    return threads


def replace(pid: int, start: int, image: bytes) -> None:
    """Overwrite a process's vDSO (the kernel's clock code) at address ``start`` with ``image``.

    The process is paused briefly. If a thread is executing that code, the attempt is repeated.
    """
    process, deadline = Path(f"/proc/{pid}"), time.monotonic() + PATCH_TIMEOUT
    paused = state(process) in "Tt"
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP, signal.SIGINT, signal.SIGTERM})
    while time.monotonic() < deadline:
        os.kill(pid, signal.SIGSTOP)
        try:
            threads, soon = None, time.monotonic() + MAX_STOP
            while threads is None and time.monotonic() < soon:
                threads = stopped_at(process)
            if threads and not any(start <= pointer < start + len(image) for pointer in threads):
                write(pid, start, image)
                return
        finally:
            if not paused:
                os.kill(pid, signal.SIGCONT)
        time.sleep(MAX_STOP)  # let the process run before the next attempt
    sys.exit(f"cannot shift the clock of process {pid}: a thread was always inside the vDSO")


def write(pid: int | str, start: int, image: bytes) -> None:
    """Write ``image`` into the memory of a process, even if the pages are read-only.

    Pages are written last to first, so that the replacement code exists before any jump to it.
    """
    with Path(f"/proc/{pid}/mem").open("r+b", buffering=0) as memory:
        for at in reversed(range(0, len(image), PAGE)):
            os.pwrite(memory.fileno(), image[at : at + PAGE], start + at)


def missing_prerequisite(pids: list[int]) -> str:
    """Name a missing prerequisite for shifting the clocks of these processes, or return "".

    Shifting a clock patches a process's vDSO (the kernel's clock code). To test whether the kernel
    permits that, this script shifts its own clock.
    """
    if os.uname().machine != "x86_64":
        return "an x86-64 processor, which is needed to shift the clock of a process"
    start, ours = vdso("self")
    try:
        before = time.time()
        write("self", start, shifted(ours, 1000))
        if not 999 < time.time() - before < 1100:
            return "a kernel that provides the time through the vDSO"
    except (OSError, LookupError, ValueError, struct.error) as error:
        return f"a kernel whose vDSO (clock code) raftfleet can patch ({error}): use a host with another kernel"
    for pid in pids:
        try:
            if vdso(pid)[1] != ours:
                what = f"process {pid} is a 32-bit binary, or its clock is already shifted"
                return f"a node whose clock can be shifted: {what}"
        except OSError as error:
            return f"the privilege to modify process {pid} ({error.strerror}): log in as root"
    return ""


def main(act: str, seconds: int, pids: list[int]) -> None:
    """Perform the action ``act`` on the wall clocks of the processes ``pids``.

    * ``check`` prints why their clocks cannot be shifted, or nothing if they can.
    * ``shift`` sets their clocks ``seconds`` ahead of the host's clock.
    * ``is`` exits with status 1 unless all of their clocks are already shifted by ``seconds``.
    """
    if act == "check":
        sys.stdout.write(missing_prerequisite(pids))
        return
    ours = vdso("self")[1]
    wanted = shifted(ours, seconds) if seconds else ours
    for pid in pids:
        with suppress(FileNotFoundError, ProcessLookupError):  # it has ended
            start, image = vdso(pid)
            if image != wanted and act == "is":
                sys.exit(1)
            if image != wanted:
                replace(pid, start, wanted)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), [int(pid) for pid in sys.argv[3:]])
