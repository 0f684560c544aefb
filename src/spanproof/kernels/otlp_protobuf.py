"""The wire format of OTLP, scanned straight into columns: traces, metrics or logs.

`scan` checks every rule of the format in a stretch, and counts its rows or fills columns of a given
size. A caller that can guess the size needs only one pass. What a field means stands in
`fields`, which the caller makes from its table of messages; see `ACTION`s below. No
recursion: one explicit stack for the messages, one for what lies below an attribute.
`outline` checks a request by the same rules without decoding it, and `select` copies some of
its items.

Acceptance is that of the official parsers (upb): any order of fields, the last scalar wins,
messages given twice merge, a known field of another wire type is an unknown one, unknown
fields and closed groups are passed over (and kept, as slices). Refused, with the offset:
what `CAUSE`s name.
Source: protobuf.dev, "Encoding"; OTLP v1.11. Oracle: the official classes.
"""

from numpy import uint8, uint64

from spanproof.kernels._jit import b1, i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import utf8_fault

# fields[(kind * 32 + number) * 5 + …]: wire type (−1: no such field), action, slot, child
# message kind (or value type), and 1 where the bytes are UTF-8.
FIELD_WIDTH = 5
KIND_FIELDS = 32 * FIELD_WIDTH

ACTION_ROW = 0  # a message with a row of its own
ACTION_MERGE = 1  # a message that belongs to its parent's row; slot: presence
ACTION_ATTRIBUTE = 2  # a KeyValue
ACTION_VALUE = 3  # its AnyValue
ACTION_VARINT32 = 4
ACTION_FIXED32 = 5
ACTION_FIXED64 = 6
ACTION_SLICE = 7
ACTION_KEY = 8  # one of an entity's keys: a row with a slice
ACTION_MEMBER_SLICE = 9  # members of an attribute's AnyValue
ACTION_MEMBER_VARINT = 10
ACTION_MEMBER_FIXED64 = 11
ACTION_MEMBER_NESTED = 12
ACTION_MEMBER_OTHER = 13
ACTION_ATTRIBUTE_KEY = 14
ACTION_ONE_OF = 15  # as MERGE, a member of a oneof; slot: which it is
ACTION_BODY = 16  # an AnyValue of its own, with a row as attributes have; slot: its table
ACTION_NUMBER = 17  # 64 bits that may be absent; slot: which member, and the next one's bits
REPEATED = 9  # in place of a wire type: numbers, packed or not; slot: their table, child: theirs

CAUSE_TRUNCATED = 1
CAUSE_LENGTH = 2
CAUSE_FIELD_ZERO = 3
CAUSE_WIRE_TYPE = 4
CAUSE_VARINT = 5
CAUSE_GROUP = 6
CAUSE_DEPTH = 7
CAUSE_UTF8 = 8
CAUSE_ROWS = 9
CAUSE_PARTS = 10  # a oneof or a body in several parts: they have to be joined first

DEPTH = 100
SPAN, KEY_VALUE, ANY_VALUE = 6, 10, 11
DIALECT_FIELD = 536870911
VALUE_STR, VALUE_INT, VALUE_DOUBLE, VALUE_BOOL, VALUE_MISSING = 1, 2, 3, 4, 8
ROWS_MAX = 2147483647

# counts: rows by table, then what is no row
TABLE_KEYS, TABLE_RESIDUE, TABLES_MAX = 2, 3, 32
COUNT_SER, COUNT_UNKNOWN, COUNT_WIRE_TYPE, COUNT_GROUP = 32, 33, 34, 35
COUNT_MESSAGE, COUNT_POSITION = 36, 37  # the last place between two top-level fields
# slots of an attribute table from its first on (offsets and lengths are neighbours)
KV_KEY, KV_TYPE, KV_VALUE, KV_SER, KV_BITS = 1, 3, 4, 6, 8
KEY_VALUE_OF = 16

# stack: three columns for the messages that are open, then those of `skip` and `nested_fault`
LEVELS = 12  # Span.events.attributes.value is the deepest with rows: level 6
LEVEL_END, LEVEL_KIND, LEVEL_ROW = 0, LEVELS, 2 * LEVELS
GROUPS, NESTED_END, NESTED_KIND = 3 * LEVELS, 3 * LEVELS + 110, 3 * LEVELS + 220
STACK = 3 * LEVELS + 330 + 13

# what is known of the attribute that is open
A_TABLE, A_ROW, A_TYPE, A_AT, A_SIZE = 0, 1, 2, 3, 4
A_COMPLEX = 5  # its value is kept as an encoding
A_PLAIN_AT, A_PLAIN_END = 6, 7  # the last AnyValue that the typed columns say all of
A_START, A_START_COMPLEX, A_START_MEMBER = 8, 9, 10  # the AnyValue that is open
A_PARTS_ROW, A_PARTS = 11, 12  # the last record with a oneof or a body, plus one; which
A_STATE = 13

