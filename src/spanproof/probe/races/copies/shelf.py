"""What the forks of one `dev` hand on to each other, in its private folder.

To make a database with 150 tables takes longer than to race a pair on it. So a supervisor that is
done *offers* its copy in a file, and stays for a while. The next one takes it by removing that
file, which only one can do. Otherwise the first removes the file itself, and drops the copy. So a
copy always has one living owner. Until it is dropped, each also has a file that ends in `.copy`,
so that `dev` can name those that stay.

`dev` locks the folder for as long as it has jobs to give. The lock ends even if `dev` is killed.
"""

from __future__ import annotations

import fcntl
import os
import pickle
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from hashlib import sha256
from typing import Any, Final, TypeVar

from ..model import NotReplayedError
from ..processes import read_file, read_seconds, wait_for_input, write_file

_OFFER_SECONDS: Final = 60  # a user pauses between two clicks
_TICK_SECONDS: Final = 0.05
_NOTES_MAX: Final = 20

Value = TypeVar("Value")


class Shelf:
    """A `key` is any value whose `repr` says what fits."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._offers: dict[str, Callable[[], None]] = {}  # by file: what drops the copy

    def remember(self, key: object, make: Callable[[], Value]) -> Value:
        """Return what any fork has made for this key."""
        path = f"{self._folder}/{_digest(key)}.note"
        with suppress(OSError):
            return _read(path)
        value = make()
        with suppress(OSError):  # only time is lost
            notes = [name for name in os.listdir(self._folder) if name.endswith(".note")]
            for name in notes if len(notes) >= _NOTES_MAX else ():
                os.unlink(f"{self._folder}/{name}")
            _write(path, value)
        return value

    def offer(self, key: object, description: object, drop: Callable[[], None]) -> None:
        """Call `wait` afterwards."""
        path = f"{self._folder}/{_digest(key)}-{_digest(description)}-{os.getpid()}.offer"
        try:
            _write(path, description)
        except OSError:
            drop()
        else:
            self._offers[path] = drop

    def list_offers(self, key: object) -> Iterator[tuple[Any, Callable[[], bool]]]:
        """Yield the description of each, and a function that takes it unless another was faster."""
        with suppress(OSError):
            start = _digest(key)
            for name in os.listdir(self._folder):
                if name.startswith(start) and name.endswith(".offer"):
                    path = f"{self._folder}/{name}"
                    yield _read(path), partial(_remove, path)

    def wait(self) -> None:
        """Return when all offers have been taken, or else drop their copies."""
        deadline = read_seconds() + _OFFER_SECONDS
        while any(map(os.path.exists, self._offers)) and self._is_open():
            if read_seconds() > deadline:
                break
            wait_for_input([], _TICK_SECONDS)
        for path, drop in self._offers.items():
            if _remove(path):
                with suppress(NotReplayedError):  # its note stays
                    drop()

    def note_copy(self, name: str, sentence: str) -> None:
        with suppress(OSError):  # a full disk ends the replay at its next file
            write_file(f"{self._folder}/{name}.copy", sentence.encode(errors="replace"))

    def forget_copy(self, name: str) -> None:
        _remove(f"{self._folder}/{name}.copy")

    def list_copies(self) -> list[str]:
        """Return the sentence of each that has not been dropped."""
        sentences = []
        for name in sorted(os.listdir(self._folder)):
            with suppress(FileNotFoundError):
                if name.endswith(".copy"):
                    sentences.append(read_file(f"{self._folder}/{name}").decode())
        return sentences

    def _is_open(self) -> bool:
        try:
            folder = os.open(self._folder, os.O_RDONLY)
        except OSError:
            return False
        try:
            fcntl.flock(folder, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
        finally:
            os.close(folder)
        return False


def _digest(key: object) -> str:
    return sha256(repr(key).encode(errors="replace")).hexdigest()[:24]


def _read(path: str) -> Any:
    return pickle.loads(read_file(path))  # noqa: S301 - another fork has written it


def _write(path: str, value: object) -> None:
    """Nobody sees a part of it."""
    write_file(unfinished := f"{path}.{os.getpid()}", pickle.dumps(value))
    os.rename(unfinished, path)


def _remove(path: str) -> bool:
    """Return False if another process has. If the whole folder is gone, nobody can any more."""
    try:
        os.unlink(path)
    except OSError:
        return not os.path.isdir(os.path.dirname(path))
    return True
