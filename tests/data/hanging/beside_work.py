"""The main thread waits for an event that nobody sets, while another thread keeps working."""

import queue
import threading
import time

ticks, loaded = queue.Queue(), threading.Event()


def count():
    while True:
        ticks.get()


def tick():
    while True:
        ticks.put(None)
        time.sleep(0.02)


for work in (count, tick):
    threading.Thread(target=work, daemon=True).start()
loaded.wait()
