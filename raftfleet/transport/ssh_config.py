"""Resolve a host's ssh_config settings by running ``ssh -G``.

The installed OpenSSH handles Include, Match, host name canonicalisation and precedence. It leaves
tokens such as ``%h`` in file names and commands, so they are expanded here (see TOKENS in
ssh_config(5)).
"""

from __future__ import annotations

import functools
import getpass
import os
import pwd
import re
import socket
import subprocess
import threading
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from raftfleet.clock import Deadline, SystemClock
from raftfleet.errors import UnreachableError, UsageError
from raftfleet.record import Record
from raftfleet.transport.options import HostKeyRules, SshOptions, SshQuestion

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    Answer = Mapping[str, tuple[str, ...]]

__all__ = ["ask", "ask_ahead", "command", "destination", "home", "hops", "resolve"]


_DEFAULT_KEYS = {f"~/.ssh/id_{kind}" for kind in ("rsa", "ecdsa", "ecdsa_sk", "ed25519")} | {
    f"~/.ssh/id_{kind}" for kind in ("ed25519_sk", "xmss", "dsa", "mldsa44_ed25519")
}
# Unsupported keywords, with their harmless values. They cannot be ignored, because they affect the
# destination, authentication or host key verification.
_UNSUPPORTED = {
    "bindinterface": {"none"},
    "knownhostscommand": {"none"},
    "proxyusefdpass": {"no"},
    "pubkeyauthentication": {"true", "yes", "unbound", "host-bound"},
}
_NOT_GIVEN = {"none", "0", ""}


def resolve(host: str, options: SshOptions, deadline: Deadline) -> SshOptions:
    """Return the options with the host's ssh_config settings applied.

    The output of ``ssh -G`` is cached for the life of the process. Raises `UsageError` if the
    configuration is invalid or unsupported, and `UnreachableError` if ssh times out.
    """
    if options.question is None:
        return options
    answer = ask(host, options.question, deadline)
    for keyword, harmless in _UNSUPPORTED.items():
        for value in answer.get(keyword, ()):
            if value.lower() not in harmless:
                raise UsageError(
                    f"{host}: ssh_config says {keyword} {value}, which is not supported",
                    hint=f"see: {' '.join(command(options.question))}",
                )
    return _Reader(host, options, answer).read()


def ask_ahead(host: str, options: SshOptions) -> None:
    """Run ``ssh -G`` in the background to fill the cache. `resolve` reports any error later."""
    if (question := options.question) is None:
        return

    def work() -> None:
        with suppress(UsageError, UnreachableError):
            ask(host, question, Deadline.after(options.connect_timeout, SystemClock()))

    threading.Thread(target=work, name="ask ssh", daemon=True).start()


def hops(host: str, options: SshOptions, deadline: Deadline) -> tuple[str, ...]:
    """Return the names of a host's jump hosts, starting with the nearest to the controller.

    Call this only for a connected host, because it does not detect ProxyJump loops. Raises the same
    errors as `resolve`.
    """
    jump = resolve(host, options, deadline).jump
    return (*hops(jump.name, jump, deadline), jump.name) if jump else ()


