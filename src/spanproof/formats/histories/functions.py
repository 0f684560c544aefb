"""What the functions of objects are called elsewhere: a literal table."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from typing import Final, TypeVar

from spanproof.errors import TraceError
from spanproof.findings.printable import shell_line
from spanproof.history import History, Transactions
from spanproof.history.operations import Assumed
from spanproof.vocabulary.consistency import OBJECTS

H = TypeVar("H", History, Transactions)

_REMOVE: Final = ("remove", "dequeue", "take")
FOREIGN: Final[dict[str, dict[str, str]]] = {  # kind: {foreign name: ours}
    "register": {"r": "read", "w": "write"},
    "cas-register": {"r": "read", "w": "write", "read_modify_write": "cas", "rmw": "cas"},
    "counter": {"increment": "add", "inc": "add"},
    "fetch-add": {"faa": "fetch_add", "fetch-add": "fetch_add"},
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
    "broadcast",
)  # fmt: skip


def own_name(kind: str, function: str) -> str:
    """What we call it; as it is, where the table has no other name."""
    name = function.lower()
    known = OBJECTS.get(kind)
    if known is not None and name in known.functions:
        return name
    return FOREIGN.get(kind, {}).get(name, function)


def functions_of(
    kind: str, names: Iterable[str], place: Callable[[int], str], *, skippable: bool = False
) -> list[str]:
    """What we call each. Raises TraceError for one that an object of ours does not have.

    `place`: where the i-th name stands. `skippable`: the reader can leave a function out.
    """
    known, own, found = OBJECTS.get(kind), dict[str, str](), []
    for i, name in enumerate(names):
        if name not in own:
            own[name] = own_name(kind, name)
            if known is not None and own[name] not in known.functions:
                hint = (
                    f"its functions are {', '.join(known.functions)}; choose another object with "
                    "--object"
                )
                hint += (
                    f"; if the function changes nothing, ignore it with --skip {shell_line(name)}"
                    * skippable
                )
                raise TraceError(
                    f"{name!r} is not a function of the object {kind!r}", place(i), hint
                )
        found.append(own[name])
    return found


def guessed(history: H, kind: str | None) -> H:
    """The history, which says that its object is assumed unless somebody named a `kind`."""
    return history if kind else replace(history, assumed=history.assumed | {Assumed.OBJECT})


def kind_of(functions: Collection[str]) -> str | None:
    """The object that has most of these functions; None where there are some, and none has any.

    Where none has all, a function that few objects have says more than `read` does.
    """
    having = [
        [kind for kind in _LIKELY if own_name(kind, f) in OBJECTS[kind].functions]
        for f in sorted(functions)
    ]
    if having and not any(having):
        return None
    return max(_LIKELY, key=lambda kind: sum(1 / len(kinds) for kinds in having if kind in kinds))
