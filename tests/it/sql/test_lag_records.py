"""lag_status.records, the note about lag, and rates with transactions."""

import random
import time

import pytest

import share
from calls import append, commit, create, trim
from commands import Cli, doctor
from lag_samples import query
from mirrors import Site, setting
from records import batch
from secure import BOSS, running
from sql_command import tuples
from txn import Producer
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

COUNTS = "select group_id, records from lag_status"
NOTE = "lag_status.records"


def transact(producer, topic, count):
    for _ in range(count):
        producer.send(topic, b"x").commit()
    producer.await_markers()


def assert_counts(site, topic, end):
    """Groups at many offsets, in no order, against a consumer's records."""
    offsets = [record["offset"] for record in site.read(topic)]
    places = random.Random(87).sample(range(end + 2), min(end + 2, 150))
    with site.connect() as raw:
        for number, place in enumerate(places):
            assert commit(raw, f"g{number:03}", topic, place) == 0
    assert tuples(site.broker, f"{COUNTS} order by 1") == [
        (f"g{number:03}", sum(offset >= place for offset in offsets))
        for number, place in enumerate(places)
    ]


def test_markers_aborted_open_and_deleted_records_do_not_count(
    tmp_path, start_broker
):
    site = Site(tmp_path, start_broker)
    chance = random.Random(1)
    with site.connect() as raw, Producer(site.bootstrap, "id") as producer:
        create(raw, "t")
        producer.init()
        for _ in range(150):
            values = [b"x"] * chance.randint(1, 4)
            append(raw, "t", batch(values))
            producer.send("t", *values)
            (producer.commit if chance.random() < 0.6 else producer.abort)()
        producer.await_markers().send("t", b"open")
        append(raw, "t", batch([b"behind the open transaction"]))
        trim(raw, "t", 31)
        [(end,)] = tuples(site.broker, "select high_watermark from partitions")
        stable = tuples(
            site.broker,
            "select count(*) from records where topic = 't' and offset >= 0",
        )
        assert commit(raw, "first", "t", 0) == 0
        assert tuples(site.broker, "select records from lag_status") == stable
        assert raw.call("DeleteGroups", 2, GroupsNames=["first"])
        producer.abort().await_markers()
    assert_counts(site, "t", end)


def test_compacted_gaps_do_not_count_and_get_the_note(tmp_path, start_broker):
    site = Site(tmp_path, start_broker, **{"storage.retention_check": "100ms"})
    configs = {
        "cleanup.policy": "compact",
        "segment.ms": "100",
        "min.cleanable.dirty.ratio": "0.01",
    }
    with site.connect() as raw:
        create(raw, "t", **configs)
    site.send(
        "t",
        *(
            {"key": f"{n if n % 10 == 0 else 0}", "value": "x"}
            for n in range(140)
        ),
    )
    time.sleep(1.1)  # no segment is closed in its first second
    site.send("t", {"key": "last", "value": "x"})
    until(lambda: len(site.read("t")) == 15)
    assert_counts(site, "t", 141)
    assert NOTE in query(site.data, "select max(lag) from lag")[1]


def test_a_view_counts_its_own_records(tmp_path, start_broker):
    site = Site(tmp_path, start_broker)
    site.apply(
        'topics = { t = {} } views = { v = { from = "t", '
        'where = { ["value.a"] = 1 } } }'
    )
    site.send("t", *(f'{{"a":{n % 3}}}' for n in range(30)))
    assert_counts(site, "v", 30)


def test_a_queue_counts_its_open_jobs_and_no_markers(start_broker):
    broker = start_broker()
    with (
        Connection(broker.bootstrap) as raw,
        Producer(broker.bootstrap, "id") as producer,
    ):
        create(raw, "t")
        share.configure(raw, "q", start="earliest")
        transact(producer.init(), "t", 4)
        with share.Member(broker.bootstrap, "q", "t") as worker:
            jobs = worker.take(4)
            worker.acknowledge(jobs[1:])
        transact(producer, "t", 30)
    until(lambda: tuples(broker, COUNTS) == [("q", 31)])
    assert any(
        "31 jobs wait" in row[2]
        for row in doctor(broker.bootstrap, broker.dir(), code=0)
    )


