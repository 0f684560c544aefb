"""The build: what it compiles and when, that kernels keep their meaning, and a wheel's tag."""

from __future__ import annotations

import re
import shutil
import sys
from importlib import import_module

import pytest
from tests.support.checkouts import KERNELS, VERSION, change, copy_package, python
from tests.support.paths import ROOT

from building import cache, generating, linking
from spanproof.kernels import _library

pytestmark = pytest.mark.integration

TINY = """
import numpy as np
from spanproof.kernels._jit import b1, f8, i8, kernel, out

@kernel(i8(i8, i8, b1, f8, out(f8)))
def divide(a, b, doubled, value, into):
    into[-1] = 2 * value if doubled else value
    return a // b
"""


@pytest.fixture
def tiny(tmp_path, monkeypatch):
    """A checkout with one small kernel, and an empty cache."""
    monkeypatch.setenv(cache.VARIABLE, str(tmp_path / "cache"))
    installed = copy_package(tmp_path)
    shutil.copytree(ROOT / "building", installed / "building")
    for path in (installed / KERNELS).glob("[a-z]*.*"):
        path.unlink()
    (installed / KERNELS / "tiny.py").write_text(TINY, "utf-8")
    return installed


@pytest.mark.extended
def test_a_kernel_is_built_once_and_runs_in_every_variant(tiny):
    assert "compiled 1 of 1" in python(tiny, "-m", "building", "--all-avx2").stderr
    library = (tiny / KERNELS / _library.PATH.name).read_bytes()
    assert python(tiny, "-m", "building", "--all-avx2", "--portable").stderr == ""
    assert (tiny / KERNELS / _library.PATH.name).read_bytes() == library
    code = (
        "import numpy as np; from spanproof.kernels.tiny import divide; into = np.zeros(2)\n"
        "print(divide(-7, 2, np.True_, 0.25, into), into.tolist()); divide(1, 0, False, 1, into)"
    )
    for how in ("library", "baseline"):
        done = python(tiny, "-c", code, kernels=how)
        assert done.stdout == "-4 [0.0, 0.5]\n"
        assert done.stderr.endswith("ArithmeticError: tiny.divide: a divisor or a step is zero\n")
    assert "built library, baseline" in python(tiny, *VERSION, kernels="baseline").stdout


@pytest.mark.extended
def test_a_kernel_that_allocates_fails_the_build(tiny):
    change(tiny / KERNELS / "tiny.py", "a // b", "np.ones(a, np.int64)[b]")
    done = python(tiny, "-m", "building")
    assert done.returncode == 1
    assert "np.ones(a, np.int64)" in done.stderr
    assert not (tiny / KERNELS / _library.PATH.name).exists()


@pytest.mark.extended
def test_sums_and_extremes_use_vector_instructions_of_the_width_that_is_reported():
    code = (
        "from building import generating as g, translating as t; t.prepare()\n"
        "bitcode = t.translate('metric_lanes').bitcode\n"
        "for cpu, v in ('x86_64', 'baseline'), ('x86_64', 'avx2'), ('aarch64', 'baseline'):\n"
        "    g.triple = lambda: cpu + '-unknown-linux-gnu'\n"
        "    print(g.machine(v).emit_assembly(g.optimised('m', ['fold'], bitcode, v)), '=====')"
    )
    baseline, avx2, arm, _end = python(ROOT, "-c", code).stdout.split("=====")
    for operation in ("add", "min", "max"):
        assert re.search(rf"\t{operation}pd\t.*xmm", baseline)
        assert re.search(rf"\tv{operation}pd\t.*ymm", avx2)
    assert re.search(r"\tfadd\tv\d+\.2d", arm)
    assert not re.search(r"^\tv", baseline, re.MULTILINE)  # nothing of AVX
    assert not re.search("fmadd|fmla", avx2 + arm)  # which would round otherwise


INDEXING = """
from numpy import uint64
from spanproof.kernels._jit import f8, i4, i8, kernel, out, ro, u1

@kernel(i8(ro(u1), ro(i4), f8, i8, out(i4), out(f8)))
def index(data, at, value, n, narrow, wide):
    first = int(data[0])
    narrow[at[0]] = data[at[1]]
    narrow[1] = int(value) + int(n > 2) + data[uint64(1)]
    wide[-n] = at[data[2]]
    tail = wide[1:]
    while n > 0:
        n -= 1
        tail[-1] += first
    return first + n
"""


@pytest.mark.extended
def test_indices_and_conversions_mean_the_same_in_every_engine(tiny):
    """`trimming` replaces Numba's code for these."""
    (tiny / KERNELS / "tiny.py").write_text(INDEXING, "utf-8")
    assert python(tiny, "-m", "building").returncode == 0
    code = (
        "import numpy as np; from spanproof.kernels.tiny import index\n"
        "data, at = np.array([200, 9, 1, 255], 'u1'), np.array([-3, -1], 'i4')\n"
        "narrow, wide = np.zeros(3, 'i4'), np.zeros(4)\n"
        "print(index(data, at, 2.7, 3, narrow, wide), narrow.tolist(), wide.tolist())"
    )
    for how in ("library", "numba", "python"):
        done = python(tiny, "-c", code, kernels=how)
        assert done.stdout == "200 [255, 12, 0] [0.0, -1.0, 0.0, 600.0]\n", how


