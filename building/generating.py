"""LLVM IR as the machine code of a variant: an instruction set that kernels are compiled for."""

from __future__ import annotations

import re
from functools import cache
from typing import Any, Final

import llvmlite.binding as llvm

from building import linking

_X86: Final = {"baseline": "x86-64", "avx2": "x86-64-v3"}
# The kernels that `python benchmarks/variants.py` shows to be faster with AVX2.
WITH_AVX2: Final = frozenset(
    {
        "bisim_classes.by_class",
        "bisim_classes.renumber",
        "bisim_signatures.saturate",
        "bisim_signatures.split",
        "cones.spread",
        "deadlock_clocks.clocks_before",
        "event_graph.by_cause",
        "event_graph.outgoing",
        "gather.gather_fixed",
        "isolation_order.clocks",
        "lts_graph.by_source",
        "metric_lanes.fold",
        "race_clocks.races",
        "race_lines.steps",
        "turing_halves.sort_halves",
    }
)


@cache
def triple() -> str:
    """LLVM's name of the platform to build for, as the linker and the wheel's tag mean it."""
    own, _, system = llvm.get_process_triple().partition("-")
    found = f"{linking.chosen_processor() or own}-{system}"
    return re.sub(r"darwin[\d.]*", "macosx11.0", found).replace("windows-msvc", "windows-gnu")


def variants(*, avx2: bool) -> list[str]:
    """Those of a kernel on that platform, the least demanding first."""
    return list(_X86) if avx2 and triple().startswith("x86_64") else ["baseline"]


def symbol(module: str, kernel: str, variant: str) -> str:
    """The name by which the linker knows a kernel's entry."""
    return f"{variant}__{module}__{kernel}"


def machine(variant: str) -> Any:
    """LLVM's code generator for a variant."""
    llvm.initialize_all_targets()
    llvm.initialize_all_asmprinters()
    return llvm.Target.from_triple(triple()).create_target_machine(
        cpu=_X86[variant] if triple().startswith("x86_64") else "generic",
        opt=3,
        reloc="pic",
        codemodel="default",
    )


def optimised(module: str, kernels: list[str], bitcode: bytes, variant: str) -> Any:
    """These kernels' IR for `machine(variant)` to emit. Raises ValueError if it needs Numba."""
    code, target = llvm.parse_bitcode(bitcode), machine(variant)
    code.triple, code.data_layout = triple(), str(target.target_data)
    for function in code.functions:
        if (kernel := function.name.removeprefix("entry.")) in kernels:
            function.name, function.visibility = symbol(module, kernel, variant), "hidden"
        elif not function.is_declaration:
            function.linkage = "private"
    tuning = llvm.create_pipeline_tuning_options(speed_level=3)
    tuning.loop_vectorization = True
    passes = llvm.create_pass_builder(target, tuning)
    passes.getModulePassManager().run(code, passes)
    for value in (*code.functions, *code.global_variables):
        if value.is_declaration and value.name.startswith(("NRT_", "numba", "Py", "_Py")):
            raise ValueError(f"a kernel of {module} needs {value.name}: it may allocate or raise")
    return code
