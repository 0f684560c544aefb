"""A library may turn a method into a static one, as anyio 4.17 did. Its callers must not notice."""

import pytest

from spanproof.probe.guard import around
from spanproof.runtime.patching import Patches


def wrap_for_record(owner, name, calls):
    def make(original):
        return lambda *args: calls.append(name) or original(*args)

    Patches().wrap(owner, name, make)


def wrap_for_probe(owner, name, calls):
    @around(owner, name)
    def hook(call):
        calls.append(call.name)
        yield


@pytest.mark.parametrize("wrap", [wrap_for_record, wrap_for_probe])
@pytest.mark.parametrize("is_inherited", [False, True])
def test_each_kind_of_method_gets_the_arguments_that_it_got_before(wrap, is_inherited):
    class Base:
        def plain(self, x):
            return self, x

        @staticmethod
        def static(x):
            return x

        @classmethod
        def of_class(cls, x):
            return cls, x

    class Derived(Base):
        pass

    calls, one = [], Derived()
    for name in "plain", "static", "of_class":
        wrap(Derived if is_inherited else Base, name, calls)
    assert (one.plain(1), one.static(2), one.of_class(3)) == ((one, 1), 2, (Derived, 3))
    assert (Derived.static(2), Derived.of_class(3)) == (2, (Derived, 3))
    assert calls == ["plain", "static", "of_class", "static", "of_class"]
