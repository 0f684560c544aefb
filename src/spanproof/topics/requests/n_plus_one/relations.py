"""The relations of Hibernate that our extension of Java's agent has named (probe/java)."""

from __future__ import annotations

import re
from collections.abc import Sequence
from enum import StrEnum
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.requests import Requests
from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.findings.spans import SourceLine
from spanproof.rules.tallies import Example, Total
from spanproof.table.grouping import Groups, number_keys
from spanproof.topics.requests.wording import name_place, name_unit

NAMES_MAX: Final = 3
_LIST: Final = r"(?i)\b(?:IN|ANY|array_contains) ?\((?!SELECT)"
_OF_OBJECT: Final = (".hashCode", ".equals", ".toString")  # Lombok's read every field


class Fetch(StrEnum):
    """How Hibernate comes to load a relation."""

    LAZY_COLLECTION = "lazy collection"
    LAZY_OBJECT = "lazy object"
    EAGER_COLLECTION = "eager collection"
    EAGER_OBJECT = "eager object"
    BY_KEY = "by key"  # a single object that has the key itself, or is not loaded by its id


LAZY_FETCHES: Final = (Fetch.LAZY_COLLECTION, Fetch.LAZY_OBJECT)
Label = tuple[str | SourceLine, str]


def describe_relation(requests: Requests, calls: Int32) -> dict[str, str]:
    """Return the facts of the commonest load among these calls, or none if most load no relation.

    The statement of a single object also serves `findById`, and other relations to its class.
    """
    columns = requests.attributes.hibernate_loads._asdict()
    is_load = columns["fetch"].take(calls).matches({*Fetch}.__contains__)
    loads = calls[is_load & columns["relation"].present[calls]]
    if 2 * loads.size <= calls.size:
        return {}
    kind = number_keys(*(column.codes[loads] for column in columns.values()))
    example = int(loads[np.bincount(kind)[kind].argmax()])
    facts = {name: column.at(example) for name, column in columns.items()}
    runs = requests.attributes.lazy_loads.run[loads]
    if 2 * np.unique(runs[runs > 0]).size > loads.size:
        # The selecting query runs for each item, so there is nothing to batch until that is fixed.
        return {"eager_path": facts["relation"]}
    method = requests.attributes.read_method(example)
    return facts | {"read_in": method if method.endswith(_OF_OBJECT) else ""}


def is_batch_load(requests: Requests, row: int) -> bool:
    """Return whether it loads a relation for several objects. Hibernate writes `= ?` for one."""
    is_load = requests.attributes.hibernate_loads.fetch.at(row)
    return bool(is_load and re.search(_LIST, requests.attributes.statement.at(row)))


def are_of_test_code(requests: Requests, series: Groups) -> Mask:
    """Which series a test makes by itself, as to save its data or to look at the result.

    An eager load is the application's even there: its mapping adds that to the query.
    """
    attributes, rows = requests.attributes, series.rows
    if not (is_own := attributes.is_test_code[rows]).any():
        return np.zeros(len(series), np.bool_)
    fetch = attributes.hibernate_loads.fetch.take(rows)
    is_eager = fetch.matches(lambda text: text not in LAZY_FETCHES)
    is_eager &= attributes.test.present[requests.entry[rows]]  # and not in a fixture
    return 2 * series.sum(is_own & ~is_eager) > series.sizes


def word_loads(total: Total, examples: Sequence[Example]) -> str:
    """Return the message of a loop whose lead loads a relation. `examples` share its request."""
    loads = [one.facts for one in examples if "fetch" in one.facts]
    named = few([*dict.fromkeys(facts["relation"] for facts in loads)], n_max=NAMES_MAX)
    n_queries = plural(sum(facts["calls"] for facts in loads), "query")
    return f"{name_place(total)}: {n_queries} in one {name_unit(total)} load {named}"


def label_loads(examples: Sequence[Example], labels: Sequence[Label]) -> list[Label]:
    """Return the labels of a loop with that of the query which selected its objects."""
    facts = examples[0].facts
    if not (selected := facts.get("selected_at")):
        return [*labels]
    own = [text for place, text in labels if str(place) == selected]
    others = [(place, text) for place, text in labels if str(place) != selected]
    if "read_by" in facts:
        return [
            (selected, f"selects the objects, whose relation {facts['read_by']} reads later"),
            *others,
        ]
    # An eager load may also follow a lazy one, at the line of that.
    if facts["fetch"] not in LAZY_FETCHES and facts.get("source") == selected:
        return [
            (selected, "selects the objects, and Hibernate at once loads the relation of each"),
            *others,
        ]
    # A report shows only the first few, and these two say most.
    label = selected, "; ".join(["selects the objects", *own])
    return (
        [label, *others] if facts.get("source") == selected else [*others[:1], label, *others[1:]]
    )