class _Reader(Record, frozen=True):
    """Converts the output of ``ssh -G`` to `SshOptions`."""

    host: str
    options: SshOptions
    answer: Answer

    def one(self, keyword: str) -> str | None:
        """Return the value of a keyword, or None if it is not set."""
        value = self.answer.get(keyword, ("",))[0]
        return None if value.lower() in _NOT_GIVEN else value

    def read(self) -> SshOptions:
        given, question = self.options, self.options.question
        assert question is not None  # noqa: S101 - checked by resolve
        identities = self._identities()
        known_hosts, trusted = self._known_hosts()
        timeout, alive = self.one("connecttimeout"), self.one("serveraliveinterval")
        options = replace(
            given,
            address=(self.one("hostname") or given.address).removeprefix("[").removesuffix("]"),
            port=int(self.one("port") or 22),
            user=self.one("user"),
            strict=self.one("stricthostkeychecking") in {"true", "yes"},
            identities=identities,
            identities_only=self.one("identitiesonly") == "yes" or given.key_file is not None,
            known_hosts=known_hosts,
            trusted=trusted,
            host_key_alias=self.one("hostkeyalias"),
            host_key_rules=self._host_key_rules(),
            family=self.one("addressfamily") or "any",
            bind_address=self.one("bindaddress"),
            connect_timeout=float(timeout) if timeout else given.connect_timeout,
            keepalive=float(alive) if alive else given.keepalive,
            unanswered=int(self.one("serveralivecountmax") or given.unanswered),
            question=None,
        )
        expand = _Tokens(self.host, question.host, options, self.one("proxyjump") or "").expand
        key_file = given.key_file and Path(expand(str(given.key_file)))
        return replace(
            options,
            key_file=key_file,
            identities=tuple(_file(expand(str(one))) for one in identities),
            certificates=tuple(
                _file(expand(one)) for one in self.answer.get("certificatefile", ())
            ),
            agent=self._agent(expand),
            proxy_command=self._proxy_command(expand),
            jump=self._jump(expand),
        )

    def _identities(self) -> tuple[Path, ...]:
        files = self.answer.get("identityfile", ())
        if set(files) <= _DEFAULT_KEYS and len(files) > 3:
            return ()
        return tuple(Path(one) for one in files if one.lower() != "none")

    def _known_hosts(self) -> tuple[Path | None, tuple[Path, ...]]:
        """Return the known_hosts file for new keys, and the additional read-only files.

        By default new keys are recorded in the project's file, and OpenSSH's files are only read.
        """
        users = self.answer.get("userknownhostsfile", ("",))[0].split()
        usual = [f"{home()}/.ssh/known_hosts", f"{home()}/.ssh/known_hosts2"]
        machines = self.answer.get("globalknownhostsfile", ("",))[0].split()
        known_hosts, trusted = self.options.known_hosts, self.options.trusted
        question = self.options.question
        chosen = question is not None and any(
            word.lower().startswith("userknownhostsfile") for word in question.arguments
        )
        if not chosen and users == usual:
            trusted = tuple(_file(one) for one in users)
        elif not chosen and users:
            none = users[0].lower() in {"none", "/dev/null"}
            known_hosts = None if none else _file(users[0])
            trusted = tuple(_file(one) for one in users[1:])
        return known_hosts, (*trusted, *(_file(one) for one in machines if one != "none"))

    def _host_key_rules(self) -> HostKeyRules:
        usual = HostKeyRules()
        revoked = self.one("revokedhostkeys")
        return HostKeyRules(
            algorithms=self._algorithms("hostkeyalgorithms") or usual.algorithms,
            signed_with=self._algorithms("casignaturealgorithms") or usual.signed_with,
            smallest_rsa=int(self.one("requiredrsasize") or usual.smallest_rsa),
            revoked=_file(revoked) if revoked else None,
        )

    def _algorithms(self, keyword: str) -> tuple[str, ...]:
        """Return an algorithm list without the sk-* algorithms, which paramiko cannot verify."""
        names = (self.one(keyword) or "").split(",")
        return tuple(one for one in names if one and not one.startswith("sk-"))

    def _agent(self, expand: Callable[[str], str]) -> str | None:
        value = self.answer.get("identityagent", ("SSH_AUTH_SOCK",))[0]
        if value.lower() == "none":
            return "none"
        if value == "SSH_AUTH_SOCK":
            return None
        if value.startswith("$") and not value.startswith("${"):
            return os.environ.get(value[1:], "none")
        return str(_file(expand(value)))

    def _proxy_command(self, expand: Callable[[str], str]) -> str | None:
        value = self.one("proxycommand")
        return expand(value) if value else None

    def _jump(self, expand: Callable[[str], str]) -> SshOptions | None:
        """Return the options for the last jump host, which is reached through the earlier ones.

        As in ssh, the target's options do not apply to the jump host. Only the configuration file
        is passed on.
        """
        value = self.one("proxyjump")
        if value is None:
            return None
        assert self.options.question is not None  # noqa: S101 - checked by resolve
        *before, last = expand(value).split(",")
        user, address, port = destination(last, f"{self.host}: ProxyJump: ")
        arguments: list[str] = []
        if before:
            arguments += ["-J", ",".join(before)]
        if user:
            arguments += ["-l", user]
        if port:
            arguments += ["-p", port]
        question = SshQuestion(address, tuple(arguments), self.options.question.config)
        return SshOptions(address=address, known_hosts=self.options.known_hosts, question=question)


