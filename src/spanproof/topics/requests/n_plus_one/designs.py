"""Signs that spans repeat by design, for series that have no statement to show it."""

from __future__ import annotations

import re
from typing import Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.calls.keys import Keys
from spanproof.calls.requests import Requests
from spanproof.table.grouping import Groups, mask_of

_PIECES: Final = re.compile(
    r"\b(?:page|offset|cursor|batch|bulk|chunk|shard|partition|segment|replica|tile)(?:e?s)?\b"
    r"|\bpaginat|\bpart number\b"
)
_AI: Final = re.compile(r"\b(?:llm|tool|completions?|embed(?:dings?)?|inference|predict)\b")
_LIST_OR_FILE: Final = re.compile(
    r"(?:[?&_]ids|Ids)\b|,|^[^?]*\.(?!json|xml|php|asp)[a-z]+(?:\?|$)"
)


def split_words(name: str) -> str:
    """Return `loadPage` or `load_page` as "load page"."""
    return " ".join(re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)).lower()


def repeat_by_design(requests: Requests, series: Groups) -> Mask:
    """Return which series are pages, batches or shards, or may have been chosen by a model.

    The sign is a word in an attribute's key, or in the name of the span, of its callee or of a
    parent that repeats with it. Not every framework marks its tools, so any span of generative AI
    in the request counts.
    """
    attributes, first = requests.attributes, series.first
    found = attributes.has(attributes.find_keys(_names_pieces))[first]
    parent = requests.local_parent[first]
    own_parent = np.where(parent != requests.local_parent[series.last], parent, -1)
    for rows in (first, requests.answer[first], own_parent):
        name = attributes.name.take(rows).only(rows >= 0)
        found |= name.matches(lambda text: _names_pieces(text) or _AI.search(split_words(text)))
    has_model = mask_of(requests.entry[attributes.is_of_ai], len(requests))
    return np.asarray(found | has_model[requests.entry[first]])


def fan_out_by_design(requests: Requests, series: Groups, keys: Keys, n_min: int) -> Mask:
    """The same for HTTP calls at once, whose URL may also name a list or a file.

    They go to shards or replicas if there are fewer than `n_min` URLs for each server.
    """
    attributes, rows = requests.attributes, series.rows
    n_urls = series.count_distinct(attributes.read_urls(rows).codes)
    n_servers = series.count_distinct(attributes.read_addresses(rows).codes).clip(1)
    in_url = keys.text.matches(lambda url: _names_pieces(url) or _LIST_OR_FILE.search(url))
    return np.asarray((n_urls < n_min * n_servers) | in_url | repeat_by_design(requests, series))


def _names_pieces(text: str) -> bool:
    return bool(_PIECES.search(split_words(text)))
