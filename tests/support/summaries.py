"""A server's summary of a fault, with only what a decision about it looks at."""

from types import SimpleNamespace

from spanproof.serve.faults.summaries import Summary


def make_summary(code, entries, origin="", **more):
    description = SimpleNamespace(code=code, origin=origin)
    return Summary(
        description=description, severity=0, is_group=True, services=[], entries=entries, **more
    )
