"""Measure a node's inbound latency and packet loss. This script runs in the virtual machine."""

from __future__ import annotations

import itertools
import select
import socket
import sys
import time

PORT = 7000
PEERS = {"10.0.0.2": "10.0.0.1", "fd00::2": "fd00::1"}
CLIENT = {"10.0.0.3": "10.0.0.1"}
WORDS = 200


def connect(source: str, target: str) -> socket.socket:
    return socket.create_connection((target, PORT), timeout=30, source_address=(source, 0))


def listen() -> None:
    """Accept TCP connections, and reply with the UDP messages received so far."""
    tcp = socket.create_server(("::", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind(("", PORT))
    words: list[str] = []
    while True:
        for ready in select.select([tcp, udp], [], [])[0]:
            if ready is udp:
                words.append(udp.recv(99).decode())
            else:
                connection = tcp.accept()[0]
                connection.sendall(" ".join(words).encode())
                connection.close()


def talk() -> None:
    """Open connections continuously, to imitate traffic between nodes."""
    for source, target in itertools.cycle(PEERS.items()):
        connect(source, target).close()
        time.sleep(0.05)


def measure(when: str) -> None:
    """Print the connection times, and the number and ordering of UDP messages that arrive."""
    for source, target in (PEERS | CLIENT).items():
        took = []
        for _ in range(3):
            began = time.monotonic()
            connect(source, target).close()
            took.append(time.monotonic() - began)
        print(when, source, min(took))  # noqa: T201
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind(("10.0.0.2", 0))
    for word in range(WORDS):
        udp.sendto(f"{when}-{word}".encode(), ("10.0.0.1", PORT))
        time.sleep(0.001)
    came: list[int] = []
    while WORDS not in came:  # the last one, until it is not lost
        udp.sendto(f"{when}-{WORDS}".encode(), ("10.0.0.1", PORT))
        with connect("10.0.0.3", "10.0.0.1") as connection, connection.makefile() as output:
            came = [
                int(tag.removeprefix(f"{when}-")) for tag in output.read().split() if when in tag
            ]
    print(when, "words", len({*came} - {WORDS}), "in order" if came == sorted(came) else "mixed")  # noqa: T201


if __name__ == "__main__":
    {"listen": listen, "talk": talk, "measure": measure}[sys.argv[1]](*sys.argv[2:])
