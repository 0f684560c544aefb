"""Violations in words: what a few transactions did, and what is wrong with it.

Refuses to decide anything. Transactions are T and their row, with their session where they have
one. Anomalies are named as by Adya (1999), Cerone et al. (2015) and Kingsbury & Alvaro (2020).
"""

from __future__ import annotations

from itertools import groupby
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.history import NEVER, Access, Transactions
from spanproof.history.building import value_of
from spanproof.kernels import isolation_reads as fates
from spanproof.topics.stores.transactions.levels import RULES
from spanproof.topics.stores.transactions.reads_from import Observed, Sources

SHOWN: Final = 8  # transactions that a sentence names


class Anomaly(NamedTuple):
    """Its name in the field, and the end of a sentence that says what is wrong."""

    name: str
    words: str


# What a few transactions show, by the weakest level that they break.
ANOMALIES: Final = {
    "pl-2": Anomaly("circular information flow", "their dependencies form a cycle"),
    "read-committed": Anomaly(
        "fractured read", "a transaction saw another's write, but later read an older state"
    ),
    "read-atomic": Anomaly("fractured read", "only some of a transaction's writes were seen"),
    "cc": Anomaly(
        "causality violation", "a write was seen without a write that causally precedes it"
    ),
    "psi": Anomaly(
        "G-single",
        ("a transaction depends on another, but missed a write that the other had seen or made"),
    ),
    "prefix": Anomaly("long fork", "the commits were seen in two different orders"),
    "snapshot-isolation": Anomaly(
        "G-nonadjacent", "no commit order gives each transaction the snapshot that it read"
    ),
    "serializable": Anomaly("write skew", "each transaction missed a write of another"),
    "strong-snapshot-isolation": Anomaly(
        "stale read", "a transaction missed a write that committed before it began"
    ),
    "strict-serializable": Anomaly(
        "G2-item-realtime", "no order that fits real time explains these reads"
    ),
}
LOST_UPDATE: Final = Anomaly("lost update", "two transactions overwrote the same value")
NON_REPEATABLE: Final = Anomaly(
    "non-repeatable read", "one transaction read two different values of one key"
)
OWN_MISSED: Final = Anomaly("own write missed", "the session did not see its own write")
TOO_EARLY: Final = Anomaly("G1c-realtime", "a value was read before its writer began")

# What a single read shows, in the order in which it is told; {who} {did} is the other operation.
FLAWS: Final = {
    fates.OWN_MISSED: Anomaly("internal", "although it {did} before"),
    fates.FUTURE: Anomaly("future read", "which it wrote only later"),
    fates.ABORTED: Anomaly("aborted read", "which {who} wrote before it aborted"),
    fates.INTERMEDIATE: Anomaly("intermediate read", "which {who} overwrote before it committed"),
    fates.NOBODY: Anomaly("thin-air read", "which no transaction wrote"),
}


def flawed(history: Transactions, sources: Sources) -> tuple[str, tuple[int, ...], str] | None:
    """Reason, rows and anomaly of a read that nothing can explain; None if there is none.

    Where the trace may miss something, a value that nobody wrote is no such read.
    """
    for fate, (name, words) in FLAWS.items():
        if fate == fates.NOBODY and not history.complete:
            continue
        found = sources.rows(fate)
        if found.size:
            read, other = int(found[0]), int(sources.source[found[0]])
            rows = list(dict.fromkeys(_owner(history, i) for i in (read, other) if i >= 0))
            who = _name(history, rows[-1])
            did = _done(history, [other]) if other >= 0 else ""
            said = f"{_name(history, rows[0])} {_done(history, [read])}"
            return f"{said}, {words.format(who=who, did=did)}", tuple(rows), name
    return None


