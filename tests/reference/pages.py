"""Builds each page of docs/reference/ as a sequence of Markdown blocks."""

import collections
import inspect
import itertools
import re
import sys
import textwrap
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NoReturn
lazy from types import ModuleType

import click
import yaml

from raftfleet import errors
from raftfleet.cli import root
from raftfleet.cli.examples import example_lines
from raftfleet.cli.option_sections import by_section
from raftfleet.domain.check_names import ALIASES, SAFETY, check_name
from raftfleet.domain.drill_names import listed_name
from raftfleet.drills import known_variables
from raftfleet.drills.declaration import parse_declaration
from raftfleet.features import provided
from raftfleet.inventory import load_yaml
from raftfleet.judge.checks.finding import Counter
from raftfleet.judge.checks.selection import STANDARD
from raftfleet.judge.metrics.names import LABELS, TABLE
from raftfleet.judge.verdict import CHECKS, EVIDENCE, evidence
from raftfleet.modules.ansible import ansible_modules
from raftfleet.modules.fabric.task import FabricTask
from raftfleet.modules.raft import raft_modules
from raftfleet.modules.raft.fault_module import WAITING, FaultModule
from raftfleet.modules.raft.host_wide import HostWideModule
from raftfleet.products import product_file, products_with
from raftfleet.project import shipped_drills
from raftfleet.systems.described.description import Description
from raftfleet.systems.described.keys import Keys
lazy from raftfleet.playbook.module import Argument

from .audit_pages import audit_keys, audit_rules
from .markdown import (
    UndocumentedError,
    constant_docstrings,
    described,
    inline,
    literal,
    names,
    prose,
    sentence,
    split_entries,
    table,
)

REPOSITORY = Path(__file__).parents[2]
DIRECTORY = REPOSITORY / "docs" / "reference"
REQUIREMENTS_PAGE = "../extending/write-a-drill.md#requirements-and-suites"
_DEFAULT = re.compile(r"\s*\(default:?\s+([^)]*)\)")
_SHARED_BY = 4
"""The number of commands from which an option is described only once."""


def _link(name: str) -> str:
    return f"[`{name}`](#{name.replace(' ', '-')})"


def _index(title: str, summaries: Mapping[str, str]) -> str:
    rows = (f"| {_link(name)} | {inline(text)} |" for name, text in summaries.items())
    return "\n".join((f"| {title} | summary |", "|---|---|", *rows))


def _summary(text: str) -> str:
    return text.partition("\n\n")[0]


def _split_default(text: str) -> tuple[str, str]:
    """Return a description without its `(default: ...)`, and that default."""
    match = _DEFAULT.search(text)
    return _DEFAULT.sub("", text), match[1] if match else ""


def _tables(module: ModuleType) -> Iterator[tuple[list[str], Any]]:
    """Yield the heading and introduction of each public table of a module, and the table."""
    docstrings = constant_docstrings(module)
    for name, value in vars(module).items():
        if isinstance(value, dict) and name[0].isupper():
            heading, *introduction = prose(described(docstrings.get(name), name))
            yield [f"## {heading}", *introduction], value


# --- commands ------------------------------------------------------------------------------------


def _subcommands(group: click.Group, path: str) -> Iterator[tuple[str, click.Command]]:
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        yield path + name, command
        if isinstance(command, click.Group):
            yield from _subcommands(command, f"{path}{name} ")


def _option(option: click.Option) -> tuple[str, str]:
    """Return an option's syntax and description. Click's own format depends on its version."""
    syntax = ", ".join([*sorted(option.opts, key=len), *option.secondary_opts])
    text = described(option.help, f"the option {syntax}")
    text = re.sub(r"\[default: (.*)\]", r"Default: \1.", text)
    if isinstance(option.type, click.Choice) and not option.metavar:
        syntax += " VALUE"
        text += f" Values: {names(map(str, option.type.choices))}."
    elif not (option.is_flag or option.count):
        syntax += f" {option.metavar or option.type.name.split()[0].upper()}"
    if shown := option.show_default:
        text += f" Default: {literal(shown if isinstance(shown, str) else option.default)}."
    if option.envvar:
        variables = [option.envvar] if isinstance(option.envvar, str) else option.envvar
        text += f" Environment variable: `{'` or `'.join(variables)}`."
    return f"`{syntax}`", text


