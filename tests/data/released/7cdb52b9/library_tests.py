from library import app, prepare


def test_books():
    prepare()
    assert app.test_client().get("/books", buffered=True).status_code == 200
