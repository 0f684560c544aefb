"""Configurations whose queues fill, and whose retries end, within a second."""

import json

from tests.collector.units import NOISE, WANTED

SMALL, LARGE = 2, 1000  # requests in a queue; no scenario sends enough to fill a large one
PATIENT = "10m"  # a timeout that even a busy machine does not reach
STORED = {"storage": "file_storage"}
QUEUES = {
    "off": {"enabled": False},
    "plain": {},
    "blocking": {"block_on_overflow": True},
    "waiting": {"wait_for_result": True},
    "waiting and blocking": {"wait_for_result": True, "block_on_overflow": True},
    "stored": STORED,
    "stored and blocking": STORED | {"block_on_overflow": True},
}
RETRIES = {
    "off": {"enabled": False},
    "finite": {"max_elapsed_time": "250ms"},
    "endless": {"max_elapsed_time": 0},
}
MOST_FINITE_ATTEMPTS = 3
_BACKOFF = {"initial_interval": "100ms", "max_interval": "100ms", "randomization_factor": 0}
_BATCH = {"sizer": "items", "min_size": 2, "flush_timeout": "200ms"}
_BY_NAME = {"type": "ottl_condition", "ottl_condition": {"span": [f'span.name == "{WANTED}"']}}
PROCESSORS = {
    "batch": {"send_batch_size": 2, "timeout": "200ms"},
    "filter": {"trace_conditions": [f'span.name == "{NOISE}"']},
    "memory_limiter": {"check_interval": "1s", "limit_mib": 4000},
    "queue_batch": {"queue_size": SMALL, "batch": _BATCH},
    "tail_sampling": {
        "decision_wait": "500ms",
        "num_traces": LARGE,
        "policies": [{"name": "wanted", **_BY_NAME}],
    },
}
NO_MEMORY = {"limit_mib": 1}  # it refuses everything from its first check on
NO_ROOM_FOR_TRACES = {"num_traces": 3}


def exporter(queue="plain", retries="endless", *, size=LARGE, batches=False, timeout=PATIENT):
    sending_queue = {"queue_size": size, "num_consumers": 1, **QUEUES[queue]}
    if batches and queue != "off":
        sending_queue["batch"] = _BATCH
    return {
        "endpoint": "backend.invalid:4000",  # `wire` replaces it
        "timeout": timeout,
        "sending_queue": sending_queue,
        "retry_on_failure": _BACKOFF | RETRIES[retries],
    }


def assemble(stages, exporters, *, protocol="grpc", settings=None, n_early=0):
    """A receiver, these processors and perhaps `forward` in a row, and the exporters.

    The first `n_early` exporters branch off before `forward`. `settings` change processors.
    """
    pipeline = {"receivers": ["otlp"], "processors": []}
    pipelines, processors, names = {"traces": pipeline}, {}, list(exporters)
    for stage in stages:
        if stage == "forward":
            pipeline["exporters"], names = [*names[:n_early], stage], names[n_early:]
            pipeline = pipelines["traces/next"] = {"receivers": [stage], "processors": []}
        else:
            pipeline["processors"].append(stage)
            processors[stage] = PROCESSORS[stage] | (settings or {}).get(stage, {})
    pipeline["exporters"] = names
    server = {"write_timeout": PATIENT} if protocol == "http" else {}
    config = {
        "receivers": {"otlp": {"protocols": {protocol: {"endpoint": "127.0.0.1:0", **server}}}},
        "processors": processors,
        "connectors": {"forward": {}} if "forward" in stages else {},
        "exporters": exporters,
        "service": {"pipelines": pipelines},
    }
    if any("storage" in queue for queue in list_queues(config).values()):
        config["extensions"] = {"file_storage": {}}
        config["service"]["extensions"] = ["file_storage"]
    return copy(config)


def copy(config):
    """No two parts of the copy are the same object."""
    return json.loads(json.dumps(config))


def list_used(config, section):
    pipelines = config["service"]["pipelines"].values()
    return [name for name in config.get(section, ()) if any(name in p[section] for p in pipelines)]


def list_all_queues(config):
    """The settings of each queue in a pipeline, with the defaults that matter here."""
    queues = {name: body.get("sending_queue", {}) for name, body in config["exporters"].items()}
    if "queue_batch" in list_used(config, "processors"):
        queues["queue_batch"] = {"block_on_overflow": True} | config["processors"]["queue_batch"]
    return queues


def list_queues(config):
    return {name: q for name, q in list_all_queues(config).items() if q.get("enabled", True)}


def wire(config, port, backend_ports, directory):
    """The configuration with the ports and the directory of one run."""
    config = copy(config)
    (server,) = config["receivers"]["otlp"]["protocols"].values()
    server["endpoint"] = f"127.0.0.1:{port}"
    for name, backend_port in backend_ports.items():
        address = {"endpoint": f"http://127.0.0.1:{backend_port}", "tls": {"insecure": True}}
        config["exporters"][name] |= address
    if "extensions" in config:
        config["extensions"]["file_storage"]["directory"] = str(directory)
    return config
