"""An event that is left out or guessed at leaves levels only violated or unknown."""

import json

import pytest
from tests.support.jepsen_events import calls, edn, history

import spanproof
from spanproof.formats.histories.reading import read_histories
from spanproof.formats.histories.remarks import COMPARED_MAX

FRESH = calls("0 write 5", "0 write 6", "1 read nil -> 6")
STALE = calls("0 write 5", "0 write 6", "1 read nil -> 5")
OPERATIONS = [
    {"process": 0, "key": "k", "f": "write", "arg": 5, "invoke": 1, "return": 2},
    {"process": 0, "key": "k", "f": "write", "arg": 6, "invoke": 3, "return": 4},
    {"process": 1, "key": "k", "f": "read", "ret": 6, "invoke": 5, "return": 6},
]
TRANSACTIONS = [
    {"session": 0, "begin": 1, "commit": 2, "ops": [["w", "k", 5]]},
    {"session": 1, "begin": 3, "commit": 4, "ops": [["r", "k", 5]]},
]


def judge(text, **more):
    (found,) = spanproof.consistency(history(text, **more))
    return found


def list_verdicts(text):
    return {answer.verdict.value for answer in judge(text).answers.values()}


def write_log(events):
    return "".join(f"{p}\t:{t}\t:{f}\t{v}\n" for p, t, f, v in events)


def write_lines(records):
    return "".join(json.dumps(record) + "\n" for record in records)


@pytest.mark.parametrize("form", [edn, write_log])
@pytest.mark.parametrize("at", [0, 1, 2, 4])  # without its last event, a process is only unanswered
def test_a_lost_event_never_hides_a_stale_read(form, at):
    assert "holds" not in list_verdicts(form(STALE[:at] + STALE[at + 1 :]))


@pytest.mark.parametrize("process", ["nil", "7"])
@pytest.mark.parametrize("at", range(len(STALE)))
def test_a_damaged_process_never_hides_a_stale_read(process, at):
    events = [*STALE[:at], (process, *STALE[at][1:]), *STALE[at + 1 :]]
    assert "holds" not in list_verdicts(edn(events))


@pytest.mark.parametrize(
    ("events", "reason"),
    [
        ([FRESH[0], *FRESH[2:]], "without a completion, although its process goes on (line 1)"),
        (FRESH[1:], "without an invocation"),
        ([*FRESH, ("2", "info", "write", "nil")], "left out, without invocation or value"),
        ([*calls("nil write 4"), *FRESH], "without a process, unlike the others"),
        ([*calls("2 write 4 -> 3"), *FRESH], "have different values"),
        (calls("0 write [:a 1]", "0 read [:a nil] -> [:b 1]"), "whose key differs"),
    ],
)
def test_each_guess_is_the_reason_why_no_level_holds(events, reason):
    found = judge(edn(events))
    assert found.verdict.value == "unknown"
    assert reason in found.answers["linearizable"].reason


@pytest.mark.parametrize(
    "events",
    [
        FRESH,
        [*FRESH, ("0", "invoke", "write", "7"), ("1", "invoke", "read", "nil")],  # the test ends
        [*calls("0 write 4 info"), *FRESH],
        [("nil", *rest) for _process, *rest in FRESH],
        calls("0 write [:a 1]", "0 read [:a nil] -> [:a 1]"),
    ],
)
def test_a_whole_history_holds(events):
    assert judge(edn(events)).verdict.value == "holds"


def test_a_violation_beside_the_damage_still_counts():
    assert judge(edn([*STALE, ("2", "info", "write", "nil")])).verdict.value == "violated"


@pytest.mark.parametrize(
    ("records", "at", "field"),
    [
        *((OPERATIONS, 0, field) for field in ("process", "key", "arg", "return")),
        *((OPERATIONS, 2, field) for field in ("ret", "return")),
        *((TRANSACTIONS, 0, field) for field in ("session", "begin", "commit")),
    ],
)
def test_a_record_that_has_lost_a_field_lets_no_level_hold(records, at, field):
    assert judge(write_lines(records)).verdict.value == "holds"
    damaged = {name: value for name, value in records[at].items() if name != field}
    assert "holds" not in list_verdicts(write_lines([*records[:at], damaged, *records[at + 1 :]]))


def test_a_read_without_its_value_lets_no_level_hold():
    mute = TRANSACTIONS[1] | {"ops": [["r", "k"], ["w", "k", 6]]}
    assert "holds" not in list_verdicts(write_lines([TRANSACTIONS[0], mute]))


@pytest.mark.parametrize("more", [{"arg": 7}, {"arg": None}, {"outcome": "fail"}])
def test_a_write_may_be_open_or_of_null_or_fail_without_a_value(more):
    write = {"process": 2, "key": "k", "f": "write", "invoke": 7} | more
    assert judge(write_lines([*OPERATIONS, write])).verdict.value == "holds"


@pytest.mark.parametrize("more", [{"return": None}, {"outcome": "info"}])
def test_a_process_may_go_on_after_an_operation_that_says_that_it_did_not_return(more):
    write = {"process": 0, "key": "k", "f": "write", "arg": 4, "invoke": 0} | more
    assert judge(write_lines([write, *OPERATIONS])).verdict.value == "holds"


@pytest.mark.parametrize(("n", "verdict"), [(COMPARED_MAX, "holds"), (COMPARED_MAX + 1, "unknown")])
def test_fields_that_are_too_many_to_search_for_misspellings(n, verdict):
    fields = {f"x{i}": 0 for i in range(n)}
    events = [{"process": p, "type": t, "f": f, "value": 1} for p, t, f, _value in FRESH]
    for first, *others in (OPERATIONS, events):
        assert judge(write_lines([first | fields, *others])).verdict.value == verdict


@pytest.mark.parametrize(("other", "is_lacking"), [("notes.txt", False), ("T2.log.gz", True)])
def test_a_log_of_cobra_that_is_not_read_is_lacking(tmp_path, other, is_lacking):
    (tmp_path / "T1.log").write_bytes(b"S" + bytes(8) + b"W" + bytes(24) + b"C" + bytes(8))
    (tmp_path / other).write_text("")
    (found,) = read_histories(str(tmp_path))
    assert bool(found.history.remarks.lacking) is is_lacking
