"""Each test takes the code out of the advice for its race, and runs that in the usual setups."""

# ruff: noqa: F401 - the advice uses these names

import os
import re
import sys
from contextlib import suppress

import django
import pytest
import sqlalchemy.dialects.sqlite
from common import IS_SQLITE, on_postgres, on_sqlite, race
from django.conf import settings
from sqlalchemy import Column, Index, Integer, String, create_engine, event, exc, select, text
from sqlalchemy.orm import Session, declarative_base

from spanproof.testing import assert_no_race

NAME = "django.db" if IS_SQLITE else os.environ["PGDATABASE"]
ENGINE = f"django.db.backends.{'sqlite3' if IS_SQLITE else 'postgresql'}"
settings.configure(DATABASES={"default": {"ENGINE": ENGINE, "NAME": NAME}})
django.setup()

from django.db import IntegrityError, connection, models, transaction
from django.db.models import Count, F, Q


def quote(pattern, advice):
    found = re.search(pattern, advice)
    assert found, advice
    return found[1]


class Team(models.Model):
    class Meta:
        app_label = "club"


class Player(models.Model):
    team = models.ForeignKey(Team, models.CASCADE, null=True)
    points = models.IntegerField(default=0)
    name = models.TextField(default="")

    class Meta:
        app_label = "club"


class Plan(models.Model):
    member = models.IntegerField()
    state = models.TextField()

    class Meta:
        app_label = "club"


class Visit(models.Model):
    page = models.IntegerField(null=True)
    day = models.IntegerField()

    class Meta:
        app_label = "club"


@pytest.fixture
def _tables():
    with connection.schema_editor() as editor:
        for model in (Team, Player, Plan, Visit):
            editor.create_model(model)
    Player.objects.create(pk=1)
    yield
    with connection.schema_editor() as editor:
        for model in (Visit, Plan, Player, Team):
            editor.delete_model(model)
    connection.settings_dict["OPTIONS"].clear()
    connection.close()


def score(players=Player.objects):
    player = players.get(pk=1)
    player.points += 1
    player.save(update_fields=["points"])


