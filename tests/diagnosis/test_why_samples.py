"""Input that does not fit in `memory` is compared by a sample of whole traces."""

from __future__ import annotations

import gzip
import json
import re
import tempfile
from functools import cache
from itertools import pairwise

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, MS, PRODUCER, SERVER, T0, S, World, host
from tests.support.incident_worlds import STEP_NS, Period, place
from tests.support.stored import make_store
from tests.support.stores import Request

import spanproof
from spanproof.cli import main
from spanproof.diagnosis.why.resources import COMPARED_METRICS
from spanproof.formats.writers import write
from spanproof.report.why import markdown
from spanproof.report.why.text import Inputs
from spanproof.scale import machine
from spanproof.scale.local import budget
from spanproof.scale.sample import reading
from spanproof.scale.sample.selection import N_BUCKETS, Selection

pytestmark = pytest.mark.integration

N_REQUESTS = 100
LATER = T0 + N_REQUESTS * STEP_NS
SLOW = {"stock-1": 40 * MS}
STOCK = ("stock", "stock-1", "GET /stock/items", "own_time")
MEMORY = 1_500_000  # for about two thirds of two periods


@pytest.fixture(autouse=True)
def small_bounds(monkeypatch, tmp_path_factory):
    """All of `memory` is for the sample, and a file is read in several pieces."""
    monkeypatch.setattr(reading, "_PROCESS_BYTES", 0)
    monkeypatch.setattr(budget, "plan_budget", lambda n: budget.Budget(n or MEMORY, 1, 10**6))
    monkeypatch.setattr(tempfile, "tempdir", str(spill := tmp_path_factory.mktemp("spill")))
    monkeypatch.setenv("TMPDIR", str(spill))
    yield
    assert not list(spill.iterdir())


@pytest.fixture
def save(tmp_path):
    def save(name, held):
        with (tmp_path / name).open("wb") as file:
            if isinstance(held, list):
                file.writelines(
                    each if isinstance(each, bytes) else each.encoded() for each in held
                )
            else:
                write(held, "otlp-jsonl", file)
        return str(tmp_path / name)

    return save


@cache
def make_periods():
    return Period(1, N_REQUESTS), Period(2, N_REQUESTS, LATER, slow=SLOW)


@cache
def encode_periods():
    return [[span.encoded() for span in period.spans] for period in make_periods()]


@pytest.fixture
def files(save):
    good, bad = encode_periods()
    return {"before": save("good.pb", good), "during": save("bad.pb", bad)}


def why(source=None, memory=MEMORY, **question):
    return spanproof.why(source, config=False, memory=memory, **question)


def test_input_that_fits_gives_the_same_bytes(save):
    given = {"before": save("a", Period(1, 20).mixed())}
    given["during"] = save("b", Period(2, 20, LATER, slow=SLOW).mixed())
    plain, bounded = why(memory=None, **given), why(memory="1GB", **given)
    assert (bounded.json(), bounded.html()) == (plain.json(), plain.html())
    assert "sample" not in json.loads(plain.json())


def test_the_answer_is_that_for_the_same_traces_in_memory(save):
    periods = dict(zip(("before", "during"), (p.mixed() for p in make_periods()), strict=True))
    report = why(**{name: save(name, held) for name, held in periods.items()})
    selection = Selection(COMPARED_METRICS, False, int(report.sample.share * N_BUCKETS))
    kept = {name: selection.apply(held, has_short_ids=False) for name, held in periods.items()}
    plain = why(memory=None, **kept)
    assert place(report) == place(plain) == STOCK
    assert (report.before, report.during) == (plain.before, plain.during)
    assert set(report.operations) == set(plain.operations)
    assert report.suspects[0].summary == plain.suspects[0].summary
    assert report.sample.logs == plain.before.logs + plain.during.logs > 0


def test_every_format_says_what_was_sampled(files):
    report = why(**files)
    sample, n_spans = report.sample, sum(len(period.spans) for period in make_periods())
    assert 0.2 < sample.share < 0.8
    assert sample.traces == report.before.requests + report.during.requests
    assert (sample.spans, sample.input_spans) == (
        report.before.spans + report.during.spans,
        n_spans,
    )
    assert sample.input_traces == pytest.approx(2 * N_REQUESTS, rel=0.2)
    assert report.headline.endswith(f"(in a sample of {100 * sample.share:.0f} % of the traces)")
    assert json.loads(report.json())["sample"] == sample._asdict()
    for form in (report.text(), report.html(), markdown.render(report, top=9, inputs=Inputs())):
        assert f"{sample.spans:,} of {n_spans:,} spans" in form


