# noqa: INP001 - runs only on hosts, where the dnf library is installed
"""The host-side script of the `dnf` module, run with the Python interpreter that dnf uses.

It reads a JSON object from stdin, with the module's arguments and ``check`` for check mode. It
prints a JSON object with ``changed``, ``failed``, ``msg``, ``results``, ``rc`` and, after a
failure, ``failures``.
"""

from __future__ import annotations

import json
import os
import sys
from contextlib import suppress
from typing import Any

import dnf
import dnf.exceptions
import dnf.module.module_base
import dnf.subject
import dnf.util

KINDS = ("mandatory", "default", "conditional")


class FailedError(Exception):
    """The task failed. ``failures`` has one message for each package that caused an error."""

    def __init__(self, message: str, *failures: str) -> None:
        super().__init__(message)
        self.failures = list(failures)


class Packages:
    """A dnf session that collects the requested package changes and applies them."""

    def __init__(self, arguments: dict[str, Any]) -> None:
        self.arguments = arguments
        self.results: list[str] = []
        self.failures: list[str] = []
        self.base = dnf.Base()
        self.configure(self.base.conf)
        self.base.setup_loggers()
        self.base.init_plugins(set(arguments["disable_plugin"]), set(arguments["enable_plugin"]))
        self.base.pre_configure_plugins()
        self.choose_repositories()
        self.base.configure_plugins()
        if arguments["update_cache"]:
            self.base.update_cache()
        self.base.fill_sack(load_system_repo="auto")
        self.base.conf.sslverify = arguments[
            "validate_certs"
        ]  # from now on this applies to RPM URLs

    def configure(self, conf: Any) -> None:
        """Copy task options such as `installroot` into dnf's configuration object ``conf``."""
        arguments = self.arguments
        if arguments["conf_file"]:
            if not os.access(arguments["conf_file"], os.R_OK):
                raise FailedError("cannot read configuration file " + arguments["conf_file"])
            conf.config_file_path = arguments["conf_file"]
        conf.read()
        conf.debuglevel = 0
        conf.assumeyes = True
        conf.gpgcheck = conf.localpkg_gpgcheck = not arguments["disable_gpg_check"]
        conf.sslverify = arguments["sslverify"]
        conf.installroot = arguments["installroot"]
        conf.substitutions.update_from_etc(arguments["installroot"])
        release = arguments["releasever"] or conf.substitutions.get("releasever")
        conf.substitutions["releasever"] = str(release or "")
        for directory in ("cachedir", "logdir", "persistdir"):
            conf.prepend_installroot(directory)
        conf.exclude = [*conf.exclude, *arguments["exclude"]]
        if arguments["disable_excludes"]:
            conf.disable_excludes = [*conf.disable_excludes, arguments["disable_excludes"]]
        if arguments["skip_broken"]:
            conf.strict = False
        if arguments["best"] is not None:
            conf.best = arguments["best"]
        if arguments["download_only"]:
            conf.downloadonly = True
            conf.destdir = arguments["download_dir"]
        if arguments["cacheonly"]:
            conf.cacheonly = True
        conf.clean_requirements_on_remove = arguments["autoremove"]
        conf.install_weak_deps = arguments["install_weak_deps"]

    def choose_repositories(self) -> None:
        """Load the repositories, and apply `enablerepo` and `disablerepo`."""
        self.base.read_all_repos()
        for pattern in self.arguments["disablerepo"]:
            self.base.repos.get_matching(pattern).disable()
        for pattern in self.arguments["enablerepo"]:
            self.base.repos.get_matching(pattern).enable()
        if self.arguments["disable_gpg_check"]:
            for repo in self.base.repos.iter_enabled():
                repo.gpgcheck = repo.repo_gpgcheck = False

    # --- marking packages ------------------------------------------------------------

    def mark(self) -> None:
        """Add the task's package installations, upgrades or removals to the dnf transaction."""
        names, state = self.arguments["name"], self.arguments["state"]
        if names == ["*"] and state == "latest":
            self.base.upgrade_all()
            return
        files = [name for name in names if name.endswith(".rpm") or "://" in name]
        groups = [name for name in names if name.startswith("@")]
        if state == "absent" and files:
            raise FailedError("Cannot remove paths -- please specify package name.")
        self.mark_files(files)  # RPM files must be marked first
        for name in groups:
            if not self.mark_stream(name[1:].strip(), state):
                self.mark_group(name[1:].strip(), state)
        for name in names:
            if name not in files and name not in groups:
                if state == "absent":
                    self.mark_removed(name)
                else:
                    self.mark_installed(name, latest=state == "latest")
        if state == "absent" and self.arguments["autoremove"]:
            self.base.autoremove()

    def mark_files(self, files: list[str]) -> None:
        """Add the installation of RPM files, given as paths or URLs, to the dnf transaction."""
        try:
            for package in self.base.add_remote_rpms(files):
                installed = (
                    self.base.sack.query().installed().filter(name=package.name, arch=package.arch)
                )
                newer = any(existing > package for existing in installed)
                if self.arguments["update_only"] and not installed:
                    self.results.append(
                        f"Packages providing {package} not installed due to update_only specified"
                    )
                elif self.arguments["allow_downgrade"] or not newer:
                    self.base.package_install(package, strict=self.base.conf.strict)
        except (dnf.exceptions.Error, OSError) as error:
            raise FailedError(
                f"Error occurred attempting remote rpm operation: {error}. Check that `name` is a valid RPM file on this host, or a URL that the host can reach"
            ) from error
        self.results += [f"Installed {file}" for file in files]

    def mark_stream(self, name: str, state: str) -> bool:
        """Add the installation, upgrade or removal of a dnf module stream to the transaction.

        Return False if no dnf module has this name.
        """
        modules = dnf.module.module_base.ModuleBase(self.base)
        matches, named = modules.get_modules(name)
        if not matches:
            return False
        enabled = self.base._moduleContainer.getEnabledStream(named.name)  # noqa: SLF001 - there is no public API for this
        installed = bool(enabled) and named.stream in {None, "", enabled}
        verb = {"present": "installed", "latest": "upgraded", "absent": "removed"}[state]
        if installed is not (state == "present"):
            self.results.append(f"Module {name} {verb}.")
        actions = {"present": ("install", "enable"), "latest": ("upgrade",)}
        try:
            for action in actions.get(state, ("remove", "disable", "reset")):
                getattr(modules, action)([name])
        except dnf.exceptions.MarkingErrors as error:
            self.failures.append(f"{name} {error}")
        return True

    def mark_group(self, name: str, state: str) -> None:
        """Add the installation, upgrade or removal of a package group to the dnf transaction."""
        self.base.read_comps()
        group = self.base.comps.group_by_pattern(name)
        match = group or self.base.comps.environment_by_pattern(name)
        if match is None:
            raise FailedError(f"No group {name} available.")
        kind = "group" if group else "environment"
        if state == "absent":
            with suppress(dnf.exceptions.CompsError):  # not installed
                getattr(self.base, f"{kind}_remove")(match.id)
            return
        if state == "latest":
            with suppress(dnf.exceptions.CompsError):  # not installed
                getattr(self.base, f"{kind}_upgrade")(match.id)
                self.results += [f"Group {match.id} upgraded."] * bool(group)
                return
            if self.arguments["update_only"]:
                return
        count = getattr(self.base, f"{kind}_install")(match.id, KINDS)
        self.results += [
            f"Group {match.id} {'installed' if count else 'already installed'}."
        ] * bool(group)

    def mark_removed(self, name: str) -> None:
        """Add the removal of a package to the dnf transaction."""
        try:
            self.base.remove(name)
        except dnf.exceptions.MarkingError as error:
            self.results.append(f"{error.value}: {name}")

    def mark_installed(self, name: str, *, latest: bool) -> None:
        """Add the installation of a package to the dnf transaction. ``name`` can be a glob.

        An unavailable package fails the task unless `skip_broken` is set.
        """
        try:
            satisfied = self.mark_upgrade(name, upgrade=latest or self.arguments["update_only"])
            if satisfied is None and self.arguments["update_only"]:
                self.results.append(
                    f"Packages providing {name} not installed due to update_only specified"
                )
            elif not satisfied:
                self.base.install(name, strict=self.base.conf.strict)
        except dnf.exceptions.MarkingError:
            missing = self.failures if self.base.conf.strict else self.results
            missing.append(f"No package {name} available.")
        except dnf.exceptions.Error as error:
            self.failures.append(f"{name} {error}")

    def mark_upgrade(self, name: str, *, upgrade: bool) -> bool | None:
        """Check whether a package is installed and, if ``upgrade`` is true, schedule its upgrade.

        Returns:
            True: The package is installed, and the caller has nothing more to do.
            False: The caller still has to install ``name``. It is a glob that could match further
                packages, or it requests a permitted downgrade.
            None: The package is not installed.
        """
        subject = dnf.subject.Subject(name)
        if dnf.util.is_glob_pattern(name):
            if upgrade:
                with suppress(dnf.exceptions.PackagesNotInstalledError):
                    self.base.upgrade(name)
            return False
        if self.is_newer(subject):
            return not self.arguments["allow_downgrade"]
        if not subject.get_best_query(self.base.sack).installed():
            return None
        if upgrade:
            self.base.upgrade(name)
        return True

    def is_newer(self, subject: Any) -> bool:
        """Return whether the installed package is newer than the version that the task requests."""
        solution = subject.get_best_solution(self.base.sack)
        query, named = solution["query"], solution["nevra"]
        if not query or named is None or named.has_just_name():
            return False
        return any(
            package.evr_gt(query[0])
            for package in self.base.sack.query().installed().filter(name=named.name)
        )

    # --- running the transaction ------------------------------------------------------------

    def change(self) -> dict[str, Any]:
        """Apply the pending package changes with dnf, and return the task's result."""
        erase = self.arguments["allowerasing"] or self.arguments["state"] == "absent"
        if not self.base.resolve(allow_erasing=erase):
            self.fail_if_any()
            return {"changed": False, "msg": "Nothing to do", "results": self.results}
        to_install = sorted(self.base.transaction.install_set)
        verb = "Downloaded" if self.arguments["download_only"] else "Installed"
        self.results += [f"{verb}: {package}" for package in to_install]
        self.results += [
            f"Removed: {package}" for package in sorted(self.base.transaction.remove_set)
        ]
        self.fail_if_any()
        if self.arguments["check"]:
            msg = "Check mode: No changes made, but would have if not in check mode"
            return {"changed": True, "msg": msg, "results": self.results}
        if self.base.conf.destdir:
            dnf.util.ensure_dir(self.base.conf.destdir)
            self.base.repos.all().pkgdir = self.base.conf.destdir
        self.base.download_packages(to_install)
        if not self.arguments["disable_gpg_check"]:
            for package in to_install:
                self.check_signature(package)
        number = None if self.arguments["download_only"] else self.base.do_transaction()
        if number is not None:
            transaction = self.base.history.old([number])[0]
            self.failures += (
                [str(line) for line in transaction.output()] if transaction.return_code else []
            )
            self.fail_if_any()
        return {"changed": True, "msg": "", "results": self.results}

    def fail_if_any(self) -> None:
        """Raise `FailedError` if any requested package caused an error."""
        if self.failures:
            raise FailedError("Failed to install some of the specified packages", *self.failures)

    def check_signature(self, package: Any) -> None:
        """Raise `FailedError` unless a package has a valid GPG signature.

        If the signing key is not known yet, it is imported from the package's repository.
        """
        verdict, reason = self.base.package_signature_check(package)
        try:
            if verdict == 1:  # the key might not be imported yet
                self.base.package_import_key(package)
        except dnf.exceptions.Error:
            verdict = 2
        if verdict == 2:
            raise FailedError(f"Failed to validate GPG signature for {package}: {reason}")

    def listed(self, query: str) -> list[dict[str, str]]:
        """Return the repositories or packages that the `list` argument of a `dnf` task requests."""
        if query in {"repos", "repositories"}:
            return [
                {"repoid": repo.id, "state": "enabled"} for repo in self.base.repos.iter_enabled()
            ]
        kind = {"updates": "upgrades"}.get(query, query)
        if kind in {"installed", "upgrades", "available"}:
            packages = getattr(self.base.sack.query(), kind)()
        else:
            packages = dnf.subject.Subject(query).get_best_query(self.base.sack)
        return [described(package) for package in packages]


