"""A balance as plain data: what `--format json` prints."""

from __future__ import annotations

from typing import Any

from spanproof.topics.processes.collector.balance import text
from spanproof.topics.processes.collector.balance.result import (
    COLUMNS,
    Amount,
    Balance,
    Cell,
    Entry,
    Row,
)

Document = dict[str, Any]


def make_document(balance: Balance) -> Document:
    return {
        "verdict": balance.verdict.value,
        "summary": text.write_headline(balance),
        "inputs": balance.paths,
        "versions": balance.versions,
        "processes": balance.n_processes,
        "pipelines": list(map(_describe_row, balance.rows)),
        "entries": [_describe_entry(entry, balance) for entry in balance.entries],
        "not_shown": [
            {"message": gap.message, "help": gap.help or None, "uncertain": gap.uncertain}
            for gap in balance.gaps
        ],
    }


def _describe_row(row: Row) -> Document:
    return {
        "pipeline": row.pipeline or None,
        "signal": row.outlet.signal,
        "role": row.outlet.role,
        "component": row.outlet.name,
        "shared_with": row.shared_with,
        **{column: _describe_cell(getattr(row, column)) for column in (*COLUMNS, "lost_later")},
    }


def _describe_cell(cell: Cell) -> list[Document] | None:
    if cell is None:
        return None
    return [_describe_amount(amount) for amount in cell if amount.n or amount.is_unknown]


def _describe_amount(amount: Amount) -> Document:
    return {"count": amount.n, "unit": amount.unit, "bound": amount.bound}


def _describe_entry(entry: Entry, balance: Balance) -> Document:
    return {
        "fate": entry.fate,
        "role": entry.origin.role,
        "component": entry.origin.name or None,
        "signal": entry.origin.signal or None,
        "lost_by": [holder.name for holder in entry.holders],
        "cause": entry.cause,
        **_describe_amount(entry.amount),
        "after_scrape": entry.n_later,
        "line": text.find_line(entry, balance),
        "message": text.describe(entry),
        "evidence": list(map(text.cite, entry.evidence)),
        "help": entry.help or None,
    }
