"""The adapter for Apache Kafka in KRaft mode."""

from __future__ import annotations

from .adapter import Kafka as Adapter

__all__ = ["Adapter"]
