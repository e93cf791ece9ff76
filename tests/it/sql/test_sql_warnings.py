"""Queries that keep SQLite's result, with or without a warning."""
import re
import subprocess

import pytest

import clients
from calls import append, commit, create
from records import batch
from serving import serving
from sql_command import PAGE
from suite import command_words

pytestmark = pytest.mark.ours

READABLE = "readable_offsets where committed_at"
NAMES_AND_TIMES = ("(select name as x from topics union"
                   " select created_at from {}topics) where x")
SUMS = "(select 1 from lag group by group_id having {})"
DAY = "offsets where date(committed_at)"
RECORDS = "records where topic = 't' and"
TEXT, SECONDS, QUOTES = "compared as text", "* 1000", "without quotes"
CONFIGS = "topic_configs where name = 'retention.ms' and"
EFFECTIVE = ("effective_configs where topic in ('t', 'u')"
             " and name = 'retention.ms' and")
SORTED = "(select {} from records where topic = 'u' {})"
AS_TEXT, YEAR, DIGITS = "numbers are compared", "its year", "leading digits"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The group "g" has a lag of 2 in the topic "t". The numbers of "t" and "u"
    have another order as text."""
    with (serving(tmp_path_factory.mktemp("sql"), {}) as site,
          site.connect() as raw):
        create(raw, "t", **{"retention.ms": "1209600000"})
        create(raw, "u", **{"retention.ms": "3600000"})
        append(raw, "u", batch(
            [b'{"n":80,"to":"b","day":"2026-12-10T10:00:00Z","ms":5}',
             b'{"n":4057,"to":"a","day":"2026-12-12","ms":7}'],
            key=[b"9", b"10"],
            headers=[[("n", b"9"), ("id", b"1e9")],
                     [("n", b"10"), ("id", b"2e1")]]))
        append(raw, "t", batch(
            [b'{"n":200,"s":"200","paid":true,"word":"true","to":"ada",'
             b'"items":[{"sku":"s1"}],"city":"K\\u00f6ln"}'] * 3))
        assert commit(raw, "g", "t", 1) == 0
        yield site.broker.dir()


def run(folder, *args):
    done = subprocess.run([clients.PROGRAM, *command_words(args),
                           "--data", folder], text=True,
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
    (NAMES_AND_TIMES.format("") + " >= 'm'", 2, TEXT),
    (NAMES_AND_TIMES.format("") + " >= '2026'", 2, "read this as a time"),
    (NAMES_AND_TIMES.format("") + " = 't'", 1, None),
    (NAMES_AND_TIMES.format("") + " like lower('T')", 1, "pattern"),
    (NAMES_AND_TIMES.format("readable_") + " >= 'm'", 2, TEXT),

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

    (f"{RECORDS} value ->> '.to' = 'ada'", 0, "a dot at the start"),
    ("lag where offset >= '1 ' and ('all' = 'all' or partition = 'all')", 1,
     None),
    ("(select value < 5 from topic_configs where topic = 't'"
     " union select 7 order by value < 5)", 2, None),
    (SORTED.format("avg(value ->> 'day') as m", "") + " where m", 1, YEAR),
    (SORTED.format("1", "order by coalesce(value -> 'n', 0) limit 5"), 2,
     AS_TEXT),
    (SORTED.format("1", "and headers ->> '$.n.x' is null"), 2, None),
    (SORTED.format("1", "and '{\"a.b\":1}' ->> '$.a.b' is null"), 2, "a dot"),
    (SORTED.format("1", "order by value -> 'n' desc limit 5"), 2, AS_TEXT),
    (SORTED.format("value -> 'n' as value", "order by value limit 5"), 2,
     AS_TEXT),
    (SORTED.format("headers ->> 'n'", "order by 1 limit 5"), 2, AS_TEXT),
    (SORTED.format("max(json_extract(headers, '$.n')) as m", "") + " where m",
     1, AS_TEXT),
    (SORTED.format("1", "and headers ->> 'n' > '5'"), 1, AS_TEXT),
    (SORTED.format("1", "and key > 5"), 1, AS_TEXT),
    (SORTED.format("1", "order by value -> 'to', key limit 5"), 2, None),
    (SORTED.format("1", "order by value ->> 'n' limit 5"), 2, None),
    (SORTED.format("1", "order by headers ->> 'id' limit 5"), 2, None),
    (SORTED.format("1", "and value -> 'to' > '\"B\"' collate nocase"), 0, None),

    (SORTED.format("1", "and cast(value ->> 'day' as date) = 2026"), 2, DIGITS),
    (SORTED.format("1", "and cast(value ->> 'day' as timestamp)"), 2, DIGITS),
    (SORTED.format("1", "and cast(value ->> 'to' as string)"), 0, DIGITS),
    (SORTED.format("1", "and cast(value ->> 'ms' as timestamp)"), 2, None),
    (SORTED.format("date(max(timestamp)) - date(min(timestamp))", ""), 1, YEAR),
    (SORTED.format("avg(date(timestamp))", ""), 1, YEAR),
    (SORTED.format("1", "and value ->> 'day' + 1"), 2, YEAR),
    (SORTED.format("1", "and time(timestamp) - time(timestamp)"), 0, YEAR),
    (SORTED.format("1", "and value ->> 'n' - value ->> 'ms'"), 2, None),
    (SORTED.format("1", "and timestamp - value ->> 'day'"), 2, None),
    (SORTED.format("1", "and timestamp - '2020-01-01'"), 2, None),
    (SORTED.format("1", "and julianday(value ->> 'day') - 1"), 2, None),
    (SORTED.format("1", "limit 5 offset (2 - 1) * 1"), 1, None),

    (f"{CONFIGS} value < 86400000", 2, AS_TEXT),
    (f"{CONFIGS} value between '1' and '2'", 1, AS_TEXT),
    (f"{CONFIGS} value = '1h'", 0, "3600000 for '1h'"),
    (f"{CONFIGS} value = true", 0, "in quotes"),
    (f"{EFFECTIVE} value < 86400000", 2, AS_TEXT),
    (f"{EFFECTIVE} value = '1h'", 0, "3600000 for '1h'"),
    (f"{EFFECTIVE} source = 'TOPIC'", 0, "'topic'"),
    (f"{EFFECTIVE} cast(value as integer) < 86400000", 1, None),
    (f"(select * from {CONFIGS} 1 order by value limit 5)", 2, AS_TEXT),
    (f"(select min(value) as m from {CONFIGS} 1) where m", 1, AS_TEXT),
    ("config_history where new_value > 86400000", 0, AS_TEXT),
    ("Settings where name like '%.session_max' and value > 6000", 0, AS_TEXT),
    (f"{CONFIGS} value > 0 and value = 3600000", 1, None),
    (f"{CONFIGS} cast(value as numeric) < 86400000", 1, None),
    (f"(select max(value) as m from {CONFIGS} 1 group by topic) where m", 2,
     None),

    (f"{DAY} >= now()", 0, "that day is missing"),
    (f"{DAY} between '2020-01-01 02:00' and '2020-01-01 06:00'", 0,
     "that day is missing"),
    (f"{DAY} between '2020-01-01 00:00' and now()", 1, None),
    (f"{DAY} <= now() and date('now') >= date(committed_at)", 1, None),
    (f"{DAY} = '2020-01'", 0, "never equals a month"),
    (f"{DAY} > '2020-01'", 1, None),
    ("offsets where date(committed_at, 'Europe/Berlin') > '2020-01-01'", 0,
     "modifier 'Europe/Berlin'"),
    ("offsets where date(committed_at / 1000, 'UNIXEPOCH', 'localtime',"
     " '+01:00', 'start of month') > '2020-01-01'", 1, None),
    ("offsets where time(committed_at) > '3:00'", 0, "two digits"),
    ("offsets where time(committed_at) >= '00:00'", 1, None),

    ("partitions where bytes > '1KB'", 0, "a unit"),
    ("lag where lag < '1,000'", 1, "a unit"),
    ("lag where lag = '2s'", 0, "a unit"),
    ("topics where partitions = 'one'", 0, "a unit"),
    ("lag where partition = 't-0'", 0, "a unit"),
    ("offsets where partition = 'p1'", 0, "a unit"),
    ("partitions where bytes > '1' and topic != '1m'", 2, None),
    ("groups where state > '1m'", 1, None),

    ("groups where state = 'empty'", 0, "write 'Empty'"),
    ("(select state as s from Groups) where s in ('PREPARING_REBALANCE')", 0,
     "write 'PreparingRebalance'"),
    ("brokers where 'Live' != state", 1, "write 'live'"),
    ("acls where resource_type = 'TransactionalId'", 0, "'transactional_id'"),
    (f"{RECORDS} codec = 'NONE'", 0, "write 'none'"),
    ("groups where state in ('Empty', 'Dead')", 1, None),
    ("groups where state = 'empty' collate nocase", 1, None),
    ("groups where lower(state) = 'empty'", 1, None),
])
def test_a_doubtful_comparison_warns(folder, source, count, warning):
    done = run(folder, "sql", "--csv", f"select count(*) as n from {source}")
    assert done.stdout.split() == ["n", str(count)]
    if warning is None:
        assert done.stderr == ""
    else:
        (line,) = done.stderr.splitlines()
        assert line.startswith("warning: ") and warning in line


def test_each_listed_word_of_a_column_is_known(folder):
    """The reference lists them; a new one needs a place in rewrite_words.c."""
    queries = []
    for table, text in re.findall(r"\n### `(\w+)`\n(.*?)(?=\n#|$)", PAGE, re.S):
        for column, about in re.findall(
                r"\n\| `(state|kind|stage|mode|event|cause|codec)` \| (.*)",
                text):
            about = re.sub(r"(as in|type) `\w+`|never `codec`", "", about)
            queries += [(f"select 1 from {table} where 0 and {column} ="
                         f" '{word.swapcase()}';", word)
                        for word in re.findall(r"`(\w+)`", about)]
    done = run(folder, "sql", "".join(query for query, _ in queries))
    assert len(queries) > 50
    assert re.findall(r"write '(.*)'", done.stderr) == [
        word for _, word in queries]


def test_the_queries_of_the_manual_get_no_warning(folder):
    queries = [query for page in (clients.ROOT / "core/docs").rglob("*.md")
               for query in re.findall(r"```sql\n(.*?)```", page.read_text(),
                                       re.S)]
    assert len(queries) > 15
    for query in queries:
        query = re.sub(r"topic = '[^']*'", "topic = 't'", query)
        # This broker has not run for a night.
        assert not re.sub(
            "warning: (lag_)?history (has no|begins|is empty).*\n", "",
            run(folder, "sql", query).stderr), query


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
