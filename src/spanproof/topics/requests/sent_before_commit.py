"""Sent before the commit: a task, a message or a cache change leaves ahead of the rows it is about.

    POST /invoices   ━━━━━━━━━━━━━━━━━
      BEGIN           ━
      INSERT           ━━
      send mail           ━━━             a worker can look for the row from here on
      COMMIT                   ━━

A send is taken to be about the last write before it, or about a save that an ORM writes later.
Only transactions that commit count: that of a test is rolled back, and a message before a rollback
may well report the failure.
The key is the service, what is sent, and the function that sends it. A task or a message is a
finding of its own. Cache commands are one finding if they share a transaction or a line, since one
hook after the commit takes them all. Each key and route keeps its identity, as a series.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache, partial
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask, is_among
from spanproof.calls.cache_commands import Action, Command, may_change, read_command, split_words
from spanproof.calls.forests import find_tops
from spanproof.calls.inferred_transactions import add_delayed_saves, infer_transactions
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.statements import is_write
from spanproof.calls.transactions import (
    Act,
    Transaction,
    find_control,
    list_transactions,
    name_table,
)
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import plural
from spanproof.findings.frames import label_place
from spanproof.findings.harm import Impact
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.rules.searches import Rule
from spanproof.rules.tallies import (
    Example,
    Tally,
    Total,
    describe_outgoing,
    describe_with_template,
    join_routes,
    join_series,
    number_operations,
    tally,
    unite_totals,
)
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import join_route_names, name_place
from spanproof.vocabulary.instrumentations import Role
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS, Thresholds

_TASK_QUEUES: Final = ("celery", "dramatiq", "sidekiq", "bullmq")
_RISKS: Final = {
    "task": "A worker can start before the commit and miss the write; after a rollback, the task "
    "still runs.",
    "message": "A consumer can get it before the commit and miss the write; a rollback does not "
    "take it back.",
    "cache_delete": "Until the commit, another request can read the old rows and cache them again.",
    "cache_store": "Other requests get the new value before the commit, and also after a rollback.",
}


class _Case(NamedTuple):
    """Three rows, the time of the commit, and the revision (report/revisions.py)."""

    send: int
    write: int
    commit: int
    commit_ns: int
    revision: int


def tally_early_sends(part: Recording) -> Tally:
    """By service, key, function and route. A case is a send."""
    requests, attributes = part.requests, part.requests.attributes
    if not (cases := list(_list_cases(requests))):
        return {}
    sends, _writes, commits, commit_ns, revisions = np.array(cases, np.int64).T.copy()
    sends = sends.astype(np.int32)
    group = number_keys(
        number_operations(requests, sends),
        requests.masked_name.codes[sends],
        attributes.sender.function.codes[sends],
    )
    early_ns = commit_ns - requests.start[sends]
    describe = cache(lambda nth: _describe_case(requests, cases[nth]))
    totals = tally(requests, sends, (group,), describe, sizes=(early_ns,), revisions=revisions)
    firsts = Groups.by(np.arange(sends.size), group).first.tolist()
    examples = {int(group[nth]): describe(nth) for nth in firsts}
    partners = _find_partners(examples, zip(commits.tolist(), group.tolist(), strict=True))
    return {
        name: total._replace(partners=frozenset(partners[name])) for name, total in totals.items()
    }


def _find_partners(
    examples: Mapping[int, Example], cases: Iterable[tuple[int, int]]
) -> dict[tuple[str, ...], set[str]]:
    """Return, by the name of a total, the keys of the cache commands in one transaction with it.

    A case is given by the row of its commit, and by the number of its example.
    """
    by_commit: dict[int, set[int]] = defaultdict(set)
    for commit, number in cases:
        if _changes_cache(examples[number]):
            by_commit[commit].add(number)
    partners: dict[tuple[str, ...], set[str]] = defaultdict(set)
    for numbers in set(map(frozenset, by_commit.values())):
        together = [examples[number] for number in numbers]
        for one in together:  # each names the least of its harm, which is enough to connect all
            alike = (other.key for other in together if _is_hidden(other) == _is_hidden(one))
            partners[one.name].add(repr(min(alike)))
    return partners


def _changes_cache(example: Example) -> bool:
    return str(example.facts["sent"]).startswith("cache")


def _is_hidden(example: Example) -> bool:
    """Such a command is minor, and must not make a serious finding new to a baseline."""
    return bool(example.facts["is_key_hidden"])


def _list_cases(requests: Requests) -> Iterator[_Case]:
    attributes = requests.attributes
    is_cache = attributes.is_cache & requests.is_call
    is_message = requests.of_kind(SpanKind.PRODUCER) | (attributes.sends_message & requests.is_call)
    rows = rows_where((is_cache | is_message) & requests.ordinary & (requests.local_parent >= 0))
    if not rows.size or not (rows := rows[_have_commits(requests, rows, is_cache)]).size:
        return
    if not (rows := rows[_leave_at_once(requests, rows, is_message)]).size:
        return
    inferred = infer_transactions(requests, rows)
    taken = {row for one in inferred for row in one.writes}
    recorded = (one for one in list_transactions(requests, rows) if taken.isdisjoint(one.writes))
    add_delayed_saves(requests, transactions := [*recorded, *inferred])
    by_entry: dict[int, list[Transaction]] = {}
    for one in transactions:
        if one.writes:
            by_entry.setdefault(int(requests.entry[one.steps[0][0]]), []).append(one)
    groups = requests.by_start(Groups.by(rows, requests.entry[rows]))
    for nth, entry in enumerate(requests.entry[groups.first].tolist()):
        if entry in by_entry and _run_in_turn(requests, by_entry[entry]):
            yield from _search_request(requests, groups.members(nth), by_entry[entry], is_message)


def _have_commits(requests: Requests, rows: Int32, is_cache: Mask) -> Mask:
    """Which of these spans are in a request that commits after the first that may count."""
    attributes = requests.attributes
    text = attributes.statement.take(rows).otherwise(attributes.db_operation.take(rows))
    sends = rows[~is_cache[rows] | text.matches(may_change)]
    first = np.full(len(requests), np.iinfo(np.int64).max)
    np.minimum.at(first, requests.entry[sends], requests.start[sends])
    is_later = requests.start > first[requests.entry]
    calls = rows_where(is_later & attributes.is_database & ~is_cache)
    commits = calls[is_among(find_control(requests, calls), (Act.COMMIT, Act.RELEASE))]
    if (spellings := attributes.spellings).has_any:  # those of an ORM, and events
        spans, times = spellings.find_events(Role.COMMIT)
        of_orm = rows_where(is_later & spellings.are(Role.COMMIT))
        commits = np.concatenate([commits, of_orm, spans[times > first[requests.entry[spans]]]])
    return mask_of(requests.entry[commits], len(requests))[requests.entry[rows]]


def _leave_at_once(requests: Requests, rows: Int32, is_message: Mask) -> Mask:
    """Without failures, the steps of a send, tasks that run in their send, and queues in tables."""
    attributes, parent = requests.attributes, requests.local_parent
    top = find_tops(np.where(is_message, np.int32(-1), parent))[0]
    sender = top[requests.parent]  # the nearest send above each span, if there is one
    is_inside = (requests.parent >= 0) & is_message[sender]
    is_inside &= (requests.start < requests.end[sender]) & (
        (parent >= 0) | (requests.process == requests.process[sender])
    )
    inner = rows_where(is_inside)
    is_eager = requests.of_kind(SpanKind.CONSUMER)[inner]
    is_eager &= requests.end[inner] <= requests.end[sender[inner]]
    stays = is_eager | attributes.statement.take(inner).matches(_writes_row)
    return ~(is_inside | attributes.failed | mask_of(sender[inner[stays]], len(requests)))[rows]


def _writes_row(statement: str) -> bool:
    """EXEC also ends a transaction of Redis."""
    return is_write(statement) and statement.strip().upper() != "EXEC"


def _run_in_turn(requests: Requests, transactions: list[Transaction]) -> bool:
    """If they overlap, as in several threads, the spans do not show which one a send is about."""
    whole = (one for one in transactions if min(one.begin, one.end) >= 0)
    times = sorted((requests.start[one.begin], one.end_ns) for one in whole)
    overlap = any(later[0] < earlier[1] for earlier, later in pairwise(times))
    return not overlap and not any(one.is_mixed for one in transactions)


def _search_request(
    requests: Requests, rows: Int32, transactions: list[Transaction], is_message: Mask
) -> Iterator[_Case]:
    """`rows` are its messages and cache commands, ordered by start."""
    start = requests.start
    owners = {row: one for one in transactions for row in (*one.writes, *one.saves)}
    writes = sorted(owners, key=lambda row: (start[row], requests.tiebreak[row]))
    starts, use = start[writes].tolist(), None
    for row in rows.tolist():
        if not (n_before := bisect_left(starts, start[row])):
            continue
        own = owners[write := writes[n_before - 1]]
        if own.begin < 0 or not own.commits or own.end_ns <= start[row]:
            continue
        if requests.end[write] > start[row] + MS:  # another thread sends, while this one waits
            continue
        if not is_message[row]:
            use = use or _CacheUse(requests, rows[~is_message[rows]])
            if not use.is_early(row, own):
                continue
        yield _Case(row, write, own.end, own.end_ns, own.find_revision(int(start[write])))


class _CacheUse:
    """The cache commands of one request."""

    def __init__(self, requests: Requests, rows: Int32) -> None:
        self._requests = requests
        self._commands = {row: _read_command(requests, row) for row in rows.tolist()}
        self._starts: dict[tuple[Action, str], list[int]] = {}
        self._written: dict[int, dict[str, int]] = {}
        for row, command in self._commands.items():
            self._starts.setdefault(command[:2], []).append(int(requests.start[row]))

    def is_early(self, row: int, transaction: Transaction) -> bool:
        """Whether this command should have waited for the commit."""
        action, key, words = self._commands[row]
        now, commit = int(self._requests.start[row]), transaction.end_ns
        if action not in (Action.STORE, Action.DELETE):
            return action is Action.PUBLISH
        read, claimed, stored, deleted = (
            self._starts.get((one, key), [now])
            for one in (Action.READ, Action.CLAIM, Action.STORE, Action.DELETE)
        )
        if max(stored[-1], deleted[-1]) >= commit:  # the request corrects it after the commit
            return False
        if claimed[0] < now:  # a lock or a counter
            return False
        if action is Action.DELETE:
            return True
        # After a read, it fills the cache. Without a table's name, it may store anything.
        written = self._list_written(transaction)
        return read[0] >= now and any(written.get(word, now) < now for word in words)

    def _list_written(self, transaction: Transaction) -> dict[str, int]:
        """The last word of each table's name, with the start of its first write."""
        if transaction.begin not in self._written:
            self._written[transaction.begin] = {
                word: int(self._requests.start[row])
                for row in reversed(transaction.writes)
                for word in split_words(name_table(self._requests, row).rpartition("_")[2])
            }
        return self._written[transaction.begin]


