"""A leader election in a few terms, as in Raft. Each node votes once in a term.

    spanproof explore examples/protocols/election.py:ELECTION --terms 2
    spanproof explore examples/protocols/election.py:ELECTION --reduce

Most messages in flight belong to past terms. `--reduce` drops them, since they can have no effect.
"""

from typing import NamedTuple

from spanproof.protocols import Node, Protocol, Space

TIMEOUT_NS = 150_000_000


class Ask(NamedTuple):
    term: int


class Vote(NamedTuple):
    term: int


class Member(Node):
    def on_start(self, io):
        self.term, self.votes, self.leads = 0, set(), False
        io.set_timer("election", TIMEOUT_NS + io.random(TIMEOUT_NS))

    def on_timer(self, io, name):
        self.term, self.votes, self.leads = self.term + 1, {self.id}, False
        io.set_timer(name, TIMEOUT_NS + io.random(TIMEOUT_NS))
        for node in self.cluster:
            if node != self.id:
                io.send(node, Ask(self.term))

    def on_Ask(self, io, candidate, ask):  # noqa: N802 - by the message's name
        if ask.term > self.term:
            self.term, self.votes, self.leads = ask.term, set(), False
            io.send(candidate, Vote(ask.term))

    def on_Vote(self, _io, voter, vote):  # noqa: N802 - by the message's name
        if vote.term == self.term and not self.leads:
            self.votes.add(voter)
            self.leads = 2 * len(self.votes) > len(self.cluster)


def has_one_leader_per_term(nodes):
    terms = [node.term for node in nodes if node.leads]
    return len(terms) == len(set(terms))


ELECTION = Protocol(
    name="election",
    node=Member,
    space=Space(
        always={"one leader per term": has_one_leader_per_term},
        sometimes={"a leader": lambda nodes: any(node.leads for node in nodes)},
        epoch=lambda node: node.term,
        epochs=3,
        symmetric=lambda ids: ids,
    ),
)
