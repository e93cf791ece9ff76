"""`records` of views, and of masked topics for users who see the mask."""
import json

import pytest

import calls
from formats import record
from records import batch
from secure import BOSS, running
from txn import Producer
from viewing import order, packed
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """
local mask = { { "redact", mask = { "card" }, on = "fetch" } }
topics = {
  orders = { partitions = 2, serializers = mask,
             config = { ["retention.ms"] = -1 } },
  typed = { serializers = mask },
  paid = { serializers = mask },
  large = { serializers = mask },
  marks = { serializers = { "moody" } },
  fragile = { serializers = { { "moody", on_fetch_error = "mark" } } },
}
views = {
  german = { from = "orders", where = { ["value.country"] = "DE" },
             select = { "id" } },
  payments = { from = "paid" },
  brittle = { from = "fragile" },
}
"""
MOODY = """return { api = 1, kind = "serializer", name = "moody",
  version = "1.0.0", on_fetch = function(record)
    while record.value == "spin" do end
    if record.value == "own" then
      return { value = tm.NULL, headers = { ["tidemark.mark"] = "private" } }
    end
    assert(record.value == "fine", "it is 4111")
    return "masked"
  end }
"""
CARD = "4111"
COUNT = 1000


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """Each seventh order is German."""
    folder = tmp_path_factory.mktemp("masks")
    (folder / "config.lua").write_text(CONFIG)
    (folder / "plugins").mkdir()
    (folder / "plugins/moody.lua").write_text(MOODY)
    with (running(CONFIG=str(folder / "config.lua")) as secure,
          secure.connect(BOSS) as raw):
        for first in range(0, COUNT, 100):
            ids = range(first, first + 100)
            calls.append(raw, "orders", packed(
                [order(n, "US" if n % 7 else "DE", card=CARD) for n in ids],
                ("none", "gzip", "snappy", "lz4", "zstd")[first // 100 % 5],
                key=[b"k%d" % n for n in ids], timestamp=1000 + first,
                headers=[[("trace", b"t")]] * 100))
        calls.append(raw, "orders", batch([b"{}", None]), partition=1)
        secure.add_user("ann", "--read", "*", "--allow-reveal")
        secure.add_user("bob", "--read", "german")
        secure.ann, secure.bob = secure.remote("ann"), secure.remote("bob")
        secure.raw = raw
        yield secure


def select(user, query):
    return [tuple(row.values()) for row in user.rows(query)]


def consumed(user, topic):
    rows = map(json.loads, user.run("consume", topic, "--to", "end", "--json",
                                    code=0)[1].splitlines())
    return sorted((r["partition"], r["offset"], r["timestamp"], r["key"],
                   r["value"], len(r["headers"])) for r in rows)


@pytest.mark.parametrize("topic, count", [("orders", COUNT + 2),
                                          ("german", COUNT // 7 + 1)])
def test_a_query_gets_what_consume_shows(shop, topic, count):
    wanted = consumed(shop.ann, topic)
    assert len(wanted) == count and CARD not in str([r[4] for r in wanted])
    query = ("select partition, offset, timestamp, key, {}, (select count(*)"
             f" from json_each(headers)) from records where topic = '{topic}'")
    for column in ("value", "decoded"):
        assert select(shop.ann, query.format(column)) == wanted
    for condition, holds in (
            ("true", lambda r: True),
            ("offset between 95 and 707", lambda r: 95 <= r[1] <= 707),
            ("offset in (7, 8, 994)", lambda r: r[1] in (7, 8, 994)),
            ("timestamp between 1250 and 1500",
             lambda r: 1250 <= r[2] <= 1500),
            ("timestamp > now()", lambda r: False)):
        rows = [r for r in wanted if r[0] == 0 and holds(r)]
        for way, step in (("asc", 1), ("desc", -1)):
            assert select(shop.ann, query.format("value") + " and partition ="
                          f" 0 and {condition} order by offset {way}") == rows[
                              ::step], (condition, way)


def test_no_condition_tests_a_hidden_value(shop):
    def count(user, topic, condition):
        return select(user, "select count(*) from records where topic ="
                      f" '{topic}' and {condition}")[0][0]

    boss = shop.remote()
    for condition in (f"value like '%{CARD}%'", "batch_bytes > 0",
                      f"partition = 0 and value ->> 'card' = '{CARD}'"):
        assert count(boss, "orders", condition) >= COUNT
        assert count(shop.ann, "orders", condition) == 0
        assert count(boss, "german", condition) == 0
    assert count(shop.bob, "german", "true") == COUNT // 7 + 1
    assert count(shop.bob, "german", "offset = 1") == 0
    assert select(shop.bob, "select name, count(*) from topics t join records r"
                  " on r.topic = t.name") == [("german", COUNT // 7 + 1)]
    assert select(shop.ann, "select codec, batch_offset from records where"
                  " topic = 'orders' and offset = 150") == [("gzip", 100)]
    assert select(shop.ann, "select count(*) from records a join records b"
                  " on b.topic = 'orders' and b.partition = a.partition and"
                  " b.offset = a.offset where a.topic = 'german' and"
                  f" a.offset < 70 and b.value not like '%{CARD}%'") == [(10,)]


def test_a_view_needs_read_on_itself_and_gives_none_on_its_source(shop):
    for topic in ("orders", "brittle"):
        assert f'needs read on topic "{topic}"' in shop.bob.run(
            "sql", f"select * from records where topic = '{topic}'", code=1)[2]
    assert shop.run("sql", "--csv", "select value ->> 'id' as id from records"
                    " where topic = 'german' limit 2") == "id\n0\n7\n"


def test_a_withheld_value_looks_as_it_does_for_consumers(shop):
    calls.append(shop.raw, "marks", batch([b"fine", b"own"]))
    rows = select(shop.ann, "select value, headers from records"
                  " where topic = 'marks'")
    assert [value for value, _ in rows] == ["masked", "private"]
    assert json.loads(rows[1][1]) == {"tidemark.mark": "private"}
    error = shop.ann.run("sql", "select value ->> 'a' from records"
                         " where topic = 'marks'", code=1)[2]
    assert "offset 0 is not JSON" in error and "fine" not in error
    calls.append(shop.raw, "marks", batch([b"other"]))
    error = shop.ann.run("sql", "select value from records"
                         " where topic = 'marks'", code=1)[2]
    assert "marks-0 from offset 2 on" in error and CARD not in error


def test_avro_is_masked_and_then_decoded(shop):
    calls.verb(shop.raw, "registry.request", method="POST",
               target="/subjects/typed-value/versions", body=json.dumps({
                   "schema": json.dumps(record("O", id="int", card="string"))}))
    calls.append(shop.raw, "typed", batch([b"\0\0\0\0\1\x0e\x084111"]))
    [(decoded, number, place)] = select(
        shop.ann, "select decoded, decoded ->> 'id', instr(value, '4111')"
        " from records where topic = 'typed'")
    assert (number, place) == (7, 0) and CARD not in decoded


def test_a_scan_keeps_only_a_part_of_large_records(shop):
    values = [order(n, "DE", pad="x" * 400_000) for n in range(25)]
    calls.append(shop.raw, "large", packed(values, "zstd"))
    for way, step in (("asc", 1), ("desc", -1)):
        assert select(shop.ann, "select value ->> 'id' from records where topic"
                      f" = 'large' and partition = 0 order by offset {way}"
                      ) == [(n,) for n in range(25)][::step]


def test_only_committed_records_count(shop):
    with Producer(shop.bootstrap, "id", connect=lambda _: shop.connect(
            BOSS)) as producer:
        producer.init()
        for number, end in enumerate((producer.commit, producer.abort) * 2):
            producer.send("paid", order(number, "DE", card=CARD))
            end()
        producer.send("paid", order(4, "DE", card=CARD))
        for topic in ("paid", "payments"):
            for way, step in (("asc", 1), ("desc", -1)):
                assert select(
                    shop.ann, "select offset, value ->> 'id' from records where"
                    f" topic = '{topic}' and partition = 0"
                    f" order by offset {way}") == [(0, 0), (4, 2)][::step]


def test_a_query_fails_while_a_plugin_is_disabled(shop):
    calls.append(shop.raw, "fragile", batch([b"fine"]), batch([b"spin"] * 2))
    until(lambda: calls.fetch(shop.raw, "fragile", 0) and consumed(
        shop.ann, "fragile")[0][4] == "fine", 60)
    for topic in ("fragile", "brittle"):
        _, out, error = shop.ann.run(
            "sql", f"select value from records where topic = '{topic}'", code=1)
        assert "fine" not in out and (
            f"{topic}-0 from offset 0 on: a plugin is disabled" in error)
