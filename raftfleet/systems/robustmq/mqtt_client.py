"""An MQTT client that also deletes its topics, which RobustMQ keeps until they are deleted."""

from __future__ import annotations

import http.client
import json
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftfleet.systems.drivers import load_messaging_client
from raftfleet.systems.protocol import AccessError

from .messaging import PASSWORD_KEYS
from .server_keys import server_keys

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from raftfleet.systems.client import Target
    from raftfleet.systems.drivers.mqtt import MqttClient
else:  # if paho-mqtt is missing, this names the extra to install
    MqttClient = load_messaging_client("mqtt", Path())

__all__ = ["RobustMqttClient"]

_ADMIN_OPTIONS: Final = ("admin_port", "admin_user", "admin_password")
_ADMIN_SECONDS: Final = 16.0


class RobustMqttClient(MqttClient):
    """An MQTT client that deletes a drill's topics through RobustMQ's admin API."""

    def __init__(self, target: Target) -> None:
        defaults = {name: str(server_keys()[key].default) for name, key in PASSWORD_KEYS.items()}
        options = {"admin_password": defaults["admin_password"], **target.options}
        self._admin = {name: str(options.pop(name)) for name in _ADMIN_OPTIONS}
        super().__init__(replace(target, options=options))
        if "password" not in options:
            self._settings.password = defaults["password"]

    def clean_up(self, subscriptions: Sequence[str]) -> None:
        """Discard the sessions of these subscriptions, and delete the drill's topics."""
        super().clean_up(subscriptions)
        login = {"username": self._admin["admin_user"], "password": self._admin["admin_password"]}
        token = self._post("/api/v1/login", login)["data"]["token"]
        for topic in self.partitions():
            body = {"tenant": "default", "topic_name": topic}
            self._post("/api/cluster/topic/delete", body, token)

    def _post(self, path: str, body: Mapping[str, str], token: str = "") -> Any:
        """Send a request to the admin API. Deleting a topic that does not exist succeeds."""
        server = self.target.route(self._settings.servers[0][0], int(self._admin["admin_port"]))
        headers = {"content-type": "application/json", "authorization": f"Bearer {token}"}
        with closing(http.client.HTTPConnection(*server, timeout=_ADMIN_SECONDS)) as connection:
            connection.request("POST", path, json.dumps(body), headers)
            response = json.load(connection.getresponse())
        error = response.get("error") or response.get("message")
        if response["code"] and "does not exist" not in str(error):
            raise AccessError(f"RobustMQ's admin API rejected the request {path}: {error}")
        return response
