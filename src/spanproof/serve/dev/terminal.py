"""What `dev` prints while the application runs: a line for each request, and each finding."""

from __future__ import annotations

import re
import threading
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import replace
from itertools import islice
from typing import Final

from spanproof.findings import Harm, Severity
from spanproof.findings.durations import plural, roughly
from spanproof.findings.faults import NamedFinding
from spanproof.findings.fixes import list_changes, parse_fix
from spanproof.findings.frames import parse_place
from spanproof.findings.harm import Impact
from spanproof.findings.spans import SourceLine
from spanproof.page.documents.findings import Card
from spanproof.report.paragraphs import Line, Part, write_finding
from spanproof.serve.announcing import needs_line
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.listing import TerminalCard
from spanproof.serve.faults.states import WORDS
from spanproof.serve.judge.messages import Served
from spanproof.topics.registry import BUILT_IN

_STATIC: Final = re.compile(
    r"(?i)(?:GET|HEAD) [^?]*\.(?:css|m?js|map|ico|png|jpe?g|gif|svg|webp|avif|woff2?|[ot]tf|eot)"
    r"(?:\?|$)"
)
_FOLD_S_MIN: Final = 1.0
_FOLD_S_MAX: Final = 60.0
_RECENT_MAX: Final = 3  # lines that a request may repeat, as when a page polls several routes
_SEE_THE_PAGE: Final = "for the schedule and the fix of a race that has only one line, see the page"
_SEND_AGAIN: Final = (
    "to confirm the fix of a race, let the server reload and send its request again"
)
_REPEAT: Final = (
    "to confirm the fix of a crash, let the server reload and repeat its request with the same data"
)
_STATE_WORDS: Final = {"not_seen": "not seen lately", "regressed": "back", "open": "open again"}
_STYLES: Final = {
    "fixed": "bold green",
    "better": "bold green",
    "worse": "bold red",
    "back": "bold red",
}


