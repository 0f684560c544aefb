"""When `dev --races` tries a race again, and when it calls one fixed. No process runs here."""

from pathlib import Path

import pytest
from tests.support import race_worlds
from tests.support.race_plans import (
    LATER,
    accept_proofs,
    delete,
    insert,
    make_proof,
    make_result,
    make_visit,
    update,
)

from spanproof.diagnosis.races.kinds import Kind
from spanproof.findings.races import (
    DEADLOCK,
    GUARD_PASSED_TWICE,
    HARMLESS,
    LASTING_DAMAGE,
    OVERWRITTEN_COLUMN,
    WRONG_ROWS,
)
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.serving.messages import Result
from spanproof.serve.dev.races.following import Follower
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task

PAY, RENAME = "POST /pay", "POST /rename"
FEE, NAME = update(fee="35"), update(name="new")


def race(code=WRONG_ROWS, key="pay", routes=(PAY, RENAME), **fields):
    return make_proof(routes, code, key, **fields)


class Session:
    """Plays the coordinator. Unless a test says otherwise, PAY changes FEE, and RENAME NAME."""

    def __init__(self, folder):
        self.folder, self.follower, self.records = folder, Follower(folder), []

    def prove(self, *proofs, routes=(PAY, RENAME), version=1, is_saved=True, **fields):
        """Race a new pair, or a double click if there is one route. Return the news."""
        service, n_before = fields.pop("service", "app"), fields.pop("n_before", 0)
        pair = [Candidate(make_visit(route, service=service), version) for route in routes]
        self.pair = Task(Purpose.PAIR, pair[0], pair[0], pair[-1], n_before)
        return self.finish(self.pair, *proofs, is_saved=is_saved, **fields)

    def send(self, route=PAY, version=2, **fields):
        """Return the confirmations that a request starts."""
        candidate = Candidate(make_visit(route, **fields), version)
        return list(self.follower.list_confirmations(candidate))

    def confirm(self, *proofs, route=PAY, version=2, **fields):
        (task,) = self.send(route, version)
        return self.finish(task, *proofs, **fields)

    def finish(self, task, *proofs, is_saved=True, **fields):
        """Return the news, each as a proof's code or as a verdict."""
        if proofs and is_saved:
            Path(task.make_job(self.follower.choose_file(task.host)).save_as).touch()
        result = make_result(*proofs, **{"changes": [FEE], "second": [NAME]} | fields)
        self.records = list(self.follower.list_records(task, result))
        return [news.proof.code if news.proof else news.decided[2] for news in self.records]

    @property
    def reason(self):
        return next(news.decided[3] for news in self.records if news.decided)

    def count_files(self):
        return len(list(self.folder.iterdir()))


@pytest.fixture
def dev(tmp_path, monkeypatch):
    accept_proofs(monkeypatch)
    return Session(tmp_path)


@pytest.fixture
def proven(dev):
    """A session with one open race, whose data are saved."""
    assert dev.prove(race()) == [WRONG_ROWS]
    return dev


# One stale write is one finding


def test_a_write_is_one_finding_however_many_requests_it_races_with(proven):
    assert proven.prove(race(), routes=(PAY, "POST /other")) == []
    assert proven.prove(race(key="other")) == [WRONG_ROWS]
    assert proven.prove(race(), service="other") == [WRONG_ROWS]


def test_a_record_has_the_route_of_the_write_and_the_version_of_the_code(dev):
    dev.prove(race(routes=(RENAME, PAY)), version=3)
    assert [(news.route, news.version) for news in dev.records] == [(RENAME, 3)]
    dev.confirm(version=5)
    assert [(news.route, news.version) for news in dev.records] == [(RENAME, 5)]
    assert dev.records[0].decided[:3] == (WRONG_ROWS, "pay", "fixed")


