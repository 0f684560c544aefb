"""Prints the page's documents as TypeScript types, so that tsc checks the page against the API."""

import importlib
import json
import pkgutil
from typing import get_args

from msgspec import Struct, inspect

from spanproof.page import documents
from spanproof.page.documents.pictures import Tone
from spanproof.serve.status import Status

SCALARS = {
    inspect.IntType: "number",
    inspect.FloatType: "number",
    inspect.StrType: "string",
    inspect.BytesType: "string",
    inspect.BoolType: "boolean",
    inspect.NoneType: "null",
}
declared = {"Tone": " | ".join(map(json.dumps, get_args(Tone)))}


def spell(kind: inspect.Type) -> str:
    """The type's name in TypeScript. Each struct is declared when it is first met."""
    match kind:
        case (
            inspect.StructType(cls=struct, fields=fields)
            | inspect.DataclassType(cls=struct, fields=fields)
        ):
            if (name := struct.__name__) not in declared:
                declared[name] = ""  # it may contain itself
                declared[name] = f"{{ {'; '.join(f'{f.name}: {spell(f.type)}' for f in fields)} }}"
            return name
        case inspect.ListType(item_type=item) | inspect.VarTupleType(item_type=item):
            return f"({spell(item)})[]"
        case inspect.TupleType(item_types=items):
            return f"[{', '.join(map(spell, items))}]"
        case inspect.DictType(value_type=value):
            return f"Record<string, {spell(value)}>"
        case inspect.UnionType(types=members):
            return " | ".join(map(spell, members))
        case inspect.LiteralType(values=values):
            return " | ".join(map(json.dumps, values))
    return SCALARS[type(kind)]


modules = pkgutil.iter_modules(documents.__path__, f"{documents.__name__}.")
members = (one for module in modules for one in vars(importlib.import_module(module.name)).values())
structs = [one for one in members if isinstance(one, type) and Struct in one.__bases__]
for document in inspect.multi_type_info([*structs, Status]):
    spell(document)
lines = (f"  type {name} = {definition};" for name, definition in declared.items())
print("declare namespace Doc {", *lines, "}", sep="\n")
