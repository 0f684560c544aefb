"""Other people's recordings and histories, which lie beside the checkout, or do not.

A test that is about such data asks for it here, and is skipped in a clone alone. Tests that need
just some input take ours, from `tests/data`.
"""

from __future__ import annotations

from pathlib import Path

import pytest

SHARED = Path(__file__).resolve().parents[2] / "shared" / "data"
REASON = "needs others' data in ../shared/data"


def shared(relative: str = "") -> Path:
    """A path in `../shared/data`. Skips the test without that folder; fails without the file."""
    __tracebackhide__ = True
    if not SHARED.is_dir():
        pytest.skip(REASON)
    path = SHARED / relative
    if not path.exists():
        pytest.fail(f"../shared/data is there, but holds no {relative}")
    return path
