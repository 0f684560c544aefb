"""The messages of a protobuf stream: where each one lies, and which signal it carries.

Neither kernel refuses anything. A message ends where its bytes stop being fields, and the decoder
says what is wrong with it. Source: protobuf.dev, "Encoding"; OTLP v1.11.
Oracle: tests/formats/test_frames.py.
"""

from spanproof.kernels._jit import b1, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import bits_set, byte

TRACES, METRICS, LOGS, UNDECIDED = 0, 1, 2, 3
SAMPLE = 20  # records of a request that are looked at
TAG_FIRST, TAG_SECOND, TAG_BODY = 0x0A, 0x12, 0x2A  # fields 1, 2 and 5, with a length

# The shape of a message has a bit for each field below 15 and wire type: 4 × field + one of these.
VARINT, FIXED64, LENGTH, FIXED32 = 0, 1, 2, 3
SPAN_TIMES = 1 << 4 * 7 + FIXED64 | 1 << 4 * 8 + FIXED64
LOG_TIMES = 1 << 4 * 1 + FIXED64 | 1 << 4 * 11 + FIXED64
POINT_TIMES = 1 << 4 * 2 + FIXED64 | 1 << 4 * 3 + FIXED64
# also the severity, dropped attributes and flags
OF_LOGS = LOG_TIMES | 1 << 4 * 2 + VARINT | 1 << 4 * 7 + VARINT | 1 << 4 * 8 + FIXED32
OF_SUMS = 1 << 4 * 7 + LENGTH
# What spans have, rightly or not: a parent, a kind, an end as a varint; then ids, or a name and an
# end with a length.
OF_SPANS = 1 << 4 * 4 + LENGTH | 1 << 4 * 6 + VARINT | 1 << 4 * 8 + VARINT
NOT_OF_LOGS = OF_SPANS | 1 << 4 * 1 + LENGTH | 1 << 4 * 2 + LENGTH
NOT_OF_SUMS = OF_SPANS | 1 << 4 * 5 + LENGTH | 1 << 4 * 8 + LENGTH
DATA_FIELDS = 1 << 5 | 1 << 7 | 1 << 9 | 1 << 10 | 1 << 11  # of a Metric


@inline
def read_varint(data, at, end):
    """(value, position after it) of at most five bytes; the position is −1 if there is none."""
    value, shift = 0, 0
    while at < end and shift < 35:
        one = byte(data, at)
        at += 1
        value |= (one & 0x7F) << shift
        shift += 7
        if one < 0x80:
            return value, at
    return 0, -1


@kernel(i8(ro(u1), b1, out(i8), out(i8)))
def find_frames(data, by_varint, starts, ends):
    """Cut a stream in which each message follows its length.

    data       uint8[b]  read
    by_varint  boolean            the lengths are varints; else four bytes, big-endian
    starts     int64[n]  written  where each message begins
    ends       int64[n]  written  where it ends
    Returns the number of whole messages, of which the first n are written. O(messages).
    """
    at, count = 0, 0
    while at < data.size:
        size, begin = 0, at + 4
        if by_varint:
            size, begin = read_varint(data, at, data.size)
        elif begin <= data.size:
            for k in range(at, begin):
                size = size << 8 | byte(data, k)
        if begin < 0 or size > data.size - begin:
            break
        at = begin + size
        if count < starts.size:
            starts[count] = begin
            ends[count] = at
        count += 1
    return count


@inline
def read_field(data, at, end):
    """(tag, where its content begins, where it ends); what is no field is tag 0 and the rest."""
    tag, at = read_varint(data, at, end)
    wire = tag & 7
    if tag < 8 or wire == 3 or wire == 4 or wire > 5:
        return 0, end, end
    size = 8 if wire == 1 else 4
    if wire == 2:
        size, at = read_varint(data, at, end)
    elif wire == 0:
        size = 1
        while at + size <= end and byte(data, at + size - 1) > 0x7F and size < 10:
            size += 1
    if at < 0 or size > end - at:
        return 0, end, end
    return tag, at, at + size


