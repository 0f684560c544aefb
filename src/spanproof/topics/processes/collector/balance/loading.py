"""Files as a balance: each is read, and each scrape is matched with its process in the log."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from mimetypes import guess_type

from spanproof.formats.collector_files import File, read_lines
from spanproof.guards.text import ERRORS
from spanproof.topics.processes.collector.balance.account import draw_up
from spanproof.topics.processes.collector.balance.log import TOPICS_MAX, LogReader
from spanproof.topics.processes.collector.balance.result import Balance, Gap
from spanproof.topics.processes.collector.balance.scrape import (
    SCRAPES_MAX,
    ScrapeReader,
    group_by_process,
)
from spanproof.topics.processes.collector.balance.telemetry import (
    NAMELESS,
    Exit,
    Life,
    Scrape,
    Subject,
)
from spanproof.topics.processes.collector.catalogue import parse_release
from spanproof.topics.processes.collector.configuration import Configuration, Mistake, Note
from spanproof.topics.processes.collector.loading import load
from spanproof.topics.processes.collector.mistakes import find_broken_graph, mistakes
from spanproof.topics.processes.lts.sources import ModelError


def read_balance(files: Sequence[File], told: Callable[[str], None]) -> Balance:
    """At most one file is a configuration. Raises TraceError."""
    gaps: list[Gap] = []
    scrapes = [one for file in files if file.kind == "scrape" for one in _read_scrapes(file, gaps)]
    scraped = group_by_process(scrapes)
    uptimes = {life.instance: life.scrapes[-1].uptime_s for life in scraped if life.instance}
    logs = [file for file in files if file.kind in ("log", "text")]
    reader = _read_logs(logs, uptimes, gaps, told)
    lives = _match(scraped, reader.lives)
    config = next(
        (_read_config(one, lives, gaps) for one in files if one.kind == "configuration"), None
    )
    gaps += (_leave_out(file) for file in files if file.kind == "other")
    has_run = bool(lives) and not reader.exits
    gaps[:0] = [*_of_exits(reader.exits.values()), *_of_obstacles(config, has_run=has_run)]
    if config:
        _apply_settings(config, lives)
        for processor in NAMELESS:
            _name_processor(processor, config, scrapes)
    balance = draw_up(
        [*dict.fromkeys(one.name for one in files if one.kind != "other")], config, lives
    )
    balance.gaps = sorted([*gaps, *balance.gaps], key=lambda gap: not gap.uncertain)
    return balance


def _leave_out(file: File) -> Gap:
    """What is no text may be an archive or a journal, but a picture is neither."""
    if (guess_type(file.name)[0] or "").startswith("image/"):
        return Gap(f"{file.name} was left out, because it is a picture")
    return Gap(
        f"{file.name} was left out, because it cannot be read as text",
        "unpack it if it holds a log or metrics, or else name only the other files",
        uncertain=True,
    )


def _of_exits(exits: Iterable[Exit]) -> Iterator[Gap]:
    for one in exits:
        what = "did not shut down in order" if one.is_at_shutdown else "did not start"
        message = f"the Collector {what} at {one.mark.path}:{one.mark.line}: {one.error}"
        yield Gap(message, "fix what the error names, and start it again", uncertain=True)


def _of_obstacles(config: Configuration | None, *, has_run: bool) -> Iterator[Gap]:
    """What `spanproof collector` says against a start, unless the other files refute it."""
    if not config or has_run:
        return
    obstacles: list[Mistake | Note] = [*mistakes(config)]
    obstacles += (note for note in config.notes if note.may_not_start)
    for one in obstacles:
        message = f"the configuration may not start: {one.place}: {one.message}"
        yield Gap(message, one.help, uncertain=True)


def _read_scrapes(file: File, gaps: list[Gap]) -> list[Scrape]:
    reader = ScrapeReader(file.name)
    for chunk in read_lines(file):
        reader.take(chunk.decode(errors=ERRORS).splitlines(keepends=True))
        if len(reader.scrapes) > SCRAPES_MAX:
            message = (
                f"{file.name} has more than {SCRAPES_MAX:,} scrapes, and the rest was not read"
            )
            gaps.append(Gap(message, "give the last one or two of each Collector", uncertain=True))
            return reader.scrapes[:SCRAPES_MAX]
    if reader.n_broken_lines or not all(one.is_whole for one in reader.scrapes):
        message = f"{file.name} is cut off or damaged, so counters may be missing"
        gaps.append(Gap(message, "scrape again", uncertain=True))
    return reader.scrapes


def _read_logs(
    files: Sequence[File], uptimes: dict[str, float], gaps: list[Gap], told: Callable[[str], None]
) -> LogReader:
    """As one log, since a process can go on in the next file, or be replaced there."""
    reader = LogReader(uptimes)
    ordered = sorted(files, key=_find_first_time) if files[1:] else files
    for file in ordered:
        n_bytes, n_before = 0, reader.n_messages
        reader.begin(file.name, is_last=file is ordered[-1])
        for chunk in read_lines(file):
            n_bytes += len(chunk)
            told(f"reading the log: {n_bytes // 10**6:,} MB")
            reader.take(chunk)
        if reader.n_messages == n_before:  # a quiet Collector writes nothing
            message = f"{file.name} has no message about a Collector's data, start or end"
            is_mistaken = file.kind == "text" and not file.is_found  # it was named as a log
            gaps.append(Gap(message, uncertain=bool(n_bytes) and is_mistaken))
    if mark := reader.broken:
        message = f"the message at {mark.path}:{mark.line} is cut off or in another form"
        gaps.insert(0, Gap(message, "save the log as the Collector wrote it", uncertain=True))
    if mark := reader.overflow:
        message = (
            f"a process has more than {TOPICS_MAX:,} kinds of message, so the one at "
            f"{mark.path}:{mark.line} and later new ones were not counted"
        )
        gaps.append(Gap(message, "give a shorter part of the log", uncertain=True))
    return reader


def _find_first_time(file: File) -> float:
    reader = LogReader({})
    for chunk in read_lines(file):
        reader.take(chunk)
        if reader.n_messages:
            break
    return reader.first_time


def _match(scraped: Sequence[Life], logged: Sequence[Life]) -> list[Life]:
    """By instance id. Where one side has none, a single scraped process is the log's last one."""
    lives = list(logged)
    partners = _pair_nameless(scraped, logged)
    for process in scraped:
        free = [one for one in reversed(logged) if not one.scrapes]
        same = [one for one in free if one.instance and one.instance == process.instance]
        if not same and len(scraped) == 1:
            same = [one for one in free[:1] if not (one.instance and process.instance)]
        if own := next(iter(same), partners.get(process)):
            own.scrapes, own.version = process.scrapes, own.version or process.version
        else:
            lives.append(process)
    with_scrapes = [life for life in lives if life.scrapes]
    for life in with_scrapes[:-1]:  # a log that goes on shows a replica
        life.has_successor = life.has_ended or not life.is_logged
    return lives


