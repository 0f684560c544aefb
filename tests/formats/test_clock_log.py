"""Logs with vector clocks: what their events become, and what no log is.

The twin is the definition of the data's README: the expression of `formats.csv` over the
whole text, a line `=== name ===` beginning an execution.
"""

from __future__ import annotations

import gzip
import json
import re
from collections import Counter
from pathlib import Path

import numpy as np
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from tests.support.clock_logs import LOGS, MADE, known_of, path_of, regex_of
from tests.support.properties import examples

import spanproof
from spanproof import cli
from spanproof.errors import LimitError, NotATraceError, TraceError, UsageError
from spanproof.formats.clock_logs import reader as clock_log
from spanproof.formats.clock_logs.notations import pattern_of
from spanproof.formats.clock_logs.times import LogTime, log_time
from spanproof.formats.how import How
from spanproof.formats.readers import Reading, read_file
from spanproof.formats.recognition import recognise
from spanproof.runtime import VectorClock
from spanproof.table import Table

EXAMPLES = 40


def text_of(name: str) -> str:
    stored = path_of(name).read_bytes()
    return (gzip.decompress(stored) if name.endswith(".gz") else stored).decode()


def events_of(text: str, regex: str) -> list[list[tuple[str, dict[str, int], str]]]:
    """(host, counts, event) of each event of each execution: the twin."""
    executions = re.split(r"^=== .* ===$", text, flags=re.MULTILINE)
    found = [
        [
            (m["host"], {n: c for n, c in json.loads(m["clock"]).items() if c}, m["event"])
            for m in re.finditer(regex, execution)
        ]
        for execution in executions
    ]
    return [events for events in found if events]


def spans_of(table: Table) -> list[list[tuple[str, dict[str, int], str]]]:
    """The same, as the table has it; rows of a host are in the log's order."""
    traces: dict[bytes, list[tuple[str, dict[str, int], str]]] = {}
    services = table.attribute("resources", "service.name")
    scope, resource = table.numbers("spans", "scope"), table.numbers("scopes", "resource")
    clocks = table.attribute("spans", "vector_clock")
    names = table.spans.column("name").to_pylist()
    for row, trace in enumerate(table.spans.column("trace_id").to_pylist()):
        host = services[resource[scope[row]]]
        traces.setdefault(trace, []).append((host, json.loads(clocks[row]), names[row]))
    return list(traces.values())


def by_host(events):
    """Each host's events in their order; hosts in the order of their first."""
    hosts: dict[str, list[object]] = {}
    for host, *rest in events:
        hosts.setdefault(host, []).append(rest)
    return list(hosts.items())


def log(text: str, tmp_path: Path, **options: object) -> Reading:
    path = tmp_path / "a.log"
    path.write_bytes(text.encode())
    return read_file(str(path), How(**options))


# -- our logs and the published ones


@pytest.mark.extended
@pytest.mark.parametrize("given_", [True, False], ids=["regex given", "recognised"])
@pytest.mark.parametrize("name", LOGS)
def test_logs_are_read_whole(name, given_):
    regex = regex_of(name) if given_ else None
    reading = read_file(str(path_of(name)), How(log_regex=regex))
    assert reading.format == "vector-clock-log"
    assert reading.left_out == ()
    reading.table.validate()
    wanted, got = events_of(text_of(name), regex_of(name)), spans_of(reading.table)
    assert [by_host(events) for events in got] == [by_host(events) for events in wanted]
    golden = known_of(name, "golden.csv")
    assert [len(events) for events in got] == [int(row["events"]) for row in golden]
    assert [len(by_host(events)) for events in got] == [int(row["hosts"]) for row in golden]


