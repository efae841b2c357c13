"""Workarounds for paramiko problems that can only be fixed through its private methods.

* paramiko ranks the hardware-accelerated AES-GCM ciphers last. We rank them first.
* It discards the exit-signal message (RFC 4254, section 6.10). We keep the signal name.
* Its transport thread acknowledges a channel CLOSE while another thread may be about to send
  data or EOF on that channel. sshd then drops the whole connection ("ieof packet referred to
  nonexistent channel"). We let the thread that uses the channel acknowledge, in `close_channel`.
* Its transport thread waits for a rekey to finish before sending, although only that thread can
  finish it. After 512 MB the connection hangs for 30 s and breaks. We queue those messages until
  the rekey is done.
* It leaks a channel whose opening timed out, so the host eventually refuses new sessions
  (MaxSessions). We close such a channel when its confirmation arrives.
* Its keepalives request no reply, so a dead peer behind a jump host or proxy goes unnoticed. We
  request a reply, as OpenSSH does.
* It leaks a timer thread for 15 s if the connection breaks during the first key exchange. We
  cancel the timer.
* A writer can wait for window space only by blocking. We set an event when the window opens.
* It only logs the server's disconnect reason. We store the reason.
* It ranks host certificates last, so it never receives one. We make the order configurable.
* It does not report which host key algorithms the server offered. We store them.
"""

# mypy: disable-error-code="attr-defined"
# ruff: noqa: SLF001
from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING, Any

import paramiko
from paramiko.common import (
    MSG_CHANNEL_CLOSE,
    MSG_CHANNEL_OPEN_SUCCESS,
    MSG_CHANNEL_REQUEST,
    MSG_CHANNEL_WINDOW_ADJUST,
    MSG_NEWKEYS,
    cMSG_CHANNEL_CLOSE,
    cMSG_GLOBAL_REQUEST,
)

from raftfleet.transport.wire import IDLE, Wire

if TYPE_CHECKING:
    from collections.abc import Callable


__all__ = ["FixedTransport", "close_channel", "keep_alive"]


class FixedTransport(paramiko.Transport):
    """A paramiko transport with workarounds for rekeying, channel closing and keepalives."""

    _preferred_ciphers = (
        "aes128-gcm@openssh.com",
        "aes256-gcm@openssh.com",
        *(name for name in paramiko.Transport._preferred_ciphers if "gcm" not in name),
    )

    def __init__(self, sock: Any, **options: Any) -> None:
        super().__init__(sock, **options)
        self.disconnect_reason: str | None = None
        self.host_key_types: tuple[str, ...] = ()
        self.host_key_types_offered: tuple[str, ...] = ()
        self._deferred: list[paramiko.Message] = []
        self._handler_table: dict[int, Callable[..., Any]]
        self._handler_table = {
            **self._handler_table,
            MSG_CHANNEL_OPEN_SUCCESS: self._opened,
            MSG_NEWKEYS: self._new_keys,
        }

    @property
    def preferred_keys(self) -> tuple[str, ...]:
        """The host key algorithms to request, most preferred first."""
        return tuple(name for name in self.host_key_types if name in self._key_info)

    def _really_parse_kex_init(self, *arguments: Any, **options: Any) -> dict[str, Any]:
        parsed: dict[str, Any] = super()._really_parse_kex_init(*arguments, **options)  # type: ignore[misc]
        self.host_key_types_offered = tuple(parsed["server_key_algo_list"])
        return parsed

    def send_keepalive(self) -> None:
        """Send an SSH keepalive that requires a reply. Any reply shows that the host is up."""
        message = paramiko.Message()
        message.add_byte(cMSG_GLOBAL_REQUEST)
        message.add_string("keepalive@openssh.com")
        message.add_boolean(True)  # noqa: FBT003 - the want-reply flag
        self._send_user_message(message)

    def _parse_disconnect(self, message: paramiko.Message) -> None:
        message.get_int()
        self.disconnect_reason = message.get_text().strip() or None

    def run(self) -> None:
        """Run the transport thread, and cancel the handshake timer when the thread exits."""
        try:
            super().run()
        finally:
            self.packetizer.complete_handshake()

    def _send_user_message(self, data: paramiko.Message) -> None:
        if threading.current_thread() is self and not self.clear_to_send.is_set():
            self._deferred.append(data)
        else:
            super()._send_user_message(data)  # type: ignore[misc]

    def _new_keys(self, message: paramiko.Message) -> None:
        """Finish a key exchange and send the messages that were queued during it."""
        self._parse_newkeys(message)
        deferred, self._deferred = self._deferred, []
        for data in deferred:
            self._send_user_message(data)

    def _opened(self, message: paramiko.Message) -> None:
        """Handle a channel open confirmation, closing the channel if its caller has timed out."""
        start = message.packet.tell()
        local_id, remote_id = message.get_int(), message.get_int()
        message.packet.seek(start)
        if self._channels.get(local_id) is not None:
            self._parse_channel_open_success(message)
        else:
            self._send_user_message(_close_message(remote_id))


