import asyncio

import catalog
import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import Session


@pytest.fixture
def session():
    engine = create_engine("sqlite://")
    catalog.Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add_all(catalog.Shelf(items=[catalog.Item()]) for _ in range(2))
        session.commit()
        session.expunge_all()
        yield session
    engine.dispose()


def test_lazy_collections(session):
    assert catalog.count_items(session) == [1, 1]


def test_lazy_keys(session):
    assert catalog.list_shelves(session) == [1, 2]


def test_objects_in_the_session(session):
    shelves = session.query(catalog.Shelf).all()
    assert len(catalog.count_items(session)) == len(shelves)


def test_expired_objects_in_the_session(session):
    shelves = session.query(catalog.Shelf).all()
    session.commit()
    assert len(catalog.list_shelves(session)) == len(shelves)


def test_own_task(session):
    async def count():
        return catalog.count_items(session)

    assert asyncio.run(count()) == [1, 1]


def test_eager(session):
    assert catalog.count_eagerly(session) == [1, 1]


@pytest.mark.parametrize("read", [catalog.count_again, catalog.find_again])
def test_one_object_twice(read, session):
    assert read(session) == [1, 1]


def test_counting_own_queries(session, spanproof):
    assert all(shelf.items for shelf in session.query(catalog.Shelf))
    assert len(spanproof.queries) == 3


def test_own_loop(session):
    assert all(shelf.items for shelf in session.query(catalog.Shelf))
