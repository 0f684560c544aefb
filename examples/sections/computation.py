"""Part 3 of the framework document: computability, concurrency and parallelism."""

from collections.abc import Iterator
from math import isclose

from examples.sections.commands import FOLDER, Commands, Section

import spanproof

PALINDROME = "examples/machines/palindrome.yaml"
BEAVER = "1RB1LB_1LA1RZ"
EXPORT = "examples/processes/export.ccs"
TRANSFERS = "examples/processes/transfers.csp"
PROGRAMS = "examples/concurrency"


def run_a_machine(commands: Commands) -> Iterator[str]:
    run = commands.ask(
        f"run turing {PALINDROME} --input abba --traces @abba.jsonl --diagram @states.svg"
    )
    commands.show("states.svg", "The machine's states and transitions.")
    yield (
        f"A machine for palindromes reads abba, and its result after {run['steps']} steps "
        f"is `{run['result']}`."
    )
    yield commands.check("abba.jsonl", "turing")


def measure_complexity(commands: Commands) -> Iterator[str]:
    growth = commands.ask(f"run turing {PALINDROME} --inputs 1..12")
    commands.run(f"run turing {PALINDROME} --inputs 1..12 -o @growth.svg")
    commands.show(
        "growth.svg", "Time and space for words of 1 to 12 letters, on a logarithmic axis."
    )
    slowest = growth["lengths"][-1]["slowest"]
    commands.run(f"run turing {PALINDROME} --input {slowest} --traces @slowest.jsonl")
    yield (
        f"By its traces, that machine's time grows as {growth['time']['best'][0]}, "
        f"and its space as {growth['space']['best'][0]}."
    )
    yield commands.check("slowest.jsonl", "turing", "The trace of its slowest run")


def run_the_universal_machine(commands: Commands) -> Iterator[str]:
    run = commands.ask(f"run universal {BEAVER} --traces @universal.jsonl")
    word = commands.run("run universal 1RZ--- --encode").strip()
    commands.run(f"run turing examples/machines/universal.yaml --input {word} --picture @tape.svg")
    commands.show("tape.svg", "The universal machine's tape, while it simulates a single step.")
    predicate = commands.ask("run self-reference examples/machines/predicates.py:simulates")
    yield (
        f"It takes {run['universal_steps']:,} steps to simulate {run['steps']} of another machine; "
        f"a function that predicts its own trace turns out {predicate['refuted']}."
    )
    yield commands.check("universal.jsonl", "turing", "The universal machine's trace")


def compare_exporters(commands: Commands) -> Iterator[str]:
    def compare(exporter: str) -> str:
        answer = commands.ask(f"lts compare {EXPORT}:{exporter} {EXPORT}:Spec --relation weak")
        return "is" if answer["answers"][0]["verdict"] == "holds" else "is not"

    yield (
        f"An exporter that retries {compare('Retrying')} weakly bisimilar to its specification; "
        f"one that gives up {compare('Dropping')}."
    )
    commands.run(f"run process {EXPORT}:Dropping --seed 1 --steps 12 --emit-trace @dropping.jsonl")
    [trace] = commands.ask(f"conform @dropping.jsonl --spec {EXPORT}:Spec")["traces"]
    commands.run(f"lts draw {EXPORT}:Dropping -o @dropping.svg")
    commands.show("dropping.svg", "The states of the exporter that gives up.")
    if trace["exists"] == "holds":
        yield "A trace of the second conforms to the specification."
    else:
        refused, offered = trace["refused"][0]["event"], trace["offered"][0]
        yield f"A trace of the second has `{refused}` where `{offered}` must come."


def refine_transfers(commands: Commands) -> Iterator[str]:
    answer = commands.ask(f"refine {TRANSFERS} --emit-trace @deadlock.jsonl")
    refinement, freedom = (assertion["verdict"] == "holds" for assertion in answer["assertions"])
    commands.run("draw @deadlock.jsonl --width 900 -o @deadlock.svg")
    commands.show("deadlock.svg", "The counterexample as a trace: each transfer takes one lock.")
    commands.run(f"run process {TRANSFERS}:Ordered --emit-trace @ordered.jsonl")
    verdict = commands.ask(f"conform @ordered.jsonl --spec {TRANSFERS}:Spec")["verdict"]
    yield (
        f"Two bank transfers {'refine' if refinement else 'do not refine'} their specification, "
        f"and {'cannot' if freedom else 'can'} deadlock."
    )
    yield (
        "With the locks in one order, a trace of theirs "
        f"{'conforms' if verdict == 'holds' else 'does not conform'} to the specification."
    )


