"""One pass in order: sets of nodes handed on along a graph's edges, and gaps between intervals.

Oracle: tests/oracles/comparison.py (closure by definition).
"""

from spanproof.kernels._jit import b1, i4, i8, kernel, out, ro


@kernel(i8(ro(i4), ro(i4), i8, b1, out(i8)))
def sweep(indptr, neighbour, first, forward, word):
    """Add to each node's word the words of all that paths of the edges lead from.

    indptr     int32[n+1]  read     offsets into `neighbour`
    neighbour  int32[m]    read     forward: causes of each node, all of smaller numbers; else
                                    its effects, all of greater ones
    first      node that the sweep begins with: those before it (forward; else those after
               it) have no bits
    forward    boolean
    word       int64[n]    written  in: the bits that stand for each node itself
    Returns −1, or 0 where there is no such node. O(n + m).
    """
    if first < 0 or first >= word.size:
        return 0
    for k in range(word.size - first if forward else first + 1):
        v = first + k if forward else first - k
        bits = word[v]
        for e in range(int(indptr[v]), int(indptr[v + 1])):
            bits |= word[neighbour[e]]
        word[v] = bits
    return -1


@kernel(i8(ro(i8), ro(i8), ro(i8), i8, out(i8)))
def measure_gaps(group, start, end, none, gap):
    """For each interval, how long after all earlier ones of its group had ended it began.

    group, start, end  int64[n]  read     by group and start
    none               int64              the gap of a group's first interval
    gap                int64[n]  written  negative where an earlier one still runs
    Returns −1. O(n).
    """
    ended = 0
    for i in range(group.size):
        if i > 0 and group[i] == group[i - 1]:
            gap[i] = start[i] - ended
            ended = max(ended, end[i])
        else:
            gap[i], ended = none, end[i]
    return -1