def _usage(path: str, command: click.Command) -> str:
    words = ["raftfleet", path, "[OPTIONS]"]
    for argument in command.params:
        if isinstance(argument, click.Argument):
            word = argument.name.upper() if argument.required else f"[{argument.name.upper()}]"
            words.append(argument.metavar or word + "..." * (argument.nargs == -1))
    if isinstance(command, click.Group):
        words.append("[COMMAND]" if command.invoke_without_command else "COMMAND")
    return " ".join(words)


def commands() -> Iterator[str]:
    by_path = {path: command for path, command in _subcommands(root, "") if not command.hidden}
    texts = {path: inspect.cleandoc(described(by_path[path].help, path)) for path in by_path}
    options = {
        path: [_option(p) for p in command.params if isinstance(p, click.Option) and not p.hidden]
        for path, command in by_path.items()
    }
    counts = collections.Counter(itertools.chain(*options.values()))
    shared = [option for option, count in counts.items() if count >= _SHARED_BY]
    yield "# Commands"
    yield "`raftfleet COMMAND --help` prints the same text, and `raftfleet --version` the version. `raftfleet --share-dir` prints the directory of the bundled playbooks, roles, dashboards and manual. See also [exit codes](exit-codes.md)."
    yield _index("command", {path: _summary(text) for path, text in texts.items()})
    yield "## Shared options"
    yield "Each command lists which of these options it accepts."
    parameters = (parameter for command in by_path.values() for parameter in command.params)
    for heading, members in by_section(parameters).items():
        if rows := [row for row in dict.fromkeys(map(_option, members)) if row in shared]:
            yield f"### {heading}"
            yield table(("option", "description"), rows)
    for path, command in by_path.items():
        yield f"## {path}"
        yield f"```text\n{_usage(path, command)}\n```"
        yield "\n".join(["```sh", *example_lines(path), "```"])
        yield from prose(texts[path])
        yield from prose(inspect.cleandoc(command.epilog or ""))
        if specific := [option for option in options[path] if option not in shared]:
            yield table(("option", "description"), specific)
        flags = [
            re.findall(r"--[\w-]+", option[0])[0] for option in options[path] if option in shared
        ]
        yield f"[Shared options](#shared-options): {names(flags)}." if flags else ""


def exit_codes() -> Iterator[str]:
    _, meanings, _ = split_entries(errors.ExitCode.__doc__, "Attributes")
    yield "# Exit codes"
    yield table(
        ("code", "meaning"),
        ((str(code.value), meanings.get(code.name, "")) for code in errors.ExitCode),
    )
    order = ", ".join(str(code.value) for code in errors._PRECEDENCE)
    yield f"If several codes apply to a run, raftfleet exits with the first of them in this order: {order}."
    yield "Commands that run no drill, such as `status` and `compare`, describe their use of these codes under [Commands](commands.md)."


# --- drills, tasks and checks --------------------------------------------------------------------


def _drill_variables(
    drill: str, header: str, defaults: Mapping[str, Any]
) -> Iterator[tuple[str, ...]]:
    """Yield a row for each `-e NAME=EXAMPLE  DESCRIPTION` in a playbook's header comment."""
    # Other templates compute a value from the variables, and are not meant to be overridden.
    literals = {name: value for name, value in defaults.items() if "{{" not in str(value)}
    missing = set(literals)
    for example, text in re.findall(r"^  -e (\S.*?)  +(.+(?:\n    +.+)*)", header, re.MULTILINE):
        name = re.search(r"\w+", example)[0]
        missing.discard(name)
        text, default = _split_default(text)  # noqa: PLW2901
        if literals.get(name) not in (None, "", []):
            if default and literal(literals[name]).strip("`") not in default.split():
                raise UndocumentedError(
                    f"the header of {drill}.yml has a wrong default for `{name}`"
                )
            default = literal(literals[name])
        yield f"`{name}`", default, f"`-e {example}`", sentence(text)
    for name in missing:
        raise UndocumentedError(f"`{name}` has no description in the header of {drill}.yml")


