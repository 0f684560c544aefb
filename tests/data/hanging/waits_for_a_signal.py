"""A daemon waits to be told to stop, and handles Ctrl-C itself: that is no deadlock."""

import signal
import threading

stop = threading.Event()
signal.signal(signal.SIGINT, lambda _number, _frame: threading.Thread(target=stop.set).start())
stop.wait()
