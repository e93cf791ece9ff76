"""Fields of JSON in `records`: SQLite's results, in little memory.

SQL_SEEDS=100 compares more queries with SQLite's own operators."""
import json
import os
import random
import subprocess

import pytest

import clients
from calls import append, create
from plain_sqlite import as_stored, plain_answers
from records import batch
from serving import serving
from sql_command import ask, rows
from suite import command_words

pytestmark = pytest.mark.ours

NAMES = ["a", "b", "c_1"]
SCALARS = ['"x"', '"X"', '"\\u0078"', '"1"', '""', '"K\\u00f6ln"', '"Köln"',
           '"a\\"b"', '"[1]"', "1", "1.0", "-0", "2.5", "1e2", "0.1", "true",
           "false", "null", "9223372036854775807", "9223372036854775808",
           f'"{"long" * 300}"']
ODD = [b"", b"x", b'{"a":1', b'{"a":1} x', b"{a:1}", b'{"a":01}', b"\xff",
       b'{"a":"\xff"}', b'{"a":1}\0', b'{"a":"\t"}',
       b'{"a":1,"b":' + b"[" * 200 + b"]" * 200 + b"}"]
STEPS = [".a", ".a", ".b", ".c_1", '."a"', "[0]", "[1]", "[#-1]"]
FORMS = ["{} ->> {}", "{} ->> {}", "{} -> {}", "json_extract({}, {})",
         "json_type({}, {})", "json_array_length({}, {})", "({}) ->> {}",
         "json_array(json_extract({}, {}))", "json_array({} -> {})",
         "{} -> {} ->> 'a'", "iif(json_valid({0}), {0} ->> {1}, null)"]
QUERIES = [
    "select offset, {f}, {g} from {t} order by offset",
    "select {f} as f, count(*) from {t} group by f",
    "select {f}, {g}, count(1) from {t} group by 1, 2 order by 3 desc, 1, 2",
    "select {f} as f, count(*), min({g}) from {t} and {h} is not null"
    " group by f having count(*) > 1",
    "select count(*), count(distinct {g}) from {t} and"
    " ({f} is null or offset % 3 = 0) group by {f}",
    "select {f} as f, count(*), count({g}), total({h}) from {t} group by f",
    "select {f} as f, count(*), max(offset) from {t} group by f",
    "select {f} as f, count(*) filter (where {g}) from {t} group by f",
    "select {f} as f, count(*), count(*) over () from {t} group by f",
    "select topic, count(*) from {t} and {f} is not null group by topic",
    "select distinct {f} from {t} order by 1",
    "select offset from {t} order by {f} desc, offset limit 9",
    "select count(*) from {t} and key = {f}",
    'select "{f}", "count(*)" from (select {f}, count(*) from {t} group by 1)',
    "select {f} from {t} union select {g} from {t} order by {f}",
    "select {f}, count(*) from (select 1 as n union select 2) left join {j}"
    " group by 1",
    "select {f}, count(*) from (select 1 as n union select 2) left join ({u})"
    " on topic = '{name}' and offset < 9 group by 1",
    "select (select {f} from (select 1)) as f, count(*) from {t} group by f",
    "select n, (select count(*) from {t} and offset >= n group by {f} limit 1)"
    " from (select 1 as n union select 20)",
]


def document(luck, depth=0):
    kind = luck.random() + depth / 4
    if kind > 0.9:
        return luck.choice(SCALARS)
    parts = [document(luck, depth + 1) for _ in range(luck.randrange(4))]
    if luck.random() < 0.25:
        return f"[{', '.join(parts)}]"
    return "{" + ",".join(f' "{luck.choice(NAMES)}": {p}' for p in parts) + "}"


def field(luck, columns):
    path = "".join(luck.choices(STEPS, k=luck.choice([0, 1, 1, 1, 2, 3])))
    form, path = luck.choice(FORMS), f"'${path}'"
    if "json_" not in form and luck.random() < 0.4:
        path = luck.choice(["'a'", "'c_1'", "0", "'[1]'", "('$.' || 'b')"])
    return form.format(luck.choice(columns), path)


