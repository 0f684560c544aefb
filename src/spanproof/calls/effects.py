"""What a run of a scheduled job does that must not happen twice, as far as its calls show.

Its *effect* is the first call that sends or adds something, or that updates a table which the run
has read. It has none if it first takes a lock or claims its rows, since other runs then get other
work. Calls that each process has to make for itself, such as heartbeats, are no effects.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls import statements
from spanproof.calls.cache_commands import Action, read_command, split_words
from spanproof.calls.requests import Requests
from spanproof.probe.tables import find_tables
from spanproof.table.grouping import Groups
from spanproof.table.texts import Style, Texts, combine_texts, list_distinct
from spanproof.vocabulary.otlp import SpanKind

# These match whole words in the singular (`split_words`).
_UPKEEP: Final = (
    r"(?:heart)?beat|(?:keep)?alive|ping|health(?:z|check)?|metric|telemetry|cache|warm(?:up)?"
)
_OF_A_PROCESS: Final = rf"{_UPKEEP}|pid|host(?:name)?|worker|instance|replica|node|shard|partition"
_ONLY_ASKS: Final = r"o?auth|token|login|graphql|m?search|query|get|list|describe|config|flag"
# In the name of a job that reads nothing first, these suggest data in its own process.
_OF_MEMORY: Final = r"flush|drain|buffer(?:ed)?|local|stat|counter|log|event|usage|refresh|reload"
_LOCK: Final = r"\w*(?<![bc])lock|mutex|lease|leader|claim|acquire|dequeue"

_CLAIMS: Final = (
    r"(?i)\bFOR (?:NO KEY )?UPDATE\b|\b(?:pg_\w*advisory\w*|GET_LOCK|sp_getapplock|UPDLOCK)\b"
    r"|\bON (?:CONFLICT|DUPLICATE)\b|^INSERT (?:OR|IGNORE)\b|^UPDATE\b.*\bRETURNING\b"
    r"|^BEGIN (?:IMMEDIATE|EXCLUSIVE)\b|^(?:LOCK|DELETE|EVAL\w*|FCALL|GETDEL|GETSET|SADD|[SZL]REM"
    r"|XREADGROUP|\w*(?:POP|MOVE)\w*|find\w*And\w+)\b"
)
_INCREMENT: Final = r"\b(\w+) ?= ?\(?(?:\w+\.)?\1 ?[-+*]"
_BY_KEY: Final = r"(?i)(?:id|pk|key|name|email|slug) ?(?:=|IN\b|BETWEEN\b|%)|\bOFFSET\b"


class Role(Enum):
    NONE = auto()
    READ = auto()
    CLAIM = auto()
    STORE = auto()  # a second time changes nothing
    UPDATE = auto()  # likewise, but it may mark work that has no span, such as a mail, as done
    ADD = auto()


class Step(NamedTuple):
    """`data` has the call's tables, or its key."""

    role: Role
    data: frozenset[str] = frozenset()


class Effects(NamedTuple):
    """By run.

    call         the row of its effect, or −1
    text         what that asks for, and from whom
    keeps_track  whether the run changes data that it has read, so that a later run sees its work
    """

    call: Int32
    text: Texts
    keeps_track: Mask


def find_effects(requests: Requests, calls: Groups) -> Effects:
    """`calls` has the calls and sends of each run, by start."""
    attributes, rows = requests.attributes, calls.rows
    columns = (
        attributes.statement.take(rows).templates(Style.STATEMENT),
        attributes.transaction_mode.take(rows),
        attributes.method.take(rows),
        attributes.read_paths(rows),
        attributes.name.take(rows).only(requests.of_kind(SpanKind.PRODUCER)[rows]),
    )
    number, distinct = list_distinct(columns)
    steps = [*(_read_step(*texts) for texts in distinct), Step(Role.NONE)]
    in_memory = attributes.db_system.take(rows).matches("sqlite".__eq__)
    in_memory &= ~attributes.database.take(rows).matches(
        lambda file: not re.search("[:=]memory", file)
    )
    number = np.where(attributes.failed[rows] | in_memory, len(distinct), number)
    call, keeps_track = np.full(len(calls), -1, np.int32), np.zeros(len(calls), np.bool_)
    known: dict[tuple[str, bytes], tuple[int, bool]] = {}  # most runs of a job are alike
    for nth, job in enumerate(attributes.name.take(requests.entry[calls.first]).to_list()):
        own = number[calls.bounds[nth] : calls.bounds[nth + 1]]
        if (key := (job, own.tobytes())) not in known:
            known[key] = _choose_effect(job, [steps[one] for one in own])
        place, keeps_track[nth] = known[key]
        call[nth] = calls.members(nth)[place] if place >= 0 else -1
    parts = attributes.name, attributes.statement, attributes.url, attributes.database
    text = combine_texts(lambda *own: " ".join(own), *(one.take(call.clip(0)) for one in parts))
    return Effects(call, text.only(call >= 0), keeps_track)


