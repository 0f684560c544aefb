"""What it costs to have a machine run by the universal one, and a tracer traced by another."""

from __future__ import annotations

from itertools import islice

from measuring import Ratio, cpu, row

MACHINES = {  # what they are, and steps of them that are counted
    "2 states, 2 symbols": ("1RB1LB_1LA1RZ", 6),
    "4 states, 2 symbols": ("1RB1LB_1LA0LC_1RZ1LD_1RD0RA", 107),
    "5 states, 2 symbols": ("1RB1LC_1RC1RB_1RD0LE_1LA1LD_1RZ0LA", 100),
}


def universal(_n_spans: int, repeats: int) -> None:
    from spanproof.machines.turing import parse
    from spanproof.topics.machines.turing.configuration import initial
    from spanproof.topics.machines.turing.stepping import Stepper
    from spanproof.topics.machines.universal import encode, fetches, simulate, widths

    for name, (line, steps) in MACHINES.items():
        arrays = parse(line).arrays
        found, bits = simulate(arrays, (), steps), sum(widths(arrays))
        each, cells = found.universal_steps / steps, len(encode(arrays))
        row(
            f"universal machine, {name}, {steps} steps",
            f"{each:,.0f} steps of it for one",
            f"{each / cells / bits:.1f} × the {cells} cells of the table × {bits} bits",
            "–",
        )
    arrays, n = parse(MACHINES["5 states, 2 symbols"][0]).arrays, 2000

    def by_itself() -> None:
        stepper = Stepper(arrays, initial())
        for _ in range(n):
            stepper.step()
            stepper.configuration()

    r = Ratio(
        lambda: cpu(lambda: list(islice(fetches(arrays), n))), lambda: cpu(by_itself), repeats
    )
    row(
        f"the same, {n:,} steps, each configuration decoded",
        f"{n / r.piece:,.0f} steps/s; baseline {n / r.baseline:,.0f}",
        f"{r.of(lambda a, b: a / b)} × the time of the machine itself, step by step in Python",
        "–",
    )


def meta_tracing(_n_spans: int, repeats: int) -> None:
    from spanproof.runtime.meta.costs import costs

    found = costs(3, max(repeats, 5))
    for cost in found[1:]:
        low, high = cost.quartiles_ns
        row(
            f"a span with an event, its tracer traced {cost.level} deep",
            f"{cost.median_ns / 1000:.1f} µs ({low / 1000:.1f} to {high / 1000:.1f}); "
            f"{cost.spans} spans at that depth",
            f"{cost.median_ns / found[0].median_ns:.1f} × untraced",
            "–",
        )


PARTS = {"universal": universal, "meta_tracing": meta_tracing}
