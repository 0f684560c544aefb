"""What the given files cannot show, and which of that keeps the check from passing."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from spanproof.findings.durations import plural
from spanproof.topics.processes.collector.balance.messages import OLDEST, is_timeout
from spanproof.topics.processes.collector.balance.result import UNITS, Entry, Gap, Logged
from spanproof.topics.processes.collector.balance.telemetry import (
    Life,
    Mark,
    Messages,
    Subject,
    Topic,
)
from spanproof.topics.processes.collector.catalogue import parse_release
from spanproof.topics.processes.collector.configuration import Component, Configuration
from spanproof.topics.processes.collector.problems import listed

_UNCOUNTED: Final[dict[str, Callable[[Component], object]]] = {  # with the components that have it
    "whether clients gave up waiting for {}, and sent the same data again": lambda one: (
        one.holds_caller
    ),
    "what {} dropped because it matched no route": lambda one: (
        one.behaviour == "route" and not one.default_route
    ),
}


def list_gaps(
    config: Configuration | None,
    lives: Sequence[Life],
    entries: Sequence[Entry],
    *,
    is_contradicted: bool,
) -> Iterator[Gap]:
    if is_contradicted:
        yield Gap(
            "the log's warnings do not fit the configured processors, so the real pipelines differ",
            "give the configuration that this Collector ran with, and its unfiltered log",
            uncertain=True,
        )
    yield from _of_other_errors(lives, entries)
    yield from _of_other_counters(lives)
    yield from _of_scrapes(lives)
    yield from _of_logs(lives)
    yield from _of_releases(lives)
    yield from _of_timeouts(lives)
    yield from _of_undeleted(lives)
    yield from _of_printed_spans(config, lives)
    yield Gap(
        "a request that is too large or malformed for its receiver is in no counter and no log",
        "look for errors in the clients' logs; the limits are max_recv_msg_size_mib (4 MiB) "
        "and max_request_body_size (20 MiB)",
    )
    if config:
        yield from _of_unused(config)
        yield from _of_uncounted(config)
        yield from _of_strangers(config, [life for life in lives if not life.reloaded])
        yield from _of_reloads(lives)
    else:
        yield Gap("without the configuration, the pipelines are not known, and the help is general")
        yield from _of_hidden_holders(lives)


def _of_scrapes(lives: Sequence[Life]) -> Iterator[Gap]:
    scrapes = [life.scrape for life in lives if life.scrape]
    if not scrapes:
        yield Gap(
            "without the Collector's own metrics, nothing shows that data was delivered",
            "save its /metrics page, by default on port 8888, and add that file",
            uncertain=True,
        )
    elif not any(
        series.name in ("accepted", "refused", "sent") for one in scrapes for series in one.values
    ):
        yield Gap(
            "the metrics count no data, so either none has arrived or their level is too low",
            "scrape again after some traffic, with service.telemetry.metrics.level: normal",
            uncertain=True,
        )
    if any(life.scrape and life.has_stopped for life in lives):
        yield Gap("what arrived or was delivered between the last scrape and the shutdown")


def _of_logs(lives: Sequence[Life]) -> Iterator[Gap]:
    if any(life.scrape and not life.is_logged for life in lives):
        has_log = any(life.is_logged for life in lives)
        lack = (
            "the log has no line of the scraped process; only that" if has_log else "only the log"
        )
        yield Gap(f"{lack} shows partial successes, items too large for a batch, and a full disk")
    if any(life.is_logged and not life.has_start for life in lives):
        yield Gap("the log lacks the Collector's start, so its numbers are lower bounds")
    if any(life.sampled - {"retried", "answered", "repeated", "printed"} for life in lives):
        yield Gap(
            "the log is sampled, so its numbers are lower bounds",
            "set service.telemetry.logs.sampling.enabled: false",
        )


def _of_timeouts(lives: Sequence[Life]) -> Iterator[Gap]:
    retried = (topic for life in lives for topic in life.find("retried"))
    if late := listed(topic.subject.name for topic in retried if topic.cause == "timeout"):
        yield Gap(f"whether the backend of {late} stored requests that timed out and were repeated")
    if late := listed(subject.name for subject in _list_abandoning(lives)):
        yield Gap(f"whether the backend of {late} stored requests that failed by a timeout")


def _of_undeleted(lives: Sequence[Life]) -> Iterator[Gap]:
    topics = (topic for life in lives for topic in life.find("undeleted"))
    if names := listed(topic.subject.name for topic in topics):
        yield Gap(
            f"which requests {names} could not remove on a full disk; the next start sends them "
            "again, even if they were delivered or count as lost"
        )


def _of_other_errors(lives: Sequence[Life], entries: Sequence[Entry]) -> Iterator[Gap]:
    cited = {one.first for entry in entries for one in entry.evidence if isinstance(one, Logged)}
    errors: dict[bool, list[Messages]] = {True: [], False: []}  # by whether they may mean a loss
    for life in lives:
        for topic, said in (life.find("unknown") | life.find("harmless")).items():
            if Mark(said.path, said.line) not in cited:
                errors[_may_mean_loss(life, topic)].append(said)
    if errors[True]:
        message = f"data may be lost by {_quote_errors(errors[True], 'unknown message')}"
        yield Gap(message, "fix what the message names, and check a later log", uncertain=True)
    if errors[False]:
        yield Gap(f"the effect of {_quote_errors(errors[False], 'other error')}")


def _may_mean_loss(life: Life, topic: Topic) -> bool:
    """A processor may log an error and go on, which its counters then show."""
    if topic.kind == "harmless":
        return False
    scrape, subject = life.scrape, topic.subject
    is_counted = life.has_start and not life.messages[topic].is_recent
    if not (scrape and is_counted and scrape.has("incoming", subject)):
        return True
    n_passed = scrape.count("outgoing", subject) + scrape.count("filtered", subject)
    return n_passed < scrape.count("incoming", subject)


def _quote_errors(errors: Sequence[Messages], noun: str) -> str:
    n_lines, first = sum(said.n_lines for said in errors), errors[0]
    return f"{plural(n_lines, noun)}, such as {first.path}:{first.line}: {first.error}"


def _of_other_counters(lives: Sequence[Life]) -> Iterator[Gap]:
    counts = Counter[str]()
    for scrape in (life.scrape for life in lives if life.scrape):
        for series, n in scrape.values.items():
            if n and series.name == "discarded":
                counts[scrape.spellings[series]] += n
    for metric, n in counts.items():
        hint = "look that counter up in the documentation of its component"
        yield Gap(f"data may be lost, because {metric} is {n:,}", hint, uncertain=True)


def _list_abandoning(lives: Sequence[Life]) -> Iterator[Subject]:
    """The exporters that gave a request up after a timeout."""
    for life in lives:
        failed = life.find("dropped") | life.find("rejected")
        yield from (topic.subject for topic, said in failed.items() if is_timeout(said.error))


def _of_releases(lives: Sequence[Life]) -> Iterator[Gap]:
    if any((parse_release(life.version) or OLDEST) < OLDEST for life in lives):
        message = f"a release before v0.{OLDEST}.0 has other messages, which may be misread"
        yield Gap(message, uncertain=True)


def _of_printed_spans(config: Configuration | None, lives: Sequence[Life]) -> Iterator[Gap]:
    if not any(life.find("printed") for life in lives):
        return
    exporters = config.used("exporter").values() if config else ()
    hint = "to check them, give the log alone"
    if not any(one.body.at("verbosity").word == "detailed" for one in exporters):
        hint += ", with `verbosity: detailed` on the debug exporter"
    yield Gap("faults in the spans themselves", hint)


def _of_hidden_holders(lives: Sequence[Life]) -> Iterator[Gap]:
    """A log without its start may be at the level error, and batch only warns of a loss."""
    partial = (life for life in lives if not (life.has_start or life.scrape))
    if any(life.find("rejected") and not life.find("unsent") for life in partial):
        message = "whether what was refused was lost in a processor before it, such as batch"
        yield Gap(message, "add the configuration, or log at the level warn or info")


def _of_unused(config: Configuration) -> Iterator[Gap]:
    """An exporter that no pipeline lists is the sign of a pipeline that was forgotten."""
    if not (
        unused := [name for name in config.defined["exporter"] if name not in config.exporting]
    ):
        return
    served = {pipeline.signal for pipeline in config.pipelines}
    message = f"what was meant for the exporter {listed(unused)}, which is in no pipeline"
    if unserved := listed(signal for signal in UNITS if signal not in served):
        message += f"; {unserved} have no pipeline, so receivers refuse them without counting"
    yield Gap(message, "list it under service.pipelines if it should get data")


def _of_uncounted(config: Configuration) -> Iterator[Gap]:
    for text, has in _UNCOUNTED.items():
        if names := listed(one.name for one in config.components.values() if has(one)):
            yield Gap(text.format(names))


def _of_reloads(lives: Sequence[Life]) -> Iterator[Gap]:
    if marks := [life.reloaded for life in lives if life.reloaded]:
        place = f"{marks[-1].path}:{marks[-1].line}"
        yield Gap(f"the configuration before the reload at {place}; the help is for the given one")


def _of_strangers(config: Configuration, lives: Sequence[Life]) -> Iterator[Gap]:
    """Components that ran, but that the configuration does not use."""
    scrapes = (scrape for life in lives for scrape in life.scrapes)
    ran = {
        series.subject
        for scrape in scrapes
        for series in scrape.values
        if series.name != "traces_seen"
    }
    ran |= {topic.subject for life in lives for topic in life.messages}
    strangers = sorted(one for one in ran if _is_stranger(one, config))
    if strangers:
        yield Gap(
            f"the configuration does not use {listed(strangers)}, so the real pipelines differ",
            "give the configuration that this Collector ran with",
            uncertain=True,
        )


def _is_stranger(subject: Subject, config: Configuration) -> bool:
    return (
        subject.role in ("receiver", "exporter")
        and bool(subject.name)
        and subject[:2] not in config.components
    )
