"""A standstill in words, and the evidence to check them by hand."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from spanproof.findings.lists import few
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.deaths import Raised
from spanproof.topics.threads.deadlock.names import Evidence, verb
from spanproof.topics.threads.deadlock.standstill import clues
from spanproof.topics.threads.deadlock.standstill.causes import EXPLANATIONS, UNANSWERED, Cause
from spanproof.topics.threads.deadlock.standstill.earlier import (
    Line,
    describe_end,
    find_error,
    tell_earlier,
)
from spanproof.topics.threads.deadlock.standstill.links import PIPES
from spanproof.topics.threads.deadlock.standstill.parties import Party, Standstill
from spanproof.topics.threads.deadlock.standstill.process_facts import at, find_raised
from spanproof.topics.threads.deadlock.standstill.roots import Pasts, ahead_of, keepers
from spanproof.vocabulary.standstill import Doing, EndsBy, Fact

_LINES_MOST: Final = 8  # of other parties
_CALLERS_MOST: Final = 3
_ERRORS_MOST: Final = 3
_SENDS: Final = ("MemorySendChannel.send", "MemoryObjectSendStream.send")
_PARTIES_MOST: Final = 100  # in the evidence

# The verb, and what follows it. {what} is the object, {who} those that the wait names.
_SAID: Final = {
    Doing.MOVES: ("run", ""),
    Doing.RUNS: ("run", "without a recorded operation"),
    Doing.CALL: ("wait", "in {what}()"),
    Doing.SLEEP: ("sleep", ""),
    Doing.SOCKET: ("wait", "on a socket"),
    Doing.PIPE_READ: ("wait", "to read from a pipe"),
    Doing.PIPE_WRITE: ("wait", "to write to a full pipe"),
    Doing.PROCESS: ("wait", "for child process {what} to end"),
    Doing.IMPORT: ("wait", "for {who} to finish importing {what}"),
    Doing.LOCK: ("wait", "for lock {what}"),
    Doing.OTHER_LOCK: ("wait", "for a lock of {what}"),
    Doing.SHARED_LOCK: ("wait", "for lock {what}"),
    Doing.FILE_LOCK: ("wait", "for a lock on {what}"),
    Doing.DATABASE: ("wait", "for SQLite database {what}"),
    Doing.NOTIFY: ("wait", "for a waiter of {what} to wake up"),
    Doing.UNSEEN: ("run", "unobserved"),
    Doing.EXIT: ("wait", "at exit for {who} to end"),
    Doing.WORK: ("wait", "for an item from a queue"),
    Doing.POOL_RESULT: ("wait", "for a result from a {what} pool"),
    Doing.FORKED_LOCK: ("wait", "for lock {what}"),
    Doing.JOIN: ("wait", "for {who} to end"),
    Doing.JOB: ("wait", "for the result of {what}() from {who}"),
    Doing.QUEUED_JOB: ("wait", "for the result of {what}()"),
    Doing.LOOP_JOB: ("wait", "for the result of coroutine {what}()"),
    Doing.CONNECTION: ("wait", "for a connection from {what}"),
    Doing.FUTURE: ("wait", "for a future"),
    Doing.EVENT: ("wait", "for event {what}"),
    Doing.CONDITION: ("wait", "on condition {what}"),
    Doing.SEMAPHORE: ("wait", "for semaphore {what}"),
    Doing.BARRIER: ("wait", "at barrier {what}"),
    Doing.ITEM: ("wait", "for an item from a queue"),
    Doing.ROOM: ("wait", "to put an item into a full queue"),
    Doing.QUEUE_DONE: ("wait", "for all items of a queue to be marked as done"),
    Doing.CHANNEL: ("wait", "on a channel"),
    Doing.ACTOR: ("wait", "for a reply from actor {what}"),
    Doing.IDLE: ("wait", "for work"),
    Doing.LOOP: ("run", "an event loop"),
    Doing.WAKEUP: ("wait", "for an event loop that was never woken up"),
}
_NAMED: Final = {  # if the wait has an object
    Doing.SOCKET: "on a socket in {what}()",
    Doing.CHANNEL: "on channel {what}",
    Doing.PIPE_READ: "to read from a pipe, {what},",
    Doing.PIPE_WRITE: "to write to a full pipe, {what},",
}


def headline(cause: Cause, *, certain: bool) -> str:
    """What its lead is at, and whom that holds up."""
    lead, anchor = cause.lead, _find_anchor(cause)
    if summary := _summary(cause):
        return summary
    victims = [
        p.label
        for p in cause.root.victims
        if _is_told(p) and p.doing is not Doing.IDLE and p not in (anchor, lead)
    ]
    said = f"{lead.label} {_doing([lead])}"
    if lead.blocks_loop:
        said = f"{lead.label} blocks its event loop: it {_doing([lead])}"
    if cause.fact and lead.doing is Doing.IDLE:
        said = f"{anchor.label} {_doing([anchor])}"
    elif anchor is not lead:
        said = f"{anchor.label} {_doing([anchor])}, while {said}"
    if cause.kind == "task_done" and not cause.root.cycle:
        said += ", but the queue is empty"
    if fact := cause.fact or cause.clue:
        return f"{said}: {_describe_fact(fact)}"
    if certain and cause.root.stuck and cause.kind in UNANSWERED:
        said += ", and nothing is left that could end the wait"
    return said + (f"; this blocks {few(victims)}" if victims else "")


def _find_anchor(cause: Cause) -> Party:
    """Return the party that a message begins with, so that its first place is the user's."""
    lead, root = cause.lead, cause.root
    near = [lead, *root.members, *root.victims]
    if (root.cycle or cause.kind == "slow_reader") and lead.doing in PIPES:  # name both sides
        near.sort(key=lambda party: (party.process is lead.process, not party.needs))
    elif cause.kind in ("transaction", "lock_held") and not root.cycle:
        near[:0] = (party for party in root.victims if lead in party.blockers)
    placed = [party for party in near if party.place and (party is lead or _is_told(party))]
    return min(placed, key=lambda party: not party.is_in_program, default=lead)


