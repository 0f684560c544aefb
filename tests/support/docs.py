"""Imports the scripts in docs/, which are not a package."""

from __future__ import annotations

from importlib import import_module
from typing import Any

import pytest
from tests.support.paths import ROOT


def import_script(name: str) -> Any:
    """The module of that path below docs/, given without `.py`."""
    script = ROOT / "docs" / name
    with pytest.MonkeyPatch.context() as patch:
        for folder in {ROOT / "docs", script.parent}:
            patch.syspath_prepend(str(folder))
        return import_module(script.name)
