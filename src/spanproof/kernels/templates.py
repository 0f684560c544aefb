"""Templates of statements, URLs and names: the text with its ids and literals masked.

A word is a run of ASCII letters, digits and bytes above 127. An id is a UUID, a word of 16 or more
hex digits, or the probe's mask for a random string: REDACTED and eight digits.
Double quotes mostly enclose names. They enclose a value after `=` unless a dot
follows, and after `:` but for the first, which is the collection of a MongoDB command.
A statement to show keeps the last digit of an alias such as Hibernate's `p1_0`.
Oracle: tests/oracles/templates.py, in regular expressions.
"""

from spanproof.kernels._jit import i4, i8, inline, kernel, out, ro, u1
from spanproof.kernels._steps import byte

NAME, STATEMENT, SHAPE, URL, PATH, URL_SHAPE = 0, 1, 2, 3, 4, 5
MASK = 0x1A
_QUOTE, _BACKSLASH, _SLASH, _COLON, _QUERY, _FRAGMENT = 39, 92, 47, 58, 63, 35
_AT, _AND, _EQUALS, _HYPHEN, _DOUBLE_QUOTE, _SPACE, _DOT = 64, 38, 61, 45, 34, 32, 46
_V, _E, _UNDERSCORE = 118, 69, 95
_REDACTED = 0x5245444143544544  # its eight letters


@inline
def is_digit(c):
    return 48 <= c <= 57


@inline
def is_hex(c):
    return 48 <= c <= 57 or 97 <= (c | 32) <= 102


@inline
def in_word(c):
    return 48 <= c <= 57 or 97 <= (c | 32) <= 122 or c > 127


@inline
def is_uuid(data, at, end):
    if at + 36 > end or byte(data, at + 8) != _HYPHEN:
        return False
    for k in range(36):
        c = byte(data, at + k)
        if not (c == _HYPHEN if k in (8, 13, 18, 23) else is_hex(c)):
            return False
    return at + 36 == end or not in_word(byte(data, at + 36))


@inline
def is_redacted(data, at):
    word = 0
    for k in range(8):
        word = word << 8 | byte(data, at + k) & 127
    return word == _REDACTED


@inline
def find(data, at, end, one, other, third):
    """The first place from `at` with one of three bytes, or `end`."""
    while at < end and byte(data, at) != one and byte(data, at) != other:
        if byte(data, at) == third:
            break
        at += 1
    return at


@inline
def copy(data, at, end, written, n):
    for k in range(at, end):
        written[n + k - at] = byte(data, k)
    return n + end - at


@inline
def after_quote(data, at, end):
    """The place behind the quoted text that begins at `at`; two quotes are one within it."""
    quote = byte(data, at)
    at += 1
    while at < end:
        c = byte(data, at)
        at += 2 if c == _BACKSLASH else 1
        if c == quote:
            if at == end or byte(data, at) != quote:
                break
            at += 1
    return min(at, end)


@inline
def is_escape(data, at, end, sign):
    """Whether the quoted text at `at` is the backslash of SQL's `LIKE … ESCAPE '\\'`."""
    if at + 2 >= end or sign != _E:
        return False
    return byte(data, at + 1) == _BACKSLASH and byte(data, at + 2) == _QUOTE


@inline
def is_version(data, at, end):
    """Whether the part of a path that begins behind the slash at `at` is like `2.0` or `v10.1`."""
    at += 2 if at + 1 < end and byte(data, at + 1) == _V else 1
    stop = find(data, at, min(end, at + 6), _SLASH, _SLASH, _SLASH)
    dot = find(data, at, stop, _DOT, _DOT, _DOT)
    if not (1 <= dot - at <= 2 and stop - dot == 2):
        return False
    return (
        is_digit(byte(data, at)) and is_digit(byte(data, dot - 1)) and is_digit(byte(data, dot + 1))
    )


@inline
def ends_alias(data, first, at):
    """Whether a small letter, a digit and `_` stand before `at`, in a text from `first` on."""
    if at - first < 3 or byte(data, at - 1) != _UNDERSCORE:
        return False
    return is_digit(byte(data, at - 2)) and 97 <= byte(data, at - 3) <= 122


