"""The shipped examples of the rules about requests, in one file."""

import subprocess
import sys

from tests.support.paths import ROOT

import spanproof
from spanproof.topics.requests.codes import CODES

EXAMPLE_CODES = CODES.keys() - {  # these have other examples
    "pattern.retry_storm", "pattern.abandoned_work", "pattern.n_plus_one", "pattern.queue",
    "pattern.gap", "pattern.serial_calls", "propagation.lost", "propagation.leaked",
    "convention.unknown_service", "convention.id_in_name", "convention.span_kind",
    "status.mismatch", "status.origin",
}  # fmt: skip

_PROGRAM = """
import random, runpy, sys
names = runpy.run_path(sys.argv[1])
tracer_of = names["tracer_of"]
random.seed(1)
for nth, example in enumerate(names["EXAMPLES"]):
    example.__globals__["START_NS"] += 30 * 10**9
    example.__globals__["tracer_of"] = lambda name, own=example.__name__: tracer_of(f"{name}-{own}")
    if nth >= 8:
        example()
"""


def write_examples(folder):
    """Return the path of a file of protobuf with a fault for each code in `EXAMPLE_CODES`."""
    command = [sys.executable, "-c", _PROGRAM, ROOT / "examples/requests/mistakes.py"]
    (folder / "spans.txt").write_bytes(subprocess.check_output(command))
    spanproof.convert(folder / "spans.txt", str(path := folder / "spans.pb"))
    spanproof.convert(ROOT / "examples/growth/recorded.jsonl.gz", str(folder / "chat.pb"))
    with path.open("ab") as both:  # two messages of protobuf in a row are one
        both.write((folder / "chat.pb").read_bytes())
    return path
