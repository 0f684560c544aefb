"""An adversary that sees every node: it keeps the proposers of Paxos duelling."""

from spanproof.protocols.paxos.synod import Accept


def duel(view, choices):
    """Phase 2 waits while anything else can happen, a time-out too."""
    messages = [choice for choice in choices if choice.kind != "timer"]
    others = [choice for choice in messages if not isinstance(choice.what, Accept)]
    overtaken = [
        choice
        for choice in messages
        if isinstance(choice.what, Accept)
        and any(
            node.id == choice.node and node.promised > choice.what.ballot for node in view.nodes
        )
    ]
    timers = [choice for choice in choices if choice.kind == "timer"]
    return (others or overtaken or timers or choices)[0]
