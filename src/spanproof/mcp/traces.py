"""The answer of the tool `trace`: a tree with its repeats folded, and the rows that matter most.

Siblings with one label, place and outcome share a row, and so do the equal spans below them. If the
rows do not fit, those with findings or failures come first, then the longest. O(spans · log spans).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.findings.durations import moment, plural, roughly
from spanproof.mcp.answers import Answer, measure_lines
from spanproof.mcp.spans import Spans
from spanproof.page.documents.trace import Traces
from spanproof.page.signals import LEVELS, find_level

_SIBLINGS_MIN: Final = 3
_INDENT_MAX: Final = 12
_ANCESTORS_MAX: Final = 4  # that are shown above a row, although they matter less
_MARK_TOKENS: Final = 700
_NOTE_TOKENS: Final = 250
_LOG_TOKENS: Final = 500
_MARKS_MAX: Final = 3  # in one row
_SAMPLE: Final = 30  # of the failed spans of a row, whose errors are compared
_MISSING: Final = -2


class _Row(NamedTuple):
    """One line of the tree. `above` is the index of its parent's line in `_Tree.rows`, or −1."""

    spans: list[int]
    depth: int
    above: int


def describe_trace(document: Traces, span_id: str, offset: int, *, folds: bool) -> Answer:
    """Describe the trace; with `span_id`, that span's contents and the tree below it.

    `offset` skips what earlier pages showed: first the lines of the contents, then the tree's rows
    in their order of importance. Raises UsageError.
    """
    spans, answer = Spans(document), Answer()
    head, roots, contents = spans.head, spans.children[-1], []
    when = "no times" if head.is_logical else f"from {moment(head.start_us * 1000)}"
    answer.quote(f"trace {head.id}: {plural(len(head.rows), 'span')}, {when}")
    answer.quote_first(head.notes, _NOTE_TOKENS, "note")
    if span_id:
        roots = [spans.find(span_id)]
        contents = _list_contents(spans, roots[0])
    elif not offset:
        marks = [f"finding {m.finding}: {m.code}: {m.message}" for m in head.marks]
        answer.quote_first(marks, _MARK_TOKENS, "finding", "check lists them")
    n = answer.quote_each([line] for line in contents[offset:])
    tree = _Tree(spans, roots, folds=folds)
    logs = [] if offset else _list_logs(spans, tree.rows[1:] if span_id else None)
    if offset + n >= len(contents):
        room = answer.room - min(measure_lines(logs[:_LOG_TOKENS]), _LOG_TOKENS)
        n += tree.quote(answer, max(offset - len(contents), 0), room)
    if (n_left := len(logs) - answer.quote_each([line] for line in logs)) > 0:
        answer.note(f'Left out: {plural(n_left, "log line")}. search(logs=true, query="trace=ID").')
    answer.note_rest(n_left := len(contents) + len(tree.rows) - offset - n, "row", offset + n)
    if n_left > 0:
        answer.note("Rows with findings or failures come first, then the longest.")
    if any(len(row.spans) > 1 for row in tree.rows):
        answer.note("N × stands for N like spans, and names one of them; all=true lists each.")
    if not span_id:
        answer.note("Give `span` for a span's statement, attributes, stack trace and subtree.")
    return answer


def _list_contents(spans: Spans, row: int) -> list[str]:
    own = (n for n, id_ in enumerate(spans.document.logs.span_id) if id_ == spans.columns.id[row])
    logs = (line for number in own for line in spans.describe_log(number, is_whole=True))
    return [f"span {spans.name_id(row)}: {spans.name(row)}", *spans.describe(row), *logs]


def _list_logs(spans: Spans, below: list[_Row] | None) -> list[str]:
    """Return the log lines of these rows, or of the whole trace if `below` is None.

    The most severe come first, and equal levels by time. Levels up to info count as equal.
    """
    logs, least = spans.document.logs, find_level("info")
    ids = {spans.columns.id[span] for row in below or () for span in row.spans}
    own = (n for n, span_id in enumerate(logs.span_id) if below is None or span_id in ids)
    ranks = {name: -max(level, least) for level, name in enumerate((None, *LEVELS))}
    order = sorted(own, key=lambda n: (ranks[logs.level[n]], logs.time_us[n]))
    return [line for number in order for line in spans.describe_log(number, is_whole=False)]


