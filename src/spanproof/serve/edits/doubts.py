"""Why a request cannot show that a fault of a query's shape, or of a pool's use, is gone.

Those rules are silent in doubt, so their silence alone confirms no fix.
"""

from __future__ import annotations

from collections.abc import Iterable

from spanproof.calls.attributes import CallAttributes
from spanproof.calls.checkouts import decode_checkouts
from spanproof.topics.requests.growth import read_statement
from spanproof.topics.requests.missing_index.access import list_unserved


def name_index(table: str, key: str) -> str:
    """Return `table.column`, the name of the index that a condition on this key needs.

    That of `upper(email)` is that of `email`, since an edit may turn the one into the other.
    """
    return f"{table}.{key.rstrip(')').rpartition('(')[2].lower()}"


def list_doubts(attributes: CallAttributes, entry: int, queries: Iterable[int]) -> dict[str, str]:
    """Return a request's doubts, by measure or by `name_index`. Its `queries` have a catalog."""
    doubts: dict[str, str] = {}
    for row in queries:
        statement = read_statement(attributes.statement.at(row), attributes.catalog.at(row))
        if isinstance(statement, str):
            doubts["index"] = doubts["shape"] = "a query of this request could not be checked"
            continue
        for table, column in (one for block in statement.blocks for one in list_unserved(block)):
            name = name_index(table.name, column.key)
            doubts[name] = f"no index is known to serve its condition on {name}"
    checkouts = decode_checkouts(attributes.checkouts.at(entry))
    if any(one.makers for one in checkouts):
        doubts["pool"] = "this request made a pool too; send it again"
    if checkouts and not any(one.is_in_stream for one in checkouts):
        doubts["stream"] = "this response had too few chunks to show it"
    return doubts
