"""The findings that the records of `dev --races` give, in each form of the report."""

import gzip
import json
from itertools import permutations

import msgspec
import pytest
from tests.support.baselines import read_empty_baseline
from tests.support.paths import ROOT

import spanproof
from spanproof.findings.races import BY_HARM
from spanproof.findings.replays import RECORD, Record, Row, describe_skip, encode_record
from spanproof.mcp.findings import list_findings
from spanproof.report.banner import describe_faults, describe_outcome
from spanproof.report.known import baseline_of
from spanproof.topics.replays.codes import CODES

CLUB = ROOT / "tests/data/replays/club.jsonl.gz"
LINES = gzip.decompress(CLUB.read_bytes()).decode().splitlines()


def read_record(line):
    [span] = json.loads(line)["resourceSpans"][0]["scopeSpans"][0]["spans"]
    return msgspec.json.decode(span["attributes"][0]["value"]["stringValue"], type=Record)


PROOFS = {one.proof.code: one.proof for one in map(read_record, LINES) if one.proof}


def check(folder, *records, **options):
    spans = [
        {
            "traceId": f"{n:032x}",
            "spanId": f"{n:016x}",
            "name": "replay",
            "startTimeUnixNano": str(10**18),
            "endTimeUnixNano": str(10**18),
            "attributes": [{"key": RECORD, "value": {"stringValue": text}}],
        }
        for n, one in enumerate(records, 1)
        for text in [one if isinstance(one, str) else encode_record(one)]
    ]
    path = folder / "records.json"
    path.write_text(json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]}))
    return spanproof.check(str(path), only="replay", **options)


def test_the_codes_are_in_the_order_of_their_harm():
    assert (*CODES,) == BY_HARM == tuple(one.code for one in spanproof.check(str(CLUB)).findings)


@pytest.mark.integration
def test_one_stale_write_is_one_finding_with_the_worst_proof_of_the_newest_code(tmp_path):
    def record(code, version):
        return Record("POST /a", version, msgspec.structs.replace(PROOFS[code], key="one"))

    records = record(BY_HARM[0], 1), record(BY_HARM[2], 2), record(BY_HARM[4], 2)
    for order in permutations(records):
        assert [one.code for one in check(tmp_path, *order).findings] == [BY_HARM[2]]


@pytest.mark.integration
@pytest.mark.parametrize(("version", "n_findings"), [(0, 1), (1, 1), (2, 2)])
def test_what_a_fix_leaves_of_a_race_does_not_hide_it(tmp_path, version, n_findings):
    codes = BY_HARM[1], BY_HARM[-1]
    race, rest = (msgspec.structs.replace(PROOFS[code], key="one") for code in codes)
    for order in permutations((Record("POST /a", 1, race), Record("POST /a", version, rest))):
        assert (*(one.code for one in check(tmp_path, *order).findings),) == codes[:n_findings]


@pytest.mark.integration
@pytest.mark.parametrize("code", BY_HARM)
def test_all_but_the_harmless_fail_a_build(tmp_path, code):
    record = Record("POST /a", 1, PROOFS[code])
    verdicts = [check(tmp_path, record, fail_on=level).verdict.word for level in ("never", None)]
    assert verdicts == ["passed", "passed" if code == "replay.harmless" else "failed"]


def make_record(code, **fields):
    return Record("POST /a", 1, msgspec.structs.replace(PROOFS[code], **fields))


def write_baseline(folder, *records, **fields):
    text, _n_faults = baseline_of(check(folder, *records).findings)
    (path := folder / "known.json").write_text(json.dumps(json.loads(text) | fields))
    return str(path)


def add_former_key(record, former_key):
    """Return its JSON as earlier releases stored it."""
    content = json.loads(encode_record(record))
    content["proof"] |= {"former_key": former_key, "revision": 2}
    return json.dumps(content)


def test_the_entry_of_one_race_hides_no_other(tmp_path):
    records = [make_record(BY_HARM[1], key="old")]
    records += (add_former_key(make_record(BY_HARM[1], key=key), "old") for key in "ab")
    for known, others in zip(records, (["a", "b"], ["b", "old"], ["a", "old"]), strict=True):
        report = check(tmp_path, *records, baseline=write_baseline(tmp_path, known))
        assert sorted(one.key.split()[-1] for one in report.findings) == others
        assert report.verdict.word == "failed"


