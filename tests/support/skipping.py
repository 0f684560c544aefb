"""Which tests a run leaves out for their cost, and a list of all that it skipped, with the remedy.

`@pytest.mark.thorough` leaves a test to `--thorough`. Of a parametrised test, `thorough(every=4)`
still runs every fourth case, and `thorough("a", "b")` all cases but those with these ids.
CI runs tests marked `kernels` three times: once in full, and twice with `--sample-kernels`.
"""

from __future__ import annotations

import textwrap
from collections import Counter, defaultdict

import pytest

THOROUGH = "slow; run them with ./run test --thorough"
LONG = (
    "Left out: the stress tests marked `long`. ./run test -m long runs them; add --co to list them."
)


def skip_thorough(items: list[pytest.Item], arguments: list[str]) -> None:
    """Skips what is left to `--thorough`, unless it was asked for by name or by `-m long`."""
    named = {argument.partition("::")[2] for argument in arguments}
    n_cases = Counter()
    for item in items:
        test = item.nodeid.partition("[")[0]
        is_asked_for = item.get_closest_marker("long") or named & {item.name, item.originalname}
        if (mark := item.get_closest_marker("thorough")) and not is_asked_for:
            if mark.args:
                is_left_out = item.callspec.id in mark.args
            else:
                is_left_out = "every" not in mark.kwargs or n_cases[test] % mark.kwargs["every"]
            if is_left_out:
                item.add_marker(pytest.mark.skip(THOROUGH))
            n_cases[test] += 1


def deselect_beyond_sample(
    sampled: list[pytest.Item], items: list[pytest.Item], config: pytest.Config
) -> None:
    """Takes out of `items` the cases of the sampled tests that `thorough(every=…)` passes over."""
    n_cases, left_out = Counter(), set()
    for item in sampled:
        test, mark = item.nodeid.partition("[")[0], item.get_closest_marker("thorough")
        if mark and not item.get_closest_marker("long"):
            if n_cases[test] % mark.kwargs.get("every", 1):
                left_out.add(item)
            n_cases[test] += 1
    config.hook.pytest_deselected(items=[item for item in items if item in left_out])
    items[:] = [item for item in items if item not in left_out]


def report_skipped(reporter: pytest.TerminalReporter) -> None:
    """Counts and names the skipped tests, reason by reason."""
    reasons = defaultdict(lambda: defaultdict(Counter))
    for report in reporter.stats.get("skipped", ()):
        module, _, name = report.nodeid.partition("[")[0].partition("::")
        reasons[report.longrepr[2].removeprefix("Skipped: ")][module][name or "all of it"] += 1
    for reason, modules in sorted(reasons.items()):
        reporter.section(f"{sum(names.total() for names in modules.values())} skipped: {reason}")
        for module, names in sorted(modules.items()):
            named = (name if n == 1 else f"{name}×{n}" for name, n in sorted(names.items()))
            line = f"{module}: {', '.join(named)}"
            reporter.line(
                textwrap.fill(line, 100, subsequent_indent="    ", break_long_words=False)
            )
    if "not long" in reporter.config.getoption("markexpr"):
        reporter.line(LONG)
