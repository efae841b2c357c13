"""A fake node for tests: a process that listens on ports and serves a status set by the test.

It reads ``toy.json`` from its working directory, and needs only the standard library.

- ``GET /status`` returns the status of the Raft groups as JSON.
- ``POST /status`` replaces that status.
- ``POST /stall`` delays every later GET by the number of seconds in the body.

On SIGINT or SIGTERM it exits with ``exit_status`` after ``exit_delay`` seconds, unless the signal
is listed in ``ignore``. These settings are keys of ``toy.json``.
"""

from __future__ import annotations

import http.server
import json
import pathlib
import signal
import socket
import socketserver
import sys
import threading
import time
from datetime import UTC, datetime
from typing import Any

CONFIG: dict[str, Any] = json.loads(pathlib.Path("toy.json").read_text(encoding="utf-8"))


class State:
    """The Raft status that the fake node serves, and the delay before each of its responses."""

    status: str = json.dumps(CONFIG["status"])
    stall: float = 0.0


def log(level: str, target: str, message: str) -> None:
    """Write a line to the log file and to standard output."""
    stamp = datetime.now(tz=UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    line = f"{stamp} {level} {target}: {message}\n"
    path = pathlib.Path(CONFIG["log"])
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a", encoding="utf-8") as file:
        file.write(line)
    sys.stdout.write(line)
    sys.stdout.flush()


class Page(http.server.BaseHTTPRequestHandler):
    """Serves the status page over keep-alive connections."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = 65536

    def do_GET(self) -> None:
        """Return the status as JSON, after the configured delay."""
        time.sleep(State.stall)
        self._answer(State.status.encode())

    def do_POST(self) -> None:
        """Replace the reported status (`POST /status`), or delay later GETs (`POST /stall`)."""
        body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        if self.path == "/stall":
            State.stall = float(body)
        else:
            State.status = body
        self._answer(b"ok")

    def _answer(self, body: bytes) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Suppress the access log."""


class Server(http.server.ThreadingHTTPServer):
    """An HTTP server whose threads do not keep the process alive."""

    daemon_threads = True

    def server_bind(self) -> None:
        """Bind without the reverse DNS lookup that `HTTPServer` performs."""
        socketserver.TCPServer.server_bind(self)
        self.server_name, self.server_port = self.server_address[:2]  # type: ignore[assignment]


def main() -> int:
    """Serve until a signal arrives, and return the exit status."""
    stopping = threading.Event()

    def handle(number: int, _frame: object) -> None:
        log("INFO", "toy::shutdown", f"shutdown requested by signal {number}")
        stopping.set()

    for name in ("INT", "TERM"):
        number = getattr(signal, f"SIG{name}")
        signal.signal(number, signal.SIG_IGN if name in CONFIG["ignore"] else handle)
    log("INFO", "toy::start", f"toy node {CONFIG['id']} starts, password={CONFIG['password']}")
    if CONFIG["dies"] is not None:
        sys.stderr.write("\033[31mcannot go on:\033[0m the toy is configured to exit\n")
        return int(CONFIG["dies"])
    held = [socket.create_server(("", port)) for port in CONFIG["extra_ports"]]
    page = Server(("", CONFIG["port"]), Page)
    threading.Thread(target=page.serve_forever, daemon=True).start()
    log("INFO", "toy::start", "toy node is ready")
    stopping.wait()
    del held
    time.sleep(CONFIG["exit_delay"])
    log("INFO", "toy::shutdown", "terminating")
    return int(CONFIG["exit_status"])


if __name__ == "__main__":
    sys.exit(main())