def _describe_fact(fact: Fact) -> str:
    explanation = EXPLANATIONS.get(fact.kind) or clues.EXPLANATIONS[fact.kind]
    return explanation.sentence.format(**fact._asdict(), at=at(fact.place))


def _describe_other(fact: Fact, lead: Party) -> str:
    """A fact that names nobody would be read as one about the lead."""
    is_clear = fact.who or not fact.concerns or fact in lead.facts
    return ("" if is_clear else f"{few(list(fact.concerns))}: ") + _describe_fact(fact)


def _summary(cause: Cause) -> str:
    """The first line of a cycle, whose members each get a line of their own; else empty."""
    members = [party.label for party in cause.root.members if _is_told(party)]
    if cause.kind == "executor_cycle":
        return f"all workers of an executor are blocked, so {cause.lead.object}() cannot start"
    if (
        cause.root.cycle
        and len(members) > 1
        and not (cause.lead.blocks_loop or cause.lead.doing in PIPES)
    ):
        places = dict.fromkeys(
            base(p.place) for p in cause.root.members if p.is_in_program and _is_told(p)
        )
        return f"{few(members)} wait for each other" + (
            f" at {few(list(places))}" if places else ""
        )
    return ""


def details(cause: Cause, pasts: Pasts) -> Iterator[str]:
    """Why, what the others are at, and for how long."""
    lead, root = cause.lead, cause.root
    groups = _group_others(cause, pasts)
    waits = [
        f"{few([p.label for p in g])} {_doing(g)}" for g in list(groups.values())[:_LINES_MOST]
    ]
    if _summary(cause) and waits:
        yield waits.pop(0)
    if callers := _callers(lead):
        yield f"called from {', '.join(callers)}"
    yield from (line.text for line in _list_reasons(cause, pasts))
    yield from waits
    if unseen := [p.label for p in (*root.members, *root.victims) if not p.process.has_stacks]:
        yield f"no stacks were recorded of {few(unseen)}"
    if n_more := sum(map(len, list(groups.values())[_LINES_MOST:])):
        yield f"{n_more:,} more threads and tasks; a JSON report has the stacks of {_PARTIES_MOST}"
    yield _lasted(lead.process)


def _group_others(cause: Cause, pasts: Pasts) -> dict[str, list[Party]]:
    """Return the parties whose waits the headline does not describe, by what they are at."""
    lead = cause.lead
    groups: dict[str, list[Party]] = {}
    named = () if _summary(cause) else (lead, _find_anchor(cause))
    for party in _everybody(cause, pasts):
        if _is_told(party) and party not in named and (party is lead or not _is_helper(party)):
            groups.setdefault(_doing([party]), []).append(party)
    return groups


def list_raised(cause: Cause, pasts: Pasts) -> set[Raised]:
    """Return the exceptions that the headline and the details name."""
    named = {line.raised for line in _list_reasons(cause, pasts) if line.raised}
    if fact := _find_fact_of_headline(cause):
        named.add(find_raised(fact))
    return named


def _find_fact_of_headline(cause: Cause) -> Fact | None:
    return None if _summary(cause) else cause.fact


