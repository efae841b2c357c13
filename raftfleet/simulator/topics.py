"""Create the broker's system topics during startup. Startup fails if they cannot be created."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import TYPE_CHECKING

from .deadline import DeadlineError, within
from .errors import StartError
from .meta_client import GrpcError
from .store import INNER_TOPICS

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from .node import Node
    from .values import Json

__all__ = ["MQTT", "create_topics", "until_done"]

TOPIC_DEADLINE = 5
LATE_TOPIC = "Timeout waiting for topic '{}' to be created after 5 seconds"
SLOW_TOPICS = 2 / 7
"""The fraction of inner topics whose creation is delayed."""


MQTT = "MqttService"


async def create_topics(node: Node, topics: Sequence[str]) -> None:
    """Create the system topics that are missing from this broker's cache, or raise `StartError`.

    After creating a topic, the broker waits until the leader sends that topic to its cache. This
    reproduces a race in the real broker. If another broker creates the topic just before this one
    registers with the cluster, the leader's update never arrives and startup fails.
    """
    random = node.random("topics")
    if "engine" not in node.settings.tree["roles"] or not node.settings.engine_paths:
        raise _no_topics(LATE_TOPIC.format(INNER_TOPICS[0]))
    for topic in topics:
        if topic in node.cache.topics:
            continue
        if random.random() < SLOW_TOPICS:
            await asyncio.sleep(node.preset.topic)
        await _create_topic(node, topic)
        node.node_log.info("storage_adapter::topic", f"Inner topic '{topic}' created successfully")


async def _create_topic(node: Node, topic: str) -> None:
    body = {"topic": topic}
    try:
        await node.meta_client.call("CreateTopic", body, service=MQTT)
        await within(TOPIC_DEADLINE, node.cache.learn(topic))
    except GrpcError as error:
        raise _no_topics(str(error)) from error
    except DeadlineError as error:
        raise _no_topics(LATE_TOPIC.format(topic)) from error
    shard = partial(node.meta_client.call, "CreateShard", body, service="EngineService")
    await until_done(shard, node.preset.retry_pause)


def _no_topics(reason: str) -> StartError:
    return StartError("broker_server", f"Failed to initialize inner topics: {reason}")


async def until_done(step: Callable[[], Awaitable[Json]], pause: float) -> Json:
    """Retry a call until it no longer raises `GrpcError`, and return its result."""
    while True:
        try:
            return await step()
        except GrpcError:
            await asyncio.sleep(pause)