@pytest.mark.usefixtures("_tables")
class TestDjango:
    def test_a_counter(self):
        update = quote(r"let the database add: (.*?\+ amount\))", race(score, kind="lost update"))

        def add():
            row, amount = Player.objects.get(pk=1), 1
            eval(update, globals(), {"row": row, "amount": amount})
            row.save(update_fields=["name"])

        assert_no_race(add)
        add()
        assert Player.objects.get().points == 1

    @on_sqlite
    def test_a_lock_on_sqlite(self):
        advice, first = race(score, kind="lost update"), "None"
        if django.VERSION >= (5, 1):
            connection.settings_dict["OPTIONS"] |= eval(
                "{" + quote('set (".*?": ".*?")', advice) + "}"
            )
        else:
            first = quote("lock the database with (.*?) as its transaction's first query", advice)

        @transaction.atomic
        def score_locked():
            eval(first)
            score()

        assert_no_race(score_locked)

    @on_postgres
    def test_a_lock_with_an_outer_join(self):
        players = Player.objects.select_related("team")
        advice = race(lambda: score(players), kind="lost update")
        locked = eval("players." + quote(r"at the stale read, using (\S+),", advice))
        assert_no_race(transaction.atomic(lambda: score(locked)))

    @on_postgres
    def test_a_lock_for_a_read_that_groups(self):
        players = Player.objects.annotate(n=Count("team"))
        advice = race(lambda: score(players), kind="lost update")
        locked = eval("Player.objects." + quote(r"in a query of its own, using (\S+),", advice))
        assert_no_race(transaction.atomic(lambda: locked.get(pk=1) and score(players)))

    def test_a_query_wrapper_is_no_place(self):
        def pass_on(execute, *arguments):
            return execute(*arguments)

        def score_wrapped():
            with connection.execute_wrapper(pass_on):
                score()

        text = race(score_wrapped, kind="lost update")
        assert "player = players.get(pk=1)" in text
        assert "execute(" not in text

    @on_postgres
    @pytest.mark.parametrize("locked", [Team, Player])
    def test_a_read_from_before_the_lock(self, locked):
        def win_once(again="id(player)"):
            player = Player.objects.get(pk=1)
            with transaction.atomic():
                locked.objects.select_for_update().get(pk=1)
                eval(again)
                if player.points:
                    return False
                Plan.objects.filter(state="free").exists()
                Plan.objects.create(member=1, state="won")
                Player.objects.filter(pk=1).update(points=F("points") + 1)
            return True

        Team.objects.create(pk=1)
        advice = race(win_once, kind="check, then update")
        assert re.search(r"club_player \(stale, from before the lock\).*player = Player", advice)
        assert "help: read club_player again after the lock" in advice
        assert "using select_for_update" not in advice
        assert_no_race(lambda: win_once("player." + quote(r"as with (\S+),", advice)))

    @on_postgres
    def test_a_lock_that_ends_before_the_write(self):
        def score_later():
            with transaction.atomic():
                player = Player.objects.select_for_update().get(pk=1)
            Player.objects.filter(pk=1).update(name=player.name + "x")

        assert "help: keep the lock that score_later()" in race(score_later, kind="lost update")
        assert_no_race(transaction.atomic(score_later))

    def test_a_check_with_a_constant(self):
        def subscribe(member):
            if not Plan.objects.filter(member=member, state="active").exists():
                with suppress(IntegrityError), transaction.atomic():
                    Plan.objects.create(member=member, state="active")

        Plan.objects.bulk_create([Plan(member=1, state="ended"), Plan(member=1, state="ended")])
        advice = race(lambda: subscribe(1), kind="check, then insert")
        fields = quote(r"constraint on club_plan \((.*?)\)", advice).split(", ")
        condition = eval(quote(r"condition=(Q\(.*?\))", advice))
        with connection.schema_editor() as editor:
            editor.add_constraint(
                Plan, models.UniqueConstraint(fields=fields, condition=condition, name="one")
            )
        assert_no_race(lambda: subscribe(1))

    def test_rows_that_a_constraint_would_forbid(self):
        def join(member):
            Plan.objects.get_or_create(member=member)

        assert "unique constraint on club_plan (member)" in race(
            lambda: join(1), kind="check, then insert"
        )
        Plan.objects.bulk_create([Plan(member=2), Plan(member=2)])
        assert "constraint" not in race(lambda: join(1), kind="check, then insert")

    @pytest.mark.parametrize("has_plain", [False, True])
    def test_a_key_with_null(self, has_plain):
        def count(day=1):
            for page in (7, None):
                row, _ = Visit.objects.get_or_create(page=page, day=day)
                Visit.objects.filter(pk=row.pk).update(day=day)

        def migrate(name, **options):
            with connection.schema_editor() as editor:
                editor.add_constraint(Visit, models.UniqueConstraint(name=name, **options))

        if has_plain:
            connection.cursor().execute("CREATE UNIQUE INDEX plain ON club_visit (page, day)")
        advice = race(count, kind="check, then insert")
        named = re.findall(r"on club_visit \((.*?)\)(?:, with (\w+=(?:False|Q\(.*?\))))?", advice)
        has_equal_nulls = not IS_SQLITE and django.VERSION >= (5, 0)
        assert ("nulls_distinct=False" in advice) == has_equal_nulls
        assert len(named) == (1 if has_plain or has_equal_nulls else 2)
        for n, (fields, option) in enumerate(named):
            migrate(f"one_{n}", fields=fields.split(", "), **eval(f"dict({option})"))
        assert_no_race(count)

    @pytest.mark.parametrize("is_bonus_first", [False, True])
    def test_a_constraint_that_comes_too_late(self, is_bonus_first):
        def join():
            if not Plan.objects.filter(member=1).exists():
                if is_bonus_first:
                    Player.objects.filter(pk=1).update(points=F("points") + 1)
                Plan.objects.create(member=1)

        assert ("constraint" in race(join, kind="check, then insert")) != is_bonus_first

    def test_a_constraint_whose_error_is_ignored(self):
        def join():
            if not Plan.objects.filter(member=1).exists():
                with suppress(IntegrityError), transaction.atomic():
                    Plan.objects.create(member=1)
                Player.objects.filter(pk=1).update(points=F("points") + 1)

        assert "constraint" not in race(join, kind="check, then insert")


Base = declarative_base()


