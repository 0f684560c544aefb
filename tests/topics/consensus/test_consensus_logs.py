"""Consensus as people log it: others' formats, mappings, partial and broken logs."""

import gzip
import json

import pytest
from tests.support.consensus_verdicts import COMPLETE, failed, verdicts
from tests.support.paths import ROOT
from tests.support.shared import rows_in, shared

import spanproof
from spanproof import TraceError, UsageError, Verdict
from spanproof.protocols.raft.cases import answer

EXAMPLES = ROOT / "examples/consensus"


def written(tmp_path, lines, name="log"):
    path = tmp_path / name
    path.write_text("".join(f"{x if isinstance(x, str) else json.dumps(x)}\n" for x in lines))
    return path


# -- logs


def etcd(node, name, term, *, role="Follower", commit=0, log=0, vote="0", **message):
    state = {"term": term, "vote": vote, "commit": commit}
    event = {
        "name": name,
        "nid": node,
        "state": state,
        "role": f"State{role}",
        "log": log,
        "conf": [["1", "2", "3"], []],
    }
    return {
        "tag": "trace",
        "event": event | ({"msg": {"term": term, "from": node} | message} if message else {}),
    }


GRANT = {"name": "SendRequestVoteResponse", "type": "MsgVoteResp"}
TWO_VOTES = [
    etcd("1", term=2, to="2", **GRANT),
    etcd("1", "Ready", 2),
    etcd("1", term=2, to="3", **GRANT),
]


@pytest.mark.integration
@pytest.mark.parametrize(
    "spelt",
    [
        "\r\n".join,
        lambda lines: "\n".join(f"\x1b[32mINFO\x1b[0m {line}\x1b[0m" for line in lines),
        lambda lines: "\ufeff" + "\n".join(lines),
        lambda lines: "\n".join(f"[2026-01-01T10:00:00Z] pod/etcd-0 {line}" for line in lines),
        lambda lines: json.dumps(list(map(json.loads, lines)), indent=2),
        lambda lines: "\n".join([*lines, '{"level": "info", "msg": "bye"}', "exit 0"]),
    ],
)
def test_etcd_s_lines_as_people_have_them(tmp_path, spelt):
    (tmp_path / "log").write_text(spelt(list(map(json.dumps, TWO_VOTES))), newline="")
    (finding,) = spanproof.check(tmp_path / "log").findings
    assert [finding.evidence[key] for key in ("event", "earlier_event", "node", "nodes")] == [
        3,
        1,
        "1",
        ["2", "3"],
    ]


def test_a_restart_is_no_fall_of_the_term_and_takes_back_a_vote_that_never_left(tmp_path):
    restart = [
        etcd("1", "InitState", 0),
        etcd("1", "ApplyConfChange", 0),
        etcd("1", "BecomeFollower", 2),
    ]
    assert failed(written(tmp_path, [TWO_VOTES[0], *restart, TWO_VOTES[2]])) == set()
    assert failed(written(tmp_path, [*TWO_VOTES[:2], *restart, TWO_VOTES[2]])) == {
        "raft.one_vote_per_term"
    }


def test_an_absence_counts_only_in_a_complete_recording(tmp_path):
    path = written(tmp_path, [etcd("1", "BecomeLeader", 2, role="Leader")])
    assert verdicts(path)["raft.votes_suffice"] == "unknown"
    assert failed(path, threads=COMPLETE) == {"raft.votes_suffice"}
    missing = {row.check: row.missing for row in spanproof.check(path).checks}
    assert (missing["raft.log_matching"], missing["raft.votes_suffice"]) == (("entries",), ())


def test_a_leader_with_too_short_a_log_is_found_without_entries(tmp_path):
    lines = [
        etcd("1", "Ready", 2, commit=5, log=5),
        etcd("2", "BecomeLeader", 3, role="Leader", log=4),
    ]
    assert failed(written(tmp_path, lines)) == {"raft.leader_completeness"}


def test_ccf_s_view_is_the_term(tmp_path):
    def line(node, function, view, commit=0):
        state = {"my_node_id": node, "current_view": view, "last_idx": commit, "commit_idx": commit}
        leadership = "Leader" if function == "become_leader" else "Follower"
        return {
            "tag": "tla",
            "msg": {"event": {"function": function}, "leadership": leadership, "state": state},
        }

    lines = [
        line("0", "become_leader", 2),
        line("1", "become_leader", 2),
        line("2", "commit", 2, 3),
        line("2", "commit", 1),
    ]
    assert failed(written(tmp_path, lines)) == {
        "raft.election_safety",
        "raft.term_monotonic",
        "raft.commit_monotonic",
    }


@pytest.mark.parametrize(
    ("line", "said"),
    [
        (json.dumps(TWO_VOTES[0])[:60], "line 4: .*truncated"),
        (json.dumps(etcd("1", "Ready", "two")), "line 4: Expected `int`"),
        (json.dumps(etcd("1", "Ready", 2**64)), "line 4: .* is not a term"),
        (json.dumps(etcd("1", "Ready", -2)), "line 4: .* is not a term"),
    ],
)
def test_a_broken_line_is_named(tmp_path, line, said):
    with pytest.raises(TraceError, match=said):
        spanproof.check(written(tmp_path, [*TWO_VOTES, line]))


