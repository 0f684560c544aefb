"""What `./run --help` prints. Python 3.6 must be able to run this file."""

from typing import TextIO

from running.system import RUN

USAGE = """\
usage: ./run demo [FAULT,…]        record the shop with three common faults (or these), and check it
       ./run demo race             pay for a booking once, and prove that a double click charges twice
       ./run demo theory           make and check a trace for each section of docs/theory.md
       ./run demo --live [FAULT,…] run the shop against `spanproof serve`
       ./run test [FOLDER…]        run the unit tests, or those in these folders; takes options of pytest
       ./run test --kind KIND […]  run other tests: integration, extended or all
       ./run lint                  ruff, imports, dense code, prose and mypy; with npm, Biome and tsc
       ./run docs [--serve [PORT]] build the manual into build/site, and serve it on 127.0.0.1
       ./run install [EXTRA…]      only make .venv; extras: serve, shop, test, lint, docs, peers, spark
       ./run build                 only compile the kernels, and put spanproof alone into .venv

PYTHON chooses the interpreter of a new .venv, and SPANPROOF_VENV another folder for it.
"""  # noqa: E501 - a table


def show(stream: TextIO) -> None:
    text = USAGE.replace("./run", RUN)
    try:
        stream.write(text)
    except UnicodeEncodeError:
        stream.write(text.replace("…", "..."))
