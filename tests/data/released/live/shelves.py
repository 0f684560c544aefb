"""An application with a bug for each way in which `shelves_tests.py` calls it."""

from sqlalchemy import Column, ForeignKey, Integer, select
from sqlalchemy.orm import declarative_base, relationship

Base = declarative_base()


class Person(Base):
    __tablename__ = "person"
    id = Column(Integer, primary_key=True)


class Book(Base):
    __tablename__ = "book"
    id = Column(Integer, primary_key=True)
    author_id = Column(ForeignKey("person.id"))
    editor_id = Column(ForeignKey("person.id"))
    author = relationship(Person, foreign_keys=author_id)
    editor = relationship(Person, foreign_keys=editor_id)


def list_authors(session):
    return [book.author.id for book in session.scalars(select(Book))]


def list_roles(session):
    return [(book.author.id, book.editor.id) for book in session.scalars(select(Book))]


def list_editors(session):
    return [book.editor.id for book in session.scalars(select(Book))]


def list_few(session):
    return [book.author.id for book in session.scalars(select(Book).limit(2))]


def find_each(session):
    return [session.scalar(select(Book.author_id).where(Book.id == n)) for n in range(6)]


def find_again(session):
    return [session.scalar(select(Book.editor_id).where(Book.id == 1)) for _ in range(3)]


def find_later(session):
    return [session.scalar(select(Book.id).where(Book.editor_id == n)) for n in range(6)]


def count(session):
    return len(session.scalars(select(Book)).all())
