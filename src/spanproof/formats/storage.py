"""Files in object storage, through pyarrow's file systems: listed, and read by ranges.

Source: pyarrow's `S3FileSystem` and `FileSystem.from_uri`. Only the latter reads the variables that
name an endpoint (apache/arrow issue 49643), and only the former takes time-outs.
"""

from __future__ import annotations

import io
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from fnmatch import fnmatchcase
from functools import lru_cache
from glob import has_magic
from itertools import takewhile
from typing import Any, BinaryIO, Final, Self, cast
from urllib.parse import parse_qsl, unquote

from spanproof.errors import UsageError

# A secret may hold / and @, and S3 has no port. A ? is a glob's, unless an option follows.
_URI: Final = re.compile(
    r"(?P<scheme>(?P<s3>[sS]3://)|[a-zA-Z][a-zA-Z0-9+.-]++://)"
    r"(?P<login>[^/@:]*+:(?(s3)|(?![0-9]{1,5}/))[^@]*+@(?>(?:[^/@?]*+@)*))?"
    r"(?P<rest>.*?)(?P<query>\?[\w-]++=.*)?",
    re.DOTALL,
)
_S3_OPTIONS: Final = ("endpoint_override", "region", "scheme", "tls_ca_file_path")
_CONNECT_SECONDS: Final = 10
_SILENCE_SECONDS: Final = 60
_BLOCK: Final = 2**20
_BLOCKS_MIN: Final = 4
_HINT: Final = (
    "check the bucket, the endpoint (AWS_ENDPOINT_URL, or ?endpoint_override=) and the "
    "credentials (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY)"
)


class Uri(str):
    """A URI whose text lacks its login and options, so that no message can show a secret.

    `stamp` is (size, time of modification), if a listing gave them.
    """

    __slots__ = ("login", "query", "stamp")
    login: str
    query: str
    stamp: tuple[int, int] | None

    def __new__(
        cls, text: str, login: str = "", query: str = "", stamp: tuple[int, int] | None = None
    ) -> Self:
        uri = super().__new__(cls, text)
        uri.login, uri.query, uri.stamp = login, query, stamp
        return uri

    def __reduce__(self) -> tuple[Any, ...]:
        return Uri, (str(self), self.login, self.query, self.stamp)


def locate(path: str) -> str:
    """A `Uri` if the path is one and no local file has that name; else the path."""
    if isinstance(path, Uri) or not (parts := _URI.fullmatch(path)) or os.path.lexists(path):
        return path
    return Uri(parts["scheme"] + parts["rest"], parts["login"] or "", parts["query"] or "")


def list_objects(uri: Uri) -> list[tuple[str, bool]]:
    """(file, whether it was found rather than named), as for a local file, folder or glob."""
    from pyarrow.fs import FileSelector, FileType

    names = uri.rstrip("/").split("/")
    fixed = list(takewhile(lambda name: not has_magic(name), names))
    with _as_usage_errors(uri):
        system, path = _open_system(uri)
        own = system.get_file_info(path)
        if own.type == FileType.File:
            return [(Uri(uri, uri.login, uri.query, _stamp(own)), False)]
        pattern = ["**"] if own.type == FileType.Directory else names[len(fixed) :]
        if not pattern or len(fixed) < 3:
            raise UsageError(f"{uri}: no such bucket, folder or file", _HINT)
        folder = "/".join(names if own.type == FileType.Directory else fixed)
        base = _open_system(Uri(folder, uri.login, uri.query))[1]
        is_deep = len(pattern) > 1 or pattern == ["**"]
        listed = system.get_file_info(FileSelector(base, allow_not_found=True, recursive=is_deep))
    below = {tuple(info.path[len(base) + 1 :].split("/")): info for info in listed if info.is_file}
    return [
        (Uri("/".join((folder, *name)), uri.login, uri.query, _stamp(below[name])), True)
        for name in sorted(below)
        if _matches(name, pattern)
    ]


def _matches(names: Sequence[str], pattern: Sequence[str]) -> bool:
    """As `glob` does: a wildcard matches no hidden name, and ** any number of folders."""
    states = {0}  # how much of the pattern the names so far can have matched
    for name in names:
        for at in range(len(pattern) - 1):
            if at in states and pattern[at] == "**":
                states.add(at + 1)
        allowed = [
            at
            for at in states
            if at < len(pattern)
            and fnmatchcase(name, pattern[at])
            and (pattern[at].startswith(".") or not name.startswith("."))
        ]
        states = {at + 1 for at in allowed} | {at for at in allowed if pattern[at] == "**"}
    return len(pattern) in states


def _stamp(info: Any) -> tuple[int, int]:
    return info.size, info.mtime_ns or 0


def stamp_of(path: str) -> tuple[int, int]:
    """(size, time of modification) of a local or remote file. Raises OSError, UsageError."""
    if not isinstance(path, Uri):
        stat = os.stat(path)  # noqa: PTH116 - three times as fast, for thousands of files
        return stat.st_size, stat.st_mtime_ns
    if path.stamp is not None:
        return path.stamp
    with _as_usage_errors(path):
        system, name = _open_system(path)
        info = system.get_file_info(name)
    if not info.is_file:
        raise UsageError(f"{path}: no such file", _HINT)
    return _stamp(info)


