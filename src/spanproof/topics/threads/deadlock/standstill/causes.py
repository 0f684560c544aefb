"""The kind of a root, and the member that shows it best.

Decides which of several roots comes first: a known mistake, then what holds up the most.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from spanproof.topics.threads.deadlock.advice import ADVICE, AFTER_DEATH
from spanproof.topics.threads.deadlock.standstill import (
    attach_facts,
    clues,
    library_facts,
    process_facts,
)
from spanproof.topics.threads.deadlock.standstill.links import PIPES, SHARED_LOCKS
from spanproof.topics.threads.deadlock.standstill.parties import Party
from spanproof.topics.threads.deadlock.standstill.past import Past
from spanproof.topics.threads.deadlock.standstill.roots import (
    CONSUMED,
    POOLS,
    Root,
    consumers,
    keepers,
)
from spanproof.vocabulary.standstill import Doing, Fact, LocalFact

EXPLANATIONS: Final = (
    process_facts.EXPLANATIONS | library_facts.EXPLANATIONS | attach_facts.EXPLANATIONS
)
MISTAKES: Final = frozenset(
    {
        *("blocked_loop", "unwoken_loop", "forked_lock", "orphaned_lock", "executor_cycle"),
        *("import_cycle", "pool_cycle", "lock_cycle", "lock_join_cycle", "join_cycle"),
        "self_deadlock",
        "signal_cycle",
        "task_done",
        *("unread_pipe", "unread_queue", "open_stdin", "pipe_cycle", "own_pool", "transaction"),
        "file_locked_twice",
    }
)
"""Kinds that are wrong whatever the program is for."""
UNANSWERED: Final = ("no_signal", "not_notified", "no_item")
_SUSPECTS: Final = frozenset({"helper_ended", "lost_wakeup", "stopped_loop"})
_INDIRECT_FACTS: Final = frozenset(
    {"peer_died", "queue_abandoned", LocalFact.CONSUMER_ENDED, LocalFact.OWN_PRODUCER}
)
_FAILURES: Final = (LocalFact.JOB_FAILED, LocalFact.TASK_FAILED, LocalFact.HELD_BY_GROUP)
_SIGNALS: Final = (
    *POOLS,
    *CONSUMED,
    Doing.EVENT,
    Doing.BARRIER,
    Doing.FUTURE,
    Doing.CHANNEL,
    Doing.WORK,
)
_LOCKS: Final = (Doing.LOCK, *SHARED_LOCKS)
_BY_DOING: Final = {
    Doing.FORKED_LOCK: "forked_lock",
    Doing.WAKEUP: "unwoken_loop",
    Doing.LOOP_JOB: "stopped_loop",
    Doing.LOCK: "orphaned_lock",
    Doing.PROCESS: "process",
    Doing.POOL_RESULT: "process_pool",
    Doing.CONNECTION: "pool_empty",
    Doing.SHARED_LOCK: "other_lock",
    Doing.FILE_LOCK: "other_lock",
    Doing.DATABASE: "transaction",
    Doing.OTHER_LOCK: "other_lock",
}
_IN_CYCLES: Final = {
    Doing.QUEUED_JOB: "executor_cycle",
    Doing.IMPORT: "import_cycle",
    Doing.DATABASE: "transaction",
} | dict.fromkeys(POOLS, "pool_cycle")


class Cause(NamedTuple):
    """`kind` is a key of `advice.ADVICE`."""

    kind: str
    lead: Party
    root: Root
    fact: Fact | None = None  # what led to it
    clue: Fact | None = None  # only without a fact
    abandoned: Doing | None = None  # the wait, if an exception has ended whoever should end it

    @property
    def advice(self) -> str:
        """What to do about it."""
        if self.kind == "blocked_loop" and self.lead.doing is Doing.RUNS and not self.fact:
            return "let this loop or computation yield: await sleep(0), or move it to a thread"
        if self.abandoned in AFTER_DEATH:
            return AFTER_DEATH[self.abandoned]
        if self.clue:
            return clues.EXPLANATIONS[self.clue.kind].advice
        return EXPLANATIONS[self.fact.kind].advice if self.fact else ADVICE[self.kind]

    @property
    def is_idle(self) -> bool:
        """Whether its lead does what a healthy program does all day."""
        lead = self.lead
        listens = (lead.doing, lead.object) == (Doing.SOCKET, "accept")
        rests = listens or lead.doing in (Doing.IDLE, Doing.LOOP, Doing.MOVES)
        return rests and self.kind not in (*MISTAKES, "lock_kept", "lock_held", "pool_empty")

    @property
    def is_parked(self) -> bool:
        """Whether its lead may be meant to wait until Ctrl-C: nobody else needs it to go on."""
        alone = all(party.doing is Doing.LOOP for party in self.root.victims)
        lead = self.lead
        return (
            alone
            and not (lead.daemon or self.fact)
            and not (lead.needs and lead.process.forked)
            and self.kind == "no_signal"
            and lead.doing in (Doing.EVENT, Doing.FUTURE)
        )

    @property
    def rank(self) -> tuple[object, ...]:
        """Less is told first."""
        lead, victims = self.lead, self.root.victims
        matters = any(not party.daemon for party in (lead, *victims))
        return (
            self.kind not in MISTAKES,
            self.fact is None,
            bool(self.fact and self.fact.kind in _INDIRECT_FACTS),
            self.is_idle,
            not matters,
            not any(party.place for party in (lead, *victims)),  # a library's own thread
            self.kind not in _SUSPECTS,
            bool(lead.needs) and lead.doing in process_facts.SIGNALS,  # others have to act first
            -len(victims),
            lead.process.forked,
            lead.doing is Doing.SLEEP,
            not lead.place,
        )


def cause_of(root: Root, past: Past) -> Cause:
    """`past`: of the process of its members."""
    own = {fact for party in root.members for fact in party.facts}
    suspects = {
        fact.kind: fact
        for fact in reversed(library_facts.list_suspects(root))
        if fact in own or fact.kind not in process_facts.EXPLANATIONS
    }
    cause = _classify(root, past)
    if cause.kind in MISTAKES:  # which has its own remedy, whatever path led there
        suspects.pop(LocalFact.HANDLES_ERROR, None)
    fact = next((suspects[kind] for kind in EXPLANATIONS if kind in suspects), None)
    if fact is None and cause.kind in (*UNANSWERED, "waiting"):
        return cause._replace(clue=clues.find_clue(cause.lead, past))
    return cause._replace(fact=fact, abandoned=_find_abandoned(cause, fact, past))


def _find_abandoned(cause: Cause, fact: Fact | None, past: Past) -> Doing | None:
    if fact is None:
        is_own_keeper = cause.kind == "task_done" and cause.root.cycle  # it handed its items on
        takers = {act.who for act in keepers(cause.lead, past)}
        has_died = any(is_own_keeper or end.who in takers for end in past.failed)
        return (
            cause.lead.doing if has_died and cause.kind in ("helper_ended", "task_done") else None
        )
    parties = (cause.lead, *cause.root.members, *cause.root.victims)
    doing = next((party.doing for party in parties if fact in party.facts), None)
    has_raised = fact.kind in _FAILURES or (
        fact.kind == "peer_died" and isinstance(fact, process_facts.FactOfError)
    )
    is_thread = fact.kind == LocalFact.THREAD_FAILED and cause.kind != "pool_empty"
    return doing if is_thread or (has_raised and doing in CONSUMED) else None


def _classify(root: Root, past: Past) -> Cause:
    first = min(root.members, key=lambda p: (p.doing is Doing.LOOP, not p.is_in_program))
    if root.cycle and (cause := _classify_pipes(root)):
        return cause
    if blocker := next((party for party in root.members if party.blocks_loop), None):
        return Cause("blocked_loop", blocker, root)
    if not root.cycle:
        kind = _kind_alone(first, root, past)
        writers = (party for party in root.victims if party.doing is Doing.PIPE_WRITE)
        return Cause(kind, next(writers) if kind == "slow_reader" else first, root)
    for doing, kind in _IN_CYCLES.items():
        if lead := next((party for party in root.members if party.doing is doing), None):
            return Cause(kind, lead, root)
    if any(party.doing is Doing.ACTOR for party in root.members):
        return Cause("signal_cycle", first, root)
    if all(party.doing is Doing.POOL_RESULT for party in root.members):
        return Cause("own_pool", first, root)
    locks = [party.doing in _LOCKS for party in root.members]
    if [party.doing for party in root.members] == [Doing.FILE_LOCK]:
        return Cause("file_locked_twice", first, root)
    if all(locks):
        return Cause("lock_cycle" if len(locks) > 1 else "self_deadlock", first, root)
    return Cause("lock_join_cycle" if any(locks) else _kind_without_locks(root), first, root)


def _kind_without_locks(root: Root) -> str:
    waits = [party.doing for party in root.members]
    if waits == [Doing.QUEUE_DONE]:  # it took the items itself, and nobody marked them as done
        return "task_done"
    return "signal_cycle" if set(waits).intersection(CONSUMED) else "join_cycle"


def _classify_pipes(root: Root) -> Cause | None:
    members = sorted(root.members, key=lambda p: (p.doing is Doing.PIPE_READ, not p.process.forked))
    lead = next((party for party in members if party.doing in PIPES), None)
    if lead is None:
        return None
    if lead.doing is Doing.PIPE_WRITE:
        return Cause("unread_queue" if lead.object == "queue" else "unread_pipe", lead, root)
    if any(party.doing in _LOCKS for party in members):
        return None
    return Cause("open_stdin" if lead.own_stream == "stdin" else "pipe_cycle", lead, root)


def _kind_alone(party: Party, root: Root, past: Past) -> str:
    behind = {victim.doing for victim in root.victims}
    if party.doing is Doing.LOCK and (not party.on or past.is_signal(party.object)):
        return "no_signal"
    if party.doing in _BY_DOING:
        return _BY_DOING[party.doing]
    if party.doing is Doing.PIPE_WRITE and behind & {Doing.PROCESS, Doing.JOIN}:
        return "unread_pipe"
    blocked = {victim.doing for victim in root.victims if party in victim.blockers}
    if Doing.DATABASE in blocked:
        return "transaction"
    if blocked.intersection(SHARED_LOCKS):
        return "lock_held"
    if party.doing in _SIGNALS:
        kind = _kind_of_signal(party, past)
        return "exit" if Doing.EXIT in behind and kind in ("no_signal", "no_item") else kind
    if any(victim.doing is Doing.LOCK and party.name in victim.on for victim in root.victims):
        return "lock_kept" if party.doing is Doing.MOVES or party.polls else "lock_held"
    if Doing.PIPE_WRITE in blocked and party.process.has_stacks and party.doing is not Doing.SOCKET:
        return "slow_reader"
    if not party.process.has_stacks:
        return "unrecorded"
    if behind & set(POOLS):
        return "pool_empty"
    if party.doing is Doing.SOCKET:
        return "socket"
    return "exit" if Doing.EXIT in behind else "waiting"


def _kind_of_signal(party: Party, past: Past) -> str:
    if party.doing is Doing.QUEUE_DONE and (party.is_drained or consumers(party)):
        return "task_done"
    gone = [past.ended[act.who] for act in keepers(party, past) if act.who in past.ended]
    if gone and party.doing is not Doing.CONDITION:
        return "helper_ended" if party.doing in CONSUMED else "pool_empty"
    if past.failed and not party.process.root_pid:  # such a recording has no facts
        return "helper_ended"
    if party.doing is Doing.CONDITION and party.library_call:
        return "library_wait"
    if party.process.attached:
        return "no_signal"
    if party.doing is Doing.CONDITION and past.was_early(party):
        return "lost_wakeup"
    if party.doing in (Doing.ITEM, Doing.WORK):
        return "no_item"
    return "not_notified" if party.doing is Doing.CONDITION else "no_signal"
