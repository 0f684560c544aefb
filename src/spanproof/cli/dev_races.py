"""Starts and ends the replays of `dev --races`. What needs Linux is imported only there."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

from spanproof.cli.command_runs import format_warning
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.cli.dev_console import Console
    from spanproof.probe.races.model import NotReplayedError
    from spanproof.serve.dev.races.coordinating import Coordinator
    from spanproof.serve.dev.races.storing import Store
    from spanproof.serve.dev.spool import Spool


class Racing:
    """The replays of one `dev`. Where none can be made, it says why, and `dev` goes on."""

    def __init__(self) -> None:
        self._obstacle = _find_obstacle()
        self._coordinator: Coordinator | None = None

    def start(
        self,
        folder: Path,
        store: Store,
        spool: Spool,
        console: Console,
        is_silent: Callable[[], bool],
        until_end: ExitStack,
        *,
        lists_requests: bool,
    ) -> dict[str, str]:
        """Return the variables for the command."""
        from spanproof.serve.dev.races.storing import Obstacles

        self._obstacles = Obstacles(store, Path.cwd().name, console.warn, is_silent)
        if self._obstacle:
            self._obstacles.add(self._obstacle)
            return {}
        from spanproof.cli.dev_progress import ProgressLines
        from spanproof.serve.dev.races.coordinating import Coordinator

        self._lines = ProgressLines(console.write, lists_requests=lists_requests)
        helpers = store, spool.find_last_edit, console.warn, self._lines.show, self._obstacles
        # The forks remove their copies while the report is made.
        coordinator = Coordinator(folder, *helpers)
        until_end.callback(_name_leftovers, coordinator)
        self._coordinator = until_end.enter_context(coordinator)
        return {"SPANPROOF_RACES": coordinator.address}

    def wait(self) -> None:
        if self._coordinator:
            self._lines.wait(self._coordinator)

    def stop(self) -> None:
        if self._coordinator:
            self._coordinator.stop()
        self._obstacles.stop()

    def store_totals(self, *, is_node: bool) -> None:
        self._obstacles.flush()
        if self._coordinator:
            self._coordinator.store_totals(Path.cwd().name, is_node=is_node)


def _name_leftovers(coordinator: Coordinator) -> None:
    for sentence in coordinator.shelf.list_copies():
        complain(f"spanproof: {format_warning(sentence)}")


def _find_obstacle() -> NotReplayedError | None:
    """Return one that the command would inherit from us. Its probe tries its own Python."""
    from spanproof.probe.races.obstacles import OF_SYSTEM, check_platform

    if obstacle := check_platform():
        return obstacle
    from spanproof.probe.races.sandbox.trial import try_sandbox

    obstacle = try_sandbox()
    return obstacle if obstacle and obstacle.kind == OF_SYSTEM else None
