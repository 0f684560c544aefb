"""What must happen in the end, once the network is calm: Dwork, Lynch & Stockmeyer 1988.

No prefix of a run breaks such a property, so each is judged at the events `settled` alone: by them
whoever recorded the run says that there was time enough. O(events).
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from spanproof.findings.durations import duration
from spanproof.journal import Journal
from spanproof.topics.consensus.breaches import Breaches
from spanproof.vocabulary.consensus import Kind

_DECISIONS: Final = {  # family: its code, the events of progress, whether old ones count, its lack
    "raft": ("raft.progress", (Kind.ENTRY_COMMITTED,), False, "committed nothing"),
    "paxos": ("paxos.progress", (Kind.VALUE_CHOSEN,), True, "learned no value"),
    "consensus": ("consensus.termination", (Kind.VALUE_DECIDED,), True, "did not decide"),
    "commit": (
        "commit.termination",
        (Kind.TRANSACTION_COMMITTED, Kind.TRANSACTION_ABORTED),
        True,
        "did not decide",
    ),
}


def judge(journal: Journal, breaches: Breaches) -> None:
    settled = {node: row for row, _kind, node, *_ in journal.rows(Kind.SETTLED)}
    calm = journal.rows(Kind.NETWORK_CALMED)
    for family in journal.families:
        if family in _DECISIONS and calm and settled:
            _progress(journal, breaches, family, calm[-1][0], settled)
    if Kind.LEADER_TRUSTED in journal.occurring and (settled or not journal.families):
        _detector(journal, breaches, settled)
    if Kind.PREVOTE_STARTED in journal.occurring:
        _undisturbed(journal, breaches)


def _progress(
    journal: Journal, breaches: Breaches, family: str, calm: int, settled: dict[int, int]
) -> None:
    code, kinds, ever, lack = _DECISIONS[family]
    breaches.expect({code: (kinds,)})
    moved = {node for row, _kind, node, *_ in journal.rows(*kinds) if ever or row > calm}
    for node, row in settled.items():
        if node not in moved:
            name, waited = journal.name(node), int(journal.time[row] - journal.time[calm])
            during = f"in the {duration(waited)} after" if waited > 0 else "after"
            said = f"node {name} {lack} {during} the faults ended"
            breaches.say(code, row, calm, said, certain=False, node=name)


def _detector(journal: Journal, breaches: Breaches, settled: dict[int, int]) -> None:
    """Ω (Chandra, Hadzilacos & Toueg 1996): in the end all correct nodes trust one correct node."""
    code = "detector.eventual_agreement"
    breaches.expect({code: ()})
    last: dict[int, int] = {}
    for row, _kind, node, _term, _index, leader, *_ in journal.rows(Kind.LEADER_TRUSTED):
        if node not in last or journal.peer[last[node]] != leader:
            last[node] = row
    if not settled or len(settled) < journal.mark[max(settled.values())]:
        settled = {}
        breaches.unseen(
            code, max(last.values()), "not every correct node recorded the event settled", "settled"
        )
    first = -1
    for node, row in settled.items():
        trust, name = last.get(node, -1), journal.name(node)
        leader = int(journal.peer[trust]) if trust >= 0 else -1
        first = trust if first < 0 and leader in settled else first
        if leader < 0:
            said, earlier = f"node {name} trusts no leader at the end of the run", trust
        elif leader not in settled:
            said, earlier = (
                f"node {name} still trusts {journal.name(leader)}, which is not a correct node",
                trust,
            )
        elif leader != journal.peer[first]:
            other = (
                f"node {journal.name(journal.node[first])} trusts "
                f"{journal.name(journal.peer[first])}"
            )
            said, earlier = (
                f"at the end of the run, node {name} trusts {journal.name(leader)} but {other}",
                first,
            )
        elif journal.time[trust] and journal.time[row] - journal.time[trust] < journal.index[row]:
            window = duration(int(journal.index[row]))
            said, earlier = f"node {name} changed its leader within the last {window}", trust
        else:
            continue
        breaches.say(code, row, earlier, said, certain=False, node=name)


def _undisturbed(journal: Journal, breaches: Breaches) -> None:
    """With pre-vote, only a term that a majority allowed deposes a leader (Ongaro 2014, 9.6)."""
    code = "raft.leader_undisturbed"
    breaches.expect(
        {code: ((Kind.BECAME_LEADER,), (Kind.CONFIGURATION_CHANGED,), (Kind.TERM_CHANGED,))}
    )
    voters: dict[int, list[list[int]]] = {}
    granted: defaultdict[tuple[int, int], set[int]] = defaultdict(set)
    asked: dict[int, int] = {}  # term → where it was first asked for
    earned: set[int] = set()
    leads: dict[int, int] = {}
    kinds = (
        Kind.CONFIGURATION_CHANGED, Kind.PREVOTE_STARTED, Kind.PREVOTE_RECEIVED, Kind.RESTARTED,
        Kind.TRANSFER_RECEIVED, Kind.BECAME_LEADER, Kind.STEPPED_DOWN,
    )  # fmt: skip
    for row, kind, node, term, _index, peer, _mark, value in journal.rows(*kinds):
        if kind == Kind.CONFIGURATION_CHANGED:
            voters[node] = journal.halves(value)
        elif kind in (Kind.PREVOTE_STARTED, Kind.PREVOTE_RECEIVED):
            asked.setdefault(term, row)
            agreed = granted[node, term]
            agreed.update((node, peer))
            if all(2 * len(agreed.intersection(half)) > len(half) for half in voters.get(node, ())):
                earned.add(term)
        elif kind == Kind.TRANSFER_RECEIVED:
            earned.add(term)
        elif kind == Kind.BECAME_LEADER:
            leads[node] = term
        elif (
            (led := leads.pop(node, term)) < term
            and kind == Kind.STEPPED_DOWN
            and term in asked
            and term not in earned
        ):
            name, rival = journal.name(node), journal.name(journal.node[asked[term]])
            said = (
                f"leader {name} of term {led} was deposed by term {term}, for which node {rival} "
                "won no pre-vote"
            )
            breaches.say(code, row, asked[term], said, certain=False, node=name, term=term)
