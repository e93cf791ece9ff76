"""A first search with SQL: patterns, the list of tables, and usual mistakes."""
import contextlib
import json
import re
import sqlite3
import subprocess

import pytest

import clients
from calls import append, create
from records import batch
from serving import serving
from suite import command_words

pytestmark = pytest.mark.ours

VALUES = [b"hello ada", b'\0\0\0\0\7{"name":"ada"}', b"\x06ada\xff\x01",
          b"\xc3Ada\n\xc3\xa9\x80", b""]


@pytest.fixture(scope="module")
def sql(tmp_path_factory):
    with (serving(tmp_path_factory.mktemp("search"), {}) as site,
          site.connect() as raw):
        for topic in ("trips", "trips.eu", "web-trips"):
            create(raw, topic)
        append(raw, "trips", batch(VALUES))
        folder = site.broker.dir()

        def run(*args, code=0):
            done = subprocess.run(
                [clients.PROGRAM, *command_words(["sql", *args]),
                 "--data", folder], text=True,
                capture_output=True, timeout=100, check=False)
            assert done.returncode == code, done.stderr
            return done.stderr if code else done.stdout

        yield run


@pytest.mark.parametrize("condition, offsets", [
    ("value like '%ada%'", "0123"),
    ("value not like '%ada%'", "4"),
    ("cast(value as text) like '%name%'", "1"),
    ("value like '_ada__'", "2"),
    ("value like '%é_'", "3"),
    ("value like x'25ff25'", "2"),
    ("value like x'25fe25'", ""),
    ("value like char(0) || '%'", "1"),
    ("cast(value as blob) like ''", "4"),
    ("value glob '*ada*'", "012"),
    ("value glob '?????{*}'", "1"),
    ("value regexp 'ad[a-c]'", "012"),
    ("value regexp '(?i)ADA'", "0123"),
    ("value regexp '^hello|}$'", "01"),
    ("value regexp '^ada'", ""),
    (r"value regexp '^\x00{4}'", "1"),
    ("value not regexp 'é'", "0124"),
    ("'3' regexp offset", "3"),
    ("value not regexp null or null not regexp 'a'", ""),
])
def test_patterns_read_all_bytes(sql, condition, offsets):
    assert sql("--csv", "select offset from records where topic = 'trips'"
               f" and ({condition})").split()[1:] == list(offsets)


def test_like_and_glob_treat_text_as_sqlite_does(sql):
    query = """with c(c) as (values (''), ('a'), ('A'), ('é'), ('%'), ('_'),
        ('*'), ('?'), ('[^a]'), (1), (null)),
      w(w) as (select distinct a.c || b.c from c a, c b)
      select json_array(v.w, p.w, v.w like p.w, v.w glob p.w,
        v.w like p.w escape '%', v.w like p.w escape '_',
        v.w like '%' || p.w escape 'é', v.w like p.w escape null) as r
      from w v, w p order by 1"""
    with contextlib.closing(sqlite3.connect(":memory:")) as plain:
        assert [(json.loads(line)["r"],) for line in sql(
            "--json", query).splitlines()] == plain.execute(query).fetchall()


@pytest.mark.parametrize("pattern", [
    f"like '{'%0' * 400}x'", f"glob '{'*[0]' * 200}x'", "regexp '(0*)*x'",
    r"regexp '\w+@[a-z]+'", "regexp '[0-9]+x'",
], ids=range(5))
def test_a_pattern_does_not_try_every_split_of_a_long_value(sql, pattern):
    assert sql("--csv", f"select x'ff' || hex(zeroblob(10000)) {pattern} as m"
               ).split() == ["m", "0"]


@pytest.mark.parametrize("query, remedy", [
    ("select * from trips", "from records where topic = 'trips'"),
    ("select * from trips.eu", "topic = 'trips.eu'"),
    ("select * from web-trips limit 1", "topic = 'web-trips'"),
    ('select * from "web-trips"', "topic = 'web-trips'"),
    ("select group from lag", "group_id"),
    ("select * from lag where group = 'g'", "group_id"),
    ("select median(lag) from lag", "limit 1 offset"),
    ("select 1 where 'a' ilike 'A'", "write like"),
    ("select 'a' regexp 'a)(b'", "regular expression is not valid"),
    ("select 'a' like hex(zeroblob(501))", "too complex"),
    ("select 'a' like 'a' escape 'ab'", "single character"),
])
def test_a_usual_mistake_is_explained(sql, query, remedy):
    assert remedy in sql(query, code=1)


def test_tables_are_explained_in_plain_text_and_the_common_ones_first(sql):
    tables, schema = sql(".tables"), sql(".schema")
    names = [line.split()[0] for line in tables.splitlines()[1:]]
    assert names[:3] == ["records", "topics", "partitions"]
    assert len(names) == len(set(names)) == schema.count("\ncolumn ")
    assert not [mark for mark in ("`", "](", "**") if mark in tables + schema]


def test_columns_that_share_a_row_of_the_manual_each_have_their_meaning(sql):
    assert re.search(r"^by_line +the line in that file$",
                     sql(".schema topic_history"), re.M)
    assert re.findall(r".*  as in \w+$", sql(".schema"), re.M) == []
