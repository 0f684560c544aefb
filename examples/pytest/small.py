"""With few books, only `--spanproof-instrument` and spanproof.toml find the N+1 query."""

import pytest


@pytest.mark.parametrize("n_books", [1, 2, 3])
def test_few_books(client, n_books):
    assert len(client.get("/books").json()) == n_books
