"""A store's clients at work → OTLP → what that file alone says of the store."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from opentelemetry.trace import Tracer

from spanproof.errors import UsageError
from spanproof.formats.writers import by_ending, write
from spanproof.recording import Recording
from spanproof.recording.output import written
from spanproof.runtime.recorder import Recorder
from spanproof.runtime.stores import STORES, store_of
from spanproof.runtime.stores.interleavings import interleave
from spanproof.runtime.stores.workload import Workload, checked
from spanproof.table.mixed import Mixed
from spanproof.topics.stores.answer import consistency
from spanproof.topics.stores.report.model import Judged


def workload(
    name: str,
    *,
    url: str = "",
    replica: str = "",
    kind: str = "",
    isolation: str = "",
    level: str = "",
    interleaved: bool = False,
    clients: int = 8,
    operations: int = 2000,
    keys: int = 4,
    faults: Sequence[str] = (),
    seed: int = 0,
    output: str | None = None,
    progress: Callable[[str], None] = lambda _what: None,
) -> tuple[Judged, ...]:
    """Let clients ask a store, and judge it from the traces that they left: `spanproof workload`.

    `level`: what it should keep, if not what its documentation promises. `interleaved`: the
    anomalies of isolation one by one, instead of random operations. `output`: where the traces
    are written (in the format of its ending), if they are to be kept. Raises UsageError for
    what the store does not have, or if it cannot be reached.
    """
    offer = STORES[name]
    kind, isolation = kind or offer.objects[0], isolation or next(iter(offer.isolation))
    _known(name, "object", kind, offer.objects)
    _known(name, "isolation", isolation, tuple(offer.isolation))
    for fault in faults:
        _known(name, "fault", fault, offer.faults)
    checked(clients, operations, keys)
    promised = level or _promised(kind, offer.isolation[isolation])
    store = store_of(name, url, replica)
    if interleaved:
        _known(name, "object", "transactions", offer.objects)
        work: Callable[[Tracer], None] = partial(interleave, store, isolation, promised)
    else:
        work = Workload(
            store=store,
            object=kind,
            isolation=isolation,
            level=promised,
            clients=clients,
            operations=operations,
            keys=keys,
            faults=faults,
            seed=seed,
            progress=progress,
        ).run
    with TemporaryDirectory(prefix="spanproof-") as folder:
        path = output or str(Path(folder, "workload.otlp"))
        _record(name, work, path, str(Path(folder, "recording.otlp")))
        return tuple(
            replace(judged, asked=(promised,)) if promised in judged.answers else judged
            for judged in consistency(Recording(path, config=False, progress=progress))
        )


def _record(store: str, work: Callable[[Tracer], None], path: str, scratch: str) -> None:
    """Write the traces of the work. An earlier file stays unless the work comes to its end."""
    form = by_ending(path)
    with written(path) as file:
        recorder = Recorder({"service.name": f"{store} workload"}, path=scratch)
        try:
            work(recorder.get_tracer("spanproof.workload"))
        finally:
            recorder.shutdown()
        write(Mixed(traces=Recording(scratch, config=False).spans), form, file)


def _promised(kind: str, isolation: str) -> str:
    """Single statements are transactions of one operation: in one store, linearizable."""
    return "linearizable" if kind == "register" else isolation


def _known(store: str, what: str, wanted: str, there: tuple[str, ...]) -> None:
    if wanted not in there:
        raise UsageError(f"{store} has no {what} {wanted!r}", f"choose one of {', '.join(there)}")
