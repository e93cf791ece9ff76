"""Every table of `tidemark sql` answers as a plain copy in SQLite does.

The tables and their columns are found by asking, so new ones are covered. A new
live table needs rows: see fill(). SQL_SEEDS=100 runs more queries."""
import base64
import contextlib
import json
import os
import sqlite3
import subprocess

import pytest

import clients
import share
from calls import append, ask, commit, create, delete, producer_id
from consumers import Consumer, assignment, rebalance
from mirrors import setting
from records import batch
from serving import serving
from sql_queries import Column, Queries
from waiting import until

pytestmark = pytest.mark.ours

TOPICS = ["orders", "7", "Orders"]
QUERIES_OF_A_TABLE = 25
TYPES = {int: "integer", float: "real", str: "text", bytes: "blob"}


def promote_a_copy(site):
    """Leaves no worker, whose connections would come and go."""
    (site.path / "source").mkdir()
    with serving(site.path / "source", {}) as source:
        source.run("topic", "create", "9")
        site.config(setting(source.broker.bootstrap))
        site.hang_up('mirror "old"')
        until(lambda: site.rows("sql", "select 1 from mirrors where lag=0"))
        site.run("mirror", "promote", "old", "--force", "--yes")
        site.config("")
        site.hang_up("")
        until(lambda: site.rows(
            "sql", "select * from mirrors where seen_at is null"))


def open_a_queue(site, raw):
    """Its session stays. Its records are released, so no time changes."""
    share.configure(raw, "5", start="earliest")
    with share.Member(site.broker.bootstrap, "5", "7") as member:
        where, = member.assigned
    session = share.Session(raw, "5")
    until(lambda: share.jobs_of(session.fetch({where: ()}, 2, 100)))
    session.acknowledge({where: [(0, 1, share.RELEASE)]})


def fill(site, raw):
    """Gives the tables rows. Some names look like numbers."""
    promote_a_copy(site)
    site.declare("masked", "{ 'redact', mask = { 'email' } }",
                 "partitions = 2, partitioner = 'murmur2'")
    site.run("produce", "masked", '{"email":"a"}')
    site.declare("7", "{ 'redact', mask = { 'email' } }")
    site.run("quota", "set", "--user", "7", "--produce", "1MiB")  # for audit
    append(raw, "7", batch([b'{"a":1}', b"3", b'"x"', b"7"]))
    for topic in ("orders", "Orders", "gone"):
        create(raw, topic, 3, **{"retention.ms": "-1"})
        for i in range(3):
            append(raw, topic, batch(
                [b"1", b"x", "Müller".encode(), b"\xff\xfe", None][i:],
                key=[b"a", b"2", None, b"", b"2.0"][i:],
                timestamp=1_700_000_000_000 + i % 2 * 86_400_500,
                producer=(producer_id(raw), 0, 0)), partition=i % 2)
    delete(raw, "gone")
    site.config('pipelines = { ["8"] = '
                '{ from = "7", to = "masked", paused = true } }')
    site.run("apply", "--yes")
    for i, group in enumerate(("billing", "3", "Billing", "old")):
        for topic in TOPICS[i % 2:]:
            assert commit(raw, group, topic, i) == 0
    site.run("group", "reset", "old", "--topic", "7", "--to", "first", "--yes")
    for group in ("billing", "7"):
        rebalance([Consumer(raw, group, ["orders"])],
                  assignment({"orders": [0, 1]}))
    open_a_queue(site, raw)
    socket = os.path.join(site.broker.dir(), "admin.sock")
    ask(socket, {"verb": "console.link"})  # starts the history
    until(lambda: ask(socket, {"verb": "history.latest"})[:-1], 120)
    until(lambda: run(site.broker.dir(), ["select 1 from lag_history"])[0],
          pause=0.5)


def decode(row):
    return tuple(base64.b64decode(value) if name.endswith("_base64") else value
                 for name, value in row)


def run(folder, queries):
    """The rows of each query, or the text of its error."""
    results = []
    while rest := queries[len(results):]:
        done = subprocess.run(
            [clients.PROGRAM, "sql", "--json", "--timeout", "10m", "--data",
             folder], input="".join(f"{q};\nselect 1 as fin;\n" for q in rest),
            encoding="utf-8", capture_output=True, timeout=600, check=False)
        *whole, _ = done.stdout.split('{"fin":1}\n')
        results += [[decode(json.loads(line, object_pairs_hook=list))
                     for line in text.splitlines()] for text in whole]
        if len(whole) < len(rest):
            assert done.returncode == 1, (rest[len(whole)], done.stderr)
            results.append(done.stderr)
    return results


def as_printed(value):
    """--json prints a blob that is UTF-8 as text."""
    with contextlib.suppress(AttributeError, UnicodeDecodeError):
        return value.decode()
    return value


