"""Parses and compares the options of the running server and of its next start."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from raftfleet.playbook.templating.filters.numbers import FILTERS
from raftfleet.systems.facts.boot import BootScripts, find_call
from raftfleet.systems.facts.unknown import UnknownFactError

_BOOTSTRAP: Final = r"\bgalera_new_cluster\b|(?<=[ =])--wsrep[-_]new[-_]cluster\b(?![)|])|\b(mysql|mariadb)[ @]bootstrap\b"
_LAUNCHER: Final = re.compile(r"/(mysql|mariadb)(d?[-_]safe|[.]server)?$")
"""The vendor's start scripts, which bootstrap only on request."""
_SUSPECT_TIMEOUT: Final = "evs.suspect_timeout"
_QUORUM_OPTIONS: Final = ("pc.ignore_sb", "pc.ignore_quorum", "pc.recovery")
_LISTED_ONLY_IF_SET: Final = re.compile(
    r"(socket|repl|ist|protonet)[.]|dbug|signal|pc.bootstrap|gcache.debug"
    r"|evs.(evict|consensus_timeout)|gcs.(stateless|vote_policy)"
    r"|gmcast.(group|isolate|peer_addr|mcast_|max_initial)"
)
_COMPARED: Final = (
    "wsrep_on",
    "wsrep_provider",
    "wsrep_cluster_name",
    "wsrep_cluster_address",
    "wsrep_sst_method",
    "wsrep_sst_donor",
    "wsrep_slave_threads",
    "wsrep_sync_wait",
    "wsrep_osu_method",
    "wsrep_mode",
    "wsrep_desync",
    "wsrep_reject_queries",
    "binlog_format",
    "default_storage_engine",
    "innodb_autoinc_lock_mode",
    "innodb_flush_log_at_trx_commit",
    "read_only",
    "max_allowed_packet",
    "sync_binlog",
    "log_slave_updates",
    "port",
)
_SHARED_VARIABLES: Final = (
    "wsrep_sst_method",
    "wsrep_sync_wait",
    "wsrep_mode",
    "wsrep_max_ws_size",
    "wsrep_gtid_mode",
    "wsrep_gtid_domain_id",
    "wsrep_auto_increment_control",
    "binlog_format",
    "innodb_autoinc_lock_mode",
    "innodb_flush_log_at_trx_commit",
    "lower_case_table_names",
    "sql_mode",
    "character_set_server",
    "collation_server",
    "time_zone",
    "max_allowed_packet",
    "max_connections",
    "log_bin",
    "log_slave_updates",
    "read_only",
    "have_ssl",
)
_SHARED_OPTIONS: Final = (_SUSPECT_TIMEOUT, "evs.inactive_timeout", "gcache.size", "gcs.fc_limit")
_HELP_VALUES: Final = {"(No default value)": "", "TRUE": "ON", "FALSE": "OFF"}
_SYNONYMS: Final = {"yes": "on", "true": "on", "no": "off", "false": "off", "": "empty"}
_FILES_PER_CONNECTION: Final = 5


def provider_options(text: str) -> dict[str, str]:
    """Parse a value of `wsrep_provider_options`."""
    return dict(re.findall(r"([\w.]+)\s*=\s*([^;]*?)\s*(?:;|$)", text))


def provider_option(provider: Mapping[str, str], name: str) -> str:
    """Return an option that every running provider lists."""
    if name not in provider:
        raise UnknownFactError("the server has not started Galera replication")
    return provider[name]


def quorum_options(provider: Mapping[str, str]) -> dict[str, bool]:
    """Return the provider's switches that decide what a node does without a quorum."""
    return {
        name: _normalized(provider_option(provider, name)) in {"on", "1"}
        for name in _QUORUM_OPTIONS
    }


def planned(parsed: str, text: str, arguments: Sequence[str]) -> dict[str, str]:
    """Return the options from `mariadbd --help --verbose`, spelled as in `SHOW VARIABLES`."""
    if not re.search(r"(?m)^wsrep-on ", parsed):
        raise UnknownFactError("the server cannot parse its option files")
    return {"key_buffer_size": _key_buffer_size(text, arguments)} | {
        name.replace("-", "_").lower(): _HELP_VALUES.get(value, value)
        for name, value in re.findall(r"(?m)^([a-z][\w-]+) +(.*?) *$", parsed)
    }


def _key_buffer_size(text: str, arguments: Sequence[str]) -> str:
    """Return the configured size, which `parse_options.sh` overrides to save memory."""
    sections = re.findall(
        r"(?ms)^\[(?:mysqld|mariadbd?|server|galera)[-.\d]*\](.*?)(?=^\[|\Z)", text
    )
    option = r"(?m)^[ \t-]*(?:loose.)?key.buffer(?:.size)?\s*=\W*(\w+)"
    return str(["128M", *re.findall(option, "\n".join([*sections, *arguments]))][-1])


def unknown_provider_options(
    planned_provider: Mapping[str, str], provider: Mapping[str, str]
) -> list[str]:
    """Return the configured options that the provider does not have, and would reject."""
    return [
        name
        for name in planned_provider
        if name not in provider and not _LISTED_ONLY_IF_SET.match(name)
    ]


