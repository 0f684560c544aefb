"""The order of a list's elements: its longest read, of which every other one is a beginning.

A version is named by the operation that wrote it: 0 to m − 1; m + k is what key k holds at
first. Faults are three numbers for each kind: how many, and two operations of the first.
Oracle: tests/oracles/versions.py.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1

OK, FAIL = 0, 1
APPEND, READ_LIST = 2, 3
BELOW = 8  # codes below zero are constants: nil, true, …
# Places among the faults; topics/stores/versions/faults.py names them.
AMBIGUOUS, UNSEEN, DUPLICATE, INCOMPATIBLE, TORN, ABORTED, DIRTY = 0, 1, 2, 3, 4, 5, 6


@inline
def tell(faults, kind, accused, other):
    if faults[3 * kind] == 0:
        faults[3 * kind + 1] = accused
        faults[3 * kind + 2] = other
    faults[3 * kind] += 1


@kernel(
    i8(
        ro(i4),
        ro(i4),
        ro(i4),
        ro(u1),
        ro(u1),
        ro(i4),
        ro(i8),
        ro(i4),
        ro(i4),
        out(u1),
        out(u1),
        out(i4),
        out(i4),
        out(i4),
        out(i4),
        out(i4),
        out(i4),
    )
)
def list_versions(
    indptr,
    by_key,
    owner,
    outcome,
    f,
    value,
    lists,
    items,
    previous,
    counted,
    placed,
    version,
    parent,
    tail,
    writer,
    at,
    faults,
):
    """Find what each append that was read came after, and which element each read saw last.

    indptr    int32[K+1]  read     operations of key k: by_key[indptr[k]:indptr[k + 1]]
    by_key    int32[m]    read
    owner     int32[m]    read     transaction of each operation
    outcome   uint8[t]    read     `Outcome`
    f         uint8[m]    read     `Access`
    value     int32[m]    read     the code, or the row of `lists`
    lists     int64[l+1]  read     elements of list i: items[lists[i]:lists[i + 1]]
    items     int32[]     read     codes
    previous  int32[m]    read     the same transaction's last write of the key, or −1
    counted   uint8[t]    written  1 on entry for what committed; set where a read proves it
    placed    uint8[m]    written  0 on entry; 1 for appends that were read
    version   int32[m]    written  −1 on entry; what each read saw last
    parent    int32[m]    written  −1 on entry; of appends that were read
    tail      int32[K]    written  the last version read; −1 where writers are ambiguous
    writer    int32[c]    scratch  −1 on entry; by code + BELOW
    at        int32[n]    scratch  as long as the longest list
    faults    int32[]     written  zeros on entry; UNSEEN has a place in `items` as its second
    Returns −1. O(operations + items).
    """
    m = owner.size
    for k in range(tail.size):
        low = int(indptr[k])
        high = int(indptr[k + 1])
        longest = -1
        size = -1
        clear = True
        for i in range(low, high):
            op = int(by_key[i])
            if f[op] == APPEND:
                known = int(writer[value[op] + BELOW])
                # What a failed transaction wrote may be written again by a second attempt.
                if known < 0 or outcome[owner[known]] == FAIL:
                    writer[value[op] + BELOW] = op
                elif outcome[owner[op]] != FAIL:
                    tell(faults, AMBIGUOUS, op, known)
                    clear = False
            elif f[op] == READ_LIST and outcome[owner[op]] == OK and value[op] >= 0:
                n = int(lists[value[op] + 1] - lists[value[op]])
                if n > size:
                    size = n
                    longest = op
        last = m + k
        if clear and longest >= 0:
            start = int(lists[value[longest]])
            aborted = -1
            for j in range(size):
                op = int(writer[items[start + j] + BELOW])
                if op < 0:
                    tell(faults, UNSEEN, longest, start + j)
                elif placed[op]:
                    tell(faults, DUPLICATE, longest, op)
                elif outcome[owner[op]] == FAIL:
                    tell(faults, ABORTED, longest, op)
                    aborted = op
                    placed[op] = 1
                else:
                    if aborted >= 0:
                        tell(faults, DIRTY, longest, aborted)
                    if previous[op] >= 0 and not placed[previous[op]]:
                        tell(faults, TORN, longest, op)
                    counted[owner[op]] = 1
                    placed[op] = 1
                    parent[op] = last
                    last = op
                at[j] = last
            for i in range(low, high):
                op = int(by_key[i])
                if f[op] != READ_LIST or outcome[owner[op]] != OK or value[op] < 0:
                    continue
                begin = int(lists[value[op]])
                n = int(lists[value[op] + 1]) - begin
                same = 0
                while same < n and items[begin + same] == items[start + same]:
                    same += 1
                if same < n:
                    tell(faults, INCOMPATIBLE, op, longest)
                else:
                    version[op] = at[n - 1] if n > 0 else m + k
        tail[k] = last if clear else -1
        for i in range(low, high):
            if f[by_key[i]] == APPEND:
                writer[value[by_key[i]] + BELOW] = -1
    return -1


@kernel(i8(ro(i4), ro(i4), ro(u1), ro(u1), ro(u1), ro(i4), out(i4)))
def unread_versions(owner, key, f, counted, placed, tail, parent):
    """Put what nobody read after all that was read, in no order among itself.

    owner    int32[m]  read     transaction of each operation
    key      int32[m]  read
    f        uint8[m]  read     `Access`
    counted  uint8[t]  read     transactions that count
    placed   uint8[m]  read     appends that were read
    tail     int32[K]  read     the last version read, or −1
    parent   int32[m]  written  of appends that count and were never read
    Returns how many. O(operations).
    """
    found = 0
    for op in range(owner.size):
        if f[op] == APPEND and not placed[op] and counted[owner[op]] and tail[key[op]] >= 0:
            parent[op] = tail[key[op]]
            found += 1
    return found
