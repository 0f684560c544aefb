"""A Collector's own metrics in Prometheus's text format, under all their spellings.

The names are those in each component's metadata.yaml. A reader that the user configured adds
`_total` and a unit in some releases, and some scrapers keep the dots.
"""

from __future__ import annotations

import math
import re
from bisect import insort
from collections.abc import Iterable, Iterator
from typing import Final

from spanproof.guards.repeats import repeat_possessively
from spanproof.topics.processes.collector.balance.telemetry import (
    DELTA_CONVERTER,
    TAIL_SAMPLER,
    TRACE_GROUPER,
    Life,
    Scrape,
    Series,
    Subject,
)

_VALUE: Final = repeat_possessively(r'[^"\\]++|\\.')
_LABELS: Final = repeat_possessively(rf'[\s,]*+"?[\w./-]++"?="{_VALUE}"')
_SAMPLE: Final = re.compile(  # a time or an exemplar may follow
    rf"(otelcol[\w.]{{1,200}}+|target_info)(?:\{{({_LABELS})[\s,]*+\}})?\s++(\S++)"
)
_QUOTED_NAME: Final = re.compile(r'^\{"(otelcol[\w.]++)",? ?')
_LABEL: Final = re.compile(rf'[\s,]*+"?([\w./-]++)"?="({_VALUE})"')
_ESCAPE: Final = re.compile(r'\\(["\\])')
_SUFFIX: Final = re.compile(r"(?:__\w+?_|_seconds|_ratio)?(?:_total)?$")
_SIGNALS: Final = {
    "spans": "traces",
    "metric_points": "metrics",
    "datapoints": "metrics",
    "log_records": "logs",
    "logs": "logs",
    "profile_samples": "profiles",
    "items": "",
}
_OF_SIGNAL: Final = re.compile(rf"(\w+?)_({'|'.join(_SIGNALS)})(_filtered)?")
_NAMES: Final = {  # after otelcol_, and without the signal
    "receiver_accepted": "accepted",
    "receiver_refused": "refused",
    "receiver_failed": "refused",
    "processor_incoming": "incoming",
    "processor_outgoing": "outgoing",
    "processor_filter": "filtered",
    "processor_memory_limiter_refused": "refused",
    "processor_refused": "refused",  # before v0.155.0
    "processor_batch_batch_send_size_sum": "batched",
    "processor_batch_metadata_cardinality": "batchers",
    "processor_queuebatch_enqueue_failed": "enqueue_failed",
    "processor_queuebatch_send_failed": "send_failed",
    "processor_queuebatch_sent": "sent",
    "processor_queuebatch_queue_size": "queue_size",
    "processor_queuebatch_queue_capacity": "queue_capacity",
    "processor_tail_sampling_new_trace_id_received": "traces_seen",
    "processor_tail_sampling_global_count_traces_sampled": "traces_decided",
    "processor_tail_sampling_sampling_trace_dropped_too_early": "traces_evicted",
    "processor_tail_sampling_traces_dropped_too_large": "traces_oversized",
    "processor_groupbytrace_traces_evicted": "groups_evicted",
    "processor_groupbytrace_num_traces_in_memory": "groups_held",
    "exporter_sent": "sent",
    "exporter_send_failed": "send_failed",
    "exporter_enqueue_failed": "enqueue_failed",
    "exporter_prometheusremotewrite_failed_translations": "untranslated",
    "exporter_queue_size": "queue_size",
    "exporter_queue_capacity": "queue_capacity",
    "exporter_in_flight_requests": "in_flight",
}
_OF_SAMPLER: Final = {  # it has no label for its name
    "processor_probabilistic_sampler_count_logs_sampled": "logs",
    "processor_probabilistic_sampler_count_traces_sampled": "traces",
}
# Any other counter with such a name may count lost data, as those of Kafka's receiver do.
_DISCARDING: Final = re.compile(
    r"dropped|_drops|discarded|send_failed|enqueue_failed|unmarshal_failed|parse_failures"
    r"|encoding_error|partial_returns|policy_evaluation_error"
)
_NO_LOSS: Final = re.compile(  # a choice, the edges of a graph, and the keys of a cache
    r"adaptive_tail_sampling_traces_dropped|servicegraph_dropped|dropped_keys"
)
_OF_CONVERTER: Final = "deltatocumulative_datapoints"
_BY_PREFIX: Final = {"traces": TAIL_SAMPLER, "groups": TRACE_GROUPER}
_GAUGES: Final = ("queue_size", "queue_capacity", "in_flight", "batchers", "groups_held")
SCRAPES_MAX: Final = 5000  # in one file; a damaged one may begin a scrape in each line
_COUNT_MAX: Final = 2**63