def drills() -> Iterator[str]:
    summaries = dict(
        sorted((listed_name(drill), text) for drill, text in shipped_drills.drills().items())
    )
    yield "# Drills"
    yield "Run a drill with `raftfleet drill NAME`, and set its variables with `-e`. Every drill also reads the [limits](inventory-variables.md#limits) and the [workload variables](inventory-variables.md#the-workload-of-every-drill). `raftfleet drill --list -i INVENTORY` shows which drills apply to a cluster."
    steps = dict.fromkeys(listed_name(step.path.stem) for step in shipped_drills.full_run())
    yield f"`raftfleet drill full` runs {names(step for step in steps if step in summaries)} in this order. [`build-check`](../guides/robustmq.md#check-a-build) runs four of them and `snapshot-rejoin`, with stricter checks."
    risks = {listed_name(drill): risk for drill, risk in shipped_drills.risks().items()}
    index = (
        f"| {_link(name)} | {inline(sentence(text.partition(': ')[2]))} | {risks[name]} |"
        for name, text in summaries.items()
    )
    yield "\n".join(
        (
            "| drill | summary | [risk](../concepts/safety.md#know-the-risk-of-each-drill) |",
            "|---|---|---|",
            *index,
        )
    )
    for name in summaries:
        path = shipped_drills.playbook_of(name)
        lines = itertools.takewhile(
            lambda line: line[:1] == "#", path.read_text("utf-8").splitlines()
        )
        header = described("\n".join(line[2:] for line in lines), f"the drill {name}")
        (play,) = (play for play in load_yaml(path=path) if "drill" in play)
        declaration = parse_declaration(play["drill"], None)
        yield f"## {name}"
        if name != path.stem:
            yield f'<a id="{path.stem}"></a>Metric labels, JSON and JUnit use its id, `{path.stem}`. Commands and settings accept both names.'
        yield from prose(re.sub(r"^  -e \S.*?  +.+(\n    +.+)*", "", header, flags=re.MULTILINE))
        if rows := list(_drill_variables(name, header, play.get("vars", {}))):
            yield table(("variable", "default", "example", "description"), rows)
        suite, facts = (
            declaration.suite,
            ["Checks: [the standard checks](checks.md#standard-checks)"],
        )
        if declaration.expects:
            facts[0] += f", and always {names(map(check_name, declaration.expects))}"
        if declaration.disables:
            facts.append(f"Switched off: {names(map(check_name, declaration.disables))}")
        if suite.level:
            allow = f", with `--allow {','.join(suite.opt_in)}`" if suite.opt_in else ""
            facts.append(f"Run by `raftfleet validate` from the level `{suite.level}` on{allow}")
        if declaration.requires:
            facts.append(f"[Requires]({REQUIREMENTS_PAGE}): {names(declaration.requires)}")
        yield "\n".join(f"- {fact}" for fact in facts)


def _arguments(task: str, arguments: Mapping[str, Argument], texts: Mapping[str, str]) -> str:
    rows = []
    for name, argument in arguments.items():
        text = described(texts.get(name), f"the argument `{name}` of {task}")
        text, default = _split_default(re.sub(r"\s+\(required\)", "", text))
        if argument.required:
            default = "required"
        elif argument.default not in (None, ()):
            default = literal(argument.default)
        if any(f"`{word}`" not in text for word in argument.choices):
            text += f" Values: {names(argument.choices)}."
        if argument.aliases:
            text += f" Alias: {names(argument.aliases)}."
        rows.append((f"`{name}`", {"raw": "any"}.get(argument.kind, argument.kind), default, text))
    return table(("argument", "type", "default", "description"), rows)


