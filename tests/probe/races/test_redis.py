"""What Redis says of its commands, and the races through pipelines, MSET and scripts."""

import sys

import pytest
import redis

from spanproof.probe.races.redis_commands import Command, ask, describe_command, describe_redis

pytestmark = pytest.mark.integration

COMMANDS = {
    ("GET", "a"): Command(("a",), True, True),
    ("ZREVRANK", b"a", "m"): Command((b"a",), True, True),
    ("XINFO STREAM", "a"): Command(("a",), True, True),
    ("XREAD", "COUNT", 1, "STREAMS", "a:1", "b:1", "0-0", "0-0"): Command(("a:1", "b:1"), True),
    ("PING",): Command((), True),
    ("KEYS", "*"): Command((), True),
    ("mset", "a", 1, "b", 2): Command(("a", "b"), False, True),
    ("RENAME", "a", "b"): Command(("a", "b"), False, True),
    ("BLPOP", "a", "b", 1): Command(("a", "b"), False, True),
    ("XGROUP CREATE", "a", "g", "$"): Command(("a",), False, True),
    ("EVAL", "return 1", 2, "a:1", 7, "c"): Command(("a:1", 7), False),
    ("EVALSHA", "0" * 40, 0, "a"): Command((), False),
    ("PUBLISH", "a", "b"): Command((), False),
    ("FLUSHDB",): Command((), False),
    ("OF.MODULE", "a", "b"): Command(("a", "b"), False),
}


@pytest.fixture(autouse=True)
def forget_answers():
    ask.cache_clear()


def test_redis_names_the_keys_and_the_writes(broker):
    store = describe_redis(broker)
    assert {words: describe_command(store, words) for words in COMMANDS} == COMMANDS


def test_it_is_asked_once_for_each_form_and_not_through_the_client(broker, monkeypatch):
    with monkeypatch.context() as patch:
        patch.delattr(redis.Redis, "execute_command")
        patch.delattr(redis.ConnectionPool, "get_connection")
        for key in ("a:1", "a:2"):
            assert describe_command(describe_redis(broker), ("EVAL", "", 1, key)).keys == (key,)
    counts = broker.info("commandstats")
    assert sum(one["calls"] for name, one in counts.items() if "command" in name) == 2


def test_without_an_answer_every_argument_may_be_written(broker):
    broker.execute_command("ACL SETUSER default -command")
    assert describe_command(describe_redis(broker), ("GET", "a")) == Command(("a",), False)


def test_a_stand_in_is_no_store_but_a_subclass_is():
    def describe(**members):
        kind = type("Own", (redis.Connection,), members)
        pool = redis.ConnectionPool(kind, host="127.0.0.1", port=1)
        return describe_redis(redis.Redis(connection_pool=pool))

    assert describe().parameters["port"] == 1
    assert describe(_connect=None) is None


@pytest.mark.parametrize(
    "cases", ["pipeline", pytest.param("not pipeline", marks=pytest.mark.extended)]
)
def test_in_a_suite(run_suite, broker, monkeypatch, cases):
    monkeypatch.setenv("REDIS", str(broker.get_connection_kwargs()["port"]))
    run_suite("with_redis.py", "sqlite", "-k", cases)


@pytest.mark.extended
@pytest.mark.parametrize("right", ["+command", "-command"])
def test_under_dev(dev, broker, right):
    broker.execute_command("ACL SETUSER default", right)
    broker.set("stock:1", 1)
    command = sys.executable, "-m", "flask", "--app", "served_keys", "run", "--port"
    with dev(*command, REDIS=str(broker.get_connection_kwargs()["port"])) as session:
        assert [session.send(path) for path in ("/count", "/take", "/add")] == [200] * 3
        assert session.send("/rank", "GET") == 200
        found = session.end()
    assert {*found} == {("wrong_rows", "POST /count"), ("guard_passed_twice", "POST /take")}
    assert "or move the check into the script" in session.out
    assert "not raced" not in session.out + session.check["reason"]
