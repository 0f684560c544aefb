"""What an answer about a history rests on: that something was tested, what was assumed, and that
levels which are promised together are kept together."""

from __future__ import annotations

import json
import random
from dataclasses import replace
from html import unescape
from itertools import combinations

import jsonschema
import pytest
from tests.oracles import levels as oracle
from tests.support.jepsen_events import calls, edn, history
from tests.support.level_worlds import draw
from tests.support.level_worlds import history as of_accesses
from tests.support.properties import count_examples
from tests.support.span_worlds import REGISTER, reads, traced, write
from tests.support.span_worlds import judged as checked

import spanproof
from spanproof import UsageError, Verdict
from spanproof.cli import main
from spanproof.formats.histories.spans_writer import spans_of
from spanproof.history import Operation, Transaction, history_of, operation, transactions_of
from spanproof.recording.history_mappings import read_mappings
from spanproof.report import json_report
from spanproof.report.schema import schema
from spanproof.topics.stores import sessions
from spanproof.topics.stores.decision import Budget
from spanproof.vocabulary.consistency import GUARANTEES


def judged(*told: str, **more):
    return spanproof.consistency(history(edn(calls(*told))), **more)[0]


# -- no answer, no pass


@pytest.mark.integration
@pytest.mark.parametrize(
    ("told", "why"),
    [
        (["0 write 1 info", "1 read nil fail"], "1 operation failed and 1 operation got no answer"),
        (["0 txn [[:append 1 2]] info"], "1 transaction got no answer"),
        (["0 write 1 fail", "1 read nil fail"], "2 operations failed"),
        (["0 write 1", "1 read nil info"], "no operation returned a value"),
        (["0 txn [[:w 1 2]]", "1 txn [[:r 1 nil]] fail"], "no transaction returned a value"),
        (["0 transfer {:amount 1}", "1 read nil info"], "no operation returned a value"),
        (["0 tickle 1"], "cannot infer the object from the functions 'tickle'"),
        ([":nemesis start nil info"], "no operations"),
    ],
)
def test_what_tests_nothing_never_passes(told, why):
    found = judged(*told)
    assert {answer.verdict for answer in found.answers.values()} == {Verdict.UNKNOWN}
    assert why in str(found).partition("\n")[0]
    assert judged(*told, levels=found.asked).verdict is Verdict.UNKNOWN


def test_writes_alone_keep_every_level_and_are_no_pass():
    found = judged("0 write 1", "1 write 2")
    assert (found.answers["linearizable"].verdict, found.verdict) == (
        Verdict.HOLDS,
        Verdict.UNKNOWN,
    )
    assert str(found).startswith("unknown: no operation returned a value")


@pytest.mark.integration
@pytest.mark.parametrize("level", ["", "linearizable"])
@pytest.mark.parametrize("outcome", ["fail", "info"])
def test_check_does_not_pass_a_store_that_was_down(outcome, level):
    down = history_of("register", [Operation("write", 1, None, 1, 2, "a", outcome)])
    report = spanproof.check(spans_of(down, level=level), only=["consistency"])
    assert report.verdict is Verdict.UNKNOWN
    assert "nothing succeeded" in report.checks[0].reason


# -- assumptions


@pytest.mark.integration
@pytest.mark.parametrize(
    ("told", "first"),
    [
        (["0 read nil -> 7", "1 write 7", "0 read nil -> 7"], 7),
        (["0 cas [3 4]", "1 read nil -> 4"], 3),
        (["0 add 2", "1 read nil -> 12"], 10),
        (['0 get nil -> "a b"'], "a b"),
        (["0 get nil -> nil"], None),
        (["0 txn [[:r 1 nil] [:w 1 5]] -> [[:r 1 0] [:w 1 5]]"], 0),
        (["0 txn [[:read :x nil]] -> [[:read :x 4]]"], 4),
    ],
)
def test_a_first_value_that_explains_a_violation_is_named_and_does(told, first, tmp_path):
    (file := tmp_path / "h.edn").write_text(edn(calls(*told)), "utf-8")
    (found,) = spanproof.consistency(file)
    option = {None: "nil", "a b": "'\"a b\"'"}.get(first, first)
    assert found.verdict is Verdict.VIOLATED
    assert (
        f" (--initial {option})" in str(found).partition("\n")[0].partition("unless the initial")[2]
    )
    (again,) = spanproof.consistency(file, initial=first, kind=found.history.object)
    assert again.verdict is Verdict.HOLDS
    assert not {each.about for each in again.assumptions} & {"initial", "object"}


