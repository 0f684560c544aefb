"""The judges of Raft and Paxos against their definitions, and the laws of any journal."""

from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import consensus as oracle
from tests.support.properties import examples
from tests.support.steady import INTERPRETED

import spanproof
from spanproof.experiments.trials import trial
from spanproof.journal import Answers, Writer
from spanproof.kernels import raft as kernel
from spanproof.protocols.catalogue import protocol
from spanproof.simulation.traces import journal_of
from spanproof.topics.consensus import raft
from spanproof.topics.consensus.breaches import Grade
from spanproof.topics.consensus.properties import judgement, properties
from spanproof.vocabulary.consensus import EVENTS, Kind

pytestmark = pytest.mark.kernels

DEFINED = (
    "one_vote_per_term", "election_safety", "votes_suffice", "leader_append_only", "log_matching",
    "leader_completeness", "state_machine_safety", "commit_rule",
)  # fmt: skip


def first_rows(journal, *, complete=True):
    found = properties(journal, complete=complete, limit=1)
    return {one.code: one.breaches[0].row for one in found if one.n}


def test_the_kernel_s_numbers_are_the_vocabulary_s():
    copied = [kind for kind in Kind if hasattr(kernel, kind.name)]
    assert len(copied) == 18
    assert [getattr(kernel, kind.name) for kind in copied] == copied
    assert [getattr(kernel, code[5:].upper()) for code in raft.NEEDS] == list(
        range(kernel.N_PROPERTIES)
    )
    assert [getattr(kernel, grade.name) for grade in Grade] == list(Grade)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "expected"),
    [
        ("", set()),
        ("vote-granted-twice", {"one_vote_per_term"}),
        ("half-quorum", {"election_safety", "votes_suffice", "log_matching"}),
        ("no-up-to-date-check", {"leader_completeness", "state_machine_safety"}),
        ("figure-8", {"commit_rule"}),
        ("last-entries-lost", {"leader_completeness"}),
        ("joint-one-majority", {"commit_rule"}),
    ],
)
def test_raft_breaks_first_where_the_definitions_say(mutant, expected):
    search = trial(
        protocol("raft"),
        mutant=mutant,
        settings={"snapshot_every": 0, "batch": 1},
        faults="random,duration=1500ms,crash=6,partition=4",
    )
    seen = Counter()
    for seed in range(3 if INTERPRETED else 40):  # some mutants fail in few of them
        (world,) = search.worlds(seed)
        journal = journal_of(world, with_steps=False)
        events = [
            (Kind(kind).name.lower(), journal.name(node), journal.fields(row))
            for row, kind, node, *_ in journal.rows(*Kind)
        ]
        ours = {code[5:]: row for code, row in first_rows(journal).items() if code[5:] in DEFINED}
        theirs = oracle.raft(events)
        # Once logs or applied entries differ, what a leader must hold is not defined.
        end = min(
            theirs.get("state_machine_safety", len(events)), theirs.get("log_matching", len(events))
        )
        assert {k: at for k, at in ours.items() if at <= end} == {
            k: at for k, at in theirs.items() if at <= end
        }
        seen.update(theirs.keys())
    assert INTERPRETED or (expected <= seen.keys() and (mutant or not seen))


def test_a_cone_is_all_that_happened_before_either_event():
    world = trial(protocol("raft"), mutant="half-quorum", faults="random,duration=1s").run(0).world
    journal = journal_of(world)
    (one,) = (
        p for p in properties(journal, complete=True, limit=1) if p.code == "raft.election_safety"
    )
    (finding,) = judgement(journal, one).findings
    events = list(zip(journal.node.tolist(), journal.cause.tolist(), strict=True))
    rows = oracle.cone(events, one.breaches[0].row, one.breaches[0].earlier)
    assert finding.evidence["cone"] == sorted({int(journal.place[row]) for row in rows})
    assert 2 < len(rows) < one.breaches[0].row


NUMBERS = st.integers(0, 4) | st.just(2**53)
FIELDS = {"peer": st.sampled_from("abc"), "value": st.sampled_from(["a,b,c", "a&b,c", "x", ""])}


@st.composite
def events(draw):
    kind = draw(st.sampled_from(list(Kind)) | st.sampled_from(list(Kind)[7:29]))
    said = {
        name: draw(FIELDS.get(column, NUMBERS))
        for nth, (name, column) in enumerate(EVENTS[kind].fields.items())
        if nth < EVENTS[kind].n_required or draw(st.booleans())
    }
    return kind, draw(st.sampled_from("abc")), said


@pytest.mark.integration
@examples(300)
@given(st.lists(events(), max_size=40), st.sampled_from(list(Answers)), st.integers(0, 40))
def test_laws_of_any_events(listed, answers, cut):
    """What is certain is found in a complete recording too; and a prefix breaks nothing anew."""
    writer = Writer()
    for line, (kind, node, said) in enumerate(listed, 1):
        writer.add(kind, node, said, line)
    journal = writer.journal(
        len(listed), answers=answers, declared=frozenset(Kind), in_one_order=True, of_spans=True
    )
    certain, complete = first_rows(journal, complete=False), first_rows(journal)
    assert all(complete[code] <= row for code, row in certain.items())
    for one in properties(journal, complete=True, limit=10**12):  # no room is reserved for it
        assert len(judgement(journal, one).findings) == one.n
    in_prefix = first_rows(journal.taken(slice(cut)), complete=False)
    of_raft = {code: row for code, row in certain.items() if code in raft.NEEDS and row < cut}
    assert {code: row for code, row in in_prefix.items() if code in raft.NEEDS} == of_raft


@st.composite
def paxos_messages(draw):
    acceptors = "abcde"[: draw(st.sampled_from([3, 4, 5]))]
    messages = []
    for number in draw(st.permutations([1, 2, 3])):
        for acceptor in draw(st.permutations(acceptors))[draw(st.integers(0, 2)) :]:
            earlier = draw(st.integers(0, number - 1))
            messages.append(
                ("promise", acceptor, number, earlier, "xy"[earlier % 2] if earlier else None)
            )
        messages += [
            ("decide", number, value) for value in draw(st.sampled_from(["x", "y", "xx", "xy"]))
        ]
        messages += [("accepted", each, number) for each in acceptors[draw(st.integers(0, 2)) :]]
    return acceptors, messages


def line_of(message):
    match message:
        case ("promise", acceptor, n, earlier, value):
            return (
                f"{acceptor} p Promise 7 p:{n} p:{n} {value} "
                f"{f'p:{earlier}' if earlier else None} True"
            )
        case ("decide", n, value):
            return f"p a Decide 7 p:{n} {value}"
        case (_accepted, acceptor, n):
            return f"{acceptor} p DecideRes 7 p:{n} p:{n} True"


@pytest.mark.compiled
@examples(90)
@given(paxos_messages())
def test_paxos_breaks_first_where_trying_every_majority_says(tmp_path_factory, run):
    acceptors, messages = run
    path = tmp_path_factory.getbasetemp() / "paxos.log"
    path.write_text(
        "\n".join([*map(line_of, messages), *(f"p {a} Prepare 7 p:1" for a in acceptors)])
    )
    report = spanproof.check(path, threads=spanproof.Threads(complete=True))
    ours = {
        f.code[6:]: f.evidence["event"]
        for f in reversed(report.findings)
        if f.code != "paxos.validity"
    }
    assert ours == oracle.paxos(messages, acceptors)
