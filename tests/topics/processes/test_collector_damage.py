"""Damage to a Collector configuration that fails never makes it pass."""

from __future__ import annotations

import random
import re
from collections.abc import Iterator

import pytest

from spanproof.errors import TraceError
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.collector.analysis import analyse
from spanproof.topics.processes.collector.mistakes import mistakes
from spanproof.topics.processes.collector.model import Model
from spanproof.topics.processes.collector.nodes import Place, documents, resolved
from spanproof.topics.processes.collector.reading import configuration

pytestmark = pytest.mark.extended

OTLP = "otlp: {protocols: {grpc: {}}}"
LIMITER = "memory_limiter: {check_interval: 1s, limit_mib: 99}"
ENDLESS = "endpoint: a, retry_on_failure: {max_elapsed_time: 0}"
SAFE = f"otlp: {{{ENDLESS}, sending_queue: {{enabled: false}}}}"


def config(receiver: str, processor: str, exporter: str, signal: str = "traces") -> str:
    parts = {"receivers": receiver, "processors": processor, "exporters": exporter}
    defined = "".join(f"{section}:\n  {text}\n" for section, text in parts.items())
    listed = "".join(f"      {key}: [{text.partition(':')[0]}]\n" for key, text in parts.items())
    return f"{defined}service:\n  pipelines:\n    {signal}:\n{listed}"


FAILING = {  # each for one reason, so that hiding it would give a pass
    "kafka": config("kafka: {message_marking: {after: true, on_error: true}}", LIMITER, SAFE),
    "statsd": config("statsd: {}", LIMITER, SAFE, "metrics"),
    "datagrams": config("jaeger: {protocols: {grpc: {}, thrift_compact: {}}}", LIMITER, SAFE),
    "tail": config(
        "journald: {retry_on_failure: {enabled: true, max_elapsed_time: 5m}}", LIMITER, SAFE, "logs"
    ),
    "batch": config(OTLP, "batch: {}", f"otlp: {{{ENDLESS}}}"),
    "size": config(
        OTLP,
        "batch: {}",
        f"otlp: {{{ENDLESS}, sending_queue: {{sizer: items, block_on_overflow: true}}}}",
    ),
    "queue": config(OTLP, "", "opensearch: {sending_queue: {enabled: true}}"),
    "balancer": config(
        OTLP,
        "",
        "load_balancing: {resolver: {dns: {}}, sending_queue: {enabled: true},"
        " protocol: {otlp: {sending_queue: {enabled: false}}},"
        " retry_on_failure: {enabled: true, max_elapsed_time: 5m}}",
    ),
    "route": config(OTLP, "", "otlp: {endpoint: a}").replace(
        "exporters: [otlp]", "exporters: [routing]"
    )
    + "    traces/2: {receivers: [routing], exporters: [otlp]}\n"
    + "connectors:\n  routing: {table: [{condition: a, pipelines: [traces/2]}]}\n",
    "signal": config("zipkin: {}", "", SAFE, "metrics"),
    "storage": config(OTLP, "", f"otlp: {{{ENDLESS}, sending_queue: {{storage: file_storage}}}}"),
}


def verdict(text: str) -> Verdict | None:
    """None if the file is refused, which names the place."""
    try:
        read = configuration(resolved(documents(text, Place("a.yaml", 1))[0], {}))
    except TraceError:
        return None
    return Verdict.VIOLATED if mistakes(read) else analyse(Model(read)).verdict


def damaged(text: str, pick: random.Random) -> Iterator[str]:
    """Each word misspelt, garbled and cut, at one place and everywhere; each line cut short."""
    for found in re.finditer(r"[a-z_]{4,}", text):
        word, at = found[0], pick.randrange(1, len(found[0]))
        garbled = "".join(pick.choices("jqxz", k=len(word)))
        for new in (word[:at] + "q" + word[at + 1 :], garbled, word[:at]):
            yield text[: found.start()] + new + text[found.end() :]
            if text.count(word) > 1 and found.start() == text.index(word):
                yield text.replace(word, new)
    for found in re.finditer(r"(?m)[{\[].+$", text):
        yield text[: pick.randrange(found.start() + 1, found.end())] + text[found.end() :]


@pytest.mark.parametrize("name", FAILING)
def test_a_damaged_collector_configuration_never_passes(name):
    assert verdict(FAILING[name]) is Verdict.VIOLATED
    for text in damaged(FAILING[name], random.Random(name)):
        assert verdict(text) is not Verdict.HOLDS, text
