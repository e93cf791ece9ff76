"""Reads meta.db with SQLite, as other programs do."""
import contextlib
import sqlite3

from calls import ask
from waiting import until


def database(broker, mode="ro", **options):
    return contextlib.closing(sqlite3.connect(
        f"file:{broker.dir()}/meta.db?mode={mode}", uri=True, **options))


def rows_now(broker, query, *values):
    """None if the first start has not created the table or column yet."""
    with database(broker) as db:
        try:
            return db.execute(query, values).fetchall()
        except sqlite3.OperationalError as error:
            if not str(error).startswith("no such "):
                raise
            return None


def select(broker, query, *values):
    """The rows after all changes that the broker has answered."""
    with contextlib.suppress(OSError):  # the broker is stopped
        ask(f"{broker.dir()}/admin.sock", {"verb": "sync"})
    with database(broker) as db:
        return db.execute(query, values).fetchall()


def wait_rows(broker, query, expected):
    until(lambda: rows_now(broker, query) == expected, pause=0.01)
