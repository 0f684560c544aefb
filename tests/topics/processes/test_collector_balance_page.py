"""The page of a Collector's balance: each count at its component, and users' text as text."""

from __future__ import annotations

import json
import re
from html.parser import HTMLParser
from itertools import combinations
from xml.etree.ElementTree import Element, TreeBuilder

import pytest

from spanproof.cli import main

SETTINGS = {
    "otlp": {"protocols": {"grpc": {}}},
    "otlp_grpc": {"endpoint": "a:1"},
    "filter": {"traces": {"span": ['name == "x"']}},
}


def config(**pipelines):
    """Each is "RECEIVERS > PROCESSORS > EXPORTERS"; `traces_a` stands for traces/a."""
    document = {"service": {"pipelines": {}}}
    for key, way in pipelines.items():
        sections = ("receivers", "processors", "exporters")
        listed = dict(
            zip(sections, (part.split() for part in f" {way} ".split(" > ")), strict=True)
        )
        document["service"]["pipelines"][key.replace("_", "/")] = listed
        for section, names in listed.items():
            for name in names:
                kind = name.partition("/")[0]
                own = document.setdefault("connectors" if kind == "forward" else section, {})
                own[name] = SETTINGS.get(kind, {})
    return json.dumps(document, indent=1, ensure_ascii=False)


def scrape(*counts, accepted=100):
    """Each count is (metric, component, value)."""
    counts = [*counts, ("receiver_accepted_spans", "otlp", accepted)]
    lines = [
        f'otelcol_{metric}{{{metric.partition("_")[0]}="{name}"}} {n}' for metric, name, n in counts
    ]
    return "\n".join([*lines, ""])


def sent(n, exporter="otlp_grpc"):
    return "exporter_sent_spans", exporter, n


def unqueued(n, exporter="otlp_grpc"):
    return "exporter_enqueue_failed_spans", exporter, n


def unsent(n, exporter="otlp_grpc"):
    return "exporter_send_failed_spans", exporter, n


def filtered(n):
    return "processor_filter_spans_filtered", "filter", n


def log_drop(n, error="Permanent error: no"):
    """A log without its start, which gives a lower bound."""
    line = {
        "level": "error",
        "ts": "2027-01-01T00:00:00.000Z",
        "msg": "Exporting failed. Dropping data.",
        "otelcol.component.id": "otlp_grpc",
        "otelcol.component.kind": "exporter",
        "otelcol.signal": "traces",
        "error": error,
        "dropped_items": n,
    }
    return json.dumps(line) + "\n"


class Parser(HTMLParser):
    def __init__(self):
        super().__init__()
        self.tree = TreeBuilder()

    def handle_starttag(self, tag, attrs):
        self.tree.start(tag, dict(attrs))
        if tag == "meta":
            self.tree.end(tag)

    def handle_endtag(self, tag):
        assert self.tree.end(tag).tag == tag

    def handle_data(self, data):
        self.tree.data(data)


@pytest.fixture
def check(tmp_path, capsys):
    def run(*contents, form="html"):
        paths = [tmp_path / f"file{i}" for i in range(len(contents))]
        for path, content in zip(paths, contents, strict=True):
            path.write_text(content, encoding="utf-8")
        main(["check", *map(str, paths), "--format", form])
        return capsys.readouterr().out

    return run


def parse(source) -> Element:
    parser = Parser()
    parser.feed(source)
    return parser.tree.close()


def words(element):
    return " ".join("".join(element.itertext()).split())


def find_picture(page, position=0, size="wide"):
    return page.find(f".//section[@id='pipeline-{position}']/div[@class='{size}']/svg")


def read_boxes(page, position=0):
    groups = find_picture(page, position).iter("g")
    return [", ".join(text.text for text in group.iter("text")) for group in groups]


def read_bars(page):
    bars = page.iterfind(".//div[@class='bar']")
    return [{part.get("class").split()[1]: part.get("style") for part in bar} for bar in bars]


SIMPLE = config(traces="otlp > filter batch > otlp_grpc")
LOSSY = scrape(sent(40), unqueued(20), unsent(5), filtered(30))


