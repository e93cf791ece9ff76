"""The history of rates and lag, and the verb `doctor`, on one broker.

A sample is taken every 10 s, so the tests of a file share their waits."""
import json
import pathlib
import time

import pytest

from calls import append, ask, commit, create, fetch, verb
from lag_samples import query
from records import batch
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours

HOUR_MS = 3_600_000
ODD = "billing '\"/<b>ü"


def local(secure, name, **members):
    return ask(secure.data / "admin.sock", {"verb": name, **members})


def rows(secure, query):
    return [tuple(json.loads(line).values())
            for line in secure.run("sql", "--json", query).splitlines()]


def chart(connection, **members):
    """{metric: values}"""
    *found, end = verb(connection, "history.chart", span_ms=HOUR_MS, **members)
    assert end == {"done": True}, end
    return {row["metric"]: row["values"] for row in found}


@pytest.fixture(scope="module")
def shop():
    """Ann may describe "orders" and ODD. `before` has answers from the time
    without a console. The history has traffic of both topics."""
    with running() as secure, secure.connect(BOSS) as raw:
        secure.add_user("ann", "--read", "orders", "--group", "billing*")
        hour_ago = int(time.time() * 1000) - HOUR_MS
        for topic in ("orders", "wages", "idle"):
            create(raw, topic, 2)
        for topic, count in (("orders", 10), ("wages", 1000)):
            append(raw, topic, batch([b"x"] * count, timestamp=hour_ago))
            for group in (ODD, "payroll"):
                assert commit(raw, group, topic, 3) == 0
        secure.before = (query(secure.data, "select * from history")[0],
                         local(secure, "history.chart", span_ms=HOUR_MS))
        local(secure, "console.link")

        def has_traffic():
            for topic in ("orders", "wages"):
                append(raw, topic, batch([b"y" * 1000]), partition=1)
                fetch(raw, topic)
            time.sleep(0.2)
            return all(any(chart(raw, topic=topic)[f"records_{way}_per_second"])
                       for topic in ("orders", "wages")
                       for way in ("in", "out"))

        until(has_traffic, 120)
        yield secure


def test_a_broker_without_a_console_keeps_none(shop):
    table, (answer,) = shop.before
    assert table == []
    assert "run `tidemark console`" in answer["error"]


def test_sql_and_charts_have_the_numbers_of_lag(shop):
    pairs = "select group_id, topic, {} from {} group by 1, 2"
    lag = rows(shop, pairs.format("sum(lag)", "lag"))
    assert lag == [(ODD, "orders", 7), (ODD, "wages", 997),
                   ("payroll", "orders", 7), ("payroll", "wages", 997)]
    for table in ("history", "history_latest"):
        assert rows(shop, pairs.format(
            "max(value)", f"{table} where metric = 'lag'")) == lag
    (least, most), = rows(
        shop, "select min(value), max(value) from history "
        "where metric = 'behind_ms'")
    assert HOUR_MS - 1000 < least <= most < 2 * HOUR_MS
    assert rows(shop, "select distinct topic, metric from history where "
                "group_id is null and value > 0 order by 1, 2") == [
        (topic, f"{what}_per_second") for topic in ("orders", "wages")
        for what in ("bytes_in", "bytes_out", "records_in", "records_out")]

    with shop.connect(BOSS) as raw:
        drawn = verb(raw, "history.chart", span_ms=HOUR_MS, topic="orders")[0]
        assert chart(raw)["lag"][-1] == 2 * (7 + 997)
        assert chart(raw, topic="wages")["lag"][-1] == 2 * 997
        assert chart(raw, group=ODD)["lag"][-1] == 7 + 997
        assert chart(raw, group=ODD, topic="orders")["lag"][-1] == 7
        assert not any(chart(raw, topic="idle")["records_in_per_second"])
    points = [(drawn["first_at"] + i * drawn["step_ms"], value)
              for i, value in enumerate(drawn["values"]) if value is not None]
    assert points == rows(
        shop, f"select at, value from history where topic = 'orders' and "
        f"metric = '{drawn['metric']}' order by at")[:len(points)] != []


