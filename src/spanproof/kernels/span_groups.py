"""The spans of an index, counted by their operation and their place among the services.

Oracle: topics/speed/critical/traffic.py, which defines requests and answers.
"""

from numpy import uint64

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import hash_key

# A group's key: flags, then the operations of the span, its parent and its only answer, plus one.
IS_REQUEST, IS_ANSWER, IS_ONLY_ANSWER, IS_UNANSWERED, IS_ONLY_CALL = 1, 2, 4, 8, 16
AT_OPERATION, AT_PARENT, AT_CALLEE, OPERATION_BITS = 8, 26, 44, 18
# A group's row.
KEY, FIRST_START, LAST_START, GROUP_NUMBERS = 0, 1, 2, 3
# The state.
N_GROUPS, N_PAGES, FIRST_ROOT_START, LAST_ROOT_END, STATE_NUMBERS = 0, 1, 2, 3, 4
# A page counts the 64 buckets between two powers of two.
PAGE_BITS, PAGE_SIZE, UNTIMED = 6, 64, 4095
SERVER, CLIENT, PRODUCER, CONSUMER = 2, 3, 4, 5
DONE, FULL = 0, 1

_TIME_MAX, _MODERN_NS = 2**63 - 1, 10**17
_INTERNAL, _NO_PARENT = 1, -1
_HAS_CHILD, _HAS_CHILDREN, _HAS_CLIENT, _IS_ANSWER = 1, 2, 4, 8
_SEVERAL = -2
_HAS_SPAN_WITHIN, _HAS_ROOT, _HAS_ROOT_WITHIN = 1, 2, 4


@inline
def at(values, place):
    """The index is unsigned so that no wrap-around is tested for."""
    return int(values[uint64(place)])


@inline
def is_timed(start, end):
    """A start of 0 is a time only if the end counts from 0 too."""
    return 0 < start <= end < _TIME_MAX or (start == 0 and 0 < end < _MODERN_NS)


@inline
def halve(ns, bucket, times):
    """So many times, if that leaves a whole page."""
    is_large = ns >= PAGE_SIZE << times
    return ns >> times if is_large else ns, bucket + (times << PAGE_BITS) * int(is_large)


@inline
def find_bucket(ns):
    """Exact below 128, and then 64 buckets for each doubling."""
    ns, bucket = halve(ns, 0, 32)
    ns, bucket = halve(ns, bucket, 16)
    ns, bucket = halve(ns, bucket, 8)
    ns, bucket = halve(ns, bucket, 4)
    ns, bucket = halve(ns, bucket, 2)
    ns, bucket = halve(ns, bucket, 1)
    return bucket + ns


@inline
def is_better_root(row, other, parent, start, end):
    """As `Calls.roots` chooses."""
    is_true, is_other_true = at(parent, row) == _NO_PARENT, at(parent, other) == _NO_PARENT
    if is_true != is_other_true:
        return is_true
    longer_by = (at(end, row) - at(start, row)) - (at(end, other) - at(start, other))
    return longer_by > 0 or (longer_by == 0 and at(start, row) < at(start, other))


@inline
def choose_roots_below(trace, parent, start, end, root):
    """For traces without a timed root: among the spans whose parent is not timed."""
    for row in range(trace.size):
        best = at(root, at(trace, row))
        if best >= 0 and (at(parent, best) < 0 or at(parent, best) == best):
            continue
        up = at(parent, row)
        is_top = up >= 0 and is_timed(start[row], end[row]) and not is_timed(start[up], end[up])
        if is_top and (best < 0 or is_better_root(row, best, parent, start, end)):
            root[trace[row]] = row