class Terminal:
    """Thread-safe. `write` gets the lines of one message, and `find_card` a fault's id.

    Without `lists_requests`, a change has a line of its own. `versions` has those of the code that
    has served the requests.
    """

    def __init__(
        self,
        write: Callable[[Iterable[Line]], None],
        find_card: Callable[[str], TerminalCard | None],
        *,
        lists_requests: bool,
    ) -> None:
        self._write, self._find_card, self._lists_requests = write, find_card, lists_requests
        self._lock = threading.RLock()
        self.versions: set[int] = set()
        self._advice: dict[str, str] = {}  # that was printed, by fault
        self._diffs: dict[str, list[str]] = {}  # likewise
        self._hints: set[str] = set()  # likewise
        self._recent: list[tuple[object, ...]] = []
        self._repeats: Counter[str] = Counter()  # not printed yet, by request
        self._files: Counter[int] = Counter()  # likewise, by status
        self._timer: threading.Timer | None = None
        self._fold_s = _FOLD_S_MIN

    def show_request(self, served: Served) -> None:
        with self._lock:
            if served.name:
                self.versions.add(served.version)
            is_listed = self._lists_requests and bool(served.name)
            if is_listed:
                self._list_request(served)
            for fault, change in served.changes.items():
                # The request is only better if one of its findings is fixed and another is left.
                is_hidden = change in ("fixed", "ignored") and served.change != change
                is_news = is_hidden if is_listed else change != "same" or not served.name
                is_news &= change != "replaced"
                if is_news and (card := self._find_card(fault)):
                    self._write([summarise_card(card)])
            for fault in served.faults:
                if fault in served.changes:
                    self._show_card(fault, is_wanted=served.changes[fault] != "same")
                elif fault not in self._advice:
                    self._show_card(fault, is_wanted=True, route=served.route)
                elif not served.name:
                    self._show_revision(fault)

    def show_finding(self, finding: StoredFinding) -> None:
        with self._lock:
            if needs_line(finding) and finding.fingerprint not in self._advice:
                self._show_card(finding.fingerprint, is_wanted=True)

    def show_state(self, finding: StoredFinding) -> None:
        """The line of a request has said what an edit changed."""
        is_said = finding.change in ("fixed", "replaced", "back") and finding.state != "muted"
        is_said &= not 0 < finding.clean_requests_needed <= finding.clean_requests
        if finding.harm == Harm.MINOR.label or is_said:
            return
        if card := self._find_card(finding.fingerprint):
            self._write([summarise_card(card, is_of_edit=card.change == "fixed")])

    def flush(self) -> None:
        """Print what is folded."""
        with self._lock:
            if self._timer:
                self._timer.cancel()
            parts = [f"{name} {plural(n, 'more time')}" for name, n in self._repeats.items()]
            if self._files:
                missing = f" ({self._files[404]:,} not found)" * bool(self._files[404])
                parts.append(plural(self._files.total(), "static file") + missing)
            if parts:
                self._write([Line(0, (f"… {', '.join(parts)}", "dim"), hanging=2)])
            self._timer, self._repeats, self._files = None, Counter(), Counter()

    def _list_request(self, served: Served) -> None:
        key = served.name, served.status, served.has_failed, served.n_queries, *served.faults
        key += (served.is_fully_checked,)
        is_plain = not (served.faults or served.has_failed or served.change)
        if is_plain and _STATIC.match(served.name):
            self._files[served.status] += 1
        elif (*key, served.version) in self._recent and not served.change:
            self._repeats[served.name] += 1
        else:
            self.flush()
            self._recent = [*self._recent[1 - _RECENT_MAX :], (*key, served.version)]
            self._fold_s = _FOLD_S_MIN
            self._write([_describe_request(served)])
            return
        if self._timer is None:  # the longer a page polls, the more seldom it is mentioned
            self._timer = threading.Timer(self._fold_s, self.flush)
            self._timer.daemon, self._fold_s = True, min(2 * self._fold_s, _FOLD_S_MAX)
            self._timer.start()

    def _show_card(self, fault: str, *, is_wanted: bool, route: str = "") -> None:
        """It is printed again if it is wanted, or if its advice is another.

        If it is about another than this `route`, it waits for the line of that request.
        """
        if (card := self._find_card(fault)) and (
            not route or route.endswith(card.operation.rpartition("…")[2])
        ):
            advice = _drop_lines(card.advice)
            if _is_of_tests(card) and not card.change:  # the report follows, and knows all tests
                if fault not in self._advice:
                    self._write(islice(write_finding(restore_finding(card)), 1))
                self._advice[fault] = advice
            elif is_wanted or self._advice.get(fault) != advice:
                self._advice[fault], self._diffs[fault] = advice, [*list_changes(card.diff)]
                self._write(
                    [*write_finding(restore_finding(card)), *self._list_hints(card), Line(0)]
                )

    def _show_revision(self, fault: str) -> None:
        """A request of another route can rule out a printed diff, or add a condition to it."""
        if fault not in self._diffs or (card := self._find_card(fault)) is None:
            return
        if card.diff and [*list_changes(card.diff)] != self._diffs[fault]:
            self._show_card(fault, is_wanted=True)
        elif self._advice[fault] != (advice := _drop_lines(card.advice)):
            self._advice[fault], self._diffs[fault] = advice, [*list_changes(card.diff)]
            head = ("new advice", "bold") if card.diff else ("diff withdrawn", "bold red")
            self._write([
                Line(0, head, f" at {_choose_place(card)}: {card.title}", hanging=2),
                Line(2, ("help: ", "bold"), card.advice),
            ])  # fmt: skip

    def _list_hints(self, card: Card) -> list[Line]:
        """What to do next about a race or a crash. Each is said once."""
        is_due = {
            _SEE_THE_PAGE: card.test and card.is_brief,
            _SEND_AGAIN: card.test,
            _REPEAT: card.flag == "crash",
        }
        hints = [hint for hint in is_due if is_due[hint] and hint not in self._hints]
        self._hints.update(hints)
        return [Line(2, ("help: ", "bold"), hint) for hint in hints]