@pytest.mark.integration
@pytest.mark.parametrize("name", LOGS)
def test_clocks_of_logs_order_as_many_pairs_as_their_table_says(name):
    for row, events in zip(
        known_of(name, "golden.csv"),
        spans_of(read_file(str(path_of(name))).table),
        strict=True,
    ):
        nodes = sorted({node for _host, counts, _event in events for node in counts})
        clocks = np.array([[counts.get(n, 0) for n in nodes] for _h, counts, _e in events])
        index = {node: i for i, node in enumerate(nodes)}
        own = np.array([index[host] for host, _counts, _event in events])
        # a → b iff b knows of a's own event, for a ≠ b: Fidge, Mattern
        before = clocks[:, own] >= clocks[np.arange(len(events)), own]
        ordered = int(before.sum()) - len(events)
        assert ordered == int(row["hb_pairs"])
        assert len(events) * (len(events) - 1) // 2 - ordered == int(row["concurrent_pairs"])
        for i in range(0, len(events), 97):  # and the value says the same
            for j in range(0, len(events), 61):
                a, b = VectorClock(events[i][1]), VectorClock(events[j][1])
                assert a.happens_before(b) == (i != j and bool(before[j, i]))


@pytest.mark.parametrize(
    ("name", "first_s", "ip"),
    [
        (f"{MADE}/requests.log", 1_773_087_300, "192.0.2.0"),  # 3/9/2026 8:15:00 PM
        ("shiviz/facebook.log", 1_369_652_019, "24.22.130.14"),  # 5/27/2013 10:53:39 AM
    ],
)
def test_an_event_is_an_instant_at_its_time(name, first_s, ip):
    table = read_file(str(path_of(name))).table
    start = table.numbers("spans", "start_time_unix_nano")
    assert (start == table.numbers("spans", "end_time_unix_nano")).all()
    assert start[0] == first_s * 10**9
    assert set(table.numbers("spans", "kind").tolist()) == {1}
    assert table.spans.column("parent_span_id").null_count == len(table)
    assert table.attribute("spans", "spanproof.instant") == [True] * len(table)
    assert table.attribute("spans", "log.ip")[0] == ip
    actions = re.findall(r"[AP]M (INFO|GET|POST) ", text_of(name))
    assert Counter(table.attribute("spans", "log.action")) == Counter(actions)
    assert table.attribute("spans", "log.date") == [None] * len(table)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "first_ns"),
    [
        (f"{MADE}/stamps.log", 1_773_044_100_123_456_789),
        (f"{MADE}/actors.log", 1_773_044_100_250_000_000),
        ("shiviz/tsviz_fslock_24t_4sp.log.gz", 1_456_966_522_870_845_696),
    ],
)
def test_a_time_keeps_all_its_digits(name, first_ns):
    stamps = read_file(str(path_of(name))).table
    assert stamps.numbers("spans", "start_time_unix_nano")[0] == first_ns


@pytest.mark.integration
@pytest.mark.parametrize(
    "name",
    [
        f"{MADE}/requests.log",
        f"{MADE}/event-first.log",
        "shiviz/multiple-comparison.log",
        "shiviz/ewd998-2.log",
    ],
)
def test_a_log_survives_conversion_and_reads_alike_twice(name, tmp_path):
    for ending in ("json", "pb", "parquet"):
        out = tmp_path / f"out.{ending}"
        mixed, _not_written = spanproof.convert(str(path_of(name)), str(out))
        table = mixed.traces
        assert spans_of(spanproof.read(out)) == spans_of(table)
        ids = [spanproof.read(out).spans.column(c).to_pylist() for c in ("trace_id", "span_id")]
        assert ids == [table.spans.column(c).to_pylist() for c in ("trace_id", "span_id")]
        assert len(set(ids[1])) == len(table)
    assert spanproof.read(path_of(name)).equals(spanproof.read(path_of(name)))


def test_a_log_can_be_checked_and_told_about(capsys):
    report = spanproof.check(path_of(f"{MADE}/actors.log"))
    assert report.verdict is spanproof.Verdict.HOLDS
    packed = path_of(f"{MADE}/clock-first.log.gz")
    assert cli.main(["info", str(packed)]) == 0
    size = packed.stat().st_size
    assert f"vector-clock-log, gzip; {size:,} bytes, 130 spans" in capsys.readouterr().out


