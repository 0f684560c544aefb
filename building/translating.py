"""A module of kernels as LLVM IR, not yet optimised and for no processor in particular.

Numba does the translation. This changes its settings, so it runs in a process of its own.
"""

from __future__ import annotations

import gc
import os
from collections.abc import Callable
from importlib import import_module
from typing import Any, Final, NamedTuple

import llvmlite.binding as llvm

_NUMBERS: Final = {"b1": "i8", "u1": "i8", "i1": "i8", "i4": "i32", "i8": "i64", "f8": "double"}


class Translated(NamedTuple):
    """The IR has a function `entry.NAME` for each kernel, of the type `Entry` of call.c."""

    bitcode: bytes
    signatures: dict[str, tuple[str, ...]]


def prepare() -> None:
    """Make this process one that translates. Before Numba or any kernel is imported."""
    for name in [name for name in os.environ if name.startswith("NUMBA_")]:
        del os.environ[name]
    os.environ.update(SPANPROOF_KERNELS="numba", NUMBA_OPT="0", NUMBA_CPU_NAME="generic")
    gc.set_threshold(1_000_000)  # a compiler makes many objects and little garbage


def translate(module: str) -> Translated:
    """Import the module and take its kernels. Once for a module in a process."""
    from spanproof.kernels import _numba

    whole = llvm.parse_assembly("")
    signatures = {}

    def take(signature: tuple[str, ...], function: Callable[..., int]) -> Any:
        dispatcher = _numba.compiled(signature, function, no_cpython_wrapper=True)
        (compiled,) = dispatcher.overloads.values()
        name, symbol = function.__name__, compiled.fndesc.llvm_func_name
        # The parser refuses nothing about a call's arguments, so they are compared here.
        taken = [str(each.type) for each in compiled.library.get_function(symbol).arguments]
        entry = _entry(name, symbol, signature, taken)
        part = llvm.parse_assembly(compiled.library.get_llvm_str() + entry)
        for value in (*part.functions, *part.global_variables):
            if value.name.startswith("numba.dynamic.globals"):  # an address in this process:
                value.linkage = "available_externally"  # missing in the end, should it be used
            elif not value.is_declaration and value.name != f"entry.{name}":
                value.linkage = "private"
        whole.link_in(part)
        signatures[name] = signature
        return dispatcher

    _numba.kernel = take
    import_module(f"spanproof.kernels.{module}")
    return Translated(whole.as_bitcode(), signatures)


def _entry(name: str, symbol: str, signature: tuple[str, ...], taken: list[str]) -> str:
    """A function that reads call.c's arguments and hands them on as Numba's code takes them.

    That is: the places for the result and for an exception, then for an array its owner, its
    Python object, length, item size, data, shape and stride (numba.core.callconv, ArrayModel).
    """
    lines, passed = ["%exception = alloca ptr"], ["ptr %result", "ptr %exception"]

    def word(at: int, kind: str) -> str:
        lines.append(f"%at{at} = getelementptr i64, ptr %arguments, i64 {at}")
        lines.append(f"%word{at} = load {kind}, ptr %at{at}")  # little-endian: the low bytes
        return f"{kind} %word{at}"

    for i, argument in enumerate(signature):
        if argument in _NUMBERS:
            passed.append(word(2 * i, _NUMBERS[argument]))
        else:
            data, length, size = word(2 * i, "ptr"), word(2 * i + 1, "i64"), f"i64 {argument[-1]}"
            passed += ["ptr null", "ptr null", length, size, data, length, size]
    if [each.split()[0] for each in passed] != taken:
        raise ValueError(f"this Numba passes the arguments of {name} in an unknown way: {taken}")
    lines += [f'%status = call i32 @"{symbol}"({", ".join(passed)})', "ret i32 %status"]
    return "\n".join(["", f"define i32 @entry.{name}(ptr %result, ptr %arguments) {{", *lines, "}"])
