"""An Ansible lookup plugin that evaluates filters, tests and lookups for raftfleet."""

from __future__ import annotations

import json
import os
import socket
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible.template import trust_as_template


class LookupModule(LookupBase):  # type: ignore[misc]
    """A lookup plugin that evaluates Jinja expressions that raftfleet sends over a socket.

    It runs until the socket closes. The lookup's own result is empty.
    """

    def run(self, terms: list[str], variables: Any = None, **_: Any) -> list[Any]:  # noqa: ARG002 - Ansible's own signature
        """Read Jinja expressions from raftfleet's socket, evaluate them and write back the results.

        Each request is one JSON line. It holds an expression and its input, which the expression
        reads from the variable `given`.
        """
        with (
            socket.socket(fileno=int(os.environ["RAFTFLEET_CALLS"])) as connection,
            connection.makefile("rw", encoding="utf-8") as calls,
        ):
            for line in calls:
                expression, given = json.loads(line)
                templar = self._templar.copy_with_new_env(available_variables={"given": given})
                try:
                    response = [True, templar.template(trust_as_template(expression))]
                    encoded = json.dumps(response, default=str)
                except Exception as error:  # noqa: BLE001 - any plugin error is reported to the user
                    encoded = json.dumps([False, str(error)])
                calls.write(f"{encoded}\n")
                calls.flush()
        return []