@pytest.mark.parametrize(("revision", "verdict"), [(1, "failed"), (2, "failed"), (3, "passed")])
def test_a_baseline_of_the_release_excuses_only_the_races_that_it_missed(
    tmp_path, revision, verdict
):
    baseline = write_baseline(tmp_path, Record(tried=(1, 1, 1)), **read_empty_baseline())
    report = check(tmp_path, make_record(BY_HARM[1], revision=revision), baseline=baseline)
    assert (len(report.findings), report.verdict.word) == (1, verdict)


def test_a_finding_has_the_lines_of_helpers_and_json_has_all_steps(tmp_path):
    read = Row("A", "SELECT card", "app.py", 3, "spend", "read", ("db.py", 5, "load"))
    write, rest = Row("A", "UPDATE card", "app.py", 7, "spend", "write"), Row("B", "SELECT page")
    fields = {"schedule": [read, write], "steps": [read, rest, write], "n_hidden": 1}
    [finding] = check(tmp_path, make_record(BY_HARM[1], handler=None, **fields)).findings
    assert [str(frame.place) for frame in finding.frames] == ["app.py:3", "app.py:7", "db.py:5"]
    assert str(finding.source) == "app.py:7"
    assert "(1 other statement is not shown; --json has all)" in finding.details
    assert [len(finding.evidence[key]) for key in ("schedule", "all_steps")] == [2, 3]
    assert finding.evidence["schedule"][0]["sent_by"] == {"path": "db.py", "line": 5}


def test_the_reason_for_a_skip_comes_before_a_list_of_routes():
    routes = [f"POST /{n}" for n in range(9)]
    assert (
        describe_skip(routes[:1], "", "you skipped it") == "POST /0 was not raced: you skipped it"
    )
    sentence = describe_skip(routes, "", "you skipped it")
    assert sentence.startswith("9 routes were not raced: you skipped it. They are POST /0, ")
    assert sentence.endswith("POST /7 and 1 more")


@pytest.mark.parametrize("text", ["", "{", "[]", '{"proof": {"code": "replay.deadlock"}}'])
def test_a_damaged_record_is_no_pass(tmp_path, text):
    [result] = check(tmp_path, text, Record(tried=(1, 1, 1))).checks
    assert (result.verdict.word, result.reason) == (
        "unknown",
        "a replay was not raced: its record cannot be read",
    )


@pytest.mark.parametrize(
    ("n_limited", "end"), [(0, ""), (2, "; further pairs of 2 routes were left out")]
)
def test_the_report_says_that_pairs_were_left_out(tmp_path, n_limited, end):
    report = check(tmp_path, Record(tried=(5, 9, 20), n_limited=n_limited))
    assert f"raced: 5 different requests, in 9 pairs and 20 schedules{end}" in str(report).split(
        "\n"
    )


def test_a_record_without_a_format_has_the_first_and_a_later_one_is_no_pass(tmp_path):
    fields = json.loads(encode_record(Record("POST /a", 1, PROOFS[BY_HARM[0]])))
    assert fields.pop("format") == 1
    assert [one.code for one in check(tmp_path, json.dumps(fields)).findings] == [BY_HARM[0]]
    [result] = check(tmp_path, json.dumps(fields | {"format": 2})).checks
    assert result.verdict.word == "unknown"
    assert "format 2, which needs a later version" in result.reason


@pytest.mark.integration
def test_each_card_has_the_two_requests_side_by_side_and_a_test():
    report = spanproof.check(str(CLUB))
    findings = describe_outcome(report, describe_faults(report))
    for card in findings.cards:
        drawn = msgspec.json.encode(card.diagram.wide).decode()
        assert all(f"{name}: " in drawn for name in "AB")
        assert "served_club.py:" in drawn
        assert "assert_no_race(" in card.test
    assert [card.is_brief for card in findings.cards] == [False] * 4 + [True] * 3
    assert "raced: 8 different requests" in str(vars(list_findings(findings, 0)))


@pytest.mark.parametrize(("version", "n_findings"), [(1, 0), (2, 1)])
def test_a_proof_that_is_replaced_before_any_edit_is_no_finding(tmp_path, version, n_findings):
    proven = Record("POST /a", 1, proof := PROOFS[BY_HARM[2]])
    replaced = Record("POST /a", version, decided=(proof.code, proof.key, "replaced", ""))
    assert len(check(tmp_path, proven, replaced).findings) == n_findings
    assert len(check(tmp_path, proven, replaced, proven).findings) == 1


def test_a_race_does_not_hide_the_routes_that_were_not_raced(tmp_path):
    race, skip = Record("POST /a", 1, PROOFS[BY_HARM[0]]), Record("POST /b", skipped="no room")
    assert "unknown: replay: POST /b was not raced: no room" in str(check(tmp_path, race, skip))
    assert "unknown: " not in str(check(tmp_path, race))
