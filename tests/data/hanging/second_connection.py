"""Each thread has one connection of a home-made pool, and wants a second."""

import threading

free, changed, both = ["a", "b"], threading.Condition(), threading.Barrier(2)


def borrow():
    with changed:
        while not free:
            changed.wait()
        return free.pop()


def transfer():
    first = borrow()
    both.wait()
    return first, borrow()


threading.Thread(target=transfer, name="other", daemon=True).start()
transfer()