# rules[(kind * 32 + number) * 4 + …] of `outline`: wire type (−1: no such field), role, child
# message kind (or the numbers' wire type), and the bytes of cells that `scan` takes for its row.
RULE_WIDTH = 4
ROLE_NONE, ROLE_TEXT = 0, 1
ROLE_MESSAGE, ROLE_ITEM, ROLE_ONE_OF, ROLE_POINT = 2, 3, 4, 5  # these four are messages
ROLE_TRACE_ID, ROLE_SPAN_ID, ROLE_PARENT_ID, ROLE_START, ROLE_END = 6, 7, 8, 9, 10
HAS_TRACE_ID, HAS_SPAN_ID, HAS_PARENT = 1, 2, 4  # an item's flags
TAG_RESOURCE, TAG_WITHIN = 0x0A, 0x12  # a request's resources; their scopes, and the items of these


@inline
def varint(data, pos, end):
    """(value, position after it), signed 64 bits; position −1: cut off, −2: over ten bytes."""
    if pos < end and data[uint64(pos)] < 0x80:
        return int(data[uint64(pos)]), pos + 1
    value = 0
    shift = 0
    for k in range(10):
        if pos >= end:
            return 0, -1
        byte = int(data[pos])
        pos += 1
        if k < 9:
            value |= (byte & 0x7F) << shift
        elif byte & 1:
            value = value - 4611686018427387904 - 4611686018427387904
        shift += 7
        if byte < 0x80:
            return value, pos
    return 0, -2


@inline
def short_varint(data, pos, end):
    """A tag or a length: at most five bytes and 32 bits; −1: cut off, −2: over that."""
    if pos < end and data[uint64(pos)] < 0x80:
        return int(data[uint64(pos)]), pos + 1
    value = 0
    shift = 0
    for _k in range(5):
        if pos >= end:
            return 0, -1
        byte = int(data[pos])
        pos += 1
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            if value > 4294967295:
                return 0, -2
            return value, pos
    return 0, -2


@inline
def skip(data, pos, end, tag, depth, stack, status):
    """The position after a field's value, its tag read already; −1 with `status` set."""
    groups = 0
    start = pos
    while True:
        wire = tag & 7
        if wire == 0:
            _value, after = varint(data, pos, end)
            if after < 0:
                status[0] = CAUSE_TRUNCATED if after == -1 else CAUSE_VARINT
                status[1] = pos
                return -1
            pos = after
        elif wire == 1 or wire == 5:
            pos += 8 if wire == 1 else 4
            if pos > end:
                status[0] = CAUSE_TRUNCATED
                status[1] = start
                return -1
        elif wire == 2:
            size, after = short_varint(data, pos, end)
            if after < 0 or size > end - after:
                status[0] = length_cause(after)
                status[1] = pos
                return -1
            pos = after + size
        elif wire == 3:
            if depth + groups >= DEPTH:
                status[0] = CAUSE_DEPTH
                status[1] = pos
                return -1
            stack[GROUPS + groups] = tag >> 3
            groups += 1
        elif wire == 4:
            if groups == 0 or stack[GROUPS + groups - 1] != tag >> 3:
                status[0] = CAUSE_GROUP
                status[1] = start
                return -1
            groups -= 1
        else:
            status[0] = CAUSE_WIRE_TYPE
            status[1] = start
            return -1
        if groups == 0:
            return pos
        start = pos
        if pos >= end:
            status[0] = CAUSE_GROUP
            status[1] = pos
            return -1
        tag, pos = short_varint(data, pos, end)
        if pos < 0 or tag >> 3 == 0:
            status[0] = tag_cause(pos)
            status[1] = start
            return -1


@inline
def tag_cause(pos):
    """Why a tag is none, from the position that `short_varint` gave."""
    if pos == -1:
        return CAUSE_TRUNCATED
    return CAUSE_VARINT if pos == -2 else CAUSE_FIELD_ZERO


@inline
def length_cause(pos):
    """Why a length is none, or, being one, runs past the end."""
    if pos == -1:
        return CAUSE_TRUNCATED
    return CAUSE_VARINT if pos == -2 else CAUSE_LENGTH


