"""The lag of groups in /metrics and the history, also beside unused groups."""
import os
import pathlib
import time

import pytest

from calls import append, ask, commit, create, delete
from commands import Groups, command, problems
from http_clients import LISTENER, Pages, value
from records import batch
from sql_command import tuples
from txn import Producer
from unused_groups import add_member, add_unused
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

QUICK = {"coordinator.initial_rebalance_delay": "0"}


def omissions(broker):
    rows = ask(f"{broker.dir()}/admin.sock", {"verb": "live.problems"})
    return [(row["text"], row["remedy"]) for row in rows
            if row.get("problem") == "metrics"]


def seconds(metrics):
    """By group."""
    return {dict(key[1:])["group"]: number for key, number in metrics.items()
            if key[0] == "tidemark_group_lag_seconds"}


def test_markers_and_aborted_records_have_no_age(start_broker):
    broker = start_broker(**LISTENER)
    hour_ago_ms = int(time.time() - 3600) * 1000
    with (Connection(broker.bootstrap) as raw,
          Producer(broker.bootstrap, "id") as producer):
        create(raw, "t")
        producer.init().send("t", b"x").commit()
        producer.send("t", b"aborted").abort().await_markers()
        append(raw, "t", batch([b"x"], timestamp=hour_ago_ms))
        assert commit(raw, "g", "t", 1) == 0
    assert seconds(Pages(broker).metrics())["g"] >= 3600


def test_the_lag_in_seconds_is_that_of_sql(start_broker):
    broker = start_broker(**LISTENER, **QUICK)
    now_ms = int(time.time() * 1000)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t", 2, **{"retention.ms": "-1"})
        create(raw, "timeless")
        for hours, partition in (3, 0), (1, 0), (2, 1):
            append(raw, "t", batch([b"x"], timestamp=now_ms - hours * 3600000),
                   partition=partition)
        append(raw, "timeless", batch([b"x"], timestamp=-1))
        for group, offsets in {"three": (0, 0), "two": (1, 0), "one": (1, 1),
                               "done": (2, 1)}.items():
            for partition, offset in enumerate(offsets):
                assert commit(raw, group, "t", offset, partition) == 0
        assert commit(raw, "unknown", "timeless", 0) == 0

    def of_sql():
        return dict(tuples(broker, "select group_id, max(behind_ms) / 1000.0 "
                                   "from lag where topic = 't' group by 1"))

    for _ in "cached", "on the disk":
        before, metrics, after = of_sql(), Pages(broker).metrics(), of_sql()
        assert set(seconds(metrics)) == {"three", "two", "one", "done"}
        for group, number in seconds(metrics).items():
            assert before[group] - 0.01 <= number <= after[group] + 0.01
        assert value(metrics, "group_lag_records", group="unknown",
                     topic="timeless") == 1
        os.sync()
        for path in pathlib.Path(broker.dir()).glob("log/*/*.log"):
            with path.open() as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def test_live_groups_keep_their_metrics_beside_unused_ones(start_broker):
    broker = start_broker(**LISTENER, **QUICK)
    pages, folder = Pages(broker), broker.dir()
    with Connection(broker.bootstrap) as raw:
        for topic in "a", "b":
            create(raw, topic, 2)
            for partition in range(2):
                append(raw, topic, batch([b"x"] * 3), partition=partition)
        add_member(raw, "with-member", "a", "b")
        assert commit(raw, "with-assign", "a", 1) == 0
        add_unused(folder, 4998, "ab", 2)
        assert commit(raw, "a-few-more", "a", 1) == 0
        assert value(pages.metrics(), "metrics_left_out") == 0
        assert omissions(broker) == []
        add_unused(folder, 15000, "ab", prefix="x")
        assert commit(raw, "with-assign", "a", 1) == 0  # the same offset

    metrics = pages.metrics()
    assert value(metrics, "group_lag_records", group="with-member",
                 topic="b") == 3
    assert value(metrics, "group_lag_records", group="with-assign",
                 topic="a") == 2
    assert {"with-member", "with-assign"} < set(seconds(metrics))
    assert min(seconds(metrics).values()) > 0
    assert value(metrics, "metrics_left_out") == 30000
    assert value(metrics, "problems", kind="metrics") == 1
    [(text, remedy)] = omissions(broker)
    assert "unused longest" in text and "group delete --unused 30d" in remedy
    assert text in command("cluster", "status", "--data", folder).stdout
    assert text in str(problems(broker.bootstrap, folder))
    assert pages.get("/health")[0] == 200
    command("health", "--data", folder)

    Groups(folder).run("delete", "--unused", "1ms", "--yes")
    metrics = pages.metrics()
    assert value(metrics, "problems", kind="metrics") == 0
    assert value(metrics, "metrics_left_out") == 0
    assert set(seconds(metrics)) == {"with-member"}


def test_groups_with_members_can_exceed_the_page_too(start_broker):
    broker = start_broker(**LISTENER, **QUICK)
    topics = [f"t{number}" for number in range(101)]
    with Connection(broker.bootstrap) as raw:
        for topic in topics:
            create(raw, topic)
        for number in range(100):
            add_member(raw, f"g{number}", *topics)
    assert value(Pages(broker).metrics(), "metrics_left_out") == 100
    [(text, remedy)] = omissions(broker)
    assert "have members" in text and "--unused" not in remedy


@pytest.mark.slow
def test_omitted_topics_are_a_problem_too(start_broker):
    broker = start_broker(**LISTENER)
    with Connection(broker.bootstrap, timeout=200) as raw:
        for first in range(0, 10001, 137):
            raw.call("CreateTopics", 5, timeoutMs=200000, Topics=[
                {"Name": f"t{number}", "NumPartitions": 1,
                 "ReplicationFactor": 1}
                for number in range(first, first + 137)])
        assert value(Pages(broker).metrics(), "metrics_left_out") == 1
        assert "topic delete" in omissions(broker)[0][1]
        delete(raw, "t0")
        assert omissions(broker) == []


def test_a_broker_without_metrics_leaves_none_out(start_broker):
    broker = start_broker(**QUICK)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
    add_unused(broker.dir(), 10001, "t")
    assert omissions(broker) == []


def test_a_live_group_keeps_its_chart_beside_unused_ones(start_broker):
    """Their names make a report too large, and their lag is larger."""
    broker = start_broker(**QUICK)
    socket = f"{broker.dir()}/admin.sock"
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        create(raw, "own")
        append(raw, "t", batch([b"x"] * 5000))
        append(raw, "own", batch([b"x"] * 2))
        add_member(raw, "live", "own")
    add_unused(broker.dir(), 20000, "t", prefix="x" * 200)
    ask(socket, {"verb": "console.link"})

    def latest():
        rows = ask(socket, {"verb": "history.chart", "span_ms": 60000,
                            "group": "live"})[:-1]
        return {row["metric"]: row["values"][-1] for row in rows
                if row["values"]}

    until(lambda: latest().get("lag") == 2 and latest()["behind_ms"], 90)


def test_large_batches_do_not_use_up_the_reads(start_broker):
    """They exceed 128 MiB, but only their headers are read."""
    broker = start_broker(**LISTENER)
    with Connection(broker.bootstrap) as raw:
        create(raw, "t")
        append(raw, "t", batch([b"x" * 1000000]))
    add_unused(broker.dir(), 200, "t")
    until(lambda: len(seconds(Pages(broker).metrics())) == 200, 60)
