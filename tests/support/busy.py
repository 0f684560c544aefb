"""Runs a command on a busy machine: it shares one core with loops that only burn time.

    subprocess.run(beside_busy_loops(words), start_new_session=True)
    with dev_runs.running("--", …, is_busy=True) as process: …

Linux shares a processor between sessions first ("autogroup" in sched(7)), so loops in another
session would take only half of it. These are forked by the process that then becomes the command.
With a session of their own and one core, they leave parallel tests their share. They end with the
command, even if that is killed, and at the latest after their bound in time.
"""

import ctypes
import os
import signal
import sys

N_LOOPS = 16
BOUND_S = 600
_PR_SET_PDEATHSIG = 1


def beside_busy_loops(words, *, n_loops=N_LOOPS, seconds=BOUND_S):
    """Return a command that runs these words with about 1 / (n_loops + 1) of one core."""
    if sys.platform != "linux":
        import pytest

        pytest.skip("only Linux can confine processes to one core")
    return [sys.executable, "-I", "-S", __file__, str(n_loops), str(seconds), *map(str, words)]


def _burn(parent, seconds):
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # after Ctrl-C, the command ends under load too
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(seconds)
    os.closerange(0, 3)  # whoever reads the command's output waits for no loop
    while os.getppid() == parent:
        sum(range(100_000))
    os._exit(0)


def _main(n_loops, seconds, *words):
    cores, parent = sorted(os.sched_getaffinity(0)), os.getpid()
    os.sched_setaffinity(0, {cores[parent % len(cores)]})
    for _ in range(int(n_loops)):
        if not os.fork():
            _burn(parent, int(seconds))
    os.execvp(words[0], words)


if __name__ == "__main__":
    _main(*sys.argv[1:])
