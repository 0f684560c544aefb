"""Windows, self times, slack, drag and what-if of spans on the activity graph of their calls.

The graph: topics/speed/critical/work_span.py. A span's program is the order of its events:
calls begun (forks) and calls whose end it has seen (joins), then its end. Time before a fork
or the end is the span's own; time before a join is waiting. `child` stands as
critical_path.paths leaves it, or unsorted: what is needed is sorted here.
Oracle: tests/oracles/critical_path.py, longest paths by recomputation.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro
from spanproof.kernels._steps import heapsort, pop_by, push_by

WHOLE = 1_000_000  # a share: all of a span's own time stays
FREE = 2**62  # more than any slack


@kernel(
    i8(
        ro(i4), ro(i4), ro(i8), ro(i8), out(i4), out(i4), out(i8), out(i8), out(i4), out(i4),
    )
)  # fmt: skip
def windows(indptr, child, start, end, roots, order, low, high, within, stack):
    """Which part of each span may have held its root up: cut to its callers, root by root.

    indptr  int32[n+1]  read     offsets into `child`
    child   int32[m]    read     calls of each row, in any order
    start   int64[n]    read
    end     int64[n]    read     not before `start`
    roots   int32[t]    both     negative ones are passed over
    order   int32[n]    written  rows reached, callers before calls
    low     int64[n]    written  by row; −1 on entry, and where a row is not reached
    high    int64[n]    written  the window's end; as `low`
    within  int32[n]    written  the place in `roots` that a row was reached from
    stack   int32[n]    written  scratch
    Returns how many were reached. O(n): a forest.
    """
    count = 0
    for t in range(roots.size):
        if roots[t] < 0:
            continue
        row = int(roots[t])
        low[row] = start[row]
        high[row] = end[row]
        stack[0] = row
        waiting = 1
        while waiting > 0:
            waiting -= 1
            row = int(stack[waiting])
            order[count] = row
            within[row] = t
            count += 1
            a = int(low[row])
            b = int(high[row])
            for k in range(int(indptr[row]), int(indptr[row + 1])):
                c = int(child[k])
                before = start[c] < a
                if start[c] >= b or (before and (end[c] <= a or end[c] > b)):
                    continue
                low[c] = max(int(start[c]), a)
                high[c] = min(int(end[c]), b)
                stack[waiting] = c
                waiting += 1
    return count


@inline
def before(x, y, times):
    """Whether event x comes before y in a program: a row for its fork, ~row for its join.

    By time; then joins of calls that took time, calls that took none, other forks.
    """
    low, high, start = times
    a = x if x >= 0 else ~x
    b = y if y >= 0 else ~y
    x_time = low[a] if x >= 0 else high[a]
    y_time = low[b] if y >= 0 else high[b]
    if x_time != y_time:
        return x_time < y_time
    x_class = 1 if low[a] == high[a] else (2 if x >= 0 else 0)
    y_class = 1 if low[b] == high[b] else (2 if y >= 0 else 0)
    if x_class != y_class:
        return x_class < y_class
    if start[a] != start[b]:  # of calls that end together, the last to start is joined last
        return start[a] < start[b]
    if a != b:
        return a > b
    return x > y  # a call without length begins before it ends


@kernel(
    i8(
        ro(i4), i8, ro(i4), ro(i4), ro(i8), ro(i8), ro(i8), out(i4), out(i4), out(i8),
    )
)  # fmt: skip
def programs(order, n_reached, indptr, child, start, low, high, bounds, event, own):
    """The events of each reached span in order, and the time in which none of its calls ran.

    order      int32[n]    read     as `windows` leaves it
    n_reached  int64
    indptr     int32[n+1]  read
    child      int32[m]    read
    start      int64[n]    read
    low        int64[n]    read     windows; −1 where a row is not reached
    high       int64[n]    read
    bounds     int32[n+1]  written  by place in `order`: where its events begin
    event      int32[e]    written  a row: that call begins; ~row: it has ended; e: 2m
    own        int64[n]    written  by row; 0 where a row is not reached
    Returns how many events. O(n log n).
    """
    used = 0
    for k in range(n_reached):
        row = int(order[k])
        base = used
        bounds[k] = used
        for j in range(int(indptr[row]), int(indptr[row + 1])):
            c = int(child[j])
            if low[c] >= 0:
                event[used] = c
                event[used + 1] = ~c
                used += 2
        heapsort(event, base, used, before, (low, high, start))
        now = int(low[row])
        alone = 0
        running = 0
        for i in range(base, used):
            e = int(event[i])
            at_time = int(low[e]) if e >= 0 else int(high[~e])
            # Windows lie within their caller's; whole spans may stick out.
            at_time = min(max(at_time, int(low[row])), int(high[row]))
            if running == 0:
                alone += at_time - now
            running += 1 if e >= 0 else -1
            now = at_time
        own[row] = alone + int(high[row]) - now
    bounds[n_reached] = used
    return used


@inline
def scaled(length, share):
    """length · share / WHOLE, rounded down, without overflow."""
    return length // WHOLE * share + length % WHOLE * share // WHOLE


@inline
def shortened(base, last, event, low, high, begin, end, share, length, at):
    """How long a span lasts if a share of its own time stays, calls lasting `length`.

    at  int64[n]  scratch: when each call begins, by row
    """
    now = begin
    done = 0
    for i in range(base, last):
        e = int(event[i])
        if e >= 0:
            done += scaled(int(low[e]) - now, share)
            now = int(low[e])
            at[e] = done
        else:
            done = max(done, int(at[~e]) + int(length[~e]))
            now = int(high[~e])
    return done + scaled(end - now, share)


@kernel(i8(ro(i4), i8, ro(i4), ro(i4), ro(i8), ro(i8), ro(i4), out(i8), out(i8)))
def lengths(order, n_reached, bounds, event, low, high, share, length, at):
    """How long each span lasts if only a share of each span's own time is needed.

    order      int32[n]    read     callers before calls
    n_reached  int64
    bounds     int32[n+1]  read     as `programs` leaves it
    event      int32[e]    read
    low        int64[n]    read
    high       int64[n]    read
    share      int32[n]    read     by row, in millionths, 0 to WHOLE
    length     int64[n]    written  by row; nothing where a row is not reached
    at         int64[n]    written  scratch
    Returns −1. O(n).
    """
    for k in range(n_reached - 1, -1, -1):
        row = int(order[k])
        length[row] = shortened(
            int(bounds[k]), int(bounds[k + 1]), event, low, high,
            int(low[row]), int(high[row]), int(share[row]), length, at,
        )  # fmt: skip
    return -1


@inline
def has_more_slack(a, b, slack):
    return slack[a] > slack[b]


@kernel(
    i8(
        ro(i4), i8, ro(i4), ro(i4), ro(i8), ro(i8), out(i8), out(i8), out(i8), out(i8), out(i8),
        out(i4), out(i4),
    )
)  # fmt: skip
def slack_and_drag(
    order, n_reached, bounds, event, low, high, slack, most, drag, length, at, heap, begun,
):  # fmt: skip
    """By how much each span may end later, and by how much each holds its root up.

    order       int32[n]    read     callers before calls
    n_reached   int64
    bounds      int32[n+1]  read     as `programs` leaves it
    event       int32[e]    read
    low         int64[n]    read
    high        int64[n]    read
    slack       int64[n]    both     by row; 0 on entry, which holds for the roots
    most        int64[n]    both     by row; FREE on entry: the most that the root can gain by
                                     whatever makes the span shorter
    drag        int64[n]    written  by row: what the root gains if the span's own time is 0
    length      int64[n]    written  scratch
    at          int64[n]    written  scratch
    heap        int32[n]    written  scratch
    begun       int32[n]    written  scratch
    Returns −1. O(n log n). Every way from a program's start to its end that does not pass
    through a call crosses that call's join, from an event before it to one after: the least
    slack among those ways bounds what the call can give. Devaux 2014 for drag.
    """
    for k in range(n_reached):
        row = int(order[k])
        length[row] = high[row] - low[row]
    for k in range(n_reached):
        row = int(order[k])
        base = int(bounds[k])
        last = int(bounds[k + 1])
        begin = int(low[row])
        end = int(high[row])
        gain = 0
        if most[row] > 0:
            gain = end - begin
            gain -= shortened(base, last, event, low, high, begin, end, 0, length, at)
            gain = min(gain, int(most[row]))
        drag[row] = gain
        for i in range(base, last):
            if event[i] >= 0:
                begun[event[i]] = i
        # Backwards: how much later may each event be, for the span to end when it does?
        after = 0
        after_time = end
        after_joins = False
        waiting = 0
        for i in range(last - 1, base - 1, -1):
            e = int(event[i])
            c = e if e >= 0 else ~e
            now = int(low[c]) if e >= 0 else int(high[c])
            free = after
            if after_joins:
                free += after_time - now
            if e >= 0:
                free = min(free, int(slack[c]) - int(slack[row]))
            else:
                slack[c] = free + int(slack[row])
                previous = begin
                if i > base:
                    p = int(event[i - 1])
                    previous = int(low[p]) if p >= 0 else int(high[~p])
                around = free + now - previous
                while waiting > 0 and begun[heap[0]] > i:  # begun after this join: no way
                    pop_by(heap, waiting, has_more_slack, slack)
                    waiting -= 1
                if waiting > 0:
                    around = min(around, int(slack[heap[0]]) - int(slack[row]))
                most[c] = min(int(most[row]), around)
                push_by(heap, waiting, c, has_more_slack, slack)
                waiting += 1
            after = free
            after_time = now
            after_joins = e < 0
    return -1
