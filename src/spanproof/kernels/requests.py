"""Sweeps over groups of spans and over their trees: overlap, enclosure and queues.

A group is a slice of `rows` between two `bounds`; times are by row. Oracles:
tests/kernels/test_sweeps.py. The two statistical ones are tested through their rules.
"""

from spanproof.kernels._jit import f8, i4, i8, inline, kernel, out, ro
from spanproof.kernels._steps import heapsort, is_greater, lower_bound, push, sift_down

_MOVES = 16  # for each item, before sorting by insertion is given up
_ORDERLY_FROM = 3  # servers; see `count_servers`


@kernel(i8(ro(i4), out(i4), out(i4)))
def climb(parent, top, depth):
    """Find the root of each row's tree.

    parent  int32[n]  read     a row, or −1; without cycles
    top     int32[n]  written  −1 on entry
    depth   int32[n]  written  0 for roots
    Returns −1. O(n).
    """
    for i in range(parent.size):
        j, steps = i, 0
        while top[j] < 0 and parent[j] >= 0:
            j, steps = int(parent[j]), steps + 1
        if top[j] < 0:
            top[j], depth[j] = j, 0
        k = i
        for left in range(steps, 0, -1):
            top[k], depth[k] = top[j], depth[j] + left
            k = int(parent[k])
    return -1


@kernel(i8(ro(i4), out(i4), out(i8)))
def raise_maxima(parent, waiting, value):
    """Give each row the greatest value in its subtree.

    parent   int32[n]  read     a row, or −1; without cycles
    waiting  int32[n]  scratch  zeros on entry
    value    int64[n]  both
    Returns −1. O(n).
    """
    for i in range(parent.size):
        if parent[i] >= 0:
            waiting[parent[i]] += 1
    for i in range(parent.size):
        j = i
        while waiting[j] == 0 and parent[j] >= 0:
            waiting[j], up = -1, int(parent[j])
            value[up] = max(value[up], value[j])
            waiting[up] -= 1
            j = up
    return -1


@inline
def precedes(a, b, keys):
    first, second, third = keys
    if first[a] != first[b]:
        return first[a] < first[b]
    return second[a] < second[b] if second[a] != second[b] else third[a] < third[b]


@kernel(i8(ro(i4), ro(i8), ro(i8), ro(i8), out(i4)))
def sort_within(bounds, first, second, third, rows):
    """Sort each group by three keys; by insertion while it is nearly sorted, as exports are.

    bounds                int32[g+1]  read
    first, second, third  int64[n]    read
    rows                  int32[m]    both
    Returns −1. O(m log m).
    """
    keys = (first, second, third)
    for g in range(bounds.size - 1):
        low, high, moves = int(bounds[g]), int(bounds[g + 1]), 0
        for k in range(low + 1, high):
            row, at = int(rows[k]), k
            while at > low and precedes(row, int(rows[at - 1]), keys):
                rows[at] = rows[at - 1]
                at -= 1
            rows[at] = row
            moves += k - at
            if moves > _MOVES * (high - low):
                heapsort(rows, low, high, precedes, keys)
                break
    return -1


@kernel(i8(ro(i4), ro(i8), ro(i4), ro(i8), out(i4)))
def search_within(bounds, values, group, wanted, place):
    """For each question, the first place in its group that holds no less than the wanted value.

    bounds  int32[g+1]  read
    values  int64[m]    read     ascending within a group
    group   int32[q]    read
    wanted  int64[q]    read
    place   int32[q]    written  the group's end if there is none
    Returns −1. O(q log m).
    """
    for i in range(group.size):
        place[i] = lower_bound(values, bounds[group[i]], bounds[group[i] + 1], wanted[i])
    return -1


@kernel(i8(ro(i4), ro(i4), ro(i8), ro(i8), out(i8), out(i8)))
def cover(bounds, rows, start, end, own_start, in_turn):
    """Cut the time that a group covers into a piece for each span, and count spans in turn.

    bounds      int32[g+1]  read
    rows        int32[m]    read     by start, then end
    start, end  int64[n]    read
    own_start   int64[m]    written  from here to its end, no earlier span runs; its end if all do
    in_turn     int64[g]    written  the most spans of which no two overlap
    Returns −1. O(m); the greedy choice of activities (Cormen et al., 3rd ed., 16.1), by start.
    """
    for g in range(bounds.size - 1):
        latest, free, count = -1, -1, 0
        for k in range(int(bounds[g]), int(bounds[g + 1])):
            row = rows[k]
            own_start[k] = min(max(start[row], latest), end[row])
            latest = max(latest, end[row])
            if start[row] >= free:
                free, count = end[row], count + 1
            free = min(free, end[row])
        in_turn[g] = count
    return -1


@kernel(i8(ro(i4), ro(i4), ro(i4), ro(i8), ro(i8), out(i4), out(i8)))
def occupancy(bounds, by_start, by_end, start, end, running, since):
    """What each span finds in its group when it starts.

    bounds            int32[g+1]  read
    by_start, by_end  int32[m]    read     the same groups in both orders; every span has a length
    start, end        int64[n]    read
    running           int32[n]    written  spans before it in `by_start` that have not ended
    since             int64[n]    written  the time since the last end, or −1
    Returns −1. O(m).
    """
    for g in range(bounds.size - 1):
        low = ended = int(bounds[g])
        for k in range(low, int(bounds[g + 1])):
            row = by_start[k]
            while ended < k and end[by_end[ended]] <= start[row]:
                ended += 1
            running[row] = k - ended
            since[row] = start[row] - end[by_end[ended - 1]] if ended > low else -1
    return -1


