"""Advice for the libraries of Java, Go and Rust. tests/languages applies most of it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from spanproof.findings.lists import few
from spanproof.topics.requests.n_plus_one.mappers import Cause
from spanproof.topics.requests.n_plus_one.relations import LAZY_FETCHES, NAMES_MAX, Fetch
from spanproof.vocabulary.instrumentations import Library

_Loop = Sequence[Mapping[str, Any]]  # the facts of its series
_READS: Final = ("lookup", "select")
_IN: Final = "load all rows before the loop"
_PGX_BATCH: Final = "queue the statements in a pgx.Batch, and send it once after the loop"
_JDBC_BATCH: Final = "send all rows as one batch, with addBatch() and executeBatch()"
_BY_LIBRARY: Final[Mapping[str, Mapping[str, str]]] = {
    Library.GORM: {
        **dict.fromkeys(_READS, f'{_IN}, with Preload or with Where("… IN ?", ids)'),
        "insert": "collect the objects, and pass the slice to Create after the loop",
    },
    Library.BUN: {
        **dict.fromkeys(_READS, f"{_IN}, with Relation or with one query and IN (…)"),
        "insert": "collect the objects, and pass the slice to NewInsert().Model after the loop",
    },
    Library.PGX: {
        **dict.fromkeys(_READS, f"{_IN}, with a JOIN or with = ANY($1) and a slice of the keys"),
        **dict.fromkeys(("insert", "update"), _PGX_BATCH),
    },
    Library.SQLX: {"insert": "insert all rows with one statement, by QueryBuilder::push_values"},
    Library.MYBATIS: dict.fromkeys(_READS, f"{_IN}, with a JOIN or with IN (…) and <foreach>"),
    Library.JDBC: dict.fromkeys(("insert", "update"), _JDBC_BATCH),
}
_BATCH_WRITES: Final = "set {prefix}hibernate.jdbc.batch_size=50"
# A fetch join or an entity graph is not advised: it can make Hibernate page in memory, and a
# graph makes the other eager relations lazy. Batch fetching changes no result.
_BATCH_READS: Final = (
    "set {prefix}hibernate.default_batch_fetch_size=50, or add @BatchSize(size = 50) to that "
    "collection or to the class that is loaded"
)
_PLACES_MAX: Final = 8
_BY_CAUSE: Final = {
    Cause.LAZY: f"{{relation}} is loaded lazily{{owners}}: {_BATCH_READS}",
    Cause.EAGER: f"{{query}} loads {{relation}} eagerly, for each object: {_BATCH_READS}",
    Cause.BY_ID: "{each}load all objects before the loop, with {by_ids}",
    Cause.QUERY: "{each}load all objects before the loop, with {by_keys}",
    Cause.UNKNOWN: f"if Hibernate loads a relation here, {_BATCH_READS}; if not, {_IN} with IN (…)",
    Cause.IDENTITY: (
        "an IDENTITY id makes Hibernate insert each row at once: generate the ids with a "
        f"sequence, {_BATCH_WRITES}, and save all objects {{together}}"
    ),
    Cause.SEQUENCE: (
        "each object asks the sequence for its id: set allocationSize = 50, and let the sequence "
        "increment by 50"
    ),
    Cause.COMMITS: f"{{each}}save all objects after the loop, {{together}}, and {_BATCH_WRITES}",
    Cause.FLUSH: (
        f"{_BATCH_WRITES}, so that Hibernate sends these writes in batches; if writes to several "
        "tables take turns, also set {prefix}hibernate.order_inserts and order_updates to true"
    ),
}
_FOR_ROWS: Final = (Cause.BY_ID, Cause.QUERY, Cause.UNKNOWN)  # a count needs other advice
_IN_HIBERNATE: Final = {
    "prefix": "",
    "by_ids": "one query and `id in :ids`",
    "by_keys": "one query and `in :keys`",
    "together": "in one transaction",
}
_IN_SPRING_DATA: Final = {
    "prefix": "spring.jpa.properties.",  # without it, Spring Boot ignores a setting
    "by_ids": "findAllById(ids)",
    "by_keys": "a method such as findBy…In(keys)",
    "together": "with one saveAll()",
}


def is_relation(facts: Mapping[str, Any]) -> bool:
    """Whether the ORM makes these queries by itself, so that the program has no call to cache."""
    return facts.get("cause") in (Cause.LAZY, Cause.EAGER)


def advise_for_relations(loop: _Loop) -> str:
    """For the series of one loop, whose lead comes first and loads a relation."""
    if "fetch" not in loop[0]:
        return advise_for_library(loop[0])
    named = {facts["relation"]: facts for facts in loop if "fetch" in facts}.values()
    by_remedy: dict[Callable[[_Loop], str], list[Mapping[str, Any]]] = {}
    for facts in named:
        by_remedy.setdefault(_choose_remedy(facts), []).append(facts)
    return "; also, ".join(advise(own) for advise, own in by_remedy.items())


def _choose_remedy(facts: Mapping[str, Any]) -> Callable[[_Loop], str]:
    if facts["fetch"] == Fetch.BY_KEY:
        return _advise_join  # Hibernate does not batch these, or asks again for each absent one
    if "read_in" in facts and facts["fetch"] in LAZY_FETCHES:
        return _advise_leaving_out  # nothing is batched while Hibernate fills a Set
    return _advise_batch_size


def _advise_join(loop: _Loop) -> str:
    """A join to one object multiplies no rows, so it is safe with pages."""
    relations = few([facts["relation"] for facts in loop], n_max=NAMES_MAX)
    return (
        f"add a LEFT JOIN FETCH of {relations} to the query "
        "that selects the objects, since batch fetching does not help this kind of one-to-one"
    )


def _advise_leaving_out(loop: _Loop) -> str:
    relations = few([facts["relation"] for facts in loop], n_max=_PLACES_MAX)
    owner = "ToString" if loop[0]["read_in"].endswith("toString") else "EqualsAndHashCode"
    return (
        f"{loop[0]['read_in']}() reads {relations}: leave relations out of that method, in Lombok "
        f"with @{owner}.Exclude"
    )


def _advise_batch_size(loop: _Loop) -> str:
    """The annotation belongs on a collection, but on the class of a single object."""
    places = [*{f"the class {f['entity']}" if "entity" in f else f["relation"]: 0 for f in loop}]
    prefix = (_IN_SPRING_DATA if "has_repositories" in loop[0] else _IN_HIBERNATE)["prefix"]
    setting = f"set {prefix}hibernate.default_batch_fetch_size=50"
    annotation = f"add @BatchSize(size = 50) to {few(places, n_max=_PLACES_MAX)}"
    if len(loop) > 1:
        return f"these relations are loaded for one object at a time: {setting}, or {annotation}"
    way = "lazily" if loop[0]["fetch"] in LAZY_FETCHES else "eagerly"
    return f"{loop[0]['relation']} is loaded {way}, for each object: {annotation}, or {setting}"


def advise_for_library(facts: Mapping[str, Any]) -> str:
    """Return "" if the general advice for the statement is all that can be said."""
    if "cause" in facts:
        return _advise_for_hibernate(facts)
    return _BY_LIBRARY.get(facts.get("library", ""), {}).get(facts.get("query_kind", ""), "")


def _advise_for_hibernate(facts: Mapping[str, Any]) -> str:
    cause, method = Cause(facts["cause"]), facts.get("method", "")
    if cause in _FOR_ROWS and facts.get("query_kind") not in _READS:
        return ""
    return _BY_CAUSE[cause].format(
        relation=facts.get("relation", "a relation"),
        owners=f", for each object of {method}" if method else "",
        query=method or "one query",
        each=f"{method} runs for each item: " if method else "",
        **(_IN_SPRING_DATA if "has_repositories" in facts else _IN_HIBERNATE),
    )
