"""The lines of one run → its signs, in which every peer has the name of its node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from spanproof.formats.journals.identity.addresses import is_specific
from spanproof.formats.journals.observations import Entry, Observation
from spanproof.formats.journals.phrases import Phrase
from spanproof.journal.signs import Shows, Sign
from spanproof.vocabulary.consensus import Kind


def list_signs(entries: Sequence[Entry], *, with_paths: bool) -> list[Sign]:
    """O(entries)."""
    names = _map_names(entries)
    signs = []
    for entry in entries:
        seen, path = entry.event, entry.path if with_paths else ""
        where = entry.node, entry.message.line, entry.time_ns
        for one in _add_observed(entry, seen) if seen else entry.phrases:
            peer = names.get(one.peer, one.peer)
            signs.append(
                Sign(one.shows, *where, one.term, peer, one.detail, path, clock=entry.clock)
            )
        if seen and seen.members:
            voters = frozenset(names.get(member, member) for member in seen.members)
            signs.append(Sign(Shows.VOTERS, *where, path=path, voters=voters, clock=entry.clock))
    return signs


def _map_names(entries: Sequence[Entry]) -> dict[str, str]:
    """hashicorp/raft names a peer by its id in some lines, and by its address in others."""
    nodes = {entry.node for entry in entries}
    names = {entry.address: entry.node for entry in entries if is_specific(entry.address)}
    servers = (server for entry in entries if entry.state for server in entry.state.servers)
    for server_id, address in {one.id: one.address for one in servers if one.id}.items():
        if server_id in nodes:  # a node whose lines lack its address has its id for a name
            names.setdefault(address, server_id)
        else:
            names.setdefault(server_id, names.get(address, address))
    return names


def _add_observed(entry: Entry, seen: Observation) -> Iterator[Phrase]:
    """Its phrases, with what the library's reader knows from the lines around."""
    for one in entry.phrases:
        yield one._replace(term=seen.term) if one.shows in (Shows.ELECTION, Shows.LEADS) else one
    if seen.kind is Kind.RESTARTED:
        yield Phrase(Shows.START, seen.term)
    elif seen.kind is Kind.LEADER_TRUSTED and seen.term >= 0 and entry.shows(Shows.HIGHER_TERM):
        yield Phrase(Shows.NEW_LEADER, seen.term, seen.fields["leader"])
    elif not entry.phrases:
        yield Phrase(Shows.TERM, seen.term)
    if entry.address and seen.kind is Kind.STEPPED_DOWN:
        yield Phrase(Shows.ADDRESS, detail=entry.address)
