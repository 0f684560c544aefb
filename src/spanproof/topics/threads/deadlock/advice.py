"""What to do about each kind of deadlock or standstill: the `kind` of a finding's evidence."""

from __future__ import annotations

from typing import Final

ADVICE: Final = {
    "lock_cycle": "take these locks in the same order everywhere",
    "lock_join_cycle": "release the lock before you wait for the thread",
    "join_cycle": "let only one of these threads join the other",
    "self_deadlock": "use a re-entrant lock, or release the lock before you take it again",
    "nested_monitor": "release the outer lock before you wait on the condition",
    "signal_cycle": "let one side send its signal before it waits",
    "orphaned_lock": "take the lock in a with statement, so that it is always released",
    "lost_wakeup": "keep the state in a variable, and wait in a loop that tests it first: "
    "condition.wait_for(predicate)",
    "no_signal": "find the code that should end this wait, and why it did not run",
    "not_notified": "notify after every change that a waiter tests, and with notify_all() if "
    "waiters test different things",
    "no_item": "check that the producer runs; to stop consumers, send each a sentinel",
    "task_done": "call task_done() for every item, in a finally block",
    "exit": "tell the thread to stop before the main thread ends, or make it a daemon",
    "lock_kept": "check that the holder releases the lock on every path, and often enough",
    "other_lock": "find the thread or process that holds this lock",
    "process_pool": "check whether a worker was killed: multiprocessing.Pool then waits forever, "
    "ProcessPoolExecutor raises an error",
    "helper_ended": "end the wait in a finally block (set, task_done, put), or wait for that "
    "thread or task too, so that its error reaches you",
    "blocked_loop": "do not block in a coroutine or callback: await the asyncio equivalent, or "
    "asyncio.to_thread(…)",
    "unwoken_loop": "from another thread, use loop.call_soon_threadsafe(…) "
    "or asyncio.run_coroutine_threadsafe(…)",
    "stopped_loop": "run the event loop before you wait for its result, and keep it running",
    "executor_cycle": "call the function directly, or submit it to a separate executor",
    "pool_cycle": "return an item before you take another, or take all items in one step",
    "pool_empty": "return items in a finally block, hold them briefly, or enlarge the pool",
    "import_cycle": "do not wait for a thread while a module is being imported: move that into a "
    "function",
    "forked_lock": "start processes with spawn or forkserver, or fork before any thread starts",
    "unread_pipe": "read what the other process sends before you wait for it to exit",
    "lock_held": "release the lock before this call, and give the call a time-out",
    "socket": "give the socket a time-out, and check that the other side answers",
    "process": "check what the child waits for; read its pipes and queues before you wait for it",
    "waiting": "check why the program does not get past this line",
}
