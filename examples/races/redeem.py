"""Serves the gift cards, and redeems one of them once. `./run demo race` runs it like this:

spanproof dev --races -- python examples/races/redeem.py
"""

import logging
from http.client import HTTPConnection
from tempfile import TemporaryDirectory
from threading import Thread

from cards import Base, Card, Session, app
from sqlalchemy import create_engine
from werkzeug.serving import make_server

logging.getLogger("werkzeug").setLevel(logging.ERROR)
with TemporaryDirectory() as folder:
    engine = create_engine(f"sqlite:///{folder}/cards.db")
    Base.metadata.create_all(engine)
    Session.configure(bind=engine)
    with Session.begin() as session:
        session.add(Card(id=1, euros=50))
    server = make_server("127.0.0.1", 0, app, threaded=True)
    Thread(target=server.serve_forever, daemon=True).start()
    browser = HTTPConnection("127.0.0.1", server.port)
    browser.request("POST", "/cards/1/redeem")
    print("One click on POST /cards/1/redeem:", browser.getresponse().read().decode())
    server.shutdown()
