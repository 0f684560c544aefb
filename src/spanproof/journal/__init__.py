"""What the nodes of a protocol did: one event a row, each node's in its own order."""

from spanproof.journal.events import Answers, Journal, Writer

__all__ = ["Answers", "Journal", "Writer"]
