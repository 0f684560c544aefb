"""A bicycle hire in SQLAlchemy, with the fixtures that people write."""

import asyncio
import errno
import os
from contextlib import suppress

import pytest
from common import DRIVER, IS_SQLITE, on_postgres, on_sqlite, race, refusal
from sqlalchemy import ForeignKey, StaticPool, create_engine, event, func, select, text, update
from sqlalchemy.exc import IntegrityError, OperationalError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from spanproof.testing import assert_no_race

URL = "sqlite:///hire.db" if IS_SQLITE else f"postgresql+{DRIVER}://"
ASYNC_URLS = (
    ["sqlite+aiosqlite://", "sqlite+aiosqlite:///hire.db"]
    if IS_SQLITE
    else ["postgresql+asyncpg://", "postgresql+psycopg://"]
)


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Bicycle(Base):
    __tablename__ = "bicycle"
    rides: Mapped[int] = mapped_column(default=0)


class Ride(Base):
    __tablename__ = "ride"
    bicycle_id: Mapped[int] = mapped_column(ForeignKey("bicycle.id"))
    number: Mapped[int] = mapped_column(unique=True)


class Tariff(Base):
    __tablename__ = "tariff"
    cents: Mapped[int] = mapped_column(default=0)
    version: Mapped[int] = mapped_column()
    __mapper_args__ = {"version_id_col": version}


@pytest.fixture
def engine():
    engine = create_engine(URL)
    Base.metadata.create_all(engine)
    yield engine
    Base.metadata.drop_all(engine)
    engine.dispose()


@pytest.fixture
def session(engine):
    """One session for the test and the application, in a transaction that is never committed."""
    with engine.connect() as connection:
        connection.execute(Bicycle.__table__.insert().values(id=1))
        with Session(connection, join_transaction_mode="create_savepoint") as session:
            bicycle = session.get(Bicycle, 1)
            yield session
            session.rollback()
            assert bicycle.rides == 0


def ride(session, is_fixed=False):
    bicycle = session.get(Bicycle, 1)
    bicycle.rides = (Bicycle.rides if is_fixed else bicycle.rides) + 1
    session.commit()


def lock(session):
    if IS_SQLITE:
        session.execute(text("BEGIN IMMEDIATE"))
    session.scalar(select(Bicycle).with_for_update(of=Bicycle))


def test_lost_update(session):
    assert "rides = Bicycle.rides + " in race(lambda: ride(session), kind="lost update")
    assert_no_race(lambda: ride(session, is_fixed=True))
    assert_no_race(lambda: lock(session) or ride(session))


@on_postgres
def test_the_lock_for_a_loop_cannot_deadlock(session):
    session.add(Bicycle(id=2))
    session.commit()

    def ride_all(keys, is_fixed=True):
        if is_fixed:
            session.scalars(select(Bicycle).order_by(Bicycle.id).with_for_update(of=Bicycle)).all()
        for key in keys:
            session.get(Bicycle, key).rides += 1
            session.flush()
        session.commit()

    assert "before the loop" in race(lambda: ride_all([1, 2], False), kind="lost update")
    assert_no_race(lambda: ride_all([1, 2]), lambda: ride_all([2, 1]))


def test_next_number(session):
    def add():
        session.add(Ride(bicycle_id=1, number=(session.scalar(func.max(Ride.number)) or 0) + 1))
        session.commit()

    assert ("BEGIN IMMEDIATE" if IS_SQLITE else "with_for_update") in race(add, kind="write skew")
    assert_no_race(lambda: lock(session) or add())
    if not IS_SQLITE:
        assert_no_race(lambda: session.execute(func.pg_advisory_xact_lock(1)) and add())


def test_duplicate_key(session):
    def add(caught):
        if not session.scalar(select(Ride)):
            with suppress(caught), session.begin_nested():
                session.add(Ride(bicycle_id=1, number=1))
        ride(session, is_fixed=True)

    assert "begin_nested()" in race(lambda: add(()), kind="check, then insert")
    assert_no_race(lambda: add(IntegrityError))


def test_a_generated_key_in_another_column(session):
    def add():
        session.add(tariff := Tariff())
        session.commit()
        session.execute(update(Bicycle).values(rides=tariff.id))
        session.commit()

    assert_no_race(add)


def test_a_url_from_the_tests_object(session):
    from flask import Flask

    app, bicycle = Flask(__name__), session.get(Bicycle, 1)
    app.post("/<path:rest>")(lambda rest: lock(session) or ride(session) or rest)
    assert_no_race(lambda: app.test_client().post(f"/{bicycle.id}/{bicycle.rides}"))


def test_a_reader_sees_half_a_change(session):
    def start(save):
        session.add(Ride(bicycle_id=1, number=1))
        save()
        ride(session, is_fixed=True)

    def is_consistent():
        return session.scalar(
            select(Bicycle.rides == select(func.count(Ride.id)).scalar_subquery())
        )

    assert "one commit" in race(
        lambda: start(session.commit), is_consistent, kind="interleaved writes"
    )
    assert_no_race(lambda: start(session.flush), is_consistent)