def test_keep_going_judges_the_rest_and_never_passes(tmp_path):
    found = verdicts(written(tmp_path, [*TWO_VOTES, '{"tag": "tra']), keep_going=True)
    assert found.pop("raft.one_vote_per_term") == "violated"
    assert set(found.values()) == {"unknown"}


def test_a_file_for_each_node_is_one_run_and_other_files_are_runs_of_their_own(tmp_path):
    leads = [{"event": "became_leader", "node": node, "term": 1} for node in "ab"]
    a, b = (written(tmp_path, [event], event["node"]) for event in leads)
    assert failed([a, b]) == {"raft.election_safety"}
    other = written(tmp_path, [leads[1], {"event": "term_changed", "node": "c", "term": 1}])
    assert failed([a, other]) == set()


def test_a_leader_is_held_against_earlier_terms_in_whatever_order_the_nodes_stand(tmp_path):
    a = [{"event": "entry_applied", "node": "a", "term": 1, "index": 1, "entry_term": 1}]
    b = [{"event": "became_leader", "node": "b", "term": 2, "last_index": 0}]
    files = [written(tmp_path, lines, name) for name, lines in (("a", a), ("b", b), ("ba", b + a))]
    for source in (files[:2], files[1::-1], files[2]):
        assert failed(source) == {"raft.leader_completeness"}


def test_what_a_lost_restart_would_excuse_is_unknown_where_nodes_do_restart(tmp_path):
    lines = [{"event": "entry_committed", "node": "a", "index": index} for index in (7, 5)]
    path = written(tmp_path, [*lines, {"event": "restarted", "node": "a"}])
    assert verdicts(path)["raft.commit_monotonic"] == "unknown"
    assert failed(path, threads=COMPLETE) == {"raft.commit_monotonic"}


@pytest.mark.parametrize(
    ("values", "verdict"),
    [
        ((None, None), "unknown"),
        (({"k": 1, "v": 2}, {"v": 2, "k": 1}), "holds"),
        ((1, 2), "violated"),
    ],
)
def test_applied_entries_are_compared_by_what_is_said_of_them(tmp_path, values, verdict):
    lines = [
        {"event": "entry_applied", "node": n, "index": 1, "value": v} for n, v in enumerate(values)
    ]
    assert verdicts(written(tmp_path, lines))["raft.state_machine_safety"] == verdict


def test_one_acceptor_s_log_is_no_majority(tmp_path):
    lines = [
        {"event": "value_accepted", "node": "a", "proposal_number": n, "value": n} for n in (1, 2)
    ]
    assert verdicts(written(tmp_path, lines))["paxos.agreement"] == "unknown"


def test_the_logs_of_etcd_s_server_and_of_hashicorp_s_raft_are_recognised(tmp_path):
    lines = [f"INFO: {node} became leader at term 7" for node in ("8e9e05c5", "91bc3c39")]
    assert failed(written(tmp_path, lines)) == {"raft.election_safety"}
    lines = [
        '[INFO] agent.raft: entering candidate state: node="N" term=7',
        "[INFO] agent.raft: election won: tally=2",
    ]
    (finding,) = spanproof.check(
        [written(tmp_path, lines, f"{node}.log") for node in "ab"]
    ).findings
    assert (finding.evidence["nodes"], finding.evidence["term"]) == (["a", "b"], 7)


@pytest.mark.parametrize(
    ("mapping", "said"),
    [
        ("", "no \\[\\[rule"),
        ("[[rule]", ":1: expected"),
        ("[[rule]]\nevent='became_leeder'", "did you mean became_leader"),
        ("[[rule]]\nevent='became_leader'", "is missing"),
        ("[[rule]]\nevent='became_leader'\npattern='('", "regular expression"),
        ("[[rule]]\nevent='vote_granted'\npattern='x'", "needs the field candidate"),
        ("[[rule]]\nevent='restarted'\npattern='(?P<tern>x)'", "unknown field 'tern'"),
    ],
)
def test_a_wrong_mapping_says_what_is_wrong(tmp_path, mapping, said):
    with pytest.raises(UsageError, match=said):
        spanproof.check(EXAMPLES / "mine.log", log_map=str(written(tmp_path, [mapping])))


def rules(**patterns):
    return [f"[[rule]]\nevent='{event}'\npattern='{text}'" for event, text in patterns.items()]


def test_a_mapping_passes_only_what_its_rules_could_show(tmp_path):
    def judged(lines, **patterns):
        mapping = str(written(tmp_path, rules(**patterns), "map"))
        return verdicts(written(tmp_path, lines), log_map=mapping)

    lines = ["db-1  | won term 7", "db-2  | won term 6", "db-2  | entry 1 of 6"]
    won = {"became_leader": r"won term (?P<term>\d+)"}
    found = judged(
        lines,
        term_changed=r"new trem (?P<term>\d+)",
        appended_locally=r"entry (?P<index>\d+) of (?P<entry_term>\d+)",
        **won,
    )
    assert found["raft.election_safety"] == "holds"
    for name in ("term_monotonic", "log_matching", "implementation_panic"):
        assert found[f"raft.{name}"] == "unknown"
    assert judged([*lines, "db-2  | won term 7"], **won)["raft.election_safety"] == "violated"
    for last, verdict in (
        ("db-1  | bye", "holds"),
        ("db-1  | ABORT", "violated"),
        ("db-1  | panic: nil map", "unknown"),
        ("db-1  | panic: log not found", "violated"),
    ):
        found = judged([*lines, last], panicked="ABORT", **won)
        assert found["raft.implementation_panic"] == verdict


