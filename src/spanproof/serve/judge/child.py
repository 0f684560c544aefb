"""The judge's process. It ends as soon as its standard input is closed."""

import sys

if __name__ == "__main__":
    sys.stdin.buffer.read()