def test_version_column(session):
    from flask import Flask
    from sqlalchemy.orm.exc import StaleDataError

    session.add(Tariff(id=1))
    session.commit()
    app = Flask(__name__)

    @app.post("/")
    def raise_price():
        session.get(Tariff, 1).cents += 10
        session.commit()
        return ""

    assert_no_race(raise_price)
    assert "answer 409" in race(lambda: app.test_client().post("/"), kind="unhandled conflict")
    app.errorhandler(StaleDataError)(lambda _: ("", 409))
    assert_no_race(lambda: app.test_client().post("/"))


def test_a_conflict_is_at_its_write_although_the_error_page_reads(session):
    from flask import Flask

    from spanproof.diagnosis.races.kinds import find_cause
    from spanproof.probe.races.replaying import replay

    session.add(Tariff(id=1))
    session.commit()
    app = Flask(__name__)
    app.errorhandler(500)(lambda _: (session.rollback() or str(session.get(Tariff, 2)), 500))

    @app.post("/")
    def raise_price():
        session.get(Tariff, 1).cents += 10
        session.commit()
        return ""

    def send():
        return app.test_client().post("/")

    assert find_cause(replay(send, send)).write.verb == "UPDATE"


@on_postgres
def test_isolation_level_of_the_database(engine, session):
    def retry():
        try:
            ride(session)
        except OperationalError:
            session.rollback()
            ride(session)

    setting = f"ALTER DATABASE {os.environ['PGDATABASE']} SET default_transaction_isolation ="
    with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as other:
        other.execute(text(f"{setting} serializable"))
        try:
            assert "serialization failure" in race(lambda: ride(session), kind="unhandled conflict")
            assert_no_race(retry)
        finally:
            other.execute(text(f"{setting} DEFAULT"))


def test_what_cannot_be_replayed(engine, session):
    assert "let each function commit" in refusal(
        lambda: session.execute(update(Bicycle).values(rides=9))
    )
    assert "a cursor of the driver" in refusal(lambda: engine.raw_connection().cursor())
    session.add(Bicycle(id=2))
    assert "not flushed" in refusal(lambda: ride(session))


@on_sqlite
@pytest.mark.parametrize("name", ["archive.sqlite3", "archive"])
def test_an_attached_database_is_named(engine, tmp_path, name):
    @event.listens_for(engine, "connect")
    def attach(connection, _record):
        connection.execute("ATTACH ? AS archive", [str(tmp_path / name)])

    assert "SQLite's ATTACH" in refusal(lambda: ride(Session(engine)))
    assert not (tmp_path / name).exists()


@on_sqlite
def test_damaged_database(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/damaged.db")
    Base.metadata.create_all(engine)
    with (tmp_path / "damaged.db").open("r+b") as file:
        file.seek(4096)
        file.write(b"\xff" * 99)
    assert "cannot be copied: database disk image" in refusal(lambda: ride(Session(engine)))


@on_sqlite
def test_a_full_disk_is_named(session, monkeypatch):
    def fill_database():
        session.execute(text("PRAGMA max_page_count = 1"))
        with suppress(OperationalError):
            session.execute(text("UPDATE bicycle SET rides = zeroblob(100000)"))

    def fill_file(*_arguments):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    assert " is full, so there is no room" in refusal(fill_database)
    assert " is full, so there is no room" in refusal(lambda: ride(session) or fill_file())
    monkeypatch.setattr("spanproof.probe.races.copies.sqlite.write_file", fill_file)
    assert "set TMPDIR" in refusal(lambda: ride(session))


def test_large_database(session):
    rows = "WITH RECURSIVE n (i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 100002)"
    session.execute(text(f"INSERT INTO bicycle (id, rides) {rows} SELECT i, 0 FROM n"))
    assert "more than 100,000 rows" in refusal(lambda: ride(session))
    session.execute(text("DELETE FROM bicycle WHERE id > 3000"))
    race(lambda: ride(session), kind="lost update")


@on_sqlite
def test_entered_client_with_a_database_in_memory():
    from fastapi import FastAPI
    from fastapi.testclient import TestClient

    engine = create_engine(
        "sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False}
    )
    Base.metadata.create_all(engine)
    session, app = Session(engine), FastAPI()
    session.add(Bicycle(id=1))
    app.post("/")(lambda: ride(session))
    with TestClient(app) as client:
        client.post("/")
        assert "bicycle.rides (id 1) 1 3 3 2" in race(lambda: client.post("/"), kind="lost update")
        assert client.post("/").status_code == 200


@pytest.mark.parametrize("url", ASYNC_URLS)
def test_inside_a_running_loop(engine, url):
    async def main():
        engine = create_async_engine(url)
        async with AsyncSession(engine) as session:
            await session.run_sync(lambda own: Base.metadata.create_all(own.connection()))
            session.add(bicycle := Bicycle(id=1))
            await session.flush()

            async def ride(number):
                if IS_SQLITE and is_locked:
                    await session.execute(text("BEGIN IMMEDIATE"))
                (await session.get(Bicycle, number, with_for_update=is_locked or None)).rides += 1
                await session.commit()

            is_locked = False
            assert "await session.commit()" in race(lambda: ride(bicycle.id), kind="lost update")
            is_locked = True
            assert_no_race(lambda: ride(bicycle.id))

            async def ride_the_tests_object():
                bicycle.rides += 1
                await session.commit()

            if DRIVER == "sqlite":
                race(ride_the_tests_object, kind="lost update")
            assert await session.scalar(select(Bicycle.rides)) == 0
        await engine.dispose()

    asyncio.run(main())
