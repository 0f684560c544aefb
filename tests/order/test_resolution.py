"""Clocks that were read coarsely, or under names that only spans carry, make nothing impossible."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from tests.support.skew import solve

import spanproof
from spanproof.findings import Verdict

T0 = 1_790_000_000_000_000_000
MS = 10**6


def otlp(path: Path, *spans: tuple[str, int, int, str], unit_ns: int = 1) -> str:
    """A file of spans (service, start, end after T0, parent's place or ""), on one host."""
    groups = [
        {
            "resource": {
                "attributes": [
                    {"key": "service.name", "value": {"stringValue": service}},
                    {"key": "host.name", "value": {"stringValue": "h"}},
                ]
            },
            "scopeSpans": [
                {
                    "spans": [
                        {
                            "traceId": "1" * 32,
                            "spanId": f"{i + 1:016x}",
                            **({"parentSpanId": f"{int(parent) + 1:016x}"} if parent else {}),
                            "name": f"s{i}",
                            "startTimeUnixNano": str((T0 + start) // (unit_ns if i else 1)),
                            "endTimeUnixNano": str((T0 + end) // (unit_ns if i else 1)),
                        }
                    ]
                }
            ],
        }
        for i, (service, start, end, parent) in enumerate(spans)
    ]
    path.write_text(json.dumps({"resourceSpans": groups}))
    return str(path)


@pytest.mark.parametrize("unit_ns", [10**3, 10**6, 10**9])
def test_a_mistaken_unit_is_no_finer_than_itself(tmp_path, unit_ns):
    """The child's times were written in another unit: what was cut off may have come later."""
    late = 456_789_123
    given = otlp(
        tmp_path / "a.json", ("a", late, late + 9 * 10**9, ""), ("b", late + 1, late + 5, "0"),
        unit_ns=unit_ns,
    )  # fmt: skip
    found = solve(spanproof.read(given, normalise=True))
    assert found.verdict is Verdict.HOLDS
    assert (found.n_reversed, found.explained) == (1, 0)
    assert found.domains[0].resolution_ns == unit_ns


def test_a_few_whole_milliseconds_are_taken_for_rounding(tmp_path):
    """The child starts on a whole millisecond, 0.4 ms before its parent: cut, or impossible?"""
    parent = ("a", 400_123, 9 * MS + 7, "")
    given = otlp(tmp_path / "a.json", parent, ("b", 0, 3 * MS + 5, "0"))
    found = solve(spanproof.read(given))
    assert (found.verdict, found.n_reversed) == (Verdict.HOLDS, 1)
    assert spanproof.check(given, only="skew").counts == {"skew.rounded": 1}
    # Where no coarseness would do, nothing is suspected; nor where every time is round.
    early = otlp(tmp_path / "b.json", ("a", 2 * MS + 1, 9 * MS, ""), ("b", 0, 3 * MS, "0"))
    by_hand = otlp(tmp_path / "c.json", ("a", 1 * MS, 9 * MS, ""), ("b", 0, 3 * MS, "0"))
    for path in (early, by_hand):
        assert solve(spanproof.read(path)).verdict is Verdict.VIOLATED
    assert solve(spanproof.read(given), resolution=False).verdict is Verdict.VIOLATED


def zipkin(path: Path, *spans: dict[str, object]) -> str:
    path.write_text(json.dumps([{"traceId": "1" * 16, **span} for span in spans]))
    return str(path)


def half(place: int, kind: str, service: str, at: int, us: int, **tags: str) -> dict[str, object]:
    above = {"parentId": f"{place - 1:016x}"} if place > 1 else {}
    return {
        "id": f"{place:016x}", **above, "kind": kind, "name": f"s{place}",
        "timestamp": T0 // 1000 + at, "duration": us, "tags": tags,
        "localEndpoint": {"serviceName": service},
    }  # fmt: skip


def test_zipkins_tags_name_the_host_and_the_sdk(tmp_path):
    """OpenTelemetry's exporter for Zipkin writes the resource's attributes as tags."""
    given = zipkin(
        tmp_path / "replicas.json",
        half(1, "CLIENT", "work", 0, 9000, **{"host.name": "w1"}),
        half(2, "SERVER", "work", -5_000_000, 7000, **{"host.name": "w2"}),
    )
    found = solve(spanproof.read(given))
    assert [domain.name for domain in found.domains] == ["w1", "w2"]
    assert found.verdict is Verdict.HOLDS
    given = zipkin(
        tmp_path / "node.json",
        half(1, "CLIENT", "py", 457, 9000, **{"host.name": "h"}),
        half(2, "SERVER", "js", 0, 7000, **{"host.name": "h", "telemetry.sdk.language": "nodejs"}),
    )
    found = solve(spanproof.read(given))
    assert (found.verdict, found.domains[0].resolution_ns) == (Verdict.HOLDS, MS)


def test_microseconds_stay_what_they_are_beside_nanoseconds(tmp_path):
    """The parent's start is exact, its child's was cut to the microsecond by the format."""
    parent = otlp(tmp_path / "parent.json", ("a", 900, 9 * MS, ""))
    child = half(2, "SERVER", "b", 0, 100, **{"host.name": "h"})
    given = zipkin(tmp_path / "child.json", {**child, "traceId": "1" * 32})
    found = solve(spanproof.read(parent, given))
    assert (found.verdict, found.n_reversed) == (Verdict.HOLDS, 1)


def test_processes_of_one_service_may_run_on_several_hosts(tmp_path):
    """Nothing names a host: two process ids are two clocks, since one too few makes it false."""
    path = tmp_path / "pids.json"
    groups = [
        {
            "resource": {
                "attributes": [
                    {"key": "service.name", "value": {"stringValue": "work"}},
                    {"key": "process.pid", "value": {"intValue": str(pid)}},
                ]
            },
            "scopeSpans": [{"spans": [{
                "traceId": "1" * 32, "spanId": f"{pid:016x}", "parentSpanId": parent,
                "name": "s", "startTimeUnixNano": str(T0 + at + 7),
                "endTimeUnixNano": str(T0 + 2 * 10**9),
            }]}],
        }
        for pid, parent, at in ((17, "", 10**9), (4711, f"{17:016x}", 0))
    ]  # fmt: skip
    path.write_text(json.dumps({"resourceSpans": groups}))
    found = solve(spanproof.read(path))
    assert [domain.name for domain in found.domains] == ["work, process 17", "work, process 4711"]
    assert found.verdict is Verdict.HOLDS
