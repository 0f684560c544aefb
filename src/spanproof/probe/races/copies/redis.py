"""A copy of a Redis database, in a server of its own.

A spare database in the user's server would not do: PUBLISH would reach the real subscribers.
"""

from __future__ import annotations

import _socket
import os
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from importlib import import_module
from typing import Any, Final

from ..cache_keys import describe_change, show_value
from ..model import CACHE, Change, NotReplayedError, Store, Value
from ..processes import read_seconds
from ..reasons import TOO_LARGE
from ..stopwatch import Stopwatch
from .base import BYTES_MAX, Copy, Route
from .hosts import check_host

KEYS_MAX: Final = 10_000
_START_SECONDS_MAX: Final = 10  # of the server's own time
_REACHING_OUT: Final = ("MIGRATE", "REPLICAOF", "SLAVEOF", "CONFIG", "MODULE", "DEBUG")
_UNTIL_END: Final = 'exec 3<&0; (read _ <&3; kill -9 $$) & exec "$@"'  # of its input


_SPARE_KEY: Final = b"spanproof: the value of a dump"
# By the type of a value. Any other, such as a stream, is compared only by whether it has changed.
_READERS: Final = {
    b"string": ("GET",),
    b"list": ("LRANGE", 0, -1),
    b"hash": ("HGETALL",),
    b"set": ("SMEMBERS",),
    b"zset": ("ZRANGE", 0, -1, "WITHSCORES"),
}

Keys = list[tuple[bytes, int, bytes]]  # each with the milliseconds that it has left, and its dump


def read_keys(store: Store) -> Keys:
    """Its driver is redis or valkey, and its parameters are those of their client."""
    library = import_module(store.driver)
    check_host("Redis", store.parameters.get("host", ""))
    try:
        with library.Redis(**store.parameters, socket_timeout=60) as client:
            return _dump(client)
    except library.RedisError as error:
        raise NotReplayedError(f"Redis cannot be copied: {error}") from None


class RedisCopy(Copy):
    def __init__(self, store: Store, keys: Keys, path: str, cleanup: ExitStack) -> None:
        self._library, self._keys, number = (
            import_module(store.driver),
            keys,
            store.parameters["db"],
        )
        if not (program := shutil.which("redis-server") or shutil.which("valkey-server")):
            raise NotReplayedError(
                "the requests use Redis, and no redis-server for a private copy is on the path",
                "install redis-server, in the version of your server or a later one",
            )
        watch = Stopwatch(cleanup.enter_context(_run_server(program, path, number)))
        self._client = self._library.Redis(unix_socket_path=path, db=number)
        while not _is_listening(path):
            if not watch.pause(_START_SECONDS_MAX, 0.005):
                raise NotReplayedError(f"{program} did not start")
        self.route = Route(CACHE, path, path)

    def restore(self, _key_offset: int) -> None:
        self._restored_at = read_seconds()
        batch = self._client.pipeline(transaction=False).flushall().script_flush()
        for key, milliseconds, dump in self._keys:
            batch.restore(key, milliseconds, dump)
        try:
            batch.execute()
        except self._library.ResponseError:
            version = self._client.info("server")["redis_version"]
            raise NotReplayedError(
                f"redis-server {version} on the path cannot read the data of your Redis",
                "install redis-server in the version of your server or a later one",
            ) from None

    def keep(self) -> None:
        self._keys = _dump(self._client)

    def read_changed_keys(self) -> Iterator[Change]:
        """One that would have expired by now anyway does not count as deleted."""
        old = {key: dump for key, _left, dump in self._keys}
        new = {key: dump for key, _left, dump in _dump(self._client)}
        age = (read_seconds() - self._restored_at) * 1000
        expired = {key for key, left, _dump in self._keys if 0 < left <= age and key not in new}
        for key in sorted({*old, *new} - expired):
            if old.get(key) != new.get(key):
                yield describe_change(key, self._show(old.get(key)), self._show(new.get(key)))

    def _show(self, dump: bytes | None) -> Value:
        """Equal values can have different dumps, so the server must read it."""
        if dump is None:
            return None
        self._client.restore(_SPARE_KEY, 0, dump)
        verb, *arguments = _READERS.get(self._client.type(_SPARE_KEY), ("TYPE",))
        value = self._client.execute_command(verb, _SPARE_KEY, *arguments)
        self._client.delete(_SPARE_KEY)
        return _show_reply(value)


def _show_reply(reply: Any) -> str:
    if isinstance(reply, dict):
        reply = sorted(reply.items())
    elif isinstance(reply, set):
        reply = sorted(reply)
    if isinstance(reply, (list, tuple)):
        return " ".join(map(_show_reply, reply))
    return str(show_value(reply) if isinstance(reply, bytes) else reply)


def _is_listening(path: str) -> bool:
    """The client would sleep for seconds before it tries again (redis-py 6 and later, `Retry`)."""
    with closing(_socket.socket(_socket.AF_UNIX)) as socket:
        return not socket.connect_ex(path)


def _dump(client: Any) -> Keys:
    if client.dbsize() > KEYS_MAX or client.info("memory")["used_memory_dataset"] > BYTES_MAX:
        raise NotReplayedError(
            f"Redis is too large to copy: the limits are {KEYS_MAX:,} keys and "
            f"{BYTES_MAX // 10**6} MB",
            test_hint="give the tests a Redis of their own",
            kind=TOO_LARGE,
        )
    keys, batch = sorted(set(client.scan_iter(count=1000))), client.pipeline(transaction=False)
    for key in keys:
        batch.pttl(key).dump(key)
    replies = batch.execute()
    found = zip(keys, replies[::2], replies[1::2])
    # A key may have expired meanwhile. -1 means that it never does, which RESTORE calls 0.
    return [(key, max(left, 0), dump) for key, left, dump in found if dump and left not in (0, -2)]


@contextmanager
def _run_server(program: str, path: str, database: int) -> Iterator[int]:
    """Yield its process. It ends with a pipe of ours, and so also if we are killed.

    To fork a large application for it would take longer than the start itself.
    """
    command = [program, "--port", "0", "--unixsocket", path, "--dir", os.path.dirname(path)]
    command += ["--save", "", "--databases", str(database + 1)]
    command += [word for name in _REACHING_OUT for word in ("--rename-command", name, "")]
    theirs, ours = os.pipe()
    words, actions = ["sh", "-c", _UNTIL_END, "sh", *command], [(os.POSIX_SPAWN_DUP2, theirs, 0)]
    try:
        server = os.posix_spawn("/bin/sh", words, os.environ, file_actions=actions)
    finally:
        os.close(theirs)
    try:
        yield server
    finally:
        os.close(ours)
        os.waitpid(server, 0)
