"""Lookups, joins, windows, SQL and `--where` agree on what a key is."""
import decimal
import itertools
import json
import subprocess
import time
import uuid

import pytest

from clients import PROGRAM
from pipelines import Operator
from registered import Clients
from registries import framed, record, serving_registry

pytestmark = pytest.mark.ours

HOUR_AGO = (int(time.time()) // 60 - 60) * 60_000
JOIN = """pipelines.P = { from = { "T.a", "T.b" }, to = "T.out",
  processor = { "join", %s } }"""
FIND = """pipelines.P = { from = "T.a", to = "T.out", lookup = "T.table",
  processor = "find" }"""
SCRIPT = """return { api = 2, on_record = function(record)
  tm.emit { value = tm.lookup("T.table", record.key) or "-" } end }"""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with serving_registry(tmp_path_factory.mktemp("keys")) as made:
        made.registry.call("PUT", "/config", {"compatibility": "NONE"})
        yield made


class Case(Clients):
    """Has its own topics T.a, T.b, T.table and T.out, and the pipeline P."""

    def __init__(self, one):
        super().__init__(one.broker.bootstrap, one.registry.url)
        self.op = Operator(one.path, one.broker.dir())
        self.name = "t" + uuid.uuid4().hex[:8]
        self.id = self.avro(record("K", id="long"))
        self.run("", "apply", "--yes", code=0)

    def named(self, text):
        return text.replace("T.", self.name + ".").replace(
            ".P ", f".{self.name} ")

    def run(self, config, *words, code=2):
        (self.op.path / "plugins/find.lua").write_text(self.named(SCRIPT))
        (self.op.path / "config.lua").write_text(self.named("""pipelines = {}
          topics = { ["T.a"] = { partitions = 1 }, ["T.b"] = { partitions = 1 },
            ["T.out"] = { partitions = 1 }, ["T.table"] = { partitions = 1,
              config = { ["cleanup.policy"] = "compact" } } }
        """ + config))
        return self.op.run(*words or ["plan"], code=code)

    def apply(self, config):
        return self.run(config, "apply", "--yes", "--force", code=0)

    def put(self, topic, key, value="1"):
        self.send(f"{self.name}.{topic}", key, value, timestamp=HOUR_AGO)

    def fill(self, topic, key, count):
        self.op.send(f"{self.name}.{topic}", *(
            {"key": key(n), "value": "1"} for n in range(count)))

    def output(self, count):
        self.op.status(self.name, lag=0)
        return self.op.read(self.name + ".out", count)

    def sql(self, query):
        return [list(row.values())
                for row in self.op.rows("sql", self.named(query))]

    def where(self, *conditions):
        return [row["offset"] for row in self.op.rows(
            "consume", self.name + ".a", "--to", "end",
            *(f"--where={text}" for text in conditions))]


@pytest.fixture
def case(one):
    return Case(one)


def test_a_join_pairs_the_keys_that_a_lookup_takes_as_equal(case, tmp_path):
    either = case.avro(record("E", id=["null", "long"], shop=["null", "long"]))
    keys = [
        "7", "8", (case.avro("long"), 7), (case.avro("string"), "7"),
        (case.id, {"id": 7}), (case.id, {"id": 8}),
        (case.protobuf(tmp_path, "string id = 1;"), {"id": "7"}),
        (case.json(type="object"), {"id": 7.0}),
        (either, {"id": 7, "shop": None}), (either, {"id": None, "shop": 7}),
        (either, {"id": 7, "shop": 8}), (either, {"id": 8, "shop": 7}),
        '{"shop": 8, "id": "7", "x": null}', framed(99999, b'"7"'), "\xff7"]
    pairs = list(itertools.product(range(len(keys)), repeat=2))
    found = set()
    # Each key has a lookup of its own, because namesakes hide each other.
    for first in range(0, len(keys), 8):
        names = {f"{case.name}.{n}": n
                 for n in range(len(keys))[first:first + 8]}
        listed = "{" + ",".join(map(repr, names)) + "}"
        (case.op.path / "plugins/all.lua").write_text(f"""return {{ api = 2,
          on_record = function(record) for _, topic in ipairs {listed} do
            local row = tm.lookup(topic, record.key)
            if row then tm.emit {{ value = record.value .. " " .. row }} end
          end end }}""")
        topics = f"""for _, name in ipairs {listed} do
          topics[name] = topics["T.table"] end topics["T.o{first}"] = {{}} """
        case.apply(topics)
        for n in names.values():
            case.put(n, keys[n], str(n))
        for n, key in enumerate(keys if first == 0 else []):
            case.put("a", key, str(n))
        case.apply(topics + f"""pipelines.{case.name}{first} = {{ from = "T.a",
          to = "T.o{first}", lookup = {listed}, processor = "all" }}""")
        case.op.status(f"{case.name}{first}", lag=0)
        for value in case.op.values(f"{case.name}.o{first}", 1):
            a, b = map(int, value.split())
            found |= {(a, b), (b, a)}
    assert {(0, 4), (4, 6), (4, 8), (0, 9), (10, 12)} <= found
    assert not {(4, 9), (10, 11), (0, 10), (1, 4)} & found

    for n, key in enumerate(keys):
        case.put("b", key, str(n))
    assert "warning" not in case.apply(JOIN % "")
    assert sorted(tuple(json.loads(row["value"]).values())
                  for row in case.output(1)) == [p for p in pairs if p in found]


@pytest.mark.parametrize("first", ["a", "b"])
def test_a_pair_has_the_key_of_the_first_source(case, first):
    case.apply(JOIN % "")
    keys = {"a": ["1", (case.id, {"id": 2})], "b": [(case.id, {"id": 1}), "2"]}
    for topic in sorted(keys, key=first.__ne__):
        for key in keys[topic]:
            case.put(topic, key, None)
        case.op.status(case.name, lag=0)
    assert [row.get("decoded_key", row.get("key")) for row in case.output(2)
            ] == ["1", '{"id":2}']


def test_plain_json_does_not_equal_the_value_of_its_field(case):
    case.apply(JOIN % "")
    for topic, key in [("a", '{"id":1}'), ("b", "1"), ("a", "2"),
                       ("b", '{"id":2}'), ("a", "3"), ("b", "3")]:
        case.put(topic, key)
        case.op.status(case.name, lag=0)
    assert [row["key"] for row in case.output(1)] == ["3"]


def test_two_formats_with_one_text_give_each_pair_once(case):
    case.put("a", '{"id":7}', "1")
    case.put("a", (case.id, {"id": 7}), "2")
    case.apply(JOIN % "")
    case.op.status(case.name, lag=0)
    case.put("b", '{"id": 7}')
    case.put("b", "7")
    assert len(case.output(4)) == 4


def test_a_window_counts_equal_keys_under_the_first_of_them(case):
    shop = case.avro(record("S", shop="long"))
    for key in [(case.id, {"id": 1}), "1", '{"id": 1}', (shop, {"shop": 1}),
                "2", (case.id, {"id": 2}), (shop, {"shop": 2}),
                (case.id, {"id": 2}), None, (case.id, {"id": 3})]:
        case.put("a", key)
    case.apply("""pipelines.P = { from = "T.a", to = "T.out",
      processor = "window" }""")
    assert {row["key"]: json.loads(row["value"])["count"]
            for row in case.output(6)} == {
        '{"id":1}': 3, '{"shop":1}': 1, "2": 3, '{"shop":2}': 1, None: 1,
        '{"id":3}': 1}


def test_the_plan_warns_of_a_join_without_pairs(case):
    case.put("a", (case.avro(record("W", shop="string", id="long")),
                   {"shop": "secret", "id": 7}), '{"id":1}')
    assert "warning" not in case.run(JOIN % "")
    case.put("b", "7", '{"id":2}')
    plan = case.run(JOIN % "")
    assert case.named(
        'no pair in the last 2 records: a key of "T.a" is a record with the '
        'fields id, shop, and a key of "T.b" is a number') in plan
    assert "secret" not in plan
    plan = case.run(JOIN % "by = 'id'")
    assert "no pair in the last 2 records: check that the fields of" in plan
    case.put("b", "7", '{"id":1}')
    assert "warning" not in case.run(JOIN % "by = 'id'")


def test_the_plan_shows_no_field_of_a_key_of_a_masked_topic(case):
    case.put("a", '{"ada":1,"bob":2}', "{}")
    case.put("b", "7")
    plan = case.run(JOIN % "" + """topics["T.a"].serializers = {
      { "redact", mask = { "card" }, on = "fetch" } }""")
    assert "no pair" in plan
    assert "ada" not in plan


def test_parts_of_two_sources_need_not_have_a_pair(case):
    case.fill("a", str, 10_100)
    case.put("b", "1")
    assert "no pair" not in case.run(JOIN % "")
    case.put("table", (case.id, {"id": 1}))
    assert "no pair" not in case.run(JOIN.replace("T.b", "T.table") % "")
    case.put("out", '{"a":1,"b":2}')
    assert "no pair" in case.run("""pipelines.P = { from = { "T.a", "T.out" },
      to = "T.b", processor = "join" }""")


def test_the_plan_warns_of_a_lookup_that_finds_nothing(case):
    case.put("a", None)
    case.put("table", (case.id, {"id": 7}))
    assert "warning" not in case.run(FIND)
    case.put("a", "customer-7")
    assert case.named(
        'tm.lookup finds no row of "T.table" in 1 call; a key of that topic is '
        "a record with the field id") in case.run(FIND)
    case.put("a", "7")
    assert "warning" not in case.run(FIND)


def test_an_empty_or_partly_loaded_lookup_gives_no_warning(case):
    case.put("a", "k0")
    assert "warning" not in case.run(FIND)
    case.fill("table", "k{}".format, 20_100)
    assert "warning" not in case.run(FIND)


@pytest.fixture
def mixed(case, tmp_path):
    """The offsets 0 to 3 have a key whose field `id` is 7."""
    for key in [(case.id, {"id": 7}),
                (case.protobuf(tmp_path, "int32 id = 1;"), {"id": 7}),
                (case.json(type="object"), {"id": 7}), '{"id":7}',
                (case.id, {"id": 8}), None]:
        case.put("a", key, (case.id, {"id": 8}))
    return case


def test_sql_has_the_decoded_key(mixed):
    of_a = " from records where topic = 'T.a' "
    assert mixed.sql(f"""select offset, decoded ->> 'id' as v {of_a}
        and decoded_key ->> 'id' = 7""") == [[n, 8] for n in range(4)]
    assert mixed.sql(f"select decoded_key ->> 'id' as id, count(*) {of_a}"
                     "group by 1") == [[None, 1], [7, 4], [8, 1]]
    assert mixed.sql(f"select decoded_key, decoded {of_a} limit 1") == [
        ['{"id":7}', '{"id":8}']]
    assert len(mixed.sql(f"select * {of_a}")[0]) == 7
    said = mixed.op.run("sql", mixed.named(f"select key ->> 'id' {of_a}"),
                        code=1)
    assert "decoded_key ->> 'id'" in said
    assert "skip" not in said


def test_the_decoded_key_follows_the_rules_of_its_topic(mixed):
    mixed.apply("""topics["T.a"].serializers = {
        { "redact", mask = { "id" }, on = "fetch" } }
      topics["T.b"].config = { ["tidemark.decode"] = false }
      views = { ["T.v"] = { from = "T.a", where = { key = '{"id":7}' } } }""")
    mixed.put("b", (mixed.id, {"id": 7}))
    query = ("select decoded_key, decoded from records where topic = 'T.%s' "
             "limit 1")
    row = mixed.op.read(mixed.name + ".a")[0]
    assert mixed.sql(query % "a") == mixed.sql(query % "v") == [
        [row["decoded_key"], row["decoded"]]] == [['{"id":7}', '{"id":0}']]
    assert mixed.sql("select decoded_key = key from records "
                     "where topic = 'T.b'") == [[1]]


def test_where_tests_the_fields_of_a_key(mixed):
    assert mixed.where("key.id=7") == [0, 1, 2, 3]
    assert mixed.where("key.id>7", "value.id=8") == [4]
    assert mixed.where("key.id=7", "value.id=7") == []
    assert mixed.where("key.id", "!key.shop") == [0, 1, 2, 3, 4]


def test_where_compares_a_decimal_key_as_a_number(case):
    key = case.avro(record("D", id={"type": "bytes", "logicalType": "decimal",
                                    "precision": 5, "scale": 2}))
    for text in "9.50", "10.00":
        case.put("a", (key, {"id": decimal.Decimal(text)}))
    assert case.where("key.id>9.6") == case.where("key.id=10") == [1]


def test_where_names_the_field_that_no_key_has(mixed):
    done = subprocess.run(
        [PROGRAM, "consume", mixed.name + ".a", "--to", "end", "--data",
         mixed.op.data, "--where", "key.id=7", "--where", "key.shop=1"],
        capture_output=True, text=True, timeout=120, check=True)
    assert 'no record has the field "key.shop"' in done.stderr


def test_where_finds_a_registered_key_by_its_value(mixed):
    mixed.put("a", "7")
    mixed.put("a", (mixed.avro("string"), "7"))
    mixed.put("a", (mixed.avro(record("W", id="int", n="int")),
                    {"id": 7, "n": 7}))
    assert mixed.where("key=7") == [0, 1, 2, 6, 7]
    assert mixed.where("key!=7") == [3, 4, 8]


def test_a_view_refuses_the_fields_of_a_key(case):
    assert "only `consume --where`" in case.run("""views = { v = {
      from = "T.a", where = { ["key.id"] = 7 } } }""", code=1)


def test_two_numbers_that_look_like_a_letter_with_an_id_differ(case):
    case.apply("""pipelines.P = { from = "T.a", to = "T.out",
      processor = { "window", size = "1s", grace = "1m" } }""")
    for schema_id in 0, 255:
        case.put("a", framed(schema_id, b'"A"'))
    assert [json.loads(row["value"])["count"]
            for row in case.output(2)] == [1, 1]
