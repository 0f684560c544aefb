"""What counts as sent before a commit, and what the finding says about it."""

from types import SimpleNamespace

import pytest
from tests.support.field_worlds import CLIENT, CONSUMER, PRODUCER
from tests.support.rule_scenes import API, WEB, Scene, at_line
from tests.support.summaries import make_summary

import spanproof
from spanproof import Harm
from spanproof.report.known import list_entries
from spanproof.serve.faults.decisions import Decided
from spanproof.serve.faults.states import Decision

CODE = "pattern.sent_before_commit"
WRITE = "UPDATE shop_categories SET name = ?"


def play(steps, about=None, system="celery"):
    """`W` writes, `send` is a message, and `>` marks a command of Redis. Each takes 90 ms."""
    scene = Scene(CODE)
    request = scene.serve(0, 2000)
    for nth, step in enumerate(steps.split(", ")):
        if step == "send":
            scene.add(WEB, "send", PRODUCER, 100 * nth, 90, request, {"messaging.system": system})
        elif step.startswith(">"):
            scene.query(request, 100 * nth, 90, step[1:], {"db.system.name": "redis"})
        else:
            scene.query(request, 100 * nth, 90, WRITE if step == "W" else step, about)
    return scene


@pytest.mark.parametrize(
    ("steps", "sent"),
    [
        ("BEGIN, W, send, COMMIT", "task"),
        ("BEGIN, W, COMMIT, send, BEGIN, COMMIT", None),
        ("BEGIN, send, W, COMMIT", None),
        ("W, send, COMMIT", None),
        ("BEGIN, BEGIN, W, send, COMMIT", None),
        ("BEGIN, W, >PUBLISH news ?, COMMIT", "message"),
        ("BEGIN, W, >DEL menu, COMMIT", "cache_delete"),
        ("BEGIN, W, >DEL menu, COMMIT, >DEL menu", None),
        ("BEGIN, W, >DEL menu, COMMIT, >SET menu ?", None),
        (">INCR menu, BEGIN, W, >DEL menu, COMMIT", None),
        ("BEGIN, W, >SET category:? ?, COMMIT", "cache_store"),
        ("BEGIN, W, >SET weather ?, COMMIT", None),
        ("BEGIN, W, >GET category:?, >SET category:? ?, COMMIT", None),
    ],
)
def test_what_leaves_between_a_write_and_its_commit_counts_unless_it_is_corrected(steps, sent):
    assert [each.evidence["sent"] for each in play(steps).find_all()] == ([sent] if sent else [])


@pytest.mark.parametrize(
    ("on", "kind", "length", "statement", "is_found"),
    [
        (WEB, CONSUMER, 80, None, False),
        (WEB, CONSUMER, 500, None, True),
        (API, CONSUMER, 80, None, True),
        (WEB, CLIENT, 80, "INSERT INTO job VALUES (?)", False),
        (WEB, CLIENT, 80, "EXEC", True),
    ],
)
def test_a_task_that_runs_in_its_send_or_is_queued_in_a_table_does_not_leave(
    on, kind, length, statement, is_found
):
    scene = play("BEGIN, W, send, COMMIT")
    about = {"db.query.text": statement} if statement else {}
    scene.add(on, "inner", kind, 201, length, scene.spans[3], about)
    assert scene.is_found() == is_found


def test_a_send_that_fails_sends_nothing():
    scene = play("BEGIN, W, send, COMMIT")
    scene.spans[3].error = "refused"
    assert not scene.is_found()


def test_the_finding_shows_the_send_and_then_the_write():
    scene = play("BEGIN, W, send, COMMIT", at_line(3))
    scene.spans[3].attributes |= at_line(4)
    finding = scene.find()
    assert finding.details[0] == f"Not yet committed: {WRITE} at views.py:3"
    assert [frame.line for frame in finding.frames] == [4, 3]


