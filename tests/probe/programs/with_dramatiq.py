"""Sends the messages of one scene, and runs a worker until each has been acknowledged."""

import logging
import sys
import threading

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware import AsyncIO, CurrentMessage, Retries, TimeLimitExceeded

IS_ADVISED = sys.argv[2] == "advised"
logging.disable()
store = redis.Redis(unix_socket_path=sys.argv[1], db=6)
settled = threading.Semaphore(0)


class Count(dramatiq.Middleware):
    def after_ack(self, _broker, message):
        if not message.queue_name.endswith(".DQ"):
            settled.release()

    after_nack = after_ack


middleware = [AsyncIO(), CurrentMessage(), Retries(min_backoff=1, max_backoff=1), Count()]
dramatiq.set_broker(broker := RedisBroker(client=store, middleware=middleware))


@dramatiq.actor
def mail(_address):
    assert {*CurrentMessage.get_current_message().options} == {"redis_message_id"}
    store.incr("mails")


@dramatiq.actor
async def mail_later():
    store.incr("mails")


@dramatiq.actor
def poll():
    if (n := store.incr("polls")) < 7:
        raise dramatiq.Retry if n % 2 else dramatiq.RateLimitExceeded("busy")


@dramatiq.actor(max_retries=2 if IS_ADVISED else 5)
def crash():
    raise TimeLimitExceeded


@dramatiq.actor(max_retries=5, throws=(KeyError,) * IS_ADVISED)
def refuse():
    raise KeyError("address")


@dramatiq.actor
def loop():
    for n in range(12):
        store.get(f"user:{n}")


@dramatiq.actor(queue_name="slow")
def stall():
    """Meanwhile, another broker gives up on each worker whose heartbeat is older than its limit."""
    if store.incr("mails") == 1:
        limit = 10**6 if IS_ADVISED else -(10**6)
        other = RedisBroker(client=store, middleware=[], heartbeat_timeout=limit, maintenance_chance=10**6)
        other.do_qsize("slow")


def healthy():
    for n in range(6):
        mail.send(f"secret {n}")
    mail_later.send_with_options(delay=1)
    poll.send()
    return 14


def faulty():
    for actor in (crash, refuse, loop, stall):
        actor.send()
    return 6 if IS_ADVISED else 15


store.flushdb()
n_runs = healthy() if sys.argv[2] == "healthy" else faulty()
worker = dramatiq.Worker(broker, worker_threads=2, worker_timeout=20)
worker.start()
for _ in range(n_runs):
    settled.acquire()
worker.stop()
print(int(store.get("mails")), "mails")
