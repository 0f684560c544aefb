"""Routes that keep their state only in Redis."""

import os

import redis
from flask import Flask

app, client = Flask(__name__), redis.Redis("127.0.0.1", int(os.environ["REDIS"]))
ADD = "return redis.call('INCRBY', KEYS[1], ARGV[1])"


@app.get("/process")
def show_process():
    return str(os.getpid())


@app.post("/count")
def count():
    n = int(client.get("count:1") or 0)
    client.pipeline().sadd("dirty", 1).set("count:1", n + 1).execute()
    return ""


@app.post("/take")
def take():
    if int(client.get("stock:1")) < 1:
        return "", 409
    client.eval(ADD, 1, "stock:1", -1)
    return ""


@app.post("/add")
def add():
    client.get("visits:1")
    return str(client.eval(ADD, 1, "visits:1", 1))


@app.get("/rank")
def rank():
    return str(client.zrevrank("scores", "ann"))