def _read_command(requests: Requests, row: int) -> Command:
    attributes = requests.attributes
    return read_command(attributes.statement.at(row) or attributes.db_operation.at(row))


def _describe_case(requests: Requests, case: _Case) -> Example:
    attributes, send = requests.attributes, Operation(requests, case.send)
    command, library = _read_command(requests, case.send), send.find_library(_TASK_QUEUES)
    sent = {Action.DELETE: "cache_delete", Action.STORE: "cache_store"}.get(command.action)
    facts = {
        "sent": sent or ("task" if library else "message"),
        "library": library,
        "orm": attributes.orm.at(case.write)
        or Operation(requests, case.write).find_library(("sqlalchemy",))
        or Operation(requests, send.entry).find_library(("django",)),
        "write": Operation(requests, case.write).label,
        "written_at": str(attributes.read_source(case.write) or ""),
        "is_key_hidden": bool(sent) and not command.words,
    }
    if _shows_spring(requests, send.entry):
        facts["framework"] = "spring"
    example = describe_outgoing(send, [case.write, case.send, case.commit], facts)
    transport = rows_where((requests.caller == case.send) & requests.is_call)
    return example._replace(
        key=(*example.key, attributes.sender.function.at(case.send)),
        culprit=2,
        roles=("", "writes", "too early", "commits"),
        operations=example.operations | {Operation(requests, row).in_route for row in transport},
    )