@kernel(i8(ro(i4), ro(i4), ro(i8), ro(i8), ro(u1), i8, i8, out(i4), out(i4), out(i8)))
def choose_traces(trace, parent, start, end, is_whole, first_ns, last_ns, size, root, state):
    """The traces with a root that starts in the period, or without a root but with such a span.

    trace     int32[n]  read     below t
    parent    int32[n]  read     a row, −1 for none, or −2 if it is missing
    start     int64[n]  read     a negative time counts as the greatest
    end       int64[n]  read
    is_whole  uint8[t]  read     other traces are not chosen
    first_ns  int64              the period
    last_ns   int64              its last time
    size      int32[t]  written  the spans of a chosen trace, or 0
    root      int32[t]  scratch  the row of the span that its critical path is about, or −1
    state     int64[4]  both     widens the period of these roots
    Returns DONE. O(n + t).
    """
    size[:] = 0
    root[:] = -1
    for row in range(trace.size):
        own, up, ns = uint64(at(trace, row)), at(parent, row), at(start, row)
        is_within = first_ns <= (ns if ns >= 0 else _TIME_MAX) <= last_ns
        marks = _HAS_SPAN_WITHIN * int(is_within)
        if up < 0 or up == row:
            if up == _NO_PARENT:
                marks |= _HAS_ROOT | _HAS_ROOT_WITHIN * int(is_within)
            best = int(root[own])
            if is_timed(ns, at(end, row)) and (
                best < 0 or is_better_root(row, best, parent, start, end)
            ):
                root[own] = row
        size[own] = (int(size[own]) | marks) + 8
    lacks_root = False
    for k in range(size.size):
        marks = at(size, k) & 7
        is_chosen = is_whole[k] != 0 and (marks == _HAS_SPAN_WITHIN or marks >= _HAS_ROOT_WITHIN)
        size[k] = at(size, k) >> 3 if is_chosen else 0
        lacks_root |= is_chosen and at(root, k) < 0
    if lacks_root:
        choose_roots_below(trace, parent, start, end, root)
    for k in range(size.size):
        best = at(root, k)
        if size[k] > 0 and best >= 0:
            state[FIRST_ROOT_START] = min(state[FIRST_ROOT_START], start[best])
            state[LAST_ROOT_END] = max(state[LAST_ROOT_END], end[best])
    return DONE


@kernel(i8(ro(i4), ro(i4), ro(i8), ro(i8), ro(i4), ro(u1), ro(u1), out(u1), out(i4), out(i8)))
def write_keys(operation, parent, start, end, service, kind, is_kept, marks, answer, key):
    """The key of each span's group.

    operation  int32[n]  read     below m, which is below 2¹⁸
    parent     int32[n]  read     as above
    start      int64[n]  read
    end        int64[n]  read
    service    int32[m]  read
    kind       uint8[m]  read
    is_kept    uint8[m]  read     1 if the keys of its children have this operation in any case
    marks      uint8[n]  scratch
    answer     int32[n]  scratch
    key        int64[n]  written  see IS_REQUEST
    Returns DONE. O(n).
    """
    marks[:] = 0
    answer[:] = -1
    for row in range(operation.size):
        up = at(parent, row)
        if up >= 0 and up != row:
            own, above = at(operation, row), at(operation, up)
            own_kind, its_kind, had = at(kind, own), at(kind, above), at(marks, up)
            has = _HAS_CHILD | (had & _HAS_CHILD) << 1 | _HAS_CLIENT * int(own_kind == CLIENT)
            marks[uint64(up)] = had | has
            receives = (own_kind == SERVER) | (own_kind == CONSUMER)
            sends = (its_kind == CLIENT) | (its_kind == PRODUCER)
            if (at(service, own) != at(service, above)) | (receives & sends):
                marks[uint64(row)] |= _IS_ANSWER
                answer[uint64(up)] = own if at(answer, up) == -1 else _SEVERAL
    for row in range(operation.size):
        own, up, callee = at(operation, row), at(parent, row), at(answer, row)
        own_kind, own_marks = at(kind, own), at(marks, row)
        word = (own + 1) << AT_OPERATION | max(callee + 1, 0) << AT_CALLEE
        is_unanswered = (own_kind == CLIENT) & (callee == -1) & (own_marks & _HAS_CLIENT == 0)
        word |= IS_UNANSWERED * int(is_unanswered)
        if up < 0 or up == row:
            is_inner = own_kind == _INTERNAL or own_kind == CLIENT or own_kind == PRODUCER
            word |= IS_REQUEST * int(up >= _NO_PARENT or not is_inner)
        else:
            above = at(operation, up)
            word |= at(is_kept, above) * (above + 1) << AT_PARENT
            if own_marks & _IS_ANSWER:
                word |= IS_REQUEST | IS_ANSWER | IS_ONLY_ANSWER * int(at(answer, up) >= 0)
                word |= (above + 1) << AT_PARENT
            elif (own_kind == CLIENT) & (at(kind, above) == CLIENT):
                is_alone = at(marks, up) & _HAS_CHILDREN == 0 and is_timed(start[up], end[up])
                if is_alone and is_timed(start[row], end[row]):
                    word |= IS_ONLY_CALL | (above + 1) << AT_PARENT
        key[uint64(row)] = word
    return DONE


