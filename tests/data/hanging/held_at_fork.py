"""A process forks while another thread has a lock."""

import multiprocessing
import threading
import warnings

journal, has_it, forked = threading.Lock(), threading.Event(), threading.Event()


def rotate():
    with journal:
        has_it.set()
        forked.wait()


def append():
    with journal:
        print("never")


warnings.simplefilter("ignore")
threading.Thread(target=rotate, name="rotator").start()
has_it.wait()
child = multiprocessing.get_context("fork").Process(target=append, name="writer", daemon=True)
child.start()
forked.set()
child.join()
