"""Both permits of a pool are with threads that sleep."""

import threading
import time

connections, both = threading.Semaphore(2), threading.Barrier(3)


def query():
    with connections:
        both.wait()
        time.sleep(600)


for name in ("ann", "bob"):
    threading.Thread(target=query, name=name, daemon=True).start()
both.wait()
with connections:
    print("never")
