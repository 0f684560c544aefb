"""Reports a Python child of `subprocess` that will have no probe. The child itself is left alone.

`serve/dev/unprobed.py` looks for those that are started in other ways.
Source: `Popen._execute_child` in Lib/subprocess.py, whose first parameters are alike since 3.9.
"""

from __future__ import annotations

import os

from . import spool
from .import_hooks import hide_frame

TYPE_CHECKING = False  # importing `typing` would slow down the start of every process
if TYPE_CHECKING:
    from collections.abc import Mapping
    from types import ModuleType
    from typing import Any

_STARTUP = os.path.join("probe", "startup")
_COMMAND, _FOLDER, _ENVIRONMENT, _SHELL = 0, 5, 6, 9  # positions among those parameters


def watch_children(subprocess: ModuleType) -> None:
    original = subprocess.Popen._execute_child

    def _execute_child(self: object, *args: Any, **kwargs: Any) -> Any:
        try:
            result = original(self, *args, **kwargs)
        except BaseException as error:
            hide_frame(error)
            raise
        try:
            _note_child(args[_COMMAND], args[_FOLDER], args[_ENVIRONMENT], is_shell=args[_SHELL])
        except Exception as error:  # noqa: BLE001 - the program runs in any case
            spool.report_failure("subprocess", error)
        return result

    subprocess.Popen._execute_child = _execute_child


def starts_probe(environment: Mapping[str, str]) -> bool:
    """Return whether a Python with these variables has the probe, unless an option forbids it."""
    folders = environment.get("PYTHONPATH", "").split(os.pathsep)
    return "SPANPROOF_SPOOL" in environment and any(one.endswith(_STARTUP) for one in folders)


def _note_child(command: object, folder: object, given: Any, *, is_shell: bool) -> None:
    given = os.environ if given is None else given
    if type(given) not in (dict, type(os.environ), type(getattr(os, "environb", None))):
        return  # reading it would run the program's code
    environment = {_read_text(name): _read_text(value) for name, value in given.items()}
    is_list = isinstance(command, (list, tuple))
    words = [*map(_read_text, command if is_list else [command])]  # type: ignore[call-overload] # it is a list
    if is_shell:
        words = ["sh", "-c", *words]
    if words and (not starts_probe(environment) or "python" in " ".join(words).lower()):
        from .lost_children import describe_lost

        for sentence in describe_lost(words, environment, _read_text(folder) or os.curdir):
            spool.notify("unseen", sentence)


def _read_text(value: Any) -> str:
    """Only a path of the standard library is asked for its text."""
    is_plain = isinstance(value, (str, bytes)) or type(value).__module__.startswith("pathlib")
    return os.fsdecode(value) if is_plain else ""
