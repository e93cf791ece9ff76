"""SQL, lag and `group reset` on records that are only in the store."""
import json
import pathlib
import random
import subprocess
import types

import pytest

import calls
import clients
from commands import run
from lag_samples import QUICK, now_ms, query, sampled
from records import batch
from s3_mock import S3Mock
from secure import BOSS, running
from sql_command import ask
from tiering import TIERED, await_offloaded, away, folder_store, starts
from txn import Producer
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

BEGIN_MS = 1_700_000_000_000
PAD = "x" * 2000
STORE = "store of tiered storage"
MASKED = """
topics = { cards = { serializers = {
    { "redact", mask = { "card" }, on = "fetch" } },
  config = { ["remote.storage.enable"] = true, ["local.retention.ms"] = 1,
             ["retention.ms"] = -1 } } }
views = { few = { from = "cards", where = { ["value.n"] = 7 } } }
"""


def rows(folder, text):
    return query(folder, text)[0]


def alter(raw, topic, name, value):
    answer = raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [
            {"Name": name, "ConfigOperation": 0, "Value": value}]}])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def write_mixed(bootstrap, topic, first, rounds):
    """Plain, committed and aborted batches from the offset `first` on. Gives
    the readable (offset, timestamp, value), and the end."""
    chance, wanted, offset = random.Random(first), [], first
    with Connection(bootstrap) as raw, Producer(bootstrap, topic) as producer:
        producer.init()
        for number in range(rounds):
            ids = range(offset, offset + chance.randint(1, 60))
            values = [f"{n} {PAD}".encode() for n in ids]
            at = BEGIN_MS + 1000 * offset
            if number % 3 == 0:
                calls.append(raw, topic, batch(values, timestamp=at))
            else:
                assert producer.add_partitions((topic, 0)) == [0]
                assert producer.produce(topic, *values, timestamp=at) == 0
                (producer.abort if number % 3 == 1 else producer.commit)()
                producer.await_markers()
            if number % 3 != 1:
                wanted += [(n, at, str(n)) for n in ids]
            offset = ids.stop + (number % 3 != 0)
    return wanted, offset


def mixed(topic, rest=""):
    return ("select offset, timestamp, rtrim(value, 'x ') from records "
            f"where topic = '{topic}' and partition = 0 {rest}")


def write_even(raw, topic, first, count):
    """Records that are a second apart."""
    calls.append(raw, topic, *(
        batch([json.dumps({"n": n, "card": "4111"}).encode()],
              timestamp=BEGIN_MS + 1000 * n)
        for n in range(first, first + count)))


def test_a_query_reads_both_tiers_in_each_direction(start_broker, tmp_path):
    broker = start_broker(**folder_store(tmp_path / "store"))
    data = broker.dir()
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t", **TIERED)
        wanted, local = write_mixed(broker.bootstrap, "t", 0, 60)
        await_offloaded(data, "t", local)
        alter(raw, "t", "local.retention.ms", "-2")
    more, end = write_mixed(broker.bootstrap, "t", local, 9)
    wanted += more
    assert rows(data, mixed("t")) == wanted
    assert rows(data, mixed("t", "order by offset desc")) == wanted[::-1]
    assert rows(data, "select count(*) from records where topic = 't'") == [
        (len(wanted),)]
    for offset, at, _ in random.Random(1).sample(wanted, 6):
        for condition, found in {
            f"offset = {offset}": [r for r in wanted if r[0] == offset],
            f"offset < {offset}": [r for r in wanted if r[0] < offset],
            f"timestamp >= {at}": [r for r in wanted if r[1] >= at],
        }.items():
            assert rows(data, mixed("t", f"and {condition}")) == found
            assert rows(data, mixed(
                "t", f"and {condition} order by offset desc")) == found[::-1]
    places = list(range(0, end, 37))
    assert rows(data, "select record_time('t', 0, value) from "
                f"json_each('{places}')") == [
        (next(at for n, at, _ in wanted if n >= place),) for place in places]
    assert rows(data, """
        select log_start, local_start, tiered_end, tiered_bytes > bytes,
            tiered_bytes = (select sum(bytes) from tier_objects)
        from partitions where topic = 't'""") == [(0, local, local, 1, 1)]

    broker.restart()  # empties the cache
    with away(tmp_path / "store"):
        for text in (mixed("t"), mixed("t", "order by offset desc"),
                     "select count(*) from records where topic = 't'",
                     "select record_time('t', 0, 0)"):
            assert STORE in ask(data, text, code=1)
        assert rows(data, mixed("t", f"and offset >= {local}")) == more
        assert rows(data, mixed("t", "order by offset desc limit 3")) == (
            more[:-4:-1])