class _Tree:
    """The rows at and below `roots`, depth first. Without `folds`, each span has its own row."""

    def __init__(self, spans: Spans, roots: list[int], *, folds: bool) -> None:
        self._spans, self._marks = spans, dict[int, list[str]]()  # by the text of a span's id
        numbers = (
            dict(zip(spans.texts, range(len(spans.texts)), strict=True)) if spans.head.marks else {}
        )
        for mark in spans.head.marks:
            flag = f"{mark.code} {mark.finding}"
            for span_id in mark.span_ids:
                self._marks.setdefault(numbers.get(span_id, -1), []).append(flag)
        self._lengths = [ns or 0 for ns in spans.columns.duration_ns]
        self._folds = folds
        self.rows: list[_Row] = []
        # A trace can be too deep for recursion. Siblings are pushed in reverse, to pop in order.
        stack = [_Row(group, 0, -1) for group in reversed(self._group(roots, _SIBLINGS_MIN))]
        while stack:
            self.rows.append(row := stack.pop())
            if below := [child for span in row.spans for child in spans.children.get(span, ())]:
                # The children of a folded row have lost their own parents, so even a pair folds.
                is_folded = len(row.spans) > 1
                groups = reversed(self._group(below, 2 if is_folded else _SIBLINGS_MIN))
                stack += (_Row(group, row.depth + 1, len(self.rows) - 1) for group in groups)

    def _group(self, rows: list[int], least: int) -> list[list[int]]:
        """Return the spans of each line. When folding, `least` or more like spans share one."""
        if not self._folds or len(rows) < least:
            return [[row] for row in rows]
        keys = [*map(self._spans.likeness.__getitem__, rows)]
        if (counts := Counter(keys))[keys[0]] == len(rows):
            return [rows]
        groups: dict[object, list[int]] = {}
        for row, key in zip(rows, keys, strict=True):
            line = key if counts[key] >= least else ("alone", row)
            groups.setdefault(line, []).append(row)
        return list(groups.values())

    def quote(self, answer: Answer, offset: int, room: int) -> int:
        """Add the most important rows after the first `offset`, as far as `room` tokens allow.

        They are written in the tree's order, with their nearest ancestors. Return how many were
        added, without those that are shown only as ancestors.
        """
        ranked = sorted(range(len(self.rows)), key=self._rank)
        lines, n = dict[int, str](), 0
        for number in ranked[offset:]:
            new = {at: self._write(at) for at in self._list_path(number) if at not in lines}
            if (size := measure_lines(new.values())) > room:
                if n or measure_lines([new[number]]) > room:
                    break
                new, size = {number: new[number]}, room  # so that every offset shows a row
            lines |= new
            room, n = room - size, n + 1
        answer.quote(*(lines[number] for number in sorted(lines)))
        return n

    def _list_path(self, number: int) -> Iterator[int]:
        for _ in range(_ANCESTORS_MAX + 1):
            if number < 0:
                return
            yield number
            number = self.rows[number].above

    def _rank(self, number: int) -> tuple[bool, bool, int]:
        """Return a sort key: the top row, then rows with failures or findings, then the longest."""
        rows = self.rows[number].spans
        matters = self._spans.columns.failed[rows[0]] or self._find_marked(rows)
        return number > 0, not matters, -sum(map(self._lengths.__getitem__, rows))

    def _find_marked(self, rows: list[int]) -> list[int]:
        ids, marks = self._spans.columns.id, self._marks
        return [row for row in rows if ids[row] in marks]

    def _write(self, number: int) -> str:
        """The id and the marks come first, since a long line loses its end."""
        (rows, depth, _above), spans = self.rows[number], self._spans
        marked = self._find_marked(rows)
        one = max(marked or rows, key=self._lengths.__getitem__)
        marks = [*dict.fromkeys(m for row in marked for m in self._marks[spans.columns.id[row]])]
        facts = [self._write_times(rows)]
        if spans.columns.parent[one] == _MISSING:
            facts.append("its parent is missing")
        if place := spans.locate(one):
            facts.append(f"at {place}")
        if spans.columns.failed[one]:
            causes = {*map(spans.describe_failure, [one, *rows[:: len(rows) // _SAMPLE + 1]])}
            word = "FAILED with different errors, this one" if len(causes) > 1 else "FAILED"
            facts.append(": ".join(filter(None, (word, spans.describe_failure(one)))))
        flags = "".join(f"[{mark}] " for mark in marks[:_MARKS_MAX])
        if len(marks) > _MARKS_MAX:
            flags += f"[{len(marks) - _MARKS_MAX} more] "
        indent = "  " * min(depth, _INDENT_MAX)
        if depth > _INDENT_MAX:
            indent += f"(depth {depth:,}) "
        count = f"{len(rows):,} × " if len(rows) > 1 else ""
        return f"{indent}{spans.name_id(one)} {flags}{count}{spans.name(one)}; {'; '.join(facts)}"

    def _write_times(self, rows: list[int]) -> str:
        spans = self._spans
        lengths = [ns for row in rows if (ns := spans.columns.duration_ns[row]) is not None]
        starts = [ns for row in rows if (ns := spans.start_ns[row]) is not None]
        if spans.head.is_logical or not starts:
            return "no times"
        start = f"from {roughly(min(starts))}" if min(starts) >= 1000 else "from 0"
        if not lengths:
            return f"no end, {start}"
        if len(rows) == 1:
            return f"{roughly(lengths[0])} {start}"
        total, longest = sum(lengths), max(lengths)
        overlap = " (they overlap)" if total > max(starts) - min(starts) + longest else ""
        return f"{roughly(total)} in all{overlap} {start}, the longest {roughly(longest)}"
