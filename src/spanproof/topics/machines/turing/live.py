"""`TuringMachineTracer`: a Turing machine watched live, each configuration a span.

Writes through any OpenTelemetry tracer what emit.turing writes in columns, with the times that a
clock had. A span costs some ten microseconds: for runs of more than thousands of steps there is
`spanproof run turing --traces`. Source: Turing 1936; docs/reference/semantic-conventions.md.
"""

from __future__ import annotations

from collections.abc import Iterable
from time import time_ns
from types import TracebackType
from typing import Final, Self

from opentelemetry.trace import Span, Tracer, set_span_in_context
from opentelemetry.util.types import AttributeValue

from spanproof.errors import UsageError
from spanproof.runtime.recording import tracer_of
from spanproof.topics.machines.turing.configuration import initial
from spanproof.topics.machines.turing.ending import halting_states
from spanproof.topics.machines.turing.engine import Result
from spanproof.topics.machines.turing.line import parse
from spanproof.topics.machines.turing.machine import Machine, Transition
from spanproof.topics.machines.turing.stepping import Stepper
from spanproof.vocabulary import turing as names

REACH: Final = 16
_ENDS: Final = {-1: Result.ACCEPT, -2: Result.REJECT, -3: Result.HALT}


class TuringMachineTracer:
    """Run a Turing machine step by step, and record spans that any trace viewer can show.

        TuringMachineTracer("1RB1LB_1LA1RZ").run()

        with TuringMachineTracer(machine, "abba", tracer=tracer) as running:
            while transition := running.step():
                print(transition)

    The arguments are:

    - `machine`: a `Machine`, or a machine in one-line notation.
    - `tape`: the input, starting at cell 0.
    - `tracer`: an OpenTelemetry tracer, by default that of the global provider.
    - `reach`: how many cells on each side of the head are recorded.
    """

    def __init__(
        self,
        machine: Machine | str,
        tape: str | Iterable[str] = "",
        *,
        tracer: Tracer | None = None,
        reach: int = REACH,
    ) -> None:
        if isinstance(machine, Tracer):
            raise UsageError(
                "the first argument is the machine, not the tracer",
                "pass tracer=…, or use spanproof.framework.TuringMachineTracer",
            )
        self.machine = parse(machine) if isinstance(machine, str) else machine
        self.steps = 0
        self.result: Result | None = None
        word = self.machine.read(tape)
        self._stepper = Stepper(self.machine.arrays, initial(word))
        self._tracer, self._reach = tracer or tracer_of(), reach
        self._characters = max(map(len, self.machine.symbols)) == 1
        self._since_ns = time_ns()
        self._run = self._tracer.start_span(names.EXECUTION, start_time=self._since_ns)
        self._context = set_span_in_context(self._run)
        self._run.set_attributes(
            {
                names.BLANK: self.machine.blank,
                names.INPUT_LENGTH: len(word),
                names.REACH: reach,
                names.TIMES: names.MEASURED,
            }
        )
        if isinstance(machine, str):
            self._run.set_attribute(names.MACHINE, machine)
        else:
            self._run.set_attributes(halting_states(machine))

    def step(self) -> Transition | None:
        """Take one step, record the configuration before it, and return the transition.

        Returns None if the machine cannot take a step. The run has then ended and its spans are
        written, and a further call raises UsageError.
        """
        if self.result is not None:
            raise UsageError("this run has ended", "start a new run")
        if ending := self._find_ending():
            self._end(ending)
            return None
        span, left = self._configuration(), self._stepper.state
        step = self._stepper.step()
        assert step
        taken = Transition(
            self.machine.state_name(step.next),
            self.machine.symbols[step.write],
            "R" if step.move > 0 else "L",
        )
        now_ns = time_ns()
        told = {
            names.FROM_STATE: self.machine.state_name(left),
            names.TO_STATE: taken.next,
            names.SYMBOL_WRITTEN: taken.write,
            names.DIRECTION: taken.move,
        }
        span.add_event(names.TRANSITION, told, timestamp=now_ns)
        span.end(end_time=now_ns)
        self._since_ns = now_ns
        self.steps += 1
        return taken

    def run(self, max_steps: int = 10_000) -> Result:
        """Run until the machine stops or has taken `max_steps` steps, and return the outcome."""
        self._run.set_attribute(names.MAX_STEPS, max_steps)
        while self.steps < max_steps:
            self.step()
            if self.result is not None:
                break
        self.close()
        assert self.result is not None
        return self.result

    def close(self) -> None:
        """End the run. The result is a timeout, unless the machine has stopped."""
        if self.result is None:
            self._end(self._find_ending() or Result.TIMEOUT)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    def _find_ending(self) -> Result | None:
        """Return how the machine has stopped, or None if it can take a step."""
        if self._stepper.upcoming() is not None:
            return None
        state = self._stepper.state
        return _ENDS[state] if state < 0 else Result.UNDEFINED

    def _configuration(self, *, halted: bool = False) -> Span:
        stepper, symbols = self._stepper, self.machine.symbols
        state, start = self.machine.state_name(stepper.state), stepper.head - self._reach
        cells = [symbols[i] for i in stepper.window(start, stepper.head + self._reach + 1)]
        attributes: dict[str, AttributeValue] = {
            names.STATE: state,
            names.TAPE: "".join(cells) if self._characters else cells,
            names.HEAD: stepper.head,
            names.SYMBOL_READ: symbols[stepper.symbol],
            names.HALTED: halted,
            names.TAPE_START: start,
            names.STEP: self.steps,
        }
        return self._tracer.start_span(
            names.STATE_SPAN + state,
            self._context,
            attributes=attributes,
            start_time=self._since_ns,
        )

    def _end(self, result: Result) -> None:
        self.result = result
        span = self._configuration(halted=result is not Result.TIMEOUT)
        now_ns = time_ns()
        span.end(end_time=now_ns)
        self._run.set_attributes({names.STEPS_TAKEN: self.steps, names.RESULT: result.value})
        self._run.end(end_time=now_ns)