@inline
def nested_fault(data, pos, end, kind, depth, fields, stack, status):
    """Check what lies below an attribute's AnyValue; −1 if fine, else 0 with `status` set."""
    top = 0
    stack[NESTED_END] = end
    stack[NESTED_KIND] = kind
    while True:
        if pos == stack[NESTED_END + top]:
            if top == 0:
                return -1
            top -= 1
            continue
        start = pos
        tag, pos = short_varint(data, pos, stack[NESTED_END + top])
        number = tag >> 3
        if pos < 0 or number == 0:
            status[0] = tag_cause(pos)
            status[1] = start
            return 0
        after = skip(data, pos, stack[NESTED_END + top], tag, depth + top, stack, status)
        if after < 0:
            return 0
        entry = 0
        if number < 32:
            entry = stack[NESTED_KIND + top] * KIND_FIELDS + number * FIELD_WIDTH
        if tag & 7 == 2 and fields[entry] == 2:
            _size, body = short_varint(data, pos, after)
            child = fields[entry + 3]
            if fields[entry + 1] == ACTION_MEMBER_NESTED:
                child = fields[entry + 2]
            if fields[entry + 4] == 1:
                fault = utf8_fault(data, body, after)
                if fault >= 0:
                    status[0] = CAUSE_UTF8
                    status[1] = fault
                    return 0
            elif child >= KEY_VALUE:
                if depth + top + 1 > DEPTH:
                    status[0] = CAUSE_DEPTH
                    status[1] = start
                    return 0
                top += 1
                stack[NESTED_END + top] = after
                stack[NESTED_KIND + top] = child
                after = body
        pos = after


@inline
def keep_unknown(start, after, number, depth, fill, parents, bases, room, counts, cells, stack):
    """An unknown field becomes a row of the residue."""
    if fill and counts[TABLE_RESIDUE] < room[TABLE_RESIDUE]:
        first = parents[TABLE_RESIDUE]
        at = counts[TABLE_RESIDUE]
        owner = stack[LEVEL_KIND + depth]
        if owner == KEY_VALUE:
            owner = KEY_VALUE_OF + stack[LEVEL_KIND + depth - 1]
        cells[bases[first] + at] = owner
        cells[bases[first + 1] + at] = stack[LEVEL_ROW + depth]
        cells[bases[first + 2] + at] = number
        cells[bases[first + 3] + at] = start
        cells[bases[first + 4] + at] = after - start
    counts[TABLE_RESIDUE] += 1


@inline
def append_ser(data, start, end, fill, counts, ser):
    """Copy an AnyValue's encoding behind what was copied before."""
    at = counts[COUNT_SER]
    if fill and at + end - start <= ser.size:
        for k in range(start, end):
            ser[uint64(at + k - start)] = data[uint64(k)]
    counts[COUNT_SER] += end - start


@inline
def close_value(data, pos, fill, counts, ser, attribute):
    """An attribute's AnyValue ends: decide whether its encoding must be kept.

    Given twice, two values merge as messages do, which is what their encodings, one behind
    the other, say.
    """
    if attribute[A_START_COMPLEX] == 1:
        if attribute[A_COMPLEX] == 0 and attribute[A_PLAIN_AT] >= 0:
            append_ser(data, attribute[A_PLAIN_AT], attribute[A_PLAIN_END], fill, counts, ser)
        attribute[A_COMPLEX] = 1
    if attribute[A_COMPLEX] == 1:
        append_ser(data, attribute[A_START], pos, fill, counts, ser)
    elif attribute[A_START_MEMBER] == 1:
        attribute[A_PLAIN_AT] = attribute[A_START]
        attribute[A_PLAIN_END] = pos
    if attribute[A_TYPE] == VALUE_MISSING:
        attribute[A_TYPE] = 0


@inline
def close_attribute(parents, bases, counts, cells, attribute):
    """A KeyValue ends: write what its value turned out to be."""
    first = parents[attribute[A_TABLE]]
    row = attribute[A_ROW]
    cells[bases[first + KV_TYPE] + row] = attribute[A_TYPE]
    cells[bases[first + KV_VALUE] + row] = attribute[A_AT]
    cells[bases[first + KV_VALUE + 1] + row] = attribute[A_SIZE]
    size = -1
    if attribute[A_COMPLEX] == 1:
        size = counts[COUNT_SER] - cells[bases[first + KV_SER] + row]
    cells[bases[first + KV_SER + 1] + row] = size


@inline
def take_member(data, kind, at, size, attribute):
    """A member of the open AnyValue is the last so far; the fault in a text it replaces, or −1."""
    fault = -1
    if attribute[A_TYPE] == VALUE_STR:
        fault = utf8_fault(data, attribute[A_AT], attribute[A_AT] + attribute[A_SIZE])
    attribute[A_TYPE] = kind
    attribute[A_AT] = at
    attribute[A_SIZE] = size
    attribute[A_START_MEMBER] = 1
    return fault


