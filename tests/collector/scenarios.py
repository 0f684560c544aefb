"""Scenarios, drawn from a seed: a configuration, and the faults that are injected into its run."""

import random
from typing import NamedTuple

from tests.collector import configurations
from tests.collector.configurations import LARGE, PATIENT, QUEUES, SMALL, STORED, exporter
from tests.support.properties import draw_seeds

BACKEND_FAULTS = ("outage", "rejection", "partial", "late")
LATE_TIMEOUT = "2s"
LARGE_SPAN_BYTES = 900_000  # ten of them fill the small disk
N_SCENARIOS = 200
_SINGLE = (*BACKEND_FAULTS, "memory", "eviction", "crash", "shutdown")
_DURING_AN_OUTAGE = ("shutdown", "shutdown", "shutdown", "crash", "deadline", "deadline", "disk")
KINDS = {*_SINGLE, *_DURING_AN_OUTAGE}
_NEEDED = {"memory": "memory_limiter", "eviction": "tail_sampling"}  # else the fault does nothing
_ODDS = {
    "batch": 0.5,
    "queue_batch": 0.25,
    "memory_limiter": 0.25,
    "filter": 0.25,
    "tail_sampling": 0.15,
    "forward": 0.3,
}


class Scenario(NamedTuple):
    """A fault is a kind, and the exporter whose backend has it or else None."""

    name: str
    config: dict
    faults: frozenset
    span_bytes: int = 0
    deadline_s: float = 0.5  # it holds only with the fault "deadline"

    @property
    def kinds(self):
        return {kind for kind, _ in self.faults}


def compose(name, stages, exporters, *faults, span_bytes=0, **options):
    """A scenario whose backend faults hit the first exporter."""
    config = configurations.assemble(stages.split(), exporters, **options)
    placed = ((kind, min(exporters) if kind in BACKEND_FAULTS else None) for kind in faults)
    return Scenario(name, config, frozenset(placed), span_bytes)


def lengthen_timeouts(scenario):
    config = configurations.copy(scenario.config)
    for body in config["exporters"].values():
        if body["timeout"] == LATE_TIMEOUT:
            body["timeout"] = "20s"
    return scenario._replace(config=config)


def draw_all():
    return list(map(draw, draw_seeds(N_SCENARIOS)))


def draw(seed):
    dice = random.Random(seed)
    names = [f"{dice.choice(('otlp_grpc', 'otlp_http'))}/{n}" for n in "ab"[: dice.randint(1, 2)]]
    kinds = _draw_kinds(dice)
    faults = {(kind, dice.choice(names) if kind in BACKEND_FAULTS else None) for kind in kinds}
    if "outage" in kinds and dice.random() < 0.25:
        faults |= {("outage", name) for name in names}
    exporters = {name: _draw_exporter(dice, name, faults) for name in names}
    needed = [_NEEDED.get(kind) for kind in kinds]
    stages = [stage for stage, odds in _ODDS.items() if dice.random() < odds or stage in needed]
    dice.shuffle(stages)
    settings = {
        "queue_batch": _draw_queue_batch(dice, exporters, faults),
        "memory_limiter": configurations.NO_MEMORY if "memory" in kinds else {},
        "tail_sampling": configurations.NO_ROOM_FOR_TRACES if "eviction" in kinds else {},
    }
    config = configurations.assemble(
        stages,
        exporters,
        protocol=dice.choice(("grpc", "http")),
        settings=settings,
        n_early=dice.randrange(len(names)),
    )
    span_bytes = LARGE_SPAN_BYTES if "disk" in kinds else 0
    return Scenario(f"seed-{seed}", config, frozenset(faults), span_bytes)


def _draw_kinds(dice):
    """Half are during an outage: clients give up, and a disk fills, only if data has to wait."""
    return dice.choices(
        [
            [],
            [dice.choice(_SINGLE)],
            dice.sample(_SINGLE, 2),
            ["late", "deadline"],
            ["outage", dice.choice(_DURING_AN_OUTAGE)],
        ],
        weights=[5, 25, 20, 3, 47],
    )[0]


def _is_slow(name, faults):
    return not faults.isdisjoint({("outage", name), ("late", name)})


def _draw_exporter(dice, name, faults):
    """A queue that refuses is small only if a fault can fill it; a burst must not."""
    queue = dice.choice(["off", "plain", *QUEUES])
    size = SMALL if "blocking" in queue or _is_slow(name, faults) else LARGE
    if ("disk", None) in faults and ("outage", name) in faults:
        queue = dice.choice(["stored", "stored and blocking"])
    if ("disk", None) in faults and "stored" in queue:
        size = LARGE  # failed writes would fill a small one until its next start
    return exporter(
        queue,
        dice.choice(["off", "finite", "endless", "endless"]),
        size=size,
        batches=dice.random() < 0.3,
        timeout=LATE_TIMEOUT if ("late", name) in faults else PATIENT,
    )


def _draw_queue_batch(dice, exporters, faults):
    slow = [body["sending_queue"] for name, body in exporters.items() if _is_slow(name, faults)]
    can_fill = any(q.keys() & {"enabled", "block_on_overflow", "wait_for_result"} for q in slow)
    refuses = {"block_on_overflow": False, "queue_size": SMALL if can_fill else LARGE}
    stored = STORED | {"queue_size": LARGE if ("disk", None) in faults else SMALL}
    return dice.choice([{}, refuses, {"wait_for_result": True}, stored])


_BLOCKING = {"otlp_grpc": exporter("stored and blocking", size=SMALL)}
RARE = [  # what a seed might not draw
    compose("hang", "batch", _BLOCKING, "outage", "shutdown"),
    compose("given-up", "batch", {"otlp_http": exporter("off")}, "outage", "deadline"),
    compose("late", "", {"otlp_grpc": exporter("off", "off", timeout=LATE_TIMEOUT)}, "late"),
    compose(
        "given-up-late", "", {"otlp_grpc": exporter("off", "finite", timeout=LATE_TIMEOUT)}, "late"
    ),
    compose(
        "batch-waits", "", {"otlp_http": exporter("waiting", batches=True)}, "outage", "shutdown"
    ),
    compose(
        "passed-back",
        "queue_batch",
        {"otlp_http": exporter("off", "off")},
        "outage",
        settings={"queue_batch": {"wait_for_result": True}},
    ),
    compose(
        "late-in-part",
        "",
        {"otlp_grpc": exporter("off", "off", timeout=LATE_TIMEOUT)},
        "late",
        "partial",
    ),
    compose("repeated", "", {"otlp_http": exporter(timeout=LATE_TIMEOUT)}, "late"),
]
