"""`spanproof --version --verbose`: what runs here, as a report of a bug should say it."""

from __future__ import annotations

import platform
import sysconfig
from collections import defaultdict
from importlib.metadata import version

from spanproof.kernels import KernelsError
from spanproof.kernels._jit import engine, library
from spanproof.kernels._library import modules


def details() -> str:
    """Lines about the kernels, Python and the libraries."""
    by_engine = defaultdict(list)
    for module in modules():
        by_engine[_engine(module)].append(module)
    most, *others = sorted(by_engine, key=lambda how: -len(by_engine[how]))
    free = ", free-threaded" if sysconfig.get_config_var("Py_GIL_DISABLED") else ""
    lines = [
        f"kernels: {most}",
        *(f"kernels of {', '.join(by_engine[how])}: {how}" for how in others),
        f"python: {platform.python_version()}{free}, on {sysconfig.get_platform()}",
        *(f"{name}: {version(name)}" for name in ("numpy", "pyarrow")),
    ]
    return "\n".join(lines) + "\n"


def _engine(module: str) -> str:
    try:
        chosen = engine(module)
    except KernelsError as error:
        return str(error)
    if chosen == "library":
        return f"built library, {library().variant} (it holds {', '.join(library().variants)})"
    return "compiled by Numba when first used" if chosen == "numba" else "interpreted"