def _no_cluster() -> NoReturn:
    raise AssertionError("the reference runs no task")


def tasks() -> Iterator[str]:
    modules = {**raft_modules(_no_cluster), FabricTask.name: FabricTask()}
    texts = {
        name: split_entries(described(type(module).__doc__, name), "Arguments")
        for name, module in modules.items()
    }
    _, shared, remarks = split_entries(FaultModule.__doc__, "Arguments")
    yield "# Tasks"
    yield "Playbooks and [your own drills](../extending/write-a-drill.md) can use these tasks, and [Ansible's modules](#ansible-modules). A `raft_*` task runs once for the whole cluster, not once per host, unless its description mentions the current host."
    yield "`node` takes a node name, a list of names, or one of the selectors `leader`, `follower`, `leader of GROUP`, `follower of GROUP`, `learner`, `any`, `down` and `all`. GROUP is a Raft group."
    yield _index("task", {name: _summary(text[0]) for name, text in texts.items()})
    yield "## Waiting for a condition"
    yield "A fault task injects its fault immediately, unless it has the argument `while`."
    yield _arguments("fault tasks", WAITING, shared)
    yield from prose(remarks)
    for name, module in modules.items():
        before, entries, after = texts[name]
        is_fault = isinstance(module, FaultModule)
        specific = {k: v for k, v in module.arguments.items() if not (is_fault and k in WAITING)}
        yield f"## {name}"
        yield from prose(before)
        yield _arguments(name, specific, entries) if specific else ""
        if is_fault:
            yield "The task can [wait for a condition](#waiting-for-a-condition)."
        if isinstance(module, HostWideModule):
            yield "`node` also accepts `host of NODE`, `zone of NODE`, `zone NAME` and [nodes of other clusters](../guides/clusters.md). The result then has the key `clusters`, which lists the target nodes by cluster."
        yield from prose(after)
    yield "## Ansible modules"
    yield "These modules are built in, and their arguments mean the same as in Ansible. Other modules and arguments [run through your own Ansible](ansible.md)."
    yield table(
        ("module", "arguments"),
        (
            (f"`{name}`", names(sorted(module.arguments)).replace("`*`", "any name") or "none")
            for name, module in ansible_modules().items()
        ),
    )


def _check_text(name: str) -> str:
    """Return the docstring after a check's definition, or else that of the check's module."""
    module = sys.modules[CHECKS[name].judge.__module__]
    for text in (*constant_docstrings(module).values(), inspect.cleandoc(module.__doc__ or "")):
        if match := re.match(rf"`{name}`( \(.*?\))?: (.*)", text, re.DOTALL):
            summary, _, rest = match[2].partition("\n\n")
            warning = " Its findings are warnings." * (match[1] == " (warning)")
            return f"{sentence(summary)}{warning}\n\n{rest}"
    raise UndocumentedError(f"the check has no docstring that begins with `{name}`:")


def _kinds(excuses) -> str:
    return ", ".join(f"`{kind.name.lower().replace('_', '-')}`" for kind in excuses) or "none"


