"""`lag_history` beside unused groups: its rows, its size and its problems."""

import contextlib
import json
import pathlib
import sqlite3
import uuid

import pytest

import share
from calls import append, commit, create, trim
from commands import Cli, doctor
from compaction import fill, keep_latest, put
from group_calls import leave, settle
from http_clients import LISTENER, Pages, value
from lag_samples import (
    QUICK,
    commit_many,
    history_problems,
    now_ms,
    query,
    sampled,
    spread_batch,
)
from records import batch
from views import Site
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

DAY_AGO = now_ms() - 86_400_000
SMALL = 'history = { size = "1MiB" }'
VIEW = """topics = { t = { partitions = 3 } }
views = { shown = { from = "t", where = { key = "eu" } } }"""


def restart_with(site, history):
    site.write(f"history = {{ {history} }}")
    site.broker.restart()


def unused(count, offsets):
    return {f"pod-{uuid.uuid4().hex}": offsets for _ in range(count)}


def sampled_with_times(folder):
    """Like sampled(), but behind_ms must fit too. A sample is read shortly
    before its time, so this compares whole minutes."""

    def rows(table, now):
        return query(
            folder,
            "select group_id, topic, partition, "
            f"iif(behind_ms, ({now} - behind_ms - {DAY_AGO} + 30000) / 60000, "
            f"behind_ms) from {table} order by 1, 2, 3",
        )[0]

    def fitting():
        at = sampled(folder)
        then = rows(f"lag_history where at = {at}", "at")
        return rows("lag", "now()") == then and at

    return until(fitting, 90)


def stored_bytes(folder):
    with contextlib.closing(
        sqlite3.connect(f"file:{folder}/history.db?mode=ro", uri=True)
    ) as db:
        return db.execute("select sum(length(change)) from changes").fetchone()[
            0
        ]


def check_chart(folder, topic, group):
    """The chart has the sums of the table. Both names are SQL."""
    [(chart,)], _ = query(
        folder, f"select live_lag_chart(300000, {topic}, {group})"
    )
    chart = json.loads(chart)
    points = {
        chart["first_at"] + 1000 * i: point
        for i, point in enumerate(
            zip(chart["lag"], chart["behind_ms"], strict=True)
        )
        if point[0]
    }
    table, _ = query(
        folder,
        "select at, sum(lag), max(behind_ms) from lag_history where topic = "
        f"ifnull({topic}, topic) and group_id = ifnull({group}, group_id) and "
        f"at between {min(points)} and {max(points)} group by at",
    )
    assert len(table) > 1
    # The chart's reading time is that of the last change of the totals.
    for at, lag, behind_ms in table:
        assert points[at][0] == lag, at
        assert abs(points[at][1] - behind_ms) <= 1000, at


@pytest.mark.parametrize("level", [10, 11])
def test_every_kind_of_group_has_the_rows_of_lag(tmp_path, start_broker, level):
    site = Site(tmp_path).start(
        start_broker, VIEW, **QUICK, **{"cluster.max_feature_level": level}
    )
    broker, folder = site.broker, site.broker.dir()
    minutes = iter(range(DAY_AGO, now_ms(), 60_000))

    def produce(raw, index):
        for key in (b"us", b"eu", b"us"):
            one = batch([b"x"] * 2, key=key, timestamp=next(minutes))
            append(raw, "t", one, partition=index)

    with Connection(broker.bootstrap) as raw:
        produce(raw, 0)
        produce(raw, 1)
        commit_many(
            raw,
            "t",
            {"ahead": [9, 6, 1], "first": [0, 0, 0], "no offset": [-1, 3]},
        )
        commit_many(raw, "shown", {"viewer": [2, 1], "first": [1]})
        leave(raw, "joined", settle(raw, "joined"))
        assert commit(raw, "joined", "t", 3, 1) == 0
        assert commit(raw, "member", "t", 1) == 0
        settle(raw, "member")
        assert commit(raw, "queue", "t", 1) == 0
        with share.Member(broker.bootstrap, "queue", "t") as member:
            member.acknowledge(member.take(5)[2:])
        rows = {}
        for step in (
            lambda: None,
            lambda: [produce(raw, index) for index in range(3)],
            lambda: commit(raw, "first", "t", 2),
            lambda: trim(raw, "t", 4),
            lambda: trim(raw, "t", 12, partition=1),
            lambda: Cli(broker.bootstrap).run(
                "topic", "alter", "t", "--partitions", "4", "--yes"
            ),
        ):
            step()
            at = sampled_with_times(folder)
            rows[at] = query(
                folder, f"select * from lag_history where at = {at}"
            )[0]
    broker.restart()
    for at, wanted in rows.items():
        for group in ("first", "joined", "queue", "viewer"):
            assert query(
                folder,
                f"select * from lag_history where at = {at} and "
                f"group_id = '{group}'",
            )[0] == [row for row in wanted if row[1] == group]
    for names in (("null", "null"), ("'t'", "null"), ("null", "'first'")):
        check_chart(folder, *names)