def test_a_first_value_excuses_only_the_levels_that_hold_with_it():
    found = judged("0 write 5", "1 read nil -> 0")
    assert found.answers["linearizable"].unless is None
    assert found.answers["sequential"].unless.option == "--initial 0"
    assert "unless" not in str(found).partition("\n")[0]
    assert "violated linearizable" in str(found)


@pytest.mark.integration
@pytest.mark.parametrize("form", ["text", "json", "ndjson", "html", "svg"])
def test_every_form_of_the_answer_has_the_assumptions(form, tmp_path, capsys):
    text = edn(calls("0 read [:a nil] -> [:a 0]", "0 write [:b nil]", "0 read [:b nil]"))
    (file := tmp_path / "h.edn").write_text(text, "utf-8")
    assert main(["consistency", str(file), "--format", form]) == 1
    out = unescape(capsys.readouterr().out)
    for said in (
        "--object KIND",
        "the initial value of every key was nil",
        "--nil unknown",
        "(--initial 0)",
    ):
        assert said in out
    if form == "json":
        jsonschema.validate(json.loads(out), schema("consistency"))


@pytest.mark.parametrize(
    "told",
    [
        ["0 write 1", "1 read nil", "1 read nil -> 1"],
        ["0 enqueue 1", "0 enqueue 2", "1 dequeue nil", "1 dequeue nil -> 2"],
        ["0 txn [[:w 1 2]]", "1 txn [[:r 1 nil]]", "1 txn [[:r 1 nil]] -> [[:r 1 2]]"],
        ["0 txn [[:append 1 2]]", "1 txn [[:r 1 nil]]", "1 txn [[:r 1 nil]] -> [[:r 1 [2]]]"],
    ],
)
def test_nil_can_mean_that_the_client_does_not_know(told):
    usual, other = judged(*told), judged(*told, nil="unknown")
    assert (usual.verdict, other.verdict) == (Verdict.VIOLATED, Verdict.HOLDS)
    assert ["nil" in [a.about for a in each.assumptions] for each in (usual, other)] == [
        True,
        False,
    ]


def test_a_failed_cas_of_an_old_log_can_be_ignored():
    events = calls("0 write 1", "0 cas [1 2] fail", "0 read nil -> 1")
    old = history("".join(f"INFO  jepsen.util - {p}\t:{t}\t:{f}\t{v}\n" for p, t, f, v in events))
    (usual,), (other,) = (spanproof.consistency(old, ignore_failed_cas=b) for b in (False, True))
    assert (usual.verdict, other.verdict) == (Verdict.VIOLATED, Verdict.HOLDS)
    assert ["--ignore-failed-cas" in str(each) for each in (usual, other)] == [True, False]


@pytest.mark.integration
def test_check_says_what_it_assumed_in_every_form():
    recording = spanproof.Recording(traced([reads(0, 10, 7)]))
    recording.mappings = [replace(REGISTER, level="linearizable", complete=True, initial=...)]
    report = spanproof.check(recording, only=["consistency"])
    for out in (report.text(), unescape(report.html()), json_report.render(report)):
        assert "the initial value was 0 (initial = VALUE in a mapping" in out
        assert "unless the initial value was 7 (initial = 7 in a mapping" in out


# -- together


def kept_together(parts, accesses) -> bool:
    """One view a session, with what each guarantee keeps in order."""
    (source,) = oracle.choices(accesses, 0)
    writes = {v for v, a in enumerate(accesses) if a.put is not None}
    for session in {a.session for a in accesses}:
        mine = {r: w for r, w in source.items() if accesses[r].session == session}
        edges = set().union(*(oracle.view_order(x, accesses, source, session) for x in parts))
        if not oracle.orders(accesses, writes | set(mine), edges, mine):
            return False
    return True


@pytest.mark.integration
@pytest.mark.parametrize("n", [60, pytest.param(5000, marks=pytest.mark.extended)])
def test_guarantees_together_are_what_their_definitions_say(n):
    dice, n_violated = random.Random(5), 0
    several = [parts for k in (2, 3, 4) for parts in combinations(GUARANTEES, k)]
    # One implies the other, so `jointly` never asks for just these.
    several.remove(("read-your-writes", "weak-read-your-writes"))
    for _ in range(n):
        accesses, parts = draw(dice), dice.choice(several)
        found = sessions.together(of_accesses(accesses), "a+b", frozenset(parts), Budget())
        wanted = kept_together(parts, accesses) or oracle.holds("ccv", accesses)
        assert (found.verdict is Verdict.HOLDS) == wanted, (parts, accesses)
        n_violated += not wanted
        for view in found.views.values():
            assert len(set(view.tolist())) == view.size
    assert n_violated > n // 20


