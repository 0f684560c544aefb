"""A coroutine function takes and refuses the same arguments with a hook as without it."""

import asyncio
import inspect

from hypothesis import given
from hypothesis import strategies as st

from spanproof.probe.guard import wrap


async def with_all(a, /, b, c=3, *rest, d, e=5, **options):
    return a, b, c, rest, d, e, options


async def with_keyword(a, *, d=4):
    return a, d


def call(function, values, names):
    try:
        coroutine = function(*values, **dict.fromkeys(names, 9))
    except TypeError as error:
        return str(error)
    return asyncio.run(coroutine)


@given(
    st.sampled_from([with_all, with_keyword]), st.integers(0, 4), st.sets(st.sampled_from("abdz"))
)
def test_wrong_arguments_raise_before_the_call_is_awaited(function, n_values, names):
    hooked = wrap(function, lambda _call: iter([None]))
    assert inspect.iscoroutinefunction(hooked)
    assert call(hooked, range(n_values), names) == call(function, range(n_values), names)