def test_unused_groups_take_room_once(start_broker):
    broker = start_broker(**QUICK)
    folder = broker.dir()
    groups = unused(200, [1] * 12)

    def produce_and_commit_again():
        with Connection(broker.bootstrap) as raw:
            for index in range(12):
                append(raw, "t", batch([b"x"] * 2), partition=index)
            commit_many(raw, "t", groups)
        sampled(folder)

    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 12)
    produce_and_commit_again()
    first = stored_bytes(folder)
    for end in (None, broker.stop, broker.kill):
        if end:
            end()
            broker.restart()
        produce_and_commit_again()
    assert stored_bytes(folder) < 1.2 * first
    assert not history_problems(folder)


def test_an_unchanged_offset_keeps_its_time(start_broker):
    """The batch is damaged later, so only a kept time can be right."""
    broker = start_broker(**QUICK, **{"storage.scan_rate": 0})
    folder = broker.dir()
    times = (
        "select group_id, (at - behind_ms - {}) / 60000 from lag_history "
        "where at = {}"
    )
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", spread_batch([b"x"] * 200, DAY_AGO))
        commit_many(raw, "t", {"a": [70], "b": [130]})
        sampled(folder)
        segment = next(pathlib.Path(folder).glob("log/t-0/*.log"))
        with segment.open("r+b") as file:
            file.seek(100)
            file.write(b"damage")
        assert commit(raw, "b", "t", 131) == 0
    assert query(folder, times.format(DAY_AGO, sampled(folder)))[0] == [
        ("a", 1),
        ("b", None),
    ]


def test_a_compaction_corrects_a_kept_time(start_broker):
    broker = start_broker(**QUICK, **{"storage.retention_check": "200ms"})
    folder = broker.dir()
    with Connection(broker.bootstrap) as raw:
        keep_latest(raw, "t")
        put(raw, "t", b"kept", timestamp=DAY_AGO)
        put(raw, "t", b"replaced", timestamp=DAY_AGO)
        assert commit(raw, "g", "t", 1) == 0
        sampled_with_times(folder)
        fill(raw, "t", b"replaced")
    until(lambda: query(folder, "select behind_ms < 3600000 from lag")[0][0][0])
    until(
        lambda: query(
            folder,
            "select behind_ms < 3600000 from lag_history "
            f"where at = {sampled(folder)}",
        )[0][0][0]
    )


def test_many_offsets_in_one_batch_get_exact_times(start_broker):
    """Unpacking it for each offset would exceed the limit of a query."""
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 2)
        for index in range(2):
            values = [b"x" * 10_000] * 200
            append(raw, "t", spread_batch(values, DAY_AGO), partition=index)
        commit_many(raw, "t", {f"g{i}": [i, 199 - i] for i in range(200)})
    assert query(
        broker.dir(),
        "select count(*) from lag "
        f"where now() - behind_ms = {DAY_AGO} + 1000 * offset",
    )[0] == [(400,)]


@pytest.mark.slow
def test_offsets_are_stored_when_their_times_take_too_long(
    tmp_path, start_broker
):
    """The batches unpack to 6 GB, and a sample has one second for them."""
    site = Site(tmp_path).start(start_broker, "history = { keep = 0 }")
    broker = site.broker
    folder = broker.dir()
    count = 600
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", *[spread_batch([b"x" * 10**6] * 10, DAY_AGO)] * count)
        commit_many(raw, "t", {f"g{i}": [10 * i + 5] for i in range(count)})
    # Beyond its limit, a query takes the time of the batch's first record.
    assert query(
        folder,
        f"select distinct now() - behind_ms - {DAY_AGO} from lag order by 1",
    )[0] == [(0,), (5000,)]
    restart_with(site, 'every = "1s"')
    counts = "select count(*), count(behind_ms) from lag_history group by at"
    found = until(lambda: query(folder, counts)[0], pause=0.5)
    assert found[0][0] == count > found[0][1]
    until(lambda: query(folder, counts)[0][-1] == (count, count), 300, pause=1)


def test_a_sample_that_is_too_large_is_a_problem(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, SMALL, **QUICK, **LISTENER)
    broker = site.broker
    folder = broker.dir()
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        commit_many(raw, "t", {f"{i}" + "g" * 1000: [0] for i in range(80)})
    text = until(lambda: history_problems(folder)["missing"])
    assert "set history.size" in text and "--unused" in text
    pages = Pages(broker)
    assert value(pages.metrics(), "problems", kind="history") == 1
    assert pages.get("/health")[0] == 200
    assert "misses samples" in Cli(broker.bootstrap).run("cluster", "status")
    assert "misses samples" in str(doctor(broker.bootstrap, folder, 1))
    restart_with(site, 'size = "2MiB"')
    sampled(folder)
    assert not history_problems(folder)


@pytest.mark.slow
def test_a_history_that_its_size_cuts_short_is_a_problem(
    tmp_path, start_broker
):
    site = Site(tmp_path).start(start_broker, SMALL, **QUICK)
    broker = site.broker
    folder = broker.dir()
    offsets = iter(range(1000))

    def is_short():
        with Connection(broker.bootstrap) as raw:
            offset = next(offsets)
            commit_many(
                raw, "t", {f"{i}" + "g" * 1000: [offset] for i in range(55)}
            )
        return history_problems(folder)["short"]

    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
    text = until(is_short, 200, pause=0.5)
    assert "although history.keep is 7" in text and "raise history.size" in text
    broker.restart()
    until(is_short, 200, pause=0.5)
    restart_with(site, 'size = "1GiB"')
    sampled(folder)
    assert not history_problems(folder)
