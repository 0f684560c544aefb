"""One race in SQLAlchemy behind Flask and behind FastAPI, and the tests of each."""

import os
from contextlib import asynccontextmanager
from typing import Annotated

import flask
from fastapi import Body, FastAPI, Request, Response
from sqlalchemy import StaticPool, create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

IS_SQLITE = "sqlite" in os.environ["DRIVER"]
app = flask.Flask(__name__)


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Card(Base):
    __tablename__ = "card"
    euros: Mapped[int]


def fill(engine):
    Base.metadata.create_all(engine)
    with Session(engine) as session, session.begin():
        session.merge(Card(id=1, euros=50))
    return engine


app.engine = fill(create_engine("sqlite:///cards.db" if IS_SQLITE else "postgresql+psycopg2://"))


@app.post("/cards/<int:number>")
def top_up(number):
    with Session(app.engine) as session:
        session.get(Card, number).euros += flask.request.json["euros"]
        session.commit()
    return "done"


@asynccontextmanager
async def lifespan(_api):
    engine = create_async_engine(
        "sqlite+aiosqlite:///cards.db" if IS_SQLITE else "postgresql+asyncpg://"
    )
    yield {"engine": engine}
    await engine.dispose()


api = FastAPI(lifespan=lifespan)


@api.post("/cards/{number}")
async def top_up_later(number: int, request: Request, euros: Annotated[int, Body(embed=True)]):
    async with AsyncSession(request.state.engine) as session:
        (await session.get(Card, number)).euros += euros
        await session.commit()
    return Response("done")


def test_flask():
    app.engine = fill(create_engine("sqlite://", poolclass=StaticPool))
    assert app.test_client().post("/cards/1", json={"euros": 7}).text == "done"
    with Session(app.engine) as session:
        assert session.get(Card, 1).euros == 57


def test_fastapi():
    from fastapi.testclient import TestClient

    with TestClient(api) as client:
        assert client.post("/cards/1", json={"euros": 7}).text == "done"
