"""Chains that cover an order, and vector clocks over them.

Nodes are numbered topologically and component by component (weakly connected ones), so that
a component is a range. Chains are numbered within their component. A vector is stored only
where a cause from another chain arrives; every other node has that of the last such node of
its chain, if there is one.
Source: Fidge 1988; Mattern 1989; Jagadish 1990, A compression technique to materialize
transitive closure (chains). Oracle: tests/oracles/event_order.py.
"""

from spanproof.kernels._jit import b1, i4, i8, inline, kernel, out, ro, u1

CHAIN, POSITION, OFFSET, COMPONENT = 0, 1, 2, 3  # fields of a record


@kernel(i8(ro(i4), ro(i4), ro(u1), ro(i4), out(i4), out(u1), out(i4), out(i4), out(i8)))
def decompose(in_ptr, cause, steady, bounds, via, taken, record, n_chains, sizes):
    """Cover every component by chains of edges: each node goes on from one cause or none.

    First along steady edges, then along any; of several causes that no other node went on
    from, the latest. O(n + m).

    in_ptr    int32[n+1]  read
    cause     int32[m]    read
    steady    uint8[m]    read     1: an edge of the task that its ends belong to
    bounds    int32[c+1]  read     where each component begins
    via       int32[n]    written  −1 on entry; the edge (place in `cause`) that a node goes
                                   on by, or −1 where a chain begins
    taken     uint8[n]    written  zeros on entry; 1: another node goes on from this one
    record    int32[4n]   written  by node: chain within its component, place in the chain
                                   from 1, −1 or k where its vector is the k-th of the
                                   component, component
    n_chains  int32[c]    written  chains of each component
    sizes     int64[c]    written  numbers that all vectors of each component have
    Returns the number of chains.
    """
    n = via.size
    for only_steady in range(2):
        for v in range(n):
            if via[v] >= 0:
                continue
            for j in range(int(in_ptr[v + 1]) - 1, int(in_ptr[v]) - 1, -1):
                u = int(cause[j])
                if taken[u] == 0 and (steady[j] == 1 or only_steady == 1):
                    via[v] = j
                    taken[u] = 1
                    break
    chains = 0
    for c in range(n_chains.size):
        count = 0
        vectors = 0
        for v in range(int(bounds[c]), int(bounds[c + 1])):
            record[4 * v + COMPONENT] = c
            record[4 * v + OFFSET] = -1
            before = -1
            if via[v] < 0:
                record[4 * v + CHAIN] = count
                record[4 * v + POSITION] = 1
                count += 1
            else:
                before = int(cause[via[v]])
                record[4 * v + CHAIN] = record[4 * before + CHAIN]
                record[4 * v + POSITION] = record[4 * before + POSITION] + 1
                record[4 * v + OFFSET] = record[4 * before + OFFSET]
            for j in range(int(in_ptr[v]), int(in_ptr[v + 1])):
                if record[4 * cause[j] + CHAIN] != record[4 * v + CHAIN]:
                    record[4 * v + OFFSET] = vectors
                    vectors += 1
                    break
        n_chains[c] = count
        sizes[c] = vectors * count
        chains += count
    return chains


@kernel(i8(ro(i4), ro(i4), ro(i4), ro(i4), ro(i4), ro(i8), out(i4), out(i4)))
def fill_vectors(in_ptr, cause, via, bounds, n_chains, first, record, vector):
    """Vector clocks: of every chain of the component, the last place known.

    in_ptr    int32[n+1]  read
    cause     int32[m]    read
    via       int32[n]    read     as `decompose` wrote it
    bounds    int32[c+1]  read
    n_chains  int32[c]    read
    first     int64[c]    read     where the vectors of each component begin in `vector`
    record    int32[4n]   both     in: the k-th vector of the component; out: its offset
    vector    int32[s]    written  zeros on entry
    Returns −1. O(m · chains) within each component.
    """
    for c in range(n_chains.size):
        count = int(n_chains[c])
        for v in range(int(bounds[c]), int(bounds[c + 1])):
            if record[4 * v + OFFSET] < 0:
                continue
            before = -1
            inherited = -1
            if via[v] >= 0:
                before = int(cause[via[v]])
                inherited = int(record[4 * before + OFFSET])
            own = int(first[c]) + int(record[4 * v + OFFSET]) * count
            crossed = False
            for j in range(int(in_ptr[v]), int(in_ptr[v + 1])):
                if record[4 * cause[j] + CHAIN] != record[4 * v + CHAIN]:
                    crossed = True
                    break
            if not crossed:
                record[4 * v + OFFSET] = inherited
                continue
            record[4 * v + OFFSET] = own
            if inherited >= 0:
                for k in range(count):
                    vector[own + k] = vector[inherited + k]
            for j in range(int(in_ptr[v]), int(in_ptr[v + 1])):
                u = int(cause[j])
                chain = int(record[4 * u + CHAIN])
                far = int(record[4 * u + OFFSET])
                if far >= 0 and u != before:
                    for k in range(count):
                        vector[own + k] = max(vector[own + k], vector[far + k])
                vector[own + chain] = max(vector[own + chain], record[4 * u + POSITION])
            vector[own + record[4 * v + CHAIN]] = record[4 * v + POSITION]
    return -1


@inline
def precedes(record, vector, a, b):
    if record[4 * a + COMPONENT] != record[4 * b + COMPONENT]:
        return False
    if record[4 * a + CHAIN] == record[4 * b + CHAIN]:
        return record[4 * a + POSITION] < record[4 * b + POSITION]
    offset = int(record[4 * b + OFFSET])
    if offset < 0:
        return False
    return vector[offset + record[4 * a + CHAIN]] >= record[4 * a + POSITION]


@kernel(i8(ro(i4), ro(i4), b1, ro(i4), ro(i4), ro(i4), out(u1)))
def ask_vectors(a, b, either, node, record, vector, answer):
    """Whether a happens before b, pair by pair, by one component of b's vector.

    a, b    int32[q]   read     points
    either  boolean    ask instead whether the two are different and neither is before the other
    node    int32[p]   read     node of each point
    record  int32[4n]  read     as `fill_vectors` left it
    vector  int32[s]   read
    answer  uint8[q]   written
    Returns −1, or the first pair with a point that does not exist. O(q).
    """
    for i in range(a.size):
        if min(a[i], b[i]) < 0 or max(a[i], b[i]) >= node.size:
            return i
        x = int(node[a[i]])
        y = int(node[b[i]])
        found = precedes(record, vector, x, y)
        if either:
            answer[i] = not found and a[i] != b[i] and not precedes(record, vector, y, x)
        else:
            answer[i] = found
    return -1
