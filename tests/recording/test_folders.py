"""Nothing in a folder is passed over in silence."""

import json
from pathlib import Path

import pytest
from tests.support.jepsen_events import calls, edn
from tests.support.otlp_spans import make_span, to_request

import spanproof
from spanproof import TraceError, UsageError, Verdict
from spanproof.formats.readers import read_file
from spanproof.recording.files import expand

SPAN = make_span(1, 1, "web", "a", 1_700_000_000 * 10**9, 5)
PREAMBLE = "the service is starting\n"
CLOCKS = 'a {"a":1}\nsend\nb {"a":1, "b":1}\nreceive\n'
TWO_LEADERS = "".join(
    f'{{"event": "became_leader", "node": "{node}", "term": 1}}\n' for node in ("n1", "n2")
)


@pytest.fixture
def folder(tmp_path):
    (folder := tmp_path / "run").mkdir()
    (folder / "a.jsonl").write_text(json.dumps(to_request([SPAN])))
    return folder


def list_names(folder):
    return [Path(path).relative_to(folder).as_posix() for path in expand(folder)]


def check(folder):
    return spanproof.check(folder, only=["causality"], config=False).verdict


@pytest.mark.parametrize("target", ["../other", ".releases/3"])
def test_a_link_to_another_folder_is_followed_once(folder, target):
    (other := folder / target).mkdir(parents=True)
    (other / "b.jsonl").write_text("")
    (other / "back").symlink_to(folder)
    for name in ("first", "second"):
        (folder / name).symlink_to(other)
    assert list_names(folder) == ["a.jsonl", "first/b.jsonl"]


def test_a_link_into_the_folder_or_above_it_adds_nothing(folder):
    (folder / "day").mkdir()
    for path in (folder / "day/b.jsonl", folder.parent / "beside.jsonl"):
        path.write_text("")
    (folder / "current").symlink_to("day")
    (folder / "up").symlink_to("..")
    assert list_names(folder) == ["a.jsonl", "day/b.jsonl"]


def test_a_folder_that_cannot_be_listed_is_refused(folder, monkeypatch):
    iterdir = Path.iterdir

    def refuse(path):  # the superuser may list any folder
        if path.name in ("closed", "lost+found"):
            raise PermissionError(13, "Permission denied")
        return iterdir(path)

    monkeypatch.setattr(Path, "iterdir", refuse)
    for name in ("first", "lost+found"):
        (folder / name).mkdir()
    (folder / "first/history.edn").write_text(edn(calls("0 write 1", "1 read nil -> 1")))
    assert check(folder) is Verdict.HOLDS
    assert [one.verdict for one in spanproof.consistency(folder)] == [Verdict.HOLDS]
    (folder / "closed").mkdir()
    for ask in (check, spanproof.consistency):
        with pytest.raises(UsageError, match="closed: Permission denied"):
            ask(folder)


@pytest.mark.parametrize("n_lines", [0, 5000])
def test_the_events_of_a_cluster_are_found_after_any_text(folder, n_lines):
    (folder / "b.log").write_text(PREAMBLE * n_lines + TWO_LEADERS)
    assert spanproof.check(folder, config=False).verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (CLOCKS, Verdict.HOLDS),
        (PREAMBLE * 5000 + CLOCKS, Verdict.UNKNOWN),
        (PREAMBLE * 5000 + 'counts {"orders": 1}\n', Verdict.HOLDS),
    ],
    ids=["read", "late", "no clock"],
)
def test_vector_clocks_after_other_text_are_no_pass(folder, text, verdict):
    (folder / "b.log").write_text(text)
    assert check(folder) is verdict


@pytest.mark.parametrize(
    ("name", "verdict"), [("b.log", Verdict.UNKNOWN), ("notes.txt", Verdict.HOLDS)]
)
def test_a_log_whose_only_spans_are_broken_is_no_pass(folder, name, verdict):
    (folder / name).write_text(PREAMBLE + "INFO " + json.dumps(to_request([SPAN]))[:-20] + "\n")
    assert check(folder) is verdict
    (folder / name).write_text(PREAMBLE + f'INFO {{"traceId": "{"a" * 32}"}}\n')
    assert check(folder) is Verdict.HOLDS


def test_the_advice_on_late_vector_clocks_works(folder):
    (log := folder / "b.log").write_text(PREAMBLE * 5000 + CLOCKS)
    with pytest.raises(TraceError, match="--log-regex"):
        spanproof.check(log, config=False)
    pattern = r"(?P<host>\S+) (?P<clock>\{.*\})\n(?P<event>.*)"
    assert len(spanproof.read(log, log_regex=pattern)) == 2


@pytest.mark.parametrize("n_later", [1999, 2000])
def test_the_end_of_a_servers_log_is_found_before_any_number_of_other_lines(tmp_path, n_later):
    lines = [
        "etcd-a  | 2026-01-02T03:04:05Z a1 became follower at term 4",
        "etcd-a  | 2026-01-02T03:09:05Z still serving",
        *["web-1  | 2026-01-02T03:09:06Z a request"] * n_later,
    ]
    (log := tmp_path / "compose.log").write_text("\n".join(lines) + "\n")
    entries = read_file(str(log)).server_log.entries
    assert [one.message.line for one in entries if one.message.server == "etcd-a"] == [1, 2]
