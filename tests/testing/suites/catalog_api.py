import catalog
from fastapi import FastAPI, HTTPException
from sqlalchemy import StaticPool, create_engine, text
from sqlalchemy.orm import Session

app = FastAPI()
engine = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})


@app.get("/shelves/{number}")
def show_shelf(number: int):
    with Session(engine) as session:
        if not session.get(catalog.Shelf, number):
            raise HTTPException(404)
    return number


@app.get("/crash")
def crash():
    with Session(engine) as session:
        return session.scalar(text("SELECT id FROM nowhere"))


@app.get("/counts")
def count_items():
    with Session(engine) as session:
        return catalog.count_items(session)
