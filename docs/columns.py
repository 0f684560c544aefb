"""The pages of the Arrow tables, of the facts counted in them, and of their normalisation."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import column_wording
import wording
from cells import code, named, table


def page() -> str:
    """Traces, metrics and logs as columns, and what is counted of them."""
    parts = "\n".join(part() for part in (schema, signals, facts))
    return (
        "# Tables and facts\n\nThis page lists the Arrow columns in which spanproof stores traces, "
        "metrics and logs,\nand the facts and notes that it reports about a file.\n\n"
    ) + re.sub(r"(?m)^#", "##", parts)


def schema() -> str:
    from spanproof.table.schema import SCHEMAS
    from spanproof.vocabulary.dialects import Dialect
    from spanproof.vocabulary.otlp import ValueType

    wording.require_same(SCHEMAS, column_wording.TABLES, "tables")
    text = """\
# The trace table

`spanproof.read` returns a `spanproof.Table`, which has one Arrow record batch for each section
below. The layout follows the OTel-Arrow data model. A row's number is its id, and every column that
refers to an owner is in ascending order. The type `text` is a dictionary array with int32 codes and
string values.
"""
    text += _batches(SCHEMAS, column_wording.TABLES, column_wording.COLUMNS)
    text += "\n## Types of attribute values\n\n"
    text += table(("number", "type"), ((t.value, code(t.name)) for t in ValueType))
    text += "\n## Bits of `spans.dialect`\n\n"
    return text + table(
        ("bit", "how the span was encoded"), ((d.value, code(d.name)) for d in Dialect)
    )


def signals() -> str:
    from spanproof.table.logs import LOGS
    from spanproof.table.metrics import METRICS
    from spanproof.table.schema import AROUND
    from spanproof.vocabulary.metrics import Data, Temporality

    text = """\
# The tables of metrics and logs

`spanproof.read_mixed` returns a `Mixed` with `traces`, `metrics` and `logs`. Metrics and logs are
stored in the same way as traces. Each signal has its own batches for resources, scopes, their
attributes, entity references and residue, with the same columns as in the trace table.
"""
    own = {
        name: schema
        for signal in (METRICS, LOGS)
        for name, schema in signal.schemas.items()
        if name not in AROUND and name != "residue"
    }
    wording.require_same(own, column_wording.SIGNAL_TABLES, "tables")
    text += _batches(own, column_wording.SIGNAL_TABLES, column_wording.SIGNAL_COLUMNS)
    text += "\n## Numbers of `metrics.data`\n\n"
    text += table(("number", "points"), ((d.value, code(d.name)) for d in Data))
    text += "\n## Numbers of `metrics.aggregation_temporality`\n\n"
    return text + table(("number", "temporality"), ((t.value, code(t.name)) for t in Temporality))


def _batches(schemas: dict[str, Any], tables: Mapping[str, str], columns: Mapping[str, str]) -> str:
    """A section for each batch; every column must have a description."""
    from spanproof.table.schema import ATTRIBUTES, TEXT

    text, used = "", set()
    for name, batch in schemas.items():
        text += f"\n## {name}\n\n{tables[name]}"
        if batch == ATTRIBUTES and name != "span_attributes":
            text += " It has the same columns as [span_attributes](#span_attributes).\n"
            continue
        rows = []
        for column in batch:
            key = f"{name}.{column.name}"
            key = key if key in columns else column.name
            used.add(key)
            kind = "text" if column.type == TEXT else column.type
            nullable = "yes" if column.nullable else "no"
            rows.append((code(column.name), code(kind), nullable, columns[key]))
        text += "\n\n" + table(("column", "type", "nullable", "meaning"), rows)
    wording.require_same(used, columns, "columns")
    return text


def facts() -> str:
    from spanproof.table import Table
    from spanproof.table.facts import facts_of
    from spanproof.table.identity import identify
    from spanproof.table.logs import Logs
    from spanproof.table.metrics import Metrics
    from spanproof.table.signal_facts import count_log_facts, count_metric_facts

    wording.require_same(facts_of(identify(Table.empty())), wording.FACTS, "facts")
    metrics, logs = Metrics.empty(), Logs.empty()
    others = count_metric_facts(metrics, metrics.positions, 0)
    others |= count_log_facts(logs, logs.positions, 0)
    wording.require_same(others, wording.SIGNAL_FACTS, "facts")
    text = """\
# Facts and notes

`spanproof info FILE` prints the facts of a file. Facts are counted before
[normalisation](normalisation.md) repairs anything. The JSON report lists them under `inputs`.

A span is identified by its trace id and span id. Its parent is the span of the same trace whose id
equals the parent id. If several spans have that id, spanproof prefers one in the same service, then
a SERVER span, then the first. In Zipkin files, a SERVER span that shares its id with a CLIENT span
is the child of that CLIENT span.

"""
    text += table(("fact", "meaning"), named(wording.FACTS))
    text += "\n## Metrics and logs\n\nOnly `info` prints these facts.\n\n"
    text += table(("fact", "meaning"), named(wording.SIGNAL_FACTS))
    text += "\n## Notes\n\nA note records something unusual about a file as a whole.\n\n"
    return text + table(("note", "meaning"), named(wording.NOTES))


def rules() -> str:
    from spanproof.recording.rules import RULES

    text = """\
# Normalisation rules

Before it runs the checks, spanproof applies these rules in the order shown. The report counts the
spans that each rule matched. Your input files are never changed.

"""
    rows = ((code(r.name), r.does, "yes" if r.changes else "no") for r in RULES)
    return text + table(("rule", "what it does", "changes the table"), rows)
