"""The rules of the last release, as its baselines record them."""

import json

from tests.support.paths import ROOT


def read_empty_baseline():
    """Return the content of the baseline that the release writes if it finds nothing."""
    sample = ROOT / "tests/data/released/7cdb52b9/check.baseline"
    return json.loads(sample.read_text("utf-8")) | {"findings": []}
