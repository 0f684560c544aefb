"""Raft's and Paxos's properties by their definitions: whole logs, and every majority."""

from collections import defaultdict
from itertools import combinations


def raft(events):
    """Property → the first event that breaks it. Events are (name, node, fields) of a complete
    run."""
    first = {}
    logs, terms, leads, commits = defaultdict(list), defaultdict(int), {}, defaultdict(int)
    voters, seen, applied = {}, [], {}

    def broken(name):
        first.setdefault(name, at)

    def before(kind, **wanted):
        return [(n, f) for k, n, f in events[:at] if k == kind and wanted.items() <= f.items()]

    def is_quorum(node, agreeing):
        halves = [half.split(",") for half in voters[node].split("&")]
        return all(2 * len(agreeing & set(half)) > len(half) for half in halves)

    for at, (kind, node, said) in enumerate(events):  # noqa: B007
        log, term, index = logs[node], said.get("term"), said.get("index")
        if kind in ("vote_granted", "voted_for_self"):
            earlier = [f["candidate"] for n, f in before("vote_granted", term=term) if n == node]
            earlier += [n for n, _f in before("voted_for_self", term=term) if n == node]
            if earlier and earlier[0] != said.get("candidate", node):
                broken("one_vote_per_term")
        elif kind == "configuration_changed":
            voters[node] = said["voters"]
        elif kind in ("term_changed", "restarted", "stepped_down"):
            terms[node] = term
            leads.pop(node, None)
            if kind == "restarted":
                commits[node] = 0
                del log[said["last_index"] :]
        elif kind == "became_leader":
            leads[node] = term
            if any(other != node for other, _f in before(kind, term=term)):
                broken("election_safety")
            if not is_quorum(
                node,
                {node} | {f["voter"] for n, f in before("vote_received", term=term) if n == node},
            ):
                broken("votes_suffice")
            if any(
                log[i - 1 : i] != [entry] for i, (entry, when) in applied.items() if when < term
            ):
                broken("leader_completeness")
        elif kind == "log_truncated":
            if node in leads:
                broken("leader_append_only")
            del log[index - 1 :]
        elif kind == "appended_locally":
            entry = (said["entry_term"], said["value"])
            if log[index - 1 : index] != [entry]:
                log[index - 1 :] = [entry]
            if any(len(p) == index and p[-1][0] == entry[0] and p != log[:index] for p in seen):
                broken("log_matching")
            seen.append(log[:index])
        elif kind == "entry_committed":
            if node in leads and index > commits[node]:
                acks = before("follower_acknowledged", term=leads[node])
                agreeing = {f["follower"] for n, f in acks if n == node and f["index"] >= index}
                saved = [f["last_index"] for n, f in before("state_persisted") if n == node]
                agreeing |= {node} if saved[-1] >= index else set()
                if log[index - 1][0] != leads[node] or not is_quorum(node, agreeing):
                    broken("commit_rule")
            commits[node] = index
        elif kind == "entry_applied":
            entry = (said["entry_term"], said["value"])
            if applied.setdefault(index, (entry, terms[node]))[0] != entry:
                broken("state_machine_safety")
    return first


def cone(events, *ends):
    """The events that happened before any of `ends`; an event is (node, cause)."""
    found, todo = set(), list(ends)
    while todo:
        if (at := todo.pop()) >= 0 and at not in found:
            found.add(at)
            node, cause = events[at]
            todo += [cause, *(e for e in range(at) if events[e][0] == node)]
    return found


def paxos(messages, acceptors):
    """Property → the first line that breaks it, from 1. Messages are tuples of a kind and fields:
    ("promise", acceptor, number, accepted number or 0, value), ("decide", number, value),
    ("accepted", acceptor, number)."""
    first = {}
    majorities = list(combinations(acceptors, len(acceptors) // 2 + 1))
    for line in range(1, len(messages) + 1):
        so_far = messages[:line]
        sent = [m[1:] for m in so_far if m[0] == "decide"]
        values = dict(reversed(sent))
        chosen = {
            number: value
            for number, value in values.items()
            if any(all(("accepted", a, number) in so_far for a in some) for some in majorities)
        }
        wrong = {
            "agreement": len(set(chosen.values())) > 1,
            "one_value_per_proposal": len(set(sent)) > len(values),
            "chosen_value_stays": any(n > c and v != chosen[c] for n, v in sent for c in chosen),
        }
        if so_far[-1][0] == "decide" and sent.count(sent[-1]) == 1:
            number, value = sent[-1]
            promises = {m[1]: m[3:] for m in so_far if m[0] == "promise" and m[2] == number}
            quorums = [
                [promises[a] for a in some] for some in majorities if promises.keys() >= {*some}
            ]
            wrong["majority_before_decide"] = not quorums
            wrong["value_rule"] = bool(quorums) and not any(
                max(quorum)[0] == 0 or (max(quorum)[0], value) in quorum for quorum in quorums
            )
        first = {name: line for name, is_wrong in wrong.items() if is_wrong} | first
    return first