def described(package: Any) -> dict[str, str]:
    """Return the fields that describe a package in the result of a `dnf` task with `list`."""
    full = f"{package.epoch}:{package.name}-{package.version}-{package.release}.{package.arch}"
    return {
        **{
            name: str(getattr(package, name))
            for name in ("name", "arch", "epoch", "release", "version")
        },
        "repo": package.reponame,
        "envra": full,
        "nevra": full,
        "yumstate": "installed" if package.installed else "available",
    }


def work(arguments: dict[str, Any]) -> dict[str, Any]:
    """Carry out a `dnf` task with the given arguments, and return the task's result."""
    if os.geteuid() and not (arguments["download_only"] or arguments["list"]):
        raise FailedError("This command has to be run under the root user.")
    try:
        packages = Packages(arguments)
        if arguments["list"]:
            return {"results": packages.listed(arguments["list"])}
        if not (arguments["name"] or arguments["autoremove"]):
            return {"msg": "Cache updated", "results": []}
        packages.mark()
        return packages.change()
    except dnf.exceptions.DepsolveError as error:
        raise FailedError(f"Depsolve Error occurred: {error}") from error
    except dnf.exceptions.DownloadError as error:
        raise FailedError(f"Failed to download packages: {error}") from error
    except dnf.exceptions.Error as error:
        raise FailedError(str(error)) from error


def main() -> None:
    """Read a `dnf` task's arguments from stdin, run the task, and print its result as JSON.

    All other output is redirected to stderr, so that stdout carries only the JSON.
    """
    result_file = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    try:
        result = {"rc": 0, **work(json.load(sys.stdin))}
    except FailedError as error:
        result = {"failed": True, "msg": str(error), "rc": 1, "results": []}
        if error.failures:
            result["failures"] = error.failures
    result_file.write(json.dumps(result))
    result_file.close()


if __name__ == "__main__":
    main()
