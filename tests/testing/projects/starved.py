"""Each test needs a third of its limit of 1 s, and several times that limit on a busy machine."""

import subprocess
import sys
import threading
import time

WORK = "import time\nwhile time.process_time() < 0.3: pass"


def work():
    begun = time.thread_time()
    while time.thread_time() - begun < 0.3:
        pass


def test_works():
    work()


def test_waits_for_a_thread():
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()


def test_waits_for_a_process():
    subprocess.run([sys.executable, "-I", "-S", "-c", WORK], check=True)


def test_waits_for_ever():
    threading.Event().wait()