def looks_for_work(template: str) -> bool:
    """Whether a statement selects rows that no key names. A queue's job is usually given a key."""
    shape = _simplify(template)
    return statements.is_stable_read(shape) and not re.search(_BY_KEY, _split_at_where(shape)[1])


def _choose_effect(job: str, steps: Sequence[Step]) -> tuple[int, bool]:
    """Return the place of the effect or −1, and whether the run keeps track."""
    read: set[str] = set()
    for place, (role, data) in enumerate(() if _has_word(job, _UPKEEP) else steps):
        if role is Role.CLAIM:
            break
        if role is Role.READ:
            read |= data
        elif role is Role.ADD or (role is Role.UPDATE and data & read):
            if not read and _has_word(job, _OF_MEMORY):
                break
            return place, any(one.role is not Role.READ and one.data & read for one in steps)
    return -1, False


def _read_step(template: str, mode: str, method: str, path: str, sent: str) -> Step:
    if mode or _has_word(path, _LOCK):
        return Step(Role.CLAIM)
    if shape := _simplify(template):
        step = _read_query(template, shape) if statements.is_sql(shape) else _read_command(template)
        is_lock = _has_word(" ".join(step.data), _LOCK) or re.search(_CLAIMS, shape)
        return step._replace(role=Role.CLAIM) if is_lock else step
    adds = sent or (method.upper() in ("POST", "PATCH") and not _has_word(path, _ONLY_ASKS))
    return Step(Role.ADD if adds and not _has_word(sent or path, _OF_A_PROCESS) else Role.NONE)


def _read_query(template: str, shape: str) -> Step:
    tables = frozenset(table.name for table in find_tables(template))
    head, condition = _split_at_where(shape)
    if not statements.is_write(shape):
        # Rows that are selected by worker or shard are this run's own.
        return Step(Role.CLAIM if _has_word(condition, _OF_A_PROCESS) else Role.READ, tables)
    # Of two updates that test a column which they set, only the first finds its row.
    if {*re.findall(r"\b(\w+) ?=", head)} & {*re.findall(r"\w+", condition)}:
        return Step(Role.CLAIM, tables)
    if _has_word(shape, _OF_A_PROCESS):
        return Step(Role.STORE, tables)
    if statements.is_insert(shape):
        return Step(Role.CLAIM if condition else Role.ADD, tables)
    return Step(Role.ADD if re.search(_INCREMENT, head) else Role.UPDATE, tables)


def _read_command(template: str) -> Step:
    action, key, _words = read_command(template)
    verb = template.partition(" ")[0].upper()
    if verb in ("LPUSH", "RPUSH", "XADD", "PUBLISH") and not _has_word(key, _OF_A_PROCESS):
        role = Role.ADD
    elif re.search("GET|EXISTS|RANGE|MEMBER|LEN", verb):
        role = Role.READ
    else:
        role = Role.CLAIM if action is Action.CLAIM else Role.STORE
    return Step(role, frozenset({key}))


def _simplify(template: str) -> str:
    return re.sub('["`]', "", statements.drop_comments(statements.mask_statement(template)))


def _split_at_where(shape: str) -> tuple[str, str]:
    head, *condition = re.split(r"(?i)\bWHERE\b", shape, maxsplit=1)
    return head, "".join(condition)


def _has_word(text: str, words: str) -> bool:
    return any(re.fullmatch(words, word) for word in split_words(text))