def keep_alive(transport: FixedTransport, wire: Wire, seconds: float, unanswered: int) -> None:
    """Send an SSH keepalive after every ``seconds`` of inactivity, or never if ``seconds`` is 0.

    The connection is aborted after ``unanswered`` consecutive keepalive intervals without any data
    from the host. Keepalives also stop routers from dropping an idle connection.
    """
    sent = 0.0

    def on_idle() -> None:
        # Only paramiko's own thread calls this, between two reads from the socket.
        nonlocal sent
        now = time.monotonic()
        if wire.last_received >= sent:
            sent = now
        elif now - sent >= unanswered * seconds:
            wire.abort(f"no reply to {unanswered} keepalives sent {seconds:g} s apart")
            return
        transport.send_keepalive()

    transport.packetizer.set_keepalive(seconds, on_idle)
    if seconds:
        wire.idle = min(IDLE, seconds / 2)  # paramiko checks its keepalive timer only between reads


def _close_message(number: int) -> paramiko.Message:
    message = paramiko.Message()
    message.add_byte(cMSG_CHANNEL_CLOSE)
    message.add_int(number)
    return message


def close_channel(channel: paramiko.Channel) -> None:
    """Close an SSH channel, even if the server closed it first. Do not send on it afterwards."""
    transport: Any = channel.transport
    with channel.lock:
        owed, channel.owed = getattr(channel, "owed", False), False
    if owed:
        transport._send_user_message(_close_message(channel.remote_chanid))
        transport._unlink_channel(channel.chanid)
    else:
        channel.close()


def _closed(channel: paramiko.Channel, message: paramiko.Message) -> None:  # noqa: ARG001
    """Handle the server's CLOSE message for an SSH channel without acknowledging it.

    The thread that uses the channel acknowledges it later, so that no data follows the reply.
    """
    transport: Any = channel.transport
    with channel.lock:
        answered = channel.closed
        if not answered:
            channel.owed = True
            channel._set_closed()
    if answered:
        transport._unlink_channel(channel.chanid)


def _request(channel: paramiko.Channel, message: paramiko.Message) -> None:
    """Handle a channel request, and record the signal name if it is exit-signal."""
    start = message.packet.tell()
    if message.get_text() == "exit-signal":
        message.get_boolean()
        channel.exit_signal = message.get_text().partition("@")[0]
        channel.status_event.set()
    else:
        message.packet.seek(start)
        channel._handle_request(message)
    _wake(channel)


def _window_adjust(channel: paramiko.Channel, message: paramiko.Message) -> None:
    channel._window_adjust(message)
    _wake(channel)


def _wake(channel: paramiko.Channel) -> None:
    wakeup = getattr(channel, "wakeup", None)
    if wakeup is not None:
        wakeup.set()


FixedTransport._channel_handler_table = {
    **paramiko.Transport._channel_handler_table,
    MSG_CHANNEL_CLOSE: _closed,
    MSG_CHANNEL_REQUEST: _request,
    MSG_CHANNEL_WINDOW_ADJUST: _window_adjust,
}
