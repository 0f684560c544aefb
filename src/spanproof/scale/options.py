"""The keyword arguments that choose an engine and bound its memory. Importing this is cheap."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from typing import Any, Final, Literal, NamedTuple, TypedDict, cast, get_args

from spanproof.errors import UsageError, suggestion
from spanproof.formats.how import Options

EngineName = Literal["memory", "local", "spark"]
ENGINES: Final[tuple[EngineName, ...]] = get_args(EngineName)
PARTS_MAX: Final = 100_000

_SIZE: Final = r"(?ai)\s*(\d{1,18}(?:\.\d{1,9})?)\s*(?:([kmgt])(i?b|i)?|b)?\s*"


class Scaling(TypedDict, total=False):
    """`check` and `critical_path` also take these keyword arguments, for input of any size.

    - `engine`: "memory" reads all input at once. "local" cuts it into parts by trace, keeps them on
      disk, and uses all cores. "spark" does so on Spark. The default is "memory" for input that
      fits, "spark" for a DataFrame, and "local" otherwise. The answer is the same on each.
    - `memory`: the bound on the memory of all processes of "local" together, in bytes or as a text
      such as "600MB" or "2GiB". The default is half of the available memory, and at most 1 GB for
      each core. On "spark", it is the bound for one task.
    - `parts`: the number of parts. By default it follows from the input's size and the bound.
    - `master`: the URL of Spark's master, such as "local[4]" or "spark://host:7077".
    - `spill`: the directory in which "local" keeps its temporary files. The default is TMPDIR.
    - `notify`: a function that is called with a message when the engine is changed or a run is
      resumed. The default is `warn`.
    """

    engine: EngineName | None
    memory: int | str | None
    parts: int | None
    master: str | None
    spill: str | os.PathLike[str] | None
    notify: Callable[[str], None] | None


class ScalingOptions(Options, Scaling, total=False):
    """The keyword arguments of `Options` and of `Scaling`."""


class Choice(NamedTuple):
    """`Scaling` after validation. `engine` is None where the size of the input decides."""

    engine: EngineName | None = None
    memory: int | None = None
    parts: int | None = None
    master: str | None = None
    spill: str | None = None
    notify: Callable[[str], None] | None = None


def split_options(options: ScalingOptions) -> tuple[Scaling, Options]:
    """Separate the arguments that choose an engine from those that say how to read."""
    scaling = {key: value for key, value in options.items() if key in Choice._fields}
    reading = {key: value for key, value in options.items() if key not in Choice._fields}
    return cast("Scaling", scaling), cast("Options", reading)


def validate(scaling: Scaling, *, is_dataframe: bool = False) -> Choice:
    """Check the arguments, and name the engine that they imply. Raises UsageError."""
    engine, memory, parts, master, spill, notify = Choice(**cast("dict[str, Any]", scaling))
    if engine is not None and engine not in ENGINES:
        hint = suggestion(str(engine), ENGINES, "use memory, local or spark")
        raise UsageError(f"there is no engine {engine!r}", hint)
    if parts is not None and not (_is_whole(parts) and 1 <= parts <= PARTS_MAX):
        raise UsageError(f"{parts!r} is not a number of parts from 1 to {PARTS_MAX:,}")
    if master is not None and not (isinstance(master, str) and master):
        raise UsageError(f"{master!r} is not the URL of a Spark master", "an example is local[4]")
    if spill is not None and not (isinstance(spill, str | os.PathLike) and os.path.isdir(spill)):  # noqa: PTH112 - Path("") is one
        raise UsageError(f"{spill}: there is no such directory", "--spill takes one that exists")
    if is_dataframe and engine not in (None, "spark"):
        hint = "leave out `engine`, or write the DataFrame to Parquet files and pass those"
        raise UsageError(f"the engine {engine} cannot read a Spark DataFrame", hint)
    if is_dataframe and master:
        raise UsageError("a DataFrame is checked in its own session", "leave out `master`")
    if engine is None and (master or is_dataframe):
        engine = "spark"
    elif engine is None and (memory is not None or parts is not None):
        engine = "local"
    choice = Choice(
        engine,
        None if memory is None else parse_size(memory),
        None if parts is None else int(parts),
        master,
        None if spill is None else os.fspath(spill),
        notify,
    )
    _refuse_unused(choice)
    return choice


def _refuse_unused(choice: Choice) -> None:
    users = {
        "memory": ("local", "spark"),
        "parts": ("local", "spark"),
        "master": ("spark",),
        "spill": ("local",),
    }
    for name, engines in users.items():
        if getattr(choice, name) is not None and choice.engine not in (None, *engines):
            raise UsageError(
                f"--{name} does not apply to the engine {choice.engine}",
                f"leave it out, or use --engine {engines[0]}",
            )


def parse_size(size: float | str) -> int:
    """A size in bytes. MB is 10^6 bytes; MiB and M are 2^20, as for Docker and the JVM."""
    is_number = _is_whole(size) or (isinstance(size, float) and size.is_integer())
    n_bytes = int(size) if is_number else 0
    if isinstance(size, str) and (found := re.fullmatch(_SIZE, size)):
        number, prefix, suffix = found.groups("")
        base = 1000 if suffix.lower() == "b" else 1024
        n_bytes = int(float(number) * base ** ("kmgt".index(prefix.lower()) + 1 if prefix else 0))
    if n_bytes <= 0:
        raise UsageError(f"{size!r} is not an amount of memory", "examples are 600MB and 2GiB")
    return n_bytes


def format_size(n_bytes: int) -> str:
    """A size in decimal units, such as "600 MB" or "1.5 GB"."""
    for unit, size in (("TB", 10**12), ("GB", 10**9), ("MB", 10**6), ("kB", 10**3)):
        if n_bytes >= size:
            digits = 1 if n_bytes < 10 * size else 0
            return f"{n_bytes / size:,.{digits}f}".removesuffix(".0") + f" {unit}"
    return f"{n_bytes} bytes"


def _is_whole(value: object) -> bool:
    return hasattr(value, "__index__") and not isinstance(value, bool)
