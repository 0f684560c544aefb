"""The protocols' nodes in real processes: over TCP or Maelstrom's streams, with a log on disk."""

from spanproof.runtime.nodes.client import Client
from spanproof.runtime.stores.connection import LostError, RefusedError

__all__ = ["Client", "LostError", "RefusedError"]
