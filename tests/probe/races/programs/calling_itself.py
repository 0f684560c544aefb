"""A server, and a script that sends it the requests which its arguments name."""

import http.client
import os
import sys
import threading
import time

import flask
from sqlalchemy import Column, Integer, create_engine, exc
from sqlalchemy.orm import Session, declarative_base
from werkzeug.serving import make_server

Base, app = declarative_base(), flask.Flask(__name__)
engine = create_engine("sqlite:///marks.db")
PROCESS = os.getpid()


class Mark(Base):
    __tablename__ = "mark"
    id = Column(Integer, primary_key=True)
    number = Column(Integer, nullable=False)


def add_mark(number=1):
    with Session(engine) as session, session.begin():
        session.add(Mark(number=number))
    return "added"


@app.route("/quick", methods=["GET", "POST"])
def quick():
    return add_mark()


@app.route("/slow", methods=["GET", "POST"])
def slow():
    if os.getpid() == PROCESS:  # the replays need not take so long
        time.sleep(1.5)
    return add_mark()


@app.post("/once/<int:number>")
def once(number):
    with Session(engine) as session:
        if session.query(Mark).filter_by(number=number).first():
            return "exists", 409
    try:
        return add_mark(number)
    except exc.IntegrityError:  # only while a constraint is tried, which so never ends
        while True:
            time.sleep(1)


def delay_fork():
    if os.getpid() == PROCESS and os.environ.get("SLOW_FORKS"):
        time.sleep(1.2)


if __name__ == "__main__":
    Base.metadata.create_all(engine)
    os.register_at_fork(before=delay_fork)
    server = make_server("127.0.0.1", 0, app)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    for request in sys.argv[1:]:
        connection = http.client.HTTPConnection("127.0.0.1", server.port)
        connection.request(*request.split())
        connection.getresponse().read()
        connection.close()
