"""Parse JSON request bodies, and reject invalid ones with the real broker's error messages."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .http_server import Request
    from .values import Json

__all__ = ["BodyError", "read_body"]

LAST_KEY = re.compile(r'"([^"\\]+)"\s*:\s*$')


class BodyError(Exception):
    """A request body is not valid for its endpoint."""


def read_body(request: Request, *required: str, **kinds: type) -> Json:
    """Parse a request body as a JSON object and validate its fields, or raise `BodyError`.

    The ``required`` fields must be present. ``kinds`` maps field names to their expected types. A
    field that is not required can also be null.
    """
    content_type = request.headers.get("content-type", "").partition(";")[0].strip()
    if content_type != "application/json":
        raise BodyError("Expected request with `Content-Type: application/json`")
    text = request.body.decode("utf-8", "replace")
    try:
        body = json.loads(text)
    except json.JSONDecodeError as error:
        raise BodyError(
            f"Failed to parse the request body as JSON: {_syntax_error(text, error)}"
        ) from error
    if not isinstance(body, dict):
        raise _deserialize_error("invalid type: expected struct", text)
    for name in required:
        if name not in body:
            raise _deserialize_error(f"missing field `{name}`", text)
    for name, kind in kinds.items():
        value = body.get(name)
        if not isinstance(value, kind) and (name in required or value is not None):
            raise _deserialize_error(f"invalid type for field `{name}`", text)
    return body


def _deserialize_error(reason: str, text: str) -> BodyError:
    lines = text.rstrip("\n").split("\n")
    place = f"line {len(lines)} column {len(lines[-1])}"
    return BodyError(
        f"Failed to deserialize the JSON body into the target type: {reason} at {place}"
    )


def _syntax_error(text: str, error: json.JSONDecodeError) -> str:
    """Word a JSON syntax error like serde_json, the real broker's JSON parser."""
    if error.pos < len(text.rstrip()):
        return f"expected value at line {error.lineno} column {error.colno}"
    key = LAST_KEY.search(text)
    path = f"{key[1]}: " if key else ""
    what = "EOF while parsing a value" if key or not text.strip() else "EOF while parsing an object"
    return f"{path}{what} at line {error.lineno} column {error.colno - 1}"
