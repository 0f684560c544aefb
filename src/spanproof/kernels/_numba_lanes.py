"""The functions of `_lanes` as LLVM's vector instructions."""

from llvmlite import ir
from numba import types
from numba.extending import lower_builtin, models, register_model, type_callable

from spanproof.kernels import _lanes
from spanproof.kernels._lanes import LANES

_DOUBLES = ir.VectorType(ir.DoubleType(), LANES)
_ONES, _ZEROS = (ir.Constant(_DOUBLES, [value] * LANES) for value in (1.0, 0.0))
_WORDS = ir.VectorType(ir.IntType(64), LANES)


class _Register(types.Type):  # type: ignore[misc] # numba is untyped
    def __init__(self):
        super().__init__(name="eight_doubles")


@register_model(_Register)
class _Model(models.PrimitiveModel):  # type: ignore[misc] # numba is untyped
    def __init__(self, manager, of):
        super().__init__(manager, of, _DOUBLES)


_register = _Register()


def _teach(function, signature, generate):
    """Calls of the function become what `generate(builder, *arguments)` builds."""
    typer = (lambda _a: signature) if len(signature.args) == 1 else (lambda _a, _b: signature)
    type_callable(function)(lambda _context: typer)

    @lower_builtin(function, *signature.args)
    def lower(context, builder, _signature, arguments):
        first, *rest = arguments
        if isinstance(signature.args[0], types.Array):
            first = context.make_array(signature.args[0])(context, builder, first).data
        return generate(builder, first, *rest)


def _load(builder, data, at):
    return builder.load(builder.bitcast(builder.gep(data, [at]), _DOUBLES.as_pointer()), align=8)


def _spread(builder, value):
    zeros = ir.Constant(ir.VectorType(ir.IntType(32), LANES), [0] * LANES)
    empty = ir.Constant(_DOUBLES, ir.Undefined)
    one = builder.insert_element(empty, value, ir.Constant(ir.IntType(32), 0))
    return builder.shuffle_vector(one, empty, zeros)


def _chosen(comparison):
    return lambda builder, a, b: builder.select(builder.fcmp_ordered(comparison, a, b), a, b)


def _known(builder, a, b):
    return builder.select(builder.fcmp_ordered("ord", a, a), a, b)


def _counted(builder, a):
    return builder.select(builder.fcmp_ordered("ord", a, a), _ONES, _ZEROS)


def _bitwise(operation):
    def generate(builder, a, b):
        words = operation(builder, builder.bitcast(a, _WORDS), builder.bitcast(b, _WORDS))
        return builder.bitcast(words, _DOUBLES)

    return generate


_OF_TWO = _register(_register, _register)
_VALUES = types.Array(types.float64, 1, "C", readonly=True)

_teach(_lanes.load, _register(_VALUES, types.int64), _load)
_teach(_lanes.spread, _register(types.float64), _spread)
_teach(_lanes.lane, types.float64(_register, types.int64), ir.IRBuilder.extract_element)
_teach(_lanes.plus, _OF_TWO, ir.IRBuilder.fadd)
_teach(_lanes.minus, _OF_TWO, ir.IRBuilder.fsub)
_teach(_lanes.times, _OF_TWO, ir.IRBuilder.fmul)
_teach(_lanes.least, _OF_TWO, _chosen("<"))
_teach(_lanes.greatest, _OF_TWO, _chosen(">"))
_teach(_lanes.known, _OF_TWO, _known)
_teach(_lanes.counted, _register(_register), _counted)
_teach(_lanes.either, _OF_TWO, _bitwise(ir.IRBuilder.or_))
_teach(_lanes.both, _OF_TWO, _bitwise(ir.IRBuilder.and_))
