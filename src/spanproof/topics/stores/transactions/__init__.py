"""Isolation levels of read-write transactions whose version order is unknown.

Decides levels from committed reads up to strict serializability, each with an order of commits or
the few transactions that allow none. Refuses to know where a history came from.
"""

from spanproof.topics.stores.transactions.decision import answers

__all__ = ["answers"]