@pytest.mark.extended
def test_another_checkout_compiles_only_what_changed_or_was_damaged(tiny, tmp_path_factory):
    (tiny / KERNELS / "other.py").write_text(TINY, "utf-8")
    assert "compiled 2 of 2" in python(tiny, "-m", "building").stderr
    clone = tmp_path_factory.mktemp("clone")
    shutil.copytree(tiny, clone, symlinks=True, dirs_exist_ok=True)
    change(clone / KERNELS / "other.py", "a // b", "a -  b")  # its byte code still looks fresh
    assert "compiled 1 of 1" in python(clone, "-m", "building").stderr
    call = (
        "import numpy as n, spanproof.kernels.other as o; print(o.divide(7, 2, 0, 0, n.zeros(1)))"
    )
    assert python(clone, "-c", call, kernels="library").stdout == "5\n"
    (entry,) = (tiny / "cache").glob("tiny-*")
    entry.write_bytes(entry.read_bytes()[:-9])
    assert "compiled 1 of 1" in python(tiny, "-m", "building", "--into", "again").stderr
    library = _library.PATH.name
    assert (tiny / "again" / library).read_bytes() == (tiny / KERNELS / library).read_bytes()
    change(clone / "building/generating.py", "opt=3", "opt=2")
    assert "compiled 2 of 2" in python(clone, "-m", "building").stderr


def test_the_kernels_with_avx2_exist():
    for name in generating.WITH_AVX2:
        module, kernel = name.split(".")
        assert callable(getattr(import_module(f"spanproof.kernels.{module}"), kernel))
    assert "metric_lanes.fold" in generating.WITH_AVX2  # `simd_width` reports its width


@pytest.mark.parametrize(
    ("needs", "tag"),
    [
        (b"GLIBC_2.2.5\0GLIBC_2.14", "manylinux_2_17_x86_64"),
        (b"GLIBC_2.34\0GLIBC_2.4", "manylinux_2_34_x86_64"),
        (b"GLIBC_ABI_DT_RELR\0GLIBC_2.2.5", "manylinux_2_36_x86_64"),
        (b"libc.musl-x86_64.so.1", "linux_x86_64"),
    ],
)
def test_a_wheel_is_tagged_for_the_glibc_that_it_needs(monkeypatch, needs, tag):
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setattr("platform.system", lambda: "Linux")
    monkeypatch.setattr("sysconfig.get_platform", lambda: "linux-x86_64")
    assert linking.platform_tag(needs) == tag


@pytest.mark.parametrize(
    ("machine", "zig", "options"),
    [
        ("arm64", True, "-target aarch64-macos.11.0"),
        ("x86_64", True, "-target x86_64-macos.11.0"),
        ("arm64", False, "-arch arm64 -mmacosx-version-min=11.0"),
        ("x86_64", False, "-arch x86_64 -mmacosx-version-min=11.0"),
    ],
)
def test_a_library_for_macos_is_linked_for_what_its_tag_says(monkeypatch, machine, zig, options):
    monkeypatch.setattr("platform.system", lambda: "Darwin")
    monkeypatch.setattr("platform.machine", lambda: machine)
    assert linking.platform_tag(b"") == f"macosx_11_0_{machine}"
    assert linking.system_options("Darwin", machine, zig=zig) == options.split()


def name_compiler(monkeypatch, folder, target):
    """Put a compiler into CC that accepts every program, and has this target."""
    script = folder / "a compiler"
    script.write_text(f'[ "$1" != -dumpmachine ] || echo {target}\n', "utf-8")
    monkeypatch.setenv("CC", f"sh '{script}'")


only_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux cross-compiles")


@only_linux
@pytest.mark.parametrize(
    ("target", "processor"),
    [("aarch64-linux-gnu", "aarch64"), ("x86_64-pc-linux-gnu", "x86_64"), ("", "riscv64")],
)
def test_the_compiler_in_cc_chooses_the_processor(monkeypatch, tmp_path, target, processor):
    monkeypatch.setattr("llvmlite.binding.get_process_triple", lambda: "riscv64-unknown-linux-gnu")
    monkeypatch.setattr("sysconfig.get_platform", lambda: "linux-riscv64")
    name_compiler(monkeypatch, tmp_path, target)
    assert generating.triple.__wrapped__() == f"{processor}-unknown-linux-gnu"
    assert linking.platform_tag(b"GLIBC_2.17") == f"manylinux_2_17_{processor}"


@pytest.mark.extended
@only_linux
def test_each_processor_has_its_own_objects_in_the_cache(tiny, monkeypatch):
    code = (  # prints e_machine of the ELF header, in place of linking
        "from building import library, linking; from pathlib import Path\n"
        "linking.link = lambda objects, *_: print(objects[0][18]) or b''\n"
        "library.build(Path('unused'))"
    )
    built = []
    for target in ("aarch64-linux-gnu", "x86_64-linux-gnu") * 2:
        name_compiler(monkeypatch, tiny, target)
        done = python(tiny, "-c", code)
        built.append((int(done.stdout), "compiled" in done.stderr))
    assert built == [(183, True), (62, True), (183, False), (62, False)]
