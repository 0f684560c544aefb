"""Faults that only the probe's records show. A comment marks the line of each finding."""

import asyncio
import sqlite3
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
from fastapi import FastAPI


class Bank(BaseHTTPRequestHandler):
    def do_GET(self):
        threading.Event().wait(0.12)  # a slow callee
        self.send_response(204)
        self.end_headers()


app, bank = FastAPI(), HTTPServer(("127.0.0.1", 0), Bank)
database = sqlite3.connect(":memory:", check_same_thread=False)
database.execute("CREATE TABLE orders (id)")


@app.get("/page")
def page():
    for number in (7, 8, 7):
        database.execute("SELECT max(id) FROM orders WHERE id < ?", [number])
    for _ in range(3):
        database.execute("SELECT id FROM orders WHERE id = ?", [7])  # finds: pattern.duplicate_query


@app.get("/pay")
def pay():
    database.execute("INSERT INTO orders VALUES (?)", [1])
    httpx.get(f"http://127.0.0.1:{bank.server_port}/")  # finds: pattern.call_in_transaction
    database.commit()


@app.get("/resize")
async def resize():
    root = sys.modules["_spanproof_probe.spans"].current.get().work.root
    while not root.events:  # until the probe has noticed it, however slow the machine
        time.sleep(0.2)  # finds: pattern.blocked_server
        await asyncio.sleep(0)


async def main():
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://a") as client:
        for path in ("/page", "/pay", "/resize"):
            await client.get(path)


threading.Thread(target=bank.serve_forever, daemon=True).start()
asyncio.run(main())
