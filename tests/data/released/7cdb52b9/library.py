"""A library with a loop of lazy loads, a missing index, a crash and a race. It asks for each."""

import sys

from flask import Flask
from sqlalchemy import ForeignKey, create_engine, func, select
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship, sessionmaker

engine = create_engine("sqlite:///library.db")
app, Session = Flask("library"), sessionmaker(engine)


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Author(Base):
    __tablename__ = "author"
    name: Mapped[str]


class Book(Base):
    __tablename__ = "book"
    is_lent: Mapped[bool] = mapped_column(default=False)
    author_id: Mapped[int] = mapped_column(ForeignKey("author.id"), index=True)
    author: Mapped[Author] = relationship()


class Loan(Base):
    __tablename__ = "loan"
    reader: Mapped[str]


@app.get("/books")
def list_books():
    with Session() as session:
        return [book.author.name for book in session.scalars(select(Book).order_by(Book.id))]


@app.post("/books/<int:number>/lend")
def lend(number):
    with Session() as session:
        book = session.get(Book, number)
        if book.is_lent:
            return "lent already", 409
        book.is_lent = True
        session.add(Loan(reader="Zoë"))
        session.commit()
    return "lent"


@app.get("/loans")
def count_loans():
    with Session() as session:
        return str(session.scalar(select(func.count()).where(Loan.reader == "Zoë")))


@app.get("/fine")
def show_fine():
    return str(5 / 0)


def prepare():
    Base.metadata.drop_all(engine)
    Base.metadata.create_all(engine)
    with Session.begin() as session:
        session.add_all(Book(author=Author(name=f"author {n}")) for n in range(12))


if __name__ == "__main__":
    prepare()
    for request in sys.argv[1:] or ["GET /books", "POST /books/1/lend", "GET /loans", "GET /fine"]:
        method, path = request.split()
        print(request, app.test_client().open(path, method=method, buffered=True).status_code)
