"""Redis: one server that does one thing at a time; replicas that follow it when they can."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final
from urllib.parse import urlsplit

import redis

from spanproof.errors import UsageError
from spanproof.runtime.stores.connection import TABLE, Calls, LostError, RefusedError, Step

_URL: Final = "redis://127.0.0.1:6379/0"
_TIMEOUT_S: Final = 10
_CAS: Final = (
    "if redis.call('GET', KEYS[1]) == ARGV[1] then "
    "redis.call('SET', KEYS[1], ARGV[2]) return 1 end return 0"
)


class Redis:
    """`url`: where it listens; `replica`: where reads go, if elsewhere."""

    system = "redis"

    def __init__(self, url: str, replica: str) -> None:
        self._url, self._replica = url or _URL, replica
        self._ids: list[int] = []

    def prepare(self) -> None:
        try:
            self._remove()
        except (redis.RedisError, ValueError) as error:
            hint = (
                "pass --url redis://HOST:PORT/DATABASE; examples/stores has a script that starts "
                "a server"
            )
            raise UsageError(f"Redis: {error}", hint) from None

    def _remove(self) -> None:
        with _driver(self._url) as driver:
            for key in driver.scan_iter(f"{TABLE}:*"):
                driver.delete(key)

    def connect(self, calls: Calls) -> Client:
        driver = _driver(self._url)
        self._ids.append(driver.client_id())
        return Client(driver, _driver(self._replica) if self._replica else driver, calls)

    def fault(self, _name: str, number: int, /) -> None:
        """kill: ends the server's side of a connection."""
        if self._ids:
            with _driver(self._url) as driver:
                driver.client_kill_filter(_id=str(self._ids[number % len(self._ids)]))

    def close(self) -> None:
        self._remove()


def _driver(url: str) -> Any:
    """One connection that is never made anew by itself: a command is sent once."""
    if urlsplit(url).scheme not in {"redis", "rediss", "unix"}:
        raise ValueError(f"{url} is not the URL of a Redis server")
    return redis.Redis.from_url(
        url,
        single_connection_client=True,
        socket_timeout=_TIMEOUT_S,
        retry=None,
        decode_responses=True,
    )


class Client:
    """One connection, and another one to the replica that is read from, if there is one."""

    def __init__(self, driver: Any, reader: Any, calls: Calls) -> None:
        self._driver, self._reader, self._calls = driver, reader, calls
        self.usable = True

    def read(self, key: str) -> int | None:
        held = self._ask(self._reader, "GET", _name(key))
        return None if held is None else int(held)

    def write(self, key: str, value: int) -> None:
        self._ask(self._driver, "SET", _name(key), value)

    def cas(self, key: str, expected: int, new: int) -> bool:
        return bool(self._ask(self._driver, "EVAL", _CAS, 1, _name(key), expected, new))

    def transact(self, steps: Sequence[Step], _isolation: str, /) -> list[Any]:
        """MULTI … EXEC: sent at once, done as one."""
        commands = [
            ("LRANGE", _name(step.key), 0, -1)
            if step.f == "list"
            else ("RPUSH", _name(step.key), step.value)
            for step in steps
        ]
        text = "; ".join(" ".join(map(str, command)) for command in commands)
        with self._calls.call("MULTI", text):
            answers = self._tried(self._at_once, commands)
        return [
            [int(element) for element in answer] if step.f == "list" else step.value
            for step, answer in zip(steps, answers, strict=True)
        ]

    def _at_once(self, commands: Sequence[tuple[Any, ...]]) -> list[Any]:
        pipeline = self._driver.pipeline(transaction=True)
        for command in commands:
            pipeline.execute_command(*command)
        answers: list[Any] = pipeline.execute()
        return answers

    def _ask(self, driver: Any, *command: Any) -> Any:
        with self._calls.call(command[0], " ".join(map(str, command))):
            return self._tried(driver.execute_command, *command)

    def _tried(self, call: Any, *values: Any) -> Any:
        try:
            return call(*values)
        except (redis.ConnectionError, redis.TimeoutError) as error:
            self.usable = False
            raise LostError(str(error)) from error
        except redis.RedisError as error:
            raise RefusedError(str(error)) from error

    def close(self) -> None:
        for driver in (self._driver, self._reader):
            driver.close()


def _name(key: str) -> str:
    return f"{TABLE}:{key}"