@inline
def begin_message(
    action, slot, child, member, after, size, depth, fill,
    tables, parents, bases, room, counts, cells, stack, attribute,
):  # fmt: skip
    """A message opens at level `depth`; 0, or the cause why it cannot."""
    stack[LEVEL_END + depth] = after + size
    stack[LEVEL_KIND + depth] = child
    row = stack[LEVEL_ROW + depth - 1]
    stack[LEVEL_ROW + depth] = row
    if action == ACTION_ONE_OF or action == ACTION_BODY:
        if attribute[A_PARTS_ROW] == row + 1 and (
            action == ACTION_BODY or attribute[A_PARTS] != member
        ):
            return CAUSE_PARTS
        attribute[A_PARTS_ROW] = row + 1
        attribute[A_PARTS] = member
    if action == ACTION_MERGE or action == ACTION_ONE_OF:
        if fill:
            cells[bases[slot] + row] = member
        return 0
    if action == ACTION_VALUE or action == ACTION_BODY:
        attribute[A_START] = after
        attribute[A_START_COMPLEX] = 0
        attribute[A_START_MEMBER] = 0
        if action == ACTION_VALUE:
            return 0
    own = action == ACTION_ATTRIBUTE or action == ACTION_BODY
    table = slot if own else tables[child]
    at = counts[table]
    if at >= room[table]:
        return CAUSE_ROWS
    counts[table] = at + 1
    stack[LEVEL_ROW + depth] = at
    if fill:
        cells[bases[parents[table]] + at] = row
    if own:
        attribute[A_TABLE] = table
        attribute[A_ROW] = at
        attribute[A_TYPE] = VALUE_MISSING
        attribute[A_AT] = 0
        attribute[A_SIZE] = 0
        attribute[A_COMPLEX] = 0
        attribute[A_PLAIN_AT] = -1
        if fill:
            cells[bases[parents[table] + KV_SER] + at] = counts[COUNT_SER]
    return 0


@inline
def simple_attribute(data, pos, end, table, row, fill, parents, bases, counts, cells, wide):
    """A KeyValue of the usual shape, in one step; False leaves it to the general way.

    Usual is: a key below 128 bytes, then an AnyValue with one string, bool, int or double and
    nothing else. Both ways leave the same cells.
    """
    if end - pos < 6 or data[uint64(pos)] != 0x0A or data[uint64(pos + 1)] > 0x7F:
        return False
    key_size = int(data[uint64(pos + 1)])
    value = pos + 2 + key_size
    if end - value < 4 or data[uint64(value)] != 0x12:
        return False
    value_size, member = short_varint(data, value + 1, end)
    if value_size < 2 or value_size != end - member:
        return False
    tag = data[uint64(member)]
    at = 0
    size = 0
    bits = 0
    kind = VALUE_STR
    if tag == 0x0A:
        size, at = short_varint(data, member + 1, end)
        if at < 0 or size != end - at:
            return False
    elif tag == 0x18 or tag == 0x10:
        bits, after = varint(data, member + 1, end)
        if after != end:
            return False
        kind = VALUE_INT
        if tag == 0x10:
            kind = VALUE_BOOL
            bits = 1 if bits != 0 else 0
    elif tag == 0x21 and value_size == 9:
        kind = VALUE_DOUBLE
        bits = fixed32(data, member + 1) + signed32(fixed32(data, member + 5)) * 0x100000000
    else:
        return False
    attribute = counts[uint64(table)]
    counts[uint64(table)] = attribute + 1
    if fill:
        first = int(parents[uint64(table)])
        cells[uint64(bases[uint64(first)] + attribute)] = row
        cells[uint64(bases[uint64(first + KV_KEY)] + attribute)] = pos + 2
        cells[uint64(bases[uint64(first + KV_KEY + 1)] + attribute)] = key_size
        cells[uint64(bases[uint64(first + KV_TYPE)] + attribute)] = kind
        cells[uint64(bases[uint64(first + KV_VALUE)] + attribute)] = at
        cells[uint64(bases[uint64(first + KV_VALUE + 1)] + attribute)] = size
        cells[uint64(bases[uint64(first + KV_SER + 1)] + attribute)] = -1
        wide[uint64(bases[uint64(first + KV_BITS)] + attribute)] = bits
    return True


@inline
def add_key(role, row, at, size, fill, parents, bases, room, counts, cells):
    """An entity's key: a row with its slice."""
    key = counts[TABLE_KEYS]
    if fill and key < room[TABLE_KEYS]:
        first = parents[TABLE_KEYS]
        cells[bases[first] + key] = row
        cells[bases[first + 1] + key] = role
        cells[bases[first + 2] + key] = at
        cells[bases[first + 3] + key] = size
    counts[TABLE_KEYS] = key + 1


@inline
def add_numbers(
    data, pos, end, wire, table, row, fill, parents, bases, room, counts, cells, wide, status
):  # fmt: skip
    """Numbers back to back, each a row of its own; False with `status` set where they are none."""
    first = parents[table]
    at = counts[table]
    while pos < end:
        start = pos
        value = 0
        if wire == 0:
            value, pos = varint(data, pos, end)
            if pos < 0:
                status[0] = CAUSE_TRUNCATED if pos == -1 else CAUSE_VARINT
                status[1] = start
                return False
        else:
            if end - pos < 8:
                status[0] = CAUSE_TRUNCATED
                status[1] = start
                return False
            value = fixed32(data, pos) + signed32(fixed32(data, pos + 4)) * 0x100000000
            pos += 8
        if at >= room[table]:
            status[0] = CAUSE_ROWS
            status[1] = start
            return False
        if fill:
            cells[uint64(bases[first] + at)] = row
            wide[uint64(bases[first + 1] + at)] = value
        at += 1
    counts[table] = at
    return True


