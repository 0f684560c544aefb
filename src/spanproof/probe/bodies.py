"""Gives a request a keyed hash of its body, by which `dev` knows that it was sent again.

The body is not kept, and only what the application reads is seen. `dev` puts the key into the
spool's folder and never stores it with the spans, so nobody can guess a body from its hash.
node/bodies.cjs and java/extension/Bodies.java do the same. Source: PEP 3333; RFC 7578.
"""

from __future__ import annotations

import os
import re
from _blake2 import blake2s  # `hashlib` would load OpenSSL
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache
from io import BytesIO
from typing import Any, Final

from . import spool
from .guard import Call, Steps, attach
from .objects import is_a, peek_item, read_number
from .system import Held, is_from_signal_handler

KEY_FILE: Final = "key"
BODY_HASH, QUERY_HASH = "spanproof.request.body_hash", "spanproof.request.query_hash"
NO_BODY, UNREAD = "none", "unread"  # in place of a hash; a body that is not known has neither
BYTES_MAX: Final = 2**20
# The value of a CSRF token in a query or a form, in JSON, or in a part of a multipart form.
_TOKEN: Final = rb'(?i)((?:[cx]srf|authenticity_token)[\w-]{0,40}(?:=|": ?"|"\r\n\r\n))[^&"\r]*'
_BOUNDARY: Final = rb"--[^\r\n]{1,70}(?=\r\n)"
_READERS: Final = ("read", "read1", "readline", "readlines", "readinto", "readinto1")


def drop_tokens(data: bytes) -> bytes:
    """Return it without what a browser changes each time that it sends the same form."""
    if boundary := re.match(_BOUNDARY, data):
        data = data.replace(boundary[0], b"--")
    lower = data.lower()
    return re.sub(_TOKEN, rb"\1", data) if b"srf" in lower or b"authenticity" in lower else data


def hash_data(data: bytes) -> str:
    """Return "" if there is no key, as under the pytest plugin."""
    key = _read_key(spool.folder)
    return blake2s(drop_tokens(data), digest_size=8, key=key).hexdigest() if key else ""


@lru_cache(1)
def _read_key(folder: str) -> bytes:
    if not folder:
        return b""
    try:
        file = Held.open(f"{folder}{os.sep}{KEY_FILE}", os.O_RDONLY)
    except OSError as error:
        if is_from_signal_handler(error):
            raise
        return b""
    try:
        return Held.read(file, blake2s.MAX_KEY_SIZE)
    finally:
        Held.close(file)


class Body:
    """Keeps the `attributes` of a request's span up to date while its body is read."""

    def __init__(self, attributes: dict[str, Any], length: object, is_chunked: bool) -> None:
        self._attributes, self._length = attributes, read_number(length)
        self._data, self._is_reading = bytearray(), False
        self.is_expected = bool(self._length or is_chunked)
        self.is_wanted = bool(_read_key(spool.folder))
        if self.is_wanted:
            attributes[BODY_HASH] = UNREAD if self.is_expected else NO_BODY

    def add(self, part: Any, *, is_last: bool = False) -> None:
        if not (self.is_wanted and is_a(part, (bytes, bytearray, memoryview))):
            return
        self._data += part[: BYTES_MAX + 1]
        if not self._data:
            return
        self._attributes.pop(BODY_HASH, None)
        if len(self._data) > BYTES_MAX:
            self._give_up()
        elif is_last or 0 < self._length <= len(self._data):
            self._attributes[BODY_HASH] = hash_data(bytes(self._data))
            self._data, self.is_wanted = bytearray(), False

    def take_whole(self, data: object) -> None:
        """For a framework that keeps the body, unless it is read as a stream."""
        if type(data) is bytes and data:
            self.add(data, is_last=True)
        elif self.is_expected:
            self._give_up()

    def _give_up(self) -> None:
        """The body stays unknown."""
        self._attributes.pop(BODY_HASH, None)
        self._data, self.is_wanted = bytearray(), False

    def receive(self, call: Call) -> Steps:
        """The hook for `receive` of ASGI."""
        yield
        self.add(peek_item(call.result, "body"), is_last=not peek_item(call.result, "more_body"))

    @contextmanager
    def follow_stream(self, stream: Any) -> Iterator[None]:
        """For `wsgi.input`. It stays the same object, whose methods have hooks meanwhile."""
        own, hooks = self._prepare_hooks(stream)
        own.update(hooks)
        try:
            yield
        finally:
            for name in hooks:
                own.pop(name, None)

    def _prepare_hooks(self, stream: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        """Return the stream's own attributes, and those to add."""
        if not (self.is_wanted and self.is_expected):
            return {}, {}
        if type(stream) is BytesIO:
            self.take_whole(stream.getvalue())
            return {}, {}
        own = getattr(stream, "__dict__", None)
        if type(own) is not dict or not own.keys().isdisjoint(_READERS):
            self._give_up()
            return {}, {}
        methods = {name: getattr(stream, name, None) for name in _READERS}
        return own, {name: attach(one, self._read, name) for name, one in methods.items() if one}

    def _read(self, call: Call) -> Steps:
        if self._is_reading:  # one method calls another
            return
        self._is_reading = True
        try:
            yield
        finally:
            self._is_reading = False
        part = call.result
        if call.name.startswith("readinto") and type(part) is int:
            part = memoryview(call.get(0)).cast("B")[:part]
        elif type(part) is list:
            part = b"".join(part)
        reads_all = call.name in ("read", "readlines") and call.get(0, "size") in (None, -1)
        self.add(part, is_last=reads_all or not (part or self._length))
