"""newsroom.py PATH…: prints the answers of a FastAPI application whose routes share queries."""

import sys

from fastapi import FastAPI
from fastapi.testclient import TestClient
from pydantic import BaseModel
from sqlalchemy import ForeignKey, create_engine, select, update
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, aliased, mapped_column, relationship
from sqlalchemy.pool import StaticPool


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Writer(Base):
    __tablename__ = "writer"
    name: Mapped[str]
    salary: Mapped[int]


class Story(Base):
    __tablename__ = "story"
    writer_id: Mapped[int] = mapped_column(ForeignKey("writer.id"), index=True)
    writer: Mapped[Writer] = relationship()


class Numbered(BaseModel):
    id: int


engine = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
Base.metadata.create_all(engine)
with Session(engine) as first:
    first.add_all(Story(writer=Writer(name=f"w{n}", salary=n)) for n in range(12))
    first.commit()
app = FastAPI()


def list_stories(db):
    return db.scalars(select(Story).order_by(Story.id)).all()


def list_newest(db):
    return db.scalars(select(Story).order_by(Story.id.desc())).all()


def find_stories(after):
    query = select(Story)
    if after:
        query = select(aliased(Story, query.where(Story.id > after).subquery()))
    return query


def without_repeats(query):
    return query.distinct()


@app.get("/stories")
def stories():
    with Session(engine) as db:
        return list_stories(db)


@app.get("/credits")
def list_credits():
    with Session(engine) as db:
        return [story.writer.name for story in list_stories(db)]


@app.get("/search")
def search(after: int = 0):
    with Session(engine) as db:
        query = find_stories(after)
        query = without_repeats(query)
        return sorted(story.writer.name for story in db.scalars(query).all())


@app.get("/newest")
def newest():
    with Session(engine) as db:
        return [story.writer.name for story in list_newest(db)]


@app.get("/count")
def count():
    with Session(engine) as db:
        return len(list_newest(db))


@app.get("/rename")
def rename():
    with Session(engine) as db:
        found = list_newest(db)
        db.execute(
            update(Writer).values(name="new"), execution_options={"synchronize_session": False}
        )
        return found[0].writer.name


for path in sys.argv[1:]:
    print(path, TestClient(app).get(path).json())