def _list_reasons(cause: Cause, pasts: Pasts) -> list[Line]:
    """Return the lines that say what happened before the wait."""
    root = cause.root
    held_up = (party for party in (cause.lead, *root.members, *root.victims) if not party.behind)
    near = list({(p.process, p.doing, p.object): p for p in held_up}.values())[:_LINES_MOST]
    whys = _drop_repeats(
        line for party in near for line in tell_earlier(party, pasts[party.process])
    )
    others = _drop_repeats(_tell_other_facts(cause, pasts))
    return [*whys[:_LINES_MOST], *_tell_ends(cause, near, pasts), *others[:_ERRORS_MOST]]


def _drop_repeats(lines: Iterable[Line]) -> list[Line]:
    return list({line.text: line for line in lines}.values())


def _tell_ends(cause: Cause, near: Iterable[Party], pasts: Pasts) -> Iterator[Line]:
    """Say which threads and tasks have ended, unless another line does."""
    lead, past = cause.lead, pasts[cause.lead.process]
    told = {act.who for party in near for act in keepers(party, pasts[party.process])}
    told |= {fact.who for fact in lead.process.facts if fact.kind not in clues.EXPLANATIONS}
    failed = [end for end in past.failed if end.who not in told]
    for end in failed[-_ERRORS_MOST:]:
        yield Line(f"{end.who} {describe_end(end)}", find_error(end))
    if cause.kind in UNANSWERED and not (cause.fact or lead.needs):
        ends = [end for end in past.ended.values() if not end.has_failed]
        for end in [end for end in ends if end.who not in lead.process.parties][-_ERRORS_MOST:]:
            yield Line(f"{end.who} has already {describe_end(end)}", find_error(end))


def _tell_other_facts(cause: Cause, pasts: Pasts) -> Iterator[Line]:
    facts = [fact for process in pasts for fact in process.facts if fact.kind in EXPLANATIONS]
    shown = _find_fact_of_headline(cause)
    for fact in facts:
        if not shown or (fact.who, fact.detail) != (shown.who, shown.detail):
            yield Line(_describe_other(fact, cause.lead), find_raised(fact))


def _everybody(cause: Cause, pasts: Pasts) -> list[Party]:
    """The lead, the other members, those behind them, the rest."""
    others = (party for process in pasts for party in process.parties.values())
    return list(dict.fromkeys((cause.lead, *cause.root.members, *cause.root.victims, *others)))


def evidence(cause: Cause, pasts: Pasts) -> Evidence:
    """As that of any deadlock, with a row for every party, and its stack."""
    root, process = cause.root, cause.lead.process
    members = list(dict.fromkeys((cause.lead, *root.members)))
    parties = _everybody(cause, pasts)
    return {
        "kind": cause.kind,
        **({"fact": str(cause.fact.kind)} if cause.fact else {}),
        "members": [party.name for party in members],
        "victims": [party.name for party in root.victims if party is not cause.lead],
        "waits": [_told(party, pasts) for party in parties[:_PARTIES_MOST]],
        "standstill": {
            "since_time_ns": process.since_ns,
            "still_ms": process.still_ms,
            "whole": process.whole,
            "interrupted": process.interrupted,
            "threads_and_tasks": len(parties),
        },
    }


def _told(party: Party, pasts: Pasts) -> Evidence:
    ahead = (other.name for other in ahead_of(party, pasts))
    held_by = dict.fromkeys((*ahead, *(() if party.behind else party.on)))  # also who is gone
    return {
        "thread": party.name,
        "pid": party.process.pid,
        "how": party.doing.value,
        "waits_for": party.object,
        "held_by": list(held_by)[:_PARTIES_MOST],
        "ends_by": party.ends_by.value,
        "loop_blocked": bool(party.behind),
        "since_place": party.place,
        "function": party.function,
        "stack": party.stack.splitlines(),
    }


def _is_told(party: Party) -> bool:
    """A thread that runs an event loop is spoken of by its tasks."""
    return party.doing is not Doing.LOOP


def _is_helper(party: Party) -> bool:
    """Whether it is an idle thread or process that a library has started for its own use."""
    return (
        party.doing is Doing.IDLE
        and "worker\n" not in party.stack
        and (not party.process.has_stacks or "multiprocessing" in party.stack or bool(party.needs))
    )


def _list_awaited(party: Party) -> str:
    """Return the names of those that it waits for, or "" if they are unknown."""
    names = [_name(party, name) for name in party.on]
    return few(names, "or" if party.ends_by is EndsBy.ANY else "and") if names else ""


