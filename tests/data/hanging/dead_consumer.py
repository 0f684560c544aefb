"""The only consumer of a queue dies of a bad job."""

import queue
import threading

jobs = queue.Queue()


def consume():
    while True:
        1 / jobs.get()
        jobs.task_done()


threading.excepthook = lambda _error: None
threading.Thread(target=consume, name="consumer").start()
for job in (2, 0, 1):
    jobs.put(job)
jobs.join()