@inline
def fixed32(data, pos):
    """Four bytes, little-endian. The index is unsigned so that no wrap-around is tested for."""
    i = uint64(pos)
    return (
        int(data[i])
        | int(data[i + uint64(1)]) << 8
        | int(data[i + uint64(2)]) << 16
        | int(data[i + uint64(3)]) << 24
    )


@inline
def signed32(value):
    """The low 32 bits as an int32 holds them."""
    value &= 0xFFFFFFFF
    return value - 0x100000000 if value > 0x7FFFFFFF else value


@kernel(
    i8(
        ro(u1), ro(i8), ro(i8), out(i8), i8, b1, b1, ro(i4), ro(i4), ro(i4),
        ro(i8), ro(i8), out(i8), out(i4), out(i8), out(u1), out(i8), out(i8),
    )
)  # fmt: skip
def scan(
    data, starts, ends, cursor, budget, ours, fill, fields, tables, parents,
    bases, room, counts, cells, wide, ser, stack, status,
):  # fmt: skip
    """Walk messages from one cursor to another; count rows, or fill their columns.

    data     uint8[b]      read     the bytes
    starts   int64[r]      read     where each message begins, within data
    ends     int64[r]      read     where it ends
    cursor   int64[4]      written  message and position to begin at; then those reached, at the
                                    first top-level field `budget` bytes on
    ours     boolean                the bytes are our own reader's: DIALECT_FIELD counts
    fill     boolean                write the columns
    fields   int32[k·160]  read     what each field of each message kind is; [0] is −1, and
                                    [2] the slot of Span's dialect
    tables   int32[k]      read     message kind → table of its rows
    parents  int32[t]      read     table → its first slot, that of the parent column; t ≤ 32
    bases    int64[s]      read     slot → its column's first cell
    room     int64[t]      read     table → the rows that its columns hold, at most ROWS_MAX
    counts   int64[38]     written  rows of each table, bytes of `ser`, notes, the last place
                                    between top-level fields; zeros on entry
    cells    int32[c]      written  columns of 32 bits: numbers, offsets and lengths
    wide     int64[w]      written  columns of 64 bits
    ser      uint8[t]      written  encodings of values that no typed column holds
    stack    int64[STACK]  written  scratch
    status   int64[2]      written  cause, offset
    Returns −1, or the offset of what breaks the format, with status[0] the cause. Rows beyond
    `room` are never written: the cause is CAUSE_ROWS, or `counts` exceeds it, or the size of `ser`.
    O(bytes), no allocation. Oracle: the official classes.
    """
    attribute = stack[STACK - A_STATE :]
    attribute[A_PARTS_ROW] = 0
    depth = 0
    message = cursor[0]
    pos = cursor[1]
    origin = pos
    end = ends[message] if message < starts.size else pos
    kind = 0
    row = message
    while message < starts.size:
        if pos == end:
            if depth == 0:
                message += 1
                if message < starts.size:
                    pos = starts[message]
                    end = ends[message]
                    row = message
                continue
            if kind == ANY_VALUE:
                close_value(data, pos, fill, counts, ser, attribute)
                if fill and stack[LEVEL_KIND + depth - 1] != KEY_VALUE:  # a body
                    close_attribute(parents, bases, counts, cells, attribute)
            elif kind == KEY_VALUE and fill:
                close_attribute(parents, bases, counts, cells, attribute)
            depth -= 1
            end = stack[LEVEL_END + depth]
            kind = stack[LEVEL_KIND + depth]
            row = stack[LEVEL_ROW + depth]
            continue
        if depth == 0:
            if pos - origin >= budget:
                break
            stack[LEVEL_END] = end
            stack[LEVEL_KIND] = 0
            stack[LEVEL_ROW] = message
            counts[COUNT_MESSAGE] = message
            counts[COUNT_POSITION] = pos
        start = pos
        tag, pos = short_varint(data, pos, end)
        number = tag >> 3
        if pos < 0 or number == 0:
            status[0] = tag_cause(pos)
            return start
        entry = uint64(0)
        if number < 32:
            entry = uint64(kind * KIND_FIELDS + number * FIELD_WIDTH)
        wire = tag & 7
        if fields[entry] != wire:
            after = skip(data, pos, end, tag, depth, stack, status)
            if after < 0:
                return status[1]
            element = fields[entry + 3]
            if fields[entry] == REPEATED and (wire == 2 or wire == element):
                if wire == 2:
                    _size, pos = short_varint(data, pos, end)
                if not add_numbers(
                    data, pos, after, element, fields[entry + 2], row, fill,
                    parents, bases, room, counts, cells, wide, status,
                ):  # fmt: skip
                    return status[1]
                pos = after
                continue
            if ours and kind == SPAN and number == DIALECT_FIELD and wire == 0:
                value, after = varint(data, pos, end)
                if fill:
                    at = bases[fields[2]] + row
                    cells[at] = cells[at] | (value & 0xFFFF)
            else:
                note = COUNT_UNKNOWN if fields[entry] < 0 else COUNT_WIRE_TYPE
                counts[COUNT_GROUP if wire == 3 else note] += 1
                if kind == ANY_VALUE:
                    attribute[A_START_COMPLEX] = 1
                else:
                    keep_unknown(start, after, number, depth, fill,
                        parents, bases, room, counts, cells, stack,
                    )  # fmt: skip
            pos = after
            continue
        action = fields[entry + uint64(1)]
        slot = fields[entry + uint64(2)]
        child = fields[entry + uint64(3)]
        if wire == 2:
            size, after = short_varint(data, pos, end)
            if after < 0 or size > end - after:
                status[0] = length_cause(after)
                return start
            if after + size > ROWS_MAX:
                status[0] = CAUSE_ROWS
                return start
            pos = after + size
            if action == ACTION_SLICE or action == ACTION_ATTRIBUTE_KEY:
                if action == ACTION_ATTRIBUTE_KEY:
                    slot = parents[attribute[A_TABLE]] + KV_KEY
                if fill:
                    at = uint64(bases[uint64(slot)] + row)
                    length = uint64(bases[uint64(slot + 1)] + row)
                    if fields[entry + uint64(4)] == 1 and cells[length] != 0:
                        # A text that a later one replaces is never interned: check it here.
                        fault = utf8_fault(data, cells[at], cells[at] + cells[length])
                        if fault >= 0:
                            status[0] = CAUSE_UTF8
                            return fault
                    cells[at] = after
                    cells[length] = size
            elif action == ACTION_MEMBER_SLICE or action == ACTION_MEMBER_NESTED:
                fault = take_member(data, child, after, size, attribute)
                if fault >= 0:
                    status[0] = CAUSE_UTF8
                    return fault
                if action == ACTION_MEMBER_NESTED:
                    attribute[A_START_COMPLEX] = 1
                    if nested_fault(data, after, pos, slot, depth + 1, fields, stack, status) >= 0:
                        return status[1]
            elif (
                action == ACTION_ATTRIBUTE
                and counts[uint64(slot)] < room[uint64(slot)]
                and simple_attribute(
                    data, after, pos, slot, row, fill, parents, bases, counts, cells, wide
                )
            ):
                continue
            elif action == ACTION_KEY:
                add_key(child, row, after, size, fill, parents, bases, room, counts, cells)
            else:
                depth += 1
                pos = after
                cause = begin_message(
                    action, slot, child, fields[entry + uint64(4)], after, size, depth, fill,
                    tables, parents, bases, room, counts, cells, stack, attribute,
                )  # fmt: skip
                if cause != 0:
                    status[0] = cause
                    return start
                end = pos + size
                kind = child
                row = stack[LEVEL_ROW + depth]
            continue
        if wire == 0:
            value, after = varint(data, pos, end)
            if after < 0:
                status[0] = CAUSE_TRUNCATED if after == -1 else CAUSE_VARINT
                return start
            pos = after
            if action == ACTION_VARINT32:
                if child == VALUE_BOOL and value != 0:
                    value = 1
                if fill:
                    cells[uint64(bases[uint64(slot)] + row)] = signed32(value)
                continue
        else:
            width = 8 if wire == 1 else 4
            if width > end - pos:
                status[0] = CAUSE_TRUNCATED
                return start
            value = fixed32(data, pos)
            if wire == 5:
                if fill:
                    cells[uint64(bases[uint64(slot)] + row)] = signed32(value)
                pos += 4
                continue
            value += signed32(fixed32(data, pos + 4)) * 0x100000000
            pos += 8
            if action == ACTION_FIXED64:
                if fill:
                    wide[uint64(bases[uint64(slot)] + row)] = value
                continue
            if action == ACTION_NUMBER:
                if fill:
                    cells[uint64(bases[uint64(slot)] + row)] = child
                    wide[uint64(bases[uint64(slot + 1)] + row)] = value
                continue
        fault = take_member(data, child, 0, 0, attribute)
        if fault >= 0:
            status[0] = CAUSE_UTF8
            return fault
        if action == ACTION_MEMBER_OTHER:
            attribute[A_START_COMPLEX] = 1
        elif fill:
            if child == VALUE_BOOL and value != 0:
                value = 1
            wide[bases[parents[attribute[A_TABLE]] + KV_BITS] + attribute[A_ROW]] = value
    cursor[2] = message
    cursor[3] = pos
    return -1