def config_error(parsed: str, unknown_provider_options: Sequence[str] | None) -> str:
    """Return the first error in the option files, or an empty string."""
    if re.search(r"(?m)^exit [1-9]|Error while setting value", parsed):
        errors = re.findall(
            r"(?m)(?:\[ERROR\] (?:Buffered error. )?(?:\S*d. )?|^error. )(.*)", parsed
        )
        # The check names the installed plugins, which the option files can load too.
        return next(
            (error for error in errors if "already" not in error), "the server rejects its options"
        )
    if unknown_provider_options:
        return f"wsrep_provider_options has the unknown option {unknown_provider_options[0]}"
    return ""


def compared(server: Mapping[str, str], planned: Mapping[str, str]) -> list[str]:
    """Return the names of the variables whose running and configured values should be equal."""
    # The server lowers max_connections if it cannot open enough files.
    if int(server["open_files_limit"]) > _FILES_PER_CONNECTION * int(planned["max_connections"]):
        return [*_COMPARED, "max_connections"]
    return [*_COMPARED]


def running_settings(
    server: Mapping[str, str],
    provider: Mapping[str, str],
    compared: Sequence[str],
    provider_defaults: Mapping[str, str],
) -> dict[str, str | float]:
    """Return the compared variables and provider options of the running server."""
    options = {
        name: provider_option(provider, name) for name in (*provider_defaults, _SUSPECT_TIMEOUT)
    }
    return _comparable(_subset(server, compared), options, provider_defaults)


def next_settings(
    server: Mapping[str, str],
    planned: Mapping[str, str],
    planned_provider: Mapping[str, str],
    compared: Sequence[str],
    provider_defaults: Mapping[str, str],
) -> dict[str, str | float]:
    """Return the compared variables and provider options of the next start."""
    return _comparable(
        _subset(planned, server.keys() & compared), planned_provider, provider_defaults
    )


def shared_settings(server: Mapping[str, str], provider: Mapping[str, str]) -> dict[str, str]:
    """Return the variables and provider options that should be equal on all nodes."""
    return _subset(server, _SHARED_VARIABLES) | _subset(provider, _SHARED_OPTIONS)


def tls_files(planned: Mapping[str, str], planned_provider: Mapping[str, str]) -> list[list[str]]:
    """Return the option and the path of each certificate and key that the next start reads."""
    names = ("ssl_ca", "ssl_cert", "ssl_key")
    paths = _subset(planned, names) | _subset(
        planned_provider, (f"socket.{name}" for name in names)
    )
    return [[name, path] for name, path in paths.items() if path]


def bootstrap_setting(
    planned: Mapping[str, str],
    supervisor: str,
    next_arguments: Sequence[str],
    next_environment: Mapping[str, str],
    *,
    manager_bootstraps: bool | None,
) -> str:
    """Describe the setting with which the next start would bootstrap a cluster, if there is one."""
    if re.match(r"gcomm://\s*($|[?])", planned["wsrep_cluster_address"]):
        return "wsrep_cluster_address is gcomm://"
    if planned.get("wsrep_new_cluster") == "ON":
        return "the option files have wsrep_new_cluster"
    passed = " ".join((*next_arguments, *next_environment.values()))
    if manager_bootstraps or (
        supervisor == "systemd" and re.search("--wsrep[-_]new[-_]cluster", passed)
    ):
        return "the unit passes --wsrep-new-cluster"
    return ""


def bootstrap_script(boot_scripts: BootScripts) -> dict[str, Any] | None:
    """Describe the command with which the host's boot can bootstrap a cluster, if there is one."""
    scripts = {path: lines for path, lines in boot_scripts.items() if not _LAUNCHER.search(path)}
    if not (call := find_call(scripts, _BOOTSTRAP)):
        return None
    lines = (line for path in call.files for line in boot_scripts[path])
    forces = any(re.search(r"\bsed .*safe_to_bootstrap|safe_to_bootstrap: *1.*>", x) for x in lines)
    when = "at every boot" if call.certain else "at boot, depending on a condition"
    also = ", and sets safe_to_bootstrap in grastate.dat" * forces
    text = f"{call.source} runs `{call.command}` {when}{also}"
    return {"text": text, "certain": call.certain, "forces": forces}


def seed_hosts(planned: Mapping[str, str]) -> list[str]:
    """Return the hosts in `wsrep_cluster_address`, without ports and IPv6 brackets."""
    members = planned["wsrep_cluster_address"].removeprefix("gcomm://").partition("?")[0]
    return [
        re.sub(r"^\[(.*)\].*|^([^:]*):\d+$", r"\1\2", member)
        for member in members.replace(",", " ").split()
    ]


def _subset(settings: Mapping[str, str], names: Iterable[str]) -> dict[str, str]:
    return {name: settings[name] for name in sorted(names) if name in settings}


def _normalized(value: str) -> str:
    return _SYNONYMS.get(value.lower(), value.lower())


def _comparable(
    variables: Mapping[str, str], options: Mapping[str, str], defaults: Mapping[str, str]
) -> dict[str, str | float]:
    """Merge variables and provider options, with one spelling for equivalent values."""
    try:
        timeout = FILTERS["iso8601_seconds"](options.get(_SUSPECT_TIMEOUT, "PT5S"))
    except ValueError as error:
        raise UnknownFactError(f"cannot read {_SUSPECT_TIMEOUT}: {error}") from None
    settings = {**variables, **defaults, **_subset(options, defaults)}
    return {
        **{name: _normalized(value) for name, value in settings.items()},
        _SUSPECT_TIMEOUT: timeout,
    }