_DESTINATION = re.compile(
    r"(?:ssh://)?(?:(?P<user>.+)@)?(?:\[(?P<bracketed>[^\]]+)\]|(?P<plain>[^:@]+))"
    r"(?::(?P<port>[0-9]+))?/?"
)


def destination(text: str, setting: str) -> tuple[str | None, str, str | None]:
    """Split ``[user@]host[:port]`` into its parts. An IPv6 address is written in brackets.

    Raises `UsageError` with ``setting`` as the prefix of its message.
    """
    found = _DESTINATION.fullmatch(text.strip())
    if found is None:
        raise UsageError(
            f"{setting}{text!r} is no [user@]host[:port]",
            hint="an IPv6 address with a port is written [::1]:22",
        )
    return found["user"], found["bracketed"] or found["plain"], found["port"]


def _file(text: str) -> Path:
    """Expand ``~`` as ssh does, using the home directory from the passwd entry and not $HOME."""
    if text == "~" or text.startswith("~/"):
        return Path(home() + text[1:])
    return Path(text).expanduser()


class _Tokens:
    """Expands the ``%`` tokens described in ssh_config(5)."""

    def __init__(self, host: str, original_name: str, options: SshOptions, jump: str) -> None:
        name = socket.gethostname()
        self._host = host
        self._values = {
            "%": "%",
            "d": home(),
            "h": options.address,
            "i": str(os.getuid()),
            "j": jump,
            "k": options.host_key_alias or original_name,
            "L": name.partition(".")[0],
            "l": name,
            "n": original_name,
            "p": str(options.port),
            "r": options.user or getpass.getuser(),
            "u": pwd.getpwuid(os.getuid()).pw_name,
        }

    def expand(self, text: str) -> str:
        """Expand tokens such as ``%h``, and environment variables written as ``${NAME}``."""
        return re.sub(r"%(.?)|\$\{(\w+)\}", self._one, text)

    def _one(self, found: re.Match[str]) -> str:
        if found[2]:
            if found[2] in os.environ:
                return os.environ[found[2]]
            raise UsageError(f"{self._host}: ssh_config: ${{{found[2]}}} is not in the environment")
        if found[1] in self._values:
            return self._values[found[1]]
        raise UsageError(f"{self._host}: ssh_config: the token %{found[1]} is not supported")


_ANYBODY = "raftfleet-any-host"
_ORDINARY = re.compile(r"[A-Za-z0-9._:-]+(%[A-Za-z0-9._-]+)?")
_LINE = re.compile(r"\s*([A-Za-z0-9]+)(?:\s*=\s*|\s+)(.*?)\s*")
_TELLS_APART = {"match", "hostname", "proxyjump", "canonicalizehostname", "canonicaldomains"}
_DEEPEST = 16  # OpenSSH's limit on nested Include directives

_asking: dict[SshQuestion, threading.Lock] = {}
_answers: dict[SshQuestion, Answer] = {}
_lock = threading.Lock()


@functools.cache
def home() -> str:
    """Return the user's home directory from the passwd entry. Like ssh, ignore $HOME."""
    return pwd.getpwuid(os.getuid()).pw_dir


def command(question: SshQuestion) -> list[str]:
    """Return the ``ssh -G`` command line that prints a host's configuration."""
    # -F replaces both the user's and the system-wide configuration file.
    config = [] if question.config is None else ["-F", question.config]
    return ["ssh", "-G", "-T", *config, *question.arguments, "--", question.host]