def checks() -> Iterator[str]:
    texts = {name: _check_text(name) for name in CHECKS}
    _, counters, _ = split_entries(constant_docstrings(evidence)["EVIDENCE"], "Counters")
    counters |= {counter.name: counter.description for counter in provided("checks", Counter)}
    yield "# Checks"
    yield "A check evaluates the journal of a drill. The [standard checks](#standard-checks), or those in the drill's `expects`, determine the [verdict](../concepts/verdicts.md). So do the [safety checks](#safety-checks) and those that are described as applying to every drill. A violation fails the drill, and missing evidence makes it inconclusive. A warning fails the drill only if its check is listed in `forbids`. Violations of other checks are reported as warnings."
    yield "You can use a check's alias in `expects`, `forbids`, `disables` and `--forbid`. Output does not use aliases, unless a check's section states otherwise."
    yield _index("check", {check_name(name): _summary(text) for name, text in texts.items()})
    for name, text in texts.items():
        yield f"## {check_name(name)}"
        yield from prose(text)
        if check_name(name) != name:
            yield f"Alias: `{name}`. Journals, JSON, JUnit XML and metrics use this alias."
        else:
            yield from (f"Alias: `{alias}`." for alias in ALIASES if ALIASES[alias] == name)
    yield "## Safety checks"
    yield f"These checks apply to every drill that does not list them under `disables`: {names(map(check_name, SAFETY))}."
    yield "## Standard checks"
    yield "These checks apply to a drill that has no `expects`, or that lists `standard` there. To apply a check regardless of its condition, list it beside `standard`."
    yield table(
        ("check", "applies"),
        ((f"`{check_name(name)}`", rule.when) for name, rule in STANDARD.items()),
    )
    yield "## Excuses"
    yield "Only these [doubts](judging.md#doubts) turn a violation into missing evidence."
    yield table(
        ("check", "on any node", "on the violation's node"),
        (
            (
                f"`{check_name(name)}`",
                _kinds(check.traits.excused_by),
                _kinds(check.traits.own_node),
            )
            for name, check in CHECKS.items()
        ),
    )
    yield "## Evidence"
    yield "A drill's `evidence` sets minimums for these counters, in addition to the [usual evidence](../extending/write-a-drill.md#evidence). With less evidence, the verdict is inconclusive. `raftfleet report --details` shows the values of a run."
    yield table(("counter", "counts"), ((f"`{n}`", counters.get(n, "")) for n in sorted(EVIDENCE)))


# --- variables, description keys and metrics -----------------------------------------------------


def _on_one_line(block: re.Match[str]) -> str:
    """Convert a comment's indented YAML example or list of definitions to text for a table cell."""
    text = textwrap.dedent(block[0])
    if re.match(r"\w+:", text):
        flow = yaml.dump(yaml.safe_load(text), default_flow_style=True, sort_keys=False, width=1000)
        return f"`{flow.strip()[1:-1]}`.\n"
    return re.sub(r"^(\S+)  +", r"`\1`: ", text, flags=re.MULTILINE)


def _comments(path: Path, indent: str) -> dict[str, str]:
    """Return the comment behind each key of a YAML file, or else the comment directly above it."""
    pattern = rf"((?:^{indent}#(?! ---).*\n)*)^{indent}(\w+):.*?(?:  +# (.*))?$"
    comments: dict[str, str] = {}
    for above, name, behind in re.findall(pattern, path.read_text("utf-8"), re.MULTILINE):
        text = behind or re.sub(rf"^{indent}# ?", "", above, flags=re.MULTILINE)
        text = re.sub(r"(^  .*\n)+", _on_one_line, text, flags=re.MULTILINE)
        comments.setdefault(name, text.strip())
    return comments


def product_variables(product: str) -> Iterator[tuple[str, str, str]]:
    """Yield the name, default and description of each variable of a product's description and role."""
    description = product_file(product, "description.yml")
    role = REPOSITORY / "roles" / product / "defaults" / "main.yml"
    of_drills = load_yaml(path=description).get("variables", {}) if description.exists() else {}
    of_role = load_yaml(path=role) if role.exists() else {}
    comments = _comments(role, "") if of_role else {}
    if of_drills:
        comments |= {k: v for k, v in _comments(description, "  ").items() if k in of_drills}
    for name, value in (of_drills | of_role).items():
        value = of_drills.get(name, value)  # noqa: PLW2901
        default = "computed" if "{{" in str(value) else literal(value)
        if of_role.get(name, value) != value:
            default += f"; {literal(of_role[name])} in the role"
        text = sentence(described(comments.get(name), f"the variable `{name}` of {product}"))
        yield (
            name,
            default,
            text + " Used by the role." * bool(of_drills and name not in of_drills),
        )


