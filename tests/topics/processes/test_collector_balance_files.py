"""Nothing among a Collector's files is left out in silence, and nothing counts twice."""

from __future__ import annotations

import gzip
import json
import tracemalloc

import pytest
from tests.support.collector_balance import check_contents, check_paths
from tests.support.collector_telemetry import (
    as_text,
    config,
    dropped,
    exporter,
    log,
    message,
    partial,
    retried,
    scrape,
    start,
    stopped,
    stopping,
)

from spanproof.cli import main
from spanproof.formats import collector_files, source
from spanproof.topics.processes.collector.balance import loading
from spanproof.topics.processes.collector.balance import log as logs
from spanproof.topics.processes.collector.balance import scrape as scrapes

PLAIN, HEALTHY = config("otlp >  > out"), scrape(*exporter(100))
LOSING = scrape(*exporter(93, unsent=7), uptime=90)
FOREIGN = "another program writes this line\n" * 2100  # more than the 64 kB that identify a file


@pytest.fixture
def check(tmp_path, capsys):
    return lambda *contents: check_contents(tmp_path, capsys, *contents)


@pytest.fixture
def check_folder(tmp_path, capsys):
    def run(files):
        for name, text in files.items():
            (tmp_path / name).write_bytes(text if isinstance(text, bytes) else text.encode())
        return check_paths(capsys, tmp_path)

    return run


def without_id(one):
    return as_text({key: value for key, value in one.items() if key != "resource"})


def test_the_last_of_many_files_counts(check_folder, tmp_path, capsys):
    files = {f"{n:03}.txt": scrape(*exporter(100), uptime=n / 10) for n in range(205)}
    got = check_folder(files | {"last.txt": LOSING})
    assert got.said == ["lost 7 send_failed at otlp_grpc"]
    assert check_paths(capsys, *tmp_path.iterdir()).said == got.said
    assert check_paths(capsys, tmp_path / "*.txt").said == got.said


@pytest.mark.parametrize(
    "late",
    [
        FOREIGN + log(partial(7)),
        '{"msg": "paid", "trace_id": "1"}\n' * 2100 + log(partial(7)),
        "# HELP a b\n" + "a 1\n" * 17_000 + LOSING,
        FOREIGN + LOSING,
        log(start()) + LOSING,
        HEALTHY + log(partial(7)),
        log(partial(7), message("Traces", name="debug", level="info")) + "ResourceSpans #0\n",
    ],
    ids=["log", "among JSON", "scrape", "bare scrape", "behind a log", "behind a scrape", "spans"],
)
def test_a_loss_is_found_anywhere_in_a_folders_file(check_folder, late):
    got = check_folder({"config.yaml": PLAIN, "a.log": log(start()), "a.txt": HEALTHY, "b": late})
    assert (got.status, got.said[0][:6]) == (1, "lost 7")


