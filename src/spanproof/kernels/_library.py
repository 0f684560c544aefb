"""The library that building the package made: where it lies, what it was made of, its kernels.

It is linked with no Python. It is handed the few functions of Python's stable ABI that it calls
(`building/call.c`), so one file serves every version, with the interpreter's lock or without.
"""

from __future__ import annotations

import ctypes
import sys
import zlib
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Final

FOLDER: Final = Path(__file__).parent
# With a dot in its stem, so that nothing takes it for an extension module.
PATH: Final = FOLDER / ("kernels.built.dll" if sys.platform == "win32" else "kernels.built.so")
_SHARED: Final = ("_jit", "_lanes", "_library", "_numba", "_numba_lanes")


def modules() -> list[str]:
    """The names of the modules that declare kernels."""
    return sorted(path.stem for path in FOLDER.glob("[a-z]*.py"))


def digest(module: str) -> str:
    """Changes with the source of a module, and with what all kernels are made with."""
    source = _source(module)
    return f"{zlib.crc32(source, _shared()):08x}{zlib.adler32(source):08x}"


@cache
def _shared() -> int:
    return zlib.crc32(b"".join(map(_source, _SHARED)))


def _source(module: str) -> bytes:
    return (FOLDER / f"{module}.py").read_bytes()


class Library:
    """The loaded library. Raises OSError where it is missing, or for another machine.

    digests   of each module, when it was compiled
    variants  the instruction sets that it holds, the least demanding first
    variant   the one that runs: the last that this processor has, or the baseline if asked
    """

    def __init__(self, *, baseline: bool = False) -> None:
        self._code = ctypes.PyDLL(str(PATH))
        self.digests = dict(word.split("=") for word in self._words("spanproof_digests"))
        self.variants = self._words("spanproof_variants")
        avx2 = not baseline and self._code.spanproof_has_avx2()
        usable = [name for name in self.variants if name == "baseline" or avx2]
        if not usable:
            raise OSError("they were built for processors with AVX2 alone")
        self.variant = usable[-1]
        names = self._words("spanproof_needs")
        found = [ctypes.cast(ctypes.pythonapi[name], ctypes.c_void_p) for name in names]
        self._code.spanproof_start((ctypes.c_void_p * len(found))(*found))
        self._code.spanproof_kernel.restype = ctypes.py_object

    def kernel(self, name: str) -> Callable[..., int]:
        """The built-in function that calls the kernel `module.function`."""
        return self._code.spanproof_kernel(name.encode(), self.variants.index(self.variant))

    def _words(self, symbol: str) -> list[str]:
        return (ctypes.c_char_p.in_dll(self._code, symbol).value or b"").decode().split()
