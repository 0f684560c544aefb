"""Redis, and Django's cache in memory, which stands for a shared cache in tests.

Sources: redis-py 4.5 to 8.2; Django 4.2 to 6.1, `core/cache/backends/locmem.py`.
"""

from __future__ import annotations

import _socket
import asyncio
import pickle
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Any, Final

from ..access import find_keys
from ..copies.base import Route
from ..gate import Gate, replace
from ..heap import Heap
from ..model import CACHE
from ..processes import read_file, write_file

_LIBRARIES: Final = ("redis", "valkey")
_READS: Final = ("GET", "EXISTS", "HGET", "HGETALL", "SISMEMBER", "SMEMBERS", "TTL", "HAS_KEY")
_MESSAGES: Final = ("PUBLISH", "XADD", "LPUSH", "RPUSH")


def detach(heap: Heap) -> None:
    """Asynchronous pools do not notice a fork."""
    for library in _LIBRARIES:
        for name in ("Connection", "UnixDomainSocketConnection"):
            for connection in heap.find(f"{library}.connection", name):
                connection._sock = None
            for connection in heap.find(f"{library}.asyncio.connection", name):
                connection._reader = connection._writer = None


def _hook_redis(module: Any, gate: Gate) -> None:
    library, _, is_asynchronous = module.__name__.partition(".")

    def connect(_original: object, connection: Any) -> Any:
        with _find_copy(gate, library, connection) as route:
            socket = sys.modules["socket"].socket(_socket.AF_UNIX)
            socket.connect(route.address)
            socket.settimeout(connection.socket_timeout)
            return socket

    async def connect_later(_original: object, connection: Any) -> None:
        with _find_copy(gate, library, connection) as route:
            connection._reader, connection._writer = await asyncio.open_unix_connection(route.name)

    def execute(original: Callable[..., Any], client: Any, *args: Any, **kwargs: Any) -> Any:
        with _run(gate, original.__name__, client, args):
            return original(client, *args, **kwargs)

    async def execute_later(original: Any, client: Any, *args: Any, **kwargs: Any) -> Any:
        with _run(gate, original.__name__, client, args):
            return await original(client, *args, **kwargs)

    for kind in (module.Connection, module.SSLConnection, module.UnixDomainSocketConnection):
        replace(kind, "_connect")(connect_later if is_asynchronous else connect)
    hook = execute_later if is_asynchronous else execute
    replace(module.Redis, "execute_command")(hook)
    replace(module.client.Pipeline, "execute", "immediate_execute_command")(hook)


def _find_copy(gate: Gate, library: str, connection: Any) -> AbstractContextManager[Route]:
    """The password goes to the supervisor, which reads the original. The copy has none."""
    parameters = {"db": int(connection.db or 0)}
    parameters.update(username=connection.username, password=connection.password)
    if hasattr(connection, "path"):
        parameters.update(unix_socket_path=connection.path)
    else:
        is_encrypted = "SSL" in type(connection).__name__
        parameters.update(host=connection.host, port=int(connection.port), ssl=is_encrypted)
    connection.username = connection.password = connection.credential_provider = None
    return gate.connect(CACHE, library, parameters)


def _run(gate: Gate, method: str, client: Any, args: Any) -> AbstractContextManager[None]:
    commands = [words for words, _ in client.command_stack] if method == "execute" else [args]
    verbs = [str(words[0]).upper() for words in commands]
    gate.effects += [f"Redis {verb}" for verb in verbs if verb in _MESSAGES]
    key = str(args[1]) if len(args) > 1 else ""
    verb = "+".join(dict.fromkeys(verbs))
    is_read = all(own in _READS for own in verbs)
    is_watching = getattr(client, "watching", False)  # then it depends on further keys
    access = None if is_watching else find_keys(commands, is_read=is_read)
    return gate.run_command(verb, key, access, is_read=is_read)


def _share_local_cache(module: Any, gate: Gate) -> None:
    """Its content passes between the workers in a file, so that `cache.add` works as a lock."""
    at_start: dict[str, bytes] = {}  # by file: the content with which each run begins

    @replace(module.LocMemCache, "add", "get", "set", "touch", "incr", "has_key", "delete", "clear")
    def use(original: Callable[..., Any], cache: Any, *args: Any, **kwargs: Any) -> Any:
        verb, parts = original.__name__.upper(), (cache._cache, cache._expire_info)
        name = next((own for own, keys in module._caches.items() if keys is cache._cache), "")
        path = f"{gate.scratch}/cache{hash(name)}"
        access = find_keys([(verb, *args[:1])], is_read=verb in _READS) if args else None
        with gate.run_command(verb, str(args[0]) if args else "", access, is_read=verb in _READS):
            if path not in at_start:
                at_start[path] = pickle.dumps(parts)
            shared = at_start[path]
            with suppress(FileNotFoundError):
                shared = read_file(path)
            for part, content in zip(parts, pickle.loads(shared)):  # noqa: S301 - ours
                part.clear()
                part.update(content)
            result = original(cache, *args, **kwargs)
            if verb not in _READS:
                write_file(path, pickle.dumps(parts))
            return result


HOOKS: Final = {
    "django.core.cache.backends.locmem": _share_local_cache,
    **{library + part: _hook_redis for library in _LIBRARIES for part in ("", ".asyncio")},
}
