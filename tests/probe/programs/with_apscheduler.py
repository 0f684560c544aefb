"""Some processes each start a scheduler, whose jobs are all due at one time."""

import asyncio
import logging
import multiprocessing
import os
import sys
from datetime import datetime, timezone

import redis
from apscheduler import events
from apscheduler.executors.pool import ProcessPoolExecutor
from apscheduler.schedulers.asyncio import AsyncIOScheduler

logging.disable()
store = redis.Redis(unix_socket_path=sys.argv[1], db=7)
NOW = datetime.now(timezone.utc)  # noqa: UP017 - Python 3.9


def mail(address):
    store.rpush("mails", address)


async def mail_once():
    if store.set("digest", 1, nx=True, ex=600):
        mail("secret")


def read_prices():
    return store.get("prices")


def crash():
    raise KeyError("address")


def loop():
    return [store.get(f"user:{n}") for n in range(12)]


async def schedule(scene):
    scheduler = AsyncIOScheduler(timezone="UTC", executors={"processes": ProcessPoolExecutor(1)})
    options = {"next_run_time": NOW, "misfire_grace_time": None}
    if scene == "healthy":
        scheduler.add_job(mail_once, "interval", hours=1, **options)
        scheduler.add_job(read_prices, executor="processes", **options)
        scheduler.add_job(mail, args=[f"secret {os.getpid()}"], **options)
    else:
        scheduler.add_job(mail, "cron", year=2999, args=["secret"], **options)
        scheduler.add_job(crash, "interval", hours=1, **options)
        scheduler.add_job(loop, "interval", hours=1, **options)
    ended, post = asyncio.Semaphore(0), asyncio.get_running_loop().call_soon_threadsafe
    scheduler.add_listener(lambda _: post(ended.release), events.EVENT_JOB_EXECUTED | events.EVENT_JOB_ERROR)
    scheduler.start()
    for _ in range(3):
        await ended.acquire()
    scheduler.remove_executor("processes")


if __name__ == "__main__":
    store.flushdb()
    fork, n = multiprocessing.get_context("fork").Process, 1 if sys.argv[2] == "advised" else 2
    workers = [fork(target=lambda: asyncio.run(schedule(sys.argv[2]))) for _ in range(n)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    print(store.llen("mails"), "mails")
