"""`family.py PORT N`: N generations, each of which lives until the test writes or leaves."""

import socket
import subprocess
import sys

port, n_generations = map(int, sys.argv[1:])
with socket.create_connection(("127.0.0.1", port)) as test:
    if n_generations > 1:
        subprocess.Popen([sys.executable, __file__, str(port), str(n_generations - 1)])
    test.recv(1)
