"""The `pip` module: manages Python packages, system-wide or in a virtual environment."""

from __future__ import annotations

import posixpath
import re
from shlex import join, quote
from typing import TYPE_CHECKING, Any, Final

from raftfleet.errors import TaskError
from raftfleet.modules.base import TaskModule, arguments
from raftfleet.modules.on_host import OnHost, failure, failure_reason
from raftfleet.playbook.module import Argument, Result, Status

if TYPE_CHECKING:
    from collections.abc import Mapping

    from raftfleet.playbook.module import ModuleContext

__all__ = ["Pip"]

_BETWEEN: Final = re.compile(r",(?!\s*[<>=!~])(?![^\[]*\])")


class Pip(TaskModule):
    """Install or remove Python packages with pip.

    Arguments:
        ``name`` (list): package names, optionally with version specifiers such as flask>=3.
        ``version``: the version, if `name` is a single package.
        ``requirements``: the path of a requirements file on the host.
        ``state``: present (default), latest, forcereinstall or absent.
        ``virtualenv``: the path of a virtual environment, which is created if it is missing.
        ``virtualenv_command``: the command that creates it (default python3 -m venv).
        ``virtualenv_python``: its Python interpreter.
        ``virtualenv_site_packages`` (bool): give it access to the system's packages.
        ``break_system_packages`` (bool): allow changes to an externally managed Python.
        ``editable`` (bool): pass `-e` to pip.
        ``executable``, ``extra_args``: the pip binary, and additional arguments for `pip install`.
        ``chdir``, ``umask``: the working directory and umask for pip.

    Returns: name, version, requirements, state, virtualenv, stdout, stderr.

    Check mode: reports what would change, except for upgrades that `latest` would find.
    Diff: not supported.
    Idempotence: full.
    """

    name = "pip"
    arguments = arguments(
        name=Argument("list"),
        version=Argument(),
        requirements=Argument(),
        state=Argument(
            choices=("present", "latest", "forcereinstall", "absent"), default="present"
        ),
        virtualenv=Argument("path"),
        virtualenv_command=Argument("path"),
        virtualenv_python=Argument(),
        virtualenv_site_packages=Argument("bool", default=False),
        executable=Argument("path"),
        extra_args=Argument(),
        editable=Argument("bool", default=False),
        chdir=Argument("path"),
        umask=Argument("mode"),
        break_system_packages=Argument("bool", default=False),
    )
    exclusive = (("name", "requirements"), ("executable", "virtualenv"))
    one_of = (("name", "requirements", "virtualenv"),)

    def run(self, arguments: Mapping[str, Any], context: ModuleContext) -> Result:
        """Create the virtual environment if necessary, then install or remove the packages."""
        names = _requirements(arguments)
        host = OnHost(context)
        folder = host.path(arguments["chdir"]) if arguments["chdir"] else ""
        scene = _scene(arguments, folder)
        pip, made = _program(host, arguments, folder, scene)
        values = {
            key: arguments[key]
            for key in ("name", "version", "requirements", "state", "virtualenv")
        }
        if context.check_mode and (made or not host.run(f"{scene}:").ok):
            return Result(Status.CHANGED, values=values)  # an earlier task might create it
        words = _words(arguments, names)
        if not words:
            return Result(Status.CHANGED if made else Status.OK, values=values)
        installed = host.ask(f"{scene}{pip} freeze --all", "list what is installed").decode()
        there = dict(map(_pinned, installed.splitlines()))
        absent = arguments["state"] == "absent"
        if absent and names and not any(_pinned(name)[0] in there for name in names):
            return Result(Status.CHANGED if made else Status.OK, values=values)
        if context.check_mode:
            changed = absent or _would_change(host, f"{scene}{pip} {words}", names, there)
            return Result(Status.CHANGED if changed else Status.OK, values=values)
        told = host.run(f"{scene}{pip} {words}", resumable=True)
        if not told.ok:
            raise failure(told, f"cannot run pip {words.split()[0]}: {failure_reason(told)}")
        now = host.ask(f"{scene}{pip} freeze --all", "list what is installed").decode()
        changed = made or now != installed or arguments["state"] == "forcereinstall"
        values |= {"stdout": told.out, "stderr": told.err}
        return Result(Status.CHANGED if changed else Status.OK, values=values)


