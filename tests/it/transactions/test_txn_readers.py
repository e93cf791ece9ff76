"""What our own tools, and plugins that read, make of transactions."""
import pathlib

import pytest

import calls
import records
import txn
from http_clients import LISTENER, Pages, value
from records import batch
from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

PLUGINS = {
    "shout": """return { api = 1, on_fetch = function(r)
      if r.value:find "^no" then error("an aborted record") end
      return r.value:upper()
    end }""",
    "check": """return { api = 1, on_produce = function(r)
      if r.value:find "^bad" then return tm.reject("bad") end
    end }""",
    "first": "return { api = 1, partition = function() return 0 end }",
}


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("readers"), PLUGINS, **LISTENER, **{
            "coordinator.initial_rebalance_delay": "0s"}) as one:
        yield one


@pytest.fixture
def raw(shared):
    with shared.connect() as connection:
        yield connection


@pytest.fixture
def p(shared, topic):
    with txn.Producer(shared.broker.bootstrap, topic) as one:
        yield one.init()


def consume(shared, topic, *flags):
    return shared.run("consume", topic, "--to", "end", *flags)[0].split()


def select(shared, query):
    return [tuple(row.values()) for row in shared.rows("sql", query)]


def mix(p, topic):
    """Offsets 0 and 4 commit, 2 and 6 abort; the odd ones are markers."""
    for n in range(2):
        p.send(topic, b"yes%d" % n).commit()
        p.send(topic, b"no%d" % n).abort()
    p.await_markers()


def test_consume_and_sql_show_committed_records(shared, raw, topic, p):
    calls.create(raw, topic)
    mix(p, topic)
    assert consume(shared, topic) == ["yes0", "yes1"]
    assert consume(shared, topic, "--from", "-1") == ["yes1"]

    p.send(topic, b"open")
    calls.append(raw, topic, batch([b"plain"]))
    out, err = shared.run("consume", topic, "--to", "end")
    assert out.split() == ["yes0", "yes1"]
    assert "up to offset 8, where an open transaction begins" in err
    assert consume(shared, topic, "--uncommitted") == [
        "yes0", "no0", "yes1", "no1", "open", "plain"]
    rows = f"select offset, value from records where topic = '{topic}'"
    both = [(0, "yes0"), (4, "yes1")]
    assert select(shared, rows) == both
    assert select(shared, rows + " and timestamp > ago('1h')") == both
    assert select(shared, rows + " and partition = 0 order by offset desc"
                  ) == both[::-1]
    assert shared.rows("plugin", "replay", "first", "--topic", topic
                       )[-1]["records"] == 2

    p.commit().await_markers()
    assert select(shared, rows) == [*both, (8, "open"), (9, "plain")]


@pytest.mark.parametrize("aborts", [
    2, pytest.param(130, marks=pytest.mark.slow)])
def test_sql_does_not_trust_the_index_of_aborts(shared, raw, topic, p, aborts):
    """The broker has the last 120 entries in memory, and rebuilds others."""
    def query():
        process = shared.spawn("sql", "--json", "select value from records "
                               f"where topic = '{topic}'")
        out, err = process.communicate(timeout=60)
        assert "no" not in out
        assert process.returncode == 0 or "run the query again" in err
        return process.returncode == 0 and out

    calls.create(raw, topic)
    for _ in range(aborts):
        p.send(topic, b"no").abort()
    p.send(topic, b"yes").commit().await_markers()
    index, = pathlib.Path(shared.broker.dir()).glob(f"log/{topic}-0/*.txnindex")
    index.write_bytes(index.read_bytes()[:34])
    assert until(query) == '{"value":"yes"}\n'
    index.unlink()
    assert until(query) == '{"value":"yes"}\n'


def test_a_group_consumer_waits_for_pending_offsets(shared, raw, topic, p):
    calls.create(raw, topic)
    calls.append(raw, topic, batch([b"handled", b"new"]))
    p.send_offsets(topic, {(topic, 0): 1})
    with shared.spawn("consume", topic, "--group", topic, "--to", "end") as one:
        told = one.stderr.readline()
        p.commit()
        assert one.stdout.read().split() == ["new"]
    assert one.returncode == 0 and "waiting for an open transaction" in told


