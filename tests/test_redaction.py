"""`redact` masks registered secrets in all their encodings, and credentials by their syntax."""

from __future__ import annotations

import base64
import json
import shlex
import urllib.parse
from collections import UserDict
from typing import TYPE_CHECKING

import pytest

from raftfleet.redaction import HIDDEN, redact, register_secrets, without_secrets

if TYPE_CHECKING:
    from collections.abc import Callable


@pytest.mark.parametrize(
    "text",
    [
        "git clone https://bob:CANARY@git.example/repo",
        "git clone https://CANARY@git.example/repo",
        "postgres://bob:a@CANARY@db/x",
        "postgres://bob:a/CANARY@db/x",
        "curl 'https://api.example/?a=1&access_token=CANARY'",
        "curl -u bob:CANARY http://x",
        "curl -H 'Authorization: CANARY' http://x",
        "etcdctl --user=root:CANARY get a",
        "PGPASSWORD=CANARY psql",
        "MYSQL_PWD='a CANARY' mysql",
        "tool --password CANARY",
        "tool --api-key=CANARY",
        "sh -c 'tool --password='\"'\"'a CANARY'\"'\"''",
        "CREATE USER bob IDENTIFIED BY 'CANARY'",
        'ValueError: b\'{"token": "CANARY"}\'',
        "rejected Bearer CANARY",
        "rejected eyJhbGc.CANARY.abc",
        "-----BEGIN OPENSSH PRIVATE KEY-----\nCANARY\n-----END OPENSSH PRIVATE KEY-----",
        repr("-----BEGIN RSA PRIVATE KEY-----\nCANARY"),
    ],
)
def test_credentials_are_recognised_by_their_syntax(text: str) -> None:
    assert "CANARY" not in redact(text)
    assert HIDDEN in redact(text)


@pytest.mark.parametrize(
    "text",
    [
        "n1: connecting to root@10.0.0.1:22",
        "curl http://10.0.0.1:2379/health",
        "tool --password-file /etc/tool --retries=3",
        "PWD=/tmp id -u",
    ],
)
def test_ordinary_text_is_unchanged(text: str) -> None:
    assert redact(text) == text


@pytest.mark.parametrize(
    "encode",
    [
        str,
        repr,
        shlex.quote,
        json.dumps,
        urllib.parse.quote_plus,
        lambda text: repr(text.encode()),
        lambda text: base64.b64encode(text.encode()).decode(),
    ],
)
def test_a_registered_secret_is_masked_in_every_encoding(encode: Callable[[str], str]) -> None:
    secret = 'it\'s "9f1c" \\ ä&'
    register_secrets({"database": [{"user": "user-9f1c", "password": secret}]})
    assert redact(f"user-9f1c {encode(secret)}").strip("'\"=") in {
        f"user-9f1c {quote}{HIDDEN}" for quote in ("", "'", '"', "b'")
    }


def test_registering_does_not_evaluate_lazy_mappings() -> None:
    class Lazy(UserDict[str, str]):
        def __getitem__(self, key: str) -> str:
            raise AssertionError(key)

    lazy = Lazy(password="unread-77ab")
    register_secrets({"raft": lazy})
    assert redact("unread-77ab") == "unread-77ab"


def test_a_registered_secret_does_not_hide_the_syntax_of_another(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("raftfleet.redaction._registered", {"-----BEGIN", "password"})
    assert "CANARY" not in redact("-----BEGIN RSA PRIVATE KEY-----\nCANARY")
    assert "CANARY" not in redact("tool --password CANARY")


def test_a_recorded_command_line_keeps_password_options_but_no_password() -> None:
    options = ("--vault-password-file", "secrets/password", "--become-password-file=pw", "-K")
    masked = without_secrets([*options, "-e", "ansible_ssh_pass=hunter2"])
    assert masked == (*options, "-e", "ansible_ssh_pass***")
