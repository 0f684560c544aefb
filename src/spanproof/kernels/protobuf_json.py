"""OTLP messages as JSON, straight from their protobuf, a buffer at a time.

What is rare is left to the caller, as a hole in the text: a double, bytes, and a message with a
field that replaces or joins an earlier one, or with a list that other fields interrupt.

Source: protobuf.dev, "Encoding". Oracle: `tests/oracles/otlp_json.py`.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import byte

# A row of parts: its level (0 to 2), where its content begins and ends, and a span's id.
LEVEL, BEGIN, END, ID_HIGH, ID_LOW, PART_WIDTH = 0, 1, 2, 3, 4, 5
# A row of holes: its kind of message or of value, BEGIN, END, and its place in the text.
KIND, PLACE, HOLE_WIDTH, DOUBLE_HOLE, BYTES_HOLE = 0, 3, 4, -1, -2
# A row of rules, for each kind of message and each tag below TAGS.
TYPE, CHILD, FLAGS, NAME_AT, NAME_END, RULE_WIDTH, TAGS = 0, 1, 2, 3, 4, 5, 256
UNKNOWN, MESSAGE, STRING, HEX, BYTES, BOOL, UINT32, SINT32, ENUM, INT64, UINT64 = range(11)
FIXED32, FIXED64, SFIXED64, DOUBLE = range(11, 15)
REPEATED, ONE_OF, PACKED = 1, 2, 4
# The stack begins with the state between two calls. A frame for each open message follows.
ROW, _STATE_WIDTH, _FRAME_WIDTH = 0, 8, 3
STACK = _STATE_WIDTH + 128 * _FRAME_WIDTH

_RESOURCE_SPANS, _SPAN_ID, _WORD = 0x0A, 0x12, 0xFFFFFFFF
_TAG_WITHIN = 0x12  # of the ScopeSpans in a ResourceSpans, and of the spans in those
_FIELD_BYTES_MAX = 64  # of a field's text without its content, with the brackets before it
_QUOTE, _COMMA, _BACKSLASH, _MINUS, _ZERO = b'",\\-0'
_OPEN, _CLOSE, _CLOSE_LIST, _NEWLINE = b"{}]\n"
_TRUE, _FALSE = (int.from_bytes(word, "little") for word in (b"true", b"false"))
_ESCAPE = int.from_bytes(b"\\u00", "little")
_LETTERS = int.from_bytes(b"btn fr", "little")  # of the escapes of the characters 8 to 13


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
    pos, n, resource_end, scope_end = 0, 0, 0, 0
    while pos < data.size:
        level = 2 if pos < scope_end else 1 if pos < resource_end else 0
        end = scope_end if level == 2 else resource_end if level == 1 else data.size
        tag, content, after = next_field(data, pos, end)
        pos = after
        if tag != (_RESOURCE_SPANS if level == 0 else _TAG_WITHIN):
            continue
        high, low, at, row = 0, 0, content, n * PART_WIDTH
        if level == 0:
            pos, resource_end = content, after
        elif level == 1:
            pos, scope_end = content, after
        while level == 2 and at < after:
            tag, begin, at = next_field(data, at, after)
            if tag == _SPAN_ID:
                high, low = read_word(data, begin, at), read_word(data, begin + 4, at)
        if row + PART_WIDTH <= parts.size:
            parts[row + LEVEL], parts[row + BEGIN], parts[row + END] = level, content, after
            parts[row + ID_HIGH], parts[row + ID_LOW] = high, low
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
        elif character >= 0x20:
            at = put(text, put(text, at, _BACKSLASH), character)
        elif 8 <= character <= 13 and character != 11:
            at = put(text, put(text, at, _BACKSLASH), _LETTERS >> 8 * (character - 8) & 0xFF)
        else:
            at = put_hex(text, put_word(text, at, _ESCAPE), character)
    return at


@inline
def put_scalar(text, at, kind, data, pos, end, high, low):
    """`high` and `low` are the halves of a number."""
    if kind == BOOL:
        return put_word(text, at, _TRUE if high | low else _FALSE)
    if kind in (ENUM, SINT32) and low >> 31:
        return put_digits(text, put(text, at, _MINUS), 2**32 - low, 1)
    if kind in (ENUM, SINT32, UINT32, FIXED32):
        return put_digits(text, at, low, 1)
    at = put(text, at, _QUOTE)
    if kind == STRING:
        at = put_string(text, at, data, pos, end)
    elif kind == HEX:
        for k in range(pos, end):
            at = put_hex(text, at, byte(data, k))
    elif kind in (INT64, SFIXED64) and high >> 31:
        at = put_number(text, put(text, at, _MINUS), _WORD - high + (low == 0), -low & _WORD)
    else:
        at = put_number(text, at, high, low)
    return put(text, at, _QUOTE)


@inline
def read_scalar(data, pos, end, kind):
    """(the high half of a number, its low half, whether it is the default)."""
    if kind in (MESSAGE, STRING, HEX, BYTES):
        return 0, 0, kind != MESSAGE and pos == end
    if kind >= FIXED32:
        high, low = read_word(data, pos + 4, end), read_word(data, pos, end)
    else:
        high, low, _after = read_varint(data, pos, end)
    if kind in (SFIXED64, DOUBLE):  # most of these are optional, so that 0 differs from none
        return high, low, end - pos < 8
    if kind == SINT32:
        low = low >> 1 ^ -(low & 1) & _WORD
    return high, low, low == 0 and (high == 0 or kind in (UINT32, SINT32, ENUM))


@inline
def is_regular(data, pos, end, rules, kind):
    """Whether each field of this message comes once, and each list in one stretch."""
    seen, listing = 0, 0
    while pos < end:
        tag, _content, pos = next_field(data, pos, end)
        rule = (kind * TAGS + tag) * RULE_WIDTH
        if tag == listing or tag >= TAGS or rules[uint64(rule + TYPE)] == UNKNOWN:
            continue
        flags = int(rules[uint64(rule + FLAGS)])
        bit = 1 if flags & ONE_OF else 1 << (tag >> 3)
        if seen & bit:
            return False
        seen, listing = seen | bit, tag if flags & REPEATED else 0
    return True


@inline
def put_hole(holes, at, kind, begin, end, place):
    holes[at + KIND], holes[at + BEGIN], holes[at + END] = kind, begin, end
    holes[at + PLACE] = place
    return at + HOLE_WIDTH


@kernel(i8(ro(u1), ro(i8), ro(i8), i8, ro(i4), ro(u1), out(u1), out(i8), out(i8)))
def write_messages(data, begins, ends, root, rules, names, text, holes, stack):
    """Write the JSON of messages, each on a line, until `text` or `holes` is full.

    data    uint8[b]               read     well-formed protobuf
    begins  int64[n]               read     where the content of each message begins
    ends    int64[n]               read     where it ends
    root    int64                           their kind
    rules   int32[r]               read     RULE_WIDTH numbers for each kind of message and tag
    names   uint8[m]               read     `"name":` or `"name":[` of each field
    text    uint8[t]               written  the JSON
    holes   int64[h * HOLE_WIDTH]  written  in the order of the text; then a row with its end
    stack   int64[STACK]           written  zeros at first; at ROW, how many lines are complete
    Returns the number of holes. O(bytes), no allocation.
    """
    row, pos, top, packed_end = int(stack[ROW]), int(stack[1]), int(stack[2]), int(stack[3])
    # Of the innermost open message. `listing` is the tag of its list that is open.
    kind, end, listing, has_fields = int(stack[4]), int(stack[5]), int(stack[6]), int(stack[7])
    at, hole = 0, 0
    while row < min(begins.size, ends.size):
        if at + _FIELD_BYTES_MAX > text.size or hole + 2 * HOLE_WIDTH > holes.size:
            break
        if top == 0:
            child, content, pos = root, int(begins[row]), min(int(ends[row]), data.size)
        elif pos >= end:
            at = put(text, put(text, at, _CLOSE_LIST) if listing else at, _CLOSE)
            top, has_fields = top - _FRAME_WIDTH, 1
            frame = _STATE_WIDTH + top
            kind, end, listing = int(stack[frame]), int(stack[frame + 1]), int(stack[frame + 2])
            if top == 0:
                at, row, packed_end = put(text, at, _NEWLINE), row + 1, 0
            continue
        else:
            tag, content, after = listing, pos, packed_end
            if pos >= packed_end:
                tag, content, after = next_field(data, pos, end)
            rule = (kind * TAGS + (tag if tag < TAGS else 0)) * RULE_WIDTH
            sort, flags = int(rules[uint64(rule + TYPE)]), int(rules[uint64(rule + FLAGS)])
            if flags & PACKED:  # one number at a time
                packed_end = after
                after = read_varint(data, content, after)[2] if sort == UINT64 else content + 8
                after = min(after, packed_end)
            high, low, is_default = read_scalar(data, content, after, sort)
            if sort == UNKNOWN or (is_default and (flags == 0 or sort == DOUBLE)):
                pos = after
                continue
            if sort in (STRING, HEX) and at + _FIELD_BYTES_MAX + 6 * (after - content) > text.size:
                break
            if listing and tag != listing:
                at = put(text, at, _CLOSE_LIST)
            if has_fields:
                at = put(text, at, _COMMA)
            if tag != listing:
                at = put_name(text, at, rules, rule, names)
                listing = tag if flags & REPEATED else 0
            child, pos, has_fields = int(rules[uint64(rule + CHILD)]), after, 1
            if sort in (DOUBLE, BYTES):
                child = DOUBLE_HOLE if sort == DOUBLE else BYTES_HOLE
            elif sort != MESSAGE:
                at = put_scalar(text, at, sort, data, content, pos, high, low)
                continue
        frame = _STATE_WIDTH + top
        has_room = frame + _FRAME_WIDTH <= stack.size
        if child >= 0 and has_room and is_regular(data, content, pos, rules, child):
            stack[frame], stack[frame + 1], stack[frame + 2] = kind, end, listing
            kind, end, listing, has_fields = child, pos, 0, 0
            at, pos, top = put(text, at, _OPEN), content, top + _FRAME_WIDTH
        else:
            hole = put_hole(holes, hole, child, content, pos, at)
            if top == 0:
                at, row = put(text, at, _NEWLINE), row + 1
    stack[ROW], stack[1], stack[2], stack[3] = row, pos, top, packed_end
    stack[4], stack[5], stack[6], stack[7] = kind, end, listing, has_fields
    put_hole(holes, hole, 0, 0, 0, at)
    return hole // HOLE_WIDTH
