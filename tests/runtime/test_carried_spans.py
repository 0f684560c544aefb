"""The spans that a worker process carries back."""

import pytest

from spanproof.runtime.parallel.carried import CarryingProvider


@pytest.mark.integration
@pytest.mark.parametrize("n_spans", [1, 100_001])
def test_a_task_loses_none_of_its_spans(n_spans):
    provider = CarryingProvider()
    tracer = provider.get_tracer("test")
    for _ in range(n_spans):
        tracer.start_span("step").end()
    assert len(provider.taken()) == n_spans
