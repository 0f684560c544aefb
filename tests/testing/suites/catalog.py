from sqlalchemy import Column, ForeignKey, Integer, select
from sqlalchemy.orm import declarative_base, relationship, selectinload

Base = declarative_base()


class Shelf(Base):
    __tablename__ = "shelf"
    id = Column(Integer, primary_key=True)
    items = relationship("Item", back_populates="shelf")


class Item(Base):
    __tablename__ = "item"
    id = Column(Integer, primary_key=True)
    shelf_id = Column(ForeignKey("shelf.id"))
    shelf = relationship(Shelf, back_populates="items")


def count_items(session):
    return [len(shelf.items) for shelf in session.scalars(select(Shelf))]


def count_eagerly(session):
    query = select(Shelf).options(selectinload(Shelf.items))
    return [len(shelf.items) for shelf in session.scalars(query)]


def count_again(session):
    shelf, counts = session.scalars(select(Shelf)).first(), []
    for _ in range(2):
        counts.append(len(shelf.items))
        session.expire(shelf, ["items"])
    return counts


def find_again(session):
    item, shelves = session.scalars(select(Item)).first(), []
    for _ in range(2):
        shelves.append(item.shelf.id)
        session.commit()
    return shelves


def list_shelves(session):
    return [item.shelf.id for item in session.query(Item)]
