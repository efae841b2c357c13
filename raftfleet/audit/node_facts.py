"""Reads the facts of one node, each at most once and only when it is needed."""

import re
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import PurePosixPath
from shlex import quote
from typing import Any, Final

import msgspec

from raftfleet.cluster.hosts.host_shell import ConnectionBrokenError
from raftfleet.cluster.inspection.diagnosis import diagnose
from raftfleet.cluster.inspection.discovery import read_setup
from raftfleet.domain.audit import Gap, PeerRefusal
from raftfleet.domain.diagnosis import Diagnosis, diagnosis_of
from raftfleet.domain.values import GroupStatus, Role
from raftfleet.errors import AuthenticationError, RaftfleetError, UnreachableError, UsageError
from raftfleet.playbook.templating import Scope, TemplatingError
from raftfleet.systems.described import is_described
from raftfleet.systems.described.config_formats import options_in, parse_config, without_unset
from raftfleet.systems.described.denials import DeniedError
from raftfleet.systems.described.responses import ResponseVariables
from raftfleet.systems.described.settings import settings_of
from raftfleet.systems.facts.hooks import is_script_host
from raftfleet.systems.facts.unknown import ROOT, UnknownFactError
from raftfleet.systems.protocol import AccessError
from raftfleet.systems.queries import ProgramQuery, Response
from raftfleet.systems.releases import version_number
from raftfleet.systems.reported_settings import unreadable_in
from raftfleet.util.clock import Deadline
from raftfleet.util.reasons import Cause
from raftfleet.util.threads import parallel_dict
lazy from raftfleet.cluster import Cluster
lazy from raftfleet.playbook.templating.check_syntax import names_in
lazy from raftfleet.systems import Node
lazy from raftfleet.systems.described.client import NodeClient, response_variables

from . import host, keys
from .certificate_use import read_certificates
from .expressions import internal_error, value_of
from .next_start import probe_from_host, read_next_start
lazy from .facts import Fact, Script
lazy from .rules import RuleSet

__all__ = ["NodeFacts"]

_REQUEST_TIMEOUT: Final = 10.0
_STATUS_TIMEOUT: Final = 5.0
_DENIED: Final = (401, 403)
_SUCCEEDED: Final = (0, 200)
_NOT_RUN: Final = (126, 127)
_FIRST_HTTP_ERROR: Final = 400
_SUDO_DENIED: Final = re.compile(r"cannot become (\S+): ")
_SHOWN: Final = 160
_HASH: Final = re.compile(r"[A-Za-z\d+/=]{32,}|[A-Za-z\d+/]{27}=")
"""A response can contain the hashes of passwords, and its excerpt is stored."""
_CONCURRENT: Final = 6
"""How many facts of a node are read at the same time."""
_UNDECIDED: Final = "the samples of a fact were inconclusive"


