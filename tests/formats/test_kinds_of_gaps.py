"""What was left out keeps its kind when it is placed in a file or sent to another process."""

from __future__ import annotations

import gzip
import pickle
from collections import Counter

import numpy as np
import pytest
from tests.support.printed_spans import REQUESTS, lines, read

import spanproof
from spanproof.errors import LimitError, TraceError
from spanproof.formats.incomplete import incomplete
from spanproof.formats.left_out_bytes import report_left_out
from spanproof.formats.pieces.piece import Line, Piece, place_in_line, shift_lines
from spanproof.formats.pieces.summary import Summary
from spanproof.formats.unknown_keys import report_misspelt
from spanproof.scale import switching
from spanproof.sources.backend import Page


def sent(error):
    return pickle.loads(pickle.dumps(shift_lines(error, 5).within("spans.json")))


def test_a_misspelt_key_is_added_up_over_pieces_and_other_errors_are_not():
    misspelt, summary = report_misspelt("nmae", "name", 1200), Summary()
    summary.add(Counter(), [sent(misspelt), sent(misspelt), TraceError(misspelt.found)])
    assert (summary.misspelt, len(summary.errors)) == ({("nmae", "name"): 2400}, 1)


def test_an_incomplete_answer_is_listed_once_and_other_errors_at_each_line():
    summary = Summary()
    for place in ("line 1", "line 2"):
        summary.add(Counter(), [sent(incomplete("late", place)), TraceError("late", place)])
    assert [error.place for error in summary.reasons.values()] == ["line 6"]
    assert [error.place for error in summary.errors.values()] == ["line 1", "line 2"]


def test_only_an_incomplete_answer_is_placed_at_its_line_without_a_place_of_its_own():
    line = Line(7, 0, ": ")
    assert place_in_line(incomplete("late"), line).place == "line 7"
    assert place_in_line(TraceError("late"), line).place == ""


def test_bytes_that_a_piece_leaves_out_are_counted_from_the_start_of_the_file():
    piece = Piece(data=np.zeros(0, np.uint8), anchors=[(0, 1000)])
    error = piece.place(report_left_out("cut off", 2, 9, "byte 4"))
    assert str(error) == "byte 1004: cut off: left out bytes 1002 to 1009"
    assert str(piece.place(TraceError("2 to 9", "byte 4"))) == "byte 1004: 2 to 9"


@pytest.mark.parametrize("before", ["", "$ curl\n"])
@pytest.mark.parametrize(
    ("answer", "lacking", "n_gaps"),
    [
        ({"error": {"message": "late"}}, 'the server reports an error: "late"', 0),
        ({"trace": {}, "status": "PARTIAL"}, "", 1),
    ],
)
def test_an_error_of_the_server_is_about_the_search_and_other_gaps_about_its_traces(
    before, answer, lacking, n_gaps
):
    page = Page.of(read(before + lines([{"result": REQUESTS[0]}, answer])))
    assert (page.lacking, len(page.traces.left_out)) == (lacking, n_gaps)


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_only_the_default_limit_on_size_switches_engines(pack, tmp_path, monkeypatch):
    path = tmp_path / "spans"
    path.write_bytes(pack(lines(REQUESTS).encode() * 100))
    with pytest.raises(LimitError) as raised:
        spanproof.read(path, max_bytes=5000)
    error, recording = pickle.loads(pickle.dumps(raised.value)), spanproof.Recording(path)
    assert switching.explain_failure(recording, error) == ""
    monkeypatch.setattr(switching, "MAX_BYTES", 5000)
    assert switching.explain_failure(recording, error) == f"{path} holds more than 1 GiB"
