"""Runs a command on a busy machine: it shares one core with loops that only burn time.

    subprocess.run(beside_busy_loops(words), start_new_session=True)
    with dev_runs.running("--", …, is_busy=True) as process: …

Linux shares a processor between sessions first ("autogroup" in sched(7)), so loops in another
session would take only half of it. These are forked by the process that then becomes the command.
With a session of their own and one core, they leave parallel tests their share. They end with the
command, even if that is killed, and at the latest after their bound in time.
"""

import os
import select
import signal
import sys

N_LOOPS = 7  # each adds the command's own processor time to that of its test
BOUND_S = 600


def beside_busy_loops(words, *, n_loops=N_LOOPS, seconds=BOUND_S):
    """Return a command that runs these words with about 1 / (n_loops + 1) of one core."""
    if sys.platform != "linux":
        import pytest

        pytest.skip("only Linux can confine processes to one core")
    return [sys.executable, "-I", "-S", __file__, str(n_loops), str(seconds), *map(str, words)]


def _burn(lifeline, seconds):
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # after Ctrl-C, the command ends under load too
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(seconds)
    os.closerange(0, 3)  # whoever reads the command's output waits for no loop
    while not select.select([lifeline], [], [], 0)[0]:
        sum(range(100_000))


def _main(n_loops, seconds, *words):
    cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, {cores[os.getpid() % len(cores)]})
    lifeline, held = os.pipe()
    if not os.fork():  # it ends at once, so that the loops are no descendants of the command
        os.close(held)
        if any(not os.fork() for _ in range(int(n_loops))):
            _burn(lifeline, int(seconds))
        os._exit(0)
    os.wait()
    os.set_inheritable(held, True)  # the loops end when it is closed
    os.execvp(words[0], words)


if __name__ == "__main__":
    _main(*sys.argv[1:])