def query(luck, name):
    shape = luck.choice(QUERIES)
    columns = luck.choice([["value"], ["r.value"], ["decoded"], ["key"],
                           ["value", "key", "headers"]])
    if "{u}" in shape:
        columns = ["value"]
    fields = {letter: field(luck, columns) for letter in "fgh"}
    if '"{f}"' in shape:
        shape = shape.replace('"{f}"', '"{quoted}"')
    return shape.format(
        **fields, quoted=fields["f"].replace('"', '""'), name=name,
        t=f"records r where topic = '{name}'",
        j=f"records r on topic = '{name}' and offset < n * 9 - 9",
        u="records cross join (select 1)")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("sql"), {}) as served:
        yield served


def fill(site, topic, values, headers=(), key=None):
    with site.connect() as raw:
        create(raw, topic)
        for i in range(0, len(values), 500):
            part = values[i:i + 500]
            append(raw, topic, batch(part, key=key,
                                     headers=[headers] * len(part)))


def answer(site, text):
    done = subprocess.run(
        [clients.PROGRAM, *command_words(["sql", "--json", text]),
         "--data", site.broker.dir()],
        capture_output=True, timeout=100, check=False)
    if done.returncode != 0:
        assert b"malformed JSON" in done.stderr, (text, done.stderr)
        return "malformed JSON"
    return [json.loads(line, object_pairs_hook=list)
            for line in done.stdout.splitlines()]


@pytest.mark.parametrize("seed", range(int(os.environ.get("SQL_SEEDS", "2"))))
def test_random_queries_of_fields_agree_with_sqlite(site, seed):
    luck, name = random.Random(seed), f"random{seed}"
    pool = [None, *(document(luck).encode() for _ in range(40))]
    values, keys = luck.choices(pool, k=120), luck.choices(pool, k=120)
    if seed % 2:
        values[60:60] = luck.sample(ODD, 3)
        keys += [b"1"] * 3
    fill(site, name, values, key=keys, headers=[("a", b"1")])
    queries = [query(luck, name) for _ in range(100)]
    for text, plain in zip(queries, plain_answers(
            "create table records(topic text, offset integer, key text,"
            " value text, decoded text, headers text)",
            "insert into records values (?, ?, ?3, ?4, ?4, '{\"a\":\"1\"}')",
            [(name, i, as_stored(key), as_stored(value)) for i, (key, value)
             in enumerate(zip(keys, values, strict=True))],
            queries), strict=True):
        if "b'" not in repr(plain):  # --json spells such bytes otherwise
            assert repr(answer(site, text)) == repr(plain), text


def test_each_unusual_value_gives_the_result_or_error_of_sqlite(site):
    fill(site, "odd", ODD)
    queries = [f"select {result} from records where topic = 'odd' and"
               f" offset = {offset}" for offset in range(len(ODD))
               for result in ("hex(value ->> 'a')", "json_valid(value)")]
    assert [answer(site, text) for text in queries] == plain_answers(
        "create table records(topic, offset, value)",
        "insert into records values ('odd', ?, ?)",
        list(enumerate(map(as_stored, ODD))), queries)


@pytest.fixture(scope="module")
def orders(site):
    """The values have 8 MB, and a sort of the countries needs 2 MB."""
    fill(site, "orders", [
        b'{"note":"%s","country":"%s","total":%d}' % (
            b"x" * 160, b"US" if i % 4 else b"DE", i % 2)
        for i in range(40_000)],
        headers=[("trace.id", b"7"), ("x", b"x" * 160)])
    return site.broker.dir()


ORDERS = "from records r where topic = 'orders' and timestamp > 0"


@pytest.mark.parametrize("result, memory, expected", [
    ("value ->> 'country' as k, count(*)", "1MiB", 30_000),
    ("json_extract(r.decoded, '$.country') k, count(1)", "1MiB", 30_000),
    ("headers ->> 'trace.id' as k, count(*)", "1MiB", 40_000),
    ("iif(json_valid(value), value ->> 'country', null) k, count(*)", "1MiB",
     30_000),
    ("value ->> 'country' as k, sum(value ->> 'total')", "5MiB", 20_000),
])
def test_grouping_by_a_field_keeps_no_values(
        orders, result, memory, expected, monkeypatch):
    # ASan would hold freed memory beyond the limit of the process.
    monkeypatch.setenv("ASAN_OPTIONS", "quarantine_size_mb=1")
    found = rows(orders, f"select {result} {ORDERS} group by k", "--memory",
                 memory)
    assert list(found[-1].values())[1] == expected