def test_a_worse_proof_replaces_a_milder_one_but_not_the_reverse(proven):
    assert proven.prove(race(HARMLESS)) == []
    assert proven.prove(race(GUARD_PASSED_TWICE)) == ["replaced", GUARD_PASSED_TWICE]
    assert proven.records[1].proof.notes == []
    assert proven.prove(race()) == []


def test_a_late_proof_from_older_code_is_ignored(dev):
    dev.prove(race(), version=2)
    assert dev.prove(race(LASTING_DAMAGE), version=1) == []


def test_of_one_stale_read_only_the_worst_outcome_is_reported(dev):
    echo, apart = race(key="echo"), race(DEADLOCK, "apart", read_line=2)
    assert dev.prove(echo, apart, race(LASTING_DAMAGE)) == [LASTING_DAMAGE, DEADLOCK]


def test_each_full_row_save_after_one_read_is_reported(dev):
    saves = race(OVERWRITTEN_COLUMN, "first"), race(OVERWRITTEN_COLUMN, "second")
    assert dev.prove(*saves) == [OVERWRITTEN_COLUMN] * 2


@pytest.mark.parametrize("order", [list, reversed])
def test_a_worse_proof_says_once_that_its_write_also_overwrites_a_column(dev, order):
    overwrite = race(OVERWRITTEN_COLUMN, gist="the name")
    for proof in order([overwrite, race(GUARD_PASSED_TWICE, notes=["a note"])]):
        dev.prove(proof)
    proof = dev.records[-1].proof
    assert (proof.code, proof.notes) == (GUARD_PASSED_TWICE, ["also the name", "a note"])
    assert dev.prove(overwrite) == []


def test_an_overwritten_column_gets_no_note_on_itself_or_on_older_code(dev):
    dev.prove(race(OVERWRITTEN_COLUMN))
    assert dev.prove(race(OVERWRITTEN_COLUMN)) == []
    assert dev.prove(race(GUARD_PASSED_TWICE), version=2) == ["replaced", GUARD_PASSED_TWICE]
    assert dev.records[1].proof.notes == []


def test_the_note_on_an_overwritten_column_names_the_fix(tmp_path):
    def redeem(_world):
        card = yield race_worlds.read("card")
        if card["used"] == "yes":
            return 409
        step, effect = race_worlds.update("card", **card | {"used": "yes"})
        yield step._replace(text="UPDATE card SET used = ?, name = ?"), effect
        yield race_worlds.insert("credit", amount="10")
        return 200

    def rename(_world):
        yield race_worlds.update("card", name="new")
        return 200

    follower, first = Follower(tmp_path), Candidate(make_visit(PAY), 1)
    for function, second in (redeem, first), (rename, Candidate(make_visit(RENAME), 1)):
        world = race_worlds.World({"card": {"used": "no", "name": "old"}}, redeem, function)
        result = Result(((next(world.find_races()), None),))
        (news,) = follower.list_records(Task(Purpose.PAIR, first, first, second), result)
    assert news.proof.code == GUARD_PASSED_TWICE
    assert news.proof.notes[0].startswith(f"This write is a full-row save too: {PAY} during")


# Advice


def make_insert(kind=Kind.CHECK_THEN_INSERT, table="member"):
    def write(changed):
        advice = "lock" if "member.plan" in changed else "constraint"
        return race(kind=kind.value, table=table, advice=advice)

    return write


def test_a_constraint_gives_way_to_a_lock_once_a_request_changes_its_column(dev):
    dev.prove(make_insert())
    assert dev.prove(changes=[update(plan="gold")]) == [WRONG_ROWS]
    assert dev.records[0].proof.advice == "lock"


def test_a_change_of_another_column_leaves_the_advice_alone(dev):
    dev.prove(make_insert(), changes=[], second=[])
    assert dev.prove() == []


def test_an_earlier_request_counts_for_the_advice_too(dev):
    dev.prove(changes=[update(plan="gold")])
    dev.prove(make_insert())
    assert dev.records[0].proof.advice == "lock"