def test_each_count_stands_at_its_component(check):
    assert read_boxes(parse(check(SIMPLE, LOSSY))) == [
        "receiver, otlp, accepted 100, refused 0",
        "processor, filter, dropped 30",
        "processor, batch, lost 20",
        "exporter, otlp_grpc, delivered 40, held 5, lost 5, cause of 20 lost",
    ]


def test_the_page_says_all_that_the_text_says_in_its_order(check):
    verdict, _, text = check(SIMPLE, LOSSY, form="text").partition(": ")
    page = parse(check(SIMPLE, LOSSY))
    shown = "".join(words(page.find("body")).split())
    assert page.find(".//h1").text == verdict == "failed"
    assert re.search(".*".join(re.escape("".join(one.split())) for one in text.splitlines()), shown)


def test_a_component_links_to_its_entries(check):
    page = parse(check(SIMPLE, LOSSY))
    entries = {f"#{one.get('id')}": words(one) for one in page.iter("article")}
    links = {words(one): entries[one.get("href")] for one in find_picture(page).iter("a")}
    assert links["batch"] == links["lost 20"] == links["cause of 20 lost"]
    assert "20 spans" in links["batch"]
    assert "5 spans" in links["otlp_grpc"]
    assert "30 spans" in links["filter"]
    assert "otlp" not in links


def test_the_bar_has_the_proportions_of_the_row(check):
    assert read_bars(parse(check(SIMPLE, LOSSY))) == [
        {"delivered": "flex:40", "held": "flex:5", "dropped": "flex:30", "lost": "flex:25"}
    ]


def test_traces_and_spans_share_no_bar(check):
    evicted = "otelcol_processor_tail_sampling_sampling_trace_dropped_too_early 7\n"
    page = parse(
        check(config(traces="otlp > tail_sampling > otlp_grpc"), evicted + scrape(sent(9)))
    )
    assert "7 traces" in read_boxes(page)[1]
    assert read_bars(page) == []


def test_an_upper_bound_has_no_bar(check):
    page = parse(check(scrape(sent(70), sent(100, "kafka"), filtered(30))))
    assert "≤30" in words(page.find(".//table"))
    assert read_bars(page) == []


def test_a_loss_after_the_scrape_stands_beside_the_bar(check):
    log = log_drop(7, "interrupted due to shutdown: down")
    page = parse(check(SIMPLE, scrape(sent(90), filtered(3)), log))
    assert "lost later" in words(page.find(".//table"))
    assert "lost later ≥7" in words(page.find(".//section"))
    assert "lost" not in read_bars(page)[0]


def test_a_log_alone_keeps_its_bounds_and_unknowns(check):
    page = parse(check(SIMPLE, log_drop(7)))
    assert read_boxes(page)[0] == "receiver, otlp, accepted ?, refused ?"
    assert read_boxes(page)[-1] == "exporter, otlp_grpc, delivered ?, held ?, lost ≥7"
    assert read_bars(page) == []


def test_only_the_batch_before_the_origin_shows_the_loss(check):
    branches = config(
        traces="otlp > batch > forward",
        traces_a="forward > batch > otlp_grpc/a",
        traces_b="forward > batch > otlp_grpc/b",
    )
    page = parse(check(branches, scrape(sent(100, "otlp_grpc/a"), unqueued(20, "otlp_grpc/b"))))
    assert [read_boxes(page, i)[1] for i in range(3)] == [
        "processor, batch",
        "processor, batch",
        "processor, batch, lost 20",
    ]


def test_a_connector_leads_to_its_pipelines_and_a_loss_comes_back(check):
    branches = config(
        traces="otlp > batch > forward",
        traces_a="forward >  > otlp_grpc/a",
        traces_b="forward >  > otlp_grpc/b",
    )
    page = parse(check(branches, scrape(sent(100, "otlp_grpc/a"), unqueued(20, "otlp_grpc/b"))))
    assert read_boxes(page)[1:] == [
        "processor, batch, lost 20",
        "connector, forward, delivered 100, to traces/a, to traces/b",
    ]
    assert read_boxes(page, 2)[0].startswith("connector, forward, from traces,")
    assert read_boxes(page, 2)[1].endswith("cause of 20 lost")
    links = {words(one): one.get("href") for one in find_picture(page).iter("a")}
    assert page.find(f".//*[@id='{links['to traces/b'][1:]}']/h3").text.strip() == "traces/b"


