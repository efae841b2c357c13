"""Derives each product's `peer_tls`, which `config/audit/all.yml` describes."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from raftfleet.journal.audit import Gap

from .start.galera import has_tls
from .start.needs import Json, section
from .unknown import UnknownFactError

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["etcd", "galera", "kafka", "nats", "not_compared", "patroni", "redis"]


def not_compared(uses_tls: object, detail: str = "of this product") -> None:
    """Make `peer_tls` unknown if the peers use TLS, because an open port is then no evidence."""
    if uses_tls:
        reason = f"the peers use TLS, and the audit does not compare certificates {detail}"
        raise UnknownFactError(reason, gap=Gap.OUT_OF_SCOPE)


def _files(
    purpose: str, certificate: object, ca: object, *, mutual: bool, checks_name: bool, **more: bool
) -> Json:
    has_paths = all(re.fullmatch("/[^$]+", str(path)) for path in (certificate, ca))
    not_compared(not has_paths, "without absolute paths of a certificate and a CA file")
    return {
        "purpose": purpose,
        "certificate": certificate,
        "ca": ca,
        "mutual": mutual,
        "checks_name": checks_name,
        **more,
    }


def etcd(given_options: Json, version: str) -> Json | None:
    """Return the peer files. With a CA file, etcd always requires a client certificate."""
    get = given_options.get
    urls = str(get("listen-peer-urls"))
    # Without a certificate, `peer-auto-tls` generates one, and the peers do not verify it.
    if "https://" not in urls or not get("peer-cert-file"):
        return None
    not_compared("http://" in urls, "if a member also listens without TLS")
    skips = (
        v for name, v in given_options.items() if name.endswith("skip-client-san-verification")
    )
    return _files(
        "peer",
        get("peer-cert-file"),
        get("peer-trusted-ca-file"),
        mutual=not get("peer-client-cert-file"),
        checks_name=not get("discovery-srv"),
        has_client_certificate=bool(get("peer-client-cert-file")),
        checks_client_address=all(str(value).lower() == "false" for value in skips),
        # Earlier releases can be built with a Go before 1.15.
        ignores_common_name=not re.match(r"v?3[.][0-4][.]", version),
    )


def galera(planned_provider: Json) -> Json | None:
    """Return the provider's files. Without a CA file, it trusts its own certificate."""
    get = planned_provider.get
    if not has_tls(planned_provider):
        return None
    certificate = get("socket.ssl_cert")
    return _files(
        "group communication",
        certificate,
        get("socket.ssl_ca") or certificate,
        mutual=True,
        checks_name=False,
    )


def kafka(properties: Json, tls_listeners: Sequence[str]) -> None:
    """Raise `UnknownFactError` if the controllers or the brokers connect to each other with TLS."""
    get = properties.get
    brokers = get("inter.broker.listener.name") or get("security.inter.broker.protocol", "")
    controllers = get("controller.listener.names", "").partition(",")[0]
    not_compared(any(name.strip().upper() in tls_listeners for name in (brokers, controllers)))


def patroni(members: Sequence[Json], local: Json, dcs_kind: str, patroni_variables: Json) -> None:
    """Raise `UnknownFactError` if the REST API or the DCS has TLS. Real logins test PostgreSQL's."""
    prefix = f"PATRONI_{dcs_kind.upper()}_"
    variables = {name.removeprefix(prefix).lower(): v for name, v in patroni_variables.items()}
    dcs = {**section(local, dcs_kind), **variables}
    urls = [
        *map(dcs.get, ("protocol", "scheme", "url", "hosts")),
        *(m.get("api_url") for m in members),
    ]
    not_compared(re.search(r"\bhttps\b", str(urls)) or str(dcs.get("use_ssl")).lower() == "true")


def nats(config: Json, peer_addresses: Sequence[Json]) -> Json | None:
    """Return the files for routes. A route to an IP address can use the host name of another route."""
    get = section(section(config, "cluster"), "tls").get
    if not section(config, "cluster").get("tls"):
        return None
    not_compared(get("insecure"), "with `insecure`")
    kinds = {
        bool(re.fullmatch(r"[\d.]+|.*:.*", route["host"]))
        for route in peer_addresses
        if not route.get("service")
    }
    return _files(
        "cluster",
        get("cert_file"),
        get("ca_file"),
        mutual=True,
        checks_name=len(kinds) == 1,
        ignores_common_name=True,
    )


def redis(named_files: Json | None) -> Json | None:
    """Return the files for replication."""
    get = (named_files or {}).get
    if get("tls-replication") != "yes":
        return None
    not_compared(get("tls-ca-cert-dir"), "with `tls-ca-cert-dir`")
    mutual = get("tls-auth-clients") != "no" and not get("tls-client-cert-file")
    return _files(
        "replication",
        get("tls-cert-file"),
        get("tls-ca-cert-file"),
        mutual=mutual,
        has_client_certificate=bool(get("tls-client-cert-file")),
        checks_name=False,
    )
