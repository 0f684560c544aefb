"""Counters in Redis whose key is not the first argument of the step that writes it."""

import os

import pytest
import redis
import redis.asyncio
from common import race

from spanproof.probe.races import searching
from spanproof.testing import assert_no_race

searching._TICK_SECONDS = 0  # no key has a time
SERVER = {"host": "127.0.0.1", "port": int(os.environ["REDIS"])}
client = redis.Redis(**SERVER)
store = client.register_script("return redis.call('SET', KEYS[2], ARGV[1])")
WRITES = {
    "pipeline": lambda n: client.pipeline().sadd("dirty", 1).set("count:1", n).execute(),
    "beside a session": lambda n: client.mset({"session:1": 1, "count:1": n}),
    "script": lambda n: store(["other", "count:1"], [n]),
    "undeclared": lambda n: client.eval("redis.call('SET', 'count:1', ARGV[1])", 0, n),
}


@pytest.mark.parametrize("how", WRITES)
def test_a_lost_update(how):
    kind = "interleaved writes" if how == "undeclared" else "lost update"  # no step names its key
    race(lambda: WRITES[how](int(client.get("count:1") or 0) + 1), kind=kind)


def test_with_asyncio():
    async def count():
        async with redis.asyncio.Redis(**SERVER) as own:
            _other, n = await own.mget("other", "count:1")
            await own.pipeline(transaction=False).get("a").set("count:1", int(n or 0) + 1).execute()

    race(count, kind="lost update")


def test_one_script_is_atomic():
    script = "redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)"
    assert_no_race(lambda: [client.get("count:1"), client.eval(script, 1, "count:1")])


def test_a_transaction_that_watches_its_key_is_repeated():
    def count(batch):
        n = int(batch.get("count:1") or 0)
        batch.multi()
        batch.sadd("dirty", 1).set("count:1", n + 1)

    assert_no_race(lambda: client.transaction(count, "count:1"))
