"""A balance as lines for an operator: what was lost, where, why, and which setting prevents it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.drawing.tables import table
from spanproof.findings.durations import plural
from spanproof.findings.lists import keep_first
from spanproof.findings.printable import abridge
from spanproof.topics.processes.collector.balance.holding import COLLECTOR
from spanproof.topics.processes.collector.balance.result import (
    COLUMNS,
    LOSSES,
    Amount,
    Balance,
    Cell,
    Counted,
    Entry,
    Evidence,
    Fate,
    Gap,
    Logged,
    Restarted,
    Row,
    count_items,
)
from spanproof.topics.processes.collector.problems import label_advice, listed

HEADINGS: Final[dict[Fate, str]] = {
    "lost": "lost",
    "doubtful": "perhaps lost",
    "refused": "refused, so the sender still had the data, and lost it unless it retried",
    "rerouted": "passed to the next level of a failover",
    "duplicated": "delivered more than once",
    "held": "waiting",
    "dropped": "dropped on purpose",
}
GAPS_HEADING: Final = "what these files cannot show"
SHARED_NOTE: Final = "* what it delivered, held and lost is counted for all its pipelines together"
_BECAUSE: Final = {  # {of} names the origin, if the sentence is about another component
    "queue_full": "the queue{of} was full",
    "too_large": "a request was larger than the queue_size{of}",
    "disk_full": "the disk of the queue{of} was full",
    "unwritable": "there was no room for the output{of}",
    "skipped": "the queue could not write to its disk, and skipped requests",
    "abandoned": "its stored queue could not read its index, and started empty",
    "unrestored": "its stored queue could not restore those that were in flight at the last end",
    "unfetched": "its stored queue could not find or read them",
    "large_trace": "they were larger than maximum_trace_size_bytes",
    "limiter": "memory was above the limit{of}",
    "deadline": "callers gave up while they waited for the queue or the backend{of}",
    "retry_exhausted": "the backend{of} failed for longer than the retries last",
    "not_retried": "the backend{of} failed, and retries are off",
    "permanent": "the backend{of} answered with a permanent error",
    "throttled": "the backend{of} limited the rate, and remote write does not retry status 429",
    "oversized": "a request was too large for the backend{of}",
    "shutdown": "the Collector shut down while the backend{of} was down",
    "partial": "the backend discarded them in a partial success",
    "unsplit": "an item was too large for the max_size of its batches",
    "untranslated": "it left out metrics that it could not translate, such as delta sums",
    "evicted": "they were evicted too early, as more than num_traces were waiting",
    "stream_limit": "their streams were beyond max_streams",
    "out_of_order": "they came out of order, or overlapped earlier points of their streams",
    "send_failed": "exports{of} failed, with a permanent error or at the end of the retries",
    "enqueue_failed": "the queue{of} was full, or could not store them",
    "unaccounted": "no counter has them, although it holds nothing",
    "other": "{failing} returned an error",
}
_SELECTIONS: Final = {
    "filtered": "that matched its conditions",
    "sampled": "that were not sampled",
    "unhashable": "that were not sampled, some or all for lack of a trace id",
}
_ENDINGS: Final = {
    "crash": "restarted without a shutdown, as after a kill or a crash",
    "panic": "crashed",
    "hang": "began a shutdown that did not finish",
    "vanished": "gave way to another process, unless that one is a replica",
}
_BOUNDS: Final = {"exactly": "", "at_least": "at least ", "at_most": "up to "}
_SIGNS: Final = {"exactly": "", "at_least": "≥", "at_most": "≤"}
_NAMED_MAX: Final = 3  # entries in the first line
_CITED_MAX: Final = 4  # lines of evidence for one entry
_ERROR_MAX: Final = 300


def write_lines(balance: Balance) -> Iterator[str]:
    yield f"{balance.verdict.word}: {write_headline(balance)}"
    yield describe_input(balance)
    if balance.rows:
        yield ""
        yield from _write_table(balance.rows)
    for fate, heading in HEADINGS.items():
        if entries := balance.having(fate):
            yield from ("", heading)
            yield from (f"  {line}" for entry in entries for line in _write_entry(entry, balance))
    yield from ("", GAPS_HEADING)
    for gap in balance.gaps:
        yield f"  {describe_gap(gap)}"
        if gap.help:
            yield f"    {label_advice(counts=gap.uncertain)}: {gap.help}"


def write_headline(balance: Balance) -> str:
    if worst := _add_causes(balance.having("lost")) or balance.having("doubtful"):
        return _list_first([_summarise(entry) + _name_destination(entry) for entry in worst])
    notable = [_summarise(entry) for entry in balance.entries if entry.fate != "dropped"]
    reasons = (abridge(gap.message, 2 * _ERROR_MAX) for gap in balance.gaps if gap.uncertain)
    found = next(reasons, "the files show no loss")
    return f"{found}; {_list_first(notable)}" if notable else found


def _add_causes(entries: Sequence[Entry]) -> list[Entry]:
    """The first line has no causes, so it gives one sum for what differs only in them."""
    sums: dict[object, Entry] = {}
    for entry in entries:
        key = entry.origin, entry.holders, entry.amount.unit
        sums[key] = sums[key].plus(entry) if key in sums else entry
    return list(sums.values())


def _name_destination(entry: Entry) -> str:
    """One holder can lose the same data for several exporters."""
    is_for_exporter = entry.holders and entry.origin.role == "exporter"
    return f" for {entry.origin.name}" if is_for_exporter else ""


def _list_first(summaries: Sequence[str]) -> str:
    return "; ".join(keep_first(summaries, _NAMED_MAX, "and {:,} more"))


def describe_gap(gap: Gap) -> str:
    message = abridge(gap.message, 2 * _ERROR_MAX)
    return f"{message} (so the check cannot pass)" if gap.uncertain else message


def describe_input(balance: Balance) -> str:
    versions = listed(f"v{version.removeprefix('v')}" for version in balance.versions)
    processes = f", {plural(balance.n_processes, 'process')}" if balance.n_processes > 1 else ""
    return f"{listed(balance.paths)}: Collector {versions or 'of an unknown release'}{processes}"


def spell(amount: Amount) -> str:
    if amount.is_unknown:
        return "data" if amount.unit == "item" else f"an unknown number of {amount.unit}s"
    return f"{_BOUNDS[amount.bound]}{plural(amount.n, amount.unit)}"


def _summarise(entry: Entry) -> str:
    """Who did what with how much."""
    amount = spell(entry.amount)
    who = " or ".join(map(str, entry.holders)) or str(entry.origin)
    if entry.origin == COLLECTOR:
        return f"the Collector {_ENDINGS[entry.cause]}"
    if entry.cause in _ENDINGS:
        held = "may have held data" if entry.amount.is_unknown else f"was last seen with {amount}"
        return f"{who} {held} in memory before the Collector {_ENDINGS[entry.cause]}"
    return {
        "lost": f"{who} lost {amount}",
        "doubtful": f"{who} may have lost {amount}",
        "refused": f"{who} refused {amount}",
        "rerouted": f"{who} failed on {amount}",
        "duplicated": f"{entry.origin} delivered {amount} beyond those that were accepted",
        "held": f"{amount} waited for {entry.origin}",
        "dropped": f"{who} dropped {amount}",
    }[entry.fate]


def describe(entry: Entry) -> str:
    """One sentence with the component, the number and the cause."""
    summary = _summarise(entry)
    if entry.cause == "vanished":
        return f"{summary}; without a shutdown, what it had not sent by then is lost"
    if entry.cause in _ENDINGS:
        return f"{summary}; what it had not sent by then is lost"
    if entry.fate == "dropped":
        return f"{summary} {_SELECTIONS[entry.cause]}"
    if entry.fate == "duplicated":
        return f"{summary}: {entry.refuser} refused them, so each one sent again is a duplicate"
    if entry.fate == "held":
        why = (
            "exports to its backend had just failed"
            if entry.cause == "retrying"
            else "it falls behind a backend that is slow or down"
        )
        return f"{summary} at the last scrape, because {why}"
    of = f" of {entry.origin.name}" if entry.holders else ""
    failing = entry.origin.name if entry.holders else "it or a later component"
    sentence = f"{summary}, because {_BECAUSE[entry.cause].format(of=of, failing=failing)}"
    if 0 < entry.n_later < entry.amount.n:
        sentence += f"; {entry.amount.n - entry.n_later:,} of them by the last scrape"
    return sentence


def find_line(entry: Entry, balance: Balance) -> int | None:
    """Where the configuration has the component that the entry is about."""
    subject = entry.holders[0] if entry.holders else entry.origin
    component = balance.config and balance.config.components.get((subject.role, subject.name))
    return component.place.line if component else None


def _write_entry(entry: Entry, balance: Balance) -> Iterator[str]:
    line = find_line(entry, balance)
    yield f"line {line}: {describe(entry)}" if line else describe(entry)
    yield from (f"  {line}" for line in cite_first(entry))
    if entry.help:
        yield f"  {label_advice(counts=entry.fate in LOSSES)}: {entry.help}"


def cite_first(entry: Entry) -> Iterator[str]:
    yield from map(cite, entry.evidence[:_CITED_MAX])
    if n_more := len(entry.evidence[_CITED_MAX:]):
        yield f"and {n_more:,} more, which --format json lists"


def cite(evidence: Evidence) -> str:
    match evidence:
        case Counted(metric, path, value, earlier) if earlier is not None and earlier < value:
            return f"{path}: {metric} grew from {earlier:,} to {value:,} between the scrapes"
        case Counted(metric, path, value, earlier):
            again = " in both scrapes" if earlier == value else ""
            return f"{path}: {metric} is {value:,}{again}"
        case Logged():
            return _cite_log(evidence)
        case Restarted(stopping, panic, replaced):
            marks = {
                "the shutdown begins": stopping,
                "a panic": panic,
                "the next process starts": replaced,
            }
            return "; ".join(
                f"{mark.path}:{mark.line}: {what}" for what, mark in marks.items() if mark
            )


def _cite_log(logged: Logged) -> str:
    lines = plural(logged.n_lines, "message")
    items = f" for {plural(logged.n_items, 'item')}" if logged.n_items else ""
    sampled = " (sampled)" if logged.is_sampled else ""
    error = f": {abridge(logged.error, _ERROR_MAX)}" if logged.error else ""
    return f"{logged.first.path}:{logged.first.line}: {lines}{items}{sampled}{error}"


def spell_cell(cell: Cell, signal: str) -> str:
    """Numbers in the signal's own unit stand alone."""
    if cell is None:
        return "?"
    parts = [_spell_part(amount, signal) for amount in cell if amount.n or amount.is_unknown]
    return " + ".join(parts) or "0"


def _spell_part(amount: Amount, signal: str) -> str:
    if amount.is_unknown:
        return "some"
    is_usual = amount.unit == count_items(0, signal).unit
    return _SIGNS[amount.bound] + (f"{amount.n:,}" if is_usual else plural(amount.n, amount.unit))


def choose_columns(rows: Sequence[Row]) -> Sequence[str]:
    return [*COLUMNS, "lost_later"] if any(row.lost_later for row in rows) else COLUMNS


def _write_table(rows: Sequence[Row]) -> Iterator[str]:
    columns = choose_columns(rows)
    lines = [["pipeline", "to", *(column.replace("_", " ") for column in columns), "unit"]]
    for row in rows:
        signal = row.outlet.signal
        cells = (spell_cell(getattr(row, column), signal) for column in columns)
        name = f"{row.outlet.name}*" if row.shared_with else row.outlet.name
        lines.append([row.pipeline or "?", name, *cells, f"{count_items(0, signal).unit}s"])
    yield from table(lines, "<<>", "")
    if any(row.shared_with for row in rows):
        yield SHARED_NOTE
