"""The protocols' nodes in real processes: over TCP or Maelstrom's streams, with a log on disk."""

from spanproof.runtime.nodes.client import Client

__all__ = ["Client"]
