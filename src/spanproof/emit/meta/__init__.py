"""Trace the operations of a tracer."""

from spanproof.runtime.meta import meta_trace, replay

__all__ = ["meta_trace", "replay"]