@pytest.mark.parametrize("order", ["asc", "desc"])
def test_segments_leave_the_disk_during_a_query(start_broker, tmp_path, order):
    """The topic is not even tiered when the query begins."""
    broker = start_broker(**folder_store(tmp_path / "store"))
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t", **{**TIERED, "remote.storage.enable": "false"})
        wanted, end = write_mixed(broker.bootstrap, "t", 0, 60)
        with subprocess.Popen(
            [clients.PROGRAM, "sql", "--json", "--data", broker.dir(),
             "select offset, value from records where topic = 't' "
             f"and partition = 0 order by offset {order}"],
            stdout=subprocess.PIPE,
        ) as process:
            lines = [process.stdout.readline()]  # the full pipe holds it
            alter(raw, "t", "remote.storage.enable", "true")
            await_offloaded(broker.dir(), "t", end)
            lines += process.stdout.readlines()
    assert process.returncode == 0
    assert [json.loads(line)["offset"] for line in lines] == sorted(
        (row[0] for row in wanted), reverse=order == "desc")


def test_files_below_the_local_start_hide_no_record(start_broker, tmp_path):
    """They last a moment, or while a later record shares their segment. The
    log has forgotten the outcomes of their transactions."""
    broker = start_broker(**folder_store(tmp_path / "store"))
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t", **{**TIERED, "local.retention.ms": "-2"})
        wanted, end = write_mixed(broker.bootstrap, "t", 0, 9)
        path = pathlib.Path(broker.dir(), "log/t-0", f"{0:020}.log")
        content = path.read_bytes()
        alter(raw, "t", "local.retention.ms", "1")
        await_offloaded(broker.dir(), "t", end)
    path.write_bytes(content)
    assert rows(broker.dir(), mixed("t")) == wanted
    assert rows(broker.dir(), mixed("t", "order by offset desc")) == (
        wanted[::-1])
    broker.stop()
    assert "broker" in ask(broker.dir(), mixed("t"), code=1)


def test_lag_never_reads_the_store(start_broker):
    with S3Mock() as s3:
        broker = start_broker(**s3.settings(), **QUICK,
                              **{"storage.retention_check": "200ms"})
        data = broker.dir()
        with Connection(broker.bootstrap) as raw:
            calls.create(raw, "t", **{**TIERED, "local.retention.ms": "-2"})
            write_even(raw, "t", 0, 101)
            alter(raw, "t", "local.retention.ms", "1")
            await_offloaded(data, "t", 101)
            alter(raw, "t", "local.retention.ms", "-2")
            write_even(raw, "t", 101, 9)
            s3.fail("denied", 1000, "GET", "/log/")
            assert calls.commit(raw, "g", "t", 40) == 0
        calls.ask(f"{data}/admin.sock", {"verb": "console.link"})
        unread_at = BEGIN_MS + 40_000
        assert rows(data, """
            select lag, lost, now() - behind_ms, records
            from lag natural join lag_status""") == [
            (70, 0, pytest.approx(unread_at, abs=500), 70)]
        at = sampled(data)
        assert rows(data, "select lag, lost, at - behind_ms from lag_history "
                    f"where at = {at}") == [
            (70, 0, pytest.approx(unread_at, abs=30_000))]
        reset = ("group", "reset", "g", "--yes", "--data", data)
        run(data, *reset, "--topic", "t", "--to", "end").check_returncode()
        run(data, *reset, "--as-of", str(at)).check_returncode()
        assert rows(data, "select offset from offsets") == [(40,)]
        [(behind_ms,)] = until(lambda: rows(
            data, "select value from history_latest where value > 0 "
            "and metric = 'behind_ms'"), 60, pause=0.5)
        assert behind_ms == pytest.approx(now_ms() - unread_at, rel=0.01)
        assert s3.faults[0].count == 1000
        broker.stop()


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """ann reads `cards`, and does not see `wages`. Both are in a slow store."""
    config = tmp_path_factory.mktemp("tier") / "config.lua"
    config.write_text(MASKED)
    with (S3Mock() as s3,
          running(CONFIG=str(config), **s3.settings(),
                  **{"storage.retention_check": "200ms"}) as secure):
        with secure.connect(BOSS) as raw:
            for topic in ("wages", "late", "gone"):
                calls.create(raw, topic, **TIERED)
            for topic in ("cards", "wages", "late", "gone"):
                write_even(raw, topic, 0, 20)
        for topic in ("cards", "wages", "late", "gone"):
            await_offloaded(secure.data, topic, 20)
        secure.add_user("ann", "--read", "cards")
        s3.delay = 0.05
        yield types.SimpleNamespace(secure=secure, s3=s3, data=secure.data)