@kernel(
    i8(ro(i8), ro(i4), ro(i8), ro(i8), ro(i4), out(i4), out(i8), out(i4), out(i4), out(i8), out(i4),
       out(i4), out(i4))
)  # fmt: skip
def count_spans(
    key, trace, start, end, size, slots, groups, pages, counts, state, group, bucket, first_rows
):
    """Add the spans of the chosen traces to their groups, which are numbered by first appearance.

    key         int64[n]      read
    trace       int32[n]      read
    start       int64[n]      read
    end         int64[n]      read
    size        int32[t]      read     of `choose_traces`
    slots       int32[2ᵏ]     both     a hash table of groups plus one; 2ᵏ > g
    groups      int64[3 g]    both     see KEY
    pages       int32[64 g]   both     for each group, the number of each page, or 0 if it has none
    counts      int32[64 p]   both     the pages, from number 1
    state       int64[4]      both     see N_GROUPS
    group       int32[n]      written  −1 if the trace is not chosen
    bucket      int32[n]      written  of the duration, or UNTIMED
    first_rows  int32[g]      written  for each new group
    Returns DONE, or FULL if g or p is too small. O(n) expected.
    It makes three passes, since the processor overlaps the steps of short loops better.
    """
    mask = slots.size - 1
    for row in range(key.size):
        ns, last_ns = at(start, row), at(end, row)
        bucket[uint64(row)] = find_bucket(last_ns - ns) if is_timed(ns, last_ns) else UNTIMED
    for row in range(key.size):
        if at(size, at(trace, row)) == 0:
            group[uint64(row)] = -1
            continue
        word, ns = at(key, row), at(start, row)
        slot = hash_key(word) & mask
        own = at(slots, slot) - 1
        while own >= 0 and at(groups, own * GROUP_NUMBERS + KEY) != word:
            slot = (slot + 1) & mask
            own = at(slots, slot) - 1
        if own < 0:
            own = int(state[N_GROUPS])
            if own == first_rows.size:
                return FULL
            state[N_GROUPS], slots[slot], first_rows[own] = own + 1, own + 1, row
            groups[own * GROUP_NUMBERS + KEY] = word
            groups[own * GROUP_NUMBERS + FIRST_START] = _TIME_MAX
        ns = ns if ns >= 0 else _TIME_MAX
        first, last = own * GROUP_NUMBERS + FIRST_START, own * GROUP_NUMBERS + LAST_START
        groups[uint64(first)] = min(at(groups, first), ns)
        groups[uint64(last)] = max(at(groups, last), ns)
        group[uint64(row)] = own
    for row in range(key.size):
        own, cell = at(group, row), at(bucket, row)
        if own < 0:
            continue
        place = (own << PAGE_BITS) + (cell >> PAGE_BITS)
        page = at(pages, place)
        if page == 0:
            page = int(state[N_PAGES]) + 1
            if (page + 1) << PAGE_BITS > counts.size:
                return FULL
            state[N_PAGES], pages[place] = page, page
        counts[uint64((page << PAGE_BITS) + (cell & (PAGE_SIZE - 1)))] += 1
    return DONE
