"""Finds the losses that a Collector's own files show, if they lie in a folder among traces."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from spanproof.errors import SpanproofError
from spanproof.findings import Verdict
from spanproof.formats.collector_files import identify, search


def list_collector_losses(skipped: Sequence[str]) -> list[str]:
    """Return a sentence if these files, which are no traces, keep the traces from passing.

    A Collector that has lost nothing, or whose files leave that open, says nothing against them.
    """
    found = (identify(name, Path(name))._replace(is_found=True) for name in skipped)
    try:
        files = [one for file in found for one in search(file)]
        evidence = [file for file in files if file.kind in ("log", "scrape")]
        if not evidence:
            return []
        from spanproof.topics.processes.collector.balance.loading import read_balance

        configs = [file for file in files if file.kind == "configuration"]
        if len(configs) > 1:  # nothing says which one ran
            configs = []
        balance = read_balance([*configs, *evidence], lambda _doing: None)
    except SpanproofError as error:
        return [f"a file could not be searched for a Collector's losses: {error}"]
    if balance.verdict is not Verdict.VIOLATED:
        return []
    names = ", ".join(dict.fromkeys(file.name for file in evidence))
    return [f"a Collector has lost data (check its files without the traces): {names}"]
