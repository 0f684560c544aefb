"""Which findings are ignored or known, and what a baseline's file holds."""

import json
from dataclasses import replace

import pytest

from spanproof import Harm, Severity, UsageError
from spanproof.findings.faults import NamedFinding, identify
from spanproof.findings.harm import Impact
from spanproof.findings.spans import SpanLine
from spanproof.report.known import (
    baseline_of,
    known,
    list_entries,
    refuse_other_file,
    refuse_partial,
    write_baseline,
)
from spanproof.report.revisions import REVISIONS
from spanproof.topics.registry import BUILT_IN

LOOP, ORIGIN, GAP = "pattern.n_plus_one", "status.origin", "pattern.gap"
ALL_CODES = frozenset(BUILT_IN.list_codes())
SPAN = SpanLine(span_id="01", service="", name="GET", kind="server", start_ns=0, duration_ns=1)


def make_finding(key, code=LOOP, *, subject="", services=("shop",), is_minor=False, **fields):
    """Its identity is made of its key."""
    return NamedFinding(
        code=code,
        severity=Severity.NOTE,
        message="",
        trace_id="",
        spans=tuple(replace(SPAN, service=service) for service in services),
        evidence={},
        key=key,
        subject=subject or f"about {key}",
        impact=Impact(Harm.MINOR if is_minor else Harm.TIME_LOST),
        **fields,
    )


def join(*series):
    return make_finding("joined", series=series)


def make_minor(finding):
    return replace(finding, impact=Impact(Harm.MINOR))


BOOKS, TAGS, USERS = (make_finding(f"shop GET /{route}") for route in ("books", "tags", "users"))
CRASH = make_finding("shop GET /books HTTP 500", ORIGIN)
# What the baselines of older releases lack, in the file and in each entry.
LACKING = {
    "today": (),
    "without revisions": ("revisions",),
    "only fingerprints": ("revisions", "codes", "identity", "names", "minor"),
}


@pytest.fixture
def write(tmp_path):
    def write(*listed, release="today", **changes):
        def keep(fields):
            if "identity" in fields and "identity" in LACKING[release]:
                fields["fingerprint"] = fields["identity"]
            return {key: value for key, value in fields.items() if key not in LACKING[release]}

        content = json.loads(baseline_of(listed)[0], object_hook=keep) | changes
        (path := tmp_path / "known.json").write_text(json.dumps(content))
        return path

    return write


@pytest.mark.parametrize(
    ("ignore", "ignored"),
    [
        ([], ""),
        ([LOOP], "loop loop-in-bank"),
        (["pattern", "status"], "loop loop-in-bank call blamed-on-both"),
        ([f"{LOOP}:shop"], "loop"),
        ([f" {LOOP} : bank "], "loop-in-bank"),
        (["pattern:shop", f"{LOOP}:bank"], "loop loop-in-bank"),
        ([f"{ORIGIN}:shop"], "call"),
        ([f"{ORIGIN}:bank"], "call"),
        ([f"{ORIGIN}:bank", f"{ORIGIN}:mail"], "call blamed-on-both"),
        (["incident"], "incident"),
        (["incident.detected:shop"], "incident"),
    ],
)
def test_a_code_is_ignored_everywhere_or_for_a_service(ignore, ignored):
    findings = {
        "loop": BOOKS,
        "loop-in-bank": make_finding("a", services=["bank"]),
        "call": make_finding("b", ORIGIN, services=["shop", "bank"]),
        "blamed-on-both": make_finding("c", ORIGIN, blamed=("bank", "mail")),
        "incident": make_finding("d", "incident.detected"),
    }
    settled = known(ignore)
    assert [name for name, f in findings.items() if settled.ignores(f)] == ignored.split()
    assert not any(map(settled.knows, findings.values()))


@pytest.mark.parametrize("entry", ["", " ", ":shop", f"{LOOP}:", f"{LOOP}: "])
def test_an_ignored_entry_needs_its_code_and_after_a_colon_its_service(entry):
    with pytest.raises(UsageError, match="write CODE or CODE:service"):
        known([entry])


@pytest.mark.parametrize("release", ["today", "without revisions"])
@pytest.mark.parametrize(
    ("listed", "finding", "is_known"),
    [
        ([BOOKS], BOOKS, True),
        ([BOOKS], replace(BOOKS, message="other counts", trace_id="ff"), True),
        ([BOOKS], TAGS, False),
        ([BOOKS], replace(BOOKS, code=GAP), False),
        ([], BOOKS, False),
        ([CRASH], CRASH, True),
        ([CRASH], make_finding("shop GET /tags HTTP 500", ORIGIN), False),
        ([BOOKS, TAGS], join(BOOKS, TAGS), True),
        ([join(BOOKS, TAGS)], TAGS, True),
        ([join(BOOKS, TAGS)], join(TAGS, USERS), False),
    ],
)
def test_a_finding_is_new_if_the_baseline_lacks_any_of_its_series(
    write, release, listed, finding, is_known
):
    assert known([], write(*listed, release=release)).knows(finding) is is_known


@pytest.mark.parametrize("has_identity", [True, False])
def test_the_entry_of_a_race_hides_no_other_race(write, has_identity):
    """Its fingerprint is its identity, and the other race has that fingerprint too."""
    race = make_finding("card in spend", "replay.lasting_damage", subject="card in spend")
    entry = {"code": race.code, "fingerprint": identify(race)}
    baseline = known([], write(findings=[entry | {"identity": has_identity and identify(race)}]))
    assert baseline.knows(race)
    assert not baseline.knows(replace(race, key="card in refund"))


