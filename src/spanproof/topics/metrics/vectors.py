"""How many doubles one instruction takes in the kernels that run here."""

from __future__ import annotations

import platform
from typing import Final

from spanproof.kernels._jit import engine, library

_WITH_128_BITS: Final = ("x86_64", "amd64", "aarch64", "arm64")  # SSE2, NEON: all of them have it


def simd_width() -> int | None:
    """The width that sums have here: 8, 4 or 2; 1 if interpreted, None on an unknown processor."""
    if engine("metric_lanes") == "python":
        return 1
    if platform.machine().lower() not in _WITH_128_BITS:
        return None
    if engine("metric_lanes") == "library":
        return 4 if library().variant == "avx2" else 2
    from spanproof.kernels._numba import doubles_a_register

    return doubles_a_register()
