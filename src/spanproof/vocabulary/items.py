"""The names under which `record --memory` notes a container's items, and what it could not watch.

A location within a container is called `stock (container 1): size read by worker#2`.
`runtime/items/contents.py` explains the parts after the colon.
"""

from __future__ import annotations

from typing import Final

NUMBERED: Final = " (container "
ITEMS: Final = "): "
READ_BY: Final = " read by "
CHANGED_BY: Final = " changed by "
SIZE: Final = "size"  # which keys or positions there are

UNWATCHED: Final = "spanproof.memory.unwatched"
NAME: Final = "spanproof.memory.name"
REASON: Final = "spanproof.memory.reason"
NEVER_USED: Final = "the program used no such attribute of a class"
# How other reasons begin.
MUTABLE_OBJECT: Final = "it holds a mutable object of type "
MUTABLE_ITEMS: Final = "it holds mutable items of type "
OTHER_CONTAINER: Final = "it holds a container with its own operations, of type "
PASSED_TO: Final = "it is passed to "
ITS_ATTRIBUTE: Final = "its attribute "
USED_BY: Final = "it is used by the unwatched function "
RUN_AGAIN: Final = "the main file is loaded again "
FROM_NOW_ON: Final = (PASSED_TO, ITS_ATTRIBUTE, USED_BY, RUN_AGAIN)
"""These gaps hide no earlier access."""

SPANS: Final = {
    UNWATCHED: (
        "accesses to a variable, or to its contents, may be missing",
        {NAME: "required", REASON: "required"},
    ),
}
MEANINGS: Final = {
    NAME: ("string", "the name that `--memory` was given", "Store.events"),
    REASON: ("string", "why it was not fully watched", "it is passed to render()"),
}
