"""Redis, and Django's cache in memory, which stands for a shared cache in tests.

Sources: redis-py 4.5 to 8.2; Django 4.2 to 6.1, `core/cache/backends/locmem.py`.
"""

from __future__ import annotations

import _socket
import asyncio
import sys
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from typing import Any, Final

from ..access import find_keys
from ..cache_keys import name_key
from ..copies.base import Route
from ..copies.local_caches import PREFIX, Content
from ..gate import Gate, replace
from ..heap import Heap
from ..model import CACHE
from ..redis_commands import LIBRARIES, Command, ask, describe_command, describe_redis

_MESSAGES: Final = ("PUBLISH", "XADD", "LPUSH", "RPUSH")


def detach(heap: Heap) -> None:
    """Asynchronous pools do not notice a fork."""
    for library in LIBRARIES:
        for name in ("Connection", "UnixDomainSocketConnection"):
            for connection in heap.find(f"{library}.connection", name):
                connection._sock = None
            for connection in heap.find(f"{library}.asyncio.connection", name):
                connection._reader = connection._writer = None


def _hook_redis(module: Any, gate: Gate) -> None:
    library, _, is_asynchronous = module.__name__.partition(".")
    ask.cache_clear()  # the application's server may have refused what the copy answers

    def connect(_original: object, connection: Any) -> Any:
        with _find_copy(gate, library, connection) as route:
            socket = sys.modules["socket"].socket(_socket.AF_UNIX)
            socket.connect(route.address)
            socket.settimeout(connection.socket_timeout)
            return socket

    async def connect_later(_original: object, connection: Any) -> None:
        with _find_copy(gate, library, connection) as route:
            connection._reader, connection._writer = await asyncio.open_unix_connection(route.name)

    def execute(name: str, original: Any, client: Any, /, *args: Any, **kwargs: Any) -> Any:
        with _run(gate, name, client, args):
            return original(client, *args, **kwargs)

    async def execute_later(name: str, original: Any, client: Any, /, *args: Any, **kw: Any) -> Any:
        with _run(gate, name, client, args):
            return await original(client, *args, **kw)

    for kind in (module.Connection, module.SSLConnection, module.UnixDomainSocketConnection):
        replace(kind, "_connect")(connect_later if is_asynchronous else connect)
    hook = execute_later if is_asynchronous else execute
    # Sentry's wrapper of a method has a name of its own.
    replace(module.Redis, "execute_command")(partial(hook, "execute_command"))
    for name in ("execute", "immediate_execute_command"):
        replace(module.client.Pipeline, name)(partial(hook, name))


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
    if not (commands and (store := describe_redis(client))):  # the workers share no stand-in
        return nullcontext()
    described = [describe_command(store, words) for words in commands]
    if getattr(client, "watching", False):  # then it depends on further keys
        described.append(Command((), is_read=True))
    return run_commands(gate, "+".join(dict.fromkeys(verbs)), described)


def run_commands(gate: Gate, verb: str, commands: list[Command]) -> AbstractContextManager[None]:
    """They are one step. If it writes, it is named by the keys that it writes."""
    writes = [command for command in commands if not command.is_read]
    patterns = dict.fromkeys(name_key(key) for one in writes or commands for key in one.keys)
    return gate.run_command(verb, tuple(patterns), find_keys(commands), is_read=not writes)


def _share_local_cache(module: Any, gate: Gate) -> None:
    """Its content passes between the workers in a file, so that `cache.add` works as a lock."""
    in_memory: dict[str, Content] = {}  # by file: what the cache had before the first run

    @replace(module.LocMemCache, "add", "get", "set", "touch", "incr", "has_key", "delete", "clear")
    def use(original: Callable[..., Any], cache: Any, *args: Any, **kwargs: Any) -> Any:
        verb, values, expiry = original.__name__.upper(), cache._cache, cache._expire_info
        name = next((own for own, keys in module._caches.items() if keys is values), "")
        path = f"{gate.scratch}/{PREFIX}{hash(name)}"
        given = args[:1] or [kwargs[word] for word in kwargs.keys() & {"key"}]
        keys, is_read = tuple(map(cache.make_key, given)), verb in ("GET", "HAS_KEY")
        with run_commands(gate, verb, [Command(keys, is_read, is_confined=bool(keys))]):
            if path not in in_memory:
                in_memory[path] = Content(dict(values), dict(values), dict(expiry))
            shared = in_memory[path]
            with suppress(FileNotFoundError):
                shared = Content.read(path)
            for part, content in ((values, shared.values), (expiry, shared.expiry)):
                part.clear()
                part.update(content)
            result = original(cache, *args, **kwargs)
            if not is_read:
                shared._replace(values=values, expiry=expiry).write(path)
            return result


HOOKS: Final = {
    "django.core.cache.backends.locmem": _share_local_cache,
    **{library + part: _hook_redis for library in LIBRARIES for part in ("", ".asyncio")},
}