class NodeFacts:
    """The facts of one node. Several threads can read them.

    ``given`` holds the facts that are known without a request, and ``shared`` those of the whole
    cluster. No request starts after ``timeout`` seconds.

    Attributes:
        node: The node, with the settings that it has reported so far.
        error: Why the node's host or status could not be read, or "".
        is_denied: Whether the node has denied a status query or a request of its adapter.
        advertised: The addresses that the cluster's nodes advertise. The collector sets them.
        leader: The node that reads the facts with `on_leader`. The collector sets it.
    """

    def __init__(
        self,
        cluster: Cluster,
        node: Node,
        rules: RuleSet,
        given: Mapping[str, Any],
        shared: Mapping[str, Any],
        timeout: float,
    ) -> None:
        self.node, self.error = node, ""
        self.is_denied = False
        self._failure: Diagnosis | AccessError | None = None
        self._denials: dict[tuple[str, str], Diagnosis] = {}
        self.status: GroupStatus | None = None
        self.leader = self
        self.advertised: Sequence[Mapping[str, Any]] = ()
        self._system, self._rules, self._shared = cluster.system, rules, shared
        self._shell, self._access = cluster.process(node.name).shell, cluster.access(node.name)
        self._clock, self._timeout = cluster.clock, timeout
        self._deadline = Deadline.after(timeout, cluster.clock)
        self._host_error: UnknownFactError | None = None
        self._samples: dict[str, list[Any]] = {}
        self._locks = {name: threading.RLock() for name in rules.facts}
        self._for_others: dict[str, Any] = {}
        self._for_others_lock = threading.RLock()
        supervisor = self._shell.supervisor
        self._values: dict[str, Any] = {
            **given,
            "node": node.name,
            "address": node.identity.address,
            "ports": {port.name: port.number for port in self._system.ports(node)},
            "supervisor": host.supervisor_kind(self._shell),
            "deployed": not (supervisor and supervisor.externally_managed),
        }
        readers: dict[tuple[str, ...], Callable[[], Mapping[str, Any]]] = {
            ("state", "leader"): self._read_status,
            ("version",): self._read_version,
            ("known_defects",): self._read_defects,
            ("settings", *rules.variables): self._read_settings,
            ("data_directories",): self._read_data_directories,
            host.HOST_FACTS: self._read_host,
            tuple(keys.PROCESS_FACTS.keys() - host.HOST_FACTS): self._read_process,
            ("peer_probes", "start_problems", "unit_access"): self._read_next_start,
        }
        self._readers = {name: (names, read) for names, read in readers.items() for name in names}
        self._reader_locks = {names: threading.RLock() for names in readers}

    def renew_deadline(self) -> None:
        """Allow another ``timeout`` seconds, because the time so far was spent on other nodes."""
        self._deadline = Deadline.after(self._timeout, self._clock)

    def get(self, name: str) -> Any:
        """Return a fact. Raises `UnknownFactError` if it cannot be read."""
        value = self.outcome(name)
        if isinstance(value, UnknownFactError):
            raise UnknownFactError.because(value.unknown)
        return value

    def outcome(self, name: str) -> Any:
        """Return a fact, or the `UnknownFactError` that explains why it cannot be read."""
        if name in self._shared:
            return self._shared[name]
        if fact := self._rules.facts.get(name):
            with self._locks[name]:
                if name not in self._values:
                    self._values |= self._attempt(
                        (name,), lambda: {name: self._read(fact)}, fact.needs
                    )
        elif name not in self._values:
            self._read_built_in(name)
        return self._values[name]

    def _read_built_in(self, name: str) -> None:
        names, read = self._readers[name]
        lock = self._reader_locks[names]
        # An audit file can make two readers depend on each other, so this wait has a limit.
        is_locked = lock.acquire(timeout=self._timeout)
        try:
            if name not in self._values:
                values = self._attempt(names, read)
                self._values |= {k: v for k, v in values.items() if k not in self._rules.facts}
        finally:
            if is_locked:
                lock.release()

    def outcomes(self, names: Sequence[str]) -> dict[str, Any]:
        """Return the `outcome` of several facts, which are read concurrently."""
        return parallel_dict(self.outcome, names, limit=_CONCURRENT)

    def sample(self, name: str) -> bool:
        """Read a fact with `until` unless it is decided, and return whether it is decided then."""
        if name in self._samples:
            del self._values[name]
        self.renew_deadline()
        count = len(self._samples.get(name, ()))
        self.outcome(name)
        if len(self._samples.get(name, ())) == count:  # the request has failed
            self._samples.pop(name, None)
        return name not in self._samples

    def probe(self, addresses: Sequence[tuple[str, int]]) -> Any:
        """Return the probes of addresses from the node's host, or an `UnknownFactError`."""
        self.renew_deadline()
        return self._attempt(
            ["probes"], lambda: {"probes": probe_from_host(self._shell, addresses, self._seconds())}
        )["probes"]

    def _attempt(
        self, names: Iterable[str], read: Callable[[], Mapping[str, Any]], needs: str = ""
    ) -> Mapping[str, Any]:
        try:
            return read()
        except UnknownFactError as error:
            unknown = error
        except UnreachableError as error:
            unknown = self._fail(error)
        except TemplatingError as error:
            place = f" ({error.mark})" if error.mark else ""
            unknown = UnknownFactError(f"{error.message}{place}", needs)
        except (AccessError, RaftfleetError) as error:
            text = error.message if isinstance(error, RaftfleetError) else str(error)
            if denied := _SUDO_DENIED.search(text):
                needs = f"sudo for the user {denied[1]}"
            unknown = UnknownFactError(text.removeprefix(f"{self.node.name}: "), needs)
        except Exception as error:  # noqa: BLE001 - the other facts are still read
            unknown = internal_error(error)
        return dict.fromkeys(names, unknown)

    def _fail(self, error: RaftfleetError) -> UnknownFactError:
        """Keep the reason why the node cannot be read, and return the error for its facts."""
        diagnosis = diagnosis_of(self.node.name, error)
        unknown = UnknownFactError(
            diagnosis.summary, timed_out=isinstance(error, ConnectionBrokenError)
        )
        if not self._host_error:
            self._failure, self.error = diagnosis, error.message
        if diagnosis.is_of_host:
            self._host_error = unknown
        return unknown

    def _note_denial(self, error: RaftfleetError) -> str:
        """Keep a denial that affects only some facts, and return their short reason."""
        diagnosis = diagnosis_of(self.node.name, error)
        return self._denials.setdefault((diagnosis.cause, diagnosis.hint), diagnosis).summary

    def diagnoses(self) -> list[Diagnosis]:
        """Return why the node, or some of its facts, could not be read. This also updates `error`."""
        failure = self._failure
        if isinstance(failure, AccessError) and self._rules.is_subset:
            failure = None  # in a drill, a test for TLS would add errors to the node's log
        elif isinstance(failure, AccessError):
            failure = diagnose(self._system, self._access, failure, self._shell.transport)
            self._failure, self.error = failure, failure.messages[self.node.name]
        denials = [d for d in self._denials.values() if d != failure]
        return [failure, *denials] if failure else denials

    def peer_refusals(self) -> list[PeerRefusal]:
        """Return the responses with which the node refuses all other hosts, and so its peers."""
        system = self._system
        if is_described(system):
            self.outcome("state")
            self.renew_deadline()
            with suppress(UnknownFactError, RaftfleetError):
                denials = system.peer_refusals(self._access, timeout=self._seconds(_STATUS_TIMEOUT))
                return [PeerRefusal(self.node.name, d.reply, d.peer_fix) for d in denials]
        return []

    def _seconds(self, most: float = _REQUEST_TIMEOUT) -> float:
        """Return the timeout for the next request."""
        if self._host_error:
            raise self._host_error
        if self._deadline.left <= 0:
            self.error = f"{self.node.name}: the audit did not finish within {self._timeout:g} s"
            raise UnknownFactError("the node responds too slowly", timed_out=True)
        return min(most, max(self._deadline.left, 1.0))

    # --- built-in facts ------------------------------------------------------------------------

    def _read_status(self) -> dict[str, Any]:
        try:
            groups = self._system.status(self._access, timeout=self._seconds(_STATUS_TIMEOUT))
        except AuthenticationError as error:
            self._check_denials([error])
        except AccessError as error:
            self._check_denials(self._status_denials())
            if not self._host_error:
                self._failure = error
                self.error = f"{self.node.name}: cannot read the node's status: {error}"
            raise UnknownFactError("the node reports no status") from None
        except UsageError as error:  # for example, the release is too old
            raise UnknownFactError(self._note_denial(error)) from None
        self._check_denials(self._status_denials())
        main = next((groups[name] for name in self._system.groups if name in groups), None)
        if main is None:
            raise UnknownFactError("the node reports no status")
        self.status = main
        state = msgspec.to_builtins(msgspec.structs.asdict(main))
        del state["never_seen"]  # only the waits of drills need it
        if main.delay is None:
            del state["delay"]
        return {"state": state, "leader": main.role is Role.LEADER}

    def _status_denials(self) -> Sequence[AuthenticationError | None]:
        system = self._system
        return system.status_denials(self._access) if is_described(system) else ()

    def _check_denials(self, denials: Sequence[AuthenticationError | None]) -> None:
        """Keep the denials of the status queries. The status is unknown if the first was denied."""
        for denial in filter(None, denials):
            self.is_denied = True
            self._note_denial(denial)
        if denials and denials[0]:
            raise self._fail(denials[0])

    def _read_version(self) -> dict[str, Any]:
        self.get("state")
        if version := self._system.version(self._access, timeout=self._seconds()):
            return {"version": version}
        raise UnknownFactError("the node reports no version")

    def _read_defects(self) -> dict[str, Any]:
        if not self._rules.defects:
            return {"known_defects": None}
        version = self.get("version")
        if not version_number(version):
            raise UnknownFactError(f"{version} is not a release number", gap=Gap.OUT_OF_SCOPE)
        defects, why = [], None
        for defect in (defect for defect in self._rules.defects if defect.remedy(version)):
            try:
                if not defect.when or value_of(self._scope(names_in(defect.when)), defect.when):
                    defects.append(defect.as_fact(version))
            except UnknownFactError as error:  # the other defects are still reported
                why = error.unknown
        if why:
            raise UnknownFactError.because(why, defects)
        return {"known_defects": defects}

    def _read_settings(self) -> dict[str, Any]:
        """Read the product's variables. What the node reports overrides the inventory."""
        system, failure = self._system, None
        reported: Mapping[str, object] = {}
        try:
            self.get("state")
            reported = system.own_settings(self._access, timeout=self._seconds(_STATUS_TIMEOUT))
        except UnknownFactError as error:
            failure = error
        except AccessError as error:
            failure = UnknownFactError(f"cannot read the node's settings: {error}")
        self.node = replace(self.node, variables={**self.node.variables, **reported})
        if not is_described(system):
            return {"settings": failure}
        values = settings_of(system.description, self.node)
        section = system.description.settings
        for name in section.variables if section else ():
            is_missing = failure or name in (*system.required_variables, *unreadable_in(reported))
            if is_missing and name not in self.node.variables:
                needs = f"permission to read the node's settings, or `{name}` in the inventory"
                values[name] = failure or UnknownFactError(f"cannot read `{name}`", needs)
        return {"settings": failure, **{name: values[name] for name in self._rules.variables}}

    def _read_data_directories(self) -> dict[str, Any]:
        self.outcome("settings")
        if main := self._system.data_folder(self.node):
            others = self._system.other_data_folders(self.node)
            return {"data_directories": [*dict.fromkeys((main, *others))]}
        raise UnknownFactError("the data directory is unknown")

    def _read_host(self) -> Mapping[str, Any]:
        directories = []
        with suppress(UnknownFactError):
            directories = self.get("data_directories")
        responds = not isinstance(self.outcome("state"), UnknownFactError)
        return host.read_host(self._shell, directories, self._seconds(), responds=responds)

    def _read_next_start(self) -> Mapping[str, Any]:
        if self.get("deployed") or not self.get("running"):
            return {"peer_probes": None, "start_problems": None, "unit_access": {}}
        facts = read_next_start(self._shell, self.outcome, self.advertised, self._seconds())
        if isinstance(state := self.outcome("state"), UnknownFactError):
            facts["peer_probes"] = state  # a node that is still starting has not opened its ports
        return facts

    def _read_process(self) -> dict[str, Any]:
        setup = read_setup(self._system, self._shell, self._seconds())
        running, planned = setup.running, setup.planned
        arguments = list(running.arguments) if running else []
        if len([word for word in arguments if word.strip()]) == 1:  # it has replaced its title
            arguments = arguments[0].split()
        is_direct = arguments[:1] == [*planned.started_with[:1]] and not is_script_host(arguments)
        is_wrapped = host.is_in_container(self._shell) and not is_direct
        facts: dict[str, Any] = {
            "arguments": arguments,
            "options": without_unset(options_in(arguments)),
            "environment": without_unset(running.environment) if running else {},
            "next_arguments": list(planned.arguments),
            "next_options": without_unset(options_in(planned.arguments)),
            "next_environment": without_unset(planned.environment),
            "container_command": [*planned.started_with] if is_wrapped else [],
            "folder": planned.folder,
            "files": dict(planned.files),
            "missing_files": [],
            "text": "\n".join(planned.files.values()),
            "config": without_unset(parse_config(self._rules.format, planned.files.values())),
        }
        if running is None:
            why = self.outcome("open_files")  # tells a stopped process from a hidden process
            if not isinstance(why, UnknownFactError):
                why = UnknownFactError("the node is not running")
            facts |= dict.fromkeys(("arguments", "options", "environment"), why)
        elif not setup.knows_environment:
            reason = "the login user cannot read the environment of the node's process"
            facts["environment"] = UnknownFactError(reason, ROOT)
        if setup.unreadable:
            hidden = UnknownFactError(f"the login user cannot read {setup.unreadable[0]}", ROOT)
            facts |= dict.fromkeys(("next_arguments", "next_options", "next_environment"), hidden)
        try:
            unread = host.read_paths(self._shell, setup.unread, self._seconds())
            facts["missing_files"] = [file["path"] for file in unread if not file["exists"]]
            for file in unread:
                if file["size"] and not file["directory"]:
                    raise UnknownFactError(f"the login user cannot read {file['path']}", ROOT)  # noqa: TRY301 - as above
        except UnknownFactError as error:
            error.partial = None
            facts |= dict.fromkeys(("files", "missing_files", "text", "config"), error)
        return facts

    # --- the facts of audit files --------------------------------------------------------------

    def _scope(self, names: Iterable[str]) -> Scope:
        known = (self._values, self._shared, self._rules.facts, self._readers)
        used = [name for name in sorted(names) if any(name in table for table in known)]
        return Scope(({name: self.get(name) for name in used},))

    def _read(self, fact: Fact) -> Any:
        if fact.applies and not value_of(self._scope(names_in(fact.applies)), fact.applies):
            return None
        return self.leader.read_once(fact) if fact.on_leader else self._read_here(fact)

    def read_once(self, fact: Fact) -> Any:
        """Read a fact for all nodes that need it, whether or not it applies to this node."""
        name = fact.name
        with self._for_others_lock:
            if name not in self._for_others:
                self._for_others |= self._attempt(
                    [name], lambda: {name: self._read_here(fact)}, fact.needs
                )
        if isinstance(value := self._for_others[name], UnknownFactError):
            raise UnknownFactError.because(value.unknown)
        return value

    def _read_here(self, fact: Fact) -> Any:
        gaps = {
            name: outcome.unknown
            for name in fact.if_unknown
            if isinstance(outcome := self.outcome(name), UnknownFactError)
        }
        value = self._compute(fact, {name: fact.if_unknown[name] for name in gaps})
        if fact.until:
            value = [*self._samples.pop(fact.name, ()), value]
            if not value_of(Scope(({"samples": value},)), fact.until):
                self._samples[fact.name] = value
                raise UnknownFactError(_UNDECIDED)
        if gaps:
            incomplete = UnknownFactError.because(next(iter(gaps.values())))
            incomplete.partial = value
            raise incomplete
        return value

    def _compute(self, fact: Fact, substitutes: Mapping[str, Any]) -> Any:
        scope = self._scope(fact.uses - substitutes.keys()).over(substitutes)
        if not fact.source:
            return value_of(scope, fact.value)
        if not fact.value:
            return self._request(fact, scope)["answer"]
        try:
            response = self._request(fact, scope)
        except UnknownFactError as error:
            error.partial = None  # `value` expects the whole answer
            raise
        try:
            return _value_in(response, fact, scope)
        except TemplatingError as error:
            problem = error.message
        except UnknownFactError as error:
            if not error.unknown.internal:
                raise UnknownFactError(
                    str(error), error.unknown.needs or fact.needs, error.partial
                ) from None
            if response.get("status", 0) in _SUCCEEDED:
                raise
            problem = f"status {response['status']}"  # `value` need not parse an error message
        excerpt = _HASH.sub("...", " ".join(str(response["answer"]).split()))[:_SHOWN]
        reason = f"unexpected response for `{fact.name}` ({_HASH.sub('...', problem)}): {excerpt}"
        raise UnknownFactError(reason, fact.needs)

    def _request(self, fact: Fact, scope: Scope) -> Mapping[str, Any]:
        """Send a fact's request, and return the variables that describe the response."""
        if fact.source in {"ask", "http", "adapter"}:
            self.get("state")  # a node that hangs would use up the time of every request
            try:
                return self._query_in_time(fact, scope)
            except AuthenticationError as error:
                self.is_denied |= not isinstance(error, DeniedError)
                raise UnknownFactError(self._note_denial(error), fact.needs) from None
        if fact.function:
            inputs = {n: scope[n] if n in fact.if_unknown else self.get(n) for n in fact.parameters}
            return {"answer": fact.function(**inputs)}
        if fact.source == "command":
            response = self._run(fact, scope)
            # `command -v` also exits with 127, but prints no error.
            if response.status in _NOT_RUN and response.text and not fact.reads_status:
                reason = f"a program that `{fact.name}` runs is missing or is not executable"
                raise UnknownFactError(reason, fact.needs)
            return ResponseVariables(response, exact=False)
        request = value_of(scope, fact.request)
        if not isinstance(request, list):
            raise UnknownFactError(f"`{fact.source}` of the fact `{fact.name}` is not a list")
        wanted = [entry for entry in request if entry]
        if fact.source == "paths":
            return {"answer": self._read_paths([*dict.fromkeys(map(str, wanted))])}
        only_clients = partial(self.outcome, "client_only_tls")
        return {"answer": read_certificates(self._shell, wanted, only_clients, self._seconds())}

    def _read_paths(self, paths: Sequence[str]) -> list[dict[str, Any]]:
        """Describe paths. Those in a data directory that the host cannot see are unknown, not missing."""
        described = host.read_paths(self._shell, paths, self._seconds())
        missing = [entry for entry in described if not entry["exists"]]
        volatile = self.outcome("volatile_data") if missing else []
        directories = [entry["path"] for entry in volatile] if isinstance(volatile, list) else []
        if private := [
            e for e in missing if any(map(PurePosixPath(e["path"]).is_relative_to, directories))
        ]:
            reason = "the data directory exists only while the node runs"
            raise UnknownFactError(reason, partial=[e for e in described if e not in private])
        return described

    def _run(self, fact: Fact, scope: Scope) -> Response:
        binary = value_of(scope, fact.binary) if fact.binary else ""
        if fact.binary and not binary:
            raise UnknownFactError("the node's binary is unknown")
        runs = value_of(scope, fact.runs) if fact.runs else []
        if not isinstance(runs, list):
            raise UnknownFactError(f"`runs` of the fact `{fact.name}` is not a list")
        discovery = self._system.discovery
        return host.run_command(
            self._shell,
            _script_text(fact.script, scope) if fact.script else str(value_of(scope, fact.request)),
            as_node=fact.as_node,
            in_container=fact.in_container,
            timeout=self._seconds(),
            binary=str(binary),
            programs=discovery.programs if discovery else (),
            runs=[str(path) for path in runs if path],
        )

    def _query_in_time(self, fact: Fact, scope: Scope) -> Mapping[str, Any]:
        """Send a fact's query. Adapters have no common exception for a timeout, so it is timed."""
        timeout = self._seconds()
        deadline = Deadline.after(timeout, self._clock)
        try:
            return self._query(fact, scope, timeout)
        except AccessError as error:
            if deadline.passed:
                raise UnknownFactError(str(error), fact.needs, timed_out=True) from None
            raise

    def _query(self, fact: Fact, scope: Scope, timeout: float) -> Mapping[str, Any]:
        system = self._system
        if fact.source == "adapter":
            return {"answer": system.audit_readers[fact.request](self._access, timeout)}
        if fact.query and is_described(system):
            client, way = NodeClient(system.description, self._access), fact.query.way
            values = {name: scope[name] for name in scope if name not in client.variables}
            query = client.query(fact.query, values, read_only=True)
            if fact.script and isinstance(query, ProgramQuery):
                query = replace(query, send=_script_text(fact.script, scope))
            try:
                response = self._access.ask(query, timeout=timeout)
                client.evaluator(fact.query, response)  # raises for the error message of a program
            except AccessError as error:
                _raise_unless_permission(client.denial_in(fact.query, str(error)))
                raise
            variables = response_variables(fact.query, response)
            # An HTTP body is data, which can contain anything.
            is_data = way.kind == "http" and response.status not in _DENIED
            denial = None if is_data else client.denial(fact.query, response)
            _raise_unless_permission(denial)
            is_denied = denial is not None
        else:
            path = str(value_of(scope, fact.request))
            answer = self._access.request(fact.port, "GET", path, timeout=timeout)
            response = Response(answer.body.decode(errors="replace"), answer.status, 0.0, 0.0)
            variables, is_denied = ResponseVariables(response, exact=True), False
        if is_denied or response.status in _DENIED:
            excerpt = " ".join(response.text.split())[:_SHOWN]
            raise UnknownFactError(f"access denied: {excerpt or response.status}", fact.needs)
        return variables


def _raise_unless_permission(denial: DeniedError | None) -> None:
    """Raise a denial that affects the whole connection. For a permission, a fact has its `needs`."""
    if denial and Cause.ACCESS_DENIED not in denial.causes:
        raise denial from None


def _value_in(response: Mapping[str, Any], fact: Fact, scope: Scope) -> Any:
    """Evaluate a fact's `value`. An empty list from an HTTP error page is no evidence."""
    value, status = value_of(scope.over(response), fact.value), response.get("status") or 0
    if value in ([], {}) and status >= _FIRST_HTTP_ERROR and not fact.reads_status:
        raise UnknownFactError(f"the request for `{fact.name}` failed with status {status}")
    return value


def _script_text(script: Script, scope: Scope) -> str:
    assignments = []
    for name, expression in script.variables.items():
        value = value_of(scope, expression)
        lines = value if isinstance(value, list) else [] if value is None else [value]
        assignments.append(f"{name}=" + quote("\n".join(map(str, lines))))
    return "\n".join([*assignments, script.text])
