"""Checks the key stores and logins that a Kafka node loads only when it starts."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from raftfleet.systems.facts.start import Json, need, setting_paths

if TYPE_CHECKING:
    from collections.abc import Iterator


_COMMENT: Final = re.compile(r'("(?:\\.|[^"\\])*")|//[^\n]*|/\*.*?\*/', re.DOTALL)
_SECTION: Final = re.compile(r'([\w.-]+)\s*\{((?:"(?:\\.|[^"\\])*"|[^"}])*)\}')
_OPTION: Final = re.compile(r"""([\w.$-]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'([^']*)'|([^\s;]+))""")


def protocols(properties: Json) -> dict[str, str]:
    """Return the security protocol of each listener that the node serves or connects to."""
    get = properties.get
    mapped = dict(
        re.findall(r"([\w-]+)\s*:\s*(\w+)", get("listener.security.protocol.map", "").upper())
    )
    names = re.findall(r"([\w-]+)://", get("listeners", "").upper())
    names += re.findall(r"[\w-]+", get("controller.listener.names", "").upper())[:1]
    return {name: mapped.get(name, name) for name in names}


def _key(properties: Json, listener: str, name: str) -> str:
    """Return the name of the setting that applies to a listener."""
    specific = f"listener.name.{listener.lower()}.{name}"
    return specific if specific in properties else name


def start_logins(properties: Json, jaas_text: str | None) -> dict[str, Json]:
    """Return the `mechanism` and the JAAS `options` of each SASL listener that connects the nodes."""
    get = properties.get
    logins: dict[str, Json] = {}
    sections = dict(_SECTION.findall(_COMMENT.sub(r"\1", jaas_text or "")))
    listeners = {
        "controller": get("controller.listener.names", "").partition(",")[0],
        "inter.broker": get("inter.broker.listener.name")
        or get("security.inter.broker.protocol", ""),
    }
    for purpose, name in listeners.items():
        listener = name.strip().lower()
        if not protocols(properties).get(listener.upper(), "").startswith("SASL_"):
            continue
        mechanism = get(f"sasl.mechanism.{purpose}.protocol", "GSSAPI")
        prefix = f"listener.name.{listener}.{mechanism.lower()}.sasl"
        entry = get(f"{prefix}.jaas.config") or sections.get(
            f"{listener}.KafkaServer", sections.get("KafkaServer", "")
        )
        has_handler = any(key.startswith(prefix) and "callback" in key for key in properties)
        is_literal = entry.count("LoginModule") == 1 and "${" not in entry and not has_handler
        logins[listener.upper()] = {
            "mechanism": mechanism,
            "options": {key: "".join(value) for key, *value in _OPTION.findall(entry)},
            "is_comparable": mechanism == "PLAIN" and is_literal,
        }
    return logins


def login_conflicts(logins: Json, leader_logins: Json) -> Iterator[str]:
    """Compare the PLAIN passwords of a node with those of the active controller, in both directions."""
    for listener, own in logins.items():
        other = leader_logins.get(listener, own)
        for client, server in ((own, other), (other, own)):
            user, accepted = client["options"].get("username"), server["options"]
            has_users = any(key.startswith("user_") for key in accepted)
            is_comparable = client["is_comparable"] and server["is_comparable"] and has_users
            if (
                is_comparable
                and user
                and accepted.get(f"user_{user}") != client["options"].get("password")
            ):
                yield (
                    f"the SASL password of {user} for the listener {listener} does not match "
                    f"user_{user} in the JAAS configuration of this node or of the active controller"
                )
                break


def _stores(properties: Json, listener: str) -> Iterator[Json]:
    for store in ("ssl.keystore", "ssl.truststore"):
        keys = [
            _key(properties, listener, f"{store}.{part}")
            for part in ("location", "type", "password")
        ]
        path, kind, password = (properties.get(key, "") for key in keys)
        if not (path and password) or kind.upper() not in {"", "JKS", "PKCS12"}:
            continue
        if "${" in path + password:
            yield need("unknown", "", f"{keys[0]}, because it uses a config provider")
        elif path.startswith("/"):  # a dynamic setting can replace it
            yield need("keystore", path, keys[0], password=password, certain=False)


def security_requirements(properties: Json, logins: Json) -> Iterator[Json]:
    """Return the key stores, the files of config providers, and the logins to other nodes."""
    for listener, protocol in protocols(properties).items():
        if protocol.endswith("SSL"):
            yield from _stores(properties, listener)
    for name, value in properties.items():
        for provider, path in re.findall(r"\$\{([\w-]+):(/[^:}]+):", value):
            if properties.get(f"config.providers.{provider}.class", "").endswith(
                ".FileConfigProvider"
            ):
                yield need("readable", path, f"the config provider of {name}", certain=False)
        if name.endswith("sasl.jaas.config"):
            for path in re.findall(r'keyTab\s*=\s*"(/[^"$]+)"', value):
                yield need("readable", path, "keyTab", certain=False)
                yield need("unknown", "", "the Kerberos login")
    for listener, login in logins.items():
        yield from setting_paths("readable", login["options"], "keyTab", certain=False)
        if not login["is_comparable"]:
            yield need("unknown", "", f"the {login['mechanism']} login of the listener {listener}")
