"""The main thread looks again and again whether a thread has ended, which waits for a child."""

import subprocess
import sys
import threading


def convert():
    with subprocess.Popen(
        [sys.executable, "-c", "input()"], stdin=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as child:
        child.wait()


converter = threading.Thread(target=convert, name="converter", daemon=True)
converter.start()
while converter.is_alive():
    converter.join(0.05)