@pytest.mark.slow
def test_consume_says_why_it_waits(shared, raw, topic, p):
    calls.create(raw, topic)
    p.send(topic, b"late")
    with shared.spawn("consume", topic, "--count", 1) as one:
        told = one.stderr.readline()
        p.commit()
        assert one.stdout.read() == "late\n"
    assert "waits at offset 0 for an open transaction" in told


def test_a_plan_samples_committed_keys(shared, raw, topic, p):
    shared.declare(topic, "", "partitions = 1")
    p.send(topic, b"yes", b"yes", key=[b"a", b"b"]).commit()
    p.send(topic, b"no", key=[b"c"]).abort().await_markers()
    p.send(topic, b"open", key=[b"d"])
    shared.config(f'topics = {{ ["{topic}"] = {{ partitions = 8 }} }}')
    assert [row["keys"] for row in shared.rows("plan", code=2)
            if "keys" in row] == [2]


def test_a_trim_keeps_the_last_record_and_open_ones(shared, raw, topic, p):
    calls.create(raw, topic)
    mix(p, topic)
    shared.run("topic", "trim", topic, "--before", "-1", "--yes")
    assert consume(shared, topic) == ["yes1"]
    p.send(topic, b"open")
    shared.run("topic", "trim", topic, "--before", "end", "--yes")
    p.commit().await_markers()
    assert consume(shared, topic) == ["open"]


def test_a_mask_sees_neither_markers_nor_aborted_records(shared, raw, topic, p):
    shared.declare(topic, '"shout"')
    mix(p, topic)
    p.send(topic, b"no2", b"no3").abort().await_markers()
    assert txn.read(raw, topic) == [b"YES0", b"YES1"]
    data = txn.fetch(raw, topic)["Records"]
    assert [(b.producer_id, b.attributes & records.TRANSACTIONAL,
             b.base + b.last_delta) for b in records.batches(data)] == [
        (p.id, records.TRANSACTIONAL, last) for last in (*range(8), 9, 10)]
    assert not any(b"no%d" % n in data for n in range(4))
    assert select(shared, f"select decoded from records where topic = '{topic}'"
                  ) == [("YES0",), ("YES1",)]
    assert select(shared, "select failed from plugin_stats where topic = "
                  f"'{topic}'") == [(0,)]


def lags(shared, group):
    """The lag in SQL, in `group describe` and in the metrics."""
    return [
        select(shared, f"select lag from lag where group_id = '{group}'")[0][0],
        shared.rows("group", "describe", group)[0]["partitions"][0]["lag"],
        value(Pages(shared.broker).metrics(), "group_lag_records",
              group=group, topic=group)]


def test_lag_ends_at_the_last_record(shared, raw, topic, p):
    calls.create(raw, topic)
    mix(p, topic)
    assert until(lambda: calls.commit(raw, topic, topic, 4) == 0)
    assert lags(shared, topic) == [1] * 3
    assert calls.commit(raw, topic, topic, 5) == 0
    assert lags(shared, topic) == [0] * 3
    assert select(shared, "select end_offset, behind_ms, catch_up_ms from lag "
                  f"where group_id = '{topic}'") == [(8, 0, 0)]
    p.send(topic, b"open")
    assert lags(shared, topic) == [4] * 3

    err = shared.run("group", "reset", topic, "--to", "end", "--yes")[1]
    assert "offset 8 for now, where an open transaction begins" in err
    assert select(shared, "select offset from offsets where group_id = "
                  f"'{topic}'") == [(8,)]
    p.abort().await_markers()
    assert lags(shared, topic) == [0] * 3


def test_only_committed_dead_letters_count_and_return(shared, topic, p):
    def counts():
        row, = shared.rows("dlq", "list", topic)
        return row["waiting"], row["replayed"]

    shared.declare(topic, '{ "check", on_error = "dead_letter" }')
    p.send(topic, b"bad0").abort()
    p.send(topic, b"bad1", b"bad2").commit()
    p.send(topic, b"bad3").abort()
    p.send(topic, b"bad4")
    assert counts() == (2, 0)
    assert [row["value"] for row in shared.rows("dlq", "show", topic)] == [
        "bad1", "bad2"]
    p.abort().await_markers()
    shared.declare(topic, "")
    assert shared.rows("dlq", "replay", topic)[-1]["delivered"] == 2
    assert consume(shared, topic) == ["bad1", "bad2"]
    assert counts() == (0, 2)
