"""Distinguishes the default names of clusters from the names that users choose."""

from __future__ import annotations

import re

__all__ = ["is_default_name"]


def is_default_name(name: str, system: str) -> bool:
    """Return whether a cluster has a default name, such as `raft`, its product's name, or `*_dcs`.

    Unrelated clusters often share such a name, so only their members identify them. A name that the
    user chose identifies a cluster even after it is rebuilt on other hosts.
    """
    product = re.sub(r"\W+", "[-_]", system)
    return bool(re.fullmatch(rf"(raft|store|{product}|\w+_(dcs|sentinel))\d*", name))
