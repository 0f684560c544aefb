"""A Resource of the JavaScript SDK, as `JSON.stringify` writes it in versions 1.30 and 2."""

import json

import pytest

import spanproof

NAME = {"service.name": "shop"}
PAIRS = [["service.name", value] for value in (None, {}, "shop", "unknown_service:node")]


def check(resource):
    span = {"traceId": "ab" * 16, "id": "cd" * 8, "name": "load", "kind": 1, "attributes": {}}
    span |= {"timestamp": 1715362920000000, "duration": 5, "status": {"code": 2}}
    return spanproof.check(json.dumps(span | {"resource": resource}).encode())


@pytest.mark.integration
@pytest.mark.parametrize(
    "resource",
    [
        {
            "_attributes": NAME,
            "asyncAttributesPending": True,
            "_syncAttributes": {},
            "_asyncAttributesPromise": {},
        },
        {"_rawAttributes": PAIRS, "_asyncAttributesPending": True, "_schemaUrl": "http://x"},
        {"_rawAttributes": PAIRS, "_memoizedAttributes": NAME},
    ],
)
def test_private_fields_are_read(resource):
    report = check(resource)
    assert report.counts.keys() == {"status.origin"}
    assert "shop · load" in report.text()
    assert "unknown key" not in report.text()


def test_broken_pairs_are_refused():
    with pytest.raises(spanproof.TraceError, match="_rawAttributes"):
        check({"_rawAttributes": [7]})