@inline
def bits_of(data, pos, end):
    """The bits that are set in any of these bytes."""
    bits = uint8(0)
    for k in range(pos, end):
        bits = uint8(bits | data[uint64(k)])
    return int(bits)


@inline
def is_ascii_attribute(data, pos, end):
    """Whether a KeyValue is a key and then one short string or number, with only ASCII in texts."""
    if end - pos < 6 or data[uint64(pos)] != 0x0A:
        return False
    value = pos + 2 + int(data[uint64(pos + 1)])
    if end - value < 4 or data[uint64(value)] != 0x12:
        return False
    if int(data[uint64(value + 1)]) != end - value - 2:
        return False
    tag = data[uint64(value + 2)]
    if tag == 0x0A:
        fits, text_end = int(data[uint64(value + 3)]) == end - value - 4, end
    else:
        fits = (tag == 0x18 or tag == 0x10) and varint(data, value + 3, end)[1] == end
        text_end = value + 3
    return fits and bits_of(data, pos, text_end) < 0x80  # so each length has one byte, too


@inline
def count_numbers(data, pos, end, wire, status):
    """How many numbers lie back to back; −1 with `status` set where they are none."""
    n = 0
    while pos < end:
        after = pos + 8 if end - pos >= 8 else -1
        if wire == 0:
            _value, after = varint(data, pos, end)
        if after < 0:
            status[0] = CAUSE_TRUNCATED if after == -1 else CAUSE_VARINT
            status[1] = pos
            return -1
        pos = after
        n += 1
    return n