def test_the_note_comes_only_where_it_changes_the_answer_much(start_broker):
    broker = start_broker()
    cli = Cli(broker.bootstrap)
    with (
        Connection(broker.bootstrap) as raw,
        Producer(broker.bootstrap, "id") as producer,
    ):
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 1000))
        transact(producer.init(), "t", 40)
        for group, offset in ("large", 0), ("much", 1000), ("small", 1070):
            assert commit(raw, group, "t", offset) == 0
            note = query(
                broker.dir(), f"select lag from lag where group_id = '{group}'"
            )[1]
            assert (NOTE in note) == (group == "much"), group
            assert (NOTE in cli.run("group", "describe", group)) == bool(note)
    for columns in "offset, status", "lag, records":
        assert not query(
            broker.dir(),
            f"select {columns} from lag natural join lag_status "
            "where group_id = 'much'",
        )[1]


def test_lag_that_rises_between_markers_has_a_positive_growth(start_broker):
    """The group reads three of each four records."""
    broker = start_broker()
    rates = (
        "select growth_per_second, catch_up_ms from lag "
        "where consumed_per_second > 0 and produced_per_second > 0"
    )
    with (
        Connection(broker.bootstrap) as raw,
        Producer(broker.bootstrap, "id") as producer,
    ):
        create(raw, "t")
        producer.init()
        for turn in range(1, 1000):
            transact(producer, "t", 4)
            assert commit(raw, "g", "t", 6 * turn) == 0
            time.sleep(0.1)
            if turn >= 30 and (found := tuples(broker, rates)):
                break
    [(growth, catch_up_ms)] = found
    assert growth > 0
    assert catch_up_ms is None


def test_a_status_in_another_spelling_gets_a_warning(start_broker):
    folder = start_broker().dir()
    text = "select 1 from lag_status where status = '{}'"
    assert (
        "write 'falling behind'"
        in query(folder, text.format("falling_behind"))[1]
    )
    assert not query(folder, text.format("falling behind"))[1]


def test_a_promotion_stops_the_groups_of_the_source(tmp_path, start_broker):
    old = Site(tmp_path / "old", start_broker)
    with old.connect() as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x"] * 3))
        assert commit(raw, "g", "t", 1) == 0
    new = Site(tmp_path / "new", start_broker, setting(old.bootstrap))
    status = "select status, records from lag_status"
    until(lambda: tuples(new.broker, status) == [("ok", 2)])
    new.run("mirror", "promote", "old", "--yes")
    assert tuples(new.broker, status) == [("stopped", 2)]


def test_a_remote_user_gets_its_rows_and_counts_only_readable_views(tmp_path):
    config = tmp_path / "config.lua"
    config.write_text(
        'topics = { t = {}, secret = {} } views = { v = { from = "t" }, '
        'mine = { from = "t" } }'
    )
    with running(CONFIG=str(config)) as secure, secure.connect(BOSS) as raw:
        append(raw, "t", batch([b"x"] * 3))
        for topic in "t", "secret", "v", "mine":
            for group in "g", "hidden":
                assert commit(raw, group, topic, 0) == 0
        secure.add_user("ann", "--read", "mine", "--group", "g")
        for topic in "t", "v":
            secure.run("acl", "allow", "User:ann", "describe", "--topic", topic)
        found = secure.remote("ann").rows("select * from lag_status order by 2")
    assert [tuple(row.values()) for row in found] == [
        ("g", "mine", 0, "ok", 3),
        ("g", "t", 0, "ok", 3),
        ("g", "v", 0, "ok", None),
    ]