def test_masks_views_and_rights_hold_in_the_store(shop):
    ann = shop.secure.remote("ann")
    cards = "from records where topic = 'cards'"
    assert rows(shop.data, "select count(*), sum(value like '%4111%'), "
                f"sum(decoded like '%4111%') {cards}") == [(20, 20, 0)]
    assert ann.rows("select count(*) as n, sum(value like '%4111%') as shown "
                    f"{cards}") == [{"n": 20, "shown": 0}]
    assert rows(shop.data,
                "select offset from records where topic = 'few'") == [(7,)]
    assert ann.run("sql", "select * from records where topic = 'wages'")[0]
    for table in ("tier_objects", "tier_partitions"):
        assert ann.rows(f"select distinct topic from {table}") == [
            {"topic": "cards"}]
    assert ann.run("sql", "select * from tier_store")[0]
    assert "LOCAL BYTES" in shop.secure.run("topic", "describe", "cards")
    with shop.secure.connect(BOSS) as raw:
        assert calls.commit(raw, "viewer", "few", 2) == 0
    assert rows(shop.data, "select lost, behind_ms > 0, records from lag "
                "natural join lag_status where topic = 'few'") == [(0, 1, None)]


def test_a_reset_to_a_time_waits_for_the_store(shop):
    shop.secure.run("group", "reset", "g", "--topic", "late", "--to",
                    str(BEGIN_MS + 11_500), "--yes")
    assert rows(shop.data, "select offset from offsets where topic = 'late'"
                ) == [(12,)]


def test_a_store_that_refuses_is_named(shop):
    shop.s3.fail("denied", method="GET", match="/log/gone")
    assert STORE in shop.secure.run(
        "group", "reset", "g", "--topic", "gone", "--to", str(BEGIN_MS + 1500),
        "--yes", code=1)
    with shop.secure.connect(BOSS) as raw:
        assert STORE in str(calls.verb(raw, "records", topic="gone"))
    assert starts(shop.data, "gone") == (0, 20, 20)


def test_an_older_program_gets_an_error_for_a_tiered_topic(shop):
    socket = f"{shop.data}/admin.sock"
    older = {"verb": "live.partitions", "views": True}
    for topic in "cards", "few":
        assert "too old" in calls.ask(socket, older | {"topic": topic})[-1][
            "error"]


def test_an_accepted_loss_is_audited(tmp_path):
    store = tmp_path / "store"
    with running(**folder_store(store)) as secure:
        with secure.connect(BOSS) as raw:
            calls.create(raw, "t", **TIERED)
            write_even(raw, "t", 0, 1)
        await_offloaded(secure.data, "t", 1)
        next(store.glob("log/t-0/*")).unlink()
        boss = secure.remote()
        boss.run("cluster", "accept-loss", "t", "--yes", code=0)
        until(lambda: boss.rows("select 1 from audit where principal = "
                                "'User:boss' and reason like '%stored rec%'"))