def ask(host: str, question: SshQuestion, deadline: Deadline) -> Answer:
    """Return a host's settings as printed by ``ssh -G``, keyed by lowercase keyword.

    Raises `UsageError` if ssh is missing or rejects its configuration, and `UnreachableError` if it
    times out.
    """
    if not _same_for_all(question):
        return _ask_once(host, question, deadline)
    anybody = SshQuestion(_ANYBODY, question.arguments, question.config)
    return {**_ask_once(host, anybody, deadline), "hostname": (question.host.lower(),)}


def _ask_once(host: str, question: SshQuestion, deadline: Deadline) -> Answer:
    with _lock:
        asking = _asking.setdefault(question, threading.Lock())
    if not asking.acquire(timeout=deadline.left):
        raise UnreachableError(f"{host}: ssh -G did not answer in time")
    try:
        if question not in _answers:
            _answers[question] = _ask(host, question, deadline)
        return _answers[question]
    finally:
        asking.release()


def _ask(host: str, question: SshQuestion, deadline: Deadline) -> Answer:
    try:
        done = subprocess.run(
            command(question),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=max(deadline.left, 0.001),
            check=False,
        )
    except FileNotFoundError:
        raise UsageError(
            f"{host}: the program ssh, which is asked what ssh_config says, is not installed",
            hint="on Debian: apt-get install openssh-client",
        ) from None
    except subprocess.TimeoutExpired:
        raise UnreachableError(
            f"{host}: ssh -G {question.host} did not answer in time",
            hint="a command of Match exec in ssh_config, or a name to be made canonical, takes long",
        ) from None
    if done.returncode != 0:
        said = "; ".join(done.stderr.decode("utf-8", "replace").split("\n")).strip("; \r")
        raise UsageError(
            f"{host}: ssh does not take its configuration: {said.replace(chr(13), '')}",
            hint=f"see: {' '.join(command(question))}",
        )
    answer: dict[str, tuple[str, ...]] = {}
    for line in done.stdout.decode("utf-8", "surrogateescape").splitlines():
        keyword, _, value = line.partition(" ")
        answer[keyword.lower()] = (*answer.get(keyword.lower(), ()), value)
    return answer


def _same_for_all(question: SshQuestion) -> bool:
    """Return whether ``ssh -G`` is certain to print the same settings for every host."""
    arguments = " ".join(question.arguments).lower()
    if "%" in arguments or "-j" in arguments or any(one in arguments for one in _TELLS_APART):
        return False
    return _ORDINARY.fullmatch(question.host) is not None and _tells_nobody_apart(question.config)


@functools.cache
def _tells_nobody_apart(config: str | None) -> bool:
    """Return whether the ssh configuration has no host-specific settings."""
    if config == "none":
        return True
    files = [Path(home(), ".ssh/config"), Path("/etc/ssh/ssh_config")]
    if config is not None:
        files = [Path(config)]
    for keyword, value in (line for file in files for line in _lines(file, 0)):
        if keyword in _TELLS_APART or "%" in value or (keyword == "host" and value != "*"):
            return False
    return True


def _lines(file: Path, depth: int) -> Iterator[tuple[str, str]]:
    """Yield (keyword, value) for each line of an ssh_config file and its includes.

    An include that cannot be followed is yielded as a Match line, so it counts as host-specific.
    """
    try:
        text = file.read_text("utf-8", "replace")
    except FileNotFoundError:
        return
    except OSError:
        text = "Match unreadable"
    for line in text.splitlines():
        found = _LINE.fullmatch(line)
        if found is None:
            continue
        keyword, value = found[1].lower(), found[2]
        yield keyword, value
        if keyword == "include":
            if depth >= _DEEPEST or any(sign in value for sign in "%$\"'~"):
                yield "match", value
                continue
            folder = Path("/etc/ssh") if file.is_relative_to("/etc/ssh") else Path(home(), ".ssh")
            for pattern in value.split():
                inside = Path(pattern).relative_to("/") if pattern.startswith("/") else pattern
                root = Path("/") if pattern.startswith("/") else folder
                for one in sorted(root.glob(str(inside))):
                    yield from _lines(one, depth + 1)