OWN_OLDER = ("0 write 1", "0 write 2", "0 read nil -> 1")
REPLY = (*OWN_OLDER[:2], "1 read nil -> 2", "1 write 3", "2 read nil -> 3", "2 read nil -> 1")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("told", "levels"),
    [
        (OWN_OLDER, ["weak-read-your-writes", "monotonic-writes"]),
        (
            ["0 write 1", "1 read nil -> 1", "1 write 2", "1 read nil -> 1"],
            ["read-your-writes", "writes-follow-reads"],
        ),
        (
            REPLY,
            ["monotonic-writes", "writes-follow-reads"],
        ),
        (
            REPLY,
            ["pram", "writes-follow-reads"],
        ),
    ],
)
def test_what_keeps_each_level_alone_may_break_them_together(told, levels):
    assert [judged(*told, levels=[level]).verdict for level in levels] == [Verdict.HOLDS] * 2
    found = judged(*told, levels=levels)
    assert found.verdict is Verdict.VIOLATED
    assert found.answers[found.asked[-1]].rows[0] == len(told) - 1
    assert "✗" in found.svg


def test_a_causal_store_keeps_all_guarantees_though_it_orders_a_late_write_first():
    told = ["0 write [:z 1]", "0 write [:x 1]", "0 write [:y 1]", "1 write [:x 2]"]
    told += ["1 read [:z nil]", "1 read [:y nil] -> [:y 1]", "1 read [:x nil] -> [:x 2]"]
    assert judged(*told, levels=["pram"]).verdict is Verdict.VIOLATED
    assert judged(*told, levels=GUARANTEES).verdict is Verdict.HOLDS


def test_levels_that_are_judged_apart_say_so():
    told = ("0 write 1", "1 read nil -> 1")
    assert "cache and pram were checked separately" in str(judged(*told, levels=["cache", "pram"]))
    assert "apart" not in str(judged(*told, levels=GUARANTEES))


def test_check_says_too_that_levels_are_judged_apart():
    spans = traced([write(0, 10, also={"who": "a"}), reads(20, 30, also={"who": "b"})])
    told = checked(spans, [replace(REGISTER, level="cache,pram")])
    assert "cache and pram were checked separately" in "".join(told.assumed)


def test_a_read_without_a_balance_hides_no_other():
    told = ["0 read nil -> [5 5]", "0 read nil -> [5 nil]"]
    for more, verdict in (([], Verdict.UNKNOWN), (["0 read nil -> [-1 5]"], Verdict.VIOLATED)):
        assert {a.verdict for a in judged(*told, *more).answers.values()} == {verdict}


def test_levels_that_are_named_one_by_one_are_all_promised(tmp_path):
    path = tmp_path / "h.edn"
    path.write_text(edn(calls("0 write 1", "0 write 2", "0 read nil -> 1")))
    levels = ["--levels", "weak-read-your-writes", "--levels", "monotonic-writes"]
    assert main(["consistency", str(path), *levels]) == 1


def test_a_run_without_operations_is_unknown_at_any_level(tmp_path):
    path = tmp_path / "h.edn"
    path.write_text("{:process :nemesis, :type :info, :f :start, :value nil}\n")
    assert main(["consistency", str(path), "--levels", "serializable"]) == 3


def test_a_set_is_told_as_it_is_drawn():
    told = str(judged("0 add 1", "0 add 2", "1 read nil -> #{2}"))
    assert "read() = [2] by process 1, which began after add(1) by process 0" in told


def test_the_steps_of_a_transaction_are_written_as_elles_keywords(tmp_path, capsys):
    path = tmp_path / "h.edn"
    path.write_text(
        edn(calls('0 txn [[:append "r" 2] [:r "r" nil]] -> [[:append "r" 2] [:r "r" [2]]]'))
    )
    assert main(["history", str(path), "--format", "edn"]) == 0
    assert ':value [[:append "r" 2] [:r "r" [2]]]}' in capsys.readouterr().out


def test_prefix_and_psi_together_are_snapshot_isolation():
    one = transactions_of("transactions", [Transaction([("r", "x", 0)], "a")])
    (found,) = spanproof.consistency(one, levels=["prefix", "psi"])
    assert found.asked == ("prefix", "psi", "snapshot-isolation")


