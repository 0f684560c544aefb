"""Vector clocks at chosen events, of what must be before them whatever locks do.

A clock has an entry a thread: the last event of that thread which must come before, −1: none.
Fidge 1988, Mattern 1989. Oracle: tests/oracles/deadlocks.py.
"""

from spanproof.kernels._jit import i4, i8, kernel, out, ro


@kernel(i8(ro(i4), ro(i4), ro(i4), ro(i4), out(i4), out(i4), out(i4), out(i4), out(i4)))
def clocks_before(thread, cause, forked, chosen, uses, slot, now, kept, clocks):
    """The clock of each chosen event, itself not counted but what it needs.

    thread, cause  int32[n]    read     cause: the event of another thread that it needs, or −1
    forked         int32[t]    read     the FORK of each thread, or −1
    chosen         int32[c]    read     events, ascending
    uses           int32[n]    scratch  how many events need each one
    slot           int32[n]    scratch  where in `kept` its clock stands
    now            int32[t·t]  scratch  −1 on entry; each thread's clock
    kept           int32[k·t]  scratch  clocks that are needed later; its first column links the
                                        free ones on entry: 1, 2, … and −1 for the last
    clocks         int32[c·t]  written
    Returns 1, or 0 where `kept` was too small. O(n + (causes + chosen) · t).
    """
    t_all = forked.size
    free = 0
    at = 0
    for e in range(thread.size):
        t = int(thread[e])
        mine = now[t * t_all : (t + 1) * t_all]
        c = int(forked[t]) if mine[t] < 0 else -1
        for _ in range(2):
            if c >= 0:
                place = int(slot[c])
                past = kept[place * t_all : (place + 1) * t_all]
                for u in range(t_all):
                    mine[u] = max(mine[u], past[u])
                uses[c] -= 1
                if uses[c] == 0:
                    past[0] = free
                    free = place
            c = int(cause[e])
        if at < chosen.size and chosen[at] == e:
            clock = clocks[at * t_all : (at + 1) * t_all]
            for u in range(t_all):
                clock[u] = mine[u]
            at += 1
        mine[t] = e
        if uses[e] > 0:
            if free < 0:
                return 0
            slot[e] = free
            past = kept[free * t_all : (free + 1) * t_all]
            free = int(past[0])
            for u in range(t_all):
                past[u] = mine[u]
    return 1


@kernel(i8(ro(i4), ro(i4), ro(i4), ro(i4), i8, out(i4)))
def stand_apart(thread, event, slices, clocks, n_threads, chosen):
    """The first events, one of each slice, of which none must be before another.

    thread  int32[n]    read
    event   int32[x]    read     ascending within each slice
    slices  int32[2c]   read     where in `event` each begins and ends
    clocks  int32[x·t]  read     of each event; t is n_threads
    chosen  int32[c]    written  places in `event`
    Returns 1, or 0 where there are none. O(events in the slices · c).
    Garg & Waldecker 1994, Detection of Weak Unstable Predicates.
    """
    members = chosen.size
    for j in range(members):
        chosen[j] = slices[2 * j]
    behind = 0  # how many members in a row were not before any other
    j = 0
    while behind < members:
        first = int(chosen[j])
        t = int(thread[event[first]])
        at = first
        for k in range(members):
            if k != j:
                past = int(clocks[chosen[k] * n_threads + t])
                while at < slices[2 * j + 1] and event[at] <= past:
                    at += 1
        if at == slices[2 * j + 1]:
            return 0
        chosen[j] = at
        behind = behind + 1 if at == first else 1
        j = (j + 1) % members
    return 1
