"""Histories: the operations that clients requested on shared objects, and their results.

The checks of histories are in `topics.stores`.
"""

from spanproof.history.building import Operation, history_of, operation
from spanproof.history.operations import EMPTY, FALSE, NEVER, NIL, NOTHING, TRUE, History, Outcome
from spanproof.history.transaction_building import Transaction, transaction, transactions_of
from spanproof.history.transactions import Access, Transactions

__all__ = [
    "EMPTY",
    "FALSE",
    "NEVER",
    "NIL",
    "NOTHING",
    "TRUE",
    "Access",
    "History",
    "Operation",
    "Outcome",
    "Transaction",
    "Transactions",
    "history_of",
    "operation",
    "transaction",
    "transactions_of",
]