def test_a_user_sees_only_what_it_may_describe(shop):
    ann = shop.remote("ann")
    for table in ("history", "history_latest"):
        assert ann.rows(f"select distinct topic, group_id from {table} "
                        "order by 2") == [{"topic": "orders", "group_id": None},
                                          {"topic": "orders", "group_id": ODD}]
    assert ann.rows("select live_history('lag', 'orders', 'payroll') as a, "
                    "live_history('bytes_in_per_second', 'wages', null) as b, "
                    "live_history('lag', 'orders/payroll', null) as c"
                    ) == [{"a": None, "b": None, "c": None}]
    with shop.connect("ann") as raw:
        own = chart(raw, topic="orders")["bytes_in_per_second"]
        assert chart(raw)["bytes_in_per_second"][:len(own)] == own
        for members in ({}, {"topic": "orders"}, {"group": ODD}):
            assert chart(raw, **members)["lag"][-1] == 7
        for members in ({"topic": "wages"}, {"topic": "missing"},
                        {"group": "payroll"}):
            answer, = verb(raw, "history.chart", span_ms=HOUR_MS, **members)
            assert answer["denied"]
        assert verb(raw, "doctor")[0]["denied"]


@pytest.mark.parametrize("span_ms", [None, "1h", 0, -5, 24 * HOUR_MS + 1])
def test_a_bad_span_is_refused(shop, span_ms):
    answer, = local(shop, "history.chart", span_ms=span_ms)
    assert answer["error"].startswith('"span_ms" must be a number from')


@pytest.fixture
def secure():
    with running() as started:
        yield started


def test_the_verb_doctor_has_the_findings_of_the_command(secure):
    with secure.connect(BOSS) as raw:
        create(raw, "trimmed")
        append(raw, "trimmed", batch([b"a", b"b"]))
        assert commit(raw, "late; id", "trimmed", 0) == 0
        secure.run("topic", "trim", "trimmed", "--before", "end", "--yes")
        assert "error" in verb(raw, "doctor", server="anywhere")[-1]
        found = (verb(raw, "doctor", listeners=True)[:-1]
                 + verb(raw, "doctor")[:-1])
    printed = secure.run("doctor", "--json", code=1).splitlines()
    assert found == [json.loads(line) for line in printed]
    assert found[0]["check"] == "server"
    assert "2 records were deleted" in found[-1]["text"]
    assert "group reset 'late; id' --topic" in found[-1]["remedy"]


def wakeups(pid):
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[2])


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_an_idle_broker_sleeps_and_its_history_goes_on(secure):
    pid = secure.broker.pid()

    def is_asleep():
        before = wakeups(pid)
        time.sleep(12)
        return wakeups(pid) == before

    def points(metric):
        return rows(secure, "select at, value from history where metric = "
                    f"'{metric}' order by at")

    with secure.connect(BOSS) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 5, timestamp=int(time.time() * 1000)))
        assert commit(raw, "g", "t", 1) == 0
        local(secure, "console.link")
        until(is_asleep, 200)
        (before_at, before), (at, behind) = points("behind_ms")[-2:]
        assert (at - before_at, behind - before) == (10000, 10000)
        assert {value for _, value in points("lag")} == {4}

        # The group keeps its rate, and the broker stays awake, for twice the
        # time between the two commits. So this step comes first.
        assert commit(raw, "g", "t", 4) == 0
        until(lambda: points("lag")[-1][1] == 1, 60)
        until(is_asleep, 450)
        fetch(raw, "t")
        until(lambda: (0.5,) in rows(
            secure, "select value from history "
            "where metric = 'records_out_per_second'"), 60)
        until(is_asleep, 200)
        append(raw, "t", batch([b"x"] * 20))
        until(lambda: points("lag")[-1][1] == 21, 60)
    assert max(value for _, value in points("records_in_per_second")) == 2
    times = [at for at, _ in points("lag")]
    assert times == list(range(times[0], times[-1] + 1, 10000))
    secure.broker.run("stop", secure.broker.handle)
    secure.broker.assert_clean()
