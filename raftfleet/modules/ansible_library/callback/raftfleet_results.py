"""An Ansible callback plugin that writes task results to a file for raftfleet to read."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """Replaces the output of `ansible-playbook` with one JSON line per task result."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "raftfleet_results"

    def _write(self, status: str, result: Any) -> None:
        line = json.dumps([result._host.get_name(), status, result._result], default=str)  # noqa: SLF001 - the public names are new in 2.19
        with Path(os.environ["RAFTFLEET_RESULTS"]).open("a", encoding="utf-8") as file:
            file.write(f"{line}\n")

    def v2_runner_on_ok(self, result: Any) -> None:
        """Append the result of a successful task to the results file that raftfleet reads."""
        self._write("ok", result)

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:  # noqa: ARG002, FBT001, FBT002 - Ansible's own signature
        """Append the result of a failed task to the results file that raftfleet reads."""
        self._write("failed", result)

    def v2_runner_on_skipped(self, result: Any) -> None:
        """Append the result of a skipped task to the results file that raftfleet reads."""
        self._write("skipped", result)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        """Append the result for an unreachable host to the results file that raftfleet reads."""
        self._write("unreachable", result)
