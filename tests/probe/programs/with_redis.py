"""redis-py, and Celery with Redis as its broker."""

import asyncio
import sys

import redis
import redis.asyncio
from celery import Celery
from celery.contrib.testing.worker import start_worker

client = redis.Redis(unix_socket_path=sys.argv[1])
app = Celery(broker=f"redis+socket://{sys.argv[1]}")
app.conf.broker_transport_options = {"polling_interval": 0.01}


@app.task(name="report")
def report(fails):
    client.rpush("done", "secret")  # calls: 2 × RPUSH
    assert "spanproof" not in repr(vars(report.request))
    if fails:
        raise KeyError(1)


async def read():
    other = redis.asyncio.Redis(unix_socket_path=sys.argv[1], db=3)
    assert not await other.get("user:17:name")  # calls: GET
    await other.pipeline().get("a").get("b").execute()  # calls: PIPELINE batch
    await other.connection_pool.disconnect()


client.flushall()  # calls: FLUSHALL
client.set("user:17:name", "secret")  # calls: SET
client.pipeline().get("a").get("b").execute()  # calls: PIPELINE batch
asyncio.run(read())
for fails in (False, True):
    report.delay(fails)  # calls: 2 × send report
with start_worker(app, perform_ping_check=False, shutdown_timeout=60):  # calls: PING
    for _ in range(2):
        client.blpop("done", 60)  # calls: 2 × BLPOP