# -- the shape of a log


CUSTOM = (
    r"<(?P<host>\w+)> (?P<clock>\{.*?\}) (?:@(?P<timestamp>\S+) )?(?P<level>\w+)?: (?P<event>.*)"
)


def test_an_expression_of_ones_own(tmp_path):
    text = 'x\n<a> {"a":1} @1412345678901 warn: one\n\nnoise\n noise\n<b> {"b":1,"a":1} : two\nend'
    reading = log(text, tmp_path, log_regex=CUSTOM)
    assert spans_of(reading.table) == [[("a", {"a": 1}, "one"), ("b", {"a": 1, "b": 1}, "two")]]
    assert reading.notes == {"unmatched_text": 4}
    assert reading.table.attribute("spans", "log.level") == ["warn", None]
    assert reading.table.numbers("spans", "start_time_unix_nano").tolist() == [
        1_412_345_678_901_000_000,
        0,
    ]


@pytest.mark.parametrize(
    ("javascript", "python"),
    [
        (r"(?<host>a)(?<clock>b)(?<event>c)", r"(?P<host>a)(?P<clock>b)(?P<event>c)"),
        (r"(?<host>a)\k<host>(?<clock>)(?<event>)", r"(?P<host>a)(?P=host)(?P<clock>)(?P<event>)"),
        (
            r"(?<=x)(?<!y)[(?<z]\(?<w?(?<host>)(?<clock>)(?<event>)",
            r"(?<=x)(?<!y)[(?<z]\(?<w?(?P<host>)(?P<clock>)(?P<event>)",
        ),
    ],
)
def test_shivizs_spelling_of_groups_is_understood(javascript, python):
    assert pattern_of(javascript).pattern == python
    assert pattern_of(python).pattern == python


@pytest.mark.integration
@pytest.mark.parametrize(
    "regex", ["(", r"(?P<host>\S*)", "", "[", r"(?P<host>.)(?P<clock>.)", "(?P<host>" * 200]
)
def test_an_expression_that_is_none_is_the_callers_mistake(regex, tmp_path, capsys):
    with pytest.raises(UsageError) as caught:
        log("x", tmp_path, log_regex=regex)
    assert caught.value.hint
    (tmp_path / "b.log").write_text("y")
    assert cli.main(["check", "--log-regex", regex, str(tmp_path), "--keep-going"]) == 2
    assert capsys.readouterr().err.startswith("spanproof: --log-regex ")


A_AND_B = [("a", {"a": 1}, "one"), ("a", {"a": 2}, "two"), ("b", {"a": 2, "b": 1}, "three")]
WRITTEN = {
    "clock, then event": "{host} {clock}\n{event}\n",
    "event, then clock": "{event}\n{host} {clock}\n",
    "stamp and clock, then event": "1456966522 {host} {clock}\n{event}\n",
    "stamp and event, then clock": "1456966522 {event}\n{host} {clock}\n",
    "clock and event": "{host} {clock} {event}\n",
    "event and clock": "{event} {host} {clock}\n",
}


def written(shape: str, events=A_AND_B) -> str:
    return "".join(
        WRITTEN[shape].format(host=host, clock=json.dumps(clock), event=event)
        for host, clock, event in events
    )


@pytest.mark.integration
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize("before", ["", "# my system\n# version 3\n", "my system\n\nversion 3\n\n"])
@pytest.mark.parametrize("shape", WRITTEN)
def test_every_common_shape_is_recognised_and_other_text_counted(shape, before, newline, tmp_path):
    reading = log((before + written(shape)).replace("\n", newline), tmp_path)
    assert spans_of(reading.table) == [A_AND_B]
    assert reading.notes.get("unmatched_text", 0) == (2 if before else 0)


