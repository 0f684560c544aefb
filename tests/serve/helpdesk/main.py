"""The same tickets in FastAPI, with SQLAlchemy."""

from fastapi import FastAPI
from serializers import describe
from sqlalchemy import ForeignKey, create_engine, orm

from data import FILE

app, engine = FastAPI(), create_engine(f"sqlite:///{FILE}")


class Base(orm.DeclarativeBase):
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    name: orm.Mapped[str]


class Author(Base):
    __tablename__ = "author"


class Queue(Base):
    __tablename__ = "queue"


class Note(Base):
    __tablename__ = "note"
    ticket_id = orm.mapped_column(ForeignKey("ticket.id"))


class Ticket(Base):
    __tablename__ = "ticket"
    author_id = orm.mapped_column(ForeignKey("author.id"))
    queue_id = orm.mapped_column(ForeignKey("queue.id"))
    author, queue, notes = map(orm.relationship, (Author, Queue, Note))


@app.get("/tickets")
def list_tickets(last: int = 25):
    with orm.Session(engine) as session:
        tickets = session.query(Ticket).filter(Ticket.id <= last)
        return [describe(ticket) for ticket in tickets]