def _requirements(wanted: Mapping[str, Any]) -> list[str]:
    """Return the requirement specifiers. Commas between versions or extras do not split them."""
    text = ",".join(str(one).strip() for one in wanted["name"] or ())
    names = [one.strip() for one in _BETWEEN.split(text) if one.strip()]
    if wanted["version"] is None:
        return names
    if len(names) != 1:
        raise TaskError("version needs exactly one name", hint="write name: [a==1, b==2]")
    if wanted["state"] == "latest":
        raise TaskError("version is incompatible with state=latest")
    version = wanted["version"].strip()
    return [f"{names[0]}{'==' if version[:1].isdigit() else ''}{version}"]


def _scene(wanted: Mapping[str, Any], folder: str) -> str:
    """Return the shell code that sets the environment, umask and directory for pip."""
    scene = "export PIP_DISABLE_PIP_VERSION_CHECK=1 LC_ALL=C; "
    if wanted["break_system_packages"]:
        scene += "export PIP_BREAK_SYSTEM_PACKAGES=1; "  # old pip versions would reject the option
    if wanted["umask"]:
        scene += f"umask {wanted['umask']}; "
    return scene + (f"cd -- {quote(folder)} && " if folder else "")


def _program(host: OnHost, wanted: Mapping[str, Any], folder: str, scene: str) -> tuple[str, bool]:
    """Return the pip command, and whether its virtual environment had to be created."""
    if wanted["virtualenv"] is None:
        return quote(wanted["executable"]) if wanted["executable"] else "python3 -m pip", False
    place = posixpath.join(folder, host.path(wanted["virtualenv"]))
    programs = quote(f"{place}/bin")
    pip = f"PATH={programs}:$PATH {programs}/python -m pip"
    if host.run(f"[ -x {programs}/python ]").ok:
        return pip, False
    if not host.context.check_mode:
        host.ask(f"{scene}{_maker(wanted)} {quote(place)}", f"make {place}")
    return pip, True


def _maker(wanted: Mapping[str, Any]) -> str:
    """Return the command that creates a virtual environment."""
    command, python = wanted["virtualenv_command"], wanted["virtualenv_python"]
    if command is None:
        command = f"{quote(python or 'python3')} -m venv"
    elif python and re.search(r"\b(py)?venv\b", command):
        raise TaskError(
            "virtualenv_python should not be used when using the venv module as virtualenv_command",
            hint=f"virtualenv_command: {python} -m venv",
        )
    elif python:
        command += f" -p {quote(python)}"
    return f"{command}{' --system-site-packages' * wanted['virtualenv_site_packages']}"


def _would_change(host: OnHost, line: str, names: list[str], there: Mapping[str, str]) -> bool:
    """Return whether pip would install anything.

    `pip --dry-run` needs pip 22.2, and fails if an earlier task would have created its input. In
    those cases, the requested versions are compared with the installed versions.
    """
    told = host.run(f"{line} --dry-run")
    if told.ok:
        return "Would install" in told.out
    wanted = map(_pinned, names)
    return not names or any(
        name not in there or version not in {"", there[name]} for name, version in wanted
    )


def _words(wanted: Mapping[str, Any], names: list[str]) -> str:
    """Return the shell-quoted arguments for pip, or "" if there is nothing to do."""
    what = [*(["-e"] * wanted["editable"]), *names]
    if wanted["requirements"]:
        what = ["-r", wanted["requirements"]]
    elif not names:
        return ""
    if wanted["state"] == "absent":
        return join(["uninstall", "-y", *what])
    more = {"latest": ["-U"], "forcereinstall": ["-U", "--force-reinstall"]}.get(
        wanted["state"], []
    )
    extra = (
        f"{wanted['extra_args']} " if wanted["extra_args"] else ""
    )  # not quoted: the shell splits it
    return f"install {extra}{join([*more, *what])}"


def _pinned(requirement: str) -> tuple[str, str]:
    """Return a requirement's normalized package name and its `==` version, or ""."""
    name = re.split(r"[\s<>=!~@\[;]", requirement.strip(), maxsplit=1)[0]
    return re.sub(r"[-_.]+", "-", name).lower(), requirement.partition("==")[2].strip()