def _drop_lines(advice: str) -> str:
    """An edit that only moves lines is no news."""
    return re.sub(r":\d+", "", advice)


def _is_of_tests(card: Card) -> bool:
    return any(key == "tests" for one in card.instances for key, _value in one.evidence)


def _describe_request(served: Served) -> Line:
    status = str(served.status or ("failed" if served.has_failed else "done"))
    style = "red" if served.has_failed else "yellow" if served.status >= 400 else "green"
    n, _space, noun = plural(served.n_queries, "query").partition(" ")
    ns = served.duration_ns
    time = f"{max(round(ns / 1e6), 1)} ms" if ns < 10**9 else roughly(ns)
    parts: list[Part] = [
        (served.name, "bold"),
        (f" {status}", style),
        f"  {n:>3} {noun:7}  {time:>6}   ",
    ]
    if served.change:
        parts += ((WORDS[served.change], _STYLES.get(served.change, "bold yellow")), ": ")
    tone = (
        ""
        if served.change
        else "red"
        if served.has_failed
        else "yellow"
        if served.faults or not served.is_fully_checked
        else "dim"
    )
    return Line(0, *parts, (served.remark, tone), hanging=4)


def summarise_card(card: TerminalCard, *, is_of_edit: bool = True) -> Line:
    """Return one line that says what became of a finding, which it is, and why."""
    is_decided_by_user = card.state in ("muted", "resolved") and card.change != "ignored"
    if is_of_edit and card.change_text is not None and not is_decided_by_user:
        head = WORDS[card.change], _STYLES.get(card.change, "bold")
        reason = card.change_text
        names_operation = card.operation in reason  # the user's name for a route or a task
        if not names_operation and card.change != "fixed":
            reason = f"{card.title}; {reason}"
    else:
        style = _STYLES["back"] if card.state == "regressed" else "bold"
        head = _STATE_WORDS.get(card.state, card.state), style
        reason = card.title
        if card.state == "not_seen":
            reason += f"; {plural(card.clean_requests, 'request')} without it"
    line = _choose_place(card)
    place = f" at {line}" if line and card.change != "ignored" else ""
    kind = card.flag if card.flag == "crash" else BUILT_IN.about(card.code).noun or card.flag
    plain = head, f": {kind}{place}: {reason}", (f" [{card.code}]", "dim")
    return Line(0, head, f": {card.code}{place}: {reason}", hanging=2, for_terminal=plain)


def _choose_place(card: Card) -> SourceLine | None:
    """Return the line by which a reader recognises the finding."""
    if fix := parse_fix(card.fix):
        return fix.place
    places = [frame.place for frame in card.frames]
    if BUILT_IN.about(card.code).measure == "replay":  # its first frame is the read
        at_location = (place for place in places if card.location.endswith(str(place)))
        if write := next(at_location, None) or parse_place(card.location):
            return write
    return places[0] if places else None


def restore_finding(card: Card, finding: NamedFinding | None = None) -> NamedFinding:
    """Return the finding, or a new one, with all that the card says of it."""
    fix = parse_fix(card.fix)
    finding = finding or NamedFinding(
        code=card.code,
        severity=Severity[card.severity.upper()],
        message="",
        trace_id="",
        spans=(),
        evidence={},
        about=BUILT_IN.about(card.code),
    )
    return replace(
        finding,
        message=card.message,
        details=tuple(card.details),
        advice=card.advice,
        fix=fix._replace(diff=card.diff) if fix else None,
        source=parse_place(card.location),
        excerpts=tuple(card.frames),
        impact=Impact(Harm[card.harm.upper()], is_later=finding.impact.is_later),
    )
