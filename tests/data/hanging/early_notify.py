"""The notification comes before the wait."""

import threading

ready = threading.Condition()


def announce():
    with ready:
        ready.notify_all()


announcer = threading.Thread(target=announce, name="announcer")
announcer.start()
announcer.join()
with ready:
    ready.wait()
