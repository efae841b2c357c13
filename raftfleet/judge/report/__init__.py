"""Reports of a run: live terminal output, the verdict, and HTML, JUnit, Markdown and JSON output."""

from .terminal import Terminal
lazy from .cluster_status import show_cluster_state
lazy from .compact_console import CompactConsole
lazy from .console import LiveConsole
lazy from .jsonl import JsonLines
lazy from .junit import junit_xml
lazy from .quiet_console import QuietConsole
lazy from .summary import show_judgement
lazy from .summary_footer import show_closing
lazy from .verdict_screen import show_end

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