@pytest.mark.parametrize(
    ("texts", "status"),
    [
        ([LOSING], 3),
        ([log(start(), partial(7))], 3),
        ([PLAIN, PLAIN, HEALTHY, FOREIGN + log(partial(7))], 3),
        ([PLAIN, HEALTHY, log(start())], 0),
        ([log(start(), retried(5))], 0),
        ([FOREIGN, PLAIN], 0),
    ],
    ids=["scrape", "log", "late", "healthy", "retry", "unrelated"],
)
def test_traces_do_not_pass_beside_a_collectors_loss(tmp_path, capsys, texts, status):
    span = {"traceId": "1" * 32, "spanId": "2" * 16, "name": "pay", "kind": 1}
    span |= {"startTimeUnixNano": "1780000000000000000", "endTimeUnixNano": "1780000000001000000"}
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]}
    request = {"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]}
    (tmp_path / "traces.json").write_text(json.dumps(request))
    for nth, text in enumerate(texts):
        (tmp_path / f"{nth}.txt").write_text(text)
    assert main(["check", str(tmp_path)]) == status
    assert ("a Collector has lost data" in capsys.readouterr().out) == bool(status)


def test_a_configuration_is_found_behind_long_comments(check_folder):
    got = check_folder({"config.yaml": "# a comment\n" * 6000 + PLAIN, "a.txt": HEALTHY})
    assert got.document["pipelines"][0]["pipeline"] == "traces"


@pytest.mark.parametrize(
    ("name", "content", "status"),
    [("notes.txt", "hello\n", 0), ("a.png", b"\x89PNG\r\n\x1a\n\0", 0), ("a.zip", b"PK\3\4\0", 3)],
)
def test_a_file_that_is_left_out_is_named(check_folder, name, content, status):
    got = check_folder({"a.txt": HEALTHY, name: content})
    assert got.status == status
    assert any(name in gap["message"] for gap in got.document["not_shown"])
    assert ("show no loss" in got.document["summary"]) == (status == 0)


@pytest.mark.parametrize(
    ("first", "second", "n_lost"),
    [
        ((partial(10, 5),), (partial(7, 5), partial(5, 8)), 22),
        ((partial(10, 5),), (partial(10, 5), partial(5, 8)), 15),
        ((partial(10, 5), partial(10, 5)), (partial(10, 5),) * 3, 30),
        ((partial(10, 5), partial(5, 8)), (start(), partial(10, 5), partial(5, 8)), 15),
    ],
    ids=["rotated", "overlapping", "equal lines", "copied"],
)
@pytest.mark.parametrize("encode", [as_text, without_id])
def test_only_a_line_that_two_files_share_counts_once(check, encode, first, second, n_lost):
    got = check(log(start(), *first, encode=encode), log(*second, encode=encode))
    assert got.said == [f"lost {n_lost} partial at otlp_grpc"]


def test_a_copy_is_known_in_another_encoding(check):
    lines = start(), partial(10)
    assert check(log(*lines), log(*lines, encode=json.dumps)).said[0].startswith("lost 10 ")


def test_replicas_without_ids_are_added_up(check):
    def write(*lines):
        return log(*lines, encode=without_id)

    quiet = write(start(), retried(600))
    assert check(quiet, write(dropped(40, second=30))).said[0].startswith("lost ≥40 ")
    equal = [write(start(n), dropped(7, second=30)) for n in (1, 2, 3)]
    assert check(quiet, *equal).said == ["lost 21 permanent at otlp_grpc"]
    counters = scrape(*exporter(93, unsent=7), instance="two"), HEALTHY
    assert check(quiet, equal[0], *counters).said == ["lost 7 permanent at otlp_grpc"]


def test_a_scrape_without_an_id_does_not_hide_another(check):
    losing, older = (
        text.partition("target_info")[0] for text in (LOSING, scrape(*exporter(100), uptime=99))
    )
    assert check(losing, older).status == 1


def test_a_crash_is_seen_among_many_containers(check, monkeypatch):
    monkeypatch.setattr(logs, "_LIVES_MAX", 2)
    begun = [f"pod{n} | {log(start(instance=str(n)))}" for n in range(9)]
    assert check("".join(begun), HEALTHY).status == 0
    assert check("".join(begun) + "pod0 | panic: no memory\n", HEALTHY).status == 3


def test_no_part_of_a_long_line_is_cut(check, monkeypatch):
    monkeypatch.setattr(collector_files, "_CHUNK_BYTES", 500)
    monkeypatch.setattr(collector_files, "_LINE_BYTES_MAX", 1000)
    for n_before in range(2000, 2500, 100):
        line = "x" * n_before + as_text(partial(7)) + "x" * 2000
        assert check(f"{log(start())}{line}\n", HEALTHY).status == 3
    assert check(f"{log(start())}{'x' * 4000}\n", HEALTHY).status == 0


@pytest.mark.parametrize(
    "damaged",
    [
        log(start(), partial(7)).replace("\n", "\r"),
        as_text(partial(7)).partition("{")[0],
        as_text(dropped(7)).rpartition("\t")[2],
        as_text(message("Failed to write", name="out"))[:-9],
        json.dumps({"level": "info", "msg": as_text(partial(7))}),
    ],
    ids=["one line", "no fields", "only fields", "other error", "wrapped"],
)
def test_a_message_that_was_not_read_leads_the_report(check, damaged):
    got = check(f"{log(start())}{damaged}\n", HEALTHY)
    assert got.status == 3
    assert got.document["summary"].endswith("0:2 is cut off or in another form")


def test_a_long_error_is_counted_whole(check):
    error = "one span is too large, dropping items: 1\n" * 100
    unsplit = message("Failed to split request.", name="out", level="warn", error=error)
    assert check(log(start(), unsplit)).said == ["lost 100 unsplit at otlp_grpc"]


def test_all_evidence_is_kept_and_the_text_counts_what_it_omits(check, tmp_path, capsys):
    got = check(*(log(start(instance=one), dropped(1, instance=one)) for one in "abcdef"))
    assert len(got.document["entries"][0]["evidence"]) == 6
    main(["check", str(tmp_path)])
    assert "and 2 more, which" in capsys.readouterr().out


def test_what_is_beyond_a_limit_does_not_pass(check, monkeypatch):
    monkeypatch.setattr(logs, "TOPICS_MAX", 2)
    for module in (scrapes, loading):
        monkeypatch.setattr(module, "SCRAPES_MAX", 2)
    assert (check(HEALTHY * 2).status, check(HEALTHY * 2 + LOSING).status) == (0, 3)
    lines = [message("Error scraping metrics", name=one, role="scraper") for one in "abc"]
    assert [check(HEALTHY, log(start(), *lines[:n])).status for n in (2, 3)] == [0, 3]


def test_a_compressed_log_has_the_limit_of_other_files(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(source, "_RATIO_FROM", 1_500_000)
    (tmp_path / "a.txt").write_text(HEALTHY)
    whole = log(start(), stopping(), stopped()) + "\n" * 2_000_000
    (tmp_path / "a.log.gz").write_bytes(gzip.compress(whole.encode()))
    assert main(["check", str(tmp_path)]) == 2
    assert "a.log.gz:byte" in capsys.readouterr().err
    assert main(["check", str(tmp_path), "--max-bytes", "3M"]) == 0


@pytest.mark.parametrize(
    "line",
    [
        "otelcol_exporter_send_failed_spans{%s} 7\n" % ("a" * 300_000),
        'otelcol_exporter_send_failed_spans{exporter="%s\n' % ("a\\n" * 100_000),
        "otelcol_%s 7\n" % ("_" * 300_000),
    ],
    ids=["no label", "unclosed", "name"],
)
def test_a_damaged_sample_is_noted_in_little_memory(line):
    reader = scrapes.ScrapeReader("a")
    tracemalloc.start()
    reader.take([line])
    n_bytes = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (reader.n_broken_lines, reader.scrapes) == (1, [])
    assert n_bytes < 5 * len(line)


@pytest.mark.parametrize("n_bytes", [16, 3 * 2**19])
def test_a_log_is_read_behind_the_hole_that_a_rotation_leaves(check_folder, n_bytes):
    files = {"a.txt": HEALTHY, "b.log": log(partial(7))}
    whole = check_folder(files).said
    assert any("7" in said for said in whole)
    assert check_folder(files | {"b.log": "\0" * n_bytes + files["b.log"]}).said == whole


def test_a_log_that_is_only_a_hole_does_not_pass(tmp_path):
    (tmp_path / "a.txt").write_text(HEALTHY, "utf-8")
    (tmp_path / "b.log").write_bytes(bytes(4096))
    assert main(["check", str(tmp_path)]) == 3
