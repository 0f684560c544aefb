"""Where an ORM's object came from: a query, which is its *origin*, and a path of relations.

    notes = Note.objects.all()      the origin
    note.ticket                     a lazy load, whose object has the path (ticket)
    note.ticket.queue               a lazy load with the path (ticket, queue)

The span of each lazy load gets its origin and its path as JSON, which `calls/origins.py` defines.
"""

from __future__ import annotations

from itertools import count
from typing import Any, Final, NamedTuple

from .objects import Notes, get_class_name
from .sites import Sites, describe_sites
from .spool import quote
from .tests import RunningTest

RELATION: Final = "spanproof.orm.relation"
FIX: Final = "spanproof.orm.fix"
DECLARATION: Final = "spanproof.orm.declaration"
ORM: Final = "spanproof.orm.name"
BUILT_AT: Final = "spanproof.orm.built_at"
TRAITS: Final = "spanproof.orm.traits"
ORIGIN: Final = "spanproof.orm.origin"
RUN: Final = "spanproof.orm.origin_run"
ROWS: Final = "spanproof.orm.origin_rows"
LOAD: Final = "spanproof.orm.load"
OWNER: Final = "spanproof.orm.owner"
EAGER_PATH: Final = "spanproof.orm.eager_path"
LOOKUP: Final = "spanproof.orm.lookup"
WIDGET: Final = "spanproof.orm.widget"
OF_LAZY_LOADS: Final = (RELATION, FIX, DECLARATION, ORIGIN, RUN, ROWS, LOAD, OWNER)

_DEPTH_MAX: Final = 8  # a tree or a linked list has paths of any length
_TEXTS_MAX: Final = 2048
_runs: Final = count(1)
_numbers: Final = count(1)
_owners: Final[Notes[int]] = Notes()
_texts: Final[dict[object, str]] = {}  # of origins and loads


class Step(NamedTuple):
    """One relation of a path, or the column at its end."""

    name: str
    kind: str
    owner: str = ""
    module: str = ""
    target: str = ""
    query_name: str = ""
    back_name: str = ""
    is_eager: bool = False
    has_own_manager: bool = False
    declaration: str = ""


class Origin:
    """One run of a query. It keeps no object of the program but the model."""

    __slots__ = ("_accessor", "_facts", "model", "n_rows", "run", "sites")

    def __init__(self, model: type, sites: Sites, accessor: str, **facts: object) -> None:
        self.model, self.sites, self._accessor, self._facts = model, sites, accessor, facts
        self.run, self.n_rows = next(_runs), 0

    def describe(self) -> str:
        name = get_class_name(self.model)
        key = id(self.model), name, self.sites, self._accessor, *self._facts.values()
        sites = describe_sites(self.sites, self.model, self._accessor)
        return _texts.get(key) or _remember(key, {"model": name, "sites": [*sites], **self._facts})


class Node:
    """What the objects of one origin and one path share. It keeps what a loop would make again."""

    __slots__ = ("children", "loads", "origin", "path")

    def __init__(self, origin: Origin, path: tuple[Step, ...] = ()) -> None:
        self.origin, self.path = origin, path
        self.children: dict[Step, Node] = {}
        self.loads: dict[tuple[str, ...], dict[str, object]] = {}  # attributes, by methods


def follow(node: Node | None, step: Step) -> Node | None:
    if node is None or len(node.path) >= _DEPTH_MAX:
        return None
    children = node.children
    return children.get(step) or children.setdefault(step, Node(node.origin, (*node.path, step)))


def number_owner(owner: object) -> int:
    """During a test, tell the objects apart whose relations are loaded. An id may be used again."""
    if not RunningTest.name or owner is None:
        return 0
    return _owners.get(owner) or _owners.put(owner, next(_numbers))


def note_load(
    attributes: dict[str, Any], node: Node | None, owner: int = 0, methods: tuple[str, ...] = ()
) -> None:
    """The running query loads the last step of this path, after these methods of a collection."""
    if node is None or not (origin := node.origin).sites:
        return
    if methods not in node.loads:
        load = _texts.get(key := (node.path, methods)) or _remember(
            key, {"path": [step._asdict() for step in node.path], "methods": methods}
        )
        node.loads[methods] = {ORIGIN: origin.describe(), RUN: origin.run, LOAD: load}
    attributes.update(node.loads[methods])
    attributes[ROWS] = origin.n_rows
    if owner:
        attributes[OWNER] = owner


def _remember(key: object, value: object) -> str:
    if len(_texts) >= _TEXTS_MAX:
        _texts.clear()
    return _texts.setdefault(key, encode_json(value))


def encode_json(value: object) -> str:
    """As JSON, without the fields that are empty or false."""
    if isinstance(value, dict):
        return (
            "{" + ",".join(f'"{key}":{encode_json(own)}' for key, own in value.items() if own) + "}"
        )
    if isinstance(value, (list, tuple)):
        return f"[{','.join(map(encode_json, value))}]"
    return quote(value) if isinstance(value, str) else str(value).lower()