def test_events_pass_without_a_panic_only_if_panics_are_recorded(tmp_path):
    lines = [{"event": "became_leader", "node": "a", "term": 1}]
    assert verdicts(written(tmp_path, lines))["raft.implementation_panic"] == "unknown"
    lines.append({"recorded": ["panicked"]})
    assert verdicts(written(tmp_path, lines))["raft.implementation_panic"] == "holds"


def test_a_log_converts_to_spans_with_the_same_findings(tmp_path):
    log, options = EXAMPLES / "mine.log", {"log_map": str(EXAMPLES / "mine.toml")}
    spanproof.convert(log, str(tmp_path / "spans.json"), **options)
    assert verdicts(tmp_path / "spans.json") == verdicts(log, **options)


def test_answers_that_overtook_each_other_break_no_promise(tmp_path):
    lines = ["p a Prepare 1 p:1", "q a Prepare 1 q:2", "a q Promise 1 q:2 q:2 None None True"]
    assert failed(written(tmp_path, [*lines, "a p Promise 1 p:1 p:1 None None True"])) == set()
    assert failed(written(tmp_path, [*lines, "a p Promise 1 p:1 q:2 None None True"])) == {
        "paxos.promise_kept"
    }


# -- others' data


@pytest.mark.extended
def test_etcd_under_faults_fails_first_where_the_table_says():
    folder = shared("distributed/raft-faults")
    rows = rows_in(folder / "verdicts.csv")
    for name in sorted({row["file"] for row in rows}):
        report = spanproof.check(folder / name, threads=COMPLETE)
        first = {f.code[5:]: f.evidence["event"] for f in reversed(report.findings)}
        table = {row["property"]: int(row["first_seq"] or 0) for row in rows if row["file"] == name}
        assert {code: first.get(code, 0) for code in table} == table, name
        assert report.verdict is (Verdict.VIOLATED if any(table.values()) else Verdict.HOLDS)


@pytest.mark.extended
@pytest.mark.parametrize("name", ["raft-faults/ok_11.ndjson.gz", "raft-etcd/example.ndjson.gz"])
def test_no_prefix_of_etcd_s_correct_runs_fails_nor_do_its_spans(tmp_path, name):
    lines = gzip.decompress(shared(f"distributed/{name}").read_bytes()).decode().splitlines()
    for n in range(20, len(lines), len(lines) // 9):
        assert failed(written(tmp_path, lines[:n]), threads=COMPLETE) == set()
        assert failed(written(tmp_path, lines[n:])) == set()
    assert verdicts(spanproof.read(path := written(tmp_path, lines))) == verdicts(path)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "wrong"), [("ok_11", set()), ("al_4", {"leader_completeness", "state_machine_safety"})]
)
def test_etcd_s_lines_grouped_by_node_give_the_same_failures(tmp_path, name, wrong):
    text = gzip.decompress(shared(f"distributed/raft-faults/{name}.ndjson.gz").read_bytes())
    lines = sorted(
        map(json.loads, text.splitlines()), key=lambda x: str(x.get("event", x).get("nid"))
    )
    found = verdicts(written(tmp_path, lines), threads=COMPLETE, ignore="raft.endless_elections")
    assert {code[5:] for code, verdict in found.items() if verdict == "violated"} == wrong
    assert found["raft.durable_before_answer"] == "unknown"


@pytest.mark.integration
def test_ccf_s_runs_are_correct():
    for row in rows_in(shared("distributed/raft-ccf/verdicts.csv")):
        report = spanproof.check(shared(f"distributed/raft-ccf/{row['file']}"), threads=COMPLETE)
        assert (report.findings, report.inputs[0].facts["leaders"]) == ((), int(row["leaders"]))


@pytest.mark.extended
def test_recorded_paxos_and_its_mutants(tmp_path):
    folder = shared("distributed/paxos")
    for line in (
        *gzip.decompress((folder / "runs.ndjson.gz").read_bytes()).splitlines(),
        *(folder / "mutants.ndjson").read_bytes().splitlines(),
    ):
        run = json.loads(line)
        found = failed(written(tmp_path, run["lines"]), threads=COMPLETE)
        assert (
            found >= {f"paxos.{code}" for code in run["violated"]}
            if "violated" in run
            else not found
        )


def test_etcd_s_quorum_cases():
    for case in map(
        json.loads, shared("distributed/raft-etcd/quorum.ndjson").read_text().splitlines()
    ):
        assert str(answer(case)["answer"]) == str(case["expected"]).removeprefix("Vote").lower()
