"""Each bug of the gym is raced, and then the fix that its message gives."""

import os
import random
import socket
import threading
import time
import uuid
from contextlib import suppress
from datetime import timedelta
from multiprocessing.pool import ThreadPool
from unittest import mock

from common import IS_SQLITE, on_postgres, on_sqlite, race, refusal
from django.core.cache import cache
from django.core.files.base import ContentFile
from django.core.files.storage import default_storage
from django.db import IntegrityError, transaction
from django.db.models import F
from django.forms import modelform_factory
from django.http import HttpResponse
from django.test import SimpleTestCase, TestCase
from gym import Badge, Course, Locker, Member, greet_by_mail, locking, visit, visit_safely, welcome

from spanproof.testing import assert_no_race


def charge_card(): ...


class Case(TestCase):
    @classmethod
    def setUpTestData(cls):
        Member.objects.bulk_create([Member(pk=1), Member(pk=2)])

    def tearDown(self):
        assert [*Member.objects.values_list("visits", "is_welcomed")] == [(3, False)] * 2
        assert not Locker.objects.exists()


class Kinds(Case):
    def test_lost_update(self):
        message = race(lambda: self.client.post("/in"), kind="lost update")
        line = visit.__code__.co_firstlineno
        assert f"A SELECT gym_member (stale) gym.py:{line + 1} member = members" in message
        assert f"A UPDATE gym_member gym.py:{line + 3} member.save" in message
        assert "gym_member.visits (id 1) 3 5 5 4" in message
        assert 'F("visits")' in message
        assert "transaction.atomic() alone does not cure" in message
        assert_no_race(visit_safely)

    @on_postgres
    def test_atomic_needs_a_lock(self):
        race(transaction.atomic(visit), kind="lost update")
        assert_no_race(transaction.atomic(lambda: visit(Member.objects.select_for_update())))

    @on_sqlite
    def test_for_update_does_nothing(self):
        locked = transaction.atomic(lambda: visit(Member.objects.select_for_update()))
        message = race(locked, kind="unhandled conflict")
        assert "does nothing on SQLite" in message
        assert '"transaction_mode": "IMMEDIATE"' in message
        with locking():
            assert_no_race(locked)

    def test_full_row_save(self):
        def rename(**options):
            member = Member.objects.get(pk=1)
            member.name = "second"
            member.save(**options)

        def reset():
            Member.objects.filter(pk=1).update(password="new " + "secret")

        message = race(reset, rename, kind="full-row save")
        assert 'B changes: save(update_fields=["name"])' in message
        assert "REDACTED (value 2) REDACTED (value 1)" in message
        assert "old secret" not in message
        assert_no_race(reset, lambda: rename(update_fields=["name"]))

    def test_a_form_gets_a_lock_at_the_read_that_it_saves(self):
        def edit(members=Member.objects):
            member = members.get(pk=1)
            Member.objects.get(pk=1)  # as if to compare with the old values
            form = modelform_factory(Member, fields=["name", "visits"])
            form({"name": "second", "visits": 3}, instance=member).save()

        def reset():
            Member.objects.filter(pk=1).update(password="new")

        message = race(edit, reset, kind="full-row save")
        assert f"(stale) with_django.py:{edit.__code__.co_firstlineno + 1} " in message
        assert "update_fields=" not in message
        assert ("IMMEDIATE" if IS_SQLITE else "select_for_update()") in message
        with locking():
            locked = transaction.atomic(lambda: edit(Member.objects.select_for_update()))
            assert_no_race(locked, reset)

    def test_a_loop_over_a_model_whose_save_drops_its_arguments(self):
        def save(member, **_options):
            super(Member, member).save()

        def rename(members=Member.objects):
            for pk in (1, 2):
                member = members.get(pk=pk)
                member.name = "second"
                member.save()

        with mock.patch.object(Member, "save", save):
            message = race(rename, visit_safely, kind="full-row save")
            assert message.index("(stale)") < message.index("B UPDATE")
            assert "around rename() in with_django.py" in message
            assert "does not pass it on" in message
            with locking():
                assert_no_race(
                    transaction.atomic(lambda: rename(Member.objects.select_for_update())),
                    lambda: Member.objects.filter(pk=1).update(visits=4),
                )

    @on_postgres
    def test_the_lock_for_a_loop_cannot_deadlock(self):
        def visit_all(pks):
            for pk in pks:
                member = Member.objects.get(pk=pk)
                member.visits += 1
                member.save()

        @transaction.atomic
        def visit_locked(pks):
            list(Member.objects.filter(pk__in=pks).order_by("pk").select_for_update())
            visit_all(pks)

        assert "before the loop, lock all" in race(lambda: visit_all([1, 2]), kind="lost update")
        assert_no_race(lambda: visit_locked([1, 2]), lambda: visit_locked([2, 1]))

    def test_a_statement_that_waits_is_shown_where_it_goes_on(self):
        @transaction.atomic
        def pay():
            Member.objects.filter(pk=1).update(visits=F("visits") + 1)
            Locker.objects.create(member_id=2)

        message = race(pay, visit, kind="lost update")
        assert "A COMMIT B UPDATE gym_member (after waiting for A)" in message

    def test_a_check_that_ignores_case(self):
        def add(model, note, **rest):
            if not model.objects.filter(note__iexact=note).exists():
                with suppress(IntegrityError), transaction.atomic():
                    model.objects.create(note=note, **rest)

        message = race(lambda: add(Locker, "Yoga", member_id=1), kind="check, then insert")
        assert '(Lower("note"))' in message
        assert_no_race(lambda: add(Course, "Yoga"), lambda: add(Course, "yoga"))

    def test_check_then_update(self):
        message = race(lambda: welcome(greet_by_mail), kind="check, then update")
        assert "mail 1 1 2" in message
        waiting = Member.objects.filter(pk=1, is_welcomed=False)
        assert_no_race(lambda: waiting.update(is_welcomed=True) and greet_by_mail())

    def test_check_then_insert(self):
        message = race(lambda: Locker.objects.get_or_create(member_id=1), kind="check, then insert")
        assert "a unique constraint on gym_locker (member_id)" in message
        assert_no_race(lambda: Badge.objects.get_or_create(member_id=1))

    def test_a_caught_duplicate(self):
        def award(*, checks_again):
            if Badge.objects.filter(member_id=1).exists():
                return False
            return Badge.objects.get_or_create(member_id=1)[1] or not checks_again

        message = race(lambda: award(checks_again=False), kind="check, then insert")
        assert "goes on as if it had added it" in message
        assert "stop and answer as the check does" in message
        assert_no_race(lambda: award(checks_again=True))

    def test_write_skew(self):
        def rent():
            if Locker.objects.filter(member_id=1).count() < 1:
                Locker.objects.create(member_id=1)

        race(rent, kind="write skew")
        with locking():
            assert_no_race(
                transaction.atomic(lambda: Member.objects.select_for_update().get(pk=1) and rent())
            )

    def test_stale_read(self):
        def read(members=Member.objects):
            if members.filter(pk=2).exists():
                Member.objects.get(pk=2)

        def leave():
            Member.objects.filter(pk=2).delete()

        assert "A raises DoesNotExist: Member matching" in race(read, leave, kind="stale read")
        with locking():
            assert_no_race(
                transaction.atomic(lambda: read(Member.objects.select_for_update())), leave
            )

    def test_interleaved_writes(self):
        def rename(name):
            return lambda: [Member.objects.filter(pk=pk).update(name=name) for pk in (1, 2)]

        assert "into one transaction" in race(rename("a"), rename("b"), kind="interleaved writes")
        assert_no_race(transaction.atomic(rename("a")), transaction.atomic(rename("b")))

    @on_postgres
    def test_deadlock(self):
        def bring(*members):
            return transaction.atomic(lambda: [*map(visit_safely, members)])

        message = race(bring(1, 2), bring(2, 1), kind="deadlock")
        assert "waits for A" in message
        assert "waits for B" in message
        assert_no_race(bring(1, 2))

    def test_only_some_exceptions_are_refusals(self):
        def visit_unless_changed(error):
            visits = Member.objects.get(pk=1).visits
            if not Member.objects.filter(pk=1, visits=visits).update(visits=visits + 1):
                raise error

        assert_no_race(lambda: visit_unless_changed(type("ConflictError", (Exception,), {})))
        race(lambda: visit_unless_changed(RuntimeError), kind="unhandled conflict")

    def test_a_refusal_that_is_usual_excuses_nothing(self):
        race(lambda: visit() or HttpResponse(status=401), kind="lost update")

    @on_postgres
    def test_partial_write(self):
        def rent():
            visits = Member.objects.get(pk=1).visits
            Locker.objects.create(member_id=2)
            if not Member.objects.filter(pk=1, visits=visits).update(visits=visits + 1):
                raise ValueError

        race(rent, kind="partial write")
        assert_no_race(transaction.atomic(rent))

    def test_skipped_work(self):
        def visit_if_free(answer):
            if not cache.add("busy", 1):
                return answer
            visit()
            return cache.delete("busy")

        race(lambda: visit_if_free(True), kind="skipped work")
        assert_no_race(lambda: visit_if_free(False))

    def test_guard_in_the_cache(self):
        race(lambda: cache.get("in") or cache.set("in", 1) or visit_safely(), kind="stale read")
        assert_no_race(lambda: visit() if cache.add("in", 1) else None)