class Copy:
    """Plain tables with the rows that `tidemark sql` shows."""

    def __init__(self, folder):
        self.folder = folder
        self.declared = {}
        for table, column, declared in run(folder, [
                "select t.name, c.name, lower(c.type) from pragma_table_list t,"
                " pragma_table_xinfo(t.name, t.schema) c"
                " where c.name not glob '$*'"  # see test_sql_fields.py
                " and t.name not like 'sqlite%' and (t.schema = 'temp' or"
                " t.name not in (select name from temp.sqlite_schema))"
                " order by t.name, c.cid"])[0]:
            self.declared.setdefault(table, {})[column] = declared

    def dump(self, table):
        """A query for the values of the table, each after its type."""
        values = ", ".join(f'typeof("{c}"), "{c}"'
                           for c in self.declared[table])
        return f'select {values} from "{table}"' + (
            f" where topic in {tuple(TOPICS)}" if table == "records" else "")

    def columns(self, table, dump):
        assert isinstance(dump, list), dump
        columns = []
        for i, (name, declared) in enumerate(self.declared[table].items()):
            values = [row[2 * i + 1].encode() if row[2 * i] == "blob" and
                      isinstance(row[2 * i + 1], str) else row[2 * i + 1]
                      for row in dump]
            found = {TYPES[type(v)] for v in values if v is not None}
            # A computed column declares no type, and must act as its values.
            usual = "text" if table.startswith("readable_") else "integer"
            columns.append(
                Column(name, declared or min(found, default=usual), values))
        return columns

    def take(self, tables, query="select 1"):
        """The tables before the query, its result, and the tables after it."""
        dumps = [self.dump(table) for table in tables]
        results = run(self.folder, [*dumps, query, *dumps])
        result = results.pop(len(dumps))
        before, after = (
            {t: self.columns(t, d) for t, d in zip(tables, part, strict=True)}
            for part in (results[:len(dumps)], results[len(dumps):]))
        return before, result, after


def load(tables):
    db = sqlite3.connect(":memory:")
    for table, columns in tables.items():
        db.execute(f'create table "{table}" (' + ", ".join(
            f'"{c.name}" {c.type}' for c in columns) + ")")
        db.executemany(
            f'insert into "{table}" values ({", ".join("?" * len(columns))})',
            zip(*(c.values for c in columns), strict=True))
    return db


def agrees(db, query, result):
    plain = [tuple(map(as_printed, row)) for row in db.execute(query.plain)]
    if query.is_ordered or isinstance(result, str):
        return result == plain
    return sorted(result, key=repr) == sorted(plain, key=repr)


def changed(before, after):
    """The columns of each table that differ, as `behind_ms` does."""
    return {table: {c.name for c in before[table] if c not in after[table]}
            for table in before}


def confirm(copy, query):
    """Fails if the query also differs from new copies. A live table may have
    changed since the first copy, or may change while the query runs."""
    for _ in range(3):
        before, result, after = copy.take(list(query.read), query.ours)
        moving = changed(before, after)
        with contextlib.closing(load(before)) as db:
            if agrees(db, query, result) or any(
                    names and (names & query.read[t] or "*" in query.read[t])
                    for t, names in moving.items()):
                return
            plain = db.execute(query.plain).fetchall()
    pytest.fail(f"{query.ours}\n{query.plain}\ngives {result}\nnot {plain}")


@pytest.fixture(scope="module")
def copy(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("sql"), {}, **{
            "coordinator.initial_rebalance_delay": "0s",
            "history.every": "10s"}) as site, \
            site.connect() as raw:
        fill(site, raw)
        yield Copy(site.broker.dir())


def test_the_live_tables_have_rows(copy):
    names = [name for name, in run(copy.folder, [
        "select name from temp.sqlite_schema where type != 'index'"])[0]]
    assert {"lag", "members", "records"} < set(names)
    for name, dump in zip(names, run(copy.folder, list(map(copy.dump, names))),
                          strict=True):
        assert isinstance(dump, list) and dump, name


def test_a_live_view_has_the_columns_of_the_stored_table_that_it_hides(copy):
    assert run(copy.folder, [
        "select t.name, c.name from temp.sqlite_schema t,"
        " pragma_table_info(t.name, 'main') c where c.name not in"
        " (select name from pragma_table_info(t.name, 'temp'))"]) == [[]]


def test_every_number_column_reads_text_as_a_number(copy):
    """Also in columns that change too fast for a copy."""
    queries = [
        f'select \'{table}.{name}\' from "{table}" where typeof("{name}") ='
        f""" 'integer' and not "{name}" > '-9e99'"""
        for table, names in copy.declared.items() if table != "records"
        for name in names]
    assert [rows for rows in run(copy.folder, queries) if rows] == []


@pytest.mark.parametrize("seed", [0, *(
    pytest.param(seed, marks=pytest.mark.slow)
    for seed in range(1, int(os.environ.get("SQL_SEEDS", "2"))))])
def test_random_queries_agree_with_a_plain_copy(copy, seed):
    # These two grow every 10 s, so their joins would have no bound.
    before, _, after = copy.take(
        [t for t in copy.declared if t not in ("history", "lag_history")])
    moving = changed(before, after)
    steady = {table: [c for c in columns if c.name not in moving[table]]
              or columns for table, columns in before.items()}
    maker = Queries(seed, steady, before, TOPICS)
    queries = [maker.make(table) for table in steady for _ in range(
        QUERIES_OF_A_TABLE * (8 if table == "records" else 1))]
    results = run(copy.folder, [query.ours for query in queries])
    refused = 0
    with contextlib.closing(load(before)) as db:
        for query, result in zip(queries, results, strict=True):
            if isinstance(result, str) and "records" in query.read and (
                    "is a number, and" in result
                    or "there is no topic" in result):
                refused += 1
            elif not agrees(db, query, result):
                confirm(copy, query)
    assert refused < len(queries) / 20
