"""`pattern.missing_index` agrees with the planners of real databases, on drawn tables and queries.

A finding must mean a scan, and its advice must end both. A scan without a finding must be one of
the limits on the rule's page. With `-s`, the last test prints its figures.
"""

import itertools
import random
import re
from collections import Counter

import pytest
from tests.support.index_worlds import FEW, draw_query, draw_schema, list_leaves, quote
from tests.support.planners import open_planner
from tests.support.properties import draw_seeds

from spanproof.calls.catalog import encode_catalog
from spanproof.probe import statements
from spanproof.topics.requests.growth import read_statement
from spanproof.topics.requests.missing_index import find_unserved

pytestmark = pytest.mark.integration

N_TABLES = 100
N_QUERIES = 25  # for each table
CONDITIONS = ("=", "in", "range")
EVERYWHERE = (
    *("=", "in", "range", "like", "function", "few", "OR", "ORDER BY", "ORDER BY several"),
    *("COLLATE", "collated column", "B-tree", "several keys", "descending key"),
)
WITH_EXPRESSIONS = ("lower or upper", "expression", "collated key", "partial", "NULLS")
WITH_PARTITIONS = ("RANGE partitions", "LIST partitions", "HASH partitions", "subpartitions")
KINDS = {
    "sqlite": (*EVERYWHERE, *WITH_EXPRESSIONS),
    "postgresql": (
        *(*EVERYWHERE, *WITH_EXPRESSIONS, *WITH_PARTITIONS, "on partitions", "operator class"),
        *("hash", "brin", "gin", "gist", "spgist"),
    ),
    "mariadb": (
        *(*EVERYWHERE, *WITH_PARTITIONS),
        *("lower or upper", "prefix", "invisible", "FULLTEXT", "UNIQUE"),
    ),
}


@pytest.fixture(scope="module", params=KINDS)
def planner(request):
    with open_planner(request, request.param) as opened:
        yield opened


def list_advice(planner, statement, catalog):
    """The rule sees the statement as the probe records it, without its values."""
    _operation, text, _literals = statements.read_statement(statement, planner.system)
    flaws = find_unserved(read_statement(text, encode_catalog(catalog)))
    return [*{flaw.names: flaw.facts["advice"] for flaw in flaws}.values()]


def has_lookup(system, query):
    """Whether it wants so few rows that it would go through all, in whatever order."""
    lookups = (one for one in query.filters if one.kind in ("=", "in"))
    return any(system != "mariadb" or not one.key.collation for one in lookups)


def scans(planner, query, statement):
    unordered, _, order = statement.partition(" ORDER BY ")
    if query.tests and planner.ask(unordered).narrows:
        return False
    return not (order and not has_lookup(planner.system, query) and planner.ask(statement).sorts)


def serves_each_branch(planner, schema, query):
    """PostgreSQL can join their indexes, though for few rows it may prefer to read one whole."""
    if schema.system != "postgresql" or not query.branches:
        return False
    if any(level.method == "RANGE" for level in schema.levels):  # one may only prune partitions
        return False
    alone = (query._replace(branches=(one,), order=()) for one in query.branches)
    return all(planner.ask(quote(one, planner.marks)).narrows for one in alone)


def list_limits(schema, query):
    """Return the limits on the rule's page by which it may be silent about a scan."""
    used = [*(one.key for one in query.tests), *query.order[:1]]
    tested, columns = {one.key.column for one in query.tests}, {key.column for key in used}
    collated = {key.column for key in (*used, *query.order) if key.collation}
    fixed = {one.key.column for one in query.filters if one.kind == "few" and "<>" not in one.text}
    is_lookup, is_mariadb = has_lookup(schema.system, query), schema.system == "mariadb"

    visible = [index for index in schema.indexes if not index.is_invisible]
    keys = [key for index in visible if index.method != "hash" for key in index.keys]
    keys += (level.key for level in schema.levels if level.method == "RANGE")
    indexed, dividing = {key.column for key in keys}, {level.key.column for level in schema.levels}
    leading = {index.keys[0].column for index in visible if not index.predicate}
    hashed = [index.keys[0] for index in visible if index.method == "hash"]
    in_some = {column for index in visible if index.leaves for column in index.columns}
    in_predicates = {column for index in visible for column in index.predicate_columns}

    def list_columns(*kinds):
        return {one.key.column for one in query.tests if one.kind in kinds}

    limits = {
        "no condition": not query.order and not list_columns(*CONDITIONS),
        "a branch without a condition": any(one.kind not in CONDITIONS for one in query.branches),
        "COLLATE in MariaDB": is_mariadb and collated and (collated & indexed or not is_lookup),
        "COLLATE in an OR of SQLite": schema.system == "sqlite" and collated and query.branches,
        "an order that no index of MariaDB can give": is_mariadb
        and any(key.function or key.column == "body" for key in query.order[1:]),
        "the value for a partial index": any(
            index.predicate_columns & tested and index.columns & columns for index in visible
        ),
        "the value for an index of some partitions": dividing & tested
        and any(index.leaves and index.columns & columns for index in visible),
        "a column in the condition of a partial index": in_predicates & columns - {*FEW},
        "the pattern of LIKE": list_columns("like") & indexed,
        "another function": list_columns("function", "like")
        & {key.column for key in (*keys, *hashed) if key.function},
        "an order in some partitions, a range in the others": any(
            key.column in in_some for key in query.order[:1]
        )
        and list_columns("range") & in_some,
        "an index on few values": not is_lookup
        and (fixed & (leading | dividing) or tested & in_predicates),
    }
    return [name for name, applies in limits.items() if applies]


