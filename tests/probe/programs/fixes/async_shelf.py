"""Loops in asynchronous SQLAlchemy, marked and printed as those of django_shelf.py."""

import asyncio
import json
import sys

from flask import Flask
from sqlalchemy import Column, ForeignKey, Integer, Text, create_engine, event, func, select
from sqlalchemy.engine import Engine
from sqlalchemy.ext.asyncio import AsyncAttrs, AsyncSession, create_async_engine
from sqlalchemy.orm import Session, declarative_base, relationship

app, names, sent = Flask(__name__), [], []
event.listen(Engine, "before_cursor_execute", lambda *call: sent.append(call[2]))


class Named(AsyncAttrs):
    id, name = Column(Integer, primary_key=True), Column(Text)


Base = declarative_base(cls=Named)


class Country(Base):
    __tablename__ = "country"


class Author(Base):
    __tablename__ = "author"
    country_id = Column(ForeignKey("country.id"))
    country = relationship(Country, lazy="selectin")


class Book(Base):
    __tablename__ = "book"
    author_id, year = Column(ForeignKey("author.id")), Column(Integer)
    author = relationship(Author)


class Shelf(Base):
    __tablename__ = "shelf"
    number = Column("id", Integer, primary_key=True)
    id = None


def route(view):
    async def run():
        engine = create_async_engine("sqlite+aiosqlite:///async.db")
        async with AsyncSession(engine) as db:
            found = await view(db)
        await engine.dispose()
        return found

    names.append(view.__name__)
    app.add_url_rule(f"/{view.__name__}", view.__name__, lambda: json.dumps(asyncio.run(run())))


async def load(db, model):
    return (await db.execute(select(model))).scalars().all()


@route
async def get_with_eager_mapping(db):
    rows = []
    for book in (await db.execute(select(Book).where(Book.year == 1))).scalars():
        author = await db.get(Author, book.author_id)  # fix: get_with_eager_mapping
        rows.append([book.name, author.name, author.country.name])
    return rows


@route
async def get_if_set(db):
    books, rows = [Book(), *await load(db, Book)][:7], []
    for book in books:
        if book.author_id is None:
            continue
        rows.append((await db.get(Country, book.author_id)).name)  # fix: get_if_set
    return rows


@route
async def get_by_other_name(db):
    return [(await db.get(Shelf, n)).name for n in range(1, 7)]  # fix: get_by_other_name


@route
async def column(db):
    numbers, rows = [*range(1, 12)], {}
    for n in numbers:
        rows[n] = await db.scalar(select(Country.name).where(Country.id == n))  # fix: column
    return rows


@route
async def count(db):
    result = await db.execute(select(Author))
    rows = []
    for author in result.scalars():
        statement = (
            select(func.count())
            .select_from(Book)
            .where(Book.year == 1, Book.author_id == author.id, Book.name != "it's")
        )
        result = await db.execute(statement)  # fix: count
        rows.append(result.scalar_one())
    return rows


@route
async def children(db):
    authors, rows = await load(db, Author), []
    for author in authors:
        query = select(Book).where(Book.author_id == author.id).order_by(Book.year.desc())
        books = (await db.execute(query)).scalars().all()  # fix: children
        rows.append([book.name for book in books])
    return rows


@route
async def two_lookups(db):
    rows = []
    for n in range(1, 8):
        last = await db.scalar(select(func.max(Book.year)).where(Book.author_id == n))  # fix: two_lookups
        shelf = await db.get(Shelf, n)
        name = await db.scalar(select(Country.name).where(Country.id == n))
        rows.append([last, shelf.name, name])
    return rows


@route
async def awaitable(db):
    books = (await db.execute(select(Book).order_by(Book.id))).scalars().all()  # fix: awaitable
    return [(await book.awaitable_attrs.author).name for book in books]


# These get no diff.


@route
async def by_text(db):
    names = [f"c{n}" for n in range(7)]
    return [await db.scalar(select(Country.id).where(Country.name == n)) for n in names]  # fix: by_text


@route
async def latest(db):
    rows = []
    for n in range(1, 8):
        query = select(Book.name).where(Book.id > 0, Book.name != "", Book.author_id == n)
        rows.append(await db.scalar(query.order_by(Book.year.desc()).limit(1)))  # fix: latest
    return rows


@route
async def nested(db):
    rows = []
    for pair in [(n, n + 1) for n in range(6)]:
        for n in pair:
            name = await db.scalar(select(Shelf.name).where(Shelf.number == n))  # fix: nested
            rows.append(name)
    return rows


@route
async def refresh(db):
    authors = await load(db, Author)
    [await db.refresh(author) for author in authors]  # fix: refresh
    return [author.country.name for author in authors]


@route
async def refresh_relation(db):
    books = (await db.execute(select(Book).where(Book.year == 1))).scalars().all()
    [await db.refresh(book, ["author"]) for book in books]  # fix: refresh_relation
    return [book.author.name for book in books]


def fill():
    Base.metadata.drop_all(engine := create_engine("sqlite:///async.db"))
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        authors = [Author(name=f"a{n}", country=Country(name=f"c{n}")) for n in range(8)]
        session.add_all([*authors, *(Shelf(name=f"s{n}") for n in range(8))])
        for year in (1, 2):  # the last author has no book
            session.add_all(Book(name=f"{a.name}-{year}", year=year, author=a) for a in authors[:7])
        session.commit()


def visit(name):
    sent.clear()
    body = app.test_client().get(f"/{name}").get_data(as_text=True)
    return len(sent), body


app.testing = True
if not sys.argv[1:]:
    fill()
json.dump({name: visit(name) for name in sys.argv[1:] or names}, sys.stdout)