class Masks(Case):
    def test_keys_clocks_and_random_values_are_no_race(self):
        def rent():
            locker = Locker.objects.create(member_id=1, note=uuid.uuid4())
            Member.objects.filter(pk=1).update(
                name=f"in locker {locker.pk}", password=int(time.time())
            )
            Locker.objects.create(member_id=2, note=f"beside {locker.pk} {random.random()}")

        assert_no_race(rent)

    def test_a_computed_date_is_compared(self):
        def extend():
            member = Member.objects.get(pk=1)
            member.paid_until += timedelta(minutes=1)
            member.save()

        assert "2040-01-01 00:02" in race(extend, kind="lost update")

    def test_an_entry_with_a_random_id_is_missed(self):
        def record():
            member = Member.objects.get(pk=1)
            member.history.append({"id": uuid.uuid4().hex})
            member.save()

        race(record, kind="lost update")


class Surroundings(Case):
    async def test_asynchronous_view(self):
        assert "await Member.objects.aget" in race(
            lambda: self.async_client.post("/later"), kind="lost update"
        )

    def test_an_object_that_the_test_has_loaded(self):
        member = Member.objects.get(pk=1)

        def add(old):
            member.visits = old + 1
            member.save()

        assert "A has the test's object of gym_member" in race(
            lambda: add(member.visits), kind="lost update"
        )
        assert_no_race(lambda: add(F("visits")))
        assert_no_race(lambda: self.client.post("/set", {"visits": member.visits + 1}))

    def test_after_a_test_without_databases(self):
        SimpleTestCase.setUpClass()
        SimpleTestCase.doClassCleanups()
        assert_no_race(visit_safely)

    def test_tasks_and_mocks_are_counted(self):
        from celery import Celery

        task = Celery(broker="memory://").task(name="greet")(greet_by_mail)
        with mock.patch(f"{__name__}.charge_card", mock.Mock()) as charge:
            message = race(
                lambda: welcome(lambda: (transaction.on_commit(task.delay), charge_card())),
                kind="check, then update",
            )
        assert "call of charge_card 1 1 2 task greet 1 1 2" in message, message
        assert not charge.called

    def test_mail_from_a_thread_by_smtp(self):
        with self.settings(
            EMAIL_BACKEND="django.core.mail.backends.smtp.EmailBackend", EMAIL_PORT=1
        ):
            assert "mail 1 1 2" in race(
                lambda: welcome(threading.Thread(target=greet_by_mail, daemon=True).start),
                kind="check, then update",
            )

    def test_mail_from_a_pool_of_threads(self):
        def greet():
            with ThreadPool(1) as pool:
                pool.apply(greet_by_mail)

        assert "mail 1 1 2" in race(lambda: welcome(greet), kind="check, then update")

    def test_a_count_in_the_cache_is_compared_but_a_key_that_is_only_set_is_no_work(self):
        lost = race(lambda: cache.set("tries:1", cache.get("tries:1", 0) + 1), kind="lost update")
        assert "on a copy of the cache" in lost
        assert "the cache's key tries:? not set 2 2 1" in lost
        assert_no_race(lambda: (cache.add("tries:1", 0), cache.incr("tries:1")) and None)
        assert "without a query" in refusal(lambda: cache.set("tries:1", 1))

    def test_a_count_in_the_cache_is_compared_beside_a_row_but_a_copy_of_the_row_is_not(self):
        def count():
            visit_safely()
            cache.set("tries:1", cache.get("tries:1", 0) + 1)

        def count_safely():
            visit_safely()
            cache.add("tries:1", 0)
            cache.incr("tries:1")

        def copy():
            visit_safely()
            cache.set("visits:1", Member.objects.get(pk=1).visits)

        assert "the cache's key tries:? not set 2 2 1" in race(count, kind="lost update")
        assert_no_race(count_safely)
        assert_no_race(copy)

    def test_a_mock_for_a_look_up_stays_in_place(self):
        def check_host():
            assert socket.gethostbyname("hooks.test") == "192.0.2.1"

        with mock.patch("socket.gethostbyname", return_value="192.0.2.1"):
            race(
                lambda: welcome(lambda: (check_host(), greet_by_mail())), kind="check, then update"
            )

    def test_lock_in_memory(self):
        lock = threading.Lock()
        assert_no_race(lambda: lock.acquire() and (visit() or lock.release()))

    @on_postgres
    def test_lock_in_memory_that_ends_before_the_commit(self):
        lock = threading.Lock()

        @transaction.atomic
        def enter():
            with lock:
                Locker.objects.create(member_id=2)
                visit()

        race(enter, kind="lost update")

    def test_lock_that_is_polled(self):
        def visit_alone():
            while not cache.add("lock", 1):
                pass
            visit()
            cache.delete("lock")

        assert_no_race(visit_alone)

    def test_lock_on_a_file(self):
        from filelock import FileLock

        assert_no_race(lambda: FileLock("visits.lock")(visit)())

    def test_upload(self):
        def upload():
            name = default_storage.save("photos/a.txt", ContentFile(b"photo"))
            assert default_storage.open(name).read() == b"photo"
            Locker.objects.create(member_id=1, note=name)
            visit_safely()

        assert_no_race(upload)
        assert not default_storage.exists("photos")

    def test_nothing_was_tested(self):
        assert "A answers 404 even without a race" in refusal(lambda: self.client.post("/out"))
        assert "B returns None without a query" in refusal(visit, lambda: None)
        assert "but writes nothing" in refusal(visit, lambda: self.client.post("/form"))
        assert "neither function changes a row" in refusal(Member.objects.count)
        assert "ZeroDivisionError: division by zero" in refusal(lambda: visit() or 1 / 0)
        assert "the process of A ended (exit status 3)" in refusal(lambda: os._exit(3))

    def test_limits(self):
        with mock.patch("spanproof.probe.races.monitoring.RUN_SECONDS_MAX", 2):
            assert "did not end within 2 s" in refusal(lambda: threading.Event().wait())
        with mock.patch("spanproof.probe.races.searching.SCHEDULES_MAX", 1):
            assert "schedules were tried, without a race" in refusal(
                lambda: visit_safely() or visit_safely()
            )


class Repetitions(Case):
    @on_postgres
    def test_one_hundred_deadlocks(self):
        a, b = (
            transaction.atomic(lambda pks=pks: [*map(visit_safely, pks)])
            for pks in ((1, 2), (2, 1))
        )
        assert len({race(a, b, kind="deadlock") for _ in range(100)}) <= 2  # one for each victim

    def test_one_hundred(self):
        locked = transaction.atomic(lambda: visit(Member.objects.select_for_update()))
        # On SQLite, one waits for the other in this race; the twin does so on both databases.
        kind = "unhandled conflict" if IS_SQLITE else "lost update"
        assert len({race(transaction.atomic(visit), kind=kind) for _ in range(100)}) == 1
        with locking():
            for _ in range(100):
                assert_no_race(locked)
