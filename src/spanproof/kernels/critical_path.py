"""Critical paths of many traces at once, backwards from an end; what they add up to.

Calls form a forest: `indptr` (int32[n+1]) and `child` (int32[m]) name the spans that each
span may have waited for. Rule: calls/paths.py. Every walk has an explicit
stack. Oracle: tests/oracles/critical_path.py, the definition, recursive.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import heapsort

FORK = 1  # the cause was running when the row began: what it did before comes next
MESSAGE = 2  # only the cause's start is known to come before: what lies between is waiting
_FEW = 24


@inline
def ends_later(a, b, times):
    """Whether a comes before b among siblings: by end, then start, the latest first; then row."""
    start, end = times
    if end[a] != end[b]:
        return end[a] > end[b]
    if start[a] != start[b]:
        return start[a] > start[b]
    return a < b


@inline
def sort_by_end(child, low, high, start, end):
    """child[low:high], the one that ends last first. O(k log k), in place."""
    if high - low <= _FEW:
        for i in range(low + 1, high):
            row = int(child[i])
            k = i
            while k > low and ends_later(row, int(child[k - 1]), (start, end)):
                child[k] = child[k - 1]
                k -= 1
            child[k] = row
    else:
        heapsort(child, low, high, ends_later, (start, end))


@kernel(i8(ro(i4), ro(i4), ro(u1), ro(i8), ro(i8), ro(i4), i8, i8, i8, out(i4), out(i4), out(i8)))
def callers(
    named, cycle, usable, start, end, kind, missing, producer, consumer, above, parent, rank
):
    """Which parents may have waited for their children, and which spans are roots.

    named     int32[n]  read     the parent's row, `missing`, or another negative for none
    cycle     int32[n]  read     not negative where a row is on a cycle of parents
    usable    uint8[n]  read     1 where start and end are known, the end not before the start
    start     int64[n]  read
    end       int64[n]  read
    kind      int32[n]  read
    missing   int64              what stands for a parent that is not there
    producer  int64              kind of a span that hands a message over
    consumer  int64              kind of a span that takes one
    above     int32[n]  written  the parent's row, or −1: cycles are cut
    parent    int32[n]  written  the caller's row, or −1: no call
    rank      int64[n]  written  −1: its parent is usable; 0: it names none; 1: that is
                                 missing, or itself; 2: it is not usable, or on a cycle with it
    Returns how many calls. O(n).
    """
    count = 0
    for i in range(named.size):
        up = int(named[i])
        above[i] = -1
        parent[i] = -1
        if up < 0:
            rank[i] = 1 if up == missing else 0
            continue
        if cycle[i] >= 0:
            rank[i] = 1 if up == i else 2
            continue
        above[i] = up
        rank[i] = 2 if usable[up] == 0 else -1
        if usable[up] == 0 or usable[i] == 0 or start[i] >= end[up]:
            continue
        if start[i] < start[up] and (end[i] <= start[up] or end[i] > end[up]):
            continue
        if kind[i] == consumer and kind[up] == producer:
            continue
        parent[i] = up
        count += 1
    return count


@kernel(i8(ro(i4), out(i4), out(i4)))
def children(parent, indptr, child):
    """The children of each row, by row; a counting sort.

    parent  int32[n]    read     a row, or negative for none
    indptr  int32[n+1]  written  zeros on entry; offsets into `child`
    child   int32[m]    written  m: at least the rows that have a parent
    Returns how many have one. O(n).
    """
    n = parent.size
    count = 0
    for i in range(n):
        if parent[i] >= 0:
            indptr[parent[i] + 1] += 1
            count += 1
    for i in range(n):
        indptr[i + 1] += indptr[i]
    for i in range(n - 1, -1, -1):  # filled from behind; the offsets end where they began
        if parent[i] >= 0:
            indptr[parent[i] + 1] -= 1
            child[indptr[parent[i] + 1]] = i
    for i in range(n):  # each holds now where its row begins: one place too far to the right
        indptr[i] = indptr[i + 1]
    indptr[n] = count
    return count


@kernel(i8(ro(i4), ro(u1), ro(i8), ro(i8), ro(i8), out(i4)))
def least_of_each(group, chosen, first, second, third, best):
    """In each group, the chosen row that is least by three keys, then by row.

    group   int32[n]  read     dense number, or negative for none
    chosen  uint8[n]  read     1 where the row may be taken
    first   int64[n]  read     keys, in this order
    second  int64[n]  read
    third   int64[n]  read
    best    int32[g]  written  −1 on entry, and where a group has none
    Returns how many groups have one. O(n).
    """
    found = 0
    for i in range(group.size):
        if chosen[i] == 0 or group[i] < 0:
            continue
        g = int(group[i])
        k = int(best[g])
        if k < 0:
            found += 1
            best[g] = i
        elif first[i] != first[k]:
            if first[i] < first[k]:
                best[g] = i
        elif second[i] != second[k]:
            if second[i] < second[k]:
                best[g] = i
        elif third[i] < third[k]:
            best[g] = i
    return found


@kernel(
    i8(
        ro(i4), out(i4), out(u1), ro(i8), ro(i8), ro(i4), ro(i4), ro(u1), out(i4), out(i4),
        out(i4), out(i4), out(i8), out(i8), out(i4), out(i8), out(i8), out(u1), out(i4),
    )
)  # fmt: skip
def paths(
    indptr, child, done, start, end, begin, cause, how, seen, top,
    frame_row, frame_at, frame_low, frame_cur, row_of, low_of, high_of, waits, bounds,
):  # fmt: skip
    """The critical path of each trace, segment by segment, the last one first.

    indptr     int32[n+1]  read     offsets into `child`
    child      int32[m]    both     calls of each row; sorted where the walk comes by
    done       uint8[n]    both     1 where a row's calls are sorted
    start      int64[n]    read     not after `end`, for every row that is reached
    end        int64[n]    read
    begin      int32[t]    read     the row whose end each path leads to; −1: no path
    cause      int32[n]    read     where the path goes on from a row's start; −1: it ends;
                                    empty: it always does, and `how` and `seen` may be empty
    how        uint8[n]    read     FORK or MESSAGE, where there is a cause
    seen       int32[n]    both     scratch; zeros on entry
    top        int32[t]    written  the row at whose start each path begins, or −1
    frame_row  int32[n+1]  written  scratch: spans that the walk is within
    frame_at   int32[n+1]  written  scratch: next call of each
    frame_low  int64[n+1]  written  scratch: start of its window
    frame_cur  int64[n+1]  written  scratch: how far back the walk has come
    row_of     int32[s]    written  the span that each segment is charged to
    low_of     int64[s]    written  from
    high_of    int64[s]    written  to; longer than 0
    waits      uint8[s]    written  1: in flight, the row waited to be begun
    bounds     int32[t+1]  written  where each path's segments begin
    Returns how many segments, or −1 where s is too small. O(n log n + segments); a span is
    walked within once on each path. CRISP (Zhang et al., USENIX ATC 2022), section 3.
    """
    count = 0
    for t in range(begin.size):
        bounds[t] = count
        top[t] = -1
        if begin[t] < 0:
            continue
        depth = 0
        row = int(begin[t])
        frame_row[0] = row
        frame_at[0] = -1
        frame_low[0] = start[row]
        frame_cur[0] = end[row]
        while True:
            while depth >= 0:
                row = int(frame_row[depth])
                low = int(frame_low[depth])
                cur = int(frame_cur[depth])
                last = int(indptr[row + 1])
                at = int(frame_at[depth])
                taken = -1
                taken_end = cur
                if at < 0:  # just entered, at the window's end: late calls are cut to it
                    at = int(indptr[row])
                    if seen.size > 0:
                        seen[row] = t + 1
                    if done[row] == 0:
                        sort_by_end(child, at, last, start, end)
                        done[row] = 1
                    while at < last and end[child[at]] >= cur:
                        c = int(child[at])
                        fits = start[c] < cur and (start[c] >= low or end[c] == cur)
                        if fits and (taken < 0 or start[c] >= start[taken]):
                            # Cut to one end they are equals, whichever would have ended later.
                            if taken < 0 or start[c] > start[taken] or c < taken:
                                taken = c
                        at += 1
                if taken < 0:
                    while at < last and end[child[at]] > cur:
                        at += 1
                    if at < last and end[child[at]] > low:
                        taken = int(child[at])
                        taken_end = int(end[taken])
                        at += 1
                to = taken_end if taken >= 0 else low
                if to < cur:
                    if count == row_of.size:
                        return -1
                    row_of[count] = row
                    low_of[count] = to
                    high_of[count] = cur
                    waits[count] = 0
                    count += 1
                if taken < 0:
                    depth -= 1
                    continue
                entered = max(int(start[taken]), low)
                frame_at[depth] = at
                frame_cur[depth] = entered
                depth += 1
                frame_row[depth] = taken
                frame_at[depth] = -1
                frame_low[depth] = entered
                frame_cur[depth] = taken_end
            # The outermost span is done down to its start: what set it off?
            row = int(frame_row[0])
            now = int(frame_low[0])
            if cause.size == 0:
                top[t] = row
                break
            while cause[row] >= 0 and seen[cause[row]] != t + 1:
                up = int(cause[row])
                if how[row] == FORK:
                    row = up
                    break
                if start[up] < now:
                    if count == row_of.size:
                        return -1
                    row_of[count] = row
                    low_of[count] = start[up]
                    high_of[count] = now
                    waits[count] = 1
                    count += 1
                    now = int(start[up])
                row = up
                seen[row] = t + 1
            if seen[row] == t + 1:
                top[t] = row
                break
            # On within a span that was running then: calls that had not ended do not count.
            seen[row] = t + 1
            at = int(indptr[row])
            if done[row] == 0:
                sort_by_end(child, at, int(indptr[row + 1]), start, end)
                done[row] = 1
            depth = 0
            frame_row[0] = row
            frame_at[0] = at
            frame_low[0] = min(int(start[row]), now)
            frame_cur[0] = now
    bounds[begin.size] = count
    return count


@inline
def add(high, low, at, amount):
    """Add to a sum of two words: exact, whatever is added how often."""
    high[at] += amount >> 32
    low[at] += amount & 0xFFFFFFFF


@kernel(i8(ro(i4), ro(i8), ro(i8), out(i8), out(i8)))
def sums(group, low_of, high_of, high, low):
    """Lengths of intervals, added up by group.

    group    int32[s]  read     negative: not counted
    low_of   int64[s]  read
    high_of  int64[s]  read     not less than `low_of`
    high     int64[g]  both     the sum is (high << 32) + low
    low      int64[g]  both
    Returns −1. O(s).
    """
    for i in range(group.size):
        if group[i] >= 0:
            add(high, low, int(group[i]), int(high_of[i]) - int(low_of[i]))
    return -1


@kernel(i8(ro(i4), ro(i4), ro(i4), out(i4), out(i4), out(i4), out(i4), out(i4)))
def contexts(rows, parent, label, context, caller, called, slots, stack):
    """Number the calling contexts of rows: paths of labels from the topmost ancestor down.

    rows     int32[r]  read     whose contexts are wanted
    parent   int32[n]  read     a row, or negative; no cycles
    label    int32[n]  read     not negative
    context  int32[n]  both     −1 on entry; number of each row's context
    caller   int32[c]  written  the context around each context, or −1
    called   int32[c]  written  its last label
    slots    int32[h]  both     scratch: −1 on entry; h a power of two, 2c at least
    stack    int32[n]  written  scratch
    Returns how many contexts, or −1 where c is too small. O(rows and their ancestors),
    expected: a hash table, open addressing.
    """
    count = 0
    mask = slots.size - 1
    for k in range(rows.size):
        waiting = 0
        row = int(rows[k])
        while row >= 0 and context[row] < 0:
            stack[waiting] = row
            waiting += 1
            row = int(parent[row])
        around = int(context[row]) if row >= 0 else -1
        while waiting > 0:
            waiting -= 1
            row = int(stack[waiting])
            name = int(label[row])
            mixed = ((around + 1) * 1000003 + name) & 0xFFFFFFFFFFFF
            mixed = ((mixed ^ (mixed >> 23)) * 10007) & 0xFFFFFFFFFFFF
            slot = (mixed ^ (mixed >> 19)) & mask
            while slots[slot] >= 0:
                known = int(slots[slot])
                if caller[known] == around and called[known] == name:
                    break
                slot = (slot + 1) & mask
            if slots[slot] < 0:
                if count == caller.size:
                    return -1
                caller[count] = around
                called[count] = name
                slots[slot] = count
                count += 1
            around = int(slots[slot])
            context[row] = around
    return count


@kernel(i8(ro(i4), ro(i4), out(i4), out(i4)))
def groups_met(bounds, group, last, count):
    """In how many traces each group occurs.

    bounds  int32[t+1]  read     where each trace begins in `group`
    group   int32[s]    read     negative: passed over
    last    int32[g]    both     scratch; −1 on entry
    count   int32[g]    both     zeros on entry
    Returns −1. O(s).
    """
    for t in range(bounds.size - 1):
        for i in range(int(bounds[t]), int(bounds[t + 1])):
            g = int(group[i])
            if g >= 0 and last[g] != t:
                last[g] = t
                count[g] += 1
    return -1
