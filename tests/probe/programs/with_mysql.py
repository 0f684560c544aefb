"""PyMySQL, also in the place of mysqlclient."""

import sys

import pymysql
import sqlalchemy

pymysql.install_as_MySQLdb()
import MySQLdb

connection = MySQLdb.connect(unix_socket=sys.argv[1], user="test")
cursor = connection.cursor(pymysql.cursors.DictCursor)
cursor.execute("CREATE DATABASE IF NOT EXISTS shop")  # calls: CREATE
cursor.execute("CREATE OR REPLACE TABLE shop.t (x TEXT)")  # calls: CREATE
cursor.executemany("INSERT INTO shop.t VALUES (%s)", ["secret", "two"])  # calls: BEGIN; INSERT batch
cursor.execute("""SELECT x FROM shop.t WHERE x IN ("secret", 'a\\'secret')""")  # calls: SELECT
assert cursor.fetchone()["x"]
connection.commit()  # calls: COMMIT
connection.select_db("shop")
cursor.execute("DO 1")  # calls: DO

url, options = "mysql+pymysql://test@/shop", {"unix_socket": sys.argv[1]}
engine = sqlalchemy.create_engine(url, connect_args=options)
with engine.begin() as one:  # calls: BEGIN; COMMIT
    one.exec_driver_sql("DO 2")  # calls: DO
for other in (
    sqlalchemy.create_engine(url, connect_args=options, isolation_level="AUTOCOMMIT"),
    engine.execution_options(isolation_level="AUTOCOMMIT"),
):
    with other.begin() as one:  # calls: 2 × COMMIT
        one.exec_driver_sql("DO 3")  # calls: 2 × DO
