"""The queries of a widget in the rows of an admin's inline or list, each of which has its own form.

Source: Django 4.2 to 6.1, `contrib/admin/options.py` and `forms/boundfield.py`.
"""

from __future__ import annotations

from types import FrameType
from typing import Any, Final

from ..files import APPLICATION
from ..guard import after
from ..objects import Notes, find_in_class, get_class_name, is_a, list_bases, peek, read_text
from ..origins import RELATION, WIDGET, encode_json
from ..places import Place, locate_definition, read_frames

_admins: Final[Notes[Place]] = Notes()  # by the class of a row's form, which each request makes


def follow_widgets(options: Any) -> None:
    after(options.InlineModelAdmin, "get_formset")(_note_formset)
    after(options.ModelAdmin, "get_changelist_formset")(_note_formset)
    read_frames("django/forms/boundfield.py", "as_widget")(_read_widget)


def _note_formset(admin: object, formset: Any, _keywords: object) -> None:
    form, place = is_a(formset, type) and find_in_class(formset, "form"), locate_definition(admin)
    if is_a(form, type) and place.rank <= APPLICATION:
        _admins.put(form, place)


def locate_admin(form: object) -> Place | None:
    """Return the class of the inline or the list of which this form is a row."""
    return _admins.get(type(form))


def _read_widget(frame: FrameType, attributes: dict[str, Any]) -> None:
    bound = frame.f_locals.get("self")
    if RELATION not in attributes and (admin := locate_admin(peek(bound, "form"))):
        kinds = map(get_class_name, list_bases(type(peek(bound, "field"))))
        attributes[WIDGET] = encode_json({
            "path": admin.path,
            "line": admin.line,
            "admin": admin.function,
            "field": read_text(peek(bound, "name")),
            "is_multiple": "ModelMultipleChoiceField" in kinds,
        })  # fmt: skip
