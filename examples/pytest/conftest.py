"""A client of the library, which has 20 books. The queries of a fixture are not checked."""

import pytest
from fastapi.testclient import TestClient
from library import Author, Base, Book, app, engine
from sqlalchemy.orm import Session


@pytest.fixture
def n_books() -> int:
    return 20


@pytest.fixture
def client(n_books: int) -> TestClient:
    Base.metadata.drop_all(engine)
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add_all(
            Book(title=f"Book {n}", author=Author(name=f"A{n}")) for n in range(n_books)
        )
        session.commit()
    return TestClient(app)
