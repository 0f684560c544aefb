"""The first test proves the race, and the second passes on its fix."""

import pytest
from cards import Base, Card, Session, app
from sqlalchemy import create_engine

from spanproof.testing import assert_no_race


@pytest.fixture
def client():
    engine = create_engine("sqlite://")
    Base.metadata.create_all(engine)
    Session.configure(bind=engine)
    with Session.begin() as session:
        session.add(Card(id=1, euros=50))
    yield app.test_client()
    engine.dispose()


def test_double_click(client):
    assert_no_race(lambda: client.post("/cards/1/redeem"))


def test_double_click_after_the_fix(client):
    assert_no_race(lambda: client.post("/fixed/cards/1/redeem"))
