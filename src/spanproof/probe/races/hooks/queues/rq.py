"""RQ's jobs. Source: RQ 1.15 to 3.1, `job.py`, `queue.py` and the worker's `perform_job`.

RQ keeps each job in Redis. Here, the one that a worker is given stays in its memory, and those that
a run sends pass between the workers in files. So only older jobs need a copy of Redis.
"""

from __future__ import annotations

import os
import pickle
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from functools import reduce
from importlib import import_module
from typing import Any, Final, NoReturn

from ....hooks.rq import name_task
from ....objects import read_text
from ...copies.local_caches import PREFIX, Content
from ...gate import Gate, replace
from ...model import Answer
from ...redis_commands import Command
from ..caches import run_commands
from .running import DONE, RETRIED, Replay, read_failure, refuse_unknown

Fields = dict[str, Any]  # of a job

_given: Final[dict[str, Fields]] = {}  # by id


class _UnknownRedis:
    """In place of a cluster, or of a stand-in such as fakeredis."""

    def __getattr__(self, _name: str) -> NoReturn:
        Replay.gate.refuse(
            "uses the Redis of its queue, which cannot be copied",
            "give the queue a single Redis server for development",
        )


def run(parts: dict[str, Any]) -> Answer:
    connection = _connect(parts["redis"], parts["id"])
    _given[parts["id"]] = {**parts["fields"], "status": "started"}
    try:
        serializer = _load(*parts["serializer"])
        job = _load(*parts["class"]).fetch(
            parts["id"], connection=connection, serializer=serializer
        )
    except (ImportError, AttributeError):
        refuse_unknown()
    with _make_current(connection):
        try:
            _check_function(job)
            result = job.perform()
            if isinstance(result, sys.modules["rq"].Retry):
                return RETRIED
            if job.success_callback:
                job.success_callback(job, connection, result)
        except Exception as error:  # noqa: BLE001 - it is the job's answer
            with suppress(Exception):  # a worker only logs it
                if job.failure_callback:
                    job.failure_callback(job, connection, *sys.exc_info())
            return read_failure(error)
    return DONE


def _connect(parameters: dict[str, Any] | None, job_id: str) -> Any:
    """A job may use this client as a cache, which then is a copy. It connects only if so."""
    client: Any = import_module("redis").Redis(**parameters) if parameters else _UnknownRedis()

    def persist(key: object) -> Any:  # before version 3, `perform` calls it for the job's own key
        return read_text(key).endswith(job_id) or client.execute_command("PERSIST", key)

    client.persist = persist
    return client


def _load(module: str, name: str, is_instance: bool) -> Any:
    found: Any = reduce(getattr, filter(None, name.split(".")), import_module(module))
    return found() if is_instance else found


def _check_function(job: Any) -> None:
    """An application may send a job by its name, to a worker that has other code."""
    _ = job.func_name  # an error in its arguments is the job's own
    try:
        _ = job.func
    except (ImportError, AttributeError, ValueError):
        refuse_unknown()


@contextmanager
def _make_current(connection: Any) -> Iterator[None]:
    """Before version 2, a `Queue` without a connection takes that of the worker."""
    stack = getattr(sys.modules["rq.connections"], "_connection_stack", None)
    if stack is not None:
        stack.push(connection)
    try:
        yield
    finally:
        if stack is not None:
            stack.pop()


def _name_key(job_id: str) -> str:
    return f"rq:job:{job_id}"


def _name_file(job_id: str) -> str:
    return f"{Replay.gate.scratch}/{PREFIX}-job{hash(job_id)}"


def _find(job_id: str) -> Fields | None:
    """Return the job if this worker was given it, or either has sent it."""
    if job_id in _given:
        return _given[job_id]
    with suppress(FileNotFoundError):
        [data] = Content.read(_name_file(job_id)).values.values()
        return pickle.loads(data)  # noqa: S301 - `_store` has written it
    return None


def _store(job_id: str, fields: Fields) -> None:
    if job_id in _given:
        _given[job_id] = fields
    else:
        Content({_name_key(job_id): pickle.dumps(fields)}, {}, {}).write(_name_file(job_id))


def _run_step(verb: str, job_id: str | None, *, is_read: bool) -> AbstractContextManager[None]:
    """The other worker cannot ask for a job that has no id yet, and has its own given one."""
    if job_id is None or job_id in _given:
        return nullcontext()
    command = Command((_name_key(job_id),), is_read, is_confined=True)
    return run_commands(Replay.gate, verb, [command])


