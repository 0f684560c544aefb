"""Gift cards in Flask and SQLAlchemy. A double click on "redeem" credits a card twice."""

from flask import Flask
from sqlalchemy import update
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

app = Flask(__name__)
Session = sessionmaker()


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Card(Base):
    __tablename__ = "card"
    euros: Mapped[int]
    is_used: Mapped[bool] = mapped_column(default=False)


class Credit(Base):
    __tablename__ = "credit"
    euros: Mapped[int]


@app.post("/cards/<int:number>/redeem")
def redeem(number):
    with Session() as session:
        card = session.get(Card, number)
        if card.is_used:
            return "used already", 409
        card.is_used = True
        session.add(Credit(euros=card.euros))
        session.commit()
    return "credited"


@app.post("/fixed/cards/<int:number>/redeem")
def redeem_once(number):
    with Session() as session:
        unused = update(Card).where(Card.id == number, ~Card.is_used)
        if not session.execute(unused.values(is_used=True)).rowcount:
            return "used already", 409
        session.add(Credit(euros=session.get(Card, number).euros))
        session.commit()
    return "credited"
