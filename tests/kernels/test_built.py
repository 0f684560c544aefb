"""The built library: what a call refuses, what is never used, the same bits from each engine."""

from __future__ import annotations

import re
import weakref
from importlib.util import find_spec

import numpy as np
import pytest
from tests.support.checkouts import KERNELS, VERSION, change, copy_package, python
from tests.support.paths import ROOT
from tests.support.traces import LATE_CLOCK

from spanproof.kernels import _jit, _library
from spanproof.kernels.gather import gather_fixed

pytestmark = pytest.mark.integration

CHECK = ("-m", "spanproof", "check", str(LATE_CLOCK))
built = pytest.mark.skipif(_jit.engine("gather") != "library", reason="another engine runs")
needs_numba = pytest.mark.skipif(not find_spec("numba"), reason="Numba is not installed")


# -- a call


def arguments():
    slices = np.array([1, 0], np.int32), np.array([2, 2], np.int32)
    return [np.frombuffer(b"abc", np.uint8), *slices, 2, np.zeros(4, "u1"), np.zeros(2, "u1")]


@built
@pytest.mark.parametrize(
    ("at", "wrong"),
    [
        *((1, np.zeros(2, dtype)) for dtype in ("i8", "u4", "f4", ">i4", "O", "M8[s]", "i2,i2")),
        (1, np.zeros(4, np.int32)[::2]),
        (1, np.zeros(2, np.int32)[::-1]),
        (1, np.zeros((1, 2), np.int32)),
        (1, np.int32(1)),
        (1, [1, 0]),
        (1, None),
        (3, "2"),
        (3, None),
        (4, np.frombuffer(bytes(4), np.uint8)),
        (5, np.zeros(2, np.bool_)),
    ],
)
def test_an_argument_of_another_type_is_refused(at, wrong):
    given = arguments()
    given[at] = wrong
    with pytest.raises(TypeError, match=rf"gather\.gather_fixed: argument {at + 1} must be"):
        gather_fixed(*given)


@built
@pytest.mark.parametrize(("width", "error"), [(np.uint8(2), None), (2**63, OverflowError)])
def test_a_call_keeps_no_array_whether_it_fails_or_not(width, error):
    given = arguments()
    given[3] = width
    with pytest.raises(TypeError, match="takes 6 arguments, not 5"):
        gather_fixed(*given[:5])
    if error:
        with pytest.raises(error):
            gather_fixed(*given)
    else:
        assert (gather_fixed(*given), bytes(given[4])) == (-1, b"bcab")
    kept = [weakref.ref(each) for each in given if isinstance(each, np.ndarray)]
    given.clear()
    assert [each() for each in kept] == [None] * 5


# -- what runs


@pytest.fixture
def installed(tmp_path):
    return copy_package(tmp_path)


@pytest.mark.extended
@needs_numba
def test_in_a_checkout_a_changed_kernel_is_compiled_and_the_others_are_not(installed):
    (installed / "building").symlink_to(ROOT / "building")
    change(installed / KERNELS / "attributes.py", "count = 0", "count = 7")
    call = (
        "import numpy as np; from spanproof.kernels.attributes import repeated_keys\n"
        "print(repeated_keys(*(np.zeros(0, t) for t in ('i4', 'i4', 'i4', 'u1'))))"
    )
    assert python(installed, "-c", call).stdout == "7\n"
    _version, most, changed, *_rest = python(installed, *VERSION).stdout.splitlines()
    assert most.startswith("kernels: built library")
    assert changed == "kernels of attributes: compiled by Numba when first used"
    assert python(installed, *CHECK, kernels="library").returncode == 2


@pytest.mark.extended
@pytest.mark.parametrize(
    ("damage", "said"),
    [
        (lambda at: change(at / "gather.py", "return -1", "return -2"), "has changed"),
        (lambda at: change(at / "_numba_lanes.py", "fadd", "fsub"), "has changed"),
        (lambda at: (at / _library.PATH.name).unlink(), "cannot load"),
        (lambda at: (at / _library.PATH.name).write_text("of another machine"), "cannot load"),
    ],
)
def test_a_damaged_installation_says_so_and_compiles_nothing(installed, damage, said):
    damage(installed / KERNELS)
    done = python(installed, *CHECK)
    assert (done.returncode, done.stdout) == (2, "")
    assert re.fullmatch(rf"spanproof: .*{said}.*\n  help: install spanproof again.*\n", done.stderr)
    assert said in python(installed, *VERSION).stdout


def test_a_changed_step_outdates_the_modules_that_use_steps_and_no_others(installed):
    change(installed / KERNELS / "_steps.py", "return a > b", "return a < b")
    assert python(installed, "-c", "import spanproof.kernels.gather").returncode == 0
    assert "has changed" in python(installed, "-c", "import spanproof.kernels.execution").stderr


@pytest.mark.extended
@needs_numba
def test_numba_s_cache_notices_a_changed_step(installed):
    (installed / KERNELS / "tiny.py").write_text(
        "from spanproof.kernels._jit import i8, kernel\n"
        "from spanproof.kernels._steps import is_greater\n"
        "@kernel(i8(i8))\n"
        "def is_positive(a): return int(is_greater(a, 0, None))\n"
    )
    call = "from spanproof.kernels.tiny import is_positive; print(is_positive(1))"
    assert python(installed, "-c", call, kernels="numba").stdout == "1\n"
    change(installed / KERNELS / "_steps.py", "return a > b", "return a <= b")
    assert python(installed, "-c", call, kernels="numba").stdout == "0\n"


def test_an_unknown_engine_is_refused():
    done = python(ROOT, *CHECK, kernels="fast")
    assert done.returncode == 2
    assert "library, baseline, numba, python" in done.stderr


@needs_numba
def test_sums_have_the_same_bits_from_every_engine():
    code = (
        "import numpy as np; from spanproof.metrics import aggregate\n"
        "np.set_printoptions(floatmode='unique')\n"
        "found = aggregate(np.random.default_rng(1).lognormal(0, 9, 5001))\n"
        "print(found.sum, found.variance, found.low, found.high)"
    )
    (said,) = {python(ROOT, "-c", code, kernels=how).stdout for how in ("", "numba", "python")}
    assert said
