"""Checks that run on several threads give the report of one thread."""

import threading
from operator import add

import pytest
from tests.support.paths import ROOT

from spanproof import Recording
from spanproof.cli import check, main
from spanproof.recording.steps import collect, together
from spanproof.report import judging
from spanproof.scale import machine
from spanproof.table import indexing

RECORDED = sorted((ROOT / "examples/shop/recorded").glob("*.jsonl.gz"))


@pytest.mark.extended
@pytest.mark.parametrize("path", RECORDED, ids=lambda path: path.name)
def test_any_number_of_threads_gives_the_same_bytes(path, monkeypatch, capsys):
    def report():
        return main(["check", "--all", "--format", "json", str(path)]), capsys.readouterr()

    usual, names = report(), set()
    answer = Recording._answer

    def watch(recording, steps):
        names.add(threading.current_thread().name)
        return answer(recording, steps)

    monkeypatch.setattr(Recording, "_answer", watch)
    monkeypatch.setattr(judging, "THREADED_FROM", 0)
    monkeypatch.setattr(indexing, "LONG", 0)  # as for the large input that gets threads
    monkeypatch.setattr(check, "_THREADS_MAX", 5)
    for n_cores in (2, 5):
        monkeypatch.setattr(machine, "count_cores", lambda n=n_cores: n)
        assert report() == usual
    assert len(names) > 2


def test_steps_run_at_once_and_an_error_reaches_its_own_analysis():
    both = threading.Barrier(2, timeout=60)

    def fail(_part):
        both.wait()
        raise KeyError("mine")

    def catch():
        try:
            yield from collect(fail, add)
        except KeyError as error:
            return error.args

    analyses = together([catch(), collect(lambda part: both.wait() + len(part.spans) > 1, add)])
    assert Recording(RECORDED[0]).run(analyses, 2) == [("mine",), True]


def test_steps_are_answered_where_no_thread_can_be_started(monkeypatch):
    recording = Recording(RECORDED[0])
    n = len(recording.spans)

    def refuse(_thread):
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    analyses = together(collect(lambda part, k=k: len(part.spans) + k, add) for k in range(3))
    assert recording.run(analyses, 2) == [n, n + 1, n + 2]