PRODUCTS = sorted(
    {*products_with("description.yml")}
    | {path.parts[-3] for path in REPOSITORY.glob("roles/*/defaults/main.yml")}
)


def inventory_variables() -> Iterator[str]:
    header = ("variable", "default", "description")
    yield "# Inventory variables"
    yield "Set these variables on a host or an inventory group, or pass them with `-e`. `raftfleet init` writes those that an existing cluster needs. Each drill also has [variables of its own](drills.md)."
    for introduction, variables in _tables(known_variables):
        yield from introduction
        yield table(header, ((f"`{name}`", *cells) for name, cells in variables.items()))
    yield "## Products"
    yield "For a cluster that is already running, raftfleet reads most of these values from the nodes. A value in the inventory takes precedence. A product's role sets up a new cluster, for example in a sandbox."
    for product in PRODUCTS:
        yield f"### {product}"
        yield table(header, ((f"`{name}`", *cells) for name, *cells in product_variables(product)))


def description_keys() -> Iterator[str]:
    yield "# Description keys"
    yield "A description is a YAML file that defines how raftfleet queries a product. [Write a description](../extending/write-a-description.md) explains templates, expressions and queries, with examples."
    for section in sorted(_sections(Keys), key=_position):
        yield f"## {section.heading}"
        yield from list(prose(inspect.cleandoc(section.__doc__ or "")))[1:]
        rows = (
            (f"`{name}`", _about(section, key.attribute) + " Required." * key.required)
            for name, key in section.declared.items()
        )
        yield table(("key", "description"), rows)


def _about(section: type[Keys], attribute: str) -> str:
    """Return the docstring of a key's declaration, which can be inherited."""
    owner = next(base for base in section.__mro__ if attribute in vars(base))
    docstrings = constant_docstrings(sys.modules[owner.__module__], owner.__name__)
    return described(docstrings.get(attribute), f"{owner.__name__}.{attribute}")


def _sections(base: type[Keys]) -> Iterator[type[Keys]]:
    for section in base.__subclasses__():
        if section.heading or not section.__subclasses__():
            yield section
        yield from _sections(section)


def _position(section: type[Keys]) -> tuple[int, bool, int]:
    """Order the sections like the top-level keys, each before the sections inside it."""
    if section is Description:
        return -1, False, 0
    path = re.match(r"`(\w+)(.*?)`", section.heading)
    top = path[1] if path else "writes" if section.__module__.endswith("writes") else "ways"
    return [*Description.declared].index(top), not path, path[2].count(".") if path else 0


def metrics() -> Iterator[str]:
    yield "# Metrics"
    yield "[Prometheus and Grafana](../guides/prometheus.md) explains how to export and query these metrics. A histogram has series with the suffixes `_bucket`, `_sum` and `_count`."
    for topic, definitions in TABLE.items():
        yield f"## {topic}"
        yield table(
            ("metric", "type", "labels", "description"),
            (
                (f"`{m.series[0].removesuffix('_bucket')}`", m.kind.value, names(m.labels), m.help)
                for m in definitions
            ),
        )
    used = {label for definitions in TABLE.values() for m in definitions for label in m.labels}
    yield "## Labels"
    yield table(
        ("label", "value"), ((f"`{label}`", LABELS.get(label, "")) for label in sorted(used))
    )


PAGES = {
    DIRECTORY / f"{page.__name__.replace('_', '-')}.md": page
    for page in (
        commands,
        exit_codes,
        drills,
        tasks,
        checks,
        inventory_variables,
        description_keys,
        audit_rules,
        audit_keys,
        metrics,
    )
}


def render(path: Path) -> str:
    """Return the text that a page of the reference has to have."""
    notice = "<!-- Generated from the source by `python -m tests.reference`. Do not edit. -->"
    return "\n\n".join(filter(None, [*PAGES[path](), notice])) + "\n"