def test_sorting_by_a_field_keeps_no_values(orders):
    text = f"select offset {ORDERS} order by value ->> 'total'"
    assert len(rows(orders, text, "--memory", "5MiB")) == 40_000
    assert rows(orders, f"select distinct value ->> 'total' as n {ORDERS}",
                "--memory", "1MiB") == [{"n": 0}, {"n": 1}]


def test_the_remedy_for_lack_of_memory_works(orders):
    said = ask(orders, f"select key, sum(length(value)) {ORDERS} group by key",
               "--memory", "5MiB", code=1)
    assert "materialized" in said and "--memory" in said
    assert rows(orders, "with r as materialized (select key, length(value) as n"
                f" {ORDERS}) select count(n) as n from r group by key",
                "--memory", "5MiB") == [{"n": 40_000}]


def test_a_query_may_have_more_fields_than_there_are_hidden_columns(site):
    fill(site, "wide", [json.dumps({f"f.{i}": i for i in range(40)}).encode()])
    fields = ", ".join(f"value ->> 'f.{i}'" for i in range(40))
    row, = rows(site.broker.dir(), f"select {fields}, count(*) from records"
                " where topic = 'wide' group by 1")
    assert list(row.values()) == [*range(40), 1]


def test_a_column_of_a_join_may_be_that_of_the_other_table(orders):
    assert rows(orders, """
        select value ->> 'a' as a from (select 1) cross join records r
        on topic = 'orders' and offset = 0
        right join (select '{"a":1}' as value) using (value)""") == [{"a": 1}]


def test_a_left_join_counts_its_rows_without_a_record(orders):
    assert rows(orders, """
        select value ->> 'a' as a, count(*) as n from brokers
        left join records on topic = 'orders' and offset < 0 group by a
        """) == [{"a": None, "n": 1}]


def test_a_compound_query_sorts_by_the_field_of_its_first_part(orders):
    assert rows(orders, f"""
        select value ->> 'total' as n from (select '{{"total":2}}' as value)
        union select 1 {ORDERS} order by value ->> 'total' desc
        """) == [{"n": 2}, {"n": 1}]


def test_a_query_that_names_a_hidden_column_gets_an_error(orders):
    for condition in ("[$1] > 1, offset", "[$2] > 1, key ->> 'a'"):
        assert "internal" in ask(
            orders, f"select value ->> 'country' as k, count(*) {ORDERS} and"
            f" iif({condition}, 1) group by value ->> 'country'", code=1)


def test_a_name_may_contain_dots_or_escapes(site):
    value = json.dumps({
        "http.status": 200, "address": {"city": "Bonn"}, "größe": 4, "7": 5,
        "2fa": 6, "a": {"b": "inner", "c.d": [8]}, "a.b": "whole",
        "e.f": {}, "e": {"f": {"g": 9}}, "_meta": {"id": 10}}).encode()
    fill(site, "dots", [value], headers=[("__dlq.errors.group", b"g")])
    for source in ("records", "(select * from records)"):
        for expression, expected in {
                "headers ->> '__dlq.errors.group'": "g",
                "value ->> 'http.status'": 200,
                "value ->> ('http.' || 'status')": 200,
                "cast(value as blob) ->> 'http.status'": 200,
                "cast(value as blob) ->> 'address.city'": "Bonn",
                "value -> 'address.city'": '"Bonn"',
                "value ->> '_meta.id'": 10, "value ->> 'größe'": 4,
                "json_extract(value, '$.größe')": 4,
                "value ->> '7'": 5, "value ->> '2fa'": 6,
                "value ->> 'a.b'": "whole", "value ->> '$.a.b'": "inner",
                "value ->> 'a.c.d[0]'": 8, "value -> 'a' ->> 'c.d.0'": 8,
                "value ->> 'e.f.g'": 9, "value ->> 'http'": None}.items():
            assert rows(site.broker.dir(), f"select {expression} as x from"
                        f" {source} where topic = 'dots'") == [{"x": expected}]


def test_a_number_in_a_short_path_is_an_index_also_in_unusual_json(site):
    value = b'{"items":[{"sku":"A"}],"grid":[[1,2]],"7":{"8":9},"city":"%s"}'
    fill(site, "indexes", [value % b"Ulm", value % b"K\xf6ln"])
    assert rows(site.broker.dir(), """select value ->> 'items.0.sku' as a,
        value ->> 'grid.0[#-1]' as b, value ->> '7.8' as c
        from records where topic = 'indexes'""") == [
            {"a": "A", "b": 2, "c": 9}] * 2