def open_binary(path: str, cache_bytes: int = 0) -> BinaryIO:
    """A local or remote file, seekable. Of a remote one, `cache_bytes` are kept once fetched."""
    if isinstance(path, Uri):
        return cast("BinaryIO", _Remote(path, max(cache_bytes // _BLOCK, _BLOCKS_MIN)))
    try:
        return open(path, "rb")  # noqa: PTH123 - the caller closes it
    except OSError as error:
        raise UsageError(f"{path}: {error.strerror or error}", "check the path") from None


def read_object(uri: Uri, size: int) -> bytes:
    """A file of this size, in one request."""
    with _as_usage_errors(uri):
        system, path = _open_system(uri)
        with system.open_input_file(path) as file:
            if file.size() != size:
                raise refuse_change(uri)
            return bytes(file.read(size))


def refuse_change(path: str) -> UsageError:
    return UsageError(f"{path} changed while it was read", "run the command again")


class _Remote(io.RawIOBase):
    """Fetches whole blocks, adjacent ones in one request, and keeps the last used."""

    def __init__(self, uri: Uri, n_blocks: int) -> None:
        self._uri, self._n_blocks, self._at = uri, n_blocks, 0
        self._blocks: dict[int, memoryview] = {}
        with _as_usage_errors(uri):
            system, path = _open_system(uri)
            self._file = system.open_input_file(path)
            self._size = int(self._file.size())
        if uri.stamp and uri.stamp[0] != self._size:
            raise refuse_change(uri)

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        self._at = offset + (0, self._at, self._size)[whence]
        return self._at

    def read(self, size: int | None = -1) -> bytes:
        end = self._size if size is None or size < 0 else min(self._at + size, self._size)
        parts = []
        while self._at < end:
            number, offset = divmod(self._at, _BLOCK)
            if number not in self._blocks:
                self._fetch(number, min(-(-end // _BLOCK), number + self._n_blocks))
            self._blocks[number] = block = self._blocks.pop(number)
            parts.append(block[offset : offset + end - self._at])
            self._at += len(parts[-1])
        return b"".join(parts)

    def _fetch(self, first: int, end: int) -> None:
        for number in list(self._blocks)[
            : max(len(self._blocks) + end - first - self._n_blocks, 0)
        ]:
            del self._blocks[number]
        size = min(end * _BLOCK, self._size) - first * _BLOCK
        with _as_usage_errors(self._uri):
            data = memoryview(self._file.read_at(size, first * _BLOCK))
        if len(data) != size:
            raise refuse_change(self._uri)
        for i in range(end - first):
            self._blocks[first + i] = data[i * _BLOCK : (i + 1) * _BLOCK]

    def close(self) -> None:
        self._blocks.clear()
        super().close()


def _open_system(uri: Uri) -> tuple[Any, str]:
    """(the file system, the path within it)."""
    scheme, _, rest = uri.partition("://")
    host, _, path = rest.partition("/")
    if scheme.lower() == "s3":
        variables = frozenset(item for item in os.environ.items() if item[0].startswith("AWS_"))
        return _connect_s3(uri.login, uri.query, host, variables), rest.rstrip("/")
    system, root = _connect(f"{scheme}://{uri.login}{host}/{uri.query}")
    return system, f"{root.rstrip('/')}/{path}".rstrip("/")


@lru_cache(maxsize=16)
def _connect(root: str) -> Any:
    from pyarrow.fs import FileSystem

    return FileSystem.from_uri(root)


@lru_cache(maxsize=16)
def _connect_s3(login: str, query: str, bucket: str, variables: frozenset[tuple[str, str]]) -> Any:
    from pyarrow import fs

    options, aws = dict(parse_qsl(query[1:])), dict(variables)
    if unknown := sorted(options.keys() - {*_S3_OPTIONS}):
        raise ValueError(f"unknown option {unknown[0]!r}; known are {', '.join(_S3_OPTIONS)}")
    if endpoint := aws.get("AWS_ENDPOINT_URL_S3") or aws.get("AWS_ENDPOINT_URL"):
        options.setdefault("endpoint_override", endpoint)
    if region := aws.get("AWS_REGION") or aws.get("AWS_DEFAULT_REGION"):
        options.setdefault("region", region)
    if not options.keys() & {"region", "endpoint_override"}:
        options["region"] = fs.resolve_s3_region(bucket)
    if login:
        options["access_key"], options["secret_key"] = map(unquote, login[:-1].split(":", 1))
    return fs.S3FileSystem(
        connect_timeout=_CONNECT_SECONDS,
        request_timeout=_SILENCE_SECONDS,
        retry_strategy=fs.AwsStandardS3RetryStrategy(max_attempts=3),
        **options,
    )


@contextmanager
def _as_usage_errors(uri: Uri) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError, TypeError, NotImplementedError, ImportError) as error:
        reason = str(error).partition("\n")[0]
        password = uri.login[:-1].partition(":")[2]
        for secret in filter(None, (uri.login, uri.query, password, unquote(password))):
            reason = reason.replace(secret, "…")
        hint = (
            _HINT if uri.lower().startswith("s3:") else "name a file, or a URI that pyarrow opens"
        )
        raise UsageError(f"{uri}: {reason[:400]}", hint) from None