@inline
def find_field(data, at, end, wanted):
    """(where the content of the next field with this tag begins, where it ends), or (−1, end)."""
    while at < end:
        tag, begin, at = read_field(data, at, end)
        if tag == wanted:
            return begin, at
    return -1, end


@inline
def read_shape(data, at, end):
    """The shape of a message, with bit 0 if its bytes are not fields to the end."""
    shape = 0
    while at < end:
        tag, _begin, at = read_field(data, at, end)
        if tag < 8 * 15:
            shape |= 1 << 4 * (tag >> 3) + min(tag & 7, FIXED32)
    return shape


@inline
def has_timed_point(data, start, end):
    """Whether the first data point of what may be a Metric has a time."""
    for number in range(12):
        at = start if DATA_FIELDS >> number & 1 else end
        while at < end:
            begin, at = find_field(data, at, end, number << 3 | 2)
            if begin >= 0:
                low, high = find_field(data, begin, at, TAG_FIRST)
                if low >= 0:
                    return read_shape(data, low, high) & POINT_TIMES != 0
    return False


@inline
def has_text_body(data, at, end):
    """Whether field 5 is a value that holds text, and not the name of a span."""
    while at < end:
        begin, at = find_field(data, at, end, TAG_BODY)
        if 0 <= begin < at and byte(data, begin) == TAG_FIRST:
            if read_shape(data, begin, at) & 1 == 0:
                return True
    return False


@inline
def judge_record(data, begin, end):
    """(the signal that a record speaks for, or UNDECIDED; whether that is enough by itself)."""
    shape = read_shape(data, begin, end)
    signal, n_for, n_against = TRACES, bits_set(shape & SPAN_TIMES), 0
    if n_for == 0:
        signal, n_for, n_against = LOGS, bits_set(shape & OF_LOGS), bits_set(shape & NOT_OF_LOGS)
    if n_for == 0:
        signal, n_for, n_against = METRICS, bits_set(shape & OF_SUMS), bits_set(shape & NOT_OF_SUMS)
    if n_for > n_against or shape & LOG_TIMES != 0:
        return signal, n_for > 1 or signal == METRICS
    if has_timed_point(data, begin, end):
        return METRICS, True
    if n_for == 0 and shape & NOT_OF_LOGS == 0 and has_text_body(data, begin, end):
        return LOGS, True
    return UNDECIDED, False


@inline
def judge_request(data, at, end):
    """By the first two fields that speak for one signal, since one may have a wrong wire type."""
    first, votes, n_records = UNDECIDED, 0, 0
    resource, resource_end, scope, scope_end = 0, 0, 0, 0
    while n_records < SAMPLE:
        if 0 <= scope < scope_end:
            begin, scope = find_field(data, scope, scope_end, TAG_SECOND)
            if begin >= 0:
                n_records += 1
                signal, is_enough = judge_record(data, begin, scope)
                if signal != UNDECIDED and (is_enough or votes >> signal & 1 != 0):
                    return signal
                votes |= 1 << signal
                first = signal if first == UNDECIDED else first
        elif 0 <= resource < resource_end:
            scope, scope_end = find_field(data, resource, resource_end, TAG_SECOND)
            resource = scope_end
        elif at < end:
            resource, resource_end = find_field(data, at, end, TAG_FIRST)
            at = resource_end
        else:
            break
    return TRACES if first == UNDECIDED else first


@kernel(i8(ro(u1), ro(i8), ro(i8), out(u1)))
def find_signals(data, starts, ends, signals):
    """Decide for each request whether it has traces, metrics or logs.

    data     uint8[b]  read
    starts   int64[n]  read     where each request begins
    ends     int64[n]  read     where it ends
    signals  uint8[n]  written  TRACES, METRICS or LOGS
    Returns how many are not of traces. O(fields of the first records).
    """
    count = 0
    for i in range(starts.size):
        signal = judge_request(data, int(starts[i]), int(ends[i]))
        signals[i] = signal
        count += signal != TRACES
    return count
