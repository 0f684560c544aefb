"""Requests of spans as OTLP/JSON, straight from their protobuf and in any order of their parts.

A part is a span, or a ResourceSpans or ScopeSpans without its list. What is rare is left to the
caller, as a hole in the text: a message with a double or bytes, with a field that must replace or
be merged with an earlier one, or with a list that other fields interrupt.

Oracle: `formats.otlp.json_objects.read_objects`, which names the sources.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import byte

# A row of parts: its level (0 to 2), where its content begins and ends, and a span's id.
LEVEL, BEGIN, END, ID_HIGH, ID_LOW, PART_WIDTH = 0, 1, 2, 3, 4, 5
# Instead of an id, the others have where the first unbroken stretch of their list begins and ends.
_LIST_BEGIN, _LIST_END = ID_HIGH, ID_LOW
# A row of holes: its kind of message, BEGIN, END, and its place in the text.
KIND, PLACE, HOLE_WIDTH = 0, 3, 4
# A row of rules, for each kind of message and each tag below TAGS.
TYPE, CHILD, FLAGS, NAME_AT, NAME_END, RULE_WIDTH, TAGS = 0, 1, 2, 3, 4, 5, 256
UNKNOWN, MESSAGE, STRING, HEX, UINT32, ENUM, FIXED32, FIXED64, INT64, BOOL, OTHER = range(11)
REPEATED, ONE_OF = 1, 2
TAG_WITHIN = 0x12  # of the ScopeSpans in a ResourceSpans, and of the spans in those
STACK = 7 * 128

_RESOURCE_SPANS, _SPAN_ID, _WORD = 0x0A, 0x12, 0xFFFFFFFF
_FIELD_BYTES_MAX = 64  # of a field's text without its content, with the brackets before it
_QUOTE, _COMMA, _BACKSLASH, _MINUS, _ZERO = b'",\\-0'
_OPEN, _CLOSE, _CLOSE_LIST, _NEWLINE = b"{}]\n"
_TRUE, _FALSE = (int.from_bytes(word, "little") for word in (b"true", b"false"))
_ESCAPE = int.from_bytes(b"\\u00", "little")


@inline
def read_varint(data, pos, end):
    """(its high 32 bits, its low 32 bits, the position after it)."""
    low, high, shift = 0, 0, 0
    while pos < end:
        part = byte(data, pos)
        pos += 1
        if shift < 35:
            low |= (part & 0x7F) << shift
        elif shift < 70:
            high |= (part & 0x7F) << (shift - 35)
        shift += 7
        if part < 0x80:
            break
    return (high << 3 | low >> 32) & _WORD, low & _WORD, pos


@inline
def next_field(data, pos, end):
    """(tag, where its content begins, where it ends). A group is one field."""
    if pos + 1 < end and (byte(data, pos) & 0x87) == 2 and byte(data, pos + 1) < 0x80:
        return byte(data, pos), pos + 2, min(pos + 2 + byte(data, pos + 1), end)
    first, content, groups = -1, pos, 0
    while pos < end and (first < 0 or groups > 0):
        _high, tag, pos = read_varint(data, pos, end)
        wire, size = tag & 7, 0
        if wire == 2:
            _high, size, pos = read_varint(data, pos, end)
        if first < 0:
            first, content = tag, pos
        if wire == 0:
            _high, _low, pos = read_varint(data, pos, end)
        groups += (wire == 3) - (wire == 4)
        pos += size + 8 * (wire == 1) + 4 * (wire == 5)
    return first, content, min(pos, end)


@inline
def read_word(data, pos, end):
    """Up to four bytes, the lowest first."""
    word = 0
    for k in range(min(end - pos, 4)):
        word |= byte(data, pos + k) << 8 * k
    return word


@kernel(i8(ro(u1), out(i8)))
def list_parts(data, parts):
    """Find the ResourceSpans, ScopeSpans and spans of a request, in their order.

    data   uint8[b]               read     a request that `outline` accepts
    parts  int64[n * PART_WIDTH]  written  the first n of them
    Returns how many there are. O(fields of the parts), no allocation.
    """
    pos, n, resource_end, scope_end, resource, scope = 0, 0, 0, 0, 0, 0
    while pos < data.size:
        level = 2 if pos < scope_end else 1 if pos < resource_end else 0
        end = scope_end if level == 2 else resource_end if level == 1 else data.size
        tag, content, after = next_field(data, pos, end)
        before, pos = pos, after
        if tag != (_RESOURCE_SPANS if level == 0 else TAG_WITHIN):
            continue
        high, low, at, row = 0, 0, content, n * PART_WIDTH
        if level == 0:
            pos, resource_end, resource = content, after, row
        elif level == 1:
            pos, scope_end, scope = content, after, row
        while level == 2 and at < after:
            tag, begin, at = next_field(data, at, after)
            if tag == _SPAN_ID:
                high, low = read_word(data, begin, at), read_word(data, begin + 4, at)
        if row + PART_WIDTH <= parts.size:
            parts[row + LEVEL], parts[row + BEGIN], parts[row + END] = level, content, after
            parts[row + ID_HIGH], parts[row + ID_LOW] = high, low
            owner = scope if level == 2 else resource
            if level > 0 and parts[owner + _LIST_END] == 0:
                parts[owner + _LIST_BEGIN] = parts[owner + _LIST_END] = before
            if level > 0 and parts[owner + _LIST_END] == before:
                parts[owner + _LIST_END] = after
        n += 1
    return n


@inline
def put(text, at, character):
    text[uint64(at)] = character
    return at + 1


@inline
def put_word(text, at, characters):
    """The bytes of a number, the lowest first."""
    while characters:
        at = put(text, at, characters & 0xFF)
        characters >>= 8
    return at


@inline
def put_name(text, at, rules, rule, names):
    begin, size = int(rules[rule + NAME_AT]), int(rules[rule + NAME_END] - rules[rule + NAME_AT])
    for k in range(size):
        text[uint64(at + k)] = names[uint64(begin + k)]
    return at + size


@inline
def put_hex(text, at, value):
    high, low = value >> 4, value & 15
    at = put(text, at, high + (_ZERO if high < 10 else 87))
    return put(text, at, low + (_ZERO if low < 10 else 87))


@inline
def put_digits(text, at, value, n_min):
    n, rest = 1, uint64(value)
    while rest >= uint64(10):
        n, rest = n + 1, rest // uint64(10)
    n, rest = max(n, n_min), uint64(value)
    for k in range(n):
        text[uint64(at + n - 1 - k)] = uint64(_ZERO) + rest % uint64(10)
        rest //= uint64(10)
    return at + n


@inline
def put_number(text, at, high, low):
    """A number of 64 bits without a sign, by long division."""
    carried = (high % 10**9) << 32 | low
    billions = ((high // 10**9) << 32) + carried // 10**9
    if billions:
        at = put_digits(text, at, billions, 1)
    return put_digits(text, at, carried % 10**9, 9 if billions else 1)


@inline
def put_string(text, at, data, pos, end):
    needs_escape = False
    for k in range(end - pos):  # without a branch, so that it takes many bytes at a time
        text[uint64(at + k)] = plain = data[uint64(pos + k)]
        needs_escape |= (plain < 0x20) | (plain == _QUOTE) | (plain == _BACKSLASH)
    if not needs_escape:
        return at + end - pos
    for k in range(pos, end):
        character = byte(data, k)
        if character >= 0x20 and character != _QUOTE and character != _BACKSLASH:
            at = put(text, at, character)
        elif character >= 0x20 or character == _NEWLINE:
            at = put(text, put(text, at, _BACKSLASH), character if character >= 0x20 else 0x6E)
        else:
            at = put_hex(text, put_word(text, at, _ESCAPE), character)
    return at


@inline
def put_scalar(text, at, kind, data, pos, end, high, low):
    """`high` and `low` are the halves of a number."""
    if kind == BOOL:
        return put_word(text, at, _TRUE if high | low else _FALSE)
    if kind == ENUM and low >> 31:
        return put_digits(text, put(text, at, _MINUS), 2**32 - low, 1)
    if kind in (ENUM, UINT32, FIXED32):
        return put_digits(text, at, low, 1)
    at = put(text, at, _QUOTE)
    if kind == STRING:
        at = put_string(text, at, data, pos, end)
    elif kind == HEX:
        for k in range(pos, end):
            at = put_hex(text, at, byte(data, k))
    elif kind == INT64 and high >> 31:
        at = put_number(text, put(text, at, _MINUS), _WORD - high + (low == 0), -low & _WORD)
    else:
        at = put_number(text, at, high, low)
    return put(text, at, _QUOTE)


@inline
def read_scalar(data, pos, end, kind):
    """(the high half of a number, its low half, whether it is the default)."""
    if kind in (MESSAGE, STRING, HEX):
        return 0, 0, kind != MESSAGE and pos == end
    if kind in (FIXED32, FIXED64):
        high, low = read_word(data, pos + 4, end), read_word(data, pos, end)
    else:
        high, low, _after = read_varint(data, pos, end)
    return high, low, low == 0 and (high == 0 or kind in (UINT32, ENUM))


@kernel(i8(ro(u1), ro(i8), ro(i4), ro(i4), ro(u1), out(u1), out(i8), out(i8), out(i8)))
def write_parts(data, parts, kinds, rules, names, text, ends, holes, stack):
    """Write the JSON of these parts behind each other, but for the last one.

    A ResourceSpans or ScopeSpans ends with its list open. A span closes the lists that the next
    part is outside of, and ends with a comma. A hole is a whole message, or such an open one.

    data    uint8[b]               read     a request that `outline` accepts
    parts   int64[n * PART_WIDTH]  read     rows of `list_parts`
    kinds   int32[3]               read     the kind of message at each level
    rules   int32[r]               read     RULE_WIDTH numbers for each kind of message and tag
    names   uint8[m]               read     `"name":` or `"name":[` of each field
    text    uint8[t]               written  the JSON
    ends    int64[n - 1]           written  where the text of each part ends
    holes   int64[h * HOLE_WIDTH]  written  in the order of the text
    stack   int64[STACK]           written  scratch
    Returns the number of holes, or −1 if `text` or `holes` is too short. O(bytes), no allocation.
    """
    at, n_holes = 0, 0
    for part in range(min(ends.size, parts.size // PART_WIDTH - 1)):
        row = part * PART_WIDTH
        level, begin, end = int(parts[row + LEVEL]), int(parts[row + BEGIN]), int(parts[row + END])
        kind, pos, top = int(kinds[level]), begin, 0
        # Of the current message: the fields so far, the list that is open, what to rewind to.
        seen, listing, opened, holes_before = 0, 0, at, n_holes
        if at + _FIELD_BYTES_MAX > text.size:
            return -1
        at = put(text, at, _OPEN)
        while True:
            is_hole = False
            if at + _FIELD_BYTES_MAX > text.size:
                return -1
            if top == 0 and level < 2 and pos == parts[row + _LIST_BEGIN]:
                pos = int(parts[row + _LIST_END])
            if pos < end:
                tag, content, pos = next_field(data, pos, end)
                if tag >= TAGS or (top == 0 and level < 2 and tag == TAG_WITHIN):
                    continue
                rule = (kind * TAGS + tag) * RULE_WIDTH
                sort, flags = int(rules[rule + TYPE]), int(rules[rule + FLAGS])
                if sort == UNKNOWN:
                    continue
                is_again = seen != 0 if flags & ONE_OF else (seen >> (tag >> 3)) & 1 != 0
                is_hole = sort == OTHER or (is_again and tag != listing) or top + 7 > stack.size
                if not is_hole:
                    seen |= 1 << (tag >> 3)
                    high, low, is_default = read_scalar(data, content, pos, sort)
                    if is_default and flags == 0:
                        continue
                    if sort != MESSAGE and at + _FIELD_BYTES_MAX + 6 * (pos - content) > text.size:
                        return -1
                    if listing and tag != listing:
                        at = put(text, at, _CLOSE_LIST)
                    if at > opened + 1:
                        at = put(text, at, _COMMA)
                    if tag != listing:
                        at = put_name(text, at, rules, rule, names)
                        listing = tag if flags & REPEATED else 0
                    if sort != MESSAGE:
                        at = put_scalar(text, at, sort, data, content, pos, high, low)
                        continue
                    stack[top], stack[top + 1], stack[top + 2] = kind, begin, end
                    stack[top + 3], stack[top + 4] = seen, listing
                    stack[top + 5], stack[top + 6] = opened, holes_before
                    kind, begin, end, top = int(rules[rule + CHILD]), content, pos, top + 7
                    seen, listing, opened, holes_before, pos = 0, 0, at, n_holes, content
                    at = put(text, at, _OPEN)
                    continue
            if is_hole:
                hole, n_holes = holes_before * HOLE_WIDTH, holes_before + 1
                if hole + HOLE_WIDTH > holes.size:
                    return -1
                holes[hole + KIND], holes[hole + BEGIN], holes[hole + END] = kind, begin, end
                holes[hole + PLACE] = at = opened
            elif top == 0 and level < 2:
                at = put(text, at, _COMMA) if at > opened + 1 else at
                at = put_name(text, at, rules, (kind * TAGS + TAG_WITHIN) * RULE_WIDTH, names)
            else:
                at = put(text, put(text, at, _CLOSE_LIST) if listing else at, _CLOSE)
            if top == 0:
                break
            pos, top = end, top - 7
            kind, begin, end = int(stack[top]), int(stack[top + 1]), int(stack[top + 2])
            seen, listing = int(stack[top + 3]), int(stack[top + 4])
            opened, holes_before = int(stack[top + 5]), int(stack[top + 6])
        if level == 2:
            for _list in range(min(2 - parts[row + PART_WIDTH + LEVEL], 2)):
                at = put(text, put(text, at, _CLOSE_LIST), _CLOSE)
            at = put(text, at, _COMMA)
        ends[part] = at
    return n_holes
