"""The findings that the records of `dev --races` give, in each form of the report."""

import gzip
import json
from itertools import permutations

import msgspec
import pytest
from tests.support.paths import ROOT

import spanproof
from spanproof.findings.replays import BY_HARM, RECORD, Record, encode_record
from spanproof.mcp.findings import list_findings
from spanproof.report.banner import describe_faults, describe_outcome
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


def test_one_stale_write_is_one_finding_with_the_worst_proof_of_the_newest_code(tmp_path):
    def record(code, version):
        return Record("POST /a", version, msgspec.structs.replace(PROOFS[code], key="one"))

    records = record(BY_HARM[0], 1), record(BY_HARM[2], 2), record(BY_HARM[4], 2)
    for order in permutations(records):
        assert [one.code for one in check(tmp_path, *order).findings] == [BY_HARM[2]]


@pytest.mark.parametrize(("version", "n_findings"), [(0, 1), (1, 1), (2, 2)])
def test_what_a_fix_leaves_of_a_race_does_not_hide_it(tmp_path, version, n_findings):
    codes = BY_HARM[1], BY_HARM[-1]
    race, rest = (msgspec.structs.replace(PROOFS[code], key="one") for code in codes)
    for order in permutations((Record("POST /a", 1, race), Record("POST /a", version, rest))):
        assert (*(one.code for one in check(tmp_path, *order).findings),) == codes[:n_findings]


@pytest.mark.parametrize("code", BY_HARM)
def test_all_but_the_harmless_fail_a_build_on_request(tmp_path, code):
    record = Record("POST /a", 1, PROOFS[code])
    verdicts = [check(tmp_path, record, fail_on=level).verdict.word for level in (None, "bug")]
    assert verdicts == ["passed", "passed" if code == "replay.harmless" else "failed"]


@pytest.mark.parametrize("text", ["", "{", "[]", '{"proof": {"code": "replay.deadlock"}}'])
def test_a_damaged_record_is_no_pass(tmp_path, text):
    [result] = check(tmp_path, text, Record(tried=(1, 1, 1))).checks
    assert (result.verdict.word, result.reason) == (
        "unknown",
        "a replay was not raced: its record cannot be read",
    )


def test_a_record_without_a_format_has_the_first_and_a_later_one_is_no_pass(tmp_path):
    fields = json.loads(encode_record(Record("POST /a", 1, PROOFS[BY_HARM[0]])))
    assert fields.pop("format") == 1
    assert [one.code for one in check(tmp_path, json.dumps(fields)).findings] == [BY_HARM[0]]
    [result] = check(tmp_path, json.dumps(fields | {"format": 2})).checks
    assert result.verdict.word == "unknown"
    assert "format 2, which needs a later version" in result.reason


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
