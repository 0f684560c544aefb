"""Keyed monitors: each kind of the shipped ones, and what the engine promises a monitor."""

import pytest
from tests.support.shared import rows_in, shared

import spanproof
from spanproof import Monitor, UsageError, Verdict, Violation


def lock(message, client, transaction, kind, result="null"):
    return (
        f"INFO : MessageType={message}, ClientID={client}, LockID=0, TransactionType={kind}, "
        f"TransactionID={transaction}, Result={result}"
    )


def locks(*calls):
    return [
        line
        for n, (client, kind, result) in enumerate(calls)
        for line in (lock("REQUEST", client, n, kind), lock("RESPONSE", client, n, kind, result))
    ]


def bank(asked, left, result):
    opening = "MessageType=RESPONSE; TransactionType=CREATE_ACCOUNT; Message=[[0, 5.0], [1, 100.0]]"
    line = (
        "MessageType={}; AccountID=1; TransactionType=WITHDRAW; Amount={}; TransactionID=7; "
        "Result={}"
    )
    return [opening, line.format("REQUEST", asked, "null"), line.format("RESPONSE", left, result)]


def found(tmp_path, monitor, lines, **options):
    (tmp_path / "log").write_text("\n".join(lines))
    report = spanproof.check(tmp_path / "log", monitor=monitor, **options)
    assert report.verdict is (Verdict.VIOLATED if report.findings else Verdict.HOLDS)
    return [(finding.evidence["event"], finding.evidence["kind"]) for finding in report.findings]


HELD = (1, "LOCK", "SUCCESS")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("monitor", "lines", "expected"),
    [
        (
            "lock_server",
            locks(
                HELD, (2, "LOCK", "FAIL"), (2, "RELEASE", "FAIL"), (1, "RELEASE", "SUCCESS"), HELD
            ),
            [],
        ),
        (
            "lock_server",
            locks(HELD, (2, "LOCK", "SUCCESS"), (1, "RELEASE", "SUCCESS")),
            [(4, "granted_while_held")],
        ),
        ("lock_server", locks((1, "LOCK", "FAIL")), [(2, "refused_while_free")]),
        (
            "lock_server",
            locks(HELD, (2, "RELEASE", "SUCCESS")),
            [(4, "release_by_non_owner_accepted")],
        ),
        ("lock_server", locks(HELD, (1, "RELEASE", "FAIL")), [(4, "release_by_owner_refused")]),
        ("lock_server", locks((1, "LOCK", "FAIL"))[1:], [(1, "response_without_request")]),
        ("bank_balance", bank(90, 10, "SUCCESS"), []),
        ("bank_balance", bank(91, 100, "FAIL"), []),
        ("bank_balance", bank(30, 71, "SUCCESS"), [(3, "wrong_balance")]),
        ("bank_balance", bank(95, 99, "FAIL"), [(3, "wrong_balance")]),
        ("bank_balance", bank(95, 5, "SUCCESS"), [(3, "below_minimum")]),
        ("bank_balance", bank(90, 100, "FAIL"), [(3, "wrong_refusal")]),
        (
            "increasing_per_key",
            ["1, a, 9", "2, b, 1", "3, a, 10", "4, a, 10", "5, a, 11"],
            [(4, "not_increasing")],
        ),
        (
            "increasing_per_key",
            ["time;key;value", "1;a;2", "[web] 2\ta\t1"],
            [(3, "not_increasing")],
        ),
        (
            "alternating_per_key",
            ["1, a, 1", "2, b, 1", "3, a, 0", "4, a, 0"],
            [(4, "not_alternating")],
        ),
        (
            "counts_per_node",
            ["params, 1, a, 1, 0, 2", "2, a, 1, 1", "3, a, 2, 0", "finished, 4, a"],
            [],
        ),
        (
            "counts_per_node",
            ["params, 1, a, 1, 0, 2", "2, a, 1, 1", "finished, 4, a"],
            [(3, "wrong_counts")],
        ),
        ("start_end_pairs", ["1, a, x, start", "2, a, x, start"], [(2, "started_twice")]),
        ("start_end_pairs", ["1, a, x, start", "2, b, x, end"], [(2, "ended_without_start")]),
        ("start_end_pairs", ["1, a, x, start", "2, a, finished"], [(2, "never_ended")]),
    ],
)
def test_each_kind(tmp_path, monitor, lines, expected):
    assert found(tmp_path, monitor, lines) == expected


@pytest.mark.parametrize(
    ("monitor", "lines", "kind"),
    [
        ("start_end_pairs", ["1, a, x, start"], "never_ended"),
        ("counts_per_node", ["params, 1, a, 1, 0, 2", "2, a, 1, 1"], "wrong_counts"),
        ("counts_per_node", ["2, a, 1, 1", "finished, 3, a"], "wrong_counts"),
        ("bank_balance", bank(30, 70, "SUCCESS")[::2], "wrong_balance"),
    ],
)
def test_a_line_that_is_not_there_counts_only_in_a_complete_log(tmp_path, monitor, lines, kind):
    assert found(tmp_path, monitor, lines, threads=spanproof.Threads(complete=True)) == [
        (len(lines), kind)
    ]
    assert spanproof.check(tmp_path / "log", monitor=monitor).verdict is Verdict.UNKNOWN


def test_lines_are_sorted_by_time_only_if_asked(tmp_path):
    lines = ["10.25, a, 3", "9, a, 1", "10.125, a, 2"]
    assert len(found(tmp_path, "increasing_per_key", lines)) == 2
    assert found(tmp_path, "increasing_per_key", lines, sort=True) == []


def test_the_state_stays_after_a_violation_and_finish_sees_the_last(tmp_path):
    total = Monitor(
        name="total",
        pattern=r"(?P<key>\w) (?P<n>-?\d)",
        init=lambda _key: 0,
        step=lambda n, line: (
            n + int(line["n"]) if n + int(line["n"]) >= 0 else Violation("negative")
        ),
        finish=lambda n: Violation("left") if n else None,
    )
    assert found(tmp_path, total, ["a 1", "b 2", "a -2", "noise", "a -1"]) == [
        (3, "negative"),
        (2, "left"),
    ]
    (row,) = spanproof.check(tmp_path / "log", monitor=total).checks
    assert (row.check, row.covered["lines"], row.covered["skipped_lines"]) == (
        "monitor.total",
        4,
        1,
    )


def test_a_log_without_a_matching_line_is_no_pass(tmp_path):
    (tmp_path / "log").write_text("hello\n")
    assert spanproof.check(tmp_path / "log", monitor="lock_server").verdict is Verdict.UNKNOWN
    with pytest.raises(UsageError, match="did you mean lock_server"):
        spanproof.check(tmp_path / "log", monitor="lockserver")


@pytest.mark.integration
def test_the_logs_of_pobserve():
    folder = shared("distributed/keyed-monitors")
    for row in rows_in(folder / "verdicts.csv"):
        report = spanproof.check(folder / row["file"], monitor=row["monitor"])
        assert report.verdict.value == row["verdict"]
        assert {f.evidence["kind"] for f in report.findings} == {row["first_violation"]} - {""}
