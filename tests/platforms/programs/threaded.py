"""A server with a thread for each request, which makes six queries. It prints its port."""

import sqlite3
from contextlib import closing, suppress
from socketserver import ThreadingMixIn
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server


class Server(ThreadingMixIn, WSGIServer):
    request_queue_size = 64


class Quiet(WSGIRequestHandler):
    def log_message(self, *_arguments):
        pass


def application(_environ, start_response):
    with closing(sqlite3.connect(":memory:")) as database:
        for number in range(6):
            database.execute("SELECT name FROM sqlite_master WHERE rootpage = ?", [number])
    start_response("200 OK", [])
    return [b"done"]


with make_server("127.0.0.1", 0, application, Server, Quiet) as server, suppress(KeyboardInterrupt):
    print("listening on", server.server_port)
    server.serve_forever()