def _shows_spring(requests: Requests, entry: int) -> bool:
    scopes = requests.attributes.library.take(rows_where(requests.entry == entry))
    return bool(scopes.matches(lambda scope: ".spring" in scope).any())


def _advise(sent: str, orm: str, library: str, framework: str) -> str:
    act = "change the cache" if sent.startswith("cache") else "send it"
    if orm == "django":
        celery = ", or delay_on_commit(…) in place of delay(…)" * (library == "celery")
        return f"{act} after the commit: transaction.on_commit(lambda: …){celery}"
    if orm == "sqlalchemy":
        return f"{act} after session.commit(), or after the `with` block that commits"
    if framework == "spring":
        hooks = "a @TransactionalEventListener, or in TransactionSynchronization.afterCommit"
        return f"{act} after the commit: in {hooks}"
    return f"{act} after the transaction has committed"


def _describe(total: Total, more: str = "") -> Finding:
    facts, n = total.worst.facts, total.n_cases
    sent, written_at = facts["sent"], facts["written_at"]
    act = "changes the cache" if sent.startswith("cache") else f"sends a {sent}"
    times = f" ({n:,} times)" * (n > 1)
    details = [
        f"Not yet committed: {facts['write']}" + f" at {written_at}" * bool(written_at),
        _RISKS[sent],
    ]
    if facts["is_key_hidden"]:
        details.append("The key is not recorded, so it may be a session or a limit instead.")
    frames = label_place(total.source, f"{act} before the commit")
    return total.finding(
        CODES,
        "pattern.sent_before_commit",
        f"{name_place(total)} {act} before its transaction commits{times}: {facts['call']}{more}",
        {"sends": n},
        details=tuple(details),
        advice=_advise(sent, facts["orm"], facts["library"], facts.get("framework", "")),
        frames=frames and (*frames, *label_place(written_at, "this write is not yet committed")),
        impact=Impact(Harm.MINOR if facts["is_key_hidden"] else None),
    )