@inline
def add_to_halves(lower, upper, size, value):
    """Add to `size` numbers in two heaps: the lower half negated, with the middle one if any."""
    n_lower, n_upper = (size + 1) // 2, size // 2
    if n_lower == n_upper:
        if n_upper and value > upper[0]:
            value, moved = int(upper[0]), value
            sift_down(upper, 0, 0, n_upper, moved, is_greater, None)
        push(lower, n_lower, -value)
    else:
        if value < -lower[0]:
            value, moved = -int(lower[0]), value
            sift_down(lower, 0, 0, n_lower, -moved, is_greater, None)
        push(upper, n_upper, value)


@kernel(i8(ro(i4), ro(i8), ro(i8), ro(i4), ro(f8), out(i4), out(i8), out(i8), out(i4), out(i4)))
def count_servers(bounds, start, end, running, limits, waiting, lower, upper, found, servers):
    """For each group, the k for which it looks like a queue in front of k servers.

    A span waits until the k-th before it ends. Among many spans at once, the time between an end
    and the k-th after it is steady whether or not there is a queue. So from 3 servers on, half of
    those that did not wait must also have found a server free. The least k that fits is too small
    for a large pool, by up to the factor; it grows while the service times come closer.

    bounds        int32[g+1]  read
    start, end    int64[m]    read     by place, not by row; a group's ends ascend
    running       int32[m]    read     by place, from `occupancy`
    limits        float64[5]  read     least number that wait; least share of time spent waiting;
                                       least share served alike; within which factor; greatest k
    waiting       int32[m]    scratch  who waits: fewer with each k
    lower, upper  int64[m]    scratch  the durations of the others, for their median
    found         int32[m+1]  scratch  how many of the others found so many running
    servers       int32[g]    written  zeros on entry; 0: no queue
    Returns −1. O(m log m), and for each k the spans that wait.
    """
    for g in range(bounds.size - 1):
        low, size, total = int(bounds[g]), int(bounds[g + 1] - bounds[g]), 0.0
        for i in range(size):
            waiting[i], found[i] = low + i, 0
            total += float(end[low + i] - start[low + i])
        n_waiting, n_alone, n_free, best = size, 0, 0, 2.0
        for k in range(1, int(min(limits[4], size)) + 1):
            waited, kept = 0.0, 0
            n_free += int(found[k - 1])
            for at in range(n_waiting):
                i = int(waiting[at])
                if i - k >= low and end[i - k] > start[i]:
                    waited += float(end[i - k] - start[i])
                    waiting[kept] = i
                    kept += 1
                else:
                    add_to_halves(lower, upper, n_alone, int(end[i] - start[i]))
                    n_alone, n_free = n_alone + 1, n_free + (running[i] < k)
                    found[running[i]] += 1
            n_waiting = kept
            if n_waiting < max(limits[0], 1) or (waited < limits[1] * total and not servers[g]):
                break
            if k >= _ORDERLY_FROM and 2 * n_free < n_alone and not servers[g]:
                continue
            median = (float(-lower[0] if n_alone % 2 else upper[0]) - float(lower[0])) / 2
            least, most, n_alike, error = median / limits[3], median * limits[3], 0, 0.0
            for at in range(n_waiting):
                served = float(end[waiting[at]] - end[waiting[at] - k])
                n_alike += (least <= served) & (served <= most)
                error += min(abs(served - median), median)
            error /= median * n_waiting
            if n_alike >= limits[2] * n_waiting and error < best:
                servers[g], best = k, error
            elif servers[g]:
                break
    return -1


@kernel(i8(ro(i4), ro(i4), ro(i4), ro(f8), ro(i4), ro(i4), i8, out(i4), out(f8), out(i4)))
def best_enclosures(bounds, low, high, log_share, label, needed, n_least, counts, score, best):
    """For each label of points, the group of intervals that is least likely to hold them by chance.

    bounds     int32[g+1]  read     groups of disjoint intervals
    low, high  int32[m]    read     each interval holds the points from `low` to before `high`
    log_share  float64[g]  read     logarithm of the share of the time that a group fills
    label      int32[p]    read     of each point, below c
    needed     int32[c]    read     how many points of a label a group must hold
    n_least    in how many intervals at least
    counts     int32[3c]   scratch  zeros on entry
    score      float64[c]  both     zeros on entry; intervals × log_share of the best
    best       int32[c]    written  −1 on entry; of equal groups the last
    Returns −1. O(m + the points in each interval).
    """
    for g in range(bounds.size - 1):
        for i in range(int(bounds[g]), int(bounds[g + 1])):
            for point in range(int(low[i]), int(high[i])):
                at = 3 * int(label[point])  # its points, its intervals, and the last of these
                counts[at] += 1
                counts[at + 1] += counts[at + 2] != i + 1
                counts[at + 2] = i + 1
        for i in range(int(bounds[g]), int(bounds[g + 1])):
            for point in range(int(low[i]), int(high[i])):
                c = int(label[point])
                mine = counts[3 * c + 1] * log_share[g]
                if counts[3 * c] >= needed[c] and counts[3 * c + 1] >= n_least and mine <= score[c]:
                    score[c], best[c] = mine, g
                counts[3 * c] = counts[3 * c + 1] = 0
    return -1
