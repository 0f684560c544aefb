"""Names the servers that answered the reads of a violation: one of them is the place to look."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from spanproof.findings import Verdict
from spanproof.history import NOTHING, Access, History, Transactions
from spanproof.topics.stores.decision import Answer

_NAMED_MAX: Final = 4  # reads


def name_servers(history: History | Transactions, answer: Answer) -> Answer:
    """Return the answer; the reason of a violation ends with the servers, if they are known."""
    if answer.verdict is not Verdict.VIOLATED:
        return answer
    reads = [row for row in answer.rows if history.servers.at(row) and _reads(history, row)]
    if not reads:
        return answer
    from spanproof.topics.stores.report.wording import call

    by_server: dict[str, list[str]] = {}
    for row in reads[:_NAMED_MAX]:
        by_server.setdefault(history.servers.at(row), []).append(call(history, row))
    clauses = (f"server {name} answered {' and '.join(calls)}" for name, calls in by_server.items())
    return replace(answer, reason=f"{answer.reason} ({'; '.join(clauses)})")


def list_server(history: History | Transactions, row: int) -> dict[str, str]:
    """Return the field of the evidence that names a row's server; none if that is unknown."""
    name = history.servers.at(row)
    return {"server": name} if name else {}


def _reads(history: History | Transactions, row: int) -> bool:
    """Whether the operation or the transaction got an answer that depends on the store's state."""
    if isinstance(history, History):
        return bool(history.ret[row] != NOTHING) or history.object == "multi-register"
    done = history.f[history.first[row] : history.first[row + 1]].tolist()
    return Access.READ in done or Access.READ_LIST in done
