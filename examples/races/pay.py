"""Serves the bookings and a payment provider, and pays once. `./run demo race` runs it like this:

spanproof dev --races -- python examples/races/pay.py

With the argument /fixed, it uses the route that has no race.
"""

import json
import logging
import sys
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from tempfile import TemporaryDirectory
from threading import Thread

from bookings import Base, Booking, Session, app
from sqlalchemy import create_engine
from werkzeug.serving import make_server

charges = []


class Provider(BaseHTTPRequestHandler):
    def do_POST(self):
        charges.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response_only(201)
        self.end_headers()
        self.wfile.write(json.dumps({"id": len(charges)}).encode())


def start(server):
    Thread(target=server.serve_forever, daemon=True).start()
    return f"127.0.0.1:{server.server_port}"


logging.getLogger("werkzeug").setLevel(logging.ERROR)
with TemporaryDirectory() as folder:
    engine = create_engine(f"sqlite:///{folder}/bookings.db")
    Base.metadata.create_all(engine)
    Session.configure(bind=engine)
    with Session.begin() as session:
        session.add(Booking(id=1, euros=50))
    app.config["PROVIDER"] = start(HTTPServer(("127.0.0.1", 0), Provider))
    browser = HTTPConnection(start(make_server("127.0.0.1", 0, app, threaded=True)))
    path = "".join(sys.argv[1:]) + "/bookings/1/pay"
    browser.request("POST", path)
    print(f"One click on POST {path}:", browser.getresponse().read().decode())
    print("The provider has got", charges)
    engine.dispose()  # Windows cannot delete a file that is open
