"""What a command to Redis or Memcached does, as far as its masked statement shows."""

from __future__ import annotations

import re
from enum import IntEnum
from functools import lru_cache
from typing import Final, NamedTuple


class Action(IntEnum):
    """`CLAIM` sets a key only if it is missing, or counts: that is how locks and limits work."""

    NONE = 0
    READ = 1
    CLAIM = 2
    STORE = 3
    DELETE = 4
    PUBLISH = 5


_VERBS: Final = {
    Action.READ: "GET GETS GETEX MGET HGET HMGET HGETALL EXISTS GET_MANY",
    Action.CLAIM: "SETNX HSETNX ADD INCR INCRBY DECR DECRBY HINCRBY",
    Action.STORE: "SET SETEX PSETEX MSET HSET HMSET SET_MANY",
    Action.DELETE: "DEL UNLINK HDEL DELETE DELETE_MANY",
    Action.PUBLISH: "PUBLISH SPUBLISH XADD",
}
_ACTIONS: Final = {verb: action for action, verbs in _VERBS.items() for verb in verbs.split()}
_PUSHES: Final = ("LPUSH", "RPUSH")
_QUEUE: Final = r"queue|job|task|celery"
# Words in the keys of state that is no copy of the database's rows.
_OWN_STATE: Final = (
    r"(?:red)?lock|mutex|semaphore|lease|sess|\w*session\w*|rl|\w*limit(?:er)?|throttl\w+|attempt"
    r"|axe"  # django-axes counts failed logins
    r"|token|otp|nonce|captcha|csrf|idempoten\w+|progress|heartbeat|celery|kombu|unacked|rq|bull"
)
_TEXT_MAX: Final = 400


class Command(NamedTuple):
    """`words` are those of the key, in the singular; a key that is masked has none."""

    action: Action
    key: str
    words: frozenset[str]


@lru_cache(maxsize=2048)
def read_command(statement: str) -> Command:
    """A change of a lock, a limit, a session or a broker's bookkeeping has the action `NONE`."""
    verb, *arguments = statement[:_TEXT_MAX].split() or [""]
    verb, key = verb.upper(), "".join(arguments[:1])
    action, words = _ACTIONS.get(verb, Action.NONE), split_words(key) - {"cache"}
    if verb in _PUSHES and any(re.fullmatch(_QUEUE, word) for word in words):
        action = Action.PUBLISH
    elif verb == "SET" and _has_condition(arguments[1:]):
        action = Action.CLAIM
    elif any(re.fullmatch(f"(?:{_OWN_STATE})", word) for word in words):
        action = Action.NONE
    return Command(action, key, words)


def may_change(statement: str) -> bool:
    """Whether it may store, delete or publish. This reads only the verb, so it is fast."""
    verb = statement.partition(" ")[0].upper()
    return verb in _PUSHES or _ACTIONS.get(verb) in (Action.STORE, Action.DELETE, Action.PUBLISH)


def split_words(name: str) -> frozenset[str]:
    """Of a key or a table: `shop_categories` gives "shop" and "category"."""
    words = re.findall(r"[A-Z]?[a-z]{2,}|[A-Z]{2,}", name)
    return frozenset(re.sub(r"(?<!s)s$", "", re.sub("ies$", "y", one.lower())) for one in words)


def _has_condition(after_key: list[str]) -> bool:
    """Masked arguments show NX by their number: the value is one, and an expiry is two."""
    if counted := re.fullmatch(r"\[([0-9]{1,3}) other arguments]", " ".join(after_key)):  # in Node
        return int(counted[1]) % 2 == 0
    if set(after_key) == {"?"}:
        return len(after_key) % 2 == 0
    return "NX" in map(str.upper, after_key)
