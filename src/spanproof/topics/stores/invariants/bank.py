"""Banks: transfers neither make nor lose money, and no account is below zero.

A read is a map of balances, as pairs (account, balance), or a vector of them, where account n is
the n-th. Jepsen's bank workload.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.history import History
from spanproof.history.building import value_of
from spanproof.topics.stores.decision import Answer, holds, unknown, violated
from spanproof.topics.stores.invariants.operations import answered, who

BALANCES: Final = "balances added up"


def total_constant(history: History) -> Answer:
    """Every read shows the same total.

    Which one: that of the history's initial balances, or its initial value if that is a number;
    else that of the first read.
    """
    level, shown, unread = "total-constant", [], []
    first = value_of(history.values, history.initial)
    total = first if _is_number(first) else None if first is None else _total(first)
    basis = "the initial total was {}"
    known: tuple[int, ...] = ()
    for row, balances in answered(history):
        found = _total(balances)
        if found is None:
            unread.append(row)
            continue
        if total is None:
            total, known, basis = found, (row,), f"{who(history, row)} had read {{}}"
        shown.append((row, found))
    wrong = [(row, found) for row, found in shown if found != total]
    evidence = {"total": total, "reads": len(shown), "wrong": len(wrong)}
    if not wrong:
        return _holds_unless(unread, history, level, evidence)
    row, found = wrong[0]
    reason = f"{who(history, row)} read a total of {found}, but {basis.format(total)}"
    return violated(level, BALANCES, reason, (row, *known), evidence=evidence)


def no_negative_balance(history: History) -> Answer:
    """No read shows an account below zero."""
    level, reads, unread = "no-negative-balance", 0, []
    for row, balances in answered(history):
        reads += 1
        if _total(balances) is None:
            unread.append(row)
            continue
        below = [pair for pair in _accounts(balances) if pair[1] < 0]
        if below:
            account, balance = below[0]
            reason = f"{who(history, row)} read a balance of {balance} on account {account}"
            return violated(level, BALANCES, reason, (row,), evidence={"below": below})
    return _holds_unless(unread, history, level, {"reads": reads})


def _holds_unless(
    unread: list[int], history: History, level: str, evidence: dict[str, Any]
) -> Answer:
    """Reads that cannot be added up leave open what no other read violates."""
    if unread:
        reason = f"{who(history, unread[0])} read balances that are not numbers"
        return unknown(level, BALANCES, reason)
    return holds(level, BALANCES, evidence=evidence)


def _total(balances: Any) -> Any:
    """The sum of the balances; None if they are none."""
    if not isinstance(balances, tuple):
        return None
    pairs = _accounts(balances)
    if not all(isinstance(p, tuple) and len(p) == 2 and _is_number(p[1]) for p in pairs):
        return None
    return sum(balance for _account, balance in pairs)


def _accounts(balances: tuple[Any, ...]) -> tuple[Any, ...]:
    return tuple(enumerate(balances)) if all(map(_is_number, balances)) else balances


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)