@inline
def note_id(data, pos, end, role, item, trace_ids, flags):
    """An item's id replaces the one before it. One of all zero bytes is none."""
    flag = HAS_PARENT
    present = bits_of(data, pos, end) != 0
    if role == ROLE_SPAN_ID:
        flag = HAS_SPAN_ID
        present = present and end - pos == 8
    elif role == ROLE_TRACE_ID:
        flag = HAS_TRACE_ID
        present = present and end - pos == 16
        for k in range(16):
            trace_ids[uint64(16 * item + k)] = data[uint64(pos + k)] if present else 0
    flags[item] = (int(flags[item]) & ~flag) | (flag if present else 0)


@kernel(
    i8(ro(u1), ro(i4), i8, i8, out(u1), out(i8), out(i8), out(u1), out(i8), out(i8))
)  # fmt: skip
def outline(data, rules, room, room_a_byte, trace_ids, starts, ends, flags, stack, status):
    """Check one request, its texts too, and note the trace, times and ids of each item.

    data       uint8[b]      read     the request
    rules      int32[k·128]  read     what each field of each message kind is; [0] is −1, and
                                      [3] the cost of an unknown field
    room                              bytes that the cells of `scan` may take
    room_a_byte                       and how many more for each byte of the request
    trace_ids  uint8[16·n]   written  zeros where there is no valid one
    starts     int64[n]      written  the field of ROLE_START, or 0
    ends       int64[n]      written  the field of ROLE_END, or 0
    flags      uint8[n]      written  HAS_ bits
    stack      int64[STACK]  written  scratch
    status     int64[3]      written  cause, offset, data points
    Returns the number of items, of which the first n are written; or −1 with `status` set.
    O(bytes), no allocation. Oracle: the official classes.
    """
    pos, end, kind, depth = 0, data.size, 0, 0
    item, points, points_before, member = -1, 0, 0, 0
    cost, allowed = 0, room
    while True:
        if cost > allowed:
            status[0] = CAUSE_ROWS
            status[1] = pos
            return -1
        if pos == end:
            if depth == 0:
                status[2] = points
                return item + 1
            depth -= 1
            end = stack[uint64(NESTED_END + depth)]
            kind = stack[uint64(NESTED_KIND + depth)]
            continue
        start = pos
        tag, pos = short_varint(data, pos, end)
        number = tag >> 3
        if pos < 0 or number == 0:
            status[0] = tag_cause(pos)
            status[1] = start
            return -1
        entry = uint64(0)
        if number < 32:
            entry = uint64((kind * 32 + number) * RULE_WIDTH)
        wire = tag & 7
        role = rules[entry + uint64(1)]
        if wire != 2 or rules[entry] != 2:
            after = skip(data, pos, end, tag, depth, stack, status)
            if after < 0:
                return -1
            if depth == 0:
                allowed = room + room_a_byte * after
            if rules[entry] == wire:
                if role != ROLE_NONE and item < flags.size:
                    time = fixed32(data, pos) + signed32(fixed32(data, pos + 4)) * 0x100000000
                    if role == ROLE_START:
                        starts[item] = time
                    else:
                        ends[item] = time
            elif rules[entry] == REPEATED and (wire == 2 or wire == rules[entry + uint64(2)]):
                if wire == 2:
                    _size, pos = short_varint(data, pos, end)
                n = count_numbers(data, pos, after, rules[entry + uint64(2)], status)
                if n < 0:
                    return -1
                cost += n * int(rules[entry + uint64(3)])
            else:
                cost += int(rules[3])
            pos = after
            continue
        size, pos = short_varint(data, pos, end)
        if pos < 0 or size > end - pos:
            status[0] = length_cause(pos)
            status[1] = start
            return -1
        after = pos + size
        cost += int(rules[entry + uint64(3)])
        if role == ROLE_TEXT:
            if bits_of(data, pos, after) >= 0x80:
                status[1] = utf8_fault(data, pos, after)
                if status[1] >= 0:
                    status[0] = CAUSE_UTF8
                    return -1
        elif role >= ROLE_TRACE_ID:
            if item < flags.size:
                note_id(data, pos, after, role, item, trace_ids, flags)
        elif role != ROLE_NONE:
            child = int(rules[entry + uint64(2)])
            if child == KEY_VALUE and depth + 2 <= DEPTH and is_ascii_attribute(data, pos, after):
                pos = after
                continue
            if depth == DEPTH:
                status[0] = CAUSE_DEPTH
                status[1] = start
                return -1
            if depth == 0:
                allowed = room + room_a_byte * after
            if role == ROLE_ITEM:
                item += 1
                points_before = points
                if item < flags.size:
                    trace_ids[16 * item : 16 * item + 16] = 0
                    starts[item] = 0
                    ends[item] = 0
                    flags[item] = 0
            elif role == ROLE_POINT:
                points += 1
            elif role == ROLE_ONE_OF and number != member:  # it replaces the member before it
                points = points_before
                member = number
            stack[uint64(NESTED_END + depth)] = end
            stack[uint64(NESTED_KIND + depth)] = kind
            depth += 1
            end = after
            kind = child
            continue
        pos = after


