"""The pages of the Arrow tables, of the facts counted in them, and of their normalisation."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import wording
from cells import code, named, table


def page() -> str:
    """Traces, metrics and logs as columns, and what is counted of them."""
    parts = "\n".join(part() for part in (schema, signals, facts))
    return "# Tables and facts\n\n" + re.sub(r"(?m)^#", "##", parts)


def schema() -> str:
    from spanproof.table.schema import SCHEMAS
    from spanproof.vocabulary.dialects import Dialect
    from spanproof.vocabulary.otlp import ValueType

    wording.require_same(SCHEMAS, wording.TABLES, "tables")
    text = (
        "# The trace table\n\nThe OTel-Arrow data model as Arrow batches, one of each name in a "
        "`spanproof.Table`. Row numbers\nare ids, and every column of parents ascends. Type `text` "
        "is a dictionary of int32 codes and\nstrings.\n"
    )
    text += _batches(SCHEMAS, wording.TABLES, wording.COLUMNS)
    text += "\n## Types of attribute values\n\n"
    text += table(("number", "type"), ((t.value, code(t.name)) for t in ValueType))
    text += "\n## Bits of `spans.dialect`\n\n"
    return text + table(
        ("bit", "how the span was spelt"), ((d.value, code(d.name)) for d in Dialect)
    )


def signals() -> str:
    from spanproof.table.logs import LOGS
    from spanproof.table.metrics import METRICS
    from spanproof.table.schema import AROUND
    from spanproof.vocabulary.metrics import Data, Temporality

    text = (
        "# The tables of metrics and logs\n\nThey are built as the trace table is: "
        "`spanproof.read_mixed` gives a `Mixed` with\n`traces`, `metrics` and `logs`. Resources, "
        "scopes, their attributes, entity references and residue\nhave the columns that they have "
        "there, in a batch of their own for each signal.\n"
    )
    own = {
        name: schema
        for signal in (METRICS, LOGS)
        for name, schema in signal.schemas.items()
        if name not in AROUND and name != "residue"
    }
    wording.require_same(own, wording.SIGNAL_TABLES, "tables")
    text += _batches(own, wording.SIGNAL_TABLES, wording.SIGNAL_COLUMNS)
    text += "\n## Numbers of `metrics.data`\n\n"
    text += table(("number", "points"), ((d.value, code(d.name)) for d in Data))
    text += "\n## Numbers of `metrics.aggregation_temporality`\n\n"
    return text + table(("number", "temporality"), ((t.value, code(t.name)) for t in Temporality))


def _batches(schemas: dict[str, Any], tables: Mapping[str, str], columns: Mapping[str, str]) -> str:
    """A section for each batch; raises where a column has no words, or words have no column."""
    from spanproof.table.schema import ATTRIBUTES, TEXT

    text, used = "", set()
    for name, batch in schemas.items():
        text += f"\n## {name}\n\n{tables[name]}"
        if batch == ATTRIBUTES and name != "span_attributes":
            text += " Columns as in [span_attributes](#span_attributes).\n"
            continue
        rows = []
        for column in batch:
            key = f"{name}.{column.name}"
            key = key if key in columns else column.name
            used.add(key)
            kind = "text" if column.type == TEXT else column.type
            absent = "may be null" if column.nullable else ""
            rows.append((code(column.name), code(kind), absent, columns[key]))
        text += "\n\n" + table(("column", "type", "", "meaning"), rows)
    wording.require_same(used, columns, "columns")
    return text


def facts() -> str:
    from spanproof.table import Table
    from spanproof.table.facts import facts_of
    from spanproof.table.identity import identify
    from spanproof.table.logs import Logs
    from spanproof.table.metrics import Metrics
    from spanproof.table.signal_facts import facts_of_logs, facts_of_metrics

    wording.require_same(facts_of(identify(Table.empty())), wording.FACTS, "facts")
    others = facts_of_metrics(Metrics.empty()) | facts_of_logs(Logs.empty())
    wording.require_same(others, wording.SIGNAL_FACTS, "facts")
    text = (
        "# Facts and notes\n\n`spanproof info FILE` prints the facts of a file: counts of what "
        "stands in it, before anything is\nrepaired. The JSON report has them under `inputs`.\n\n"
        "A span's key is (trace id, span id). Its parent is the span of the same trace with the "
        "parent's\nid; if several carry it, the one of the same service, else a SERVER, else the "
        "first. In Zipkin\nfiles a SERVER half that shares its id with a CLIENT half has that "
        "CLIENT as its parent.\n\n"
    )
    text += table(("fact", "meaning"), named(wording.FACTS))
    text += "\n## Metrics and logs\n\n`info` alone has these, where a file holds any.\n\n"
    text += table(("fact", "meaning"), named(wording.SIGNAL_FACTS))
    text += "\n## Notes\n\nOddities of a file that touch no single span.\n\n"
    return text + table(("note", "meaning"), named(wording.NOTES))


def rules() -> str:
    from spanproof.recording.rules import RULES

    text = (
        "# Normalisation rules\n\nIn the order in which they are applied. The report counts, for "
        "each rule, the spans it touched.\n\n"
    )
    rows = ((code(r.name), r.does, "yes" if r.changes else "no") for r in RULES)
    return text + table(("rule", "what it does", "changes the table"), rows)
