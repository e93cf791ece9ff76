"""Queries that keep SQLite's result, with or without a warning."""
import subprocess

import pytest

import clients
from calls import append, commit, create
from records import batch
from serving import serving

pytestmark = pytest.mark.ours

READABLE = "readable_offsets where committed_at"
NAMES_AND_TIMES = ("(select name as x from topics union"
                   " select created_at from {}topics) where x")
SUMS = "(select 1 from lag group by group_id having {})"
RECORDS = "records where topic = 't' and"
TEXT, SECONDS, QUOTES = "compared as text", "* 1000", "without quotes"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The group "g" has a lag of 2 in the topic "t"."""
    with (serving(tmp_path_factory.mktemp("sql"), {}) as site,
          site.connect() as raw):
        create(raw, "t")
        append(raw, "t", batch(
            [b'{"n":200,"s":"200","paid":true,"word":"true","to":"ada",'
             b'"items":[{"sku":"s1"}],"city":"K\\u00f6ln"}'] * 3))
        assert commit(raw, "g", "t", 1) == 0
        yield site.broker.dir()


def run(folder, *args):
    done = subprocess.run([clients.PROGRAM, *args, "--data", folder], text=True,
                          capture_output=True, timeout=100, check=False)
    assert done.returncode == 0, done.stderr
    return done


@pytest.mark.parametrize("source, count, warning", [
    (f"{READABLE} < '2999-12-26~'", 1, None),
    (f"{READABLE} < date('now') || '~'", 1, None),
    (f"{READABLE} between '2020' and '~'", 1, None),
    (f"{READABLE} != 'never'", 1, TEXT),
    (f"{READABLE} not in ('never', 'n/a')", 1, TEXT),
    (f"{READABLE} > 'yesterday'", 0, TEXT),
    (f"{READABLE} > '2020/01/31'", 1, TEXT),
    (f"{READABLE} < topic", 1, TEXT),
    (NAMES_AND_TIMES.format("") + " >= 'm'", 1, TEXT),
    (NAMES_AND_TIMES.format("") + " >= '2026'", 1, "read this as a time"),
    (NAMES_AND_TIMES.format("") + " = 't'", 1, None),
    (NAMES_AND_TIMES.format("") + " like lower('T')", 1, "pattern"),
    (NAMES_AND_TIMES.format("readable_") + " >= 'm'", 1, TEXT),

    ("offsets where committed_at > 1767225600", 1, SECONDS),
    ("offsets where 1767225600 - 3600 > committed_at", 0, SECONDS),
    ("offsets where committed_at between 0 and '1767225600'", 0, SECONDS),
    ("offsets where (committed_at, 1) > (1767225600, 1)", 1, SECONDS),
    ("offsets where committed_at > 20260131", 1, "date in quotes"),
    (f"{READABLE} > 1767225600", 1, SECONDS),
    (SUMS.format("max(committed_at) > 1767225600"), 1, SECONDS),
    ("offsets where committed_at > :since", 0, "parameter"),
    ("offsets where committed_at > '2020-01-01' or ?1 or $a::b(c)", 1,
     "parameter"),
    ("offsets where committed_at > 0 and not committed_at = -1", 1, None),
    ("offsets where committed_at > 1267225600 * 1000", 1, None),
    ("offsets where committed_at / 1000 > 1267225600", 1, None),
    ("offsets where now() - committed_at < 604800000", 1, None),
    ("offsets where committed_at - 1267225600000 > 604800000", 1, None),

    (SUMS.format("sum(lag) > '1'"), 0, QUOTES),
    (SUMS.format("max(lag) in ('2', '3')"), 0, QUOTES),
    (SUMS.format("'1k' > count(*)"), 1, QUOTES),
    ("(select sum(lag) as n from lag) where n = '2'", 0, QUOTES),
    ("lag where lag + 0 between 0 and '1'", 1, QUOTES),
    ("lag where now() - committed_at > '-1'", 0, QUOTES),
    ("records where topic = 't' and value ->> 'n' > '100'", 0, QUOTES),
    ("records where topic = 't' and value ->> 's' > '100'", 3, None),
    ("lag where lag > '1' and cast(lag + 0 as integer) = '2'", 1, None),
    ("lag where (select lag from lag) = '2'", 1, None),
    ("lag where ifnull(offset, 'none') != 'none'", 1, None),
    (SUMS.format("max(topic) > '1' and sum(lag) > abs('1')"), 1, None),

    (f"{RECORDS} value ->> 'paid' = 'true'", 0, QUOTES),
    (f"{RECORDS} 'false' != json_extract(value, '$.paid')", 3, QUOTES),
    (f"{RECORDS} value ->> 'word' = true", 0, "in quotes"),
    (f"{RECORDS} value ->> 's' = 200", 0, "cast("),
    (f"{RECORDS} value ->> 's' in (-1, 200)", 0, "cast("),
    (f"{RECORDS} value ->> 's' > 999", 3, "cast("),
    (f"{RECORDS} value -> 'n' = 200", 0, "cast("),
    (f"{RECORDS} value -> 'to' = 'ada'", 0, "write ->>"),
    (f"{RECORDS} value ->> 'items.0.sku' = 's1'", 3, None),
    (f"{RECORDS} value -> '$.items.0' is not null", 0, "brackets"),
    (f"{RECORDS} value ->> '$.items[0].sku' = 's1'", 3, None),
    (f"{RECORDS} value ->> '$.a.2fa' is null", 3, None),
    (f"{RECORDS} value like '%Köln%'", 0, "escapes"),
    (f"{RECORDS} value regexp 'Köln'", 0, "escapes"),
    (f"{RECORDS} value like '%Bonn%'", 0, None),
    (f"{RECORDS} value ->> 'city' like '%Köln%'", 3, None),
    (f"{RECORDS} value ->> 'paid' = true and value ->> 'n' = 200", 3, None),
    (f"{RECORDS} value ->> 'word' = 'true' and value ->> 'to' != 0", 3, None),
    (f"{RECORDS} value -> 'paid' = 'true' and value -> 'n' != 'null'", 3, None),
    (f"{RECORDS} cast(value ->> 's' as numeric) = 200", 3, None),
])
def test_a_doubtful_comparison_warns(folder, source, count, warning):
    done = run(folder, "sql", "--csv", f"select count(*) as n from {source}")
    assert done.stdout.split() == ["n", str(count)]
    if warning is None:
        assert done.stderr == ""
    else:
        (line,) = done.stderr.splitlines()
        assert line.startswith("warning: ") and warning in line


def test_a_warning_is_one_line_for_its_own_query(folder):
    done = run(folder, "sql",
               f"select 1 from {READABLE} > 'a' || char(10, 27); select 2")
    assert done.stderr.count("\n") == 1 and "\x1b" not in done.stderr


def test_a_reset_from_a_query_warns(folder):
    done = run(folder, "group", "reset", "--dry-run", "--from-sql",
               "select group_id, topic, partition, 0 as offset from offsets"
               " where committed_at > 1767225600")
    assert done.stderr.startswith("warning: ") and SECONDS in done.stderr


def test_seconds_of_unixepoch_compare_with_the_timestamps_of_records(folder):
    query = ("select count(*) as n from records where topic = 't' and"
             " timestamp {} unixepoch('2999-01-01')")
    assert [run(folder, "sql", "--csv", query.format(sign)).stdout.split()
            for sign in "<>"] == [["n", "3"], ["n", "0"]]