@pytest.mark.parametrize("release", ["today", "without revisions"])
@pytest.mark.parametrize(
    ("listed", "knows_serious"),
    [([BOOKS], True), ([make_minor(BOOKS)], False), ([make_minor(BOOKS), BOOKS], True)],
)
def test_a_finding_that_was_minor_is_new_once_it_is_not(write, release, listed, knows_serious):
    baseline = known([], write(*listed, make_minor(TAGS), release=release))
    assert (baseline.knows(make_minor(BOOKS)), baseline.knows(BOOKS)) == (True, knows_serious)


FIRST_REVISIONS = dict.fromkeys(REVISIONS, 1)


@pytest.mark.parametrize(
    ("written", "later_codes", "outdated"),
    [
        ({}, set(), {}),
        ({"codes": sorted(ALL_CODES - {GAP})}, {GAP}, {}),
        ({"revisions": REVISIONS | {LOOP: 3}}, set(), {LOOP: 3}),
        ({"revisions": REVISIONS | {LOOP: 1}}, set(), {LOOP: 1}),
        ({"release": "without revisions"}, set(), FIRST_REVISIONS),
        ({"release": "only fingerprints"}, set(), FIRST_REVISIONS),
        # A later version wrote these.
        ({"revisions": REVISIONS | {LOOP: 99}}, set(), {}),
        ({"codes": ["pattern.future"]}, set(), {}),
    ],
)
def test_a_baseline_says_which_rules_are_newer_than_it(write, written, later_codes, outdated):
    baseline = known([], write(BOOKS, **written))
    assert (baseline.later_codes, baseline.outdated) == (later_codes, outdated)


def test_findings_are_looked_at_one_by_one_only_if_some_of_their_code_may_be_spared(write):
    assert known([LOOP, f"{GAP}:shop"]).one_by_one == {GAP}
    assert known([], write(BOOKS, CRASH)).one_by_one == {LOOP, ORIGIN}
    assert known([LOOP], write(BOOKS, CRASH)).one_by_one == {ORIGIN}
    assert known([], write(revisions=REVISIONS | {LOOP: 3})).one_by_one == {LOOP}


def test_the_file_lists_each_series_once_and_in_order():
    def describe(finding):
        return {
            "code": LOOP,
            "names": finding.key,
            "identity": identify(finding),
        }

    findings = [make_minor(USERS), join(TAGS, BOOKS), BOOKS, make_minor(BOOKS)]
    text, n_faults = baseline_of(findings)
    assert json.loads(text) == {
        "schema": "spanproof.baseline/1",
        "findings": [describe(BOOKS), describe(TAGS), describe(USERS) | {"minor": True}],
        "codes": sorted(ALL_CODES),
        "revisions": REVISIONS,
    }
    assert (n_faults, baseline_of(reversed(findings))) == (3, (text, 3))


def test_an_entry_is_minor_unless_its_own_fault_was_also_serious():
    minor = make_minor(TAGS)
    entries = [entry for one in (BOOKS, make_minor(BOOKS), minor) for entry in list_entries(one)]
    listed = json.loads(write_baseline(entries))["findings"]
    assert {entry["names"]: "minor" in entry for entry in listed} == {
        BOOKS.key: False,
        minor.key: True,
    }


@pytest.mark.parametrize(
    "damage",
    [
        {"schema": "spanproof.report/1"},
        {"findings": None},
        {"findings": [1]},
        {"findings": [{"code": LOOP}]},
        {"codes": "all"},
        {"codes": [LOOP, 1]},
        {"revisions": [2]},
        {"revisions": None},
        {"revisions": {LOOP: "2"}},
        {"revisions": {LOOP: 0}},
        {"revisions": {LOOP: True}},
    ],
    ids=str,
)
def test_a_file_that_is_no_baseline_is_neither_read_nor_overwritten(write, damage):
    path = write(BOOKS, **damage)
    with pytest.raises(UsageError, match=r"known\.json: not a spanproof baseline"):
        known([], path)
    with pytest.raises(UsageError, match=r"known\.json exists and is not a spanproof baseline"):
        refuse_other_file(str(path))


def test_a_baseline_may_replace_nothing_an_empty_file_or_any_baseline(write, tmp_path):
    refuse_other_file(str(tmp_path / "new.json"))
    (empty := tmp_path / "empty.json").touch()
    refuse_other_file(str(empty))
    for release in LACKING:
        refuse_other_file(str(write(BOOKS, release=release)))


def test_a_partial_run_may_write_a_baseline_but_replace_none(write, tmp_path):
    refuse_partial(str(tmp_path / "new.json"), "a test failed")
    with pytest.raises(UsageError, match="a test failed, so the old baseline stays"):
        refuse_partial(str(write(BOOKS)), "a test failed")


def test_the_file_hides_a_credential_and_keeps_a_placeholder():
    secret = make_finding("password=hunter2")
    plain = make_finding("SELECT a FROM t WHERE id = ?")
    text = baseline_of([secret, plain])[0]
    assert ("hunter2" in text, "WHERE id = ?" in text) == (False, True)