def test_the_order_and_split_of_the_files_do_not_matter(files, save, tmp_path):
    given = {}
    for name, spans in zip(files, encode_periods(), strict=True):
        given[name] = [save(f"{name}{k}.pb", spans[-1 - k :: -3]) for k in (2, 0)]
        packed = gzip.compress(b"".join(spans[-2::-3]))
        (tmp_path / f"{name}.gz").write_bytes(packed)
        given[name].append(tmp_path / f"{name}.gz")
    one, other = why(**files), why(**given)
    assert (one.json(), one.html()) == (other.json(), other.html())


def make_calls(n, spell, cut=lambda trace: trace):
    world, web, cart = World(1), host("web"), host("cart")
    for nth in range(n):
        client, server = world.call(web, cart, T0 + nth * STEP_NS)
        client.trace, server.trace = spell(nth + 1), cut(spell(nth + 1))
    return world.spans


@pytest.mark.parametrize(
    ("spell", "cut"),
    [
        (lambda n: n.to_bytes(16), bytes),
        (lambda n: n.to_bytes(8) + b"constant", bytes),
        (lambda n: b"constant" + (2**56 - n).to_bytes(8), bytes),  # as after a threshold
        (lambda n: b"constant" + n.to_bytes(8), lambda trace: bytes(8) + trace[8:]),
        (lambda n: b"constant" + n.to_bytes(8), lambda trace: trace[8:]),
    ],
    ids=["counter", "high half", "threshold", "padded", "short"],
)
def test_ids_need_not_be_random_and_no_trace_is_torn(save, spell, cut):
    report = why(save("a.pb", make_calls(400, spell, cut)), 300_000, at=T0 + 200 * STEP_NS)
    for period in (report.before, report.during):
        assert period.spans == 2 * period.requests
        assert period.requests == pytest.approx(200 * report.sample.share, rel=0.35)


