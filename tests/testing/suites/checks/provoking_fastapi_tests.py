import pytest
from catalog import Base, Item, Shelf
from catalog_api import app, engine
from fastapi.testclient import TestClient
from sqlalchemy.orm import Session


@pytest.fixture
def client():
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add_all(Shelf(items=[Item()]) for _ in range(2))
        session.commit()
    with TestClient(app, raise_server_exceptions=False) as client:
        yield client
    engine.dispose()


@pytest.mark.parametrize(
    ("path", "status"),
    [("/shelves/1", 200), ("/shelves/9", 404), ("/shelves/x", 422), ("/crash", 500)],
)
def test_status(client, path, status):
    assert client.get(path).status_code == status


def test_loop(client):
    assert client.get("/counts").json() == [1, 1]
