"""Notes the jobs that a request sends, for `dev --races`. `races.hooks.queues` runs them.

A message is taken as its library has serialised it, since to do that again could run code of the
program. It names its classes and modules, since a fork of another process may get it.

Sources: Celery 5.2 to 5.7, `app/base.py` and `app/amqp.py`; kombu 5, `messaging.py`; RQ 1.15 to
3.1, `queue.py` and `job.py`; Dramatiq 1.15 to 2.2, `actor.py` and `brokers/`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import ModuleType
from typing import Any, Final

from ..guard import Call, Steps, after, around
from ..objects import (
    get_module_name,
    get_namespace,
    get_qualified_name,
    is_a,
    peek,
    peek_item,
    read_text,
)
from ..races.redis_commands import describe_redis
from ..races.serving.deliveries import Parts, watch_delivery
from ..races.serving.messages import CELERY, DRAMATIQ, RQ
from ..races.serving.recordings import find_recording
from ..races.serving.watching import note_cache_write, note_commands
from .celery import HEADER
from .dramatiq import BROKERS
from .rq import name_task

_DEPTH_MAX: Final = 8  # of the lists and dictionaries in a header


class _Send:
    """A job on its way to the broker. `owner` is Celery's application, RQ's job or a broker."""

    def __init__(self, task: str, owner: object) -> None:
        self.task, self.owner = task, owner
        self.serialised: Any = None


_sending: Final[ContextVar[_Send | None]] = ContextVar("spanproof.sending", default=None)


@contextmanager
def _note_send(task: str, owner: object) -> Iterator[_Send]:
    outer, send = _sending.get(), _Send(task, owner)
    _sending.set(send)
    try:
        yield send
    finally:
        _sending.set(outer)


def watch_celery(module: Any) -> None:
    """An eager task does not come here."""

    @around(module.Celery, "send_task")
    def send(call: Call) -> Steps:
        if find_recording():
            with _note_send(read_text(call.get(1, "name")), call.get(0)):
                yield


def watch_kombu(module: Any) -> None:
    """Celery's events come here too, but have no `correlation_id`."""

    @around(module.Producer, "_publish")
    def publish(call: Call) -> Steps:
        if not (send := _sending.get()) or not peek_item(call.get(6), "correlation_id"):
            return
        if read_text(peek_item(call.get(5), "task")) not in (send.task, ""):  # none in protocol 1
            return
        task = peek_item(peek(send.owner, "_tasks"), send.task)
        parts = {
            "task": send.task,
            "module": get_module_name(type(task)) if task is not None else "",
            "app": (id(send.owner), read_text(peek(send.owner, "main"))),
            "body": _copy(call.get(1)),
            "content_type": read_text(call.get(3)),
            "content_encoding": read_text(call.get(4)),
            "headers": _copy(call.get(5)) or {},
            "properties": _copy(call.get(6)),
            "delivery_info": {
                "priority": _copy(call.get(2)),
                "routing_key": read_text(call.get(7)),
                "exchange": read_text(call.get(10)),
            },
        }
        parts["headers"].pop(HEADER, None)
        yield from watch_delivery(call, CELERY, send.task, peek(task, "run"), lambda: parts)


def watch_rq(module: Any) -> None:
    """A job that has to wait for another does not come here."""
    names = {"_enqueue_job", "_enqueue_rate_limited_job", "schedule_job"}

    @after(module.Job, "to_dict")
    def serialise(job: object, fields: object, _keywords: object) -> None:
        if (send := _sending.get()) and send.owner is job:
            send.serialised = _copy(fields)

    @around(module.Queue, "create_job")
    def create(call: Call) -> Steps:
        if job_id := read_text(call.kwargs.get("job_id")):  # another request can ask for that
            note_commands(peek(call.get(0), "connection"), [])  # to copy Redis without this job
            note_cache_write(f"rq:job:{job_id}")
        yield

    @around(module.Queue, *names.intersection(vars(module.Queue)))
    def enqueue(call: Call) -> Steps:
        is_eager = call.name != "schedule_job" and peek(call.get(0), "_is_async") is False
        if is_eager or not find_recording() or not (task := name_task(job := call.get(1, "job"))):
            return
        with _note_send(task, job) as send:
            yield from watch_delivery(call, RQ, task, _find_function(task), _pack_rq(send))


def _pack_rq(send: _Send) -> Callable[[], Parts | None]:
    def pack() -> Parts | None:
        if send.serialised is None:
            return None
        store = describe_redis(peek(send.owner, "connection"))
        return {
            "id": read_text(peek(send.owner, "_id")),
            "fields": send.serialised,
            "class": _name_definition(type(send.owner)),
            "serializer": _name_definition(peek(send.owner, "serializer")),
            "redis": _copy(store.parameters) if store else None,
        }

    return pack


def _find_function(name: str) -> object:
    """Return it if it is loaded. Its name is that of a module, and then those of attributes."""
    words = name.split(".")
    for n_words in reversed(range(1, len(words))):
        if (found := sys.modules.get(".".join(words[:n_words]))) is not None:
            for word in words[n_words:]:
                found = get_namespace(found).get(word) if is_a(found, type) else peek(found, word)
            return found
    return None


def _name_definition(value: object) -> tuple[str, str, bool]:
    """Return its module, its class unless it is that module, and whether it is an instance."""
    if is_a(value, ModuleType):
        return read_text(peek(value, "__name__")), "", False
    kind: Any = value if is_a(value, type) else type(value)
    return get_module_name(kind), get_qualified_name(kind), kind is not value


def watch_actors(module: Any) -> None:
    """This covers the brokers of other packages. An eager one encodes no message."""

    @around(module.Actor, "send_with_options")
    def send(call: Call) -> Steps:
        return _watch_message(call, peek(call.get(0), "broker"), call.get(0))


def watch_brokers(module: Any) -> None:
    """Pipelines, groups and bare messages pass no actor."""

    def enqueue(call: Call) -> Steps:
        return _watch_message(call, call.get(0), call.get(1, "message"))

    for name in BROKERS.intersection(vars(module)):
        around(getattr(module, name), "enqueue")(enqueue)


def watch_messages(module: Any) -> None:
    @after(module.Message, "encode")
    def encode(message: object, data: object, _keywords: object) -> None:
        if (send := _sending.get()) and send.task == read_text(peek(message, "actor_name")):
            send.serialised = data


def _watch_message(call: Call, broker: object, named: object) -> Steps:
    task, outer = read_text(peek(named, "actor_name")), _sending.get()
    if (outer and outer.task == task) or not find_recording():
        return
    function = peek(peek_item(peek(broker, "actors"), task), "fn")

    def pack() -> Parts | None:
        if send.serialised is None:
            return None
        return {"module": read_text(peek(function, "__module__")), "body": _copy(send.serialised)}

    with _note_send(task, broker) as send:
        yield from watch_delivery(call, DRAMATIQ, task, function, pack)


def _copy(value: Any, depth: int = 0) -> Any:
    """Return it with only the built-in types of JSON, and bytes. Anything else becomes None."""
    if value is None or type(value) is bool:
        return value
    if is_a(value, str):
        return read_text(value)
    for kind in (bytes, int, float):
        if is_a(value, kind):
            return kind.__getnewargs__(value)[0]
    if depth < _DEPTH_MAX and is_a(value, dict):
        return {read_text(key): _copy(own, depth + 1) for key, own in [*dict.items(value)]}
    for sequence in (list, tuple):
        if depth < _DEPTH_MAX and is_a(value, sequence):
            return [_copy(item, depth + 1) for item in sequence.__iter__(value)]
    return None