@pytest.mark.parametrize(("system", "has_delay"), [("celery", True), ("kafka", False)])
def test_only_celery_has_delay_on_commit(system, has_delay):
    finding = play("BEGIN, W, send, COMMIT", {"spanproof.orm.name": "django"}, system).find()
    assert "transaction.on_commit" in finding.advice
    assert ("delay_on_commit" in finding.advice) == has_delay


def test_a_deletion_that_is_known_only_by_its_operation_is_minor():
    scene = play("BEGIN, W, >DEL menu, COMMIT")
    scene.spans[3].attributes = {"db.system.name": "redis", "db.operation.name": "DEL"}
    finding = scene.find()
    assert finding.impact.harm is Harm.MINOR
    assert finding.details[-1].startswith("The key is not recorded")


def test_the_call_that_carries_a_send_is_part_of_its_finding():
    scene = play("BEGIN, W, send, COMMIT")
    alone = scene.find().operations
    scene.get(scene.spans[3], 201, 80, "broker/publish")
    (added,) = scene.find().operations - alone
    assert "broker" in " ".join(added)


@pytest.mark.parametrize(
    ("steps", "n_series"),
    [
        ("BEGIN, W, >DEL menu, >SET category:? ?, >DEL index, >DEL menu, COMMIT", [3]),
        ("BEGIN, W, >DEL menu, COMMIT, BEGIN, W, >DEL index, COMMIT", [0, 0]),
        ("BEGIN, W, >DEL menu, >DEL map, COMMIT, BEGIN, W, >DEL map:?, >DEL index, COMMIT", [2, 2]),
        ("BEGIN, W, >DEL menu, >DEL index, >DEL ?, COMMIT", [0, 2]),  # a hidden key is minor
        ("BEGIN, W, >DEL menu, >DEL index, send, >PUBLISH news ?, COMMIT", [0, 0, 2]),
    ],
)
def test_the_cache_commands_of_one_transaction_are_one_finding(steps, n_series):
    assert [len(finding.series) for finding in play(steps).find_all()] == n_series


@pytest.mark.parametrize(("line", "n_findings"), [(4, 1), (5, 2)])
def test_so_are_those_of_one_line(line, n_findings):
    scene = play("BEGIN, W, >DEL menu, COMMIT, BEGIN, W, >DEL index, COMMIT")
    scene.spans[3].attributes |= at_line(4)
    scene.spans[7].attributes |= at_line(line)
    assert len(scene.find_all()) == n_findings


def test_joined_commands_keep_their_lines_and_the_identities_that_baselines_know():
    scene = play("BEGIN, W, >DEL menu, >DEL index, COMMIT", at_line(3))
    scene.spans[3].attributes |= at_line(4)
    scene.spans[4].attributes |= at_line(5)
    finding = scene.find()
    assert finding.message.endswith("(2 times): DEL index (and 1 more command)")
    assert finding.details[-1] == "Also before the commit: DEL menu at views.py:4"
    assert [frame.line for frame in finding.frames] == [5, 3, 4]
    alone = (play(f"BEGIN, W, >DEL {key}, COMMIT").find() for key in ("index", "menu"))
    assert [(one.identity, one.subject) for one in finding.series] == [
        (one.identity, one.subject) for one in alone
    ]


@pytest.mark.integration
@pytest.mark.parametrize(("muted", "is_muted"), [(("menu", "index"), True), (("index",), False)])
def test_joined_commands_are_muted_if_each_was(muted, is_muted):
    def list_own(*keys):
        scene = play(f"BEGIN, W, {', '.join(f'>DEL {key}' for key in keys)}, COMMIT")
        return list_entries(*spanproof.check(scene.table, only=CODE).findings)

    mutes = {key: Decision("muted", 0, CODE, list_own(key)) for key in muted}
    summary = make_summary(CODE, list_own("menu", "index"))
    assert Decided(mutes).find(SimpleNamespace(id="", summary=summary)).covers(summary) == is_muted
