"""Matches findings in tests with the baselines and mutes of 7cdb52b9.

Unless `n-plus-one-in-tests` was set, that release differed in three ways. It left the relation out
of a loop's key. It named a job after what the test calls first, even if that is the test's own
helper. And it recorded neither a test's own tasks nor the queries that its templates make.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from pathlib import PurePath
from typing import Final

from spanproof.findings.faults import NamedFinding, hash_names, identify
from spanproof.vocabulary.otlp import SpanKind

_LOOPS: Final = "pattern.n_plus_one"
_REVISION: Final = 5  # of that rule, in this release
_RELATION: Final = re.compile(r" for \S+\.\S+(?= )")


def is_before_release(revisions: Mapping[str, int]) -> bool:
    """Return whether a baseline with these revisions is older than 7cdb52b9."""
    return revisions.get(_LOOPS, 1) < _REVISION


def list_released_jobs(keys: Collection[str], revisions: Mapping[str, int]) -> set[str] | None:
    """Return the names of a baseline's jobs, or None if it names findings in tests as we do."""
    if revisions.get(_LOOPS, 1) > _REVISION or any(map(_RELATION.search, keys)):
        return None
    return {key.rpartition(" ")[2] for key in keys}


def identify_as_released(finding: NamedFinding) -> str:
    """Return the identity that the release gave it. Outside tests, that is today's."""
    if not finding.tests:
        return identify(finding)
    words = _RELATION.sub("", finding.key).split(" ")
    if job := _find_job(finding):
        released = _name_as_released(finding, job)
        words = [released if word == job else word for word in words]
    return hash_names(finding.code, " ".join(words))


def may_have_missed(finding: NamedFinding, released_jobs: Collection[str]) -> bool:
    """Return whether it may be in a part of a test that the release did not record."""
    if not (finding.tests and (job := _find_job(finding))):
        return False
    if _is_template(finding, job):
        return True
    # A task of the test has the same callers as a helper. But the release named no job after it.
    released = _name_as_released(finding, job)
    return released != job and released not in released_jobs


def _find_job(finding: NamedFinding) -> str:
    """Return the name of its job, or "" if it is in a request or in a queue's task."""
    routes = (route for route, _members in finding.impact.entered)
    return next((name for (_, kind, _), name in routes if kind == SpanKind.INTERNAL), "")


def _is_template(finding: NamedFinding, job: str) -> bool:
    return finding.source is not None and PurePath(finding.source.path).name == job


def _name_as_released(finding: NamedFinding, job: str) -> str:
    """Return the outermost function below the test. Above a template, that may be the test."""
    from spanproof.table.texts import MASK, Style, encode_texts  # loads Arrow

    callers = [frame.function for frame in finding.frames if frame.is_caller]
    has_test = bool(callers) and callers[-1].rpartition(".")[2].startswith("test")
    below_test = callers[:-1] if has_test else callers
    candidates = below_test or (callers if _is_template(finding, job) else [])
    if not candidates:
        return job
    function = candidates[-1].partition(".<locals>.<")[0]
    return encode_texts([function]).template_at(0, Style.NAME).replace(MASK, "{id}")
