"""The gift cards as a website, with one card to redeem. `compose.yaml` serves it."""

import os

from cards import Base, Card, Session, app
from sqlalchemy import create_engine

engine = create_engine(os.environ["DATABASE_URL"])
Base.metadata.create_all(engine)
Session.configure(bind=engine)
with Session.begin() as session:
    session.merge(Card(id=1, euros=50, is_used=False))


@app.get("/")
def home():
    return '<form method="post" action="/cards/1/redeem"><button>Redeem the card</button></form>'
