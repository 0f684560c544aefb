"""Asks Redis which keys a command has, and whether it writes. In a worker, the copy answers.

Each question gets a bare connection of its own, which no pool has and no instrumentation traces.
Sources: Redis 6 to 8, "COMMAND", "COMMAND INFO" and "COMMAND GETKEYS"; redis-py 4.5 to 8.2.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

from ..objects import get_class_name, get_module_name, peek, peek_first, peek_item, read_text
from .model import CACHE, Store

LIBRARIES: Final = ("redis", "valkey")
_SECONDS_MAX: Final = 5
_SYNTAX: Final = re.compile(r"\d{1,4}|[A-Za-z]{1,12}")  # a count of keys, or a word such as STORE

_Server = tuple[str, tuple[tuple[str, Any], ...]]  # a store's driver and parameters


class Command(NamedTuple):
    """Unless it `is_confined`, it may touch more than its keys, as a script and FLUSHDB do."""

    keys: tuple[object, ...]
    is_read: bool
    is_confined: bool = False


def describe_redis(client: object) -> Store | None:
    """Return None for a cluster, and for a stand-in such as fakeredis."""
    pool = peek(client, "connection_pool")
    settings = peek_first(pool, "connection_kwargs", "_connection_kwargs")
    classes = getattr(peek(pool, "connection_class"), "__mro__", ())
    kind = next((one for one in classes if "_connect" in vars(one)), object)
    if settings is None or (library := get_module_name(kind).partition(".")[0]) not in LIBRARIES:
        return None
    parameters = {key: peek_item(settings, key) for key in ("username", "password")}
    parameters["db"] = int(peek_item(settings, "db") or 0)
    if path := peek_item(settings, "path"):
        parameters["unix_socket_path"] = path
    else:
        parameters["host"] = peek_item(settings, "host") or "localhost"
        parameters["port"] = int(peek_item(settings, "port") or 6379)
        parameters["ssl"] = any("SSL" in get_class_name(one) for one in classes)
    return Store(CACHE, library, parameters)


def describe_command(store: Store, command: Sequence[object]) -> Command:
    """`command` is a verb with its arguments. The verb may have two words, as "XINFO STREAM"."""
    server = store.driver, tuple(store.parameters.items())
    words = [*read_text(command[0]).split(), *command[1:]]
    if not (info := _find_info(server, words)):  # then any argument may be a key that it writes
        return Command(tuple(words[1:]), is_read=False)
    flags, (first, last, step) = set(map(read_text, info[2])), info[3:6]
    if "movablekeys" in flags:
        return Command(_ask_for_keys(server, words), is_read="readonly" in flags)
    keys = tuple(words[first : last + 1 or None : step]) if first else ()
    # PING has no such flag at all. A message has none either, but others notice it.
    is_read = "readonly" in flags or not (keys or flags & {"write", "pubsub"})
    return Command(keys, is_read, is_confined=bool(keys))


def _find_info(server: _Server, words: list[object]) -> Any:
    """Return the entry of the command, or from Redis 7 on that of its subcommand."""
    verb, second = (read_text(word).lower() for word in [*words, ""][:2])
    [info] = ask(server, "INFO", verb) or [None]
    subcommands = info[9] if info and len(info) > 9 else ()
    return next((one for one in subcommands if read_text(one[0]) == f"{verb}|{second}"), info)


def _ask_for_keys(server: _Server, words: list[object]) -> tuple[object, ...]:
    """Keys and values get the names of their places, so that one answer serves many commands."""
    texts = enumerate(map(read_text, words))
    shape = [text if not n or _SYNTAX.fullmatch(text) else f"?{n}" for n, text in texts]
    by_name = dict(zip(shape, words))
    return tuple(by_name[read_text(name)] for name in ask(server, "GETKEYS", *shape) or ())


@lru_cache(1024)
def ask(server: _Server, *question: str) -> Any:
    """Return None if the server does not know, refuses or is down."""
    library, parameters = sys.modules[server[0]], dict(server[1])
    kind = library.SSLConnection if parameters.pop("ssl", False) else library.Connection
    if path := parameters.pop("unix_socket_path", ""):
        kind, parameters["path"] = library.UnixDomainSocketConnection, path
    connection = kind(**parameters, socket_timeout=_SECONDS_MAX)
    try:
        connection.send_command("COMMAND", *question)
        return connection.read_response()
    except library.RedisError:
        return None
    finally:
        connection.disconnect()
