"""Inputs over HTTP as users name them: `[sources.NAME]` of the settings, and credentials.

The settings are read only for a name that a command line or a call gives, so a file that lies in a
folder causes no request. Secrets come from variables and files, and no message quotes them.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.findings.printable import printable
from spanproof.guards.reading import read_text
from spanproof.guards.urls import BACKENDS, Remote, parse_remote
from spanproof.recording.settings import settings

_TABLE: Final = "sources"
_KINDS: Final = f"write KIND=URL, where KIND is {', '.join(BACKENDS)}"
_SHAPE: Final = 'write [sources.prod], and below it jaeger = "http://jaeger:16686"'
_NAMING: Final = f"{_KINDS}; or add [sources.NAME] to spanproof.toml"
_HEADER_NAME: Final = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)  # RFC 9110, 5.1
_HEADER_VALUE: Final = re.compile(r"[\t -~]+")
_VARIABLE: Final = re.compile(r"[A-Za-z_]\w*", re.ASCII)
_TYPES: Final = {
    **dict.fromkeys((*BACKENDS, "token-env", "token-file", "header-file"), (str,)),
    "header-env": (dict,),
    "timeout": (int, float),
}


class Credentials(NamedTuple):
    """Where a bearer token and other headers are kept. `header_env` maps headers to variables."""

    token_env: str | None = None
    token_file: str | None = None
    header_env: Mapping[str, str] | None = None
    header_file: str | None = None

    def read_headers(self) -> dict[str, str]:
        """Raises UsageError."""
        headers = _read_header_file(self.header_file) if self.header_file else {}
        headers |= {name: _read_variable(each) for name, each in (self.header_env or {}).items()}
        if self.token_env is not None:
            headers["Authorization"] = _spell_token(_read_variable(self.token_env))
        elif self.token_file is not None:
            if not (token := _read_secrets(self.token_file, "a token").strip()):
                raise UsageError(f"{self.token_file} is empty", "put the token into it")
            headers["Authorization"] = _spell_token(token)
        return headers


def remote(
    address: str,
    *,
    headers: Mapping[str, str] | None = None,
    timeout: float | None = None,
    config: str | None = None,
) -> str:
    """Return a path that any analysis fetches over HTTP. No request is made yet.

    - `address`: a URL, a backend such as "jaeger=http://jaeger:16686", or the name of a source in
      the settings. The first two are paths even without this function.
    - `headers`: sent with each request to that host, and to no other.
    - `timeout`: the seconds for which the server may be silent. The default is 30.
    - `config`: the settings file to use instead of the project's.

    Raises UsageError for an unknown name, and for credentials that are missing.
    """
    url = (parse_remote(address) or _look_up(address, config)).url
    merged = {name.title(): v for name, v in (*url.headers.items(), *(headers or {}).items())}
    for name, value in merged.items():
        if not _HEADER_NAME.fullmatch(name):
            raise UsageError("the name of a header is not valid", "write Name: value")
        if not _HEADER_VALUE.fullmatch(value):
            raise UsageError(f"the header {name} is not one line of ASCII text", "check its value")
    if timeout is not None and not 0 < timeout < 10**9:
        raise UsageError(f"the time-out cannot be {timeout}", "give seconds, more than 0")
    return Remote(replace(url, headers=merged, timeout_s=timeout or url.timeout_s))


def _look_up(name: str, path: str | None) -> Remote:
    kind, equals, _address = name.partition("=")
    if equals or "://" in name:  # which may hold a password
        if kind.lower() in BACKENDS:
            raise UsageError(
                f"the address of {kind} is not a URL", f"write {kind}=http://HOST:PORT"
            )
        raise UsageError("the kind of backend is not known", suggestion(kind, BACKENDS, _KINDS))
    found = settings(path)
    known = found.tables.get(_TABLE, {})
    if name not in known:
        others = f"{found.path} has {printable(', '.join(known))}" if known else _NAMING
        raise UsageError(f"no source is named {name!r}", suggestion(name, known, others))
    if not isinstance(table := known[name], dict):
        raise UsageError(f"{found.at(_TABLE, name)}: a source is a table", _SHAPE)
    for key, value in table.items():
        place = found.at(_TABLE, name, key)
        if key not in _TYPES:
            hint = suggestion(key, _TYPES, f"choose from {', '.join(_TYPES)}")
            raise UsageError(f"{place}: unknown setting {key!r}", hint)
        if type(value) not in _TYPES[key] or (key == "timeout" and not 0 < value < 10**9):
            raise UsageError(f"{place}: {key} has the wrong kind of value", _SHAPE)
    addresses = [parse_remote(f"{kind}={table[kind]}") for kind in BACKENDS if kind in table]
    if len(addresses) != 1 or addresses[0] is None:
        raise UsageError(f"{found.at(_TABLE, name)}: a source needs one http(s) URL", _SHAPE)
    url = addresses[0].url
    headers = _find_credentials(table, Path(found.path).parent).read_headers()
    timeout_s = table.get("timeout", url.timeout_s)
    return Remote(replace(url, alias=name, config=path or "", headers=headers, timeout_s=timeout_s))


def _find_credentials(table: dict[str, Any], folder: Path) -> Credentials:
    token_file, header_file = (
        str(folder / os.path.expanduser(table[key])) if key in table else None  # noqa: PTH111 - it raises nothing
        for key in ("token-file", "header-file")
    )
    return Credentials(table.get("token-env"), token_file, table.get("header-env"), header_file)


def _read_variable(name: object) -> str:
    """A name that is not set is shown only if it cannot be the secret itself."""
    hint = "give the name of an environment variable, not its value"
    if not isinstance(name, str) or not _VARIABLE.fullmatch(name):
        raise UsageError("that is not the name of a variable", hint)
    if not (value := os.environ.get(name, "").strip()):
        shown = f" {name}" if re.fullmatch(r"[A-Z_]+\d?[A-Z_]*", name) else ""
        raise UsageError(f"the variable{shown} with the credentials is not set", hint)
    return value


def _read_secrets(path: str, what: str) -> str:
    """The path is shown only if it exists, since it may be the secret itself."""
    hint = f"name a file that holds {what}"
    if not os.path.exists(path):  # noqa: PTH110 - it raises nothing
        raise UsageError("the file with the credentials does not exist", hint)
    return read_text(path, hint)


def _read_header_file(path: str) -> dict[str, str]:
    hint = "write one header in each line, as Name: value"
    headers = {}
    for number, line in enumerate(_read_secrets(path, "headers").splitlines(), 1):
        name, colon, value = map(str.strip, line.partition(":"))
        if name and not name.startswith("#"):
            if not (colon and _HEADER_NAME.fullmatch(name)):
                raise UsageError(f"{path}:{number}: not a header", hint)
            headers[name] = value
    return headers


def _spell_token(token: str) -> str:
    return token if token.lower().startswith("bearer ") else f"Bearer {token}"
