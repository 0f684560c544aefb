"""The fates of a Collector configuration (plain dictionaries) by listing them: exponential.

A call gives a set of (error or None, sorted events).
"""

from __future__ import annotations


def fates(config):
    """For each (receiver, signal), the set of sorted tuples of events."""
    pipelines = config["service"]["pipelines"]

    def receiving(name, signal):
        return [p for p in pipelines if p.startswith(signal) and name in pipelines[p]["receivers"]]

    def enter(names):
        return fan(map(pipeline, names))

    def pipeline(name):
        found = fan(outlet(e, name.split("/")[0]) for e in pipelines[name]["exporters"])
        for one in reversed(pipelines[name].get("processors", [])):
            found = processor(one, found)
        return found

    def outlet(name, signal):
        if name in config["exporters"]:
            return exporter(name, config["exporters"][name] or {})
        kind, body = name.split("/")[0], config["connectors"][name]
        if kind == "routing":
            default = body.get("default_pipelines")
            rest = enter(default) if default else ok(f"drop.{name}.unrouted")
            return rest.union(*(enter(row["pipelines"]) for row in body["table"]))
        if kind == "failover":
            found = {("untried", ())}
            for level in map(enter, body["priority_levels"]):
                retried = {(e2, add(s, *s2)) for e, s in found if e for e2, s2 in level}
                found = {(e, s) for e, s in found if not e} | retried
            return found
        onward = enter(receiving(name, signal if kind == "forward" else "metrics"))
        return later(name, onward) | ok(f"lost.{name}.crash") if kind == "spanmetrics" else onward

    found = {}
    for name, body in config["receivers"].items():
        for signal in ("traces", "metrics", "logs"):
            if first := receiving(name, signal):
                found[name, signal] = {
                    add(s, answer) for e, s in enter(first) for answer in answers(name, body, e)
                } | ({("lost.statsd.crash",)} if name == "statsd" else set())
                if name in ("filelog", "journald"):
                    found[name, signal].add((f"lost.{name}.shutdown",))
    return found


def answers(receiver, body, error):
    if not error:
        return [f"ack.{receiver}"]
    retry = (body or {}).get("retry_on_failure")
    if receiver.startswith("otlp"):
        words = ["refuse"]
    elif not retry or error == "permanent":
        words = ["lost"]
    else:
        words = ["retry"] if "max_elapsed_time" in retry else ["retry", "lost"]
    return [f"{word}.{receiver}.{error}" for word in words]


def duplicates(fate):
    outs = [e for e in fate if e.startswith("out.")]
    again = [e for e in fate if e.startswith(("refuse.", "retry.")) and "permanent" not in e]
    twice = len(set(outs)) < len(outs) or any(e.startswith("dup.") for e in fate)
    return twice or bool(outs and again)


def processor(name, onward):
    kind = name.split("/")[0]
    if kind in ("batch", "tail_sampling"):
        onward = later(name, onward) | ok(f"lost.{name}.crash")
    return onward | {
        "memory_limiter": {("limiter", ())},
        "filter": ok(f"drop.{name}.filtered"),
        "probabilistic_sampler": ok(f"drop.{name}.sampled"),
        "tail_sampling": ok(f"drop.{name}.sampled") | ok(f"drop.{name}.evicted"),
    }.get(kind, set())


def exporter(name, body):
    queue, retry = body.get("sending_queue", {}), body.get("retry_on_failure", {})
    attempt = ok(f"out.{name}") | {("permanent", ())}
    if not retry.get("enabled", True):
        attempt.add(("not_retried", ()))
    elif retry.get("max_elapsed_time") != 0:
        attempt.add(("retry_exhausted", ()))
    if not queue.get("enabled", True):
        return attempt
    full = set() if queue.get("block_on_overflow") else {("queue_full", ())}
    if queue.get("wait_for_result"):
        return attempt | full
    if queue.get("storage"):
        return later(name, attempt) | full | ok(f"dup.{name}", f"out.{name}")
    stopped = ok(f"lost.{name}.shutdown")
    return later(name, attempt) | full | ok(f"lost.{name}.crash") | stopped


def fan(calls):
    found = ok()
    for call in calls:
        found = {(e or e2, add(s, *s2)) for e, s in found for e2, s2 in call}
    return found


def later(name, call):
    return {(None, add(s, f"lost.{name}.{e}") if e else s) for e, s in call}


def ok(*events):
    return {(None, events)}


def add(events, *more):
    return tuple(sorted((*events, *more)))


def hangs(config):
    """Each component that holds data, with each exporter for which it can wait for ever."""
    pipelines = config["service"]["pipelines"].values()

    def walk(pipeline, holders):
        held = {"batch", "tail_sampling"}.intersection(pipeline["processors"])
        for name in pipeline["exporters"]:
            before = holders | held | ({name} if name.startswith("spanmetrics") else set())
            if name in config["connectors"]:
                fed = (one for one in pipelines if name in one["receivers"])
                yield from (pair for one in fed for pair in walk(one, before))
            elif waits_for_ever(config["exporters"][name]):
                yield from ((holder, name) for holder in before)

    firsts = (one for one in pipelines if one["receivers"][0] in config["receivers"])
    return {pair for one in firsts for pair in walk(one, set())}


def waits_for_ever(exporter):
    queue = exporter["sending_queue"]
    waits = queue.get("block_on_overflow") or queue.get("wait_for_result") or "enabled" in queue
    return waits and exporter["retry_on_failure"] == {"max_elapsed_time": 0}
