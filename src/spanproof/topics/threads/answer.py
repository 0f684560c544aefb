"""A file → the pictures of its threads: `spanproof draw --threads`."""

from __future__ import annotations

from typing import Unpack

from spanproof.errors import UsageError
from spanproof.findings import FINDINGS_MAX, Finding
from spanproof.recording import Options, Recording, Source
from spanproof.topics.threads.deadlock import judge as deadlock
from spanproof.topics.threads.pictures.model import Picture
from spanproof.topics.threads.pictures.selection import drawings_of
from spanproof.topics.threads.pictures.timeline import By
from spanproof.topics.threads.race import judge as race


def draw_threads(
    source: Source,
    *,
    by: By = "lock",
    **options: Unpack[Options],
) -> tuple[Picture, ...]:
    """Deadlocks, who held which lock when, and races; from spans of locks or from STD text.

    `by`: a lane of the timeline is a lock, or a thread. Raises as `check`, UsageError where no
    thread did anything to a lock or to shared memory.
    """
    recording = Recording.of(source, **options)
    findings: list[Finding] = []
    for name, check in (("deadlock", deadlock), ("race", race)):
        recording.how.announce(f"checking {name}")
        findings += check.judge(recording, limit=FINDINGS_MAX).findings
    pictures = drawings_of(recording.executions, findings, by=by)
    if not pictures:
        raise UsageError(
            f"{recording.inputs[0].path}: no thread in it took a lock or had a data race",
            "remove --threads to draw its spans",
        )
    return pictures