def _doing(group: Sequence[Party]) -> str:
    """Of parties that are at the same thing."""
    party = group[0]
    if party.behind:
        return f"{verb(group, 'wait')} for the blocked event loop{_where(party)}"
    unknown = "a task" if party.is_task and not party.blocks_loop else "a thread"
    who = _list_awaited(party) or unknown
    action, rest, what = _choose_words(party)
    said = " ".join(filter(None, (verb(group, action), rest.format(what=what, who=who))))
    if party.ends_by is EndsBy.TIME and party.doing is not Doing.SLEEP:
        said += " with a time-out"
    return (said + _where(party)).rstrip(",") + _whose(party, who)


def _choose_words(party: Party) -> tuple[str, str, str]:
    """Return the verb for its wait, the template of what follows that, and its {what}."""
    action, rest = _SAID[party.doing]
    if party.polls and party.doing is Doing.SLEEP:
        action, rest = "poll", ""
    what = party.object or ("process" if party.doing is Doing.POOL_RESULT else "")
    if what:
        rest = _NAMED.get(party.doing, rest)
    if party.doing is Doing.UNSEEN and any(fact.kind == "stopped" for fact in party.facts):
        action, rest = "pause", ""
    elif (party.doing, what) == (Doing.PIPE_WRITE, "queue"):
        rest = "to write to a full pipe, that of a queue,"
    elif party.doing is Doing.CONDITION and party.library_call:
        rest, what = "on a condition in {what}()", party.library_call
    elif party.doing is Doing.CHANNEL and any(name in party.stack for name in _SENDS):
        rest = f"to send {rest}"
    elif party.doing is Doing.JOIN:
        rest = _choose_words_of_join(party.stack, rest)
    return action, rest, what


def _choose_words_of_join(stack: str, usual: str) -> str:
    """Return the template for a join, which the standard library may make for its own ends."""
    if "Queue._finalize_join" in stack:
        return "at exit until its queue is read"
    if " in _python_exit" in stack:
        return f"at exit {usual}"
    if "ThreadPoolExecutor.shutdown" in stack:
        return "in the executor's shutdown for the job of {who}"
    return usual


def _name(party: Party, name: str) -> str:
    """Name another thread or task of its process."""
    other = party.process.parties.get(name)
    return f"task {name}" if other and other.is_task else name


def _where(party: Party) -> str:
    """The program's line; else the innermost frame."""
    if party.place:
        function = party.function and f" in {party.function.replace('.<locals>', '')}"
        return f" at {base(party.place)}{function}"
    told = (
        party.stack and party.doing not in (Doing.IDLE, Doing.EXIT, Doing.JOIN) and not party.needs
    )
    return f" at {base(party.stack.splitlines()[0])}" if told else ""


def _whose(party: Party, who: str) -> str:
    """Who would have to act."""
    if party.doing is Doing.FORKED_LOCK:
        return f", which {who} held when the process forked{at(party.held_at, ' (taken at {})')}"
    if party.doing in (Doing.LOCK, Doing.SEMAPHORE) and party.on and party.process.attached:
        inside = (
            "it is" if party.on == (party.name,) else f"{who} {'are' if party.on[1:] else 'is'}"
        )
        return f", and {inside} inside a block that appears to hold it{at(party.held_at, ' ({})')}"
    if party.doing is Doing.LOCK and party.on:
        holder = "it" if party.on == (party.name,) else who
        return f", which {holder} {at(party.held_at, 'took at {}') or verb(party.on, 'hold')}"
    if party.doing is Doing.QUEUED_JOB:
        return ", but that job is still queued"
    if party.doing is Doing.LOOP_JOB:
        return (
            f", which the event loop of {who} has to run"
            if party.on
            else ", whose event loop is not running"
        )
    return party.clause


def _callers(party: Party) -> list[str]:
    """The frames outside its line whose files lie beside or below that one's."""
    folder = party.place.removesuffix(base(party.place))
    lines = party.stack.splitlines()
    own = next((i for i, line in enumerate(lines) if line.startswith(f"{party.place} in ")), None)
    outer = lines[own + 1 :] if own is not None and folder else []
    found = (
        base(line) for line in outer if line.startswith(folder) and "site-packages" not in line
    )
    return [line.replace(".<locals>", "") for line in found][:_CALLERS_MOST]


def _lasted(process: Standstill) -> str:
    if process.interrupted and not process.whole and not process.still_ms:
        return f"the program was still working when {process.interrupted} ended it"
    is_all = process.whole or process.attached
    what = "no progress" if is_all else "the rest kept running, but these made no progress"
    until = f" before {process.interrupted}" if process.interrupted else " when this was recorded"
    return f"{what} for {process.still_ms / 1000:,.1f} s{until}"
