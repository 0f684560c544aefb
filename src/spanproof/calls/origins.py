"""What the probe records of a lazy load: the query that its object came from, and the path there.

Both are JSON in an attribute (probe/origins.py), and so are the lookup and the widget of another
query. Anybody can send such spans, so every name that may become code in a diff must be an
identifier. A load that does not decode has no origin.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Annotated, Final, Literal, TypeVar

import msgspec
from msgspec import Meta, Struct

T = TypeVar("T")
_Name = Annotated[str, Meta(pattern=r"\A(?:[^\W\d]\w*)?\Z", max_length=200)]
_Module = Annotated[str, Meta(pattern=r"\A[\w.]*\Z", max_length=500)]
_Number = Annotated[int, Meta(ge=0, lt=10**9)]

# These methods return a query. Slices, `limit` and `offset` do too, but are often in a pager.
BUILDING: Final = {
    "django": "alias|all|annotate|complex_filter|defer|distinct|exclude|extra|fetch_mode|filter"
    "|get_queryset|only|order_by|prefetch_related|reverse|select_for_update|select_related|using",
    "sqlalchemy": "__get__|distinct|execution_options|filter|filter_by|group_by|having|join"
    "|join_from|options|order_by|outerjoin|query|select|select_from|where|with_entities"
    "|with_for_update|with_only_columns|with_parent",
}


class Site(Struct, frozen=True, order=True):
    """A place that takes part in building a query.

    kind          "call": the program calls the ORM's `method`;
                  "result": it calls the function of the site before, which returns just that query;
                  "caller": it calls that function, which may return anything;
                  "rows": the admin class that generates the form of the site before for each row;
                  else the class of a view, admin, form or filter, for which a library builds it
    end           the line and the byte at which the call ends; zeros before Python 3.11
    target        the name to which its statement assigns, or the field of a form or filter
    nth           how many queries its function has begun up to there
    is_for_model  its statement names the model, or its class serves no other one
    is_optional   it is in a branch that its function's first site is outside of
    is_one_exit   another branch of its function returns too, and uses the query without this call
    has_twin      it is in a `return`, and another one of its function begins a query alike
    is_given      its function did not ask for the query, but got it as an argument
    nearby        those methods in its function with which not every eager load can be combined
    """

    kind: Literal["call", "result", "caller", "view", "admin", "form", "filter", "rows"]
    path: str = ""
    line: _Number = 0
    end: tuple[_Number, _Number] = (0, 0)
    function: str = ""
    method: str = ""
    target: str = ""
    nth: _Number = 0
    is_installed: bool = False
    is_for_model: bool = False
    is_optional: bool = False
    is_given: bool = False
    nearby: tuple[str, ...] = ()
    offset: _Number = 0  # in the bytecode
    is_only_query: bool = False  # of its function
    is_one_exit: bool = False
    has_twin: bool = False

    @property
    def key(self) -> str:
        """As the spans of the queries that were built here list it."""
        return f"{self.path}:{self.line}:{self.method}{self.offset}"


class Origin(Struct, frozen=True, order=True):
    """A query that selects objects. The last three fields are Django's.

    traits    any of "all_joins" (a bare `select_related()`), "combined", "deferring", "locking",
              "several_tables", "streamed", "unordered_page" and "fetch_modes" (Django has them),
              and "prefetched:LOOKUP";
              in SQLAlchemy, "prebuilt" (it was begun outside any request, job or test)
    joins     the arguments of `select_related`
    ordering  that of the model's `Meta`, if it holds; "" stands for an expression
    """

    orm: Literal["django", "sqlalchemy"]
    model: _Name
    sites: Annotated[tuple[Site, ...], Meta(max_length=100)] = ()
    traits: tuple[str, ...] = ()
    joins: tuple[_Name, ...] = ()
    ordering: tuple[str, ...] = ()
    manager: _Name = ""


class Step(Struct, frozen=True, order=True):
    """An attribute of the class `owner` in `module`, which leads to objects of the class `target`.

    kind        "join": one object, which can be joined; "one": one that cannot; "many";
                "generic": one of any model; "column": a deferred one; "expired": all columns
    module      "" if the class cannot be imported by its name
    query_name  its name in Django's lookups, and `back_name` that of the way back
    is_eager    the origin loads it already

    A collection `has_own_manager` if the program overrides that manager's `get_queryset`.
    The `declaration` of SQLAlchemy's relationship is "attribute" or "backref", or "" if unknown.
    """

    name: _Name
    kind: Literal["join", "one", "many", "generic", "column", "expired"]
    owner: _Name = ""
    module: _Module = ""
    target: _Name = ""
    query_name: _Name = ""
    back_name: _Name = ""
    is_eager: bool = False
    has_own_manager: bool = False
    declaration: _Name = ""


class Load(Struct, frozen=True):
    """A query loads the last step of the path, after the program has called these methods on it."""

    path: Annotated[tuple[Step, ...], Meta(min_length=1, max_length=20)]
    methods: tuple[str, ...] = ()


class Lookup(Struct, frozen=True):
    """The program asks SQLAlchemy for the rows of a model whose attribute `key` has one value.

    is_primary  that attribute is the whole primary key
    is_exact    the value is an integer or a UUID, as the column is
    relations   those that `refresh` is asked to load
    """

    method: Literal["get", "refresh", "select"]
    model: _Name
    key: _Name
    is_primary: bool = False
    is_exact: bool = False
    relations: tuple[_Name, ...] = ()


class Widget(Struct, frozen=True):
    """A query fills the widget of a field, in a row of the admin class that is defined there."""

    path: str
    line: _Number
    field: str
    admin: str = "its ModelAdmin"  # it has no class of its own
    is_multiple: bool = False


@lru_cache(1024)
def decode_lookup(text: str) -> Lookup | None:
    return _decode(text, Lookup)


@lru_cache(1024)
def decode_widget(text: str) -> Widget | None:
    return _decode(text, Widget)


@lru_cache(1024)
def decode_origin(text: str) -> Origin | None:
    return _decode(text, Origin)


@lru_cache(1024)
def decode_load(text: str) -> Load | None:
    return _decode(text, Load)


def _decode(text: str, kind: type[T]) -> T | None:
    try:
        return msgspec.json.decode(text, type=kind)
    except (ValueError, msgspec.DecodeError, RecursionError):
        return None
