"""The events of a protocol's nodes, one in each row, in each node's own order."""

from spanproof.journal.events import Answers, Journal, Writer

__all__ = ["Answers", "Journal", "Writer"]
