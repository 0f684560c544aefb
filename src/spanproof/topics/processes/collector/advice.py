"""Each possible event in an operator's words: what happens, and which setting prevents it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from spanproof.findings.lists import keep_first
from spanproof.topics.processes.collector import limits, queueing
from spanproof.topics.processes.collector.catalogue import GROUPS, SINCE
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.problems import listed
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.releases import is_before, needing, version
from spanproof.topics.processes.collector.terms import Event

_NAMED_MAX: Final = 3
_VERBS: Final = {"lost": "loses", "drop": "drops", "refuse": "refuses", "retry": "retries"}
_WHEN: Final = {  # cause: the condition; {of} names the components that raise it
    "crash": "held in memory if the Collector crashes",
    "shutdown": "still queued if the Collector stops while the backend is down",
    "permanent": "that the backend{of} rejects with a permanent error",
    "retry_exhausted": "if the backend{of} is down for longer than the retries last",
    "not_retried": "if the backend{of} fails once",
    "queue_full": "if the queue{of} is full",
    "too_large": "if a request is larger than the queue_size{of}",
    "limiter": "if memory is above the limit{of}",
    "filtered": "that matches its conditions",
    "sampled": "that is not sampled",
    "evicted": "if more than num_traces traces are waiting",
    "unrouted": "that matches no route",
}
_SETTINGS: Final = {  # cause of a loss: what to set on the queue
    "crash": "storage to a file_storage extension",
    "shutdown": "storage to a file_storage extension",
    "queue_full": "block_on_overflow: true",
    "too_large": "sizer: requests",
}
_DROPS: Final = {
    "evicted": "raise num_traces above the number of traces that arrive during the wait",
    "unrouted": "set default_pipelines to keep it",
}
_STORAGE: Final = "set storage to a file_storage extension, where the receiver keeps its position"
_ENDLESS: Final = "retry_on_failure: {enabled: true, max_elapsed_time: 0}"
_BRANCHES: Final = (
    "if one branch then refuses data or makes clients wait, the others get duplicates"
)
_LARGE_QUEUE: Final = (
    "waiting for room is unsafe at a shutdown, so set a queue_size that is enough for the longest "
    "outage"
)
_WITHOUT_LIMITER: Final = (
    "this receiver cannot get the data again, so give it a pipeline without the limiter, and bound "
    "its memory use by a stored queue"
)
_THROUGH_OTLP: Final = "so send through an OTLP exporter instead"
DUPLICATES: Final = {
    "dup": "sends data again if the Collector crashes before deleting it from disk",
    "twice": "delivers data, or metrics made from it, once for every path that leads to it",
    "resent": "delivers data that another branch refuses, and again when the client retries",
}


def message(event: Event) -> str:
    if event.kind == "dup" and event.component.role == "receiver":
        return f"{event.component} reads everything again after each restart (start_at: beginning)"
    if event.kind in DUPLICATES:
        return f"{event.component} {DUPLICATES[event.kind]}"
    if event.cause == "shutdown" and event.component.role == "receiver":
        return f"{event.component} {_skipping(event.component)}"
    when = _WHEN[event.cause].format(of=_of_others(event))
    if event.cause == "permanent" and all(one.facts.retries_all for one in event.blamed):
        when = f"that the backend{_of_others(event)} never accepts"
    errors = {one.facts.permanent for one in event.blamed}
    if event.cause == "permanent" and len(errors) == 1 and all(errors):
        when += f" ({errors.pop()})"
    return f"{event.component} {_VERBS[event.kind]} data {when}"


def remedy(event: Event, exporters: Collection[Component], sites: Mapping[Component, Site]) -> str:
    """What prevents it; "" if it is intended or no setting does. The data reaches `exporters`."""
    component, cause = event.component, event.cause
    are_standard = all(one.known and _has_sending_queue(one) for one in exporters)
    if event.kind == "resent" and are_standard:
        return _against_refusals(component, exporters, sites)
    if event.kind == "dup" and component.role == "receiver":
        return _STORAGE
    if event.kind != "lost" or cause == "permanent":
        return _DROPS.get(cause, "")
    return _against_loss(event, sites, are_standard=are_standard)


def _against_refusals(
    about: Component, exporters: Iterable[Component], sites: Mapping[Component, Site]
) -> str:
    """A branch that stops refusing must keep the data, since the client no longer does."""
    called = (one for one in sorted(exporters) if one in sites and not sites[one].holders)
    direct = list(filter(_returns_backends_errors, called))
    giving_up = [one for one in direct if one.retry != "endless"]
    cause = "not_retried" if any(one.retry == "off" for one in giving_up) else "retry_exhausted"
    steps = (
        "make refusals rare with a large queue on every branch, after any memory_limiter",
        "blocking queues do not help, because clients give up and send again",
        preventing(cause, giving_up, sites, about),
        ending_waits(direct, sites, about),
    )
    return "; ".join(filter(None, steps))


def _returns_backends_errors(exporter: Component) -> bool:
    return queueing.is_standard(exporter) and (not exporter.queue or exporter.queue.waits)


def _against_loss(event: Event, sites: Mapping[Component, Site], *, are_standard: bool) -> str:
    component, cause = event.component, event.cause
    if component.role == "receiver" and (own := _on_receiver(component, cause)):
        return own
    if cause == "limiter":
        if component.role == "receiver":
            return _WITHOUT_LIMITER
        return f"put the memory limiter before {component.name}, not after it"
    if cause == "crash" and (not component.queue or component.holds):
        return _removing(component, sites, are_standard=are_standard) if component.batch else ""
    return preventing(cause, event.blamed or [component], sites, about=component)


def _removing(batch: Component, sites: Mapping[Component, Site], *, are_standard: bool) -> str:
    after = sorted(one for one, site in sites.items() if batch in site.holders)
    if are_standard and any(map(queueing.is_standard, after)):
        return ending_waits(after, sites, about=batch)
    has_branches = any(sites[one].has_branches for one in after)
    return f"remove it; {_BRANCHES}" if has_branches else "remove it"


def preventing(
    cause: str, blamed: Iterable[Component], sites: Mapping[Component, Site], about: Component
) -> str:
    """The settings against an error of these components, in a finding `about` one component.

    None of them leaves a component that holds data waiting for a backend: see shutdown.py.
    """
    known = [one for one in sorted(blamed) if one.known]
    exposed = {
        one: site
        for one in known
        if (site := sites.get(one, Site())).holders and _would_hold_caller(one, cause)
    }
    settings = {
        one: _behind_holders(one, cause, exposed[one]) if one in exposed else _setting(one, cause)
        for one in known
    }
    hints = _edits(settings, exposed, about)
    if cause not in _SETTINGS:
        if limited := [one.name for one in known if one.facts.retry == "limited"]:
            hints.append(
                f"no setting makes {', '.join(limited)} retry indefinitely, {_THROUGH_OTLP}"
            )
        if any(one.facts.retries_all for one in known):
            hints.append("a request that the backend never accepts is then retried for ever")
    if any(one.levels and setting.startswith(_ENDLESS) for one, setting in settings.items()):
        hints.append("while one backend fails, the others then get duplicates")
    changes_queues = cause in ("queue_full", "too_large")
    return "; ".join(_upgrade(known if changes_queues else exposed) + hints + _prices(exposed))


def ending_waits(
    exporters: Sequence[Component], sites: Mapping[Component, Site], about: Component
) -> str:
    """How the components that hold data no longer wait for these exporters."""
    exposed = {one: sites[one] for one in exporters}
    settings = {one: _sparing_holders(one, site) for one, site in exposed.items()}
    return "; ".join(_upgrade(exposed) + _edits(settings, exposed, about) + _prices(exposed))


def _upgrade(components: Iterable[Component]) -> list[str]:
    """The first step if their release lacks keys of a queue that the advice can name."""
    since = GROUPS["BATCH"]["sizer"].since  # stored queues count bytes since the same release
    standard = (one for one in components if _has_sending_queue(one))
    if any(is_before(one.release, since) for one in standard):
        return [f"upgrade the Collector, whose queue lacks some settings before {version(since)}"]
    return []


def _would_hold_caller(one: Component, cause: str) -> bool:
    """Whether its caller can wait through an outage after the usual setting against a loss."""
    if cause in ("queue_full", "too_large"):  # the queue then blocks, or is turned off
        return True
    if cause in ("crash", "shutdown"):  # these two kinds of queue are then turned off
        behind_waiting_queue = one.front and not queueing.refuses_when_full(one.front)
        return _cannot_store(one) or bool(behind_waiting_queue)
    if one.facts.retry == "limited":  # there is no such setting
        return False
    if one.nested and not one.front and one.levels and not one.levels.changing:
        return True  # the queue of each backend then blocks
    return not queueing.refuses_when_full(one.front or one.queue)


def _behind_holders(one: Component, cause: str, site: Site) -> str:
    """What replaces the usual setting, given that the holders which only batch are removed."""
    if not (site.needed or queueing.is_standard(one)):  # then only receivers wait
        return _setting(one, cause)
    if cause in _SETTINGS:
        return _sparing_holders(one, site)
    retries = f"protocol.otlp.{_ENDLESS}" if one.nested else _setting(one, cause)
    return " and ".join(filter(None, (retries, _sparing_holders(one, site))))


def _sparing_holders(one: Component, site: Site) -> str:
    """The settings of a queue for which no holder waits; "" if it needs none."""
    if queueing.is_standard(one):
        settings = queueing.stored_queue(one, site)
    elif site.needed and one.facts.queue and not queueing.refuses_when_full(one.front or one.queue):
        settings = queueing.never_waiting(one)
    else:
        settings = []
    if not (key := one.facts.queue_key):  # a processor that is a queue
        return " and ".join(settings)
    return f"{key}: {queueing.braced(settings)}" if settings else ""


def _edits(
    settings: Mapping[Component, str], exposed: Mapping[Component, Site], about: Component
) -> list[str]:
    groups: dict[str, list[Component]] = {}
    for one, setting in settings.items():
        if setting:
            groups.setdefault(setting, []).append(one)
    edits = [f"set {setting}{_on(group, about)}" for setting, group in groups.items()]
    if not (batchers := sorted({one for site in exposed.values() for one in site.batchers})):
        return edits
    release = batchers[0].release
    removal = f"remove {', '.join(one.name for one in batchers)} from the pipelines"
    if any(map(queueing.is_standard, exposed)):
        needs = needing(SINCE["batch_has_defaults"], release)
        removal += f", and let sending_queue.batch do its work{needs}"
    if any(one.body.at("metadata_keys").entries for one in batchers):
        needs = needing(GROUPS["BATCH"]["partition"].since, release)
        edits.append(f"move metadata_keys to sending_queue.batch.partition{needs}")
    return [removal, *edits]


def _prices(exposed: Mapping[Component, Site]) -> list[str]:
    """What a queue that does not block needs, and what it costs."""
    prices = []
    standard = list(filter(queueing.is_standard, exposed))
    if standard:
        started = all(one.queue and one.queue.storage for one in standard)
        start = "" if started else "start a file_storage extension, and "
        prices.append(f"{start}keep the queue well below the free disk space")
    awaited = (one for one, site in exposed.items() if site.needed)
    if unstored := listed(one.name for one in awaited if _cannot_store(one)):
        prices.append(f"the queue of {unstored} cannot use storage, {_THROUGH_OTLP}")
    if needed := listed(one.name for site in exposed.values() for one in site.needed):
        prices.append(f"a full queue still loses the data of {needed}, and {_LARGE_QUEUE}")
    elif any(site.should_block for site in exposed.values()):
        prices.append("then check again, because a receiver here cannot retry")
    elif standard:
        prices.append("a full queue then refuses data, so clients must retry")
    if any(site.has_branches for site in exposed.values()):
        prices.append(_BRANCHES)
    return prices


def _skipping(receiver: Component) -> str:
    why = "starts at the end (start_at)" if receiver.behaviour == "tail" else "watches from now on"
    return f"skips what was written before it starts or restarts: it has no storage, and {why}"


def _resuming(receiver: Component) -> str:
    if receiver.behaviour == "tail":
        return f"{_STORAGE}, and start_at: beginning"
    return _STORAGE + needing(SINCE["watches_resume"], receiver.release)


def waiting_for_each_backend(balancer: Component, site: Site) -> str:
    """The help against duplicates from a balancer of fixed backends."""
    exposed = {} if queueing.refuses_when_full(queueing.outermost(balancer)) else {balancer: site}
    if exposed and site.needed:
        needed = listed(one.name for one in site.needed)
        return f"no setting prevents this unless {needed} waits, which is unsafe at a shutdown"
    edits = _edits({balancer: _retrying_each_backend(balancer)}, exposed, balancer)
    return "; ".join([*edits, "the slowest backend then sets the pace"])


def _retrying_each_backend(balancer: Component) -> str:
    """How a balancer of fixed backends outlasts an outage without duplicates."""
    settings = [f"protocol.otlp.{_ENDLESS}"]
    if balancer.nested:
        settings.append("protocol.otlp.sending_queue.block_on_overflow: true")
    if balancer.body.at("timeout").value:
        settings.append("timeout: 0")
    return " and ".join(settings)


def _cannot_store(exporter: Component) -> bool:
    return exporter.facts.queue_key == "remote_write_queue"


def _has_sending_queue(exporter: Component) -> bool:
    return bool(exporter.facts.queue) and exporter.facts.queue_key == "sending_queue"


def _on_receiver(receiver: Component, cause: str) -> str:
    if cause == "shutdown":
        return _resuming(receiver)
    if receiver.behaviour == "consume":
        return "set message_marking: {after: true, on_error: false} on the receiver"
    if receiver.datagrams:
        return f"remove the protocols over UDP: {', '.join(receiver.facts.datagrams)}"
    if receiver.facts.retry and cause != "crash":
        return f"set {_ENDLESS} on the receiver"
    return ""


def _on_balancer(one: Component, cause: str) -> str:
    """No call may wait without end for a backend that can leave: see hazards/failures.py."""
    assert one.levels
    buffered = one.nested and one.queue and not one.queue.waits
    if not one.levels.changing:
        setting = _retrying_each_backend(one)
    else:
        setting = f"protocol.otlp.{_ENDLESS}" if buffered and cause != "queue_full" else _ENDLESS
    front = cause == "queue_full" and one.front and not one.front.blocks
    return setting + (f" and sending_queue.{_SETTINGS[cause]}" if front else "")


def _setting(one: Component, cause: str) -> str:
    """The setting that prevents a loss, among those that the component has; "" if none does."""
    facts = one.facts
    if one.levels and (cause not in _SETTINGS or (cause == "queue_full" and one.nested)):
        return _on_balancer(one, cause)
    if cause not in _SETTINGS:
        if facts.retry == "limited":
            return ""
        on = cause == "retry_exhausted" and facts.retry == "on"
        setting = facts.retry_key + (
            ".max_elapsed_time: 0" if on else ": {enabled: true, max_elapsed_time: 0}"
        )
        times_all_retries = is_before(one.release, SINCE["remote_write_times_each_attempt"])
        if facts.type == "prometheus_remote_write" and times_all_retries:
            setting += " and timeout: 0"
    elif facts.queue_key == "remote_write_queue":  # it can neither block nor use storage
        setting = "remote_write_queue.enabled: false"
    else:
        setting = f"{facts.queue_key}.{_SETTINGS[cause]}".lstrip(".")
        if cause == "too_large":  # its present size counts something else
            setting += _counting_requests(one)
    return setting + (" and protocol.otlp.sending_queue.enabled: false" if one.nested else "")


def _counting_requests(one: Component) -> str:
    """What else a queue needs if it counts requests from now on."""
    key = one.facts.queue_key
    settings = [f"queue_size: {queueing.QUEUE_REQUESTS}"]
    written = one.body.at(key) if key else one.body
    batch = written.at("batch")
    if batch.value is not None and not batch.at("sizer").value:  # it cannot inherit that sizer
        settings.append(f"batch.sizer: {limits.batch_sizer(written)}")
    return "".join(f" and {key}.{setting}" if key else f" and {setting}" for setting in settings)


def waiting(exporter: Component) -> str:
    """Why and for how long an exporter holds up its caller."""
    if queue := exporter.front or exporter.queue:
        why = "wait_for_result" if queue.waits else "block_on_overflow"
    else:
        why = "it has no queue"
    until = {
        "off": "an attempt times out",
        "finite": "the backend is back or the retries run out",
        "endless": "the backend is back",
    }
    return f"{exporter} makes its caller wait until {until[exporter.retry]} ({why})"


def _on(components: Iterable[Component], about: Component) -> str:
    def placed(one: Component) -> str:
        near = one.place.path == about.place.path
        return f"{one.name} (line {one.place.line})" if near else f"{one.name} ({one.place})"

    named = list(components)
    return "" if named == [about] else f" on {', '.join(map(placed, named))}"


def _of_others(event: Event) -> str:
    names = [one.name for one in sorted(event.blamed - {event.component})]
    if len(names) > _NAMED_MAX:
        names = keep_first(names, _NAMED_MAX - 1, "{:,} others")
    return f" of {' or '.join(names)}" if names else ""
