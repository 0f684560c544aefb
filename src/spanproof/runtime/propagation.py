"""The vector clock's way across processes: members of the W3C `baggage` header.

Decides which members carry a clock and a message's stamp, what is too long to travel, and
how members of others stay. Refuses to know what a clock means. Nothing that comes in a
header raises: what is no clock is no clock.

A context that holds a clock holds it twice: under a key of our own, and as a baggage entry,
so that the standard `W3CBaggagePropagator` carries it as well, in whichever order the two
stand in a composite one. Fresh clocks (see `VectorClockPropagator`) want ours behind it.

Source: W3C Baggage (Working Draft), 3.2 and 3.3; OpenTelemetry specification, Propagators.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final
from urllib.parse import quote

from opentelemetry import baggage, trace
from opentelemetry.context import Context, create_key, get_current, get_value, set_value
from opentelemetry.propagators.textmap import (
    CarrierT,
    Getter,
    Setter,
    TextMapPropagator,
    default_getter,
    default_setter,
)

from spanproof.errors import TraceError
from spanproof.runtime.delivery import Stamp
from spanproof.runtime.vector_clock import VectorClock
from spanproof.vocabulary.attributes import DROPPED_HEADER_BYTES, DROPPED_KEY, DROPPED_MEMBER_BYTES
from spanproof.vocabulary.clock_text import (
    BAGGAGE_KEY,
    BAGGAGE_SENT_KEY,
    MEMBER_BYTES_MAX,
    baggage_text,
    clock_of_text,
    unescaped,
)

HEADER: Final = "baggage"
HEADER_BYTES_MAX: Final = 8192  # a longer one is dropped whole by those who read it
DROPPED: Final = "spanproof.vector_clock.dropped"  # the event's name
CLOCK_KEY: Final = create_key("spanproof-vector-clock")
_SENT_KEY: Final = create_key("spanproof-sent")
_OURS: Final = (BAGGAGE_KEY, BAGGAGE_SENT_KEY)
_HEADERS_MAX: Final = 64


def with_clock(clock: VectorClock, context: Context | None = None) -> Context:
    """The context with a clock in it, and without the stamp of another message."""
    context = baggage.remove_baggage(BAGGAGE_SENT_KEY, set_value(_SENT_KEY, None, context))
    return _with(BAGGAGE_KEY, baggage_text(clock.counts()), set_value(CLOCK_KEY, clock, context))


def with_stamp(stamp: Stamp, context: Context | None = None) -> Context:
    """The context with a message's stamp, and so with its clock."""
    context = set_value(_SENT_KEY, stamp, with_clock(stamp.clock, context))
    return _with(BAGGAGE_SENT_KEY, stamp.sent_text(), context)


def _with(key: str, text: str, context: Context) -> Context:
    """The context with a baggage entry, or without one where it could not travel."""
    if text and len(_member(key, text)) <= MEMBER_BYTES_MAX:
        return baggage.set_baggage(key, text, context)
    return baggage.remove_baggage(key, context)


def clock_of(context: Context | None = None) -> VectorClock | None:
    """The context's clock, if it has one."""
    clock = get_value(CLOCK_KEY, context)
    if isinstance(clock, VectorClock):
        return clock
    told = baggage.get_baggage(BAGGAGE_KEY, context)  # another propagator brought it
    return _clock(told) if isinstance(told, str) else None


def stamp_of(context: Context | None = None) -> Stamp | None:
    """The stamp of the message that the context came with, if it had one."""
    stamp = get_value(_SENT_KEY, context)
    if isinstance(stamp, Stamp):
        return stamp
    told, clock = baggage.get_baggage(BAGGAGE_SENT_KEY, context), clock_of(context)
    return _stamp(clock, told) if clock is not None and isinstance(told, str) else None


def _clock(text: str) -> VectorClock | None:
    try:
        clock = VectorClock(clock_of_text(text))
    except TraceError:
        return None
    return clock if len(clock) else None


def _stamp(clock: VectorClock, text: str) -> Stamp | None:
    try:
        return Stamp.of_text(clock, text)
    except TraceError:
        return None