def test_a_total_of_several_pipelines_has_a_star(check):
    twice = config(traces="otlp >  > otlp_grpc", traces_b="otlp >  > otlp_grpc")
    page = parse(check(twice, scrape(sent(195), unsent(5))))
    assert read_boxes(page, 1)[-1] == "exporter, otlp_grpc, delivered 195*, held 0*, lost 5*"
    assert "* " in words(page.find(".//section"))


def test_several_receivers_share_one_entrance(check):
    counts = scrape(sent(130), ("receiver_accepted_spans", "zipkin", 30))
    assert read_boxes(parse(check(config(traces="zipkin otlp >  > otlp_grpc"), counts)))[:3] == [
        "receiver, zipkin",
        "receiver, otlp",
        "entrance, accepted 130, refused 0",
    ]


def test_without_a_configuration_nothing_is_connected(check):
    counts = scrape(sent(50), filtered(30), ("processor_filter_spans_filtered", "filter/b", 20))
    page = parse(check(counts))
    assert read_boxes(page)[:3] == [
        "all receivers, accepted 100, refused 0",
        "processor, filter, dropped 30",
        "processor, filter/b, dropped 20",
    ]
    picture = find_picture(page)
    first, second = (one.get("x") for one in list(picture.iter("rect"))[1:3])
    assert first == second
    assert picture.find("polyline") is None
    assert find_picture(parse(check(SIMPLE, counts))).find("polyline") is not None


def test_an_exporter_that_the_configuration_lacks_is_drawn_apart(check):
    page = parse(check(SIMPLE, scrape(sent(100), sent(8, "kafka"))))
    assert read_boxes(page, 1)[-1].startswith("exporter, kafka, delivered 8")


def test_users_text_stays_text_and_nothing_is_loaded(check):
    name = "otlp_grpc/<script>&amp;"
    files = (
        config(traces=f"otlp >  > otlp_grpc {name}"),
        scrape(unsent(1, name), sent(1, "kafka/a\u202eb")),
        log_drop(7, 'Permanent error: <img src="x">\x1b[2J'),
    )
    source = check(*files)
    page = parse(source)
    assert name in read_boxes(page)[-1]
    assert "kafka/a\\u202eb" in read_boxes(page, 1)[-1]
    assert '<img src="x">' in words(page)
    assert source.replace("\n", "").isprintable()
    assert not {one.tag for one in page.iter()} & {"script", "img", "link"}
    anchors = {f"#{one.get('id')}" for one in page.iter()}
    assert {one.get("href") for one in page.iter("a")} <= anchors
    assert "default-src 'none'" in source
    assert check(*files) == source


@pytest.mark.integration
@pytest.mark.parametrize(("size", "width"), [("wide", 1080), ("medium", 690), ("narrow", 320)])
def test_long_names_and_long_pipelines_fit_and_do_not_overlap(check, size, width):
    steps = " ".join(f"attributes/{'x' * 10 * i}y" for i in range(9))
    long = config(traces=f"otlp zipkin > {steps} > otlp_grpc/{'語' * 200} otlp_grpc")
    picture = find_picture(parse(check(long, scrape(sent(100)))), size=size)
    assert float(picture.get("width")) <= width
    boxes = [
        [float(one.get(key)) for key in ("x", "y", "width", "height")]
        for one in picture.iter("rect")
    ]
    assert len(boxes) == 14
    for x, y, w, h in boxes:
        assert x + w <= float(picture.get("width"))
        assert y + h <= float(picture.get("height"))
    for (x, y, w, h), (later_x, later_y, _, _) in combinations(boxes, 2):
        assert x + w < later_x or y + h < later_y