def _pair_nameless(scraped: Sequence[Life], logged: Sequence[Life]) -> dict[Life, Life]:
    """Older logs have no ids. Pairs in the order of their failures count no loss twice."""
    if len(scraped) != len(logged) or any(life.instance for life in logged):
        return {}
    by_failures = (sorted(lives, key=_count_failures) for lives in (scraped, logged))
    return dict(zip(*by_failures, strict=True))


def _count_failures(life: Life) -> int:
    if life.scrape:
        counts = life.scrape.values.items()
        return sum(n for one, n in counts if one.name in ("send_failed", "enqueue_failed"))
    return sum(said.n_items for said in (life.find("dropped") | life.find("rejected")).values())


def _read_config(file: File, lives: Sequence[Life], gaps: list[Gap]) -> Configuration | None:
    """One that cannot be used is no reason to hide what the other files show."""
    release = next(filter(None, (parse_release(life.version) for life in reversed(lives))), None)
    try:
        config = load(str(file.path), release=release)
    except ModelError as error:
        problem, hint = error.found, error.hint
    else:
        if not (broken := find_broken_graph(config)):
            return config
        problem, hint = broken.message, broken.help
    gaps.append(Gap(f"{file.name} was not used: {problem}", hint, uncertain=True))
    return None


def _apply_settings(config: Configuration, lives: Sequence[Life]) -> None:
    """The log's reader has assumed the default sampling."""
    sampling = config.telemetry.at("logs", "sampling")
    for life in lives:
        if sampling.at("enabled").word.lower() == "false":
            life.sampled.clear()
        elif sampling.fields.keys() - {"enabled"}:
            life.sampled |= {topic.kind for topic in life.messages}


def _name_processor(nameless: Subject, config: Configuration, scrapes: Sequence[Scrape]) -> None:
    """Its metrics have no label for that, so several of one type stay one."""
    processors = config.used("processor").values()
    names = [one.name for one in processors if one.facts.type == nameless.name]
    for scrape in scrapes if len(names) == 1 else ():
        for series in [one for one in scrape.values if one.subject == nameless]:
            named = series._replace(subject=nameless._replace(name=names[0]))
            scrape.values[named] = scrape.values.pop(series)
            scrape.spellings[named] = scrape.spellings.pop(series)
