"""Part 4 of the framework document: distributed systems."""

from collections.abc import Iterator
from typing import Any

from examples.sections.commands import FOLDER, Commands, Section
from opentelemetry.propagate import extract, inject
from opentelemetry.trace import Span, SpanKind, set_span_in_context

from spanproof.runtime import Recorder

MODELS = "partial-synchrony,asynchrony,crash-recovery,general-omission,timing,byzantine"
SMALL_PARTITION = "--rate 20 --pipeline none"
BEGIN_NS = 1_767_225_600 * 10**9  # 2026-01-01
LEVELS = {  # the document's four, and their names in `consistency`
    "linearizable": "linearizable",
    "sequential": "sequential",
    "causal": "ccv",
    "eventual": "eventual",
}


def inject_failures(commands: Commands) -> Iterator[str]:
    cells = commands.ask(
        f"run failures --protocols raft,paxos --models {MODELS} "
        "--traces @unsafe.jsonl --picture @failures.svg"
    )["cells"]
    commands.show("failures.svg", "Safety and liveness under each failure model.")
    unsafe = {cell["model"] for cell in cells if cell["safety"]["verdict"] == "violated"}
    models = {cell["model"] for cell in cells}
    yield (
        f"Of {len(models)} timing and failure models, Raft or Paxos becomes unsafe under "
        f"{' and '.join(f'`{model}`' for model in sorted(unsafe)) or 'none'}."
    )
    yield commands.check("unsafe.jsonl", "consensus")


def split_the_network(commands: Commands) -> Iterator[str]:
    stores = commands.ask(
        f"run cap --stores quorum,lww {SMALL_PARTITION} --traces @cap.jsonl --picture @cap.svg"
    )["stores"]
    commands.show("cap.svg", "The two stores before, during and after the partition.")
    histories = commands.ask("consistency @cap.jsonl")["histories"]

    def describe(store: Any, history: Any) -> str:
        [cut_off] = [
            window
            for window in store["windows"]
            if (window["window"], window["side"]) == ("partition", "minority")
        ]
        return (
            f"answers {cut_off['answered']} of the minority's {cut_off['issued']} requests, and "
            f"its trace {'is' if history['verdict'] == 'holds' else 'is not'} linearizable."
        )

    yield f"During a partition, a store with quorums {describe(stores[0], histories[0])}"
    yield f"A store in which the last write wins {describe(stores[1], histories[1])}"


def find_an_endless_run(commands: Commands) -> Iterator[str]:
    found = commands.ask("run flp --traces @flp.jsonl --picture @flp.svg --save @flp.json")
    commands.show("flp.svg", "The configurations of Paxos, and the run that never decides.")
    yield (
        f"Among {found['configurations']:,} configurations of Paxos, a cycle of "
        f"{found['certificate']['cycle']} steps violates {found['lacks']}."
    )
    yield commands.check("flp.jsonl", "consensus", "That run is safe: its trace")


def find_consistency_levels(commands: Commands) -> Iterator[str]:
    commands.run(f"run cap --stores lww {SMALL_PARTITION} --traces @store.jsonl")
    [history] = commands.ask("consistency @store.jsonl")["histories"]
    commands.run("consistency @store.jsonl -o @store.svg")
    commands.show("store.svg", "The operations that no single order explains.")
    verdicts = {name: history["levels"][level]["verdict"] for name, level in LEVELS.items()}
    held = [name for name, verdict in verdicts.items() if verdict == "holds"]
    violated = [name for name, verdict in verdicts.items() if verdict == "violated"]
    yield f"Clients of a replicated store record {history['operations']} operations."
    yield f"Their trace has {' and '.join(held)} consistency, but not {' or '.join(violated)}."


def run_paxos(commands: Commands) -> Iterator[str]:
    run = commands.ask("run paxos --traces @paxos.jsonl --picture @paxos.svg")
    commands.show("paxos.svg", "The steps of the run. Scroll down for more.")
    yield (
        f"Paxos runs on {run['nodes']} nodes under random faults, "
        f"with {run['deliveries']} delivered messages."
    )
    yield commands.check("paxos.jsonl", "consensus")


def run_raft(commands: Commands) -> Iterator[str]:
    run = commands.ask("run raft --seed 3 --traces @raft.jsonl --picture @raft.svg")
    commands.show("raft.svg", "The first steps of the run. Scroll down for more.")
    yield (
        f"Raft runs on {run['nodes']} nodes under random faults, "
        f"with {run['deliveries']} delivered messages."
    )
    yield commands.check("raft.jsonl", "consensus")


def record_a_request() -> None:
    """Write a request in which web calls cart and stock at once. Stock's clock is 25 ms behind."""
    recorders = {
        service: Recorder(
            {"service.name": service, "host.name": f"{service}-1"},
            path=f"{FOLDER}/request-{service}.jsonl",
        )
        for service in ("web", "cart", "stock")
    }

    def add_span(operation: str, kind: SpanKind, ms: range, parent: Span | None = None) -> Span:
        service, name = operation.split(" ", 1)
        context = parent and set_span_in_context(parent)
        if parent and kind is SpanKind.SERVER:  # its parent comes in the headers of the call
            headers: dict[str, str] = {}
            inject(headers, context)
            context = extract(headers)
        tracer = recorders[service].get_tracer(service)
        span = tracer.start_span(name, context, kind, start_time=BEGIN_NS + ms.start * 10**6)
        span.end(BEGIN_NS + ms.stop * 10**6)
        return span

    request = add_span("web checkout", SpanKind.SERVER, range(100))
    call = add_span("web call cart", SpanKind.CLIENT, range(10, 60), request)
    add_span("cart read", SpanKind.SERVER, range(15, 55), call)
    call = add_span("web call stock", SpanKind.CLIENT, range(30, 90), request)
    add_span("stock reserve", SpanKind.SERVER, range(35 - 25, 85 - 25), call)
    for recorder in recorders.values():
        recorder.shutdown()


def order_spans(commands: Commands) -> Iterator[str]:
    record_a_request()
    [trace] = commands.ask("order @request-*.jsonl")["traces"]
    findings = commands.ask("check @request-*.jsonl --only causality")["findings"]
    commands.run("draw @request-*.jsonl -o @request.svg")
    commands.show(
        "request.svg", "An arrow means: happens before. A red one runs backwards in time."
    )
    yield (
        f"In a request to three services, {trace['ordered_pairs']} pairs of starts and ends are "
        f"ordered, and {trace['concurrent_pairs']} are concurrent."
    )
    yield f"One clock is wrong, so {findings[0]['message']}."


SECTIONS = [
    Section("4.1.1", "Timing and failure models", inject_failures),
    Section("4.1.2", "The CAP theorem", split_the_network),
    Section("4.1.3", "The FLP theorem", find_an_endless_run),
    Section("4.2.1", "Consistency models", find_consistency_levels),
    Section("4.3.1", "Paxos", run_paxos),
    Section("4.3.2", "Raft", run_raft),
    Section("4.4.1", "Happens-before", order_spans),
]
