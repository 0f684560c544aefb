"""Whether SQL could change more than the rows of its own database.

Roles, databases, sessions and files belong to the whole server, so a copy does not protect them.
A copy's schema must stay as it is too. The commands are chosen from the complete list of them.
Sources: PostgreSQL 13 to 18, "Lexical Structure", "SQL Commands", "System Administration
Functions" and "System Catalogs".
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_TOKEN: Final = re.compile(
    r"""(?sx) (?P<comment> --[^\n\r]* | /\* ) | (?P<name> "[^"]*"? )
    | (?<![\w$]) [eE]'[^'\\]* (?: (?:\\.|'') [^'\\]* )* '? | '[^']*'?
    | (?<![\w$]) (?P<tag> \$ (?:[^\W\d]\w*)? \$ ) .*? (?: (?P=tag) | \Z )"""
)
_COMMENT_MARK: Final = re.compile(r"/\*|\*/")
_WORD: Final = re.compile(r"\w+")

_COMMANDS: Final = (
    "alter",
    "checkpoint(?= ?(?:;|$))",
    "comment(?= on )",
    "(?:commit|rollback) prepared",
    r"copy(?! ?(?::?=|end\b|when\b|else\b))(?![^;]*\b(?:from stdin|to stdout)\b)",
    "create(?! (?:or replace )?(?:global |local )?temp| table if not exists)",
    "do(?! nothing)",
    "drop(?! table )",
    "grant",
    "import(?= foreign )",
    "load(?= '')",
    "prepare transaction",
    "reassign",
    "revoke",
    "security label",
)
_OF_STATEMENTS: Final = re.compile(rf"(?:^|;) ?({'|'.join(_COMMANDS)})\b")
# In PL/pgSQL, a command also follows these words. EXECUTE runs a text that we cannot know.
_OF_BODIES: Final = re.compile(
    rf"(?:^|;|\b(?:atomic|begin|else|loop|then)\b) ?({'|'.join(_COMMANDS)})\b|\b(execute)\b(?!\")"
)

_FUNCTIONS: Final = (
    # Other sessions
    r"pg_(?:cancel|terminate)_backend|pg_log_backend_memory_contexts",
    # The server's files
    r"(?:be_)?lo_export|pg_file_(?:rename|sync|unlink|write)\w*|autoprewarm_\w+",
    # Its settings, statistics, log, backups and replication
    r"pg_(?:reload_conf|rotate_logfile\w*|promote|switch_wal|wal_replay_(?:pause|resume))",
    r"pg_stat_(?:statements_)?reset\w*|pg_(?:start|stop)_backup|pg_backup_(?:start|stop)",
    r"pg_(?:copy|create|drop|sync)_\w*(?:slots?|restore_point)|pg_replication_(?:origin|slot)_\w+",
    r"pg_logical_slot_get_\w+",
    # These run a text as a statement.
    r"query_to_xml\w*|ts_rewrite|ts_stat|connectby|crosstab\d?|xpath_table|pg_background_\w+",
)
_CALL: Final = re.compile(rf'(?<!into )(?<!into ")\b({"|".join(_FUNCTIONS)})"? ?\(')
_SHARED_CATALOGS: Final = (
    "pg_(?:auth_members|authid|database|db_role_setting|parameter_acl|replication_origin"
    "|shdepend|shdescription|shseclabel|subscription|tablespace)"
)
_CATALOG_WRITE: Final = re.compile(
    r'\b(?:copy|delete from|into|truncate(?: table)?|update) (?:only )?(?:"?pg_catalog"? ?\. ?)?'
    rf'"?({_SHARED_CATALOGS})\b'
)
_NOTIFYING: Final = re.compile(r'(?:^|;) ?notify\b|\bpg_notify"? ?\(')
_IS_PLAIN: Final = re.compile(r"(?:SELECT|INSERT|UPDATE|DELETE) ")
_ANY_NAME: Final = re.compile("|".join((*_FUNCTIONS, _SHARED_CATALOGS)))


@lru_cache(1024)
def find_in_statements(sql: str) -> str:
    """Return the first command, function or catalog by which it could, or ""."""
    if _IS_PLAIN.match(sql) and ";" not in sql and not _ANY_NAME.search(sql.lower()):
        return ""  # an ORM's statement has hundreds of names, and so is slow to outline
    return _find(sql, _OF_STATEMENTS, _CALL, _CATALOG_WRITE)


def find_in_routine(language: str, body: str) -> str:
    """The same for a function or a procedure. For other languages, it returns the language."""
    if language == "internal":  # its body is the name of a function of the server
        return _find(f"{body}(", _CALL)
    if language in ("plpgsql", "sql"):
        return _find(body, _OF_BODIES, _CALL, _CATALOG_WRITE)
    return language


def find_in_definition(sql: str) -> str:
    """Return such a function if a view, a default, a rule or the like calls one, or ""."""
    return _find(sql, _CALL, _CATALOG_WRITE)


def does_notify(sql: str) -> bool:
    """Return whether it sends a notification, which reaches only the sessions of its database."""
    return "notify" in sql.lower() and bool(_find(sql, _NOTIFYING))


def _find(sql: str, *patterns: re.Pattern[str]) -> str:
    outline = _outline(sql)
    matches = (pattern.search(outline) for pattern in patterns)
    return next((match[match.lastindex or 0] for match in matches if match), "")


def _outline(sql: str) -> str:
    """Return it in lower case, with single spaces, empty strings and no comments.

    A quoted name keeps its quotes, so that it is no keyword, and its text only if that is a word.
    """
    parts, at = [], 0
    while token := _TOKEN.search(sql, at):
        parts.append(sql[at : token.start()])
        at = _skip_comment(sql, token.start()) if token[0] == "/*" else token.end()
        if token["name"]:
            parts.append(token[0] if _WORD.fullmatch(token[0][1:-1]) else '"_"')
        elif not token["comment"]:
            parts.append("''")
    return " ".join(" ".join((*parts, sql[at:])).lower().split())


def _skip_comment(sql: str, start: int) -> int:
    """Return where it ends. Comments nest."""
    depth = 0
    for mark in _COMMENT_MARK.finditer(sql, start):
        depth += 1 if mark[0] == "/*" else -1
        if not depth:
            return mark.end()
    return len(sql)