class ScrapeReader:
    """Takes the lines of a file, with their ends. It may hold several scrapes or Collectors."""

    def __init__(self, path: str) -> None:
        self.scrapes: list[Scrape] = []
        self.n_broken_lines = 0
        self._path = path
        self._open: dict[str, Scrape] = {}  # by the labels that tell Collectors apart
        self._seen = set[tuple[str, str]]()

    def take(self, lines: Iterable[str]) -> None:
        for written in lines:
            if len(self.scrapes) > SCRAPES_MAX:
                return
            line = _QUOTED_NAME.sub(r"\1{", written.lstrip())
            is_cut = line.startswith("otelcol") and line[-1] not in "\r\n"  # perhaps in a number
            if not is_cut and (sample := _SAMPLE.match(line)):
                self._take_sample(sample[1], sample[2] or "", sample[3])
            elif line.startswith("otelcol"):
                self.n_broken_lines += 1

    def _take_sample(self, spelling: str, label_text: str, text: str) -> None:
        name = _SUFFIX.sub("", spelling.replace(".", "_"), count=1).rpartition("otelcol_")[2]
        labels = {
            key.replace(".", "_"): _ESCAPE.sub(r"\1", value)
            for key, value in _LABEL.findall(label_text)
        }
        series = list(_name_series(name, labels))
        if not series and name not in ("process_uptime", "target_info"):
            return
        if (value := _parse_count(text)) is None:
            self.n_broken_lines += 1
            return
        scrape = self._find_scrape((spelling, label_text), labels.get("instance", ""))
        scrape.instance = labels.get("service_instance_id", scrape.instance)
        scrape.version = labels.get("service_version", scrape.version)
        scrape.is_whole |= name.startswith(("receiver_", "target_info"))
        if name == "process_uptime":
            scrape.uptime_s = value
        for one in series:
            scrape.values[one] = scrape.values.get(one, 0) + round(value)
            if value or one not in scrape.spellings:
                scrape.spellings[one] = spelling

    def _find_scrape(self, sample: tuple[str, str], instance: str) -> Scrape:
        if sample in self._seen:  # a scrape has each sample once, so this is the next one
            self._seen, self._open = set(), {}
        self._seen.add(sample)
        if instance not in self._open:
            self._open[instance] = Scrape(self._path, instance)
            self.scrapes.append(self._open[instance])
        return self._open[instance]


def _parse_count(text: str) -> float | None:
    try:
        value = float(text)
    except ValueError:
        return None
    return max(value, 0) if math.isfinite(value) and value < _COUNT_MAX else None


def _name_series(name: str, labels: dict[str, str]) -> Iterator[Series]:
    """None for a metric that says nothing about the way of the data."""
    if name in _OF_SAMPLER or name == _OF_CONVERTER:
        yield from _name_by_label(name, labels)
        return
    whole = name
    signal = labels.get("data_type") or labels.get("otel_signal", "")
    if name not in _NAMES and (counted := _OF_SIGNAL.fullmatch(name)):
        name, signal = counted[1], _SIGNALS[counted[2]] or signal
    if not (short := _NAMES.get(name)):
        if _DISCARDING.search(whole) and not _NO_LOSS.search(whole):
            yield Series("discarded", Subject("", whole, ""))
        return
    role = name.partition("_")[0]
    signal = "metrics" if short == "untranslated" else signal
    component = labels.get(role) or labels.get("filter", "")
    subject = _BY_PREFIX.get(short.partition("_")[0]) or Subject(role, component, signal)
    yield Series(short, subject)
    if short == "traces_decided" and labels.get("sampled") == "false":
        yield Series("traces_unsampled", subject)


def _name_by_label(name: str, labels: dict[str, str]) -> Iterator[Series]:
    """These count all data, and a label gives the reason for discarding some."""
    if name == _OF_CONVERTER:
        if error := labels.get("error"):
            yield Series("stream_limit" if error == "limit" else "out_of_order", DELTA_CONVERTER)
    elif labels.get("policy") == "missing_randomness" and labels.get("sampled") == "false":
        yield Series("unhashable", Subject("processor", "probabilistic_sampler", _OF_SAMPLER[name]))


def group_by_process(scrapes: Iterable[Scrape]) -> list[Life]:
    """Scrapes of one process have its instance id, and counters that never fall."""
    lives: list[Life] = []
    by_instance: dict[str, list[Life]] = {}
    for scrape in scrapes:
        same = by_instance.setdefault(scrape.instance, [])
        life = next((one for one in same if _belongs(scrape, one)), None)
        if not life:
            lives.append(life := Life(scrape.instance, scrape.version))
            same.append(life)
        insort(life.scrapes, scrape, key=lambda one: one.uptime_s)
    return lives


def _belongs(scrape: Scrape, life: Life) -> bool:
    """Without an id, a counter that has vanished shows another process too."""
    earlier, later = sorted([life.scrapes[-1], scrape], key=lambda one: one.uptime_s)
    absent = 0 if later.is_whole and not later.instance else math.inf
    counters = (series for series in earlier.values if series.name not in _GAUGES)
    return all(later.values.get(one, absent) >= earlier.values[one] for one in counters)
