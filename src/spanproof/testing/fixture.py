"""The `spanproof` fixture: a test's spans, their report, and assertions about them."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any, Final, NoReturn

from opentelemetry.trace import SpanKind

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.report.model import Report
from spanproof.testing.blind_spots import explain_absence, list_losses
from spanproof.testing.capture import Capture
from spanproof.testing.completion import complete_traces
from spanproof.testing.messages import describe_place, list_spans
from spanproof.testing.policy import Policy
from spanproof.testing.spans import PROBE, CapturedSpan, identify

Selector = str | CapturedSpan | Callable[[CapturedSpan], object]

_NO_QUERIES: Final = ("BEGIN", "COMMIT", "ROLLBACK", "RESET")
_OPERATION: Final = ("db.operation.name", "db.operation")


class SpanFixture:
    """The value of pytest's `spanproof` fixture. It checks nothing unless you ask it to.

    Spans are selected by their exact name, by a function that takes a `CapturedSpan`, or by one of
    these itself. An assertion fails if it selects no span, or if spans are known to be missing.

    The fixture hides the module of the same name, so it has the module's public names too, as in
    `spanproof.Verdict`.
    """

    def __init__(self, capture: Capture, choose_policy: Callable[[], Policy], root: Path) -> None:
        self._capture, self._choose_policy, self._root = capture, choose_policy, root

    @property
    def spans(self) -> list[CapturedSpan]:
        """The spans that the test has started so far, in that order, without those of fixtures."""
        self._capture.wait_for_servers()
        return self._capture.copy_spans()

    @property
    def queries(self) -> list[CapturedSpan]:
        """The finished spans with a database statement or operation; of nested ones, the inner."""
        found = [span for span in self.spans if span.end_time is not None and _is_query(span)]
        parents = {identify(span.parent) for span in found if span.parent}
        return [span for span in found if identify(span.context) not in parents]

    @property
    def report(self) -> Report:
        """The report of the spans so far, with the marker's arguments. Fails without any spans."""
        __tracebackhide__ = True
        self._require_spans()
        policy = self._choose_policy()
        return policy.check(complete_traces(self._capture, policy), list_losses(self._capture))

    def find(self, selector: Selector) -> list[CapturedSpan]:
        """Return the selected spans, which may be none."""
        return [span for span in self.spans if _matches(selector, span)]

    def clear(self) -> None:
        """Forget the spans so far, such as those that prepared data. The marker does too."""
        self._capture.wait_for_servers()
        self._capture.clear()

    def assert_max_queries(self, n: int) -> None:
        """Assert that the test made at least one query and at most `n`, or none if `n` is 0."""
        __tracebackhide__ = True
        self._require_all_spans()
        queries = self.queries
        if n and not queries:
            self._fail("no span is a query; is the database instrumented? The spans", self.spans)
        if len(queries) > n:
            noun = "query" if n == 1 else "queries"
            self._fail(
                f"expected at most {n:,} {noun}, but the test made {len(queries):,}", queries
            )

    def assert_max_spans(self, selector: Selector, n: int) -> None:
        """Assert that at least one span and at most `n` are selected, or none if `n` is 0."""
        __tracebackhide__ = True
        self._require_all_spans()
        found = self._select(selector, self.spans) if n else self.find(selector)
        if len(found) > n:
            self._fail(f"expected at most {n:,} of these spans, but found {len(found):,}", found)

    def assert_before(self, first: Selector, second: Selector) -> None:
        """Assert that each span of `first` happened before each span of `second`, in this run.

        A span happened before those that started after its end, and before those that descend from
        it by parents and links. Other spans that overlap are concurrent, and fail the assertion.
        """
        __tracebackhide__ = True
        self._require_all_spans()
        spans = self.spans
        earlier, later = self._select(first, spans), self._select(second, spans)
        position = {span: nth for nth, span in enumerate(spans)}  # a frozen clock gives no order
        for a in earlier:
            effects = _find_descendants(a, spans)
            for b in later:
                is_ahead = (a.start_time, position[a]) < (b.start_time, position[b])
                has_ended = a.end_time is not None and a.end_time <= b.start_time
                if b not in effects and not (is_ahead and has_ended):
                    why = "they overlap" if is_ahead else "it did not start first"
                    pair = f"{self._describe(a)} to happen before {self._describe(b)}"
                    raise AssertionError(f"expected {pair}, but {why}")

    def __getattr__(self, name: str) -> Any:
        module = import_module("spanproof")
        if name not in module.__all__:
            raise AttributeError(f"the spanproof fixture has no attribute {name!r}")
        return getattr(module, name)

    def _select(self, selector: Selector, spans: list[CapturedSpan]) -> list[CapturedSpan]:
        __tracebackhide__ = True
        found = [span for span in spans if _matches(selector, span)]
        if not found:
            wanted = f"is named {selector!r}" if isinstance(selector, str) else "is selected"
            self._fail(f"no span {wanted}. The spans", spans)
        return found

    def _require_spans(self) -> None:
        __tracebackhide__ = True
        self._capture.wait_for_servers()
        if not self._capture.started:
            raise AssertionError(f"the test has made no spans: {explain_absence(self._capture)}")

    def _require_all_spans(self) -> None:
        __tracebackhide__ = True
        self._require_spans()
        if losses := list_losses(self._capture):
            raise AssertionError(f"unknown: {losses[0]}")

    def _fail(self, message: str, spans: list[CapturedSpan]) -> NoReturn:
        __tracebackhide__ = True
        raise AssertionError(f"{message}:\n{list_spans(spans, self._root)}")

    def _describe(self, span: CapturedSpan) -> str:
        place = f" ({describe_place(span.place, self._root)})" if span.place[0] else ""
        return f"'{printable(span.name)}'{place}"


def _is_query(span: CapturedSpan) -> bool:
    if span.instrumentation_scope is PROBE and span.name in _NO_QUERIES and not span.statement:
        return False
    has_operation = span.kind is SpanKind.CLIENT and any(k in span.attributes for k in _OPERATION)
    return has_operation or bool(span.statement)


def _matches(selector: object, span: CapturedSpan) -> bool:
    if isinstance(selector, str):
        return span.name == selector
    if isinstance(selector, CapturedSpan):
        return identify(span.context) == identify(selector.context)
    if callable(selector):
        return bool(selector(span))
    raise UsageError(f"cannot select spans by {selector!r:.60}", "give a name, span or function")


def _find_descendants(span: CapturedSpan, spans: list[CapturedSpan]) -> set[CapturedSpan]:
    """`spans` are in the order of their starts, so one pass finds all. O(spans + links)."""
    reached, found = {identify(span.context)}, set()
    for other in spans[spans.index(span) + 1 :]:
        causes = filter(None, (other.parent, *(link.context for link in other.links)))
        if not reached.isdisjoint(map(identify, causes)):
            reached.add(identify(other.context))
            found.add(other)
    return found