def test_both_sides_have_one_share_and_rates_are_those_of_the_input(save):
    spans = make_calls(1500, lambda n: n.to_bytes(16))
    for nth, span in enumerate(spans[600:]):
        shift = (nth // 2) * STEP_NS * 3 // 4
        span.start, span.end = span.start - shift, span.end - shift
    report = why(before=save("a.pb", spans[:600]), during=save("b.pb", spans[600:]), memory=10**6)
    rates = re.search(r"there are ([\d.]+) requests a second, against ([\d.]+)", report.text())
    assert report.sample.share < 0.5
    assert [*map(float, rates.groups())] == pytest.approx([16, 4], rel=0.25)


def make_messages(seed, start, *, are_linked):
    world, web, mail = World(seed), host("web"), host("mail")
    for at in range(start, start + 150 * STEP_NS, STEP_NS):
        root = world.span(web, "POST /order", SERVER, at, at + 9 * MS)
        sent = world.span(web, "send", PRODUCER, at + MS, at + 2 * MS, root)
        cause = {"link" if are_linked else "parent": sent}
        world.span(mail, "process", CONSUMER, at + 3 * MS, at + 5 * MS, **cause)
    return world.spans


@pytest.mark.parametrize("were_linked", [True, False])
def test_a_consumer_outside_the_sample_is_not_silent(save, were_linked):
    before = save("a.pb", make_messages(1, T0, are_linked=were_linked))
    during = save("b.pb", make_messages(2, LATER, are_linked=True))
    report = why(before=before, during=during, memory=400_000)
    assert report.sample.share < 0.5
    assert not [each.summary for each in report.suspects if each.service]


def make_queries(seed, n_queries):
    world, web = World(seed), host("web")
    for nth in range(60):
        root = world.span(web, "GET /", SERVER, at := T0 + (200 * seed + nth) * S, at + 900 * MS)
        for k in range(n_queries(nth)):
            query = {"db.system": "sqlite", "db.statement": f"SELECT a FROM t WHERE id = {k}"}
            start = at + 10 * k * MS
            world.span(web, "SELECT", CLIENT, start, start + 9 * MS, root, attributes=query)
    return world.spans


@pytest.mark.parametrize(("n_queries", "status"), [(1, 3), (3, 1)])
def test_counts_of_a_sample_can_fail_but_never_pass(save, n_queries, status):
    before = save("a.pb", make_queries(1, lambda _nth: 1))
    during = save("b.pb", make_queries(2, lambda _nth: n_queries))
    assert why(before=before, during=during, counts=True, memory=200_000).exit_status == status


def test_a_rare_loop_that_only_one_sample_has_is_no_change(save):
    paths = [save(f"{k}.pb", make_queries(k, lambda n: 20 if n == 7 else 1)) for k in range(1, 5)]
    n_lopsided = 0
    for before, during in pairwise(paths):
        report = why(before=before, during=during, counts=True, memory=250_000)
        n_lopsided += len({p.spans > 2 * p.requests for p in (report.before, report.during)}) == 2
        assert (report.changed, report.appeared, report.vanished) == (False, (), ())
    assert n_lopsided


def test_metrics_of_resources_and_logs_without_a_trace_are_compared(save):
    cpu, other = ("stock-1", "process.cpu.utilization"), ("stock-1", "orders")
    good = Period(1, 60, gauges={cpu: 0.1, other: 1})
    bad = Period(2, 60, LATER, gauges={cpu: 0.95, other: 1}, messages={"cart-1": "no {}"})
    before, during = (save(str(p.start), p.mixed(with_context=False)) for p in (good, bad))
    report = why(before=before, during=during, memory=10**6)
    assert {(s.service, s.kind) for s in report.suspects} == {
        ("stock", "resource"),
        ("cart", "log"),
    }
    sample = report.sample
    assert (sample.metric_points, sample.input_metric_points) == (8, 16)
    assert sample.logs == pytest.approx(sample.share * sample.input_logs, rel=0.2)


def test_a_window_is_cut_out_before_the_rest_is_sampled(files):
    report = why([*files.values()], at=LATER, window="10s")
    assert (report.sample, report.before.requests, report.during.requests) == (None, 40, 40)
    assert place(report) == STOCK


def test_a_store_is_sampled_without_its_copies(files, tmp_path):
    good, bad = map(b"".join, encode_periods())
    make_store(tmp_path / "store", [Request("traces", data, [], []) for data in (good, bad, good)])
    report = why(tmp_path / "store")
    assert report.json() == why([*files.values()]).json()
    assert place(report) == STOCK


def test_resources_that_the_census_did_not_count_thin_the_sample(save):
    spans = make_calls(200, lambda n: n.to_bytes(16))
    for nth, span in enumerate(spans):
        span.on = host("web", f"{nth} " * 500)
    assert why(save("a.pb", spans), 10**6).sample.share <= 0.25


def test_a_trace_that_does_not_fit_is_named(save):
    spans = make_calls(300, lambda n: (min(n, 20)).to_bytes(16))
    with pytest.raises(spanproof.LimitError, match=f"trace {20:032x} takes about 5.. kB"):
        why(save("a.pb", spans), 300_000)


def test_python_and_the_command_sample_by_themselves(files, monkeypatch, capsys):
    monkeypatch.setattr("spanproof.report.why.opening._SMALL_BYTES", 0)
    monkeypatch.setattr(machine, "measure_free_memory", lambda: 10**6)
    assert spanproof.why(**files).sample
    opened = {period: spanproof.Recording(path) for period, path in files.items()}
    with pytest.raises(spanproof.LimitError, match="why works in memory"):
        spanproof.why(**opened)
    assert main(["why", "--before", files["before"], "--during", files["during"]]) == 1
    assert "bad.pb --engine local --trace" in (text := capsys.readouterr().out)
    assert "does not fit in 1.5 MB (--memory)" in text


def test_it_samples_after_the_memory_ran_out(files, monkeypatch):
    def run_out(*_arguments):
        raise MemoryError

    monkeypatch.setattr("spanproof.recording.contents.read_files", run_out)
    assert why(memory="auto", **files).sample


@pytest.mark.parametrize("memory", ["", "lots", "0", "-1", "10MB"])
def test_a_bad_bound_is_refused(files, memory, monkeypatch, capsys):
    monkeypatch.undo()
    assert main(["why", files["before"], f"--memory={memory}"]) == 2
    assert re.search("is not an amount of memory|is too little", capsys.readouterr().err)


def test_tables_in_memory_have_no_bound():
    with pytest.raises(spanproof.UsageError, match="only to paths"):
        why(Period(1, 20).mixed())
