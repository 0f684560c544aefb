"""One thread keeps a lock while it reads a socket; a heartbeat goes on beside them."""

import socket
import threading

near, far = socket.socketpair()
cache, has_it, stop = threading.Lock(), threading.Event(), threading.Event()


def refresh():
    with cache:
        has_it.set()
        near.recv(64)


def beat():
    while not stop.wait(0.01):
        pass


threading.Thread(target=beat, name="heartbeat", daemon=True).start()
threading.Thread(target=refresh, name="refresher", daemon=True).start()
has_it.wait()
with cache:
    print("never")
