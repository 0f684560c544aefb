"""Refute a predicate that claims to know what any program will trace."""

from spanproof.runtime.meta.self_reference import Described, Refutation, Refuted, refute

__all__ = ["Described", "Refutation", "Refuted", "refute"]
