"""No damage to a line or to a monitor's pattern turns *failed* into *passed* without a word."""

import random
from dataclasses import replace

import pytest
from tests.support.misspellings import damaged_words

import spanproof
from spanproof import Monitor, UsageError, Verdict, Violation

LOCK = "MessageType={}, ClientID={}, LockID=0, TransactionType=LOCK, TransactionID={}, Result={}"
BANK = (
    "MessageType={}; AccountID=1; TransactionType=WITHDRAW; Amount={}; TransactionID=7; Result={}"
)
FAILING = {
    "lock_server": [
        LOCK.format(kind, client, client, result)
        for client in (1, 2)
        for kind, result in (("REQUEST", "null"), ("RESPONSE", "SUCCESS"))
    ],
    "bank_balance": [
        "TransactionType=CREATE_ACCOUNT; Message=[[1, 100]]",
        BANK.format("REQUEST", 95, "null"),
        BANK.format("RESPONSE", 100, "SUCCESS"),
    ],
    "increasing_per_key": ["1, 7, 5", "2, 7, 4"],
    "alternating_per_key": ["1, 7, 1", "2, 7, 1"],
    "counts_per_node": ["params, 1, 7, 1, 0, 2", "2, 7, 1, 1", "finished, 4, 7"],
    "start_end_pairs": ["1, 7, 3, start", "2, 7, 3, start"],
}
ORDERS = Monitor(
    name="orders",
    pattern=r"order (?P<key>\d+) (?P<what>paid|lost)$",
    step=lambda _state, line: Violation("lost") if line["what"] == "lost" else None,
)


@pytest.fixture
def check(tmp_path):
    def run(monitor, lines):
        (tmp_path / "log").write_text("\n".join(lines))
        return spanproof.check(tmp_path / "log", monitor=monitor)

    return run


def damaged_lines(line, rng):
    yield from (text for _, text in damaged_words(line))
    yield from (line[:k] for k in rng.sample(range(1, len(line)), 4))
    yield from (f"{line[:k]}\ufffd{line[k:]}" for k in range(len(line)) if line[k - 1] == ",")
    yield f"# {line}"


@pytest.mark.extended
@pytest.mark.parametrize("monitor", FAILING)
def test_a_damaged_line(check, monitor):
    lines, rng = FAILING[monitor], random.Random(0)
    assert check(monitor, lines).verdict is Verdict.VIOLATED
    for k, line in enumerate(lines):
        for damaged in damaged_lines(line, rng):
            if damaged.startswith(f"{k + 1},\ufffd"):
                continue  # another key is another log
            report = check(monitor, [*lines[:k], damaged, *lines[k + 1 :]])
            assert report.verdict is not Verdict.HOLDS or f"line {k + 1}:" in str(report), damaged


@pytest.mark.integration
def test_a_damaged_pattern(check):
    lines = ["order 1 paid", "order 2 lost"]
    assert check(ORDERS, lines).verdict is Verdict.VIOLATED
    for _, pattern in damaged_words(ORDERS.pattern):
        try:
            report = check(replace(ORDERS, pattern=pattern), lines)
        except (UsageError, KeyError):
            continue
        assert report.verdict is not Verdict.HOLDS or "order 2 lost" in str(report), pattern


def test_a_line_that_the_monitor_claims_keeps_it_from_passing(check):
    lines = ["order 1 paid", "server started", "order 2 lsot"]
    assert "2 skipped lines (first line 2: server started)" in str(check(ORDERS, lines))
    claiming = replace(ORDERS, claims="order")
    assert check(claiming, lines[:2]).verdict is Verdict.HOLDS
    assert check(claiming, lines).verdict is Verdict.UNKNOWN


def test_an_unknown_result_is_not_taken_for_a_refusal(check):
    *lines, last = FAILING["lock_server"]
    assert check("lock_server", [*lines, last[:-1]]).verdict is Verdict.UNKNOWN
