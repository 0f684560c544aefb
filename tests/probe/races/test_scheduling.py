"""Whose turn it is in a run. The workers, the database and the time are simulated.

A program is a text of words, each of which is a step:

    x      any statement              +x  takes the lock x in the database, until `commit`
    ?x     polls for the key x        !x  deletes that key
    (x     a statement, sent while it holds the lock x in memory
    (xY    the same with two locks, of which it has taken y only for this statement
    ~x     a statement after which it sleeps until the file's lock x is free, and takes that
    slow   a statement that takes longer than anybody's patience
"""

import random

import pytest
from tests.support.race_worlds import make_answer, make_step

from spanproof.probe.races.model import DEADLOCK, Change, Leeway, Schedule, Start, name_other
from spanproof.probe.races.scheduling import Scheduler

CHANGES = (Change("order", (("id", "1"),), {"paid": "no"}, {"paid": "yes"}),)


class Worker:
    """It has what the scheduler needs of a `Handle`."""

    def __init__(self, name, program, machine):
        self.name = self.process = name
        self.words, self.machine, self.steps = program.split(), machine, machine.steps
        self.is_at_gate = self.has_begun = False
        self.next_step = self.answer = self.word = None
        self.order, self.is_kept, self.unasked, self.leeway = Start(), False, [], Leeway()
        self.visited, self.is_repeating, self.n_questions = set(), False, 0
        self.locks, self.running, self.sleeps, self.effects = set(), set(), [], []
        self.idle_seconds = self.n_ticks = 0
        self.just_taken = set()

    def wake(self):
        self.sleeps.clear()

    def may_wait_in_postgres(self):
        return not self.machine.is_sqlite

    def withdraw_leeway(self):
        self.leeway = Leeway()

    def read_notes(self):
        return False

    def release(self, leeway):
        assert self.is_at_gate
        self.leeway = leeway if self.next_step and self.machine.has_leeways else Leeway()
        if self.next_step:
            self.word = self.next_step.text
            self.running.add(len(self.steps))
            self.steps.append(self.next_step)
        self.is_at_gate, self.has_begun, self.next_step = False, True, None

    def work(self):
        """Go on if it can. Return whether it has sent a message."""
        if self.is_at_gate or self.answer or self.sleeps:
            return False
        if not self.has_begun:  # its process needs some time to start
            self.n_ticks += 1
            self.is_at_gate = self.n_ticks > self.machine.n_ticks_to_start
            return self.is_at_gate
        if self.word and not self._finish(self.word):
            return False
        self.running.clear()
        self.word, self.idle_seconds = None, 0
        if not self.words:
            self.answer, self.locks = make_answer(has_request=self.name == "B"), set()
            return True
        word = self.words.pop(0)
        held = word[1:] if word[0] == "(" else ""
        self.locks = set(map(ord, held.lower()))
        self.just_taken = {ord(letter.lower()) for letter in held if letter.isupper()}
        self.next_step, self.is_at_gate = make_step(worker=self.name, text=word), True
        self.is_repeating = word in self.visited
        self.visited.add(word)
        n_free, has_rival = self.leeway
        if n_free and not (has_rival and (self.is_repeating or self.locks)):
            self.unasked.append(self.next_step)
            self.release(Leeway(n_free - 1, has_rival))
        else:
            self.n_questions += 1
        return True

    def _finish(self, word):
        owners, kind, name = self.machine.owners, word[0], word[1:]
        if word == "slow":
            self.n_ticks += 1
            return self.n_ticks > 1000
        if word == "commit":
            self.machine.free(self)
        elif kind == "!":
            del owners[name]
        elif kind in "+?~" and owners.setdefault(name, self) is not self:
            if kind == "?":
                self.words.insert(0, word)
                return True
            if kind == "~":
                self.running.clear()
            elif self.machine.is_sqlite:
                self.sleeps.append(name)
            return False
        return True