def list_kinds(schema, query):
    """Return what the query has, and what the indexes and partitions on its columns have."""
    keys = [*(one.key for one in query.tests), *query.order]
    columns = {key.column for key in keys}
    indexes = [index for index in schema.indexes if index.columns & columns]
    own = [key for index in indexes for key in index.keys if key.column in columns]
    kinds = {
        "OR": query.branches,
        "ORDER BY": query.order,
        "ORDER BY several": query.order[1:],
        "NULLS": any("NULLS" in key.suffix for key in query.order),
        "COLLATE": any(key.collation for key in keys),
        "lower or upper": any(key.function for key in keys),
        "collated column": any(schema.collations.get(column) for column in columns),
        "collated key": any(key.collation for key in own),
        "descending key": any("DESC" in key.suffix for key in own),
        "expression": any(key.function for key in own),
        "prefix": any("(" in key.suffix for key in own),
        "operator class": any("_ops" in key.suffix for key in own),
        "several keys": any(index.keys[1:] for index in indexes),
        "partial": any(index.predicate for index in indexes),
        "invisible": any(index.is_invisible for index in indexes),
        "on partitions": any(index.leaves for index in indexes),
        "subpartitions": schema.levels[1:],
    }
    return {
        *(name for name, applies in kinds.items() if applies),
        *(one.kind for one in query.tests),
        *(index.method or "B-tree" for index in indexes),
        *(f"{level.method} partitions" for level in schema.levels if level.key.column in columns),
    }


def follow(planner, schema, query, statement, advice):
    """Do what the advice says. Return whether the query still scans, and has a finding."""
    made, is_altered = [], False
    for text in advice:
        for column, function in re.findall(r"compare (\S+) without (\w+)\(\)", text):
            statement = statement.replace(f"{function}(`{column}`)", f"`{column}`")
        for column, kind in re.findall(r"make (\S+) a (VARCHAR\(\d+\))", text):
            planner.execute(f"ALTER TABLE t MODIFY `{column}` {kind}")
            is_altered = True
        # Of two, the first is for values that stay short.
        for line, name, keys in re.findall(r"(CREATE INDEX (\w+) ON \S+ ([^;]+))", text)[:1]:
            for leaf in list_leaves(schema.levels) if "on that partition too" in text else ():
                planner.execute(f"CREATE INDEX ON {leaf} {keys}")
            planner.execute(line)
            made.append(name)
    result = (
        scans(planner, query, statement),
        list_advice(planner, statement, planner.read_catalog()),
    )
    if is_altered or any(index.leaves for index in schema.indexes):  # the new one may adopt those
        planner.create(schema)
    else:
        for name in made:
            planner.drop_index(name)
    return result


def judge(planner, schema, query, statement, advice):
    if not scans(planner, query, statement):
        return "false alarm" if advice else "served"
    if not advice and serves_each_branch(planner, schema, query):
        return "served"
    limits = list_limits(schema, query)
    if not advice:
        return f"limit: {limits[0]}" if limits else "missed"
    still_scans, new_advice = follow(planner, schema, query, statement, advice)
    if new_advice:
        return "bad advice"
    if not still_scans:
        return "found"
    needs_values = any(limit.startswith("the value") for limit in limits)
    if query.branches and (needs_values or "only if the planner has" in advice[0]):
        return "limit: the other branch"
    return "bad advice"


def compare(planner, seed):
    """Yield the outcome of each query on one table, its kinds, and a text that shows the case."""
    draw = random.Random(seed)
    schema = draw_schema(draw, planner.system)
    planner.create(schema)
    catalog = planner.read_catalog()
    for query in (draw_query(draw, schema) for _ in range(N_QUERIES)):
        statement = quote(query, planner.marks)
        advice = list_advice(planner, statement, catalog)
        outcome = judge(planner, schema, query, statement, advice)
        shown = f"{outcome}, seed {seed}: {statement}\n{schema}\n{advice}"
        yield outcome, list_kinds(schema, query), shown


def list_wrong(cases):
    wrong = ("false alarm", "missed", "bad advice")
    return [shown for outcome, _kinds, shown in cases if outcome in wrong]


@pytest.mark.parametrize("seed", draw_seeds(20))
def test_the_rule_agrees_with_the_planner(planner, seed):
    assert list_wrong(compare(planner, f"one {seed}")) == []


@pytest.mark.extended
def test_it_agrees_on_both_verdicts_for_each_kind_of_index_and_query(planner):
    cases = [case for seed in range(N_TABLES) for case in compare(planner, seed)]
    outcomes = Counter(outcome for outcome, _kinds, _shown in cases)
    print(f"{planner.system}: {len(cases)} queries", *sorted(outcomes.items()), sep="\n  ")
    assert list_wrong(cases) == []
    # Neither the generator nor the limits may leave too little to compare.
    assert min(outcomes["found"], outcomes["served"]) > 0.25 * len(cases)
    counts = Counter((kind, outcome) for outcome, kinds, _shown in cases for kind in kinds)
    pairs = itertools.product(KINDS[planner.system], ("found", "served"))
    assert {pair: counts[pair] for pair in pairs if counts[pair] < 3} == {}
