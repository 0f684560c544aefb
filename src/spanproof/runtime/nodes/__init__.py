"""Run protocol nodes as real processes with a log on disk, over TCP or under Maelstrom."""

from spanproof.runtime.nodes.client import Client
from spanproof.runtime.stores.connection import LostError, RefusedError

__all__ = ["Client", "LostError", "RefusedError"]
