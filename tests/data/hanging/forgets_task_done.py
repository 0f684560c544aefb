"""A consumer skips a job without saying that it is done."""

import queue
import threading

jobs = queue.Queue()


def consume():
    while True:
        if jobs.get() != "spam":
            jobs.task_done()


threading.Thread(target=consume, daemon=True).start()
list(map(jobs.put, ["mail", "spam", "mail"]))
jobs.join()
