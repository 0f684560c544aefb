"""Explains the facts and connection pools that were recorded within one process."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.names import verb
from spanproof.topics.threads.deadlock.standstill.parties import Explanation, Party
from spanproof.topics.threads.deadlock.standstill.roots import Root
from spanproof.vocabulary.standstill import Doing, Fact, LocalFact

_PLACES_MAX: Final = 4
_RAISE_AGAIN: Final = "raise a cancellation again after you catch it"
_KEEP_READING: Final = "make that call in a separate task or thread, so that replies are delivered"
_KEEP_LOOP: Final = "keep the event loop running until its tasks have ended"

EXPLANATIONS: Final[dict[str, Explanation]] = {
    LocalFact.SIGNAL_REENTRY: Explanation(
        "{who}() handles {detail}, and interrupted the lock's holder{at}",
        "take no lock in a signal handler, not even inside an event or a queue: set a variable, "
        "or put an item into a queue.SimpleQueue, and leave the rest to other code",
    ),
    LocalFact.SIGNAL_NOTIFIES: Explanation(
        "{who}() handles {detail}, and waits for the sleeper that it interrupted{at} to wake up",
        "call set() or notify() in another thread, and let the signal handler only put an item "
        "into a queue.SimpleQueue for which that thread waits",
    ),
    LocalFact.SIGNAL_WAITS: Explanation(
        "{who}() handles {detail}, and interrupted the lock's holder{at}",
        "do not wait in a signal handler: set a variable, or put an item into a "
        "queue.SimpleQueue, and leave the waiting to other code",
    ),
    LocalFact.FINALISER_REENTRY: Explanation(
        "the finaliser {who}() interrupted the lock's holder{at}",
        "take no lock in a finaliser: hand the work over in a queue.SimpleQueue",
    ),
    LocalFact.SUSPENDED_GENERATOR: Explanation(
        "the generator {who}() holds it, and is suspended at its yield{at}",
        "close the generator when you stop reading it, as with contextlib.closing or aclosing; "
        "or release what it holds before the yield",
    ),
    LocalFact.SWALLOWED_CANCELLATION: Explanation(
        "task {who} swallowed its cancellation by {detail}",
        _RAISE_AGAIN,
    ),
    LocalFact.CATCHES_CANCELLATION: Explanation(
        "{who}() catches a cancellation{at} without raising it again",
        _RAISE_AGAIN,
    ),
    LocalFact.STUCK_IN_CLEANUP: Explanation(
        "task {who} was cancelled by {detail}, and waits in its clean-up",
        "give this wait a time-out of its own: a task is cancelled only once",
    ),
    LocalFact.OUTLIVES_SCOPE: Explanation(
        "task {who} is in a cancelled scope, but keeps running",
        "put a checkpoint such as sleep(0) into its loop, and let the cancellation pass",
    ),
    LocalFact.SHIELDED: Explanation(
        "task {who} is in a cancelled scope, but shielded from it",
        "give the shielded scope a deadline of its own",
    ),
    LocalFact.CANCELLED_IN_THREAD: Explanation(
        "task {who} was cancelled, but a cancellation does not stop its worker thread",
        "tell the thread to stop, or pass abandon_on_cancel=True",
    ),
    LocalFact.JOB_FAILED: Explanation(
        "{who} ended with {detail}{at}, in a future that nobody read",
        "fix that error, and read the result of every future, so that errors reach you",
    ),
    LocalFact.TASK_FAILED: Explanation(
        "task {who} ended with {detail}{at}, and nobody awaited it",
        "fix that error, and start the task in a TaskGroup, so that errors reach you",
    ),
    LocalFact.THREAD_FAILED: Explanation(
        "{who} ended with {detail}{at}",
        "fix that error, and end the wait in a finally block (set, task_done, put)",
    ),
    LocalFact.CALLBACK_FAILED: Explanation(
        "the event loop's callback {who} ended with {detail}{at}",
        "fix that error, and pass errors on to the waiter, as by future.set_exception(…)",
    ),
    LocalFact.ERROR_REFUSED: Explanation(
        "{who} ended with {detail}{at}, which asyncio cannot put into a future",
        "catch it in the job, or give next() a default",
    ),
    LocalFact.HELD_BY_GROUP: Explanation(
        "{who} ended with {detail}{at}, which its task group raises only after its last task",
        "fix that error, and end the wait in a finally block (set, task_done, put)",
    ),
    LocalFact.LOCK_FILE_LEFT: Explanation(
        "it cannot create {detail}, which already exists, and nothing else in the program runs",
        "if this program holds that lock file, release it first; if no program does, delete it",
    ),
    LocalFact.LOOP_CLOSED: Explanation("the event loop that it needs was closed", _KEEP_LOOP),
    LocalFact.LOOP_STOPPED: Explanation(
        "the event loop that it needs was stopped or never started", _KEEP_LOOP
    ),
    LocalFact.FOREIGN_LOOP: Explanation(
        "what it awaits belongs to another event loop, that of {who}",
        "use each task, future and lock in one event loop; reach another with "
        "asyncio.run_coroutine_threadsafe(…)",
    ),
    LocalFact.NOT_RETURNED: Explanation(
        "{who} took a {detail}{at}, and finished without returning it",
        "use a with statement there, so that it is closed or released on every path",
    ),
    LocalFact.NOT_RELEASED: Explanation(
        "an earlier pass through this code took the lock, and skipped its release",
        "take the lock in a with statement, so that it is always released",
    ),
    LocalFact.HOLDS_ALL: Explanation(
        "it holds every {detail} itself",
        "close or release what you hold before you ask for more, or reuse it",
    ),
    LocalFact.SEND_END_OPEN: Explanation(
        "no sender is left, but {detail} was not closed",
        "close every send end, the original as well as its clones: async with send_channel",
    ),
    LocalFact.NOT_STARTED: Explanation(
        "start() waits until task {who} calls task_status.started()",
        "call task_status.started() before this wait, or use start_soon()",
    ),
    LocalFact.JOBS_CANCELLED: Explanation(
        "its futures were cancelled, and no worker is left to report that",
        "stop waiting after shutdown(cancel_futures=True), or leave out the cancelled futures",
    ),
    LocalFact.SETTER_WAITS: Explanation(
        "this blocks its caller {who}(){at}, the only running function that calls set_result()",
        _KEEP_READING,
    ),
    LocalFact.READER_WAITS: Explanation(
        "this blocks its caller {who}(){at}, whose incoming messages stay unread", _KEEP_READING
    ),
    LocalFact.CONSUMER_PUTS: Explanation(
        "it is itself the consumer that last took from that queue",
        "let a consumer use put_nowait() on its own queue, or make the queue unbounded",
    ),
    LocalFact.THREAD_SENSITIVE: Explanation(
        "calls of sync_to_async share this one thread, so that of task {who} cannot start",
        "pass thread_sensitive=False to the sync_to_async whose function waits, or do that "
        "waiting in async code",
    ),
    LocalFact.WORKERS_BLOCKED: Explanation(
        "all workers of its executor wait, so the queued job {who}() cannot start",
        "give the executor a worker for each job that has to run at the same time",
    ),
    LocalFact.WORKERS_RETIRED: Explanation(
        "the executor has jobs but no workers: those that retired were not replaced",
        "leave out max_tasks_per_child, or use multiprocessing.Pool(maxtasksperchild=…)",
    ),
    LocalFact.ENTERED_TWICE: Explanation(
        "the waiter is already inside a with block of the same {detail}{at}",
        "leave that block first, or reuse what it holds",
    ),
    LocalFact.HANDLES_ERROR: Explanation(
        "{who} got {detail}{at}, and waits while it handles that error",
        "stop threads, tasks and child processes in a finally block, before you wait for them",
    ),
    LocalFact.SIGNALLER_WAITS: Explanation(
        "{who} uses it too, but waits for this waiter before its own signal{at}",
        "give the signal before you wait for the waiter",
    ),
    LocalFact.OWN_PRODUCER: Explanation(
        "it put the last item into that queue itself, and took it out without putting one back",
        "if the queue is a pool, return each item in a finally block; else stop when it is empty",
    ),
    LocalFact.CONSUMER_ENDED: Explanation(
        "what it put into a queue is still there, and {who}, the last consumer, has ended",
        "keep the consumer running until the last request, or do not wait once it has ended",
    ),
    LocalFact.JOB_AT_SHUTDOWN: Explanation(
        "the executor's shutdown waits for this job, {who}()",
        "end the job first, by a sentinel, an event or a time-out: cancelling its future does not",
    ),
}
"""By the kind of fact. If several facts concern a hang, the earliest kind here is its cause."""


def list_suspects(root: Root) -> list[Fact]:
    """List the facts that could have caused the hang."""
    parties = root.members if root.cycle else (*root.members, *root.victims)
    return [fact for party in parties for fact in party.facts]


def describe_pool(party: Party) -> Iterator[str]:
    """Say who holds the connections or permits that the party waits for."""
    groups: dict[tuple[str, bool], list[str]] = {}
    active = set(party.on)
    alike = (p for p in party.process.parties.values() if p.holders and p.object == party.object)
    for holder, place in next(alike, party).holders:
        groups.setdefault((place, holder in active), []).append(holder)
    largest = sorted(groups.items(), key=lambda group: -len(group[1]))[:_PLACES_MAX]
    for (place, is_active), holders in largest:
        who = sorted(map(party.process.describe, set(holders)))
        what = plural(len(holders), "connection" if party.doing is Doing.CONNECTION else "permit")
        taken = place and f", taken at {base(place)}"
        state = verb(who, "hold") if is_active else "finished without returning"
        yield f"{few(who)} {state} {what}{taken}"
