"""Enqueues the jobs of one scene, and runs a forking worker until the queue is empty."""

import sys

import redis
import rq

store = redis.Redis(unix_socket_path=sys.argv[1], db=5)
queue = rq.Queue(connection=store)


def mail(_address):
    assert rq.get_current_job().meta == {}
    return store.incr("mails")


def poll():
    return rq.Retry(max=9) if store.incr("polls") < 7 else None


def crash():
    raise KeyError("address")


def loop():
    return [store.get(f"user:{n}") for n in range(12)]


class Worker(rq.Worker):
    def subscribe(self):
        """With redis-py 8.2, the thread that listens for commands can take a minute to stop."""


def work():
    Worker([queue], connection=store).work(burst=True, logging_level="CRITICAL")


def healthy():
    jobs = [queue.enqueue("with_rq.mail", f"secret {n}") for n in range(6)]
    queue.enqueue("with_rq.mail", "secret", depends_on=jobs[0])
    queue.enqueue_many([queue.prepare_data("with_rq.mail", ["secret"])] * 2)
    if hasattr(rq, "Repeat"):
        queue.enqueue("with_rq.mail", "secret", repeat=rq.Repeat(times=2))
        queue.enqueue("with_rq.poll")
    for _ in range(2):
        queue.enqueue("with_rq.mail", "secret", job_id="daily")
        work()


def faulty(n_retries=5, **options):
    queue.enqueue("with_rq.crash", retry=rq.Retry(max=n_retries))
    queue.enqueue("with_rq.loop")
    for _ in range(2):
        try:
            queue.enqueue("with_rq.mail", "secret", job_id="once", **options)
        except rq.exceptions.DuplicateJobError:
            break
    work()


def advised():
    faulty(2, unique=True)


if __name__ == "__main__":
    store.flushdb()
    globals()[sys.argv[2]]()
    print(int(store.get("mails")), "mails")