class Seat(Base):
    __tablename__ = "seat"
    id = Column(Integer, primary_key=True)
    guest = Column(Integer, default=0)
    state = Column(String)


def open_engine(setup):
    """The last two are those that SQLAlchemy's page on SQLite recommends."""
    if not IS_SQLITE:
        driver = "psycopg2" if sqlalchemy.__version__.startswith("1.") else "psycopg"
        return create_engine(f"postgresql+{driver}://")
    if setup == "autocommit" and sys.version_info < (3, 12):
        pytest.skip("sqlite3 has it since Python 3.12")
    arguments = {"autocommit": {"autocommit": False}, "listener": {"isolation_level": None}}
    engine = create_engine("sqlite:///seats.db", connect_args=arguments.get(setup, {}))
    engine.beginning = "BEGIN"
    if setup == "listener":
        event.listen(engine, "begin", lambda own: own.exec_driver_sql(engine.beginning))
    return engine


@pytest.fixture(params=["defaults", "listener", "autocommit"] if IS_SQLITE else ["defaults"])
def engine(request):
    Base.metadata.create_all(engine := open_engine(request.param))
    with engine.begin() as link:
        link.execute(Seat.__table__.insert().values(guest=0, state="ended"))
        link.execute(Seat.__table__.insert().values(guest=0, state="ended"))
    engine.has_defaults = request.param == "defaults"
    yield engine
    Base.metadata.drop_all(engine)
    engine.dispose()


def test_a_lock_in_sqlalchemy(engine):
    def move(first="None", lock=""):
        with Session(engine) as session:
            eval(first, globals(), {"session": session})
            query = eval(f"select(Seat).where(Seat.id == 1){lock}")
            session.execute(query).scalar_one().guest += 1
            session.commit()

    advice = race(move, kind="lost update" if engine.has_defaults else "unhandled conflict")
    if not IS_SQLITE:
        assert_no_race(lambda: move(lock="." + quote(r"using (\S+),", advice)))
    elif "listener" in advice:
        engine.beginning = quote('send "(.*?)" where your code sends "BEGIN"', advice)
        assert_no_race(move)
    else:
        assert_no_race(lambda: move(quote(r"(session\.execute\(text.*?\)\))", advice)))


@on_postgres
def test_a_read_from_before_the_lock_in_sqlalchemy(engine):
    def mark(again="id(row)"):
        with Session(engine) as session:
            row = session.get(Seat, 1)
            session.execute(text("SELECT pg_advisory_xact_lock(1)"))
            eval(again)
            row.state += "x"
            session.commit()

    advice = race(mark, kind="lost update")
    assert "with_for_update" not in advice
    assert_no_race(lambda: mark(quote(r"again after the lock .*? as with (\S+),", advice)))


@pytest.mark.parametrize("state", ["taken", None])
def test_a_partial_index_in_sqlalchemy(engine, state):
    def book(guest, add, end=Session.commit):
        with Session(engine) as session:
            is_in_state = Seat.state == "taken" if state else Seat.state.is_(None)
            if not session.query(Seat).filter(Seat.guest == guest, is_in_state).first():
                add(session, guest=guest, state=state)
            end(session)

    def add_plainly(session, **values):
        session.add(Seat(**values))

    def add_as_advised(session, **values):
        if IS_SQLITE:
            insert = quote(r"add the row with (\S+),", advice).replace("…", "**values")
            session.execute(eval(insert, globals(), {"values": values}))
        else:
            assert "session.begin_nested()" in advice
            with suppress(exc.IntegrityError), session.begin_nested():
                add_plainly(session, **values)

    if not engine.has_defaults:
        pytest.skip("SQLite refuses the second write, which is the race of the other test")
    advice = race(lambda: book(0, add_plainly), kind="check, then insert")
    columns = quote(r"index on seat \((.*?)\)", advice)
    where = eval("dict(%s)" % quote(r'(\w+_where=text\(".*?"\))', advice))  # noqa: UP031
    Index("one", Seat.__table__.c[columns], unique=True, **where).create(engine)
    try:
        assert_no_race(lambda: book(0, add_as_advised))
        book(0, add_as_advised, Session.rollback)
        with Session(engine) as session:
            assert session.query(Seat).count() == 2
    finally:
        Seat.__table__.indexes.clear()