def propagate_context(commands: Commands) -> Iterator[str]:
    commands.run("record -o @context.jsonl examples/processes/propagation.py")
    commands.run("lts models context.pi -o @context.pi")
    [trace] = commands.ask("conform @context.jsonl --spec @context.pi:Context")["traces"]
    commands.run("draw @context.jsonl -o @context.svg")
    commands.show("context.svg", "The program's tasks. The purple arrows carry the channels.")
    yield "In a recorded program, two parents each send a child a private channel for the reply."
    yield (
        f"The π-calculus model {'allows' if trace['forall'] == 'holds' else 'does not allow'} "
        f"every order of the trace's {trace['events']} messages."
    )


def take_locks(commands: Commands) -> Iterator[str]:
    commands.run(f"record -o @locks.jsonl {PROGRAMS}/lock_order.py")
    commands.run("draw @locks.jsonl --threads -o @locks.svg")
    commands.show("locks.svg", "The two threads and their locks.")
    yield "Two recorded threads take two locks in opposite orders, and happen to finish."
    yield commands.check("locks.jsonl", "deadlock")


def lose_a_message(commands: Commands) -> Iterator[str]:
    commands.run(f"record -o @channel.jsonl {PROGRAMS}/lost_job.py")
    commands.run("draw @channel.jsonl --axis logical --width 900 -o @channel.svg")
    commands.show("channel.svg", "The channel is closed after a send, and nothing is received.")
    yield "A recorded program sends a job, and closes the channel too early."
    yield commands.check("channel.jsonl", "channel")


def restart_an_actor(commands: Commands) -> Iterator[str]:
    commands.run(f"record -o @actors.jsonl {PROGRAMS}/restart_storm.py")
    commands.run("draw @actors.jsonl -o @actors.svg")
    commands.show("actors.svg", "The supervisor's decisions are red.")
    yield "A recorded supervisor keeps restarting an actor that fails at each message."
    yield commands.check("actors.jsonl", "actor")


def run_in_parallel(commands: Commands) -> Iterator[str]:
    run = commands.ask("run pram prefix-sum --traces @pram.jsonl")
    commands.run("run pram prefix-sum -o @pram.svg")
    commands.show("pram.svg", "The cells that the PRAM's processors read and write in each step.")
    commands.run("run parallel wait --workers 1,2,4,8 --tasks 16 --traces @threads.jsonl")
    threads = commands.ask("scaling @threads.jsonl")["series"][0]["workers"][-1]
    commands.run("scaling @threads.jsonl -o @threads.svg")
    commands.show("threads.svg", "The measured speed-up of real threads, and the laws that fit it.")
    yield (
        f"{threads['workers']} threads that wait are {threads['value']['value']:.1f} times as fast "
        f"as one; a PRAM sums {run['size']} numbers in {run['steps']} steps "
        f"instead of {run['sequential_steps']}."
    )
    yield commands.check("pram.jsonl", "pram", "The PRAM's trace")


def aggregate_metrics(commands: Commands) -> Iterator[str]:
    metrics = commands.ask("metrics examples/metrics/shop.jsonl --traces @simd.jsonl")
    commands.run("metrics examples/metrics/shop.jsonl -o @metrics.svg")
    commands.show("metrics.svg", "The aggregated metrics.")
    table = spanproof.read(f"{FOLDER}/simd.jsonl")
    rows = list(
        zip(table.spans["name"].to_pylist(), table.attribute("spans", "result"), strict=True)
    )
    simd = [result for name, result in rows if name == "simd_aggregation"]
    scalar = [result for name, result in rows if name == "scalar_aggregation"]
    yield (
        f"{metrics['points']} points of metrics are aggregated with and without SIMD instructions."
    )
    agreeing = sum(map(isclose, simd, scalar))
    yield f"In the trace, {agreeing} of the {len(simd)} pairs of results agree."


SECTIONS = [
    Section("3.1.1", "Turing machines", run_a_machine),
    Section("3.1.2", "A machine's run as a trace", measure_complexity),
    Section("3.1.3", "The universal machine and self-reference", run_the_universal_machine),
    Section("3.2.1", "CCS and bisimulation", compare_exporters),
    Section("3.2.2", "CSP and refinement", refine_transfers),
    Section("3.2.3", "The π-calculus", propagate_context),
    Section("3.3.1", "Shared memory", take_locks),
    Section("3.3.2", "Message passing", lose_a_message),
    Section("3.3.3", "Actors", restart_an_actor),
    Section("3.4.1", "The PRAM and Amdahl's law", run_in_parallel),
    Section("3.4.2", "SIMD", aggregate_metrics),
]
