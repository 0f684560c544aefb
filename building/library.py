"""Every module compiled, side by side and only if it changed, and all linked with their table."""

from __future__ import annotations

import hashlib
import json
import os
import signal
import sys
from concurrent.futures import ProcessPoolExecutor, as_completed
from importlib.metadata import version
from multiprocessing import get_context
from pathlib import Path
from typing import Final

from building import generating, linking, translating
from spanproof.kernels import _library

_WORKERS_MAX: Final = 6  # the largest module takes a sixth of the time; a worker takes 0.5 GB


def build(target: Path, variants: list[str], cache: Path) -> None:
    """Write the library. What was compiled is kept in `cache`, and taken from there."""
    digests = {module: _library.digest(module) for module in _library.modules()}
    recipe = _recipe(variants)
    folders = {module: cache / f"{module}-{digests[module]}-{recipe}" for module in digests}
    _compile_all(
        {m: at for m, at in folders.items() if not (at / "kernels.json").exists()}, variants
    )
    signatures = {
        (module, name): signature
        for module, folder in folders.items()
        for name, signature in json.loads((folder / "kernels.json").read_bytes()).items()
    }
    objects = [
        (at / f"{variant}.o").read_bytes() for variant in variants for at in folders.values()
    ]
    _put(target, linking.link(objects, _table(signatures, digests, variants), target.name))


def _recipe(variants: list[str]) -> str:
    """Changes with all that decides an object, but for the kernels' source."""
    steps = [Path(step.__file__ or "").read_bytes() for step in (translating, generating)]
    recipe = (steps, variants, generating.triple(), version("numba"), version("llvmlite"))
    return hashlib.sha256(repr(recipe).encode()).hexdigest()[:12]


def _compile_all(folders: dict[str, Path], variants: list[str]) -> None:
    largest_first = sorted(folders, key=lambda m: -(_library.FOLDER / f"{m}.py").stat().st_size)
    n_cores = len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count()
    n_workers = min(n_cores or 1, _WORKERS_MAX)
    pool = ProcessPoolExecutor(n_workers, get_context("spawn"), _prepare)
    try:
        tasks = [pool.submit(_compile, m, variants, folders[m]) for m in largest_first]
        for n_done, task in enumerate(as_completed(tasks), 1):
            task.result()
            if n_done % 12 == 1 or n_done == len(tasks):
                sys.stderr.write(f"compiled {n_done} of {len(tasks)} modules of kernels\n")
    finally:
        pool.shutdown(cancel_futures=True)


def _prepare() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # Ctrl-C ends a worker at once, without a word
    translating.prepare()


def _compile(module: str, variants: list[str], folder: Path) -> None:
    bitcode, signatures = translating.translate(module)
    folder.mkdir(parents=True, exist_ok=True)
    for variant in variants:
        code = generating.optimised(module, bitcode, variant)
        _put(folder / f"{variant}.o", generating.machine(variant).emit_object(code))
    _put(folder / "kernels.json", json.dumps(signatures).encode())  # last: the folder is whole


def _put(path: Path, content: bytes) -> None:
    """Whole or not at all; a process that has loaded the old file keeps it."""
    part = path.with_name(f"{path.name}.{os.getpid()}")
    part.write_bytes(content)
    part.replace(path)


def _table(
    signatures: dict[tuple[str, str], list[str]], digests: dict[str, str], variants: list[str]
) -> str:
    declared, rows = [], []
    for variant in variants:
        for (module, name), signature in signatures.items():
            entry = generating.symbol(module, name, variant)
            method = f'{{"{module}.{name}", call, METH_FASTCALL, 0}}'
            parameters = "".join(parameter.rjust(3) for parameter in signature)
            declared.append(f"Entry {entry};")
            rows.append(f'{{{method}, {len(signature)}, "{parameters}", {entry}}},')
    longest = max(map(len, signatures.values()))
    lines = [
        f"enum {{ N_KERNELS = {len(signatures)}, PARAMETERS_MAX = {longest} }};",
        f'EXPORT const char *spanproof_digests = "{" ".join(map("=".join, digests.items()))}";',
        f'EXPORT const char *spanproof_variants = "{" ".join(variants)}";',
    ]
    return "\n".join([*lines, *declared, "static Kernel kernels[] = {", *rows, "};\n"])