@inline
def varint_size(value):
    """How many bytes a length takes."""
    size = 1
    while value >= 0x80:
        value >>= 7
        size += 1
    return size


@inline
def next_field(data, pos, end, stack, status):
    """(tag, where its content begins, where it ends); a broken field is tag 0 and all the rest."""
    tag, content = short_varint(data, pos, end)
    after = -1 if content < 0 else skip(data, content, end, tag, 0, stack, status)
    if after < 0:
        return 0, end, end
    if tag & 7 == 2:
        _size, content = short_varint(data, content, end)
    return tag, content, after


@inline
def measure_scope(data, pos, end, item, keep, stack, status):
    """(its length with the kept items alone, or −1 if there is none; the item after its last)."""
    size, stays = end - pos, False
    while pos < end:
        tag, _content, after = next_field(data, pos, end, stack, status)
        if tag == TAG_WITHIN:
            if item < keep.size and keep[item] != 0:
                stays = True
            else:
                size -= after - pos
            item += 1
        pos = after
    return size if stays else -1, item


@inline
def measure_resource(data, pos, end, item, keep, stack, status):
    """As `measure_scope`, of the message around the scopes."""
    size, stays = end - pos, False
    while pos < end:
        tag, content, after = next_field(data, pos, end, stack, status)
        if tag == TAG_WITHIN:
            scope, item = measure_scope(data, content, after, item, keep, stack, status)
            size -= after - pos
            if scope >= 0:
                stays = True
                size += 1 + varint_size(scope) + scope
        pos = after
    return size if stays else -1, item


@inline
def put_header(tag, size, selected, at):
    """Write a tag of one byte and a length; the position after them."""
    selected[at] = tag
    while size >= 0x80:
        at += 1
        selected[at] = size & 0x7F | 0x80
        size >>= 7
    selected[at + 1] = size
    return at + 2


@kernel(i8(ro(u1), ro(u1), out(u1), out(i8), out(i8)))
def select(data, keep, selected, stack, status):
    """Copy a request without some items, and without the resources and scopes that have none left.

    data      uint8[b]      read     a request that `outline` accepts
    keep      uint8[n]      read     for each item, whether it stays
    selected  uint8[b]      written  the new request
    stack     int64[STACK]  written  scratch
    status    int64[2]      written  scratch
    Returns the new request's length, or −1 if the request has not n items.
    O(items + bytes copied), no allocation. Oracle: the official classes.
    """
    pos, end, depth, item, written = 0, data.size, 0, 0, 0
    while pos < end or depth > 0:
        if pos == end:
            depth -= 1
            end = stack[LEVEL_END + depth]
            continue
        tag, content, after = next_field(data, pos, end, stack, status)
        stays = True
        if depth == 2 and tag == TAG_WITHIN:
            stays = item < keep.size and keep[item] != 0
            item += 1
        elif tag == (TAG_RESOURCE if depth == 0 else TAG_WITHIN):
            if depth == 0:
                size, following = measure_resource(data, content, after, item, keep, stack, status)
            else:
                size, following = measure_scope(data, content, after, item, keep, stack, status)
            if size >= 0:
                written = put_header(tag, size, selected, written)
                stack[LEVEL_END + depth] = end
                pos, end, depth = content, after, depth + 1
                continue
            stays, item = False, following
        if stays:
            for k in range(after - pos):
                selected[uint64(written + k)] = data[uint64(pos + k)]
            written += after - pos
        pos = after
    return written if item == keep.size else -1
