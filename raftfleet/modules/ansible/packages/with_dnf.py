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

    def __init__(self, wanted: dict[str, Any]) -> None:
        self.wanted = wanted
        self.told: list[str] = []
        self.failures: list[str] = []
        self.base = dnf.Base()
        self.configure(self.base.conf)
        self.base.setup_loggers()
        self.base.init_plugins(set(wanted["disable_plugin"]), set(wanted["enable_plugin"]))
        self.base.pre_configure_plugins()
        self.choose_repositories()
        self.base.configure_plugins()
        if wanted["update_cache"]:
            self.base.update_cache()
        self.base.fill_sack(load_system_repo="auto")
        self.base.conf.sslverify = wanted["validate_certs"]  # from now on this applies to RPM URLs

    def configure(self, conf: Any) -> None:
        """Apply the settings that are common to all repositories."""
        wanted = self.wanted
        if wanted["conf_file"]:
            if not os.access(wanted["conf_file"], os.R_OK):
                raise FailedError("cannot read configuration file")
            conf.config_file_path = wanted["conf_file"]
        conf.read()
        conf.debuglevel = 0
        conf.assumeyes = True
        conf.gpgcheck = conf.localpkg_gpgcheck = not wanted["disable_gpg_check"]
        conf.sslverify = wanted["sslverify"]
        conf.installroot = wanted["installroot"]
        conf.substitutions.update_from_etc(wanted["installroot"])
        release = wanted["releasever"] or conf.substitutions.get("releasever")
        conf.substitutions["releasever"] = str(release or "")
        for folder in ("cachedir", "logdir", "persistdir"):
            conf.prepend_installroot(folder)
        conf.exclude = [*conf.exclude, *wanted["exclude"]]
        if wanted["disable_excludes"]:
            conf.disable_excludes = [*conf.disable_excludes, wanted["disable_excludes"]]
        if wanted["skip_broken"]:
            conf.strict = False
        if wanted["best"] is not None:
            conf.best = wanted["best"]
        if wanted["download_only"]:
            conf.downloadonly = True
            conf.destdir = wanted["download_dir"]
        if wanted["cacheonly"]:
            conf.cacheonly = True
        conf.clean_requirements_on_remove = wanted["autoremove"]
        conf.install_weak_deps = wanted["install_weak_deps"]

    def choose_repositories(self) -> None:
        """Load the repositories, and apply `enablerepo` and `disablerepo`."""
        self.base.read_all_repos()
        for pattern in self.wanted["disablerepo"]:
            self.base.repos.get_matching(pattern).disable()
        for pattern in self.wanted["enablerepo"]:
            self.base.repos.get_matching(pattern).enable()
        if self.wanted["disable_gpg_check"]:
            for one in self.base.repos.iter_enabled():
                one.gpgcheck = one.repo_gpgcheck = False

    # --- marking packages ------------------------------------------------------------

    def mark(self) -> None:
        """Mark the requested packages for installation, upgrade or removal."""
        names, state = self.wanted["name"], self.wanted["state"]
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
        if state == "absent" and self.wanted["autoremove"]:
            self.base.autoremove()

    def mark_files(self, files: list[str]) -> None:
        """Mark RPM files and URLs for installation."""
        try:
            for package in self.base.add_remote_rpms(files):
                there = (
                    self.base.sack.query().installed().filter(name=package.name, arch=package.arch)
                )
                newer = any(one > package for one in there)
                if self.wanted["update_only"] and not there:
                    self.told.append(
                        f"Packages providing {package} not installed due to update_only specified"
                    )
                elif self.wanted["allow_downgrade"] or not newer:
                    self.base.package_install(package, strict=self.base.conf.strict)
        except (dnf.exceptions.Error, OSError) as error:
            raise FailedError(f"Error occurred attempting remote rpm operation: {error}") from error
        self.told += [f"Installed {file}" for file in files]

    def mark_stream(self, name: str, state: str) -> bool:
        """Mark a dnf module stream. Return False if the name is not a module."""
        modules = dnf.module.module_base.ModuleBase(self.base)
        found, named = modules.get_modules(name)
        if not found:
            return False
        enabled = self.base._moduleContainer.getEnabledStream(named.name)  # noqa: SLF001 - there is no public API for this
        there = bool(enabled) and named.stream in {None, "", enabled}
        done = {"present": "installed", "latest": "upgraded", "absent": "removed"}[state]
        if there is not (state == "present"):
            self.told.append(f"Module {name} {done}.")
        acts = {"present": ("install", "enable"), "latest": ("upgrade",)}
        try:
            for act in acts.get(state, ("remove", "disable", "reset")):
                getattr(modules, act)([name])
        except dnf.exceptions.MarkingErrors as error:
            self.failures.append(f"{name} {error}")
        return True

    def mark_group(self, name: str, state: str) -> None:
        """Mark a package group, or an environment (a set of package groups)."""
        self.base.read_comps()
        group = self.base.comps.group_by_pattern(name)
        found = group or self.base.comps.environment_by_pattern(name)
        if found is None:
            raise FailedError(f"No group {name} available.")
        act = "group" if group else "environment"
        if state == "absent":
            with suppress(dnf.exceptions.CompsError):  # not installed
                getattr(self.base, f"{act}_remove")(found.id)
            return
        if state == "latest":
            with suppress(dnf.exceptions.CompsError):  # not installed
                getattr(self.base, f"{act}_upgrade")(found.id)
                self.told += [f"Group {found.id} upgraded."] * bool(group)
                return
            if self.wanted["update_only"]:
                return
        count = getattr(self.base, f"{act}_install")(found.id, KINDS)
        self.told += [f"Group {found.id} {'installed' if count else 'already installed'}."] * bool(
            group
        )

    def mark_removed(self, name: str) -> None:
        """Mark a package for removal."""
        try:
            self.base.remove(name)
        except dnf.exceptions.MarkingError as error:
            self.told.append(f"{error.value}: {name}")

    def mark_installed(self, name: str, *, latest: bool) -> None:
        """Mark a package or glob for installation. A missing one fails unless `skip_broken` is set."""
        try:
            there = self.mark_upgrade(name, upgrade=latest or self.wanted["update_only"])
            if there is None and self.wanted["update_only"]:
                self.told.append(
                    f"Packages providing {name} not installed due to update_only specified"
                )
            elif not there:
                self.base.install(name, strict=self.base.conf.strict)
        except dnf.exceptions.MarkingError:
            missing = self.failures if self.base.conf.strict else self.told
            missing.append(f"No package {name} available.")
        except dnf.exceptions.Error as error:
            self.failures.append(f"{name} {error}")

    def mark_upgrade(self, name: str, *, upgrade: bool) -> bool | None:
        """Mark an installed package for upgrade if that is requested.

        Return True if no installation is needed, False if it is, and None if the package is absent.
        """
        subject = dnf.subject.Subject(name)
        if dnf.util.is_glob_pattern(name):
            if upgrade:
                with suppress(dnf.exceptions.PackagesNotInstalledError):
                    self.base.upgrade(name)
            return False
        if self.is_newer(subject):
            return not self.wanted["allow_downgrade"]
        if not subject.get_best_query(self.base.sack).installed():
            return None
        if upgrade:
            self.base.upgrade(name)
        return True

    def is_newer(self, subject: Any) -> bool:
        """Return whether a version is requested and a newer version is already installed."""
        found = subject.get_best_solution(self.base.sack)
        query, named = found["query"], found["nevra"]
        if not query or named is None or named.has_just_name():
            return False
        return any(
            one.evr_gt(query[0])
            for one in self.base.sack.query().installed().filter(name=named.name)
        )

    # --- running the transaction ------------------------------------------------------------

    def change(self) -> dict[str, Any]:
        """Resolve and run the transaction, and return the task's result."""
        erase = self.wanted["allowerasing"] or self.wanted["state"] == "absent"
        if not self.base.resolve(allow_erasing=erase):
            self.fail_if_any()
            return {"changed": False, "msg": "Nothing to do", "results": self.told}
        coming = sorted(self.base.transaction.install_set)
        verb = "Downloaded" if self.wanted["download_only"] else "Installed"
        self.told += [f"{verb}: {package}" for package in coming]
        self.told += [f"Removed: {package}" for package in sorted(self.base.transaction.remove_set)]
        self.fail_if_any()
        if self.wanted["check"]:
            msg = "Check mode: No changes made, but would have if not in check mode"
            return {"changed": True, "msg": msg, "results": self.told}
        if self.base.conf.destdir:
            dnf.util.ensure_dir(self.base.conf.destdir)
            self.base.repos.all().pkgdir = self.base.conf.destdir
        self.base.download_packages(coming)
        if not self.wanted["disable_gpg_check"]:
            for package in coming:
                self.check_signature(package)
        number = None if self.wanted["download_only"] else self.base.do_transaction()
        if number is not None:
            done = self.base.history.old([number])[0]
            self.failures += [str(line) for line in done.output()] if done.return_code else []
            self.fail_if_any()
        return {"changed": True, "msg": "", "results": self.told}

    def fail_if_any(self) -> None:
        """Raise `FailedError` if any requested package caused an error."""
        if self.failures:
            raise FailedError("Failed to install some of the specified packages", *self.failures)

    def check_signature(self, package: Any) -> None:
        """Reject a package unless it is signed by a known key or by its repository's key."""
        verdict, why = self.base.package_signature_check(package)
        try:
            if verdict == 1:  # the key might not be imported yet
                self.base.package_import_key(package)
        except dnf.exceptions.Error:
            verdict = 2
        if verdict == 2:
            raise FailedError(f"Failed to validate GPG signature for {package}: {why}")

    def listed(self, what: str) -> list[dict[str, str]]:
        """Return the result of `list`: repositories, or packages by category or name."""
        if what in {"repos", "repositories"}:
            return [
                {"repoid": one.id, "state": "enabled"} for one in self.base.repos.iter_enabled()
            ]
        kind = {"updates": "upgrades"}.get(what, what)
        if kind in {"installed", "upgrades", "available"}:
            found = getattr(self.base.sack.query(), kind)()
        else:
            found = dnf.subject.Subject(what).get_best_query(self.base.sack)
        return [described(package) for package in found]


def described(package: Any) -> dict[str, str]:
    """Return the fields that `list` reports for a package."""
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


def work(wanted: dict[str, Any]) -> dict[str, Any]:
    """Carry out the task and return its result."""
    if os.geteuid() and not (wanted["download_only"] or wanted["list"]):
        raise FailedError("This command has to be run under the root user.")
    try:
        packages = Packages(wanted)
        if wanted["list"]:
            return {"results": packages.listed(wanted["list"])}
        if not (wanted["name"] or wanted["autoremove"]):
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
    """Run the task. Other output goes to stderr, so that stdout carries only the JSON result."""
    answer = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    try:
        result = {"rc": 0, **work(json.load(sys.stdin))}
    except FailedError as error:
        result = {"failed": True, "msg": str(error), "rc": 1, "results": []}
        if error.failures:
            result["failures"] = error.failures
    answer.write(json.dumps(result))
    answer.close()


if __name__ == "__main__":
    main()
