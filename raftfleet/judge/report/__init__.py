"""Reports of a run: live terminal output, the verdict, and HTML, JUnit, Markdown and JSON output."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .cluster_status import show_cluster_state
from .compact_console import CompactConsole
from .console import LiveConsole
from .jsonl import JsonLines
from .quiet_console import QuietConsole
from .summary_footer import show_closing
from .terminal import Terminal

if TYPE_CHECKING:
    from .junit import junit_xml
    from .summary import show_judgement
    from .verdict_screen import show_end

__all__ = [
    "CompactConsole",
    "JsonLines",
    "LiveConsole",
    "QuietConsole",
    "Terminal",
    "junit_xml",
    "show_closing",
    "show_cluster_state",
    "show_end",
    "show_judgement",
]


def __getattr__(name: str) -> Any:
    """Import the drill reports on first use, so that runs without a drill start faster."""
    if name == "show_judgement":
        from .summary import show_judgement  # noqa: PLC0415

        return show_judgement
    if name == "show_end":
        from .verdict_screen import show_end  # noqa: PLC0415

        return show_end
    if name == "junit_xml":
        from .junit import junit_xml  # noqa: PLC0415

        return junit_xml
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