class Machine:
    """It stands for the monitor and for the copies."""

    def __init__(self, *, is_sqlite=False, n_ticks_to_start=0, has_leeways=True):
        self.has_leeways = has_leeways
        self.is_sqlite, self.n_ticks_to_start = is_sqlite, n_ticks_to_start
        self.steps, self.owners, self.n_ticks, self.n_deadlocked_ticks = [], {}, 0, 0

    def play(self, first, second, schedule, serial=(), *, has_outdated=False):
        programs = {"A": first, "B": second}
        names = schedule.first, name_other(schedule.first)
        self.workers = [Worker(name, programs[name], self) for name in names]
        scheduler = Scheduler(self.workers, self, self, lambda _changes: has_outdated, [*serial])
        return scheduler.run(schedule)

    def serve(self, _active, _seconds):
        self.n_ticks += 1
        assert self.n_ticks < 5000, "the run hangs"
        if all(self.is_blocking(worker.name) for worker in self.workers):
            self.n_deadlocked_ticks += 1
            if self.n_deadlocked_ticks == 20:
                self._abort(self.workers[0])
        if self.n_ticks % 5 == 0:  # the server takes a while to notice that a process has ended
            for worker in self.workers:
                if worker.answer:
                    self.free(worker)
        return any([worker.work() for worker in self.workers])  # noqa: C419 - all of them work

    def _abort(self, victim):
        [number] = victim.running
        self.steps[number] = self.steps[number]._replace(error=DEADLOCK)
        victim.word, victim.words = "commit", []

    def free(self, worker):
        self.owners = {name: owner for name, owner in self.owners.items() if owner is not worker}

    def is_blocking(self, process):
        [worker] = [worker for worker in self.workers if worker.name == process]
        wants_lock = (worker.word or "").startswith("+")
        return wants_lock and self.owners.get(worker.word[1:], worker) is not worker

    def is_connected(self, process):
        return any(owner.name == process for owner in self.owners.values())

    def is_asleep(self, worker):
        return not worker.has_begun or bool(worker.word)

    def measure_seconds(self):
        return 0.0

    def read_changes(self):
        return CHANGES


def play(first, second, pause, **options):
    serial = [Machine(**options).play(first, second, Schedule(name)) for name in "AB"]
    return Machine(**options).play(first, second, Schedule("A", pause), serial)


def show(run):
    """A step that has waited at the gate gets a star, and one that was blocked gets two."""
    return " ".join(
        f"{step.worker}:{step.text}{'*' * (step.has_waited + step.was_blocked)}"
        for step in run.steps
    )


@pytest.mark.parametrize(
    ("pause", "order"),
    [
        (None, "A:r A:w B:r B:w"),
        (0, "B:r B:w A:r A:w"),
        (1, "A:r B:r B:w A:w"),
        (2, "A:r A:w B:r B:w"),
    ],
)
def test_the_second_runs_whole_during_the_pause_of_the_first(pause, order):
    assert show(play("r w", "r w", pause)) == order


def test_only_a_serial_run_has_the_outcome_of_the_first_alone():
    assert list(play("r", "r", None).alone.answers) == ["A"]
    assert play("r w", "r", 1).alone is None


@pytest.mark.parametrize("is_sqlite", [False, True])
def test_a_blocked_worker_goes_on_after_the_other_has_ended(is_sqlite):
    run = play("+x w commit r", "+x w commit", 1, is_sqlite=is_sqlite)
    assert show(run) == "A:+x B:+x** A:w A:commit A:r B:w B:commit"


def test_locks_on_different_rows_block_nobody():
    assert show(play("+x commit", "+y commit", 1)) == "A:+x B:+y B:commit A:commit"


def test_the_database_ends_a_deadlock():
    run = play("+x +y commit", "+y +x commit", 1)
    assert show(run) == "A:+x B:+y B:+x** A:+y** B:commit"
    assert [step.worker for step in run.steps if step.error == DEADLOCK] == ["A"]


def test_a_lock_in_memory_is_one_lock_for_both_processes():
    assert show(play("(m (m w", "r (m", 1)) == "A:(m B:r A:(m A:w B:(m*"
    assert show(play("r (m", "(m", 1)) == "A:r A:(m B:(m*"
    assert show(play("(m w", "(m", 1)) == "A:(m B:(m A:w"
    assert show(play("(m (m", "(n", 1)) == "A:(m B:(n A:(m"


def test_a_pause_comes_before_a_lock_that_is_taken_anew():
    assert show(play("(M (M", "(M (M", 1)) == "A:(M B:(M B:(M A:(M"
    assert show(play("(M (m", "(M (m", 1)) == "A:(M A:(m B:(M* B:(m"