@pytest.mark.parametrize("proof", [make_insert(Kind.STALE_READ), make_insert(table="guest")])
def test_other_advice_stays(dev, proof):
    dev.prove(proof)
    assert dev.prove(changes=[update(plan="gold")]) == []


def test_a_fixed_race_does_not_come_back_for_its_advice(dev):
    dev.prove(make_insert())
    dev.confirm()
    assert dev.prove(changes=[update(plan="gold")], version=2) == []


# What is tried again


@pytest.mark.parametrize(
    ("request_", "is_tried"),
    [
        ({}, True),
        ({"route": RENAME}, True),
        ({"writes": (), "status": 409}, True),
        ({"version": 1}, False),
        ({"route": "POST /other"}, False),
        ({"service": "other"}, False),
    ],
)
def test_after_an_edit_any_request_to_either_route_starts_a_try(proven, request_, is_tried):
    assert len(proven.send(**request_)) == is_tried


def test_the_try_has_the_old_requests_and_data_and_the_new_code(dev):
    dev.prove(race(), n_before=4)
    (task,) = dev.send(RENAME)
    assert (task.purpose, task.host.version, task.n_before) == (Purpose.CONFIRM, 2, 4)
    assert (task.first, task.second) == (dev.pair.first, dev.pair.second)
    assert [Path(task.data)] == list(dev.folder.iterdir())


def test_each_route_gets_one_try_for_each_version(proven):
    requests = [(PAY, 2), (PAY, 2), (RENAME, 2), (RENAME, 2), (PAY, 3)]
    assert [len(proven.send(*request)) for request in requests] == [1, 0, 1, 0, 1]


def test_the_races_of_one_pair_share_a_try(dev):
    dev.prove(race(), race(key="second", read_line=2))
    dev.prove(race(key="of another pair"))
    shared, other = dev.send()
    assert (dev.finish(shared), dev.finish(other)) == (["fixed", "fixed"], ["fixed"])


def test_a_race_of_two_gets_is_tried_once_after_a_request_to_any_route(dev):
    dev.prove(race(routes=("GET /", "GET /")), routes=["GET /"])
    (task,) = dev.send(PAY)
    assert task.fallback is None  # that request cannot stand for the GET
    assert dev.send(RENAME) == []
    assert len(dev.send("GET /")) == 1


def test_a_race_of_a_get_and_a_post_waits_for_its_own_routes(dev):
    dev.prove(race(routes=("GET /", PAY)), routes=("GET /", PAY))
    assert dev.send(RENAME) == []


@pytest.mark.parametrize(("route", "partner"), [(PAY, "second"), (RENAME, "first")])
def test_on_current_data_the_new_request_races_the_old_one_to_the_other_route(
    proven, route, partner
):
    task = proven.send(route)[0].fallback
    assert (task.first, task.second, task.data) == (task.host, getattr(proven.pair, partner), "")


def test_on_current_data_a_double_click_is_that_of_the_new_request(dev):
    dev.prove(race(routes=(PAY, PAY)), routes=[PAY])
    task = dev.send()[0].fallback
    assert task.host is task.first is task.second


def test_without_saved_data_only_a_request_that_writes_is_tried(dev):
    dev.prove(race(), is_saved=False)
    assert dev.send(PAY, writes=()) == []
    (task,) = dev.send(RENAME)
    assert (task.first, task.data, task.fallback) == (task.host, "", None)


# Verdicts on the data of the proof


def test_a_race_that_the_new_code_does_not_show_is_fixed_and_not_tried_again(proven):
    assert proven.confirm() == ["fixed"]
    assert proven.reason == "the same requests no longer race"
    assert proven.send(version=3) == []


def test_a_race_that_the_new_code_shows_again_stays_open(proven):
    assert proven.confirm(race()) == [WRONG_ROWS]
    assert proven.records[0].version == 2
    assert proven.send(RENAME) == []
    assert proven.confirm(version=3) == ["fixed"]


