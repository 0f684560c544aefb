"""Loops in SQLAlchemy, marked and printed as those of django_shelf.py.

If routes are named, it uses the database of the last run, so that the mappers are not configured.
"""

import asyncio
import json
import sys

from flask import Flask
from sqlalchemy import event, func, select
from sqlalchemy.engine import Engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import aliased, selectinload, subqueryload, undefer
from tables import Author, Book, Country, Generated, Jury, Review, Shelf, fill, session

app, names, sent = Flask(__name__), [], []
event.listen(Engine, "before_cursor_execute", lambda *call: sent.append(call[2]))


def route(view):
    names.append(view.__name__)
    app.add_url_rule(f"/{view.__name__}", view.__name__, lambda: json.dumps(view()))


def name_authors(books):
    return [book.author.name for book in books]


def page(statement):
    return session.execute(statement.order_by("id").limit(6)).scalars().all()


@route
def whole_path():
    return [book.author.country.name for book in page(select(Book))]  # fix: whole_path


@route
def legacy():
    return [len(author.books) for author in session.query(Author).all()]  # fix: legacy


@route
def query_property(word="b"):
    books = Book.query  # fix: query_property
    if word:
        books = books.filter(Book.name.contains(word))
    return name_authors(books.all())


@route
def below_joined():
    return name_authors(review.book for review in session.query(Review))  # fix: below_joined


@route
def below_selectin():
    books = session.query(Book).options(selectinload(Book.author))  # fix: below_selectin
    return [book.author.country.name for book in books]


@route
def below_subquery():
    shelf = session.query(Shelf).options(subqueryload(Shelf.books)).one()  # fix: below_subquery
    return [book.author.country.name for book in shelf.books]


@route
def by_key():
    return name_authors(session().get(Shelf, 1).books)  # fix: by_key


@route
def dynamic():
    shelf = session.query(Shelf).one()
    return name_authors(shelf.any_books.order_by("id"))  # fix: dynamic


@route
def two_models():
    rows = session.query(Shelf, Book).join(Shelf.books)  # fix: two_models
    return name_authors(book for _shelf, book in rows)


@route
def loaded_before():
    every = session.query(Book).all()
    return [len(every), *name_authors(session.query(Book).filter(Book.id > 1))]  # fix: loaded_before


@route
def awaited():
    async def run():
        engine = create_async_engine("sqlite+aiosqlite:///shelf.db")
        async with AsyncSession(engine) as own:
            books = await own.execute(select(Book).order_by(Book.id))  # fix: awaited
            found = await own.run_sync(lambda _session: name_authors(books.scalars()))
        await engine.dispose()
        return found

    return asyncio.run(run())


@route
def backref():
    return [len(author.books) for author in page(select(Author))]  # fix: backref


@route
def backref_with_options():
    countries = session.execute(select(Country)).scalars()  # fix: backref_with_options
    return [len(author.books) for country in countries for author in country.authors]


@route
def backref_below():
    return [len(book.reviews) for book in session().get(Shelf, 1).books]  # fix: backref_below


@route
def backref_of_property():
    return [len(author.books) for author in Author.query.all()]  # fix: backref_of_property


@route
def backref_awaited():
    async def run():
        engine = create_async_engine("sqlite+aiosqlite:///shelf.db")
        async with AsyncSession(engine) as own:
            authors = await own.execute(select(Author))  # fix: backref_awaited
            found = await own.run_sync(lambda _: [len(one.books) for one in authors.scalars()])
        await engine.dispose()
        return found

    return asyncio.run(run())


@route
def back_populates():
    return [len(jury.prizes) for jury in page(select(Jury))]  # fix: back_populates


# These get no diff.

AUTHORS = select(Author)  # fix: backref_at_import


def list_statements():
    return [select(Book)]  # fix: backref_prebuilt


[BOOKS] = list_statements()


@route
def backref_at_import():
    return [len(author.books) for author in session.execute(AUTHORS).scalars()]


@route
def backref_prebuilt():
    return [len(book.reviews) for book in session.execute(BOOKS).scalars()]


@route
def backref_of_alias():
    one = aliased(Author)
    return [len(a.books) for a in session.execute(select(one)).scalars()]  # fix: backref_of_alias


@route
def base_class():
    return name_authors(Book.load_all())  # fix: base_class


@route
def alias():
    return [book.author.name for book in session.query(aliased(Book))]  # fix: alias


@route
def generated():
    return name_authors(session.query(Generated))  # fix: generated


@route
def column():
    return [author.life for author in session.query(Author).all()]  # fix: column


@route
def expired():
    books = session.query(Book).all()  # fix: expired
    session.commit()
    return [book.name for book in books]


@route
def lookup():
    return [session().get(Book, n).name for n in range(1, 7)]  # fix: lookup


@route
def own_count():
    return [Book.query.filter_by(author_id=n).count() for n in range(1, 7)]  # fix: own_count


@route
def flush():
    [(session.add(Shelf(id=n)), session.flush()) for n in range(2, 9)]  # fix: flush
    return Shelf.query.count()


def visit(name):
    session.remove()
    sent.clear()
    body = app.test_client().get(f"/{name}").get_data(as_text=True)
    return len(sent), body


app.testing = True
if not sys.argv[1:]:
    fill()
json.dump({name: visit(name) for name in sys.argv[1:] or names}, sys.stdout)
