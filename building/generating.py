"""LLVM IR as the machine code of a variant: an instruction set that kernels are compiled for."""

from __future__ import annotations

import re
from typing import Any, Final

import llvmlite.binding as llvm

_X86: Final = {"baseline": "x86-64", "avx2": "x86-64-v3"}
_OF_V3: Final = ("avx2", "bmi", "bmi2", "f16c", "fma", "lzcnt", "movbe")


def triple() -> str:
    """LLVM's name of this platform, as the linker and the wheel's tag mean it."""
    found = llvm.get_process_triple()
    return re.sub(r"darwin[\d.]*", "macosx11.0", found).replace("windows-msvc", "windows-gnu")


def variants(*, portable: bool) -> list[str]:
    """All that a wheel holds, or the best for this processor alone."""
    if not triple().startswith("x86_64"):
        return ["baseline"]
    if portable:
        return list(_X86)
    has = llvm.get_host_cpu_features()
    return ["avx2" if all(has.get(feature) for feature in _OF_V3) else "baseline"]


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


def optimised(module: str, bitcode: bytes, variant: str) -> Any:
    """The IR as `machine(variant)` is to emit it. Raises ValueError if it needs Numba to run."""
    code, target = llvm.parse_bitcode(bitcode), machine(variant)
    code.triple, code.data_layout = triple(), str(target.target_data)
    for function in code.functions:
        if function.name.startswith("entry."):
            function.name = symbol(module, function.name.removeprefix("entry."), variant)
            function.visibility = "hidden"
    tuning = llvm.create_pipeline_tuning_options(speed_level=3)
    tuning.loop_vectorization = True
    passes = llvm.create_pass_builder(target, tuning)
    passes.getModulePassManager().run(code, passes)
    for value in (*code.functions, *code.global_variables):
        if value.is_declaration and value.name.startswith(("NRT_", "numba", "Py", "_Py")):
            raise ValueError(f"a kernel of {module} needs {value.name}: it may allocate or raise")
    return code
