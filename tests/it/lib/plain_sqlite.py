"""Runs queries on the SQLite library that the broker links. It uses the
distribution's Python, because other builds bring their own SQLite."""
import contextlib
import pickle
import sqlite3
import subprocess
import sys


def as_stored(value):
    with contextlib.suppress(AttributeError, TypeError, UnicodeDecodeError):
        return value if b"\0" in value else value.decode()
    return value


def plain_answers(create, insert, rows, queries):
    """For each query, its rows as pairs of column and value, or its error."""
    return pickle.loads(subprocess.run(
        ["/usr/bin/python3", "-I", __file__], stdout=subprocess.PIPE,
        input=pickle.dumps((create, insert, rows, queries)), check=True).stdout)


def answer(db, text):
    try:
        cursor = db.execute(text)
        return [[(column[0], value) for column, value
                 in zip(cursor.description, row, strict=True)]
                for row in cursor]
    except sqlite3.OperationalError as error:
        return str(error)


if __name__ == "__main__":
    create, insert, rows, queries = pickle.load(sys.stdin.buffer)
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.text_factory = as_stored
        db.execute(create)
        db.executemany(insert, rows)
        pickle.dump([answer(db, text) for text in queries], sys.stdout.buffer)
