"""A look that catches a thread between two polls does not forget what the thread waits for."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

import pytest

from spanproof.emit import Recorder
from spanproof.runtime.standstill import frames, onlooker
from spanproof.runtime.standstill.parties import Party
from spanproof.vocabulary import standstill as names

LOOPS = {  # `sleep` and `work` are where looks find the program
    "condition": "while not work():\n    sleep()",
    "body": "while True:\n    sleep()\n    if work():\n        break",
    "helpers": "pause = lambda: sleep()\nask = lambda: work()\nwhile not ask():\n    pause()",
    "exception": """
while True:
    try:
        sleep()
        1 / 0
    except ZeroDivisionError:
        if work():
            break
""",
}


class Stage:
    """Runs a program in this thread, with a clock that only looks advance."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, is_recorded: bool) -> None:
        self._now_s, self._n_steps, self._is_recorded = 0.0, 0, is_recorded
        monkeypatch.setattr(onlooker, "monotonic", lambda: self._now_s)
        monkeypatch.setattr(onlooker, "thread_time", float)
        monkeypatch.setattr(onlooker, "parties", self._list_parties)
        monkeypatch.setattr(Party, "progress", property(lambda _party: self._n_steps))
        self._tracer = Recorder(environment={}).get_tracer("a")
        self._onlooker = onlooker.Onlooker(self._tracer, 1.0)

    def _list_parties(self, _frame: FrameType | None = None) -> list[Party]:
        stack = frames.of_thread(sys._getframe())
        own = [frame for frame in stack if frame.f_code.co_filename == "/app/poll.py"]
        return [Party(name="poller", stack=own, proc=None)]

    def look(self, n_times: int) -> None:
        for _ in range(n_times):
            self._now_s += 0.25
            self._n_steps += self._is_recorded
            self._onlooker.look(0)

    def run(self, source: str, **functions: Callable[..., Any]) -> None:
        exec(compile(source, "/app/poll.py", "exec"), functions)

    def interrupt(self) -> None:
        self._onlooker.interrupt(0, "SIGINT", None)

    def interrupt_at_work(self, source: str, n_looks: int) -> None:
        def work() -> bool:
            if self._now_s:  # it has slept
                self.look(n_looks)
                self.interrupt()
            return bool(self._now_s)

        self.run(source, sleep=lambda: self.look(8), work=work)

    @property
    def doing(self) -> Any:
        (span,) = self._tracer.store.still_open()
        assert span.attributes[names.INTERRUPTED] == "SIGINT"
        return span.detailed().events[0].attributes[names.DOING]


@pytest.fixture(params=[True, False], ids=["recorded", "unrecorded"])
def stage(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Stage:
    return Stage(monkeypatch, is_recorded=request.param)


@pytest.mark.integration
@pytest.mark.parametrize("n_looks", [0, 2])
@pytest.mark.parametrize("name", LOOPS)
def test_ctrl_c_between_two_polls_keeps_the_wait(stage: Stage, name: str, n_looks: int) -> None:
    stage.interrupt_at_work(LOOPS[name], n_looks)
    assert stage.doing == names.Doing.SLEEP.value


@pytest.mark.parametrize(
    ("source", "n_looks"),
    [("sleep()\nwork()", 0), ("for _ in 'ab':\n    sleep()\nwork()", 0), (LOOPS["body"], 4)],
    ids=["no loop", "after the loop", "works for a limit"],
)
def test_a_wait_that_is_over_is_not_kept(stage: Stage, source: str, n_looks: int) -> None:
    stage.interrupt_at_work(source, n_looks)
    assert stage.doing in (names.Doing.MOVES.value, names.Doing.RUNS.value)


def test_a_look_on_the_way_into_the_handler_keeps_the_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage(monkeypatch, is_recorded=False)

    def recv(handler: Callable[[], None]) -> None:
        stage.look(8)
        handler()
        stage.interrupt()

    stage.run("recv(lambda: look(1))", recv=recv, look=stage.look)
    assert stage.doing == names.Doing.SOCKET.value