def test_what_looks_like_a_clock_is_an_events_text(tmp_path):
    events = [("a", {"a": 1}, 'sent {"x": 1}'), ("a", {"a": 2}, 'b {"b": 1}'), ("a", {"a": 3}, "x")]
    for shape in WRITTEN:
        assert spans_of(log(written(shape, events), tmp_path).table) == [events], shape
    clocks = log('a {"a":1}\na {"a":2}\na {"a":3}\n', tmp_path)  # and nothing else
    assert spans_of(clocks.table) == [[("a", {"a": n}, "") for n in (1, 2, 3)]]


OWN = {  # as GoVector, ShiViz and TSViz write them
    r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)": "clock, then event",
    r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})": "event, then clock",
    r"(?<timestamp>\d+) (?<host>\S*) (?<clock>{.*})\n(?<event>.*)": "stamp and clock, then event",
    r"(?<timestamp>(\d*)) (?<event>.*)\n(?<host>\w*) (?<clock>.*)": "stamp and event, then clock",
    r"(?P<host>\S*) (?P<clock>\{.*\}) (?P<event>.*)": "clock and event",
}


@pytest.mark.integration
@pytest.mark.parametrize("delimiter", ["", "^=== (?<trace>.*) ===$\n"])
@pytest.mark.parametrize("regex", OWN)
def test_a_log_may_begin_with_its_expression(regex, delimiter, tmp_path):
    text = f"{regex}\n{delimiter}\n" + written(OWN[regex]).replace("1456966522", "77")
    for option in (None, regex.replace("(\\d*)", "\\d*")):
        reading = log(text, tmp_path, log_regex=option)
        assert spans_of(reading.table) == [A_AND_B]
        assert "unmatched_text" not in reading.notes
    broken = text.replace('{"a": 2}', '{"a": 2,}')
    with pytest.raises(TraceError, match="is not JSON") as caught:
        log(broken, tmp_path)
    assert caught.value.place == f"line {1 + broken[: broken.index('2,')].count(chr(10))}, clock"


def test_a_logs_own_expression_is_not_run(tmp_path):
    """It would backtrack for longer than the universe has been there."""
    regex = r"(?<host>(\w+)+)!(?<clock>{.*}) (?<event>.*)"
    text = f'{regex}\n\n{"a" * 60} x\nb!{{"b":1}} one\n'
    with pytest.raises(TraceError, match="an unfamiliar regular expression") as caught:
        log(text, tmp_path)
    assert caught.value.place == "line 1"
    assert f"--log-regex '{regex}'" in caught.value.hint
    mine = log(text, tmp_path, log_regex=r"^(?<host>\w)!(?<clock>{.*}) (?<event>.*)")
    assert spans_of(mine.table) == [[("b", {"b": 1}, "one")]]
    assert mine.notes == {"unmatched_text": 1}
    between = next(iter(OWN)) + "\n^#+$\n\n" + written("clock, then event")
    with pytest.raises(TraceError, match="unfamiliar separator between executions") as caught:
        log(between, tmp_path)
    assert caught.value.place == "line 2"


@pytest.mark.extended
@pytest.mark.compiled
@pytest.mark.parametrize("name", LOGS)
def test_line_ends_of_windows_change_nothing(name, tmp_path):
    text = text_of(name).replace("\r\n", "\n")
    for regex in (None, regex_of(name)):
        plain, windows = (
            log(t, tmp_path, log_regex=regex) for t in (text, text.replace("\n", "\r\n"))
        )
        assert plain.table.equals(windows.table)
        assert plain.notes == windows.notes


@pytest.mark.integration
@pytest.mark.parametrize(
    "line",
    [
        "a {a} a {" * 7000,
        "a {" + "} " * 30_000 + "x",
        " {" * 30_000,
        "a {" + " " * 60_000,
        "===" + " " * 60_000 + "x",
    ],
)
def test_no_line_takes_long(line, tmp_path):
    """Each is read in a moment, or the test would take hours."""
    reading = log(written("clock and event") * 3 + line + "\n", tmp_path, keep_going=True)
    assert len(reading.table) == 9
    reading = log(written("event and clock") * 3 + line + "\n", tmp_path, keep_going=True)
    assert len(reading.table) == 9


