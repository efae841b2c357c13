"""A logical consumer that responds to keepalives, but confirms only its first message."""

from __future__ import annotations

from psycopg2 import connect, extras

login = "host=/run/postgresql dbname=postgres application_name=connector"
cursor = connect(login, connection_factory=extras.LogicalReplicationConnection).cursor()
cursor.start_replication("cdc", status_interval=1)
positions = []


def consume(message):
    positions.append(message.data_start)
    cursor.send_feedback(flush_lsn=positions[0])


cursor.consume_stream(consume)
