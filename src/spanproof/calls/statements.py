"""Database statements: their shape, the role of their clauses, and a short form for people.

Statements come in every dialect, and are often cut or sanitised, so they are not parsed. A *shape*
has `?` for each literal and placeholder, and `?, …` for a list of them. All patterns take linear
time.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import Final

from spanproof.findings.credentials import hide_credentials
from spanproof.guards.repeats import repeat_possessively
from spanproof.probe import writes
from spanproof.table.texts import MASK

# The patterns are compiled when they are first used: most checks need none of them.
# A search is several times as fast if each alternative begins with a character, so some look
# behind only after that.
_COMMENT: Final = r"(?s)/\*(?:(?!/\*).)*?\*/|-(?<!\S-)- [^\n]{0,300}\n"
_STANDS_ALONE: Final = rf"(?<![\w{MASK}?:\"'\[\]}}][$:])"
_PLACEHOLDER: Final = (  # PEP 249's five styles, PostgreSQL's $1 and SQL Server's @p1
    rf"%\([\w{MASK}]+\)s|%s|\?[\d{MASK}]*|@(?<![\w@]@)[\w{MASK}]+"
    rf"|\${_STANDS_ALONE}[\d{MASK}]+|:{_STANDS_ALONE}(?:[\d{MASK}]+|[a-z_][\w{MASK}]*)"
)
_LITERAL: Final = rf"{MASK}(?:\.{MASK})?"
_LIST: Final = r"\?(?: ?, ?\?| \?)+"
_ROWS: Final = r"(\(\?(?:, …)?\))(?: ?, ?\(\?(?:, …)?\))+"
_SUMMARISED_MAX: Final = 20_000  # characters
_CUT_MIN: Final = 250  # characters
FEW_ROWS_MAX: Final = 3  # of an insert that is for one item, such as its tags
_BATCH_MIN: Final = 10  # values that make a list a batch, whatever else the statement asks for

_SQL: Final = r"(?i)\W*(?:SELECT|INSERT|UPDATE|DELETE|WITH|MERGE|REPLACE|CALL|EXEC)\b"
_READ: Final = r"(?i)\W*(?:SELECT|WITH|H?GET|HGETALL)\b"
_UNSTABLE: Final = (
    r"(?i)(?:\b(?:nextval|rand(?:om)?|newid)|uuid(?:_generate)?(?:_?v\d)?|advisory\w{0,20}+) ?\("
    r"|\bFOR (?:NO KEY )?UPDATE\b|\bNEXT VALUE FOR\b|\.nextval\b"
)
_WAITS: Final = (
    r"(?i)\W*+(?:(?:BEGIN|START|COMMIT|ROLLBACK|LISTEN|WAIT\w*|[PS]?SUBSCRIBE|getMore"
    r"|B[LRZ]\w*(?:POP|MOVE)\w*|XREAD\w*)\b|SELECT \?[\s;]*$)"
)
# A string, but for one that stands for a value.
_STRING: Final = r"'(?!(?:\?|%s|\*+)')" + repeat_possessively("[^']++|''") + "'"
_OTHER_PLACEHOLDER: Final = r"[?]|%[a-z(]|(?<![\w:])[$:@]\w|\{\w*+[:}]|'\*+'|\[POSTCOMPILE"
_BOOKKEEPING: Final = (
    r"(?i:\W*(?:BEGIN|COMMIT|ROLLBACK|START TRANSACTION|SAVEPOINT|RELEASE|PRAGMA|SHOW|DEALLOCATE"
    r"|SET (?:(?:SESSION|LOCAL|TRANSACTION|NAMES|TIME|CONSTRAINTS)(?= )|\w+(?= ?=)|\w+ TO)"
    r"|SET AUTOCOMMIT|SELECT (?:pg_catalog\.)?set_config"
    r"|FETCH|[HSZ]?SCAN|B[LRZ]\w*(?:POP|MOVE)\w*|XREAD\w*)\b)"  # cursors, and reads that block
    r"|\W*(?:[A-Z]+|[a-z]+|(?i:SELECT \?(?: FROM DUAL)?))[\s;]*$"
)
_BATCH: Final = (
    r"(?i)^M[GS]ET\b|^DEL \?, …$|^BEGIN (?:\w+ )?BATCH\b"  # Redis, Cassandra
    r'|\bgetMore\b|"(?:documents|updates|deletes)": ?\[\{[^\[]*?\}, ?\{'  # MongoDB
    r"|\b(?:UNNEST|OPENJSON|json_each) ?\(+\?|\), …|\bIN \(VALUES\b"
)
_CONDITION: Final = r"(?i)\b(?:WHERE|HAVING)\b"
_EQUALS: Final = r"(?<![<>!])= ?\(?\?|\?\)? ?=|\bIN ?\(\?\)|\": ?\"?\?"
_VALUE: Final = r"(?<![<>!])= ?('[^']*'|-?\d[\w.-]*)"
_IN_LIST: Final = r"(?i)(?<!NOT )\bIN\s*\((?!\s*SELECT)([^(),]*+,[^()]*+)\)"
_ARRAY: Final = (  # a column, and PostgreSQL's or MongoDB's list of its values
    r"(?i)(?<![\w.])([\w.]++)(?: ?= ?ANY ?\(+(?:ARRAY ?\[)?\?|'?: ?\{ ?'?\$in'?: ?\[[^\],$]*+,)"
)
_LISTED: Final = r"(?i)(?<![\w.])(?!NOT\b)([\w.]++|\)) ?\bIN ?\("  # the column before a list
_CATEGORY: Final = r"(?i)(?:state|status|type|kind)$"
_BOUND: Final = r"(?:(?<!\w)(\w++)|\)) ?[<>](=?) ?[?(]"
_JSON_PAGE: Final = r'"(?:skip|search_after|scroll_id)":'  # MongoDB, Elasticsearch
_LATER_WRITE: Final = r"(?i); ?(?:INSERT|UPDATE|DELETE|MERGE)\b"
_WRITES_MIN: Final = 5  # in one text, which make it a batch
_CLAUSE: Final = (
    r"(?i)[()]|\b(?:SELECT|FROM|WHERE|(?:(?:LEFT|RIGHT|FULL|INNER|CROSS) )?(?:OUTER )?JOIN|ON"
    r"|SET|VALUES|(?:GROUP|ORDER) BY|HAVING|LIMIT|OFFSET|RETURNING|UNION)\b"
)
_JOIN: Final = r" JOIN \w++(?>(?: (?!(?:JOIN|ON|WHERE|GROUP|ORDER|LIMIT)\b)\w++)?)"  # with an alias
# What MongoDB's drivers add to every command (mongodb/specifications: sessions, and OP_MSG).
_OF_DRIVER: Final = (
    r', ?"?(?:\$db|lsid|txnNumber|\$readPreference|ordered|singleBatch)"?: ?(?:\?|\{[^{}]*\})'
)
_COLUMN_MAX: Final = 30  # characters of a single column that is shown


@lru_cache(maxsize=2048)  # several rules ask for the same statements
def mask_statement(template: str) -> str:
    """The shape of a statement whose literals are masked already (`Style`)."""
    text = " ".join(re.sub(_COMMENT, " ", template).split())
    text = re.sub(_LITERAL, "?", re.sub(_PLACEHOLDER, "?", text))
    return re.sub(_ROWS, r"\1, …", re.sub(_LIST, "?, …", text))


def is_sql(shape: str) -> bool:
    return bool(re.match(_SQL, shape))


def is_read(shape: str) -> bool:
    return bool(re.match(_READ, shape))


def is_bookkeeping(shape: str) -> bool:
    """Transaction control, settings, pings, cursors and waits for a message."""
    return bool(re.match(_BOOKKEEPING, shape)) and not re.search(_LATER_WRITE, shape)


def is_waiting(shape: str) -> bool:
    """Whether it controls a transaction, pings, or waits for news by design."""
    return bool(re.match(_WAITS, shape))


def drop_comments(statement: str) -> str:
    """Remove comments and extra white space."""
    return " ".join(re.sub(_COMMENT, " ", statement).split())


def has_all_values(statement: str) -> bool:
    """Whether it has no placeholder of any driver, and was not cut."""
    text = drop_comments(re.sub(_STRING, "''", statement))
    return not re.search(_OTHER_PLACEHOLDER, text) and not _may_be_cut(statement)


def _may_be_cut(statement: str) -> bool:
    """Whether it ends in dots, or has a length at which SDKs and backends commonly cut."""
    n = len(statement)
    is_round = n >= _CUT_MIN and (n % 500 == 0 or (n + 1) & n == 0 or (n - 1) & n == 0)
    return is_round or statement.endswith(("...", "…"))


def is_stable_read(shape: str) -> bool:
    """Whether it is a SELECT from tables that gives the same rows again, unless they change."""
    text = drop_comments(shape)
    is_select = re.match(r"(?is)\W*+(?:SELECT|WITH)\b.*\bFROM\b", text)
    return bool(is_select) and not re.search(_UNSTABLE, text) and not is_write(text)


@lru_cache(maxsize=2048)  # it is asked for the statements of each request
def is_write(shape: str) -> bool:
    """Whether it may change rows."""
    return writes.is_write(drop_comments(shape))


def _is_lookup(shape: str) -> bool:
    """Whether it selects its rows by one value. Prisma adds `1=1` to any condition."""
    return bool(re.search(f"(?i){_EQUALS}", re.sub(r"\? ?= ?\?", "", _find_condition(shape))))


def is_for_one_item(shape: str) -> bool:
    """Whether it selects its rows by one value, or inserts. A batch may do so too."""
    operation = r"(?i)\W*(?:INSERT|(?:Get|Put|Update|Delete)Item|find(?:One|ById))\b"
    return _is_lookup(shape) or bool(re.match(operation, shape))


def shows_values(statement: str) -> bool:
    """Whether it has no placeholders."""
    return not re.search(_PLACEHOLDER, statement)


def have_different_values(statements: Sequence[str]) -> bool:
    """Whether these statements of one shape visibly ask for rows with different values."""
    return len({tuple(re.findall(_VALUE, _find_condition(one))) for one in statements}) > 1


def may_be_bulk(shape: str) -> bool:
    """False only if `are_batches` and `are_pages` are false for any statements of this shape."""
    words = r"\b(?:IN|ANY|VALUES|LIMIT|OFFSET|FETCH|TOP|OR)\b|;."
    return bool(re.search(f"{_BATCH}|{_JSON_PAGE}|{words}", shape))


def are_batches(shape: str, statements: Sequence[str]) -> bool:
    """Whether each of these statements handles a list of items.

    A list is a batch only if it selects the rows. A subquery, a list of one, and a list that is
    the same in every statement do not. If the values are hidden, the list selects the rows unless
    it stands beside an equality, and is short or only filters by a category.
    """
    if is_insert(shape) and has_rows(shape) and not re.search(_LATER_WRITE, shape):
        return not (statements and all(map(_has_few_rows, statements)))
    if has_rows(shape) or re.search(_BATCH, shape):
        return True
    if len(re.findall(_LATER_WRITE, f";{shape}")) >= _WRITES_MIN:
        return True
    condition = _find_condition(re.sub('["`]', "", shape))
    if re.match("(?i)DELETE|UPDATE", shape) and _has_room(statements):  # a chunk of a table
        return not re.search(r"(?i)\bid ?= ?\?", condition)
    if len(re.findall(r"(?i)= ?\?\)* OR\b", condition)) + 1 >= _BATCH_MIN:
        return True
    if columns := re.findall(_ARRAY, condition):
        return not (_is_lookup(shape) and all(re.search(_CATEGORY, one) for one in columns))
    return _select_by_lists(shape, statements)


def _read_lists(statements: Sequence[str]) -> set[tuple[str, ...]]:
    """Return the values of each IN of a statement, for the statements that differ in them."""
    masked = (re.sub(_PLACEHOLDER, "?", one) for one in statements)
    return {tuple(re.findall(_IN_LIST, _find_condition(one))) for one in masked}


def _select_by_lists(text: str, statements: Sequence[str]) -> bool:
    lists = _read_lists(statements)
    if not any(lists):
        return "IN (?, …" in text.upper() and "NOT IN" not in text.upper()  # it was cut
    varying = [values for own in lists for values in own if len(lists) > 1 or "?" in values]
    if any(values.count(",") + 1 >= _BATCH_MIN for values in varying):
        return not lists_many_categories(text, statements)
    if len(lists) > 1:
        return not have_different_values(statements)
    return bool(varying) and not _is_lookup(text)


def lists_many_categories(shape: str, statements: Sequence[str]) -> bool:
    """Whether these are lookups with a long list, and each list is of states, types or the like."""
    text = re.sub('["`]', "", shape)
    columns = re.findall(_LISTED, _find_condition(text))
    if not (columns and _is_lookup(text) and all(re.search(_CATEGORY, one) for one in columns)):
        return False
    lists = (values for own in _read_lists(statements) for values in own)
    return any("?" in values and values.count(",") + 1 >= _BATCH_MIN for values in lists)


def are_pages(shape: str, statements: Sequence[str]) -> bool:
    """Whether these statements read one result, a page at a time.

    A page has an order and room for several rows. It moves on by an offset, or by a bound on a
    column of that order. ORMs also end a lookup of one row with LIMIT and OFFSET.
    """
    offsets = {*map(read_offsets, statements)} - {()}
    if len(offsets) > 1:
        return True
    if not is_sql(shape) and "{" in shape:
        is_bound = all(key in shape for key in ('"$gt"', '"sort"', '"limit"'))
        return is_bound or bool(re.search(_JSON_PAGE, shape))
    plain = re.sub(r'["`\[\]]', "", shape.upper())
    text, ordered, order = plain.rpartition("ORDER BY")
    if not ordered or not _has_room(statements) or have_different_values(statements):
        return False
    if re.search(r"\bOFFSET\b|\bLIMIT \?,", order) and not offsets:
        return True
    columns = {"", *re.findall(r"\w+", order)}  # "" stands for several, as in (a, b) > (?, ?)
    return any(
        column in columns and not (or_equal and _is_lookup(text))  # such as the price on a date
        for column, or_equal in re.findall(_BOUND, _find_condition(text))
    )


def read_offsets(statement: str) -> tuple[str, ...]:
    """Return those that it shows as numbers."""
    return tuple(map("".join, re.findall(r"(?i)\bOFFSET (\d+)|\bLIMIT (\d+) ?,", statement)))


def drop_columns(statement: str, kept_max: int = 0) -> str:
    """With `…` for the columns after each SELECT, but for one of at most `kept_max` characters."""
    kept: list[str] = []
    selects: list[tuple[int, int]] = []  # the depth of each open SELECT, and its place in `kept`
    for keyword, body, depth in _split(statement):
        while selects and selects[-1][0] > depth:
            selects.pop()
        if keyword.upper() == "FROM" and selects and selects[-1][0] == depth:
            at = selects.pop()[1]
            if len(columns := "".join(kept[at:])) > kept_max or "," in columns:
                kept[at:] = [" … "]
        kept.append(keyword)
        if keyword.upper() == "SELECT":
            selects.append((depth, len(kept)))
        kept.append(body)
    rest = "".join(kept[selects[0][1] :]) if selects else ""
    if "," in rest and not re.fullmatch(r" ?[\w.]+\([^()]*\);?", rest):  # cut before its FROM
        kept[selects[0][1] :] = [" …"]
    return "".join(kept)


def summarise_statement(shape: str, room: int) -> str:
    """The tables and the condition, in at most `room` characters, without lists of columns."""
    text = hide_credentials(shape[:_SUMMARISED_MAX])  # while it has its columns and quotes
    if text.startswith("{"):
        text = re.sub(_OF_DRIVER, "", text)
    if is_sql(text):
        text = drop_columns(re.sub('["`]', "", text), _COLUMN_MAX)
        text = re.sub(r"(?i)^(INSERT[^(]*)\([^(),]*,[^()]*\)", r"\1(…)", text)
        text = _cut_clauses(text, "SET|RETURNING|GROUP BY", lambda body: "," in body)
    has_where = bool(re.search(_CONDITION, text))  # if not, a join's ON may select the rows
    steps: tuple[Callable[[], str], ...] = (
        lambda: _cut_clauses(
            _cut_clauses(text, "GROUP BY|ORDER BY"), "ON", lambda body: has_where or "?" not in body
        ),
        lambda: re.sub(r"(?i) (?:ON …|(?:LEFT|INNER)(?: OUTER)?(?= JOIN))", "", text),
        lambda: re.sub(r"(?<![\w.])(?>(?:\w++\.)+)(?=\w)", "", text),  # qualifiers of names
        lambda: re.sub(f"(?i)({_JOIN})(?>(?:{_JOIN})+)", r"\1 …", text),
    )
    for step in steps if is_sql(text) else ():
        text = step() if len(text) > room else text
    if len(text) <= room:
        return text
    at = (
        found.start()
        if (found := re.search(_CONDITION if has_where else r"(?i)\bON\b", text))
        else 0
    )
    text = f"{text[: room // 2]}… {text[at:]}" if at > room // 2 + 2 else text
    return text if len(text) <= room else text[: room - 1] + "…"


def _find_condition(statement: str) -> str:
    """Return what follows the first ON, WHERE or HAVING; else "" for SQL, or the whole text."""
    found = re.search(rf"{_CONDITION}|\bON\b(?! (?:CONFLICT|DUPLICATE))", statement)
    return statement[found.end() :] if found else "" if is_sql(statement) else statement


def is_insert(shape: str) -> bool:
    return bool(re.match(r"(?i)\W*INSERT\b", shape))


def has_rows(shape: str) -> bool:
    """Whether several rows follow VALUES."""
    return "), …" in shape or _count_rows(shape) > 1


def _has_few_rows(statement: str) -> bool:
    """A statement that was cut or shortened may have had more."""
    is_whole = statement.count("(") == statement.count(")")
    is_whole = is_whole and not _may_be_cut(statement) and not re.search(r"\.\.\.|…", statement)
    return is_whole and 1 < _count_rows(re.sub(_STRING, "?", statement)) <= FEW_ROWS_MAX


def _count_rows(statement: str) -> int:
    pieces = _split(statement.upper().partition("VALUES")[2])
    return 1 + sum((word, body.strip(), depth) == (")", ",", 0) for word, body, depth in pieces)


def _has_room(statements: Sequence[str]) -> bool:
    """Whether they have a limit, and it is not known to be one row."""
    limits = r"(?i)\b(?:LIMIT |FETCH (?:FIRST|NEXT) |(?:SELECT|DELETE) TOP[ (]++)(?!1\b(?! ?,))"
    return any(re.search(limits, one) for one in statements)


def _split(statement: str) -> Iterator[tuple[str, str, int]]:
    """(a keyword or parenthesis, the text up to the next one, how deep that text is nested)."""
    keyword, at, depth = "", 0, 0
    for found in re.finditer(_CLAUSE, statement):
        yield keyword, statement[at : found.start()], depth
        keyword, at = found[0], found.end()
        depth += (keyword == "(") - (keyword == ")")
    yield keyword, statement[at:], depth


def _cut_clauses(
    statement: str, keywords: str, test: Callable[[str], bool] = lambda _body: True
) -> str:
    """With `…` for the text of these clauses of the outermost query, if it passes the test."""
    clauses: list[list[str]] = []
    for keyword, body, depth in _split(statement):
        if not clauses or (depth == 0 and keyword != ")"):
            clauses.append([keyword, body])
        else:
            clauses[-1] += [keyword, body]
    kept = []
    for keyword, *pieces in clauses:
        body = "".join(pieces)
        is_cut = keyword.upper() in keywords.split("|") and test(body)
        kept.append(keyword + (" … " if is_cut else body))
    return "".join(kept).strip()
