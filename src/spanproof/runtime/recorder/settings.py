"""Whose spans are and where they go, as arguments and `OTEL_…` variables say it together.

Decides which of them counts: an argument, else the variable of one signal, else the general one.
A wrong argument is refused; a wrong variable is reported and ignored, so that the program runs.
No message repeats a header or an address, since either may hold a key. Refuses to know HTTP's
exchanges.

Source: OpenTelemetry specification, "Environment Variable Specification", "OpenTelemetry Protocol
Exporter" and "Resource SDK"; RFC 9110, section 5, for what a header may be.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, TypeVar
from urllib.parse import SplitResult, unquote, unquote_to_bytes, urlsplit

from spanproof.errors import UsageError
from spanproof.findings.printable import inert
from spanproof.runtime.recorder.identifiers import THIS_RUN
from spanproof.runtime.recorder.values import kept
from spanproof.version import VERSION
from spanproof.vocabulary.attributes import PROCESS_PID, RUN_ID, SDK_LANGUAGE, SERVICE_NAME

if TYPE_CHECKING:
    from ssl import SSLContext

T = TypeVar("T")
File = str | os.PathLike[str]

TIMEOUT_S: Final = 10.0
TIMEOUT_MAX_MS: Final = 2**31 - 1
"""What a time-out of 0 stands for: some 25 days."""

_NAME: Final = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+")
_VALUE: Final = re.compile(r"[\t\x20-\x7e\x80-\xff]*")
_URL: Final = re.compile(r"[\x21-\x7e]+")


@dataclass(frozen=True)
class Route:
    """Where the requests of one signal go, and how. Names of headers are in lower case."""

    url: SplitResult = field(repr=False)
    headers: Mapping[str, str] = field(repr=False)
    timeout_s: float
    gzip: bool
    json: bool
    tls: SSLContext | None = None


_is_silent = False


def silence() -> None:
    """Print nothing more in this process, whose parent may be reading its standard error."""
    global _is_silent  # noqa: PLW0603 - it applies to the process
    _is_silent = True


def tell(what: str) -> None:
    """A line on standard error."""
    if _is_silent:
        return
    with suppress(AttributeError, OSError, ValueError):  # a process may have closed it
        sys.stderr.write(f"spanproof: {inert(what)}\n")
        sys.stderr.flush()


def resource_of(given: Mapping[str, Any], environment: Mapping[str, str]) -> dict[str, Any]:
    """The attributes of this process: those given, over the environment's, over our own."""
    return {
        SERVICE_NAME: f"unknown_service:{Path(*sys.argv[:1]).name or 'python'}",
        SDK_LANGUAGE: "python",
        "telemetry.sdk.name": "spanproof",
        "telemetry.sdk.version": VERSION,
        PROCESS_PID: os.getpid(),
        RUN_ID: THIS_RUN,
        **named_by(environment),
        **kept(given)[0],
    }


def named_by(environment: Mapping[str, str]) -> dict[str, str]:
    """The attributes of a resource that the environment has."""
    attributes = _read(environment, _attributes, "OTEL_RESOURCE_ATTRIBUTES") or {}
    service = _read(environment, _text, "OTEL_SERVICE_NAME")
    return attributes | ({SERVICE_NAME: service} if service else {})


def route_of(
    signal: str,
    environment: Mapping[str, str],
    *,
    endpoint: str | None = None,
    headers: Mapping[str, str] | None = None,
    compression: str | None = None,
    timeout_s: float | None = None,
    certificates: Mapping[str, File | None] = MappingProxyType({}),
) -> Route | None:
    """The route of "traces" or "logs"; None where there is none: no address is a default.

    `certificates`: the arguments `certificate`, `client_certificate` and `client_key`. Raises
    UsageError where an argument is wrong.
    """
    from spanproof.guards.urls import encode_login

    def variable(option: str, parse: Callable[[str], T]) -> T | None:
        return _read(environment, parse, *_names(signal, option))

    url = _below(signal, endpoint) if endpoint is not None else _named_url(signal, environment)
    if url is None:
        return None
    protocol = variable("PROTOCOL", _protocol)
    if protocol == "grpc" and endpoint is None:  # an argument is an address of OTLP/HTTP
        name = next(n for n in _names(signal, "PROTOCOL") if _says(environment, n) == ["grpc"])
        tell(
            f"no {signal} are sent: {name} is grpc, and the recorder sends only OTLP/HTTP\n"
            "  help: set it to http/protobuf, and the endpoint to the receiver's HTTP port (4318)"
        )
        return None
    packing = variable("COMPRESSION", _compression) if compression is None else compression
    login, _, host = url.netloc.rpartition("@")
    of_url = {"authorization": encode_login(login)} if login else {}
    return Route(
        url._replace(netloc=host),
        of_url | (variable("HEADERS", _headers) or {}) | _checked(headers or {}),
        (variable("TIMEOUT", _seconds) or TIMEOUT_S) if timeout_s is None else timeout_s,
        gzip=packing is None or _compression(packing) == "gzip",
        json=protocol == "http/json",
        tls=_tls(signal, environment, certificates) if url.scheme == "https" else None,
    )


def _tls(
    signal: str, environment: Mapping[str, str], given: Mapping[str, File | None]
) -> SSLContext | None:
    """None where the system's certificates do, and the client has none."""
    from ssl import create_default_context

    def setting(option: str, load: Callable[[File], T]) -> T | None:
        if (path := given.get(option)) is not None:
            return load(path)
        return _read(environment, load, *_names(signal, option.upper()))

    trusting, key = setting("certificate", _trusting), setting("client_key", lambda path: path)
    own = setting("client_certificate", lambda path: path)
    if own is None and key is None:
        return trusting
    context = trusting or create_default_context()
    try:
        _present(context, own, key)
    except UsageError as error:
        if given.get("client_certificate") or given.get("client_key"):
            raise
        tell(f"OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and …_CLIENT_KEY are ignored: {error}")
    return context