def test_a_race_that_shows_only_as_an_echo_is_not_fixed(proven):
    assert proven.confirm(race(), race(LASTING_DAMAGE, "worse")) == [LASTING_DAMAGE]


def test_another_pair_without_a_race_fixes_nothing(proven):
    assert proven.prove(version=2) == []


def test_a_race_of_another_rank_or_another_write_replaces_it(proven):
    assert proven.confirm(race(DEADLOCK)) == ["replaced", DEADLOCK]
    assert proven.confirm(race(key="moved"), version=3) == [WRONG_ROWS, "replaced"]


def test_a_fix_says_that_its_pair_has_another_race(dev):
    other = race(key="other", read_line=2)
    dev.prove(race(), other)
    assert dev.confirm(other) == [WRONG_ROWS, "fixed"]
    assert "still have another" in dev.reason


def test_a_harmless_race_of_another_write_does_not_spoil_a_fix(proven):
    assert proven.confirm(race(HARMLESS, "other")) == [HARMLESS, "fixed"]
    assert proven.reason == "the same requests no longer race"


def test_a_race_that_has_become_harmless_is_fixed(proven):
    assert proven.confirm(race(HARMLESS)) == ["fixed", HARMLESS]
    assert "the rows are right now" in proven.reason
    assert proven.confirm(race(HARMLESS), version=3) == [HARMLESS]


def test_a_harmless_race_of_other_requests_fixes_nothing(proven):
    assert proven.prove(race(HARMLESS), version=2) == []


@pytest.mark.parametrize("proofs", [[], [race(HARMLESS)]])
@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"changes": []}, f"{PAY} no longer changes member.fee;"),
        ({"second": [update(fee="1")]}, f"{RENAME} no longer changes member.name;"),
        ({"changes": [], "error": NotReplayedError("it is slow")}, "it is slow"),
    ],
)
def test_a_lost_write_or_an_error_is_no_fix(proven, proofs, fields, reason):
    assert proven.confirm(*proofs, **fields) == ["unconfirmed"]
    assert reason in proven.reason
    assert proven.confirm(version=3) == ["fixed"]


def test_a_fix_may_change_more_columns_and_drop_sessions_and_times_of_use(dev):
    session = update(table="django_session", name="new")
    dev.prove(race(), changes=[update(fee="35", last_seen=LATER), session])
    assert dev.confirm(changes=[update(fee="35", plan="gold")]) == ["fixed"]


def test_on_the_data_of_the_proof_a_fix_may_do_without_the_check(dev):
    dev.prove(race(), has_guard=True)
    assert dev.confirm(has_guard=False) == ["fixed"]


def test_after_a_lost_write_only_another_edit_starts_a_try(proven):
    proven.confirm(changes=[])
    assert proven.send(PAY) == proven.send(RENAME) == []


def test_after_an_error_the_next_request_starts_a_try(proven):
    proven.confirm(error=NotReplayedError("it is slow"))
    assert proven.confirm() == ["fixed"]


def test_of_two_tries_with_one_version_the_first_decides(proven):
    (first,), (second,) = proven.send(PAY), proven.send(RENAME)
    assert proven.finish(first) == ["fixed"]
    assert proven.finish(second, error=NotReplayedError("its data are gone")) == []


def test_a_try_does_not_fix_a_race_that_was_proven_again_meanwhile(proven):
    (task,) = proven.send()
    proven.prove(race(), version=2)
    assert proven.finish(task) == []


def test_a_fixed_race_comes_back_only_with_code_that_is_as_new(proven):
    proven.confirm(version=3)
    assert proven.prove(race(), version=2) == []
    assert proven.prove(race(DEADLOCK), version=3) == [DEADLOCK]


def test_an_unconfirmed_race_still_takes_a_proof_from_the_code_in_between(proven):
    proven.confirm(version=3, changes=[])
    assert proven.prove(race(), version=2) == [WRONG_ROWS]


# Verdicts after a migration


