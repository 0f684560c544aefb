"""The models of sqlalchemy_shelf.py."""

from sqlalchemy import Column, ForeignKey, Integer, Text, create_engine
from sqlalchemy.orm import (
    backref,
    declarative_base,
    deferred,
    relationship,
    scoped_session,
    sessionmaker,
)

engine = create_engine("sqlite:///shelf.db")
session = scoped_session(sessionmaker(engine))


class Named:
    id, name = Column(Integer, primary_key=True), Column(Text)
    query = session.query_property()

    @classmethod
    def load_all(cls):
        return cls.query.order_by(cls.id).all()


Base = declarative_base(cls=Named)


class Country(Base):
    __tablename__ = "country"


class Author(Base):
    __tablename__ = "author"
    country_id, life = Column(ForeignKey("country.id")), deferred(Column(Text))
    country = relationship(Country, backref=backref("authors", order_by="Author.id"))


class Shelf(Base):
    __tablename__ = "shelf"
    books = relationship("Book", order_by="Book.id")
    any_books = relationship("Book", lazy="dynamic", viewonly=True)


class Book(Base):
    __tablename__ = "book"
    author_id, shelf_id = Column(ForeignKey("author.id")), Column(ForeignKey("shelf.id"))
    author = relationship(Author, backref="books")


class Review(Base):
    __tablename__ = "review"
    book_id = Column(ForeignKey("book.id"))
    book = relationship(Book, lazy="joined", backref="reviews")


class Prize(Base):
    __tablename__ = "prize"
    jury_id = Column(ForeignKey("jury.id"))
    jury = relationship("Jury", back_populates="prizes")


class Jury(Base):
    __tablename__ = "jury"
    prizes = relationship(Prize, back_populates="jury")


Generated = type("Unlisted", (declarative_base(),), {"__table__": Book.__table__, "author": relationship(Author, viewonly=True)})


def fill():
    Base.metadata.drop_all(engine)
    Base.metadata.create_all(engine)
    authors = [Author(name=f"a{n}", life=f"l{n}", country=Country(name=f"c{n}")) for n in range(8)]
    books = [Book(name=f"b{n}", author=author) for n, author in enumerate(authors)]
    session.add_all([Shelf(books=books), *(Review(book=book) for book in books)])
    session.add_all(Jury(prizes=[Prize()]) for _ in range(8))
    session.commit()