def _look_up(job_id: str) -> Fields | None:
    with _run_step("FETCH", job_id, is_read=True):
        return _find(job_id)


def _hook_jobs(module: Any, gate: Gate) -> None:
    gate.before_run.append(_given.clear)

    def in_memory(*names: str) -> Callable[[Callable[..., Any]], None]:
        def install(own: Callable[..., Any]) -> None:
            @replace(module.Job, *names)
            def choose(original: Callable[..., Any], job: Any, *args: Any, **kwargs: Any) -> Any:
                return (own if _find(job.id) else original)(job, *args, **kwargs)

        return install

    @in_memory("set_status")
    def set_status(job: Any, status: Any, *_: object, **__: object) -> None:
        job._status = status
        _store(job.id, {**(_find(job.id) or {}), "status": status})

    in_memory("save", "save_meta")(lambda job, *_, **__: _store(job.id, job.to_dict()))
    in_memory("get_status", "_fetch_status")(lambda job, *_, **__: job._status)
    in_memory("get_meta")(lambda job, *_, **__: job.meta)
    in_memory("heartbeat", "latest_result", "return_value")(lambda *_, **__: None)

    @replace(module.Job, "delete")
    def delete(original: Callable[..., Any], job: Any, *args: Any, **kwargs: Any) -> None:
        original(job, *args, **kwargs)
        with suppress(FileNotFoundError):
            os.unlink(_name_file(job.id))

    _hook_look_ups(module.Job)


def _hook_look_ups(kind: Any) -> None:
    find_older, fetch_older = kind.exists.__func__, kind.fetch_many.__func__

    @replace(kind, "refresh")
    def refresh(original: Callable[..., Any], job: Any) -> None:
        if not (fields := _look_up(job.id)):
            return original(job)
        return job.restore({k.encode(): _encode(v) for k, v in fields.items() if v is not None})

    def exists(own: Any, job_id: str, *args: Any, **kwargs: Any) -> bool:
        return bool(_look_up(job_id)) or find_older(own, job_id, *args, **kwargs)

    def fetch_many(own: Any, job_ids: Iterable[str], *args: Any, **kwargs: Any) -> list[Any]:
        return [
            own.fetch(job_id, *args, **kwargs)
            if _look_up(job_id)
            else fetch_older(own, [job_id], *args, **kwargs)[0]
            for job_id in job_ids
        ]

    kind.exists, kind.fetch_many = classmethod(exists), classmethod(fetch_many)


def _encode(value: object) -> bytes:
    """As Redis returns it."""
    return value if isinstance(value, bytes) else (read_text(value) or str(value)).encode()


def _hook_queues(module: Any, gate: Gate) -> None:
    """With `is_async=False`, a job runs as a part of the request."""

    def count(queue: Any, job: Any, status: str, *, is_unique: bool = False) -> Any:
        is_old = is_unique and queue.connection.exists(job.key)
        with _run_step("ENQUEUE", job._id, is_read=False):
            if is_unique and (is_old or _find(job.id)):
                duplicate = sys.modules["rq.exceptions"].DuplicateJobError
                raise duplicate(f"Job with ID '{job.id}' already exists")
            job.origin, job._status = queue.name, module.JobStatus(status)
            _store(job.id, job.to_dict())
        gate.effects.append(f"task {name_task(job) or job.func_name}")
        return job

    @replace(module.Queue, "enqueue_job", "_enqueue_job")
    def enqueue(original: Callable[..., Any], queue: Any, job: Any, *args: Any, **kw: Any) -> Any:
        if not queue._is_async:
            return original(queue, job, *args, **kw)
        return count(queue, job, "queued", is_unique=kw.get("unique", False))

    @replace(module.Queue, "schedule_job")
    def schedule(_original: object, queue: Any, job: Any, *_: object, **kw: Any) -> Any:
        return count(queue, job, "scheduled", is_unique=kw.get("unique", False))

    @replace(module.Queue, "enqueue_many")
    def enqueue_many(original: Any, queue: Any, job_datas: Any, *args: Any, **kw: Any) -> Any:
        if not queue._is_async:
            return original(queue, job_datas, *args, **kw)
        jobs = (
            queue.create_job(one.func, one.args, one.kwargs, job_id=one.job_id, meta=one.meta)
            for one in job_datas
        )
        return [count(queue, job, "queued") for job in jobs]


HOOKS: Final = {"rq.job": _hook_jobs, "rq.queue": _hook_queues}
