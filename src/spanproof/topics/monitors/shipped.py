"""The monitors that come with spanproof, for the logs of PObserve's examples (p-org/P)."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass, field
from decimal import Decimal
from functools import lru_cache
from typing import Final

from spanproof.topics.monitors.monitor import Line, Monitor, Violation

_NUMBER: Final = r"-?\d{1,30}(?:\.\d{1,30})?"
_WORD: Final = r"[^\s,;|\"]{1,200}"
_BALANCE_MIN: Final = 10
_PAST: Final = ""  # no event has this name: it stands for those that started before a window


def _fields(*fields: str) -> str:
    """A line that ends in these fields, with commas, semicolons, bars or tabs between them."""
    return r'(?i)(?:^|(?<=[\s\]]))"?' + r'"? *[,;|\t] *"?'.join(fields) + r'"?[,;|\s]*$'


def _pairs(**patterns: str) -> str:
    """A line with these pairs NAME=VALUE, in any order."""
    return "(?i)^" + "".join(
        rf"(?=.*?\b{name}=(?P<{name}>{value})(?!\w|\.\d))" for name, value in patterns.items()
    )


_TIME: Final = r"(?P<time>\d[\d.:TZ+-]{0,40})"
_KEY: Final = f"(?P<key>{_WORD})"
_SOME_FIELDS: Final = (  # a time and more fields, to the end of the line
    r'(?:^|(?<=[\s\],;|]))"?\d[\d.:TZ+-]{0,40}"?(?: *+[,;|\t] *+[^\s,;|]{0,200}+){1,6}\s*$'
)
_STAMP: Final = r"(?=(?P<time>\d{4}-\d\d-\d\d[ T][\d:.]+)|)"


@dataclass
class _Lock:
    holder: str | None = None
    pending: set[str] = field(default_factory=set)
    has_past: bool = False  # requests may be missing
    is_known: bool = True  # who holds it, if anybody


def _lock_step(lock: _Lock, line: Line) -> _Lock | Violation:
    client, transaction = line["ClientID"], line["TransactionID"]
    if line["MessageType"].upper() == "REQUEST":
        lock.pending.add(transaction)
        return lock
    unasked = Violation("response_without_request", f"transaction {transaction} has no request")
    if transaction not in lock.pending and not lock.has_past:
        return unasked
    succeeded, locks = (
        line["Result"].upper() == "SUCCESS",
        line["TransactionType"].upper() == "LOCK",
    )
    if not lock.is_known:
        lock.holder, lock.is_known = client if succeeded and locks else None, succeeded
    elif locks:
        if succeeded and lock.holder is not None:
            return Violation(
                "granted_while_held",
                f"client {client} acquired a lock that client {lock.holder} holds",
            )
        if not succeeded and lock.holder is None:
            return Violation("refused_while_free", f"client {client} was refused a free lock")
        lock.holder = client if succeeded else lock.holder
    else:
        if succeeded and lock.holder != client:
            return Violation(
                "release_by_non_owner_accepted",
                f"client {client} released a lock that it does not hold",
            )
        if not succeeded and lock.holder == client:
            return Violation(
                "release_by_owner_refused", f"client {client} could not release its lock"
            )
        lock.holder = None if succeeded else lock.holder
    if transaction not in lock.pending:
        return unasked._replace(certain=False)
    lock.pending.discard(transaction)
    return lock


@dataclass
class _Account:
    name: str
    balance: Decimal | None = None
    asked: dict[str, Decimal] = field(default_factory=dict)


@lru_cache(maxsize=1)
def _opening(balances: str) -> dict[str, Decimal]:
    pairs = re.findall(rf"\[\s*([\w-]{{1,200}})\s*,\s*({_NUMBER})\s*\]", balances)
    return {account: Decimal(balance) for account, balance in pairs}


def _accounts(line: Line) -> list[str]:
    return list(_opening(line["Message"])) if "Message" in line else [line["AccountID"]]


def _bank_step(account: _Account, line: Line) -> _Account | Violation:
    if "Message" in line:
        account.balance = _opening(line["Message"])[account.name]
        return account
    amount, transaction = Decimal(line["Amount"]), line["TransactionID"]
    if line["MessageType"].upper() == "REQUEST":
        account.asked[transaction] = amount
        return account
    asked, old = account.asked.get(transaction), account.balance
    succeeded = line["Result"].upper() == "SUCCESS"
    if amount < _BALANCE_MIN:
        return Violation("below_minimum", f"the balance is {amount}, below {_BALANCE_MIN}")
    if asked is None or old is None:
        account.balance = amount
        lacking = "request" if asked is None else "opening balance"
        return Violation(
            "wrong_balance", f"no {lacking} explains the balance {amount}", certain=False
        )
    if amount != (expected := old - asked if succeeded else old):
        return Violation("wrong_balance", f"the balance is {amount}, but should be {expected}")
    if not succeeded and old - asked >= _BALANCE_MIN:
        return Violation(
            "wrong_refusal", f"a withdrawal of {asked} from a balance of {old} was refused"
        )
    account.balance = amount
    account.asked.pop(transaction, None)
    return account


def _increasing_step(last: Decimal | None, line: Line) -> Decimal | Violation:
    value = Decimal(line["value"])
    if last is not None and value <= last:
        return Violation("not_increasing", f"{value} follows {last}")
    return value


def _alternating_step(last: str | None, line: Line) -> str | Violation:
    value = line["value"]
    if value == last or value not in ("0", "1"):
        return Violation("not_alternating", f"{value} follows {last or 'nothing'}")
    return value


@dataclass
class _Counts:
    wanted: tuple[int, ...] = ()
    seen: Counter[str] = field(default_factory=Counter)


def _counts_step(counts: _Counts, line: Line) -> _Counts | Violation:
    if "total" in line:
        return _Counts(tuple(int(line[name]) for name in ("n1", "n2", "total")))
    if "node" in line:
        counts.seen["lines"] += 1
        counts.seen[f"node {line['node']}"] += line["value"] == "1"
        return counts
    violation = _miscounted(counts, certain=bool(counts.wanted))
    counts.wanted, counts.seen = (), Counter()  # the key has ended, rightly or not
    return violation or counts


def _miscounted(counts: _Counts, *, certain: bool = False) -> Violation | None:
    seen = tuple(counts.seen[name] for name in ("node 1", "node 2", "lines"))
    if seen == (counts.wanted or (0, 0, 0)):
        return None
    wanted = "expected {}, {} and {}".format(*counts.wanted) if counts.wanted else "no params line"
    said = "value 1 counted {} times from node 1 and {} from node 2 in {} lines; {}".format(
        *seen, wanted
    )
    return Violation("wrong_counts", said, certain)


def _unended(running: dict[str, bool], *, certain: bool = False) -> Violation | None:
    event = next((event for event, runs in running.items() if runs), None)
    if event is None:
        return None
    return Violation("never_ended", f"event {event} started and never ended", certain)


def _pairs_step(running: dict[str, bool], line: Line) -> dict[str, bool] | Violation:
    if "event" not in line:
        violation = _unended(running, certain=True)
        running.clear()  # the key has ended, rightly or not
        return violation or running
    event, starts = line["event"], line["edge"].lower() == "start"
    if starts and event in running:
        return Violation("started_twice", f"event {event} started twice")
    if not starts and not running.get(event):
        certain = event in running or _PAST not in running
        running.update({} if certain else {event: False})
        message = f"event {event} ended without having started"
        return Violation("ended_without_start", message, certain)
    running[event] = starts
    return running


def _messages(**patterns: str) -> tuple[str, ...]:
    """A request, and a response whose result is known to be a success or a failure."""
    results = {"REQUEST": _WORD, "RESPONSE": "SUCCESS|FAIL|FAILED|FAILURE|ERROR"}
    return tuple(
        _pairs(MessageType=kind, TransactionID=_WORD, Result=result, **patterns) + _STAMP
        for kind, result in results.items()
    )


MONITORS: Final = {
    monitor.name: monitor
    for monitor in (
        Monitor(
            name="lock_server",
            pattern=_messages(ClientID=_WORD, LockID=_WORD, TransactionType="LOCK|RELEASE"),
            claims=r"(?i)\bLockID=|\bTransactionType=(?:LOCK|RELEASE)\b",
            key="LockID",
            init=lambda _key: _Lock(),
            resume=lambda _key: _Lock(has_past=True, is_known=False),
            step=_lock_step,
        ),
        Monitor(
            name="bank_balance",
            pattern=(
                *_messages(AccountID=_WORD, TransactionType="WITHDRAW", Amount=_NUMBER),
                _pairs(TransactionType="CREATE_ACCOUNT", Message=r"\[.*") + _STAMP,
            ),
            claims=r"(?i)\bAccountID=|\bTransactionType=(?:WITHDRAW|CREATE_ACCOUNT)\b",
            key=_accounts,
            init=_Account,
            resume=_Account,
            step=_bank_step,
        ),
        Monitor(
            name="increasing_per_key",
            pattern=_fields(_TIME, _KEY, f"(?P<value>{_NUMBER})"),
            claims=_SOME_FIELDS,
            resume=lambda _key: None,
            step=_increasing_step,
        ),
        Monitor(
            name="alternating_per_key",
            pattern=_fields(_TIME, _KEY, f"(?P<value>{_NUMBER})"),
            claims=_SOME_FIELDS,
            resume=lambda _key: None,
            step=_alternating_step,
        ),
        Monitor(
            name="counts_per_node",
            pattern=(
                _fields(
                    "params", _TIME, _KEY, *(rf"(?P<{n}>\d{{1,18}})" for n in ("n1", "n2", "total"))
                ),
                _fields("finished", _TIME, _KEY),
                _fields(_TIME, _KEY, f"(?P<node>{_WORD})", f"(?P<value>{_NUMBER})"),
            ),
            init=lambda _key: _Counts(),
            resume=lambda _key: _Counts(),
            claims=_SOME_FIELDS,
            step=_counts_step,
            finish=_miscounted,
        ),
        Monitor(
            name="start_end_pairs",
            pattern=(
                _fields(_TIME, _KEY, f"(?P<event>{_WORD})", "(?P<edge>start|end)"),
                _fields(_TIME, _KEY, "finished"),
            ),
            init=lambda _key: {},
            resume=lambda _key: {_PAST: False},
            claims=_SOME_FIELDS,
            step=_pairs_step,
            finish=_unended,
        ),
    )
}
