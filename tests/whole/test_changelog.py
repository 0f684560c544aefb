"""The users of every release find their upgrade steps."""

from __future__ import annotations

import re

from tests.support.paths import ROOT

FIRST_RELEASE = "4138f91"  # 0.1.0, whose users begin with the changelog of 0.2.0


def list_released_commits() -> list[str]:
    """Return the commits that count as releases, oldest first."""
    text = (ROOT / "CONTRIBUTING.md").read_text("utf-8")
    sentence = re.search(r"[^.]* count as releases\.", text)
    assert sentence, "CONTRIBUTING.md no longer lists the releases"
    return re.findall(r"\b[0-9a-f]{7,8}\b", sentence[0])


def test_each_release_has_a_section_for_those_who_upgrade() -> None:
    first, *later = list_released_commits()
    assert first == FIRST_RELEASE
    text = (ROOT / "docs/reference/upgrading.md").read_text("utf-8")
    assert re.findall(r"^## From .*\b([0-9a-f]{7,8})\b", text, re.MULTILINE) == later
