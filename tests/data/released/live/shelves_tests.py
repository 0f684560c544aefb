import asyncio

import pytest
import shelves
from sqlalchemy import create_engine
from sqlalchemy.orm import Session


@pytest.fixture
def session():
    engine = create_engine("sqlite://")
    shelves.Base.metadata.create_all(engine)
    with Session(engine) as session:
        for _ in range(6):
            session.add(shelves.Book(author=shelves.Person(), editor=shelves.Person()))
        session.commit()
        session.expunge_all()
        yield session
    engine.dispose()


def call_1234(function, session):
    return function(session)


def test_one_relation(session):
    assert shelves.list_authors(session)


def test_two_relations(session):
    assert shelves.list_roles(session)


@pytest.mark.parametrize("name", ["list_editors", "find_each", "find_again"])
def test_helper(session, name):
    assert call_1234(getattr(shelves, name), session)


def test_two_rows(session):
    assert shelves.list_few(session)


def test_own_task(session):
    async def find():
        return shelves.find_later(session)

    assert asyncio.run(find())


def test_count(session):
    assert shelves.count(session)
