"""The ORM's names for tables and columns, so that the advice for an index can name the model.

Source: Django 4.2 to 6.1, `db/models/options.py`; SQLAlchemy 1.4 to 2.1, `orm/mapper.py`.
"""

from __future__ import annotations

import sys
from typing import Any, Final

from .. import spool
from ..files import USER
from ..guard import after
from ..objects import (
    Notes,
    count_items,
    get_class_name,
    get_module_name,
    is_a,
    peek,
    peek_first,
    read_text,
)
from ..origins import encode_json
from ..places import rank_path

_written: Final[Notes[bool]] = Notes()  # by mapper


def follow_django(module: Any) -> None:
    @after(module.Options, "_prepare")
    def prepare(options: object, _result: None, _keywords: object) -> None:
        is_declared = peek(options, "proxy") is False and peek(options, "auto_created") is False
        if is_declared and peek(options, "managed") is True and _find_file(peek(options, "model")):
            fields = peek(options, "local_fields")
            names = [(peek(f, "column"), peek(f, "name")) for f in fields]
            few = [
                peek(f, "column")
                for f in fields
                if count_items(peek_first(f, "_choices", "choices"))
            ]
            _write_model("django", peek(options, "model"), peek(options, "db_table"), names, few)


def follow_sqlalchemy(module: Any) -> None:
    @after(module.Mapper, "_expire_memoizations")  # the last step of `__init__`
    def prepare(mapper: object, _result: None, _keywords: object) -> None:
        columns, model = peek(mapper, "_columntoproperty"), peek(mapper, "class_")
        if is_a(columns, dict) and peek(mapper, "single") is False and not _written.get(mapper):
            _written.put(mapper, value=True)
            names = [(peek(one, "name"), peek(own, "key")) for one, own in dict.items(columns)]
            few = [
                peek(one, "name")
                for one in dict.keys(columns)
                if count_items(peek(one, "type", "enums"))
            ]
            _write_model("sqlalchemy", model, peek(mapper, "local_table", "name"), names, few)


def _find_file(model: type) -> str:
    """Only the user's own, since nobody edits a library's. Those of migrations have no file."""
    path = read_text(peek(sys.modules.get(get_module_name(model)), "__file__"))
    return path if path and rank_path(path) == USER else ""


def _write_model(
    orm: str, model: type, table: object, names: list[tuple[Any, Any]], few: list[Any]
) -> None:
    if spool.folder and (path := _find_file(model)) and read_text(table):
        pairs = [(read_text(column), read_text(field)) for column, field in names]
        fields = [(column, field) for column, field in pairs if column != field]
        facts = {"orm": orm, "name": get_class_name(model), "path": path, "fields": fields}
        facts["enumerations"] = [*map(read_text, few)]
        spool.append(encode_json({"table": read_text(table), "model": facts}) + "\n")