def confirm_on_current_data(dev, **fields):
    (task,) = dev.send()
    assert dev.finish(task, changes=[], second=[], does_apply=False) == []
    return dev.finish(task.fallback, **fields)


def test_outdated_data_confirm_nothing_without_a_request_that_writes(proven):
    (task,) = proven.send(writes=())
    assert proven.finish(task, changes=[], does_apply=False) == ["unconfirmed"]
    assert "could not race on these data" in proven.reason


@pytest.mark.parametrize(
    ("fields", "verdict"),
    [
        ({}, "fixed"),
        ({"changes": [update(2, fee="1")], "second": [update(2, name="new")]}, "fixed"),
        ({"changes": [update(plan="gold")]}, "fixed"),  # a lost write is not noticed here
        ({"second": [update(2, name="new")]}, "unconfirmed"),
        ({"second": [update(2, name="new")], "has_guard": True}, "unconfirmed"),
        ({"second": [update(fee="35", name="new")]}, "unconfirmed"),  # only one can lose a change
        ({"changes": [update(fee="35", name="new")]}, "unconfirmed"),
        ({"changes": [delete()]}, "unconfirmed"),
        ({"does_apply": False}, "unconfirmed"),
    ],
)
def test_current_data_count_if_the_requests_meet_in_a_row_as_before(proven, fields, verdict):
    assert confirm_on_current_data(proven, **fields) == [verdict]


@pytest.mark.parametrize(
    ("routes", "had_guard", "now", "verdict"),
    [
        ([PAY], False, {}, "fixed"),
        ([PAY], True, {}, "unconfirmed"),
        ([PAY], True, {"has_guard": True}, "fixed"),
        ([PAY], False, {"changes": [insert(table="log")], "second": []}, "unconfirmed"),
        ([PAY, RENAME], False, {}, "unconfirmed"),
        ([PAY, RENAME], False, {"has_guard": True}, "fixed"),
    ],
)
def test_inserts_meet_in_a_double_click_or_at_a_check(dev, routes, had_guard, now, verdict):
    inserts = {"changes": [insert()], "second": [insert()]}
    dev.prove(race(), routes=routes, has_guard=had_guard, **inserts)
    assert confirm_on_current_data(dev, **inserts | now) == [verdict]


@pytest.mark.parametrize(("changes", "verdict"), [([insert()], "fixed"), ([], "unconfirmed")])
def test_a_race_about_a_table_that_was_only_read_needs_some_change(dev, changes, verdict):
    dev.prove(race(table="room"), routes=[PAY])
    assert confirm_on_current_data(dev, changes=changes, second=[]) == [verdict]


def test_after_a_migration_either_route_can_confirm_a_pair(proven):
    assert confirm_on_current_data(proven, does_apply=False) == ["unconfirmed"]
    assert proven.finish(proven.send(RENAME)[0].fallback, changes=[NAME], second=[FEE]) == ["fixed"]


def test_a_pair_with_a_fallback_that_is_no_confirmation_is_reported(dev):
    host = Candidate(make_visit(PAY), 1)
    task = Task(Purpose.PAIR, host, host, host, fallback=Task(Purpose.PAIR, host, host, host))
    assert dev.finish(task, race()) == [WRONG_ROWS]


# The saved data


def test_data_are_kept_while_one_of_their_races_is_open(dev):
    other = race(key="other", read_line=2)
    dev.prove(race(), other)
    dev.prove(race())  # no news
    assert dev.count_files() == 1
    dev.confirm(other)
    assert dev.count_files() == 1
    dev.confirm(version=3)
    assert dev.count_files() == 0


@pytest.mark.parametrize(("n_bytes", "has_room"), [(10**9 - 1, True), (10**9, False)])
def test_at_most_a_gigabyte_is_saved(dev, n_bytes, has_room):
    with (dev.folder / "old.data").open("wb") as file:
        file.truncate(n_bytes)  # which takes no space
    assert bool(dev.follower.choose_file(Candidate(make_visit(PAY), 1))) is has_room
