"""What a user passes as `checks` → checks that are known to be well formed."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.findings import Code, Severity
from spanproof.findings.printable import printable
from spanproof.rules.check import Check
from spanproof.rules.loading import find_option, load_checks
from spanproof.rules.mistakes import importing, name_place, name_type
from spanproof.rules.sending import Portable, unwrap

_WORD: Final = "[a-z0-9_]{1,60}"
_SPELLING: Final = "use lower-case letters, digits and underscores"
_SENTENCES: Final = ("question", "sound", "complete", "cost", "source")
_CHOICES: Final = {"scope": ("trace", "sample", "run"), "signal": ("traces", "logs", "metrics")}
_TEXT_MAX: Final = 1000


def declare_checks(
    given: Check | str | Iterable[Check | str], taken: Collection[str]
) -> tuple[Check, ...]:
    """Load and validate them; `taken` are the built-in names. Raises UsageError."""
    checks: dict[str, Check] = {}
    is_one = isinstance(given, str) or not isinstance(given, Iterable)
    for check in (check for one in ([given] if is_one else given) for check in _load(one)):  # type: ignore[union-attr] # see `is_one`
        try:
            _validate_name(check, taken, checks)
            checks.setdefault(check.name, _normalise(resolve_package(check)))
        except UsageError as error:
            place = name_place(check.origin.file, check.origin.line)
            raise UsageError(f"{place}: {error.message}", error.hint) from error.__cause__
    return tuple(checks.values())


def resolve_package(check: Check) -> Check:
    """With the codes and the function of its package, so that no report has to import that."""
    if not check.package:
        return check
    with importing(check.package):
        find = check.find or import_module(f"{check.package}.judge").judge
        origin = check.origin._replace(pages=import_module(check.package).__path__[0])
        return replace(check, codes=dict(check.codes), find=find, package="", origin=origin)


def _load(given: object) -> list[Check]:
    if isinstance(given, str):
        return load_checks(given, str(Path.cwd()))
    if not isinstance(given, Check):
        hint = "pass spanproof.Check(name, codes=…, find=…), or a name as for --check"
        raise UsageError(f"checks has {name_type(given)}, which is not a Check", hint)
    if given.origin.option:  # it was loaded by its name before
        return [given]
    return [replace(given, origin=given.origin._replace(option=find_option(given)))]


def _validate_name(check: Check, taken: Collection[str], earlier: Mapping[str, Check]) -> None:
    name = check.name
    if not (isinstance(name, str) and re.fullmatch(_WORD, name)):
        raise UsageError(f"a check cannot be named {name!r:.80}", _SPELLING)
    if name in taken:
        raise UsageError(f"{name!r} is the name of a built-in check", "choose another name")
    if (other := earlier.get(name)) and not _are_same(other, check):
        place = name_place(other.origin.file, other.origin.line)
        raise UsageError(f"the check at {place} is named {name!r} too", "rename one of them")


def _are_same(declared: Check, given: Check) -> bool:
    same_place = declared.origin[:3] == given.origin[:3]
    return same_place and (given.find is None or unwrap(given.find) == unwrap(declared.find))


def _normalise(check: Check) -> Check:
    """With each text in one printable line, and with functions that workers can get."""
    if not callable(check.find):
        raise UsageError(f"the check {check.name} has no function", "give it find=FUNCTION")
    if not (check.concerns is None or callable(check.concerns)):
        raise UsageError("concerns must be a function of a recording")
    for key, choices in _CHOICES.items():
        if (value := getattr(check, key)) not in choices:
            raise UsageError(f"{key} cannot be {value!r:.80}", f"choose from {', '.join(choices)}")
    if not (isinstance(check.codes, Mapping) and check.codes):
        hint = f'write codes={{"{check.name}.WORD": Code(Severity.ERROR, "what is wrong")}}'
        raise UsageError(f"the check {check.name} declares no codes", hint)
    sentences: dict[str, Any] = {key: _clean(key, getattr(check, key)) for key in _SENTENCES}
    return replace(
        check,
        codes={code: _normalise_code(check.name, code, row) for code, row in check.codes.items()},
        find=Portable(check, "find", unwrap(check.find)),
        concerns=check.concerns and Portable(check, "concerns", unwrap(check.concerns)),
        families=(),
        draws_threads=False,
        **sentences,
    )


def _normalise_code(name: str, code: object, row: object) -> Code:
    if not (isinstance(code, str) and re.fullmatch(rf"{name}\.{_WORD}", code)):
        hint = f"write {name}.WORD, and {_SPELLING}"
        raise UsageError(f"the check {name} cannot have the code {code!r:.80}", hint)
    if not (isinstance(row, Code) and isinstance(row.severity, Severity) and row.title):
        hint = 'write Code(Severity.ERROR, "what is wrong", "why it matters", "what to do")'
        raise UsageError(f"{code} needs a Code with a Severity and a title", hint)
    texts = ("title", "why", "todo", "many", "undecided", "symptom")
    cleaned: dict[str, Any] = {key: _clean(f"{key} of {code}", getattr(row, key)) for key in texts}
    for key in ("many", "symptom"):
        if re.search("[{}]", cleaned[key].replace("{}", "", 1)):
            raise UsageError(f"{key} of {code} may have one {{}}, and no other braces")
    return Code(
        row.severity, cause=row.cause, picture="lanes" if row.symptom else "spans", **cleaned
    )


def _clean(what: str, text: object) -> str:
    if not isinstance(text, str):
        raise UsageError(f"{what} must be a string, not {name_type(text)}")
    return printable(" ".join(text.split()), _TEXT_MAX)
