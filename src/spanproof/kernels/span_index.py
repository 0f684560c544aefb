"""What an index needs of each span of a request, in one pass that decodes nothing.

Source: protobuf.dev, "Encoding"; opentelemetry-proto v1.11, trace.proto. Oracle: the decoder.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import byte

# A span's row of bytes: its trace id, span id, parent's id, start and end.
AT_TRACE, AT_SPAN, AT_PARENT, AT_START, AT_END, ROW_BYTES = 0, 16, 24, 32, 40, 48
# Its row of numbers: where it begins, where its service's name and its excerpt are, its links,
# and whether it has an attribute `error`, or its resource, its scope, an event or a link has.
OFFSET, SERVICE_AT, SERVICE_SIZE, EXCERPT_AT, EXCERPT_SIZE = 0, 1, 2, 3, 4
N_LINKS, HAS_ERROR_KEY, ROW_NUMBERS = 5, 6, 7
LINK_BYTES = 24  # the trace id and the span id of its target
KEY_BYTES_MAX = 62
# The role of an attribute. An ADDRESS, a URL or a path, does not name a server's span with a ROUTE.
NO_ROLE, KEPT, SERVICE, ERROR, ROUTE, ADDRESS = 0, 1, 2, 3, 4, 5

_FIRST, _SECOND = 0x0A, 0x12  # tags of the fields 1 and 2, if they have a length
_PARENT, _NAME, _KIND, _START, _END, _ATTRIBUTE, _STATUS = 0x22, 0x2A, 0x30, 0x39, 0x41, 0x4A, 0x7A
_EVENT, _LINK, _STATUS_CODE, _SERVER = 0x5A, 0x6A, 0x18, 2
_THIRD, _FOURTH = 0x1A, 0x22  # those of the attributes of a scope or an event, and of a link


@inline
def read_length(data, pos, end):
    """(the low 35 bits of a varint, the position after it)."""
    value, shift = 0, 0
    while pos < end:
        part = byte(data, pos)
        pos += 1
        if shift < 35:
            value |= (part & 0x7F) << shift
        shift += 7
        if part < 0x80:
            break
    return value, pos


@inline
def next_field(data, pos, end):
    """(tag, where its content begins, where it ends). A group is one field."""
    if pos + 1 < end and (byte(data, pos) & 0x87) == 2 and byte(data, pos + 1) < 0x80:
        return byte(data, pos), pos + 2, min(pos + 2 + byte(data, pos + 1), end)
    first, content, groups = -1, pos, 0
    while pos < end and (first < 0 or groups > 0):
        tag, pos = read_length(data, pos, end)
        wire, size = tag & 7, 0
        if wire == 2:
            size, pos = read_length(data, pos, end)
        if first < 0:
            first, content = tag, pos
        if wire == 0:
            _value, pos = read_length(data, pos, end)
        groups += (wire == 3) - (wire == 4)
        pos += size + 8 * (wire == 1) + 4 * (wire == 5)
    return first, content, min(pos, end)


@inline
def find_last(data, pos, end, wanted):
    """Where the content of the last field with this tag begins and ends; empty if there is none."""
    start, stop = pos, pos
    while pos < end:
        tag, content, pos = next_field(data, pos, end)
        if tag == wanted:
            start, stop = content, pos
    return start, stop


@inline
def find_role(data, pos, end, keys, firsts):
    """That of this KeyValue."""
    start, stop = find_last(data, pos, end, _FIRST)
    size = stop - start
    if size == 0 or size > KEY_BYTES_MAX:
        return NO_ROLE
    at = int(firsts[size])
    while at < firsts[size + 1]:
        k = size - 1  # keys differ more at their ends
        while k >= 0 and byte(data, start + k) == byte(keys, at + k):
            k -= 1
        if k < 0:
            return byte(keys, at + size)
        at += size + 1
    return NO_ROLE


@inline
def has_text(data, pos, end):
    """Whether the value of this KeyValue is nothing but a text, which is not empty."""
    value, value_end = find_last(data, pos, end, _SECOND)
    tag, start, stop = next_field(data, value, value_end)
    return tag == _FIRST and start < stop and stop == value_end


@inline
def has_error_key(data, pos, end, tag_of_attributes, keys, firsts):
    is_there = False
    while pos < end:
        tag, pair, pos = next_field(data, pos, end)
        if tag == tag_of_attributes and find_role(data, pair, pos, keys, firsts) == ERROR:
            is_there = True
    return is_there


@inline
def read_resource(data, pos, end, keys, firsts):
    """Of a ResourceSpans: (where its service's name begins, where it ends, its HAS_ERROR_KEY)."""
    start, stop, has_error = 0, 0, False
    while pos < end:
        tag, inner, pos = next_field(data, pos, end)
        while tag == _FIRST and inner < pos:
            own, pair, inner = next_field(data, inner, pos)
            role = find_role(data, pair, inner, keys, firsts) if own == _FIRST else NO_ROLE
            has_error = has_error or role == ERROR
            if role == SERVICE:
                value, value_end = find_last(data, pair, inner, _SECOND)
                start, stop = find_last(data, value, value_end, _FIRST)
    return start, stop, has_error


@inline
def copy(data, start, stop, target, at):
    for k in range(stop - start):
        target[uint64(at + k)] = data[uint64(start + k)]
    return at + stop - start


@inline
def copy_addresses(data, pos, end, keys, firsts, target, at):
    while pos < end:
        tag, content, after = next_field(data, pos, end)
        if tag == _ATTRIBUTE and find_role(data, content, after, keys, firsts) == ADDRESS:
            at = copy(data, pos, after, target, at)
        pos = after
    return at


@inline
def read_span(data, pos, end, keys, firsts, rows, row, excerpts, written, links, linked):
    """Fill in the row that begins at `row`, and append the excerpt and the links.

    Returns (where the excerpts end, where the links end, its own HAS_ERROR_KEY).
    """
    has_error, is_server, n_routes, n_texts = False, False, 0, 0
    addresses, addresses_end = end, pos
    for k in range(ROW_BYTES):
        rows[uint64(row + k)] = 0
    while pos < end:
        tag, content, after = next_field(data, pos, end)
        size = after - content
        if tag == _ATTRIBUTE:
            role = find_role(data, content, after, keys, firsts)
            if role == ERROR:
                has_error = True
            elif role == ADDRESS:
                addresses, addresses_end = min(addresses, pos), after
            elif role != NO_ROLE:
                written = copy(data, pos, after, excerpts, written)
            if role == ROUTE:
                n_routes += 1
                n_texts += has_text(data, content, after)
        elif tag == _NAME or tag == _KIND:
            written = copy(data, pos, after, excerpts, written)
            if tag == _KIND:
                is_server = size == 1 and byte(data, content) == _SERVER
        elif tag == _FIRST and size == 16:
            copy(data, content, after, rows, row + AT_TRACE)
        elif tag == _SECOND and size == 8:
            copy(data, content, after, rows, row + AT_SPAN)
        elif (tag == _START or tag == _END) and size == 8:
            copy(data, content, after, rows, row + (AT_START if tag == _START else AT_END))
        elif tag == _PARENT:
            for k in range(8):
                rows[uint64(row + AT_PARENT + k)] = 0
            for k in range(size):  # an id of another length stays set, but names no span
                rows[uint64(row + AT_PARENT + k % 8)] |= data[uint64(content + k)]
        elif tag == _STATUS:
            start, stop = find_last(data, content, after, _STATUS_CODE)
            if stop > start:
                excerpts[written], excerpts[written + 2] = _STATUS, _STATUS_CODE
                excerpts[written + 1] = 1 + stop - start
                written = copy(data, start, stop, excerpts, written + 3)
        elif tag == _EVENT:
            has_error |= has_error_key(data, content, after, _THIRD, keys, firsts)
        elif tag == _LINK:
            has_error |= has_error_key(data, content, after, _FOURTH, keys, firsts)
            start, stop = find_last(data, content, after, _FIRST)
            span_start, span_stop = find_last(data, content, after, _SECOND)
            if stop - start == 16 and span_stop - span_start == 8:
                linked = copy(data, start, stop, links, linked)
                linked = copy(data, span_start, span_stop, links, linked)
        pos = after
    if not (is_server and n_routes > 0 and n_texts == n_routes):
        written = copy_addresses(data, addresses, addresses_end, keys, firsts, excerpts, written)
    return written, linked, has_error


@kernel(i8(ro(u1), ro(u1), ro(i4), out(u1), out(i4), out(u1), out(u1)))
def scan_spans(data, keys, firsts, rows, numbers, excerpts, links):
    """The ids, the times, the service and an excerpt of each span.

    An excerpt is a Span message with only the name, the kind, the status code and some attributes.

    data      uint8[b]      read     requests that `outline` accepts, one after another
    keys      uint8[t]      read     each followed by its role, the shortest first
    firsts    int32[64]     read     where the keys of each length begin
    rows      uint8[48 n]   written  see AT_TRACE
    numbers   int32[7 n]    written  see OFFSET
    excerpts  uint8[b]      written
    links     uint8[b]      written  see LINK_BYTES
    Returns the number of spans. If that is over n, call again with more room.
    O(fields + bytes copied), no allocation.
    """
    pos, n, written, linked = 0, 0, 0, 0
    while pos < data.size:
        tag, resource, pos = next_field(data, pos, data.size)
        if tag != _FIRST:
            continue
        service, service_end, is_marked = read_resource(data, resource, pos, keys, firsts)
        while resource < pos:
            tag, scope, resource = next_field(data, resource, pos)
            first, is_scope_marked = n, False
            while tag == _SECOND and scope < resource:
                offset = scope
                own, span, scope = next_field(data, scope, resource)
                if own == _FIRST:
                    is_scope_marked |= has_error_key(data, span, scope, _THIRD, keys, firsts)
                if own == _SECOND and (n + 1) * ROW_NUMBERS <= numbers.size:
                    at, linked_before = n * ROW_NUMBERS, linked
                    numbers[at + OFFSET], numbers[at + EXCERPT_AT] = offset, written
                    numbers[at + SERVICE_AT] = service
                    numbers[at + SERVICE_SIZE] = service_end - service
                    written, linked, has_error = read_span(
                        data, span, scope, keys, firsts,
                        rows, n * ROW_BYTES, excerpts, written, links, linked,
                    )  # fmt: skip
                    numbers[at + EXCERPT_SIZE] = written - numbers[at + EXCERPT_AT]
                    numbers[at + N_LINKS] = (linked - linked_before) // LINK_BYTES
                    numbers[at + HAS_ERROR_KEY] = 1 if has_error or is_marked else 0
                n += own == _SECOND
            if is_scope_marked:  # the scope may follow its spans
                for k in range(first, min(n, numbers.size // ROW_NUMBERS)):
                    numbers[k * ROW_NUMBERS + HAS_ERROR_KEY] = 1
    return n
