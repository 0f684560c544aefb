"""Advice for Go, Rust and Spring, applied to a real program, clears its finding."""

import re

import pytest
from tests.languages.programs import LIBRARY_WORDS, PROGRAMS, TIMED

import spanproof

pytestmark = pytest.mark.extended

CASES = [(name, case) for name, program in PROGRAMS.items() for case in program.cases]


def read_advice(finding):
    return finding.advice or finding.about.todo


@pytest.fixture(params=CASES, ids="-".join)
def played(request, run_of):
    """The run, and the name and the row of one case."""
    program, name = request.param
    run = run_of(program)
    if name not in run.answers:
        pytest.skip("no PostgreSQL on this machine")
    return run, name, PROGRAMS[program].cases[name]


def test_the_faulty_route_gets_the_advice_that_its_twin_follows(played):
    run, name, case = played
    report = spanproof.check(run.locate(name))
    advice = [read_advice(finding) for finding in report.findings if finding.code == case.code]
    assert [text for text in advice if all(words in text for words in case.advice)], report


def test_no_advice_names_a_library_that_the_route_does_not_use(played, request):
    run, name, _case = played
    advice = "\n".join(map(read_advice, spanproof.check(run.locate(name)).findings))
    own = request.node.callspec.id
    foreign = [words for words, cases in LIBRARY_WORDS.items() if not re.match(cases, own)]
    assert not re.search("|".join(foreign), advice), advice


def test_the_twin_gives_the_same_answer_and_never_fails(played):
    run, name, _case = played
    answers = run.answers[f"{name}-fixed"]
    assert answers[0] == run.answers[name][0]
    assert answers[0][0] == 200
    assert {answer and answer[0] for answer in answers} <= {200, 404}


def test_the_twin_has_no_finding(played):
    run, name, case = played
    requests = [span for span in run.read_spans(f"{name}-fixed") if "/fixed/" in span["name"]]
    assert len(requests) == len(run.answers[f"{name}-fixed"])
    report = spanproof.check(run.locate(f"{name}-fixed"))
    assert {finding.code for finding in report.findings} <= TIMED - {case.code}, report.text(
        every=True
    )