class VectorClockPropagator(TextMapPropagator):
    """An OpenTelemetry propagator that carries a vector clock in the `baggage` header.

    Other baggage members are preserved. Use it together with the standard propagators:

        CompositePropagator([TraceContextTextMapPropagator(), W3CBaggagePropagator(),
                             VectorClockPropagator()])

    `sends` is a function that is called for each outgoing message, and returns the clock or stamp
    to send. Without it, the clock in the context is sent. Pass `tracker.tick` of a
    `CausalConsistencyTracker` to count each injection as an event. If the function returns a stamp,
    the receiver can also check causal delivery. For example, a client that talks only to "db" can
    pass `lambda: tracker.carry("db")`.

    `reads` is the getter that reads an existing header from a carrier that is not a mapping.
    """

    def __init__(
        self,
        sends: Callable[[], Stamp | VectorClock] | None = None,
        *,
        reads: Getter[Any] = default_getter,
    ) -> None:
        self._sends, self._reads = sends, reads

    @property
    def fields(self) -> set[str]:
        """The headers that `inject` may set."""
        return {HEADER}

    def inject(
        self,
        carrier: CarrierT,
        context: Context | None = None,
        setter: Setter[CarrierT] = default_setter,
    ) -> None:
        """Add the clock to the carrier's `baggage` header, replacing any earlier clock.

        A member is omitted if it exceeds 4,096 bytes, or if it would make the header exceed 8,192
        bytes. The current span then gets a `spanproof.vector_clock.dropped` event.
        """
        context = get_current() if context is None else context
        sent = self._sends() if self._sends else stamp_of(context) or clock_of(context)
        stamp = sent if isinstance(sent, Stamp) else None
        clock = sent.clock if isinstance(sent, Stamp) else sent
        if clock is None or not len(clock):
            return
        found = _members(carrier, self._reads)
        # What cannot be read back may be the context's baggage, which must not be lost.
        entries = baggage.get_all(context).items() if found is None else ()
        before = found or [_member(key, str(value)) for key, value in entries]
        members = [member for member in before if member and _key(member) not in _OURS]
        for key, text in _told(clock, stamp):
            member = _member(key, text)
            whole = sum(map(len, members)) + len(members) + len(member)
            if len(member) <= MEMBER_BYTES_MAX and whole <= HEADER_BYTES_MAX:
                members.append(member)
            else:
                _say_dropped(context, key, len(member), whole)
        if members or before:
            setter.set(carrier, HEADER, ",".join(members))

    def extract(
        self,
        carrier: CarrierT,
        context: Context | None = None,
        getter: Getter[CarrierT] = default_getter,
    ) -> Context:
        """Return the context with the clock and stamp from the carrier's `baggage` header added.

        If the header has no clock, or a malformed one, the context is returned unchanged.
        """
        context = get_current() if context is None else context
        found: dict[str, str] = {}
        for member in _members(carrier, getter, header_max=HEADER_BYTES_MAX) or ():
            key, _equals, value = member.partition("=")
            if key.strip() in _OURS:
                found.setdefault(key.strip(), value.partition(";")[0].strip())
        try:
            texts = {key: unescaped(value) for key, value in found.items()}
        except TraceError:
            return context
        clock = _clock(texts.get(BAGGAGE_KEY, ""))
        if clock is None:
            return context
        stamp = _stamp(clock, texts[BAGGAGE_SENT_KEY]) if BAGGAGE_SENT_KEY in texts else None
        return with_stamp(stamp, context) if stamp else with_clock(clock, context)


def _told(clock: VectorClock, stamp: Stamp | None) -> Iterator[tuple[str, str]]:
    yield BAGGAGE_KEY, baggage_text(clock.counts())
    if stamp:
        yield BAGGAGE_SENT_KEY, stamp.sent_text()


def _member(key: str, text: str) -> str:
    """A list-member; what is not a letter, a digit or one of "-._~" is percent-encoded."""
    return f"{quote(key, safe='')}={quote(text, safe='')}"


def _key(member: str) -> str:
    return member.partition("=")[0].strip()


def _members(carrier: Any, getter: Getter[Any], header_max: int | None = None) -> list[str] | None:
    """The members of a carrier's headers; None where it cannot be read."""
    headers: Any
    try:
        headers = getter.get(carrier, HEADER) or []
        headers = [headers] if isinstance(headers, str) else list(headers)
    except (AttributeError, LookupError, TypeError, ValueError):  # no carrier of this getter's
        return None
    return [
        member.strip()
        for header in headers[:_HEADERS_MAX]
        if isinstance(header, str) and (header_max is None or len(header) <= header_max)
        for member in header.split(",")
    ]


def _say_dropped(context: Context, key: str, n_bytes: int, whole: int) -> None:
    trace.get_current_span(context).add_event(
        DROPPED,
        {
            DROPPED_KEY: key,
            DROPPED_MEMBER_BYTES: n_bytes,
            DROPPED_HEADER_BYTES: whole,
        },
    )