@inline
def mask(data, at, end, style, written, n):
    """Append data[at:end] with its words masked; returns the new length."""
    sign, has_command = 0, False  # the last byte that is no space; whether JSON had its first value
    first = at
    while at < end:
        c, quotes = byte(data, at), style in (STATEMENT, SHAPE)
        if c == _QUOTE and quotes and is_escape(data, at, end, sign):
            stop, masked = at + 3, True
        elif c == _QUOTE and quotes:
            stop, masked = after_quote(data, at, end), True
        elif c == _DOUBLE_QUOTE and quotes and sign in (_EQUALS, _COLON):
            stop = after_quote(data, at, end)
            masked = has_command if sign == _COLON else stop == end or byte(data, stop) != _DOT
            has_command = has_command or sign == _COLON
        elif c == _SLASH and style == URL and is_version(data, at, end):
            stop, masked = find(data, at + 1, end, _SLASH, _SLASH, _SLASH), False
        elif not in_word(c):
            stop, masked = at + 1, False
        elif is_uuid(data, at, end):
            stop, masked = at + 36, True
        else:
            stop, digits, hexes = at, 0, 0
            while stop < end and in_word(byte(data, stop)):
                digits += is_digit(byte(data, stop))
                hexes += is_hex(byte(data, stop))
                stop += 1
            size = stop - at
            masked = hexes == size >= 16 or digits == size >= (4 if style == NAME else 1)
            masked = masked or (size == 16 and digits == 8 and is_redacted(data, at))
            masked = masked or (digits >= 3 and style in (STATEMENT, URL, URL_SHAPE))
            if masked and style == STATEMENT and size == 1:
                masked = not ends_alias(data, first, at)
        if masked:
            written[n] = MASK
            n += 1
        else:
            for k in range(at, stop):
                if style not in (SHAPE, URL_SHAPE) or not is_digit(byte(data, k)):
                    written[n] = byte(data, k)
                    n += 1
        sign = sign if c == _SPACE else byte(data, stop - 1)
        at = stop
    return n


@inline
def host_start(data, at, end):
    """The place behind `scheme://`, or −1."""
    colon = find(data, at, end, _COLON, _SLASH, _QUERY)
    if colon + 2 >= end or byte(data, colon) != _COLON:
        return -1
    return colon + 3 if byte(data, colon + 1) == byte(data, colon + 2) == _SLASH else -1


@inline
def write_url(data, at, end, style, written, n):
    host, path = host_start(data, at, end), at
    if host >= 0:
        path = find(data, host, end, _SLASH, _QUERY, _FRAGMENT)
        for k in range(host, path):
            host = k + 1 if byte(data, k) == _AT else host  # never the user and password
        if style != PATH:
            n = copy(data, host, path, written, n)
    query = find(data, path, end, _QUERY, _FRAGMENT, _FRAGMENT)
    if host >= 0 and query == path:
        written[n] = _SLASH
        n += 1
    if style == PATH:
        return copy(data, path, query, written, n)
    end = find(data, query, end, _FRAGMENT, _FRAGMENT, _FRAGMENT)
    while path < end:  # the path, then each key with the sign before it
        n = mask(data, path, query, style, written, n)
        path = query
        if query < end and byte(data, query) == _EQUALS:
            path = find(data, query, end, _AND, _AND, _AND)
        query = find(data, min(path + 1, end), end, _EQUALS, _AND, _AND)
    return n


@kernel(i8(ro(u1), ro(i4), ro(i4), i8, out(u1), out(i4)))
def templates(data, offsets, chosen, style, written, ends):
    """Write the template of each chosen text.

    data     uint8[b]    read     the texts, one behind the other
    offsets  int32[d+1]  read     where each begins
    chosen   int32[m]    read     below d
    style    NAME: ids and numbers of 4 or more digits become MASK. STATEMENT: quoted text, ids,
             numbers and words with 3 or more digits do. SHAPE: quoted text, ids and numbers do, and
             other words lose their digits. URL: host, path and the query's keys; in the last two,
             words as in STATEMENT, but for versions such as /2.0/. URL_SHAPE: there, versions are
             masked too, and other words lose their digits. PATH: a URL's path as it is.
    written  uint8[t]    written  as long as the chosen texts together
    ends     int32[m]    written  where each template ends
    Returns the bytes written. O(bytes).
    """
    n = 0
    for i in range(chosen.size):
        at, end = int(offsets[chosen[i]]), int(offsets[chosen[i] + 1])
        if style >= URL:
            n = write_url(data, at, end, style, written, n)
        else:
            n = mask(data, at, end, style, written, n)
        ends[i] = n
    return n