def test_lines_of_executions_begin_traces(tmp_path):
    text = '=== one ===\na {"a":1}\nx\n\n===two===  \n=== three ===\r\na {"a":1}\r\nx\r\n'
    reading = log(text, tmp_path)
    assert spans_of(reading.table) == [[("a", {"a": 1}, "x")], [("a", {"a": 1}, "x")]]
    assert reading.notes == {}
    assert reading.table.scopes.column("name").to_pylist() == ["one", "three"]
    again = log("\n\n" + text.replace("one", "eins"), tmp_path)
    ids = [r.table.spans.column("trace_id").to_pylist() for r in (reading, again)]
    assert ids[0][0] != ids[1][0]  # the name is part of what an execution is
    assert ids[0][1] == ids[1][1]


def test_a_byte_order_mark_and_long_names(tmp_path):
    reading = log('\ufeffa {"a":1}\n' + "é" * 2000, tmp_path)
    assert reading.notes == {"byte_order_mark": 1}
    assert reading.table.spans.column("name").to_pylist() == ["é" * 1024]
    assert reading.table.attribute("spans", "log.event") == ["é" * 2000]


HOSTS = st.sampled_from(["a", "b-1", "näme", "{x}", "127.0.0.1:80"])
TOLD = st.text(st.characters(exclude_categories=["C", "Z"]) | st.just(" "), max_size=20).map(
    str.strip
)


@given(st.lists(st.tuples(HOSTS, st.integers(1, 2**63 - 1), TOLD), min_size=1, max_size=12))
@examples(EXAMPLES)
@example([("a", 1, "=== x ==="), ("a", 2, "")])
def test_any_log_in_shivizs_default_shape_is_read_whole(events):
    events = [e for e in events if not re.match(r"=== ?.*===$", e[2])]
    text = "".join(f'{host} {{"z":0, "{host}":{n}}}\n{told}\n' for host, n, told in events)
    if not events:
        return
    assert recognise(np.frombuffer(text.encode(), np.uint8)) == "vector-clock-log"
    from spanproof.formats.otlp.protobuf_reader import decode

    table = decode(clock_log.to_wire(np.frombuffer(text.encode(), np.uint8)))
    (got,) = spans_of(table)
    assert by_host(got) == by_host([(host, {host: n}, told) for host, n, told in events])


# -- what is wrong with it


@pytest.mark.integration
@pytest.mark.parametrize(
    ("clock", "found"),
    [
        ('{"b":1}', "has no count of it"),
        ('{"b":1,"a":0}', "has no count of it"),
        ('{"a":0.5}', "is not a count"),
        ('{"a":-1}', "is not a count"),
        ('{"a":"1"}', "is not a count"),
        ('{"a":9223372036854775808}', "is not a count"),
        ('{"a":1,"a":1}', "named twice"),
        ("{a:1}", "is not JSON"),
        ('{"a":1}}', "is not JSON"),
        ("{}", "has no count of it"),
    ],
)
def test_a_broken_clock_is_refused_with_its_line(clock, found, tmp_path):
    text = f'a {{"a":1}}\none\na {clock}\ntwo\na {{"a":3}}\nthree\n'
    with pytest.raises(TraceError, match=found) as caught:
        log(text, tmp_path)
    assert caught.value.place == "line 3, clock"
    assert caught.value.hint
    assert caught.value.path.endswith("a.log")
    rest = log(text, tmp_path, keep_going=True)
    assert [name for _h, _c, name in spans_of(rest.table)[0]] == ["one", "three"]
    assert [error.place for error in rest.left_out] == ["line 3, clock"]
    if found == "has no count of it":
        return  # as a host's first event, it is a start
    first = text.split("\n", 2)[2]  # the broken one is now the first
    with pytest.raises(TraceError, match=found) as caught:
        log(first, tmp_path)
    assert caught.value.place == "line 1, clock"
    assert spans_of(log(first, tmp_path, keep_going=True).table) == [[("a", {"a": 3}, "three")]]


