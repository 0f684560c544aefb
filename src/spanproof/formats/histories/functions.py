"""What the functions of objects are called elsewhere: a literal table."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from typing import Final, TypeVar

from spanproof.errors import TraceError
from spanproof.findings.printable import shell_line
from spanproof.formats.histories.remarks import meant, some
from spanproof.history import History, Transactions
from spanproof.history.operations import Assumed
from spanproof.vocabulary.consistency import BY_ONE, OBJECTS

H = TypeVar("H", History, Transactions)

_OWN_OBJECT: Final = "describe your own object, and name it with --object module:attribute"
_REMOVE: Final = ("remove", "dequeue", "take")
FOREIGN: Final[dict[str, dict[str, str]]] = {  # kind: {foreign name: ours}
    "register": {"r": "read", "w": "write"},
    "cas-register": {"r": "read", "w": "write", "read_modify_write": "cas", "rmw": "cas"},
    "counter": {"increment": "add", "inc": "add"},
    "fetch-add": {"faa": "fetch_add", "fetch-add": "fetch_add"},
    "integer": {"r": "read", "get": "read", "w": "write", "set": "write", "put": "write"}
    | dict.fromkeys(("inc", "increment"), "incr")
    | dict.fromkeys(("dec", "decrement"), "decr")
    | {"incrby": "add"},
    "set": {"insert": "add", "contain": "contains"},
    "queue": {"enqueue": "enq", "add": "enq", "offer": "enq"} | dict.fromkeys(_REMOVE, "deq"),
    "stack": {"add": "push", "remove": "pop"},
    "priority-queue": {"add": "insert", "enqueue": "insert", "push": "insert", "pop": "poll"}
    | dict.fromkeys(_REMOVE, "poll"),
    "deque": {
        name.replace("_", mark): name for mark in ("-", "") for name in OBJECTS["deque"].functions
    },
    "mutex": {"lock": "acquire", "unlock": "release"},
    "semaphore": {"acquire": "try_acquire", "decr": "try_acquire", "incr": "release"},
}
# The first kind that has most functions of a history is what the history is about.
_LIKELY: Final = (
    "register", "cas-register", "kv", "mutex", "counter", "stack", "queue", "set", "bank",
    "multi-register", "priority-queue", "deque", "fetch-add", "semaphore", "id-generator", "echo",
    "broadcast", "integer",
)  # fmt: skip


def own_name(kind: str, function: str) -> str:
    """What we call it; as it is, where the table has no other name."""
    name = function.lower()
    known = OBJECTS.get(kind)
    if known is not None and name in known.functions:
        return name
    return FOREIGN.get(kind, {}).get(name, function)


def functions_of(
    kind: str,
    names: Iterable[str],
    place: Callable[[int], str],
    *,
    is_guess: bool,
    skippable: bool = False,
) -> list[str]:
    """What we call each. Raises TraceError for one that an object of ours does not have.

    `place`: where the i-th name stands. `is_guess`: neither the file nor the caller named the
    object. `skippable`: the reader can leave a function out.
    """
    spelled = list(names)
    own = {name: own_name(kind, name) for name in dict.fromkeys(spelled)}
    odd = [name for name in own if kind in OBJECTS and not _has(kind, name)]
    if not odd:
        return [own[name] for name in spelled]
    name, fitting = odd[0], [name for name in own if name not in odd]
    if is_guess:  # which has just turned out wrong, so it is not named
        beside = f" beside {some(fitting)}" if fitting else ""
        found = f"no known object has the function {name!r}{beside}"
        right = meant(name, OBJECTS[kind].functions)
        hint = f"correct it if it means {right!r}" if right else _OWN_OBJECT
    else:
        found = f"{name!r} is not a function of the object {kind!r}"
        functions = ", ".join(OBJECTS[kind].functions)
        hint = f"its functions are {functions}; choose another object with --object"
    if skippable:
        hint += f"; if the function changes nothing, ignore it with --skip {shell_line(name)}"
    raise TraceError(found, place(spelled.index(name)), hint)


def guessed(history: H, kind: str | None) -> H:
    """The history, which says that its object is assumed unless somebody named a `kind`."""
    return history if kind else replace(history, assumed=history.assumed | {Assumed.OBJECT})


def kind_of(functions: Collection[str]) -> str | None:
    """The object that has most of these functions; None where there are some, and none has any.

    Of those that have equally many, a function that few objects have says more than `read` does.
    """
    # An integer has many other objects' functions, so only arithmetic suggests one.
    counts = any(own_name("integer", f) in ("add", *BY_ONE) for f in functions)
    likely = [kind for kind in _LIKELY if counts or kind != "integer"]
    having = [[kind for kind in likely if _has(kind, f)] for f in sorted(functions)]
    if having and not any(having):
        return None

    def rank(kind: str) -> tuple[int, float]:
        rarities = [1 / len(kinds) for kinds in having if kind in kinds]
        return len(rarities), sum(rarities)

    return max(likely, key=rank)


def _has(kind: str, function: str) -> bool:
    return own_name(kind, function) in OBJECTS[kind].functions
