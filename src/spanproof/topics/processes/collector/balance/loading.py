"""Files as a balance: each is read, and each scrape is matched with its process in the log."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from spanproof.errors import TraceError
from spanproof.formats.collector_files import File, read_lines
from spanproof.guards.text import ERRORS
from spanproof.topics.processes.collector.balance.account import draw_up
from spanproof.topics.processes.collector.balance.log import LogReader
from spanproof.topics.processes.collector.balance.result import Balance, Gap
from spanproof.topics.processes.collector.balance.scrape import ScrapeReader, group_by_process
from spanproof.topics.processes.collector.balance.telemetry import NAMELESS, Life, Scrape, Subject
from spanproof.topics.processes.collector.catalogue import parse_release
from spanproof.topics.processes.collector.configuration import Configuration
from spanproof.topics.processes.collector.loading import load
from spanproof.topics.processes.collector.mistakes import find_broken_graph
from spanproof.topics.processes.lts.sources import ModelError

_SCRAPES_MAX: Final = 1000


def read_balance(files: Sequence[File], told: Callable[[str], None]) -> Balance:
    """At most one file is a configuration. Raises TraceError."""
    gaps: list[Gap] = []
    scrapes = [one for file in files if file.kind == "scrape" for one in _read_scrapes(file, gaps)]
    scraped = group_by_process(scrapes)
    uptimes = {life.instance: life.scrapes[-1].uptime_s for life in scraped if life.instance}
    logs = [file for file in files if file.kind in ("log", "text")]
    lives = _match(scraped, _read_logs(logs, uptimes, gaps, told))
    config = next(
        (_read_config(one, lives, gaps) for one in files if one.kind == "configuration"), None
    )
    if config:
        _apply_settings(config, lives)
        for processor in NAMELESS:
            _name_processor(processor, config, scrapes)
    balance = draw_up([file.name for file in files], config, lives)
    balance.gaps = sorted([*gaps, *balance.gaps], key=lambda gap: not gap.uncertain)
    return balance


def _read_chunks(file: File) -> Iterator[bytes]:
    try:
        yield from read_lines(file.path)
    except OSError as error:
        raise TraceError(error.strerror or str(error), "", "check the path", file.name) from None
    except TraceError as error:
        raise TraceError(error.found, error.place, "fetch it again", file.name) from None


def _read_scrapes(file: File, gaps: list[Gap]) -> list[Scrape]:
    reader = ScrapeReader(file.name)
    for chunk in _read_chunks(file):
        reader.take(chunk.decode(errors=ERRORS).splitlines(keepends=True))
        if len(reader.scrapes) > _SCRAPES_MAX:
            hint = "give the last one or two of each Collector"
            raise TraceError(f"more than {_SCRAPES_MAX:,} scrapes", "", hint, file.name)
    if reader.n_broken_lines or not all(one.is_whole for one in reader.scrapes):
        message = f"{file.name} is cut off or damaged, so counters may be missing"
        gaps.append(Gap(message, "scrape again", uncertain=True))
    return reader.scrapes


def _read_logs(
    files: Sequence[File], uptimes: dict[str, float], gaps: list[Gap], told: Callable[[str], None]
) -> list[Life]:
    """As one log, since a process can go on in the next file, or be replaced there."""
    reader = LogReader(uptimes)
    for file in sorted(files, key=_find_first_time) if files[1:] else files:
        n_bytes, n_before = 0, reader.n_messages
        reader.begin(file.name)
        for chunk in _read_chunks(file):
            n_bytes += len(chunk)
            told(f"reading the log: {n_bytes // 10**6:,} MB")
            reader.take(chunk)
        if reader.n_messages == n_before:  # a quiet Collector writes nothing
            message = f"{file.name} has no message about a Collector's data, start or end"
            gaps.append(Gap(message, uncertain=bool(n_bytes) and file.kind == "text"))
    if broken := reader.broken:
        message = f"the message at {broken.path}:{broken.line}, which is cut off or in another form"
        gaps.append(Gap(message, "save the log as the Collector wrote it", uncertain=True))
    return reader.lives


def _find_first_time(file: File) -> float:
    reader = LogReader({})
    for chunk in _read_chunks(file):
        reader.take(chunk)
        if reader.n_messages:
            break
    return reader.first_time


def _match(scraped: Sequence[Life], logged: Sequence[Life]) -> list[Life]:
    """By instance id. Where one side has none, a single scraped process is the log's last one."""
    lives = list(logged)
    for process in scraped:
        free = [one for one in reversed(logged) if not one.scrapes]
        same = [one for one in free if one.instance and one.instance == process.instance]
        if not same and len(scraped) == 1:
            same = [one for one in free[:1] if not (one.instance and process.instance)]
        if same:
            same[0].scrapes, same[0].version = process.scrapes, same[0].version or process.version
        else:
            lives.append(process)
    with_scrapes = [life for life in lives if life.scrapes]
    for life in with_scrapes[:-1]:  # a log that goes on shows a replica
        life.has_successor = life.has_ended or not life.is_logged
    return lives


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