# -- variables


def _names(signal: str, option: str) -> tuple[str, str]:
    return f"OTEL_EXPORTER_OTLP_{signal.upper()}_{option}", f"OTEL_EXPORTER_OTLP_{option}"


def _read(environment: Mapping[str, str], parse: Callable[[str], T], *names: str) -> T | None:
    """The value of the first of these variables that is neither empty nor wrong."""
    for name in names:
        if text := environment.get(name, "").strip():
            try:
                return parse(text)
            except UsageError as error:
                tell(f"{name} is ignored: {error}")
    return None


def _says(environment: Mapping[str, str], name: str) -> list[str]:
    return environment.get(name, "").lower().replace(",", " ").split()


def _named_url(signal: str, environment: Mapping[str, str]) -> SplitResult | None:
    """A signal's own address counts unchanged; the general one is a base.

    Where the own one is wrong, the general one is no substitute: it may be somebody else's.
    """
    exporters = _says(environment, f"OTEL_{signal.upper()}_EXPORTER") or ["otlp"]
    if "otlp" not in exporters or _says(environment, "OTEL_SDK_DISABLED") == ["true"]:
        return None
    own, general = _names(signal, "ENDPOINT")
    if _says(environment, own):
        return _read(environment, address, own)
    return _read(environment, partial(_appended, signal), general)


# -- values; each of these raises UsageError


def address(text: str) -> SplitResult:
    """An HTTP or HTTPS address, taken apart."""
    with suppress(ValueError):  # of a port or a bracket
        url = urlsplit(text)
        if _URL.fullmatch(text) and url.scheme in ("http", "https") and url.hostname:
            _ = url.port
            return url._replace(path=url.path or "/", fragment="")
    raise UsageError("the endpoint is not an HTTP address", "write http://localhost:4318")


def _appended(signal: str, base: str) -> SplitResult:
    url = address(base)
    return url._replace(path=f"{url.path.removesuffix('/')}/v1/{signal}")


def _below(signal: str, endpoint: str) -> SplitResult:
    """The argument is a base too, but may end in the path of traces."""
    url = address(endpoint.strip())
    base = url._replace(path=url.path.rstrip("/").removesuffix("/v1/traces"))
    return _appended(signal, base.geturl())


def _trusting(path: File) -> SSLContext:
    from ssl import create_default_context

    try:
        return create_default_context(cafile=os.fspath(path))
    except (OSError, ValueError) as error:
        raise UsageError(f"the trusted certificate {_unusable(error)}") from None


def _present(context: SSLContext, certificate: File | None, key: File | None) -> None:
    """Without a key, the certificate's file holds it. Nobody is asked for a password."""
    if certificate is None:
        raise UsageError("there is a client key, and no client certificate")
    try:
        context.load_cert_chain(certificate, key, password=lambda: b"")
    except (OSError, ValueError) as error:
        raise UsageError(
            f"the client certificate or its key {_unusable(error)}",
            "give a certificate and its own key, not encrypted",
        ) from None


def _unusable(error: Exception) -> str:
    from ssl import SSLError

    is_content = isinstance(error, SSLError) or not isinstance(error, OSError)
    return (
        "is not usable PEM" if is_content else f"cannot be read: {getattr(error, 'strerror', '')}"
    )


def _pairs(text: str) -> dict[str, str]:
    """Of `key=value,key=value`, still percent-encoded."""
    members = [member.partition("=") for member in text.split(",") if member.strip()]
    if not all(key.strip() and equals for key, equals, _value in members):
        raise UsageError("it is not a list of key=value", "write a comma in a value as %2C")
    return {key.strip(): value.strip() for key, _equals, value in members}


def _text(text: str) -> str:
    try:
        return text.encode().decode()
    except UnicodeError:
        raise UsageError("it is not UTF-8") from None


def _attributes(text: str) -> dict[str, str]:
    def decoded(part: str) -> str:
        return _text(unquote(part, errors="surrogateescape"))

    return {decoded(key): decoded(value) for key, value in _pairs(text).items()}


def _headers(text: str) -> dict[str, str]:
    """A value is sent as the bytes that it encodes: HTTP's library writes Latin-1."""
    pairs = _pairs(_text(text)).items()
    return _checked({unquote(k): unquote_to_bytes(v).decode("latin-1") for k, v in pairs})


def _checked(headers: Mapping[str, str]) -> dict[str, str]:
    for number, (name, value) in enumerate(headers.items(), 1):
        if not (_NAME.fullmatch(name) and _VALUE.fullmatch(str(value))):
            raise UsageError(
                f"header number {number} has a character that HTTP does not allow there",
                "remove line breaks from it, and spaces and colons from its name",
            )
    return {name.lower(): str(value) for name, value in headers.items()}


def _seconds(text: str) -> float:
    if not re.fullmatch(r"[0-9]{1,20}", text):
        raise UsageError("it is not a whole number of milliseconds", "write 5000 for 5 seconds")
    return min(int(text) or TIMEOUT_MAX_MS, TIMEOUT_MAX_MS) / 1000


def _one_of(what: str, known: tuple[str, ...], text: str) -> str:
    if text.lower() not in known:
        raise UsageError(f"unknown {what} {text!r}", f"write {' or '.join(known)}")
    return text.lower()


_compression: Final = partial(_one_of, "compression", ("gzip", "none"))
_protocol: Final = partial(_one_of, "protocol", ("http/protobuf", "http/json", "grpc"))