def test_a_model_checkers_states_are_read_with_their_start(tmp_path):
    states = [("Init", '"none"', 0, 0), ("Ask", "a", 1, 0), ("Idle", "b", 0, 1)]
    text = "".join(
        f"State {i}: <{action} line 1, col 1 of module M>\n/\\ x = 1\n/\\ Host = {host}\n"
        f'/\\ Clock = "{{\\"a\\":{a},\\"b\\":{b}}}"\n/\\ y = <<>>\n\n'
        for i, (action, host, a, b) in enumerate(states, 1)
    )
    assert spans_of(log(text, tmp_path).table) == [
        [
            ("none", {"none": 1}, "Init"),
            ("a", {"a": 1, "none": 1}, "Ask"),
            ("b", {"b": 1, "none": 1}, "Idle"),
        ]
    ]


def test_starts_of_hosts_keep_the_order_of_the_vectors(tmp_path):
    text = 'a {\\"a\\":0} up\nb {} up\na {\\"a\\":1} sent\nc {\\"a\\":1,\\"c\\":1} got\n'
    clocks = [clock for _host, clock, _name in spans_of(log(text, tmp_path).table)[0]]
    assert sorted(clocks, key=lambda clock: (sum(clock.values()), *clock)) == [
        {"a": 1},
        {"b": 1},
        {"a": 2, "b": 1},
        {"a": 2, "b": 1, "c": 1},
    ]


@pytest.mark.integration
def test_broken_utf8_and_lines_without_end(tmp_path):
    path = tmp_path / "a.log"
    path.write_bytes(b'a {"a":1}\n\xff\n')
    assert len(read_file(str(path)).table) == 1
    path.write_text('a {"a":1}\nx\n' + "y" * 70_000 + '\na {"a":2}\nz\n')
    with pytest.raises(LimitError, match="70,000 characters") as caught:
        read_file(str(path))
    assert caught.value.place == "line 3"
    rest = read_file(str(path), How(keep_going=True))
    assert (len(rest.table), rest.notes) == (2, {})
    with pytest.raises(LimitError, match="over the limit of 20"):
        clock_log.to_wire(np.frombuffer(b"x" * 30, np.uint8), max_bytes=20)


@pytest.mark.integration
@pytest.mark.parametrize(
    "text",
    ["", " \n ", "hello\n", 'a {"b":1}\nx', "=== x ===\n", '{"a":1}\n{"b":2}\n',
     'a page\nabout logs\nsuch as\na {"a":1}\nz', '["a {\\"a\\":1}"]'],
)  # fmt: skip
def test_what_is_no_log_is_the_error_it_was(text, tmp_path):
    with pytest.raises(TraceError) as caught:
        log(text, tmp_path)
    assert "no event of a log" not in str(caught.value)
    with pytest.raises(TraceError):
        log(text, tmp_path, log_regex=r"(?P<host>q)(?P<clock>q)(?P<event>q)")


def test_a_folder_is_read_for_its_logs(tmp_path):
    (tmp_path / "a.log").write_text('a {"a":1}\none\n')
    (tmp_path / "LICENSE").write_text("Free\nfor all\n")
    assert len(spanproof.read(tmp_path)) == 1
    mine = spanproof.read(tmp_path, log_regex=r"(?P<event>(?P<host>a)) (?P<clock>\{.*\})")
    assert mine.spans.column("name").to_pylist() == ["a"]
    with pytest.raises(NotATraceError):
        spanproof.read(tmp_path / "LICENSE", log_regex=regex_of(f"{MADE}/clock-first.log.gz"))


# -- times