def list_early_sends(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    for totals in _join_cache_commands(found["sends"].values()):
        if len({total.worst.key for total in totals}) > 1:
            yield _describe_commands(totals)
        else:
            yield from join_routes({total.worst.name: total for total in totals}, _describe)


def _join_cache_commands(totals: Iterable[Total]) -> list[list[Total]]:
    """Return the totals of each finding. Tasks and messages come first, since they do more harm."""
    joined: list[tuple[set[object], list[Total]]] = []
    for total in sorted(totals, key=lambda total: total.worst.name):
        worst, own = total.worst, [total]
        links: set[object] = {repr(worst.key), *total.partners}
        if _changes_cache(worst) and worst.source:
            links.add((worst.key[0], worst.source, _is_hidden(worst)))
        for linked in [one for one in joined if not links.isdisjoint(one[0])]:
            joined.remove(linked)
            links, own = links | linked[0], linked[1] + own
        joined.append((links, own))
    return sorted((own for _links, own in joined), key=lambda own: _changes_cache(own[0].worst))


def _describe_commands(totals: list[Total]) -> Finding:
    """The lead is chosen by its name, so that another run has the same identity."""
    lead, *others = totals = sorted(totals, key=lambda total: total.worst.name)
    whole = unite_totals(totals)._replace(worst=lead.worst, rank=lead.rank)
    n_more = len({total.worst.key for total in totals}) - 1
    describe = partial(_describe, more=f" (and {plural(n_more, 'more command')})")
    finding = describe_with_template(describe, whole, lead.worst.key)
    by_line: dict[SourceLine | None, dict[str, None]] = defaultdict(dict)
    for total in (total for total in others if total.worst.key != lead.worst.key):
        by_line[total.source][total.worst.facts["call"]] = None
    details = [
        f"Also before the commit: {', '.join(calls)}" + (f" at {line}" if line else "")
        for line, calls in by_line.items()
    ]
    if routes := sorted({total.worst.route for total in others} - {lead.worst.route}):
        details.append(f"It also occurs in {join_route_names(routes)}.")
    frames = (frame for line in by_line for frame in label_place(line, "changes the cache too"))
    finding = replace(finding, frames=finding.frames and (*finding.frames, *frames))
    return join_series(finding, [*map(_describe, totals)], *details)


RULE: Final = Rule({"sends": tally_early_sends}, list_early_sends)
