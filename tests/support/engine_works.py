"""Works for the tests of engines. Workers import them from here."""

import os
import random
import signal
from pathlib import Path

import pyarrow as pa

from spanproof.errors import TraceError


def plan_messages(channels, *, n_senders, n_receivers, n_messages):
    """For each sender, (channel, receiver, bytes): empty, short, long, and easy to compress."""
    rng = random.Random(1)

    def make():
        return rng.randbytes(rng.choice((0, 3, 50, 5000))) * rng.choice((1, 1, 60))

    return [
        [(rng.choice(channels), rng.randrange(n_receivers), make()) for _ in range(n_messages)]
        for _ in range(n_senders)
    ]


def expect(plan, channel, to):
    return [data for sent in plan for *address, data in sent if address == [channel, to]]


def tell_number(task):
    return task.number


def tell_process(_task):
    return os.getpid()


def look_up(values, task):
    return values[task.number]


def send_planned(plan, task):
    for channel, to, data in plan[task.number]:
        task.send(channel, to, pa.py_buffer(data))


def receive_all(channel, task):
    return task.size(channel), [message.to_pybytes() for message in task.receive(channel)]


def relay(source, target, task):
    for message in task.receive(source):
        task.send(target, 0, message)


def fail_from(first, task):
    if task.number >= first:
        raise TraceError(f"task {task.number} failed", f"byte {task.number}", "a hint", "a path")


def log_and_run(log, name, work, task):
    """Appends a line to the file `log`, which shows that the task was run."""
    with Path(log).open("a", encoding="ascii") as file:
        file.write(f"{name}{task.number}\n")
    return work(task)


def send_and_hide_errors(n_bytes, task):
    try:
        task.send("large", 0, pa.py_buffer(random.Random(1).randbytes(n_bytes)))
    except TraceError:
        return


def die(_task):
    os.kill(os.getpid(), signal.SIGKILL)


def run_out_of_memory(_task):
    raise MemoryError


def raise_what_cannot_be_pickled(_task):
    raise ValueError(lambda: None)


def announce_and_hang(_task):
    os.write(2, b"working\n")
    signal.pause()
