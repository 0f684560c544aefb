"""No damage to a map, a case or a span's name turns *failed* into *passed* without a word."""

import json
from pathlib import Path

import pytest
from tests.support.misspellings import damaged_words

from spanproof.cli import main

SPEC = """channel ask, log
channel reply : {ok, bad}
datatype Status = ok | bad
SPEC = ask -> reply.ok -> SKIP [] reply.ok -> SKIP
"""
RULES = """[spans]
"write log" = "log"
[event.ask]
select = { name = "ask", kind = "client" }
receives = "attr:message"
[event.reply]
select = { name = "serve" }
at = "end"
sends = "attr:message"
data = { from = "attr:status", default = "ok" }
"""


def span(number, name, kind, **attributes):
    listed = [{"key": key, "value": {"stringValue": value}} for key, value in attributes.items()]
    ids = {"traceId": "1" * 32, "spanId": str(number) * 16}
    times = {"startTimeUnixNano": "1", "endTimeUnixNano": "9"}
    return ids | times | {"name": name, "kind": kind, "attributes": listed}


def traces(*spans):
    return json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]})


ASK, SERVE = span(1, "ask", 3, message="m"), span(2, "serve", 2, message="m", status="ok")
FAULTS = {
    "order": traces(ASK, SERVE),
    "value": traces(span(2, "serve", 2, message="m", status="bad")),
    "event": traces(SERVE, span(3, "write log", 1)),
}
CASE = """[{"spec": "s.csp", "edges": [[1, 0]], "events": [
{"id": 0, "chain": "one", "event": "ask"}, {"id": 1, "chain": "two", "event": "reply.ok"}]}]"""
STREAM = """{"spec": "s.csp", "chains": ["one", "two"]}
{"chain": "two", "event": "reply.ok"}
{"chain": "one", "event": "ask", "after": {"two": 1}}"""


@pytest.fixture
def conform(tmp_path, monkeypatch, capsys):
    """The exit status, and the notes."""
    monkeypatch.chdir(tmp_path)
    Path("s.csp").write_text(SPEC)

    def run(given, rules=None, *options):
        Path("t.json").write_text(given)
        Path("m.toml").write_text(rules or "")
        mapped = [] if rules is None else ["--spec=s.csp", "--map=m.toml"]
        status = main(["conform", "t.json", *mapped, *options])
        lines = "".join(capsys.readouterr()).splitlines()
        return status, {line for line in lines if line.startswith("note: ")}

    return run


@pytest.mark.extended
@pytest.mark.parametrize("fault", FAULTS)
def test_a_misspelt_word_of_a_map(conform, fault):
    status, usual = conform(FAULTS[fault], RULES)
    assert status == 1
    for _, rules in damaged_words(RULES):
        status, notes = conform(FAULTS[fault], rules)
        assert status or notes - usual, rules


@pytest.mark.integration
@pytest.mark.parametrize("fault", FAULTS)
def test_a_cut_map(conform, fault):
    usual, lines = conform(FAULTS[fault], RULES)[1], RULES.splitlines(keepends=True)
    for n in (k for k, line in enumerate(lines) if line.startswith("[")):
        status, notes = conform(FAULTS[fault], "".join(lines[:n]))
        assert status or notes - usual, n


@pytest.mark.parametrize("form", ["text", "ndjson"])
def test_a_renamed_span_is_named(conform, form):
    given = FAULTS["event"].replace("write log", "write lgo")
    status, notes = conform(given, RULES, "--format", form)
    assert status == 0
    assert "note: 1 span matched no rule of the map: write lgo (1)" in notes


def test_a_message_id_that_no_span_has_cannot_pass(conform):
    assert conform(FAULTS["order"], RULES.replace("attr:message", "attr:mesage", 1))[0] == 3


def test_a_default_that_every_span_takes_can_pass(conform):
    status, notes = conform(traces(span(2, "serve", 2, message="m")), RULES)
    assert status == 0
    assert "note: 1 event without attr:status (rule reply) used the default value" in notes


@pytest.mark.integration
@pytest.mark.parametrize(("text", "options"), [(CASE, []), (STREAM, ["--stream"])], ids=["", "s"])
def test_a_misspelt_word_of_a_case(conform, text, options):
    assert conform(text, None, *options) == (1, set())
    for wrong, damaged in damaged_words(text):
        status, notes = conform(damaged, None, *options)
        assert status or any(wrong in note for note in notes), damaged
