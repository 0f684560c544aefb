"""`[check]` of `spanproof.toml`: what a project has settled, unless a caller says otherwise."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.recording.assumptions import assumptions, listed, vouched_for
from spanproof.recording.settings import settings
from spanproof.report.gate import FAIL_ON
from spanproof.report.known import known
from spanproof.topics.registry import BUILT_IN, Registry
from spanproof.vocabulary.thresholds import DEFAULT_THRESHOLDS, Thresholds

_TABLE: Final = "check"
_MISSPELT: Final = 0.9  # the similarity of a known code and one with a letter or two changed


class Settled(NamedTuple):
    """What the table says."""

    trust: list[str]
    distrust: list[str]
    same_clock: tuple[tuple[str, ...], ...]
    ignore: list[str]
    only: list[str]
    fail_on: str | None
    baseline: Path | None
    thresholds: Thresholds


def settled(
    path: str | None, registry: Registry = BUILT_IN, *, wanted: bool = True, selects: bool = True
) -> Settled:
    """`[check]` of this file, or of the one that is found. Raises UsageError with file and line.

    A caller that never `selects` by `only` cannot know users' checks, so it skips their names.
    """
    found = settings(path) if wanted else None
    values: dict[str, Any] = {}
    for key, value in found.tables.get(_TABLE, {}).items() if found else ():
        assert found is not None
        place: tuple[str, ...] = (key,)
        try:
            if key not in _KEYS:
                hint = suggestion(key, _KEYS, f"choose from {', '.join(_KEYS)}")
                raise UsageError(f"unknown setting {key!r}", hint)  # noqa: TRY301 - its place is added below
            if key == "thresholds" and isinstance(value, dict):
                for name, number in value.items():
                    place = (key, name)
                    _thresholds({name: number})
            values[key] = _KEYS[key](value)
            if key == "only":
                values[key] = values[key] if selects else []
                registry.choose(values[key])
            if key == "ignore":
                values[key] = [
                    one for one in values[key] if not _is_of_absent(one, registry, selects)
                ]
                known(values[key], None, registry)
            vouched_for(values.get("trust", ()), (), distrust=values.get("distrust", ()))
        except UsageError as error:
            raise UsageError(f"{found.at(_TABLE, *place)}: {error.message}", error.hint) from None
    baseline = values.get("baseline")
    return Settled(
        trust=values.get("trust", []),
        distrust=values.get("distrust", []),
        same_clock=values.get("same-clock", ()),
        ignore=values.get("ignore", []),
        only=values.get("only", []),
        fail_on=values.get("fail-on"),
        baseline=Path(found.path).parent / baseline if found and baseline else None,
        thresholds=values.get("thresholds", DEFAULT_THRESHOLDS),
    )


def _is_of_absent(entry: str, registry: Registry, needs_dot: bool) -> bool:
    """Whether it names a code of a user's check that is off, rather than a misspelt one."""
    code = entry.partition(":")[0].strip()
    if (
        not re.fullmatch(r"[a-z0-9_.]+", code)
        or registry.check_of(code)
        or (needs_dot and "." not in code)
    ):
        return False
    from difflib import get_close_matches

    return not get_close_matches(code, [*registry.checks, *registry.list_codes()], cutoff=_MISSPELT)


def _names(value: Any) -> list[str]:
    if isinstance(value, str) or (
        isinstance(value, list) and all(isinstance(v, str) for v in value)
    ):
        return listed(value)
    raise UsageError(f"{value!r} is not a list of names", 'write ["one", "another"]')


def _checked(check: Callable[[list[str]], object]) -> Callable[[Any], list[str]]:
    def read(value: Any) -> list[str]:
        check(names := _names(value))
        return names

    return read


def _groups(value: Any) -> tuple[tuple[str, ...], ...]:
    """Lists of names; one list of names is one group."""
    if (
        isinstance(value, list)
        and value
        and all(isinstance(v, str) and "," not in v for v in value)
    ):
        value = [value]
    if not isinstance(value, list):
        raise UsageError(f"{value!r} is not a list of groups", 'write [["web", "db"]]')
    for group in value:
        _names(group)
    return vouched_for((), value).same_clock


def _fail_on(value: Any) -> str:
    if not isinstance(value, str) or value not in FAIL_ON:
        raise UsageError(f"unknown severity {value!r}", f"choose from {', '.join(FAIL_ON)}")
    return value


def _path(value: Any) -> str:
    if not isinstance(value, str) or not value:
        raise UsageError(f"{value!r} is not the name of a file", 'write baseline = "baseline.json"')
    return value


def _thresholds(table: Any) -> Thresholds:
    if not isinstance(table, dict):
        raise UsageError(
            f"{table!r} is not a table", "write [check.thresholds], then name = number"
        )
    from spanproof.topics.requests.judge import list_thresholds

    rows = list_thresholds()
    for name, value in table.items():
        if name not in rows:
            hint = suggestion(name, rows, f"choose from {', '.join(rows)}")
            raise UsageError(f"unknown threshold {name!r}", hint)
        if not rows[name].allows(value):
            raise UsageError(f"{name} cannot be {value!r}", f"write {rows[name].spell_range()}")
    return Thresholds(table)


_KEYS: Final[dict[str, Callable[[Any], Any]]] = {
    "trust": _checked(assumptions),
    "distrust": _checked(assumptions),
    "same-clock": _groups,
    "ignore": _names,
    "fail-on": _fail_on,
    "only": _names,
    "baseline": _path,
    "thresholds": _thresholds,
}
