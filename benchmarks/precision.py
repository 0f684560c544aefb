"""How often the default report of `check` is right about recordings of real systems.

Each recording has the faults that were switched on in it, or none. The labels are model-labelled.
"""

from __future__ import annotations

import re

from measuring import SHARED, missing, row

import spanproof

LOOP = r"pattern\.n_plus_one: .*"
# By recording, for each of its faults: what a finding that names it says.
FAULTS = {
    "apollo-no-dataloader": [LOOP + "authors"],
    "axios-loop-ids": [LOOP + "/stock/"],
    "axios-loop-slugs": [LOOP + "/products/"],
    "axios-no-keep-alive": ["new connection"],
    "axios-one-socket": [r"pattern\.queue: .* 1 at a time"],
    "axios-redirect": ["redirect"],
    "bullmq-backlog": ["backlog"],
    "bullmq-poison-job": ["worker.* fail"],
    "express-blocked-loop": ["/login"],
    "next-healthy": [],
    "next-lost-context": [r"propagation\.lost"],
    "pydantic-ai-executor": [r"propagation\.lost"],
    "pydantic-ai-growing-prompt": ["tokens"],
    "pydantic-ai-healthy": [],
    "pydantic-ai-same-call": ["search"],
    "pydantic-ai-serial-tools": [r"pattern\.serial_calls"],
    "sequelize-loop": [LOOP + "authors"],
    "sequelize-pool-2": [r"pattern\.queue: .* 2 at a time"],
    "sequelize-promise-all": [LOOP + "authors"],
    "temporal-activity-timeout": [r"pattern\.\w+: .*capture"],
    "temporal-endless-retries": [r"(pattern|status)\.\w+: .*send_invoice"],
    "temporal-healthy": [],
    "temporal-one-workflow": [],
    "temporal-two-slots": [r"pattern\.\w+: .*pack"],
    "traefik-and-axios-retry": [r"pattern\.retry_storm", r"status\.origin: .*inventory.*503"],
    "traefik-dead-backend": [r"status\.origin: .*21159"],
    "traefik-express-clock-ahead": [r"skew\.explained: .*\bapi\b"],
    "traefik-express-clock-behind": [r"skew\.explained: .*inventory"],
    "traefik-express-healthy": [],
    "traefik-timeout": [r"status\.origin: .*504|pattern\.abandoned_work"],
}


def list_shown(text: str) -> list[str]:
    """Each finding of a text report, as "code: message"."""
    shown, code = [], ""
    for own, message in re.findall(r"(?m)^(?:(?:note|warning|error) ([\w.]+)|  also): (.*)", text):
        code = own or code
        shown.append(f"{code}: {message}")
    return shown


def measure_precision(_n_spans: int, _repeats: int) -> None:
    if missing(folder := SHARED / "field"):
        return
    cases = [(folder / f"real-systems/{name}.jsonl.gz", faults) for name, faults in FAULTS.items()]
    cases += [(path, []) for path in sorted(folder.glob("incidents-real/*-before.jsonl.gz"))]
    n_shown = n_named = n_noisy = n_failed = 0
    for path, faults in cases:
        report = spanproof.check(path)
        shown = list_shown(report.text())
        n_shown += len(shown)
        n_named += sum(any(re.search(fault, line) for line in shown) for fault in faults)
        n_noisy += bool(shown and not faults)
        n_failed += report.verdict is not spanproof.Verdict.HOLDS and not faults
    n_faults, n_healthy = sum(len(f) for _, f in cases), sum(not f for _, f in cases)
    row(f"precision on {len(cases)} recordings of real systems", f"{n_named} of {n_shown}", "", "")
    row("recall on them", f"{n_named} of {n_faults}", "", "")
    row("healthy ones with a finding", f"{n_noisy} of {n_healthy}", "", "")
    row("healthy ones that fail", f"{n_failed} of {n_healthy}", "", "0")


PARTS = {"precision": measure_precision}