@pytest.mark.parametrize(("both", "inner"), [("(MN", "(mN"), ("(NM", "(nM")])
def test_a_worker_that_waits_for_the_outer_lock_does_not_hold_the_inner_one(both, inner):
    program = f"{both} {inner}"
    assert show(play(program, program, 1)) == f"A:{both} A:{inner} B:{both}* B:{inner}"
    alone = f"({inner[2]}"
    assert show(play(program, f"{alone} {both}", 1)) == f"A:{both} B:{alone} A:{inner} B:{both}*"


def test_a_worker_that_polls_gives_way_after_one_try_too_many():
    assert show(play("?k w !k", "?k w !k", 1)) == "A:?k B:?k B:?k A:w A:!k B:?k* B:w B:!k"


def test_two_workers_that_poll_for_each_other_each_get_another_try():
    machine = Machine()
    serial = [Machine().play("?a ?b !a !b", "?b ?a !a !b", Schedule(name)) for name in "AB"]
    with pytest.raises(AssertionError, match="hangs"):  # the monitor's limits end such a run
        machine.play("?a ?b !a !b", "?b ?a !a !b", Schedule("A", 1), serial)
    assert [step.worker for step in machine.steps[-4:]] in (list("ABAB"), list("BABA"))


def test_a_step_that_a_serial_run_repeats_too_is_no_polling():
    assert show(play("r w", "r r r r", 1)) == "A:r B:r B:r B:r B:r A:w"


def test_a_long_sleep_counts_as_a_wait_but_a_slow_statement_does_not():
    assert show(play("~f w commit", "~f w", 1)) == "A:~f B:~f A:w A:commit B:w"
    assert show(play("r w", "slow w", 1)) == "A:r B:slow B:w A:w"


def test_during_a_pause_the_second_asks_only_where_it_might_have_to_give_way():
    def count_questions(program):
        serial = [Machine().play("r w", program, Schedule(name)) for name in "AB"]
        (machine := Machine()).play("r w", program, Schedule("A", 1), serial)
        return machine.workers[1].n_questions

    assert [*map(count_questions, ("a b c d", "a b a d", "a b (m d"))] == [1, 2, 2]


@pytest.mark.integration
@pytest.mark.parametrize("is_sqlite", [False, True])
def test_a_leeway_changes_no_run(is_sqlite):
    parts = "r", "s", "w", "(m", "(m (m", "+x w commit", "+y r +z commit", "?k w !k"
    chance = random.Random(1)
    for _ in range(200):
        first, second = (" ".join(chance.choices(parts, k=3)) for _ in "AB")
        pause = chance.randrange(len(first.split()))
        asking, free = (
            show(play(first, second, pause, is_sqlite=is_sqlite, has_leeways=has_leeways))
            for has_leeways in (False, True)
        )
        assert free == asking


def test_a_process_that_starts_slowly_keeps_its_turn():
    machine = Machine(n_ticks_to_start=1000)
    machine.workers = [Worker("A", "r w", machine), Worker("B", "r", machine)]
    machine.workers[0].is_at_gate = True
    run = Scheduler(machine.workers, machine, machine, bool, []).run(Schedule("A", 1))
    assert show(run) == "A:r B:r A:w"


def test_the_locks_of_an_ended_worker_are_gone_before_the_other_goes_on():
    machine = Machine()
    machine.play("+x", "r", Schedule("A"))
    assert not machine.owners


def test_the_second_learns_what_the_first_has_done_to_the_objects_of_the_test():
    def find_news(serial, *, has_outdated):
        machine = Machine()
        run = machine.play("w", "w", Schedule("A"), serial, has_outdated=has_outdated)
        assert run.has_outdated is has_outdated
        return machine.workers[1].order.changes, machine.workers[1].order.is_request

    serial = [Machine().play("w", "w", Schedule(name)) for name in "AB"]
    assert find_news(serial, has_outdated=False) == ((), False)
    assert find_news(serial, has_outdated=True) == (CHANGES, True)
    assert find_news([], has_outdated=True) == (CHANGES, False)


def test_a_third_function_runs_alone():
    machine = Machine()
    machine.workers = [Worker("C", "r w", machine)]
    assert Scheduler(machine.workers, machine, machine, bool, []).run_alone().status == 200
    assert len(machine.steps) == 2