def test_a_mapping_promises_several_levels_together(tmp_path):
    text = '[history.a]\nf = "attr:f"\nlevel = ["weak-read-your-writes", "monotonic-writes"]\n'
    (file := tmp_path / "m.toml").write_text(text, "utf-8")
    (mapping,) = read_mappings(str(file))
    same = {"who": "a"}
    spans = traced([write(0, 10, also=same), write(20, 30, 2, also=same), reads(40, 50, also=same)])
    told = checked(spans, [replace(REGISTER, level=mapping.level)])
    assert told.counts == {"consistency.session": 1}
    assert "violates weak-read-your-writes+monotonic-writes" in told.findings[0].message


@pytest.mark.integration
@pytest.mark.parametrize("seen", [1, 0])
@pytest.mark.parametrize("level", ["read-your-writes", ""])
def test_a_session_must_read_its_own_last_write(level, seen):
    same = {"who": "a"}
    spans = [write(0, 10, also=same), write(20, 30, 2, also=same), reads(40, 50, seen, also=same)]
    (finding,) = checked(traced(spans), [replace(REGISTER, level=level)]).findings
    assert finding.evidence["level"] == "read-your-writes"


# -- the mark, and keys


def test_the_accused_is_a_read_at_every_level():
    dice, n_violated = random.Random(8), 0
    for _ in (tries := range(count_examples(40))):
        (found,) = spanproof.consistency(of_accesses(draw(dice)), settling=0)
        for answer in found.answers.values():
            if answer.verdict is Verdict.VIOLATED:
                n_violated += 1
                assert operation(found.history, answer.rows[0]).f == "read", answer.level
    assert n_violated > len(tries)


@pytest.mark.parametrize("last", ["0 dequeue nil", "0 dequeue nil -> 1"])
def test_the_accused_is_the_answer_also_where_a_rule_decides(last):
    found = judged("0 enqueue 0", "0 enqueue 1", last, budget=Budget(steps=0))
    answer = found.answers["linearizable"]
    assert (answer.algorithm, answer.rows[0]) == ("queue rule", 2)


ONE_OF_EACH = {
    "register": lambda n: [("write", n, None), ("read", None, n)],
    "kv": lambda n: [("put", n, None), ("get", None, n)],
    "counter": lambda n: [("add", n, None), ("read", None, n)],
    "set": lambda n: [("add", n, True), ("read", None, [n])],
    "stack": lambda n: [("push", n, None), ("pop", None, n)],
    "mutex": lambda _n: [("acquire", None, None), ("release", None, None)],
    "multi-register": lambda n: [("txn", [["w", "x", n]], None), ("txn", [["r", "x", n]], None)],
    "bank": lambda n: [("read", None, [n, 0]), ("read", None, [0, n])],
    "comments": lambda n: [("write", n, None), ("read", None, [n])],
    "log": lambda n: [("send", ["t", n], 0), ("poll", {"t": 0}, {"t": [[0, n]]})],
}


@pytest.mark.integration
@pytest.mark.parametrize("kind", ONE_OF_EACH)
def test_a_key_says_which_object_whatever_its_kind(kind):
    def verdict(keys):
        steps = [(ONE_OF_EACH[kind](n)[i], key) for i in (0, 1) for n, key in enumerate(keys, 1)]
        told = [
            Operation(*call, invoke=2 * at, returned=2 * at + 1, process=at, key=key)
            for at, (call, key) in enumerate(steps)
        ]
        return spanproof.consistency(history_of(kind, told))[0].verdict

    assert (verdict("ab"), verdict("aa")) == (Verdict.HOLDS, Verdict.VIOLATED)


def test_two_keys_of_one_operation_are_refused():
    with pytest.raises(UsageError, match="also the key 'b'"):
        history_of("kv", [Operation("get", "a", 1, key="b")])


# -- SQLSTATE 40003


def test_a_statement_whose_completion_is_unknown_may_have_been_done():
    postgresql = pytest.importorskip("spanproof.runtime.stores.postgresql")
    errors = postgresql.psycopg.errors
    assert postgresql._cut_off(errors.StatementCompletionUnknown())
    assert not postgresql._cut_off(errors.SerializationFailure())


@pytest.mark.parametrize(("state", "n_errors"), [("40003", 0), ("40001", 1)])
def test_40003_stays_open_even_where_errors_are_taken_for_failures(state, n_errors):
    said = {"db.system.name": "postgresql", "db.response.status_code": state, "error.type": "Error"}
    spans = traced([write(0, 10, 5, also=said), reads(20, 30, 5)])
    outcome = REGISTER.outcome._replace(default="fail")
    told = checked(spans, [replace(REGISTER, level="linearizable", complete=True, outcome=outcome)])
    assert (sum(told.counts.values()), told.lacking) == (n_errors, "")
