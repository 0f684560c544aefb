"""Follows a help as a user would. Every clause has an edit here, or a reason to have none."""

import re
from typing import NamedTuple

from tests.collector.configurations import (
    LARGE,
    PATIENT,
    copy,
    list_all_queues,
    list_queues,
)
from tests.support.collector_advice import apply_settings, merge, remove_processors

PRICES = {  # what a help admits, and the causes by which the next report names it
    ".*the others get duplicates": {"resent", "deadline"},
    r"a full queue still loses the data of \w+, and waiting for room is unsafe .*": {"queue_full"},
}
NO_SETTING = {
    "a price or a warning": (
        *PRICES,
        "a full queue then refuses data, so clients must retry",
        "blocking queues do not help, because clients give up and send again",
    ),
    "about the backend": (
        "no setting prevents this",
        "alert on the warning 'Partial success response' in the log",
        r"raise the backend's limit \(\w+ in a Collector\), or send fewer items at once",
    ),
    "about the clients, or their spans": (
        "let clients retry failed connections, or restart several replicas in turn",
        "drop only spans without children, or drop whole traces with tail_sampling",
    ),
    "for a component that this Collector lacks": (
        "shorten values with truncate_all in a transform processor",
    ),
}


class Step(NamedTuple):
    """A clause of the help about a component. `disk_bytes` is None if the disk is large."""

    config: dict
    component: str
    clause: re.Match
    disk_bytes: int | None

    def change(self, section, name, settings):
        self.config[section][name] = merge(self.config[section].get(name, {}), settings)


def _set(step):
    apply_settings(step.config, step.component, step.clause[0])


def _remove(step):
    remove_processors(step.config, step.clause[1].split(", "))


def _move_limiter(step):
    remove_processors(step.config, ["memory_limiter"])
    for pipeline in step.config["service"]["pipelines"].values():
        if step.clause[1] in (processors := pipeline["processors"]):
            processors.insert(processors.index(step.clause[1]), "memory_limiter")


def _enlarge_queues(step):
    if "memory_limiter" in step.config["processors"]:
        remove_processors(step.config, ["memory_limiter"])
        step.config["service"]["pipelines"]["traces"]["processors"].insert(0, "memory_limiter")
    large = {"enabled": True, "queue_size": LARGE}
    for name in step.config["exporters"]:
        step.change("exporters", name, {"sending_queue": large})
    if "queue_batch" in step.config["processors"]:
        step.change("processors", "queue_batch", {"queue_size": LARGE})


def _fit_disk(step):
    """Together, the queues that count bytes take a quarter of a small disk."""
    if step.disk_bytes:
        stored = [q for q in list_queues(step.config).values() if "storage" in q]
        for queue in (one for one in stored if one.get("sizer") == "bytes"):
            queue["queue_size"] = step.disk_bytes // 4 // len(stored)


def _fit_requests_to_disk(step):
    if step.disk_bytes:  # no request here has a megabyte
        step.change("processors", step.component, {"queue_size": step.disk_bytes // 4 // 10**6})


def _cut_batches(step):
    step.change("processors", "batch", {"send_batch_size": 2, "send_batch_max_size": 2})


def _raise_receiver_limit(step):
    limits = {"grpc": {"max_recv_msg_size_mib": 64}, "http": {"max_request_body_size": 64 << 20}}
    for protocol, server in step.config["receivers"][step.component]["protocols"].items():
        server.update(limits[protocol])


def _changing(settings):
    """The help leaves the value to the user."""
    return lambda step: step.change("processors", step.component, settings)


EDITS = {
    r"set [\w.]+(: .+| to a file_storage extension)": _set,
    r"remove (.+) from the pipelines(, and let sending_queue.batch do its work .*)?": _remove,
    r"put the memory limiter before (\w+), not after it": _move_limiter,
    "make refusals rare with a large queue on every branch, after any memory_limiter": (
        _enlarge_queues
    ),
    "(start a file_storage extension, and )?keep the queue well below the free disk space": (
        _fit_disk
    ),
    r"keep the free disk space well above its queue_size of [\d,]+ bytes": _fit_disk,
    "keep queue_size, times the largest request, well below the free disk space": (
        _fit_requests_to_disk
    ),
    r"raise the backend's .*, or send fewer .* \(send_batch_max_size in a batch processor\)": (
        _cut_batches
    ),
    "raise the limit, or make the clients' batches smaller": _raise_receiver_limit,
    "raise num_traces above the number of traces that arrive during the wait": _changing(
        {"num_traces": LARGE}
    ),
    "raise decision_wait above the longest trace, and num_traces with it": _changing(
        {"decision_wait": PATIENT, "num_traces": 2 * LARGE}
    ),
    "set decision_cache.sampled_cache_size to keep sampled traces whole": _changing(
        {"decision_cache": {"sampled_cache_size": LARGE}}
    ),
}


def match_edits(entry):
    """The clauses of a finding's or a note's help that ask for an edit. Fails at an unknown one."""
    exempt = [pattern for patterns in NO_SETTING.values() for pattern in patterns]
    matches = []
    for clause in filter(None, (entry["help"] or "").split("; ")):
        if match := next(filter(None, (re.fullmatch(one, clause) for one in EDITS)), None):
            matches.append(match)
        else:
            assert any(re.fullmatch(one, clause) for one in exempt), f"unknown advice: {clause}"
    return matches


def follow(config, entry, disk_bytes=None):
    """Return the configuration after all edits."""
    config = copy(config)
    for match in match_edits(entry):
        EDITS[match.re.pattern](Step(config, entry["component"], match, disk_bytes))
    if any("storage" in queue for queue in list_all_queues(config).values()):
        config["extensions"], config["service"]["extensions"] = (
            {"file_storage": {}},
            ["file_storage"],
        )
    return config
