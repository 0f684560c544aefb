"""The server's output, when its reader is slow or gone."""

import os

from spanproof.serve import printing
from spanproof.serve.printing import Printer


def test_all_is_printed_in_order(tmp_path):
    printer, lines = Printer(), [f"line {k} …\n" for k in range(500)]
    with (tmp_path / "out").open("w", encoding="utf-8") as stream:
        for line in lines:
            printer.print(stream, line)
        printer.close()
    assert (tmp_path / "out").read_text("utf-8") == "".join(lines)


def test_a_pipe_that_nobody_reads_blocks_no_caller(monkeypatch):
    monkeypatch.setattr(printing, "_WAITING_MAX", 5)
    monkeypatch.setattr(printing, "_CLOSE_SECONDS", 0)
    printer, (reading, writing) = Printer(), os.pipe()
    with os.fdopen(writing, "w", encoding="utf-8") as stream:
        with os.fdopen(reading, "rb"):
            for _ in range(100):
                printer.print(stream, "x" * 2**20)
            printer.close()
            assert printer._waiting.qsize() <= 6
        printer._thread.join()  # it survives the broken pipe, and ends
