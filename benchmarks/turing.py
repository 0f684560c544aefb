"""Turing machines: steps a second, and configurations a second that are told.

    python benchmarks/run.py turing

The busy beaver champion of five states (47,176,870 steps, 4,098 ones) in our engine, against
automata-lib, which takes the first of these steps; and the first million of its configurations as a
trace, against the OpenTelemetry SDK with a processor that drops every span. Processor time.
"""

from __future__ import annotations

from itertools import islice

from measuring import Ratio, cpu, row

CHAMPION = "1RB1LC_1RC1RB_1RD0LE_1LA1LD_1RZ0LA"
STEPS, SLOW_STEPS = 47_176_870, 20_000
TOLD, SLOW_TOLD = 1_000_000, 5_000


def ours() -> float:
    """Seconds of a step."""
    from spanproof.machines.turing import parse, run

    machine = parse(CHAMPION)
    found = []
    taken = cpu(lambda: found.append(run(machine, max_steps=STEPS)))
    assert (found[0].steps, found[0].nonzeros) == (STEPS, 4098)
    return taken / STEPS


def theirs() -> float:
    from automata.tm.dtm import DTM

    from spanproof.machines.turing import parse

    machine = parse(CHAMPION)
    transitions: dict[str, dict[str, tuple[str, str, str]]] = {}
    for (state, symbol), found in machine.delta.items():
        transitions.setdefault(state, {})[symbol] = (found.next, found.write, found.move)
    dtm = DTM(
        states=set(machine.states),
        input_symbols={"1"},
        tape_symbols={"0", "1"},
        transitions=transitions,
        initial_state="A",
        blank_symbol="0",
        final_states={"Z"},
    )
    # Its first configuration precedes the first step.
    steps = islice(dtm.read_input_stepwise(""), SLOW_STEPS + 1)
    return cpu(lambda: sum(1 for _ in steps)) / SLOW_STEPS


def engine(_n_spans: int, repeats: int) -> None:
    r = Ratio(ours, theirs, repeats)
    row(
        "Turing machines: the champion BB(5), 47,176,870 steps",
        f"{1e-6 / r.piece:.0f} M steps/s; automata-lib {1e-6 / r.baseline:.2f} M",
        f"{r.of(lambda a, b: b / a)} × automata-lib",
        "≥ 150 M steps/s",
    )


def in_columns() -> float:
    """Seconds of a configuration."""
    from spanproof.machines.turing import parse
    from spanproof.topics.machines.turing.answer import answer
    from spanproof.topics.machines.turing.spans import trace_of

    found = answer(CHAMPION, parse(CHAMPION), max_steps=TOLD - 1)
    return cpu(lambda: trace_of(found, max_steps=TOLD)) / TOLD


def through_sdk() -> float:
    from opentelemetry.sdk.trace import SpanProcessor, TracerProvider

    from spanproof.topics.machines.turing.live import TuringMachineTracer

    provider = TracerProvider()
    provider.add_span_processor(SpanProcessor())
    running = TuringMachineTracer(CHAMPION, tracer=provider.get_tracer("benchmark"))
    taken = cpu(lambda: running.run(SLOW_TOLD)) / SLOW_TOLD
    provider.shutdown()
    return taken


def traced(_n_spans: int, repeats: int) -> None:
    r = Ratio(in_columns, through_sdk, repeats)
    row(
        "the same machine traced, a span for each of 1,000,000 configurations",
        f"{1e-6 / r.piece:.2f} M spans/s; baseline {1e-6 / r.baseline:.2f} M",
        f"{r.of(lambda a, b: b / a)} × the SDK, spans dropped",
        "≥ 0.5 M spans/s",
    )


def turing(n_spans: int, repeats: int) -> None:
    engine(n_spans, repeats)
    traced(n_spans, repeats)


PARTS = {"turing": turing}
