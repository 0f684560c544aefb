"""`dev` finds the same on an idle machine and beside busy loops, live and in its report."""

import json
import sys
from pathlib import Path

import pytest
from tests.support.dev_runs import running

from spanproof.serve.faults.reading import read_findings

pytestmark = pytest.mark.extended

SHOP = """
import asyncio, os, time
from datetime import datetime
from sqlalchemy import ForeignKey, create_engine, select
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route

class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)

class Author(Base):
    __tablename__ = "author"

class Book(Base):
    __tablename__ = "book"
    author_id: Mapped[int] = mapped_column(ForeignKey("author.id"))
    author: Mapped[Author] = relationship()
    created_at: Mapped[datetime] = mapped_column(default=datetime.now)

def work(seconds):
    begun = time.thread_time()
    while time.thread_time() - begun < seconds:
        pass

def list_books(request):  # under load, the lazy loads are as far apart as those of a poll
    with Session(engine) as session:
        for book in session.scalars(select(Book)).all():
            book.author
            work(0.018)
    return Response()

def add_and_find(request):
    with Session(engine) as session:
        session.add(Book(author_id=1))
        session.scalars(select(Book).where(Book.author_id == 1).limit(5)).all()
    return Response()

async def greet(request):  # under load, it holds the event loop for a third of a second
    work(0.04)
    return Response()

async def get(path):
    async def receive():
        return {"type": "http.request"}
    async def send(message):
        pass
    scope = {"type": "http", "method": "GET", "path": path, "headers": [], "query_string": b""}
    await app(scope, receive, send)

async def main():
    for path in 2 * ("/books", "/find", "/greet"):
        await get(path)

engine = create_engine(f"sqlite:///{os.getpid()}.db")
Base.metadata.create_all(engine)
with Session(engine) as session:
    session.add_all(Book(author=Author()) for _ in range(6))
    session.commit()
app = Starlette(
    routes=[Route("/books", list_books), Route("/find", add_and_find), Route("/greet", greet)]
)
asyncio.run(main())
"""


def watch(name, *, is_busy):
    """Return the findings that are not minor: those of the report, and the live ones."""
    options = "--data", name, "--json"
    with running(*options, "--", sys.executable, "shop.py", is_busy=is_busy) as process:
        report, messages = process.communicate()
    assert process.returncode == 1, messages
    closing = [(one["code"], one["harm"]) for one in json.loads(report)["findings"]]
    live = [(one.code, one.harm) for one in read_findings(Path(name))]
    return [sorted(code for code, harm in found if harm != "minor") for found in (closing, live)]


def test_a_busy_machine_changes_no_finding(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("shop.py").write_text(SHOP)
    expected = ["pattern.missing_index", "pattern.n_plus_one"]
    assert watch("idle", is_busy=False) == [expected, expected]
    assert watch("busy", is_busy=True) == [expected, expected]
