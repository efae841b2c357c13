"""Declares how the MQTT and Kafka clients of a drill connect to a RobustMQ node."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Final

from raftfleet.systems.listener import Listener

from .settings import settings_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.systems.protocol import Node

__all__ = ["LISTENERS"]


def _is_broker(node: Node) -> bool:
    return settings_of(node).has_role("broker")


def _mqtt_options(node: Node, _nodes: Sequence[Node]) -> Mapping[str, object]:
    settings = settings_of(node)
    return {
        "user": settings.setting("mqtt_runtime.auth.default_user"),
        "password": settings.setting("mqtt_runtime.auth.default_password"),
        "admin_port": settings.number("http_port"),
        "admin_user": settings.credentials[0],
        "admin_password": settings.credentials[1],
    }


def _kafka_options(_node: Node, nodes: Sequence[Node]) -> Mapping[str, object]:
    return {"replicas": min(3, sum(settings_of(node).has_role("engine") for node in nodes))}


LISTENERS: Final[Mapping[str, Listener[Node]]] = MappingProxyType(
    {
        "mqtt": Listener(
            port=lambda node: settings_of(node).number("mqtt_runtime.server.tcp_port"),
            options=_mqtt_options,
            accepts=_is_broker,
            client=f"{__package__}.mqtt_client:RobustMqttClient",
        ),
        "kafka": Listener(
            port=lambda node: settings_of(node).number("kafka_runtime.tcp_port"),
            options=_kafka_options,
            accepts=_is_broker,
        ),
    }
)
"""RobustMQ's messaging clients by name. Plain drills do not run them."""