class Core:
    """A few transactions that leave no order, of which only what matters is told."""

    def __init__(self, history: Transactions, observed: Observed, weakest: str) -> None:
        """`weakest`: the weakest level that they break."""
        self._history, self._observed = history, observed
        self._timed = weakest.startswith("str")
        self.anomaly = _anomaly(observed, weakest)
        self._keys = set(observed.read_key.tolist())
        if RULES.get(weakest, RULES["serializable"]).apart:
            keys, writers = np.unique(observed.write_key, return_counts=True)
            self._keys |= set(keys[writers > 1].tolist())

    def reason(self) -> str:
        """What each of them did, and what is wrong with it."""
        rows = self._observed.row[self._observed.row >= 0].tolist()
        told = [f"{_name(self._history, row)} {self._did(row)}" for row in rows[:SHOWN]]
        if len(rows) > SHOWN:
            told.append(f"{len(rows) - SHOWN} more")
        return f"{'; '.join(told)}: {self.anomaly.words}"

    def evidence(self) -> dict[str, Any]:
        """The same as data: row, session, times and the operations that matter."""
        h, told = self._history, []
        for row in self._observed.row[self._observed.row >= 0].tolist():
            ops = [[_kind(h, i)[0], key_of(h, i), value_at(h, i)] for i in self._of(row)]
            one: dict[str, Any] = {"row": row, "ops": ops}
            if h.session[row] >= 0:
                one["session"] = str(h.sessions[int(h.session[row])])
            if self._timed:
                one |= {"begin": int(h.begin[row]), "commit": int(h.commit[row])}
            told.append(one)
        return {"transactions": told}

    def _of(self, row: int) -> list[int]:
        """Its operations that matter: some reads, and the last write of each key."""
        h, reads = self._history, set(self._observed.read_at.tolist())
        ops = range(int(h.first[row]), int(h.first[row + 1]))
        last = {int(h.key[i]): i for i in ops if _kind(h, i) == "wrote"}
        writes = {i for key, i in last.items() if key in self._keys}
        return [i for i in ops if i in reads or i in writes]

    def _did(self, row: int) -> str:
        did = _done(self._history, self._of(row)) or "ran in between"
        if not self._timed:
            return did
        begin, commit = int(self._history.begin[row]), int(self._history.commit[row])
        return f"{did} ({begin} to {'…' if commit == NEVER else commit})"


def _anomaly(observed: Observed, weakest: str) -> Anomaly:
    """The name that fits best: some levels are broken in more ways than one."""
    reads = list(
        zip(
            observed.readers().tolist(),
            observed.read_key.tolist(),
            observed.read_from.tolist(),
            strict=True,
        )
    )
    wrote = set(zip(observed.writers().tolist(), observed.write_key.tolist(), strict=True))
    if weakest in {"read-committed", "read-atomic"}:
        if len({(r, x) for r, x, _w in reads}) < len(set(reads)):
            return NON_REPEATABLE
        if weakest == "read-atomic" and not any(
            (w, x) in wrote for r, _x, w in reads for s, x, v in reads if r == s and w not in {0, v}
        ):
            return OWN_MISSED
    if weakest.startswith("str") and any(
        observed.commit[r] < observed.begin[w] for r, _x, w in reads if observed.row[w] >= 0
    ):
        return TOO_EARLY
    if weakest == "psi":
        updates = [(x, w) for r, x, w in reads if (r, x) in wrote]
        if len(set(updates)) < len(updates):
            return LOST_UPDATE
    return ANOMALIES[weakest]


def _owner(history: Transactions, operation: int) -> int:
    return int(np.searchsorted(history.first, operation, "right")) - 1


def _name(history: Transactions, row: int) -> str:
    """T3, or T3 (session 5)."""
    session = int(history.session[row])
    return f"T{row}" if session < 0 else f"T{row} (session {history.sessions[session]})"


def _done(history: Transactions, operations: list[int]) -> str:
    """read x = 1, y = 2 and wrote z = 3."""
    return " and ".join(
        f"{kind} {', '.join(f'{key_of(history, i)} = {_word(history, i)}' for i in alike)}"
        for kind, alike in groupby(operations, lambda i: _kind(history, i))
    )


def _kind(history: Transactions, operation: int) -> str:
    return "read" if history.f[operation] == Access.READ else "wrote"


def key_of(history: Transactions, operation: int) -> str:
    """Which key an operation is about."""
    return str(history.keys[int(history.key[operation])])


def value_at(history: Transactions, operation: int) -> Any:
    """What it read or wrote."""
    return value_of(history.values, int(history.value[operation]))


def _word(history: Transactions, operation: int) -> str:
    value = value_at(history, operation)
    return "nil" if value is None else str(value)
