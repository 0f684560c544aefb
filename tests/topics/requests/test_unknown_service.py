"""Spans without the name of a service, in several formats."""

import json

import pytest

import spanproof
from spanproof.findings import Severity
from spanproof.recording import Recording
from spanproof.table.facts import facts_of

CODE = "convention.unknown_service"
HOST = {"host.name": "a"}


def write_otlp(*resources):
    def describe(nth, resource):
        pairs = [{"key": key, "value": {"stringValue": value}} for key, value in resource.items()]
        span = {"traceId": f"{nth:032x}", "spanId": f"{nth:016x}", "name": "work"}
        span |= {"startTimeUnixNano": str(2**60), "endTimeUnixNano": str(2**60 + 9)}
        return {"resource": {"attributes": pairs}, "scopeSpans": [{"spans": [span]}]}

    return {"resourceSpans": [describe(*pair) for pair in enumerate(resources, 1)]}


def write_zipkin(*endpoints):
    times = {"name": "work", "timestamp": 2**50, "duration": 9}
    return [
        {"traceId": f"{nth:032x}", "id": f"{nth:016x}", **times, **endpoint}
        for nth, endpoint in enumerate(endpoints, 1)
    ]


def check(document):
    return spanproof.check(json.dumps(document).encode(), only=CODE)


@pytest.mark.parametrize(
    "document",
    [
        write_otlp(HOST),
        write_otlp({"service.name": ""}),
        write_otlp({"service.name": " "}),
        write_otlp({"service.name": "missing-service-name"}),
        write_otlp({"service.name": "web"}, {}),
        write_zipkin({"localEndpoint": {"serviceName": "web"}}, {}),
        write_zipkin({"localEndpoint": {"ipv4": "127.0.0.1"}}),
        write_zipkin({"localEndpoint": {"serviceName": "otlpresourcenoservicename"}}),
    ],
)
def test_a_missing_name_is_a_warning_that_older_baselines_excuse(document):
    (finding,) = check(document).findings
    assert finding.message.startswith("1 span has no service name")
    assert (finding.severity, finding.impact.revision) == (Severity.WARNING, 2)


def test_the_default_name_is_no_new_finding():
    (finding,) = check(write_otlp({"service.name": "unknown_service"})).findings
    assert finding.impact.revision == 1


def test_a_file_without_any_resource_gets_a_note():
    (finding,) = check(write_otlp({}, {})).findings
    assert finding.severity is Severity.NOTE


@pytest.mark.parametrize(("resource", "n"), [({}, 0), ({"resource": {"attributes": HOST}}, 1)])
def test_a_printed_span_may_lack_its_resource(resource, n):
    span = {"trace_id": "ab" * 16, "span_id": "cd" * 8, "name": "work"}
    span |= {"start_time": 2**60, "end_time": 2**60 + 9}
    assert len(check([span | resource]).findings) == n


def test_check_and_info_count_all_nameless_spans_as_one_service():
    document = write_otlp({"service.name": "web"}, {"service.name": ""}, HOST)
    facts = facts_of(Recording(json.dumps(document).encode()).identity)
    assert check(document).n_services == facts["services"] == 2