@pytest.mark.integration
@pytest.mark.parametrize(
    ("told", "wanted"),
    [
        ("1456966522", (1456966522 * 10**9, True)),
        ("1456966522.25", (1456966522250000000, True)),
        ("1456966522870", (1456966522870 * 10**6, True)),
        ("1456966522870.5", (1456966522870500000, True)),
        ("1456966522870845", (1456966522870845 * 10**3, True)),
        ("1456966522870845696", (1456966522870845696, True)),
        ("1970-01-01T00:00:01Z", (10**9, True)),
        ("2014-10-13T04:23:20.113Z", (1413174200113000000, True)),
        ("2014-10-13 04:23:20,113", (1413174200113000000, False)),
        ("2014-10-13 04:23:20.113456789+02:00", (1413167000113456789, True)),
        ("2014-10-13T04:23:20 -0730", (1413201200000000000, True)),
        ("2014/10/13 04:23:20", (1413174200000000000, False)),
        ("2014/10/13 4:23:20 GMT", (1413174200000000000, True)),
        ("10/13/2014 04:23:20.113", (1413174200113000000, False)),
        ("5/27/2013 10:53:39 AM", (1369652019000000000, False)),
        ("5/27/2013 12:00:00 AM", (1369612800000000000, False)),
        ("5/27/2013 12:00:00 pm", (1369656000000000000, False)),
        (" 2014-10-13T04:23:20Z\r", (1413174200000000000, True)),
    ],
)  # fmt: skip
def test_times_are_read_to_the_nanosecond(told, wanted):
    assert log_time(told) == LogTime(*wanted)


@pytest.mark.integration
@pytest.mark.parametrize(
    "told",
    ["", "soon", "12", "0", "99999999999999999999", "2014-13-01T00:00:00Z", "2014-02-30 00:00:00",
     "27/5/2013 10:53:39 AM", "5/27/2013 13:00:00 PM", "5/27/2013 0:00:00 AM", "04:23:20",
     "2014-10-13T24:00:00Z", "2014-10-13T04:60:20Z", "2014-10-13T04:23:60Z",
     "2014-10-13T04:23:20+24:00", "0001-01-01T00:00:00Z", "1969-12-31T23:59:59Z",
     "2263-01-01T00:00:00Z", "0000-00-00 00:00:00", "2014-10-13T04:23:20.1234567891Z",
     "1456966522870845696.5", "2014-10-13T04:23:20+00:60",
     "9" * 10**6, "\u0661456966522"],
)  # fmt: skip
def test_what_is_no_time_is_none(told):
    assert log_time(told) is None


@given(st.datetimes(min_value=__import__("datetime").datetime(1970, 1, 2)))
@examples(EXAMPLES)
def test_iso_dates_are_what_the_standard_library_says(moment):
    from datetime import UTC, datetime, timedelta

    time = log_time(moment.isoformat())
    micros = (moment.replace(tzinfo=UTC) - datetime(1970, 1, 1, tzinfo=UTC)) // timedelta(
        microseconds=1
    )
    assert time == (LogTime(micros * 1000, zoned=False) if micros * 1000 < 2**63 - 1 else None)


def test_an_unread_date_is_kept_and_told(tmp_path):
    regex = r"(?P<date>.*)\|(?P<timestamp>.*)\|(?P<host>.) (?P<clock>\{.*\}) (?P<event>.*)"
    text = (
        'noon|x|a {"a":1} e\n2014-10-13 04:23:20|x|a {"a":2} e\n'
        'noon|1456966522|a {"a":3} e\n||a {"a":4} e\n'
    )
    reading = log(text, tmp_path, log_regex=regex)
    seconds = reading.table.numbers("spans", "start_time_unix_nano") // 10**9
    assert seconds.tolist() == [0, 1413174200, 1456966522, 0]
    assert reading.table.attribute("spans", "log.date") == ["noon", None, "noon", None]
    assert reading.table.attribute("spans", "log.timestamp") == ["x", "x", None, None]
    assert reading.notes == {"unread_time": 1, "utc_assumed": 1}
