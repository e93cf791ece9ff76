"""Fetch of a view on the raw client: its batches, markers, waits and limits,
and its plugins. Real clients are in test_view_clients.py."""
import os
import pathlib

import pytest

import calls
import records
import txn
from config_calls import CONSUME, limit
from http_clients import LISTENER, Pages, value
from meta_db import select
from serving import serving
from suite import REAL_PLUGIN_TIME
from viewing import (FOR_EVER, GERMAN, OBEY, SLOW, UPPER, batches, declare,
                     order, orders, packed, position, put, read, receive, shown,
                     spans)
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

SKIPS = 'on_error = "skip"'

UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR = 3, 56


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("views"),
                 {"obey": OBEY, "upper": UPPER, "slow": SLOW},
                 **LISTENER) as served:
        yield served


@pytest.fixture
def raw(site):
    with site.connect() as connection:
        yield connection


def counted(site, view, what):
    return value(Pages(site.broker).metrics(), f"view_{what}_records_total",
                 view=view)


def first_error(site, topic):
    """(plugin, offset, count) of the topic's first row in plugin_errors."""
    return until(lambda: select(
        site.broker, 'select plugin, "offset", count from plugin_errors '
        f"where topic = '{topic}' order by rowid"))[0]


def to_fetch_all(view, count, **limits):
    """The fields of a Fetch of the first `count` partitions."""
    request = calls.to_fetch(view, **limits)
    wanted = request["Topics"][0]["Partitions"]
    wanted += [{**wanted[0], "Partition": p} for p in range(1, count)]
    return request


def test_batches_keep_their_frames_and_markers_end_them(site, raw, topic):
    view = declare(site, topic, GERMAN + ', select = { "id" }')
    producer = calls.producer_id(raw)
    calls.append(raw, topic, *(
        records.batch(orders(pattern, 4 * i), producer=(producer, 0, 4 * i))
        for i, pattern in enumerate([".x..", "....", "x.x.", "....", "...."])))
    part = calls.fetch(raw, view)
    assert shown(part) == [(n, b'{"id":%d}' % n) for n in (1, 8, 10)]
    assert spans(part) == [("data", 0, 3), ("data", 8, 11), ("marker", 19, 19)]
    stored = batches(calls.fetch(raw, topic))
    assert [(b.epoch, b.producer_id, b.sequence) for b in batches(part)] == [
        (stored[0].epoch, producer, 0), (stored[2].epoch, producer, 8),
        (stored[4].epoch, -1, -1)]
    assert (counted(site, view, "scanned"), counted(site, view, "shown")) == (
        20, 3)
    assert [offset for offset, _ in shown(calls.fetch(raw, view, 9))] == [10]

    def old(offset):
        return spans(calls.fetch(raw, view, offset, version=10))

    assert old(0) == [("data", 0, 3), ("data", 8, 11)]
    assert old(12) == [("marker", 11, 19)]
    assert old(13) == [("marker", 19, 19)]  # this client advances by one
    with site.connect() as other:
        assert spans(calls.fetch(other, view, 13, version=4)) == [
            ("marker", 12, 19)]


def test_it_waits_for_a_match_and_scans_each_record_once(site, raw, topic):
    view = declare(site, topic, GERMAN)
    put(raw, topic, orders("..."))
    with site.connect() as reader:
        reader.send("Fetch", 11, **calls.to_fetch(view, **FOR_EVER))
        for count in (3, 6, 9):
            until(lambda n=count: counted(site, view, "scanned") == n)
            put(raw, topic, orders("..." if count < 9 else ".x.", count))
        assert shown(receive(reader)) == [(10, order(10, "DE"))]
        assert counted(site, view, "scanned") == 12
    put(raw, topic, orders(".."))
    assert spans(calls.fetch(raw, view, 12, wait=20, low=1)) == [
        ("marker", 13, 13)]


def test_another_topic_ends_the_wait_for_a_match(site, raw, topic):
    view, other = declare(site, topic, GERMAN), topic + ".other"
    calls.create(raw, other)
    put(raw, topic, orders(".."))
    request = calls.to_fetch(view, **FOR_EVER)
    request["Topics"] += calls.to_fetch(other)["Topics"]
    with site.connect() as reader:
        reader.send("Fetch", 11, **request)
        until(lambda: counted(site, view, "scanned") == 2)
        put(raw, other, [b"news"])
        assert [spans(one["Partitions"][0]) for one in reader.receive(
            "Fetch", 11)["Responses"]] == [[("marker", 1, 1)], [("data", 0, 0)]]


def test_a_view_changes_and_goes_during_a_wait(site, raw, topic):
    view = declare(site, topic, GERMAN)
    put(raw, topic, orders("."))
    with site.connect() as reader, site.connect() as leaver:
        for one in (reader, leaver):
            one.send("Fetch", 11, **calls.to_fetch(view, **FOR_EVER))
        until(lambda: counted(site, view, "scanned") == 2)
        leaver.close()
        declare(site, topic, 'where = { ["value.country"] = "US" }')
        put(raw, topic, orders("x"))
        assert spans(receive(reader)) == []
        assert read(reader, view) == [(0, order(0, "US"))]
        reader.send("Fetch", 11, **calls.to_fetch(view, 1, **FOR_EVER))
        calls.delete(raw, view)
        put(raw, topic, orders("."))
        assert receive(reader)["ErrorCode"] == UNKNOWN_TOPIC_OR_PARTITION


def test_limits_count_the_bytes_that_are_sent(site, raw, topic):
    view = declare(site, topic, GERMAN)
    put(raw, topic, *(orders(mark, note="n" * 1000) for mark in "..x.xx."))
    for limits in ({"part_high": 1}, {"high": 1}, {"part_high": 2000}):
        assert spans(calls.fetch(raw, view, **limits)) == [
            ("data", 2, 2), ("marker", 3, 3)]
    assert calls.offsets(calls.fetch(raw, view, part_high=2500)) == [2, 4]
    assert calls.fetch(raw, view, 8)["ErrorCode"] == 1


def test_unchanged_batches_are_sent_as_they_are_stored(site, raw, topic):
    view = declare(site, topic, GERMAN)
    put(raw, topic, *(orders("xx", 2 * i, note="n" * 4000) for i in range(3)))
    stored = calls.fetch(raw, topic)["Records"]
    assert calls.fetch(raw, view)["Records"] == stored
    assert calls.offsets(calls.fetch(raw, view, part_high=20_000)) == [
        0, 1, 2, 3]
    put(raw, topic, orders(".", 6), orders("x", 7))
    part = calls.fetch(raw, view)
    assert part["Records"].startswith(stored)
    assert calls.offsets(part) == [0, 1, 2, 3, 4, 5, 7]


def test_a_long_stretch_takes_several_answers(site, raw, topic):
    """None of them waits, and a quota counts the scanned bytes."""
    view = declare(site, topic, GERMAN)
    one = records.batch(orders("." * 9, note="n" * 100_000))
    calls.append(raw, topic, *[one] * 11)
    part = calls.fetch(raw, view, **FOR_EVER)
    assert shown(part) == [] and 0 < position(part, 0) < 99
    limit(raw, topic, **{CONSUME: 1000})
    with Connection(site.broker.bootstrap, client_id=topic) as slow:
        def throttle_ms():
            return slow.call("Fetch", 11, **calls.to_fetch(
                view))["ThrottleTimeMs"]

        assert until(throttle_ms) > 1000 and slow.received < 100_000


def test_a_session_by_id_reads_a_view_and_its_source(site, raw, topic):
    view = declare(site, topic, GERMAN, "partitions = 100")
    for partition in range(100):
        put(raw, topic, orders("x." if partition % 2 else ".."),
            partition=partition)
    ids = {name: calls.topic_id(raw, name) for name in (view, topic)}

    def call(offset, **session):
        answer = raw.call("Fetch", 13, ReplicaId=-1, MaxBytes=1 << 20, Topics=[
            {"TopicId": one, "Partitions": [
                {"Partition": p, "FetchOffset": offset,
                 "PartitionMaxBytes": 1000} for p in range(100)]}
            for one in ids.values() if offset is not None], **session)
        return answer["SessionId"], {
            (t["TopicId"], p["PartitionIndex"]): [at for at, _ in shown(p)]
            for t in answer["Responses"] for p in t["Partitions"]}

    session, found = call(0, SessionEpoch=0)
    epochs = iter(range(1, 1000))
    wanted = {**{(ids[view], p): [0] * (p % 2) for p in range(100)},
              **{(ids[topic], p): [0, 1] for p in range(100)}}
    while found != wanted:  # an answer has a limit of time
        found |= call(None, SessionId=session, SessionEpoch=next(epochs))[1]
    assert call(2, SessionId=session, SessionEpoch=next(epochs))[1] == {}
    put(raw, topic, orders("."), partition=7)
    assert call(None, SessionId=session, SessionEpoch=next(epochs))[1] == {
        (ids[view], 7): [], (ids[topic], 7): [2]}


def test_old_clients_get_no_zstd(site, raw, topic):
    view = declare(site, topic, GERMAN)
    calls.append(raw, topic, packed(orders("xx"), "zstd"),
                 packed(orders("x.", 2), "zstd"))
    for offset in (0, 2):
        assert batches(calls.fetch(raw, view, offset))[0].codec == 4
    assert read(raw, view, version=9) == list(enumerate(orders("xxx")))


def test_transactions_are_decided_in_the_broker(site, raw, topic):
    view = declare(site, topic, GERMAN)
    with txn.Producer(site.broker.bootstrap, topic).init() as producer:
        producer.send(topic, *orders("x.")).abort().await_markers()
        producer.send(topic, *orders("x.", 3)).commit().await_markers()
        producer.send(topic, *orders("x", 6))
        part = txn.fetch(raw, view)
        assert spans(part) == [("data", 3, 4), ("marker", 5, 5)]
        assert batches(part)[1].producer_id == -1
        assert part["AbortedTransactions"] == []
        assert part["LastStableOffset"] == 6
        assert spans(calls.fetch(raw, view)) == [
            ("data", 0, 1), ("data", 3, 4), ("data", 6, 6)]
        producer.abort().await_markers()
    assert spans(txn.fetch(raw, view, 6)) == [("marker", 7, 7)]


def test_no_marker_passes_damage(site, raw, topic):
    view = declare(site, topic, GERMAN)
    put(raw, topic, orders(".."), orders("x", 2), orders("x", 3))
    path, = (pathlib.Path(site.broker.dir()) / "log" / f"{topic}-0").glob(
        "*.log")
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), b"US", file.read().index(b"DE"))
    assert spans(calls.fetch(raw, view)) == [("marker", 1, 1)]
    assert calls.fetch(raw, view, 2)["ErrorCode"] == KAFKA_STORAGE_ERROR
    assert calls.offsets(calls.fetch(raw, view, 3)) == [3]


def test_the_stages_run_in_their_order(site, raw, topic):
    """The source's plugin moves an order to DE, and the view's renames the
    fields that `select` keeps."""
    view = declare(
        site, topic, GERMAN + ', serializers = { "upper" }, select = { "ID" }',
        'serializers = { "msgpack", "obey" }')
    put(raw, topic, [order(0, "US"), order(1, "US", note="move"),
                     order(2, "DE")])
    assert read(raw, view) == [(1, b'{"ID":1}'), (2, b'{"ID":2}')]


def test_a_partitioner_on_the_source(site, raw, topic):
    site.plugin("second", "return function() return 1 end")
    view = declare(site, topic, GERMAN,
                   'partitions = 2, partitioner = "second"')
    put(raw, topic, orders(".x"))
    assert read(raw, view, partition=1) == [(1, order(1, "DE"))]
    assert read(raw, view) == []


def test_a_plugin_hides_records_and_its_failures_are_skipped(site, raw, topic):
    skips = 'on_error = "skip", tombstones = false, serializers = '
    view = declare(site, topic, skips + '{ "obey", "upper" }')
    site.plugin("lower", UPPER.replace("upper", "lower"))
    put(raw, topic, [b"keep", b"HIDE", b"FAIL", b"REJECT", None, b"TOPIC"])
    assert len(read(raw, view)) == 5
    declare(site, topic, skips + '{ "obey", "lower" }')
    assert read(raw, view) == [(0, b"keep"), (5, view.encode())]
    assert first_error(site, view) == ("obey", 2, 1)
    until(lambda: select(site.broker, "select 1 from plugin_errors where "
                         f"topic = '{view}' and offset = 3 and count = 1"))


@pytest.mark.parametrize("policy", [
    "stop", pytest.param("mark", marks=pytest.mark.slow), "pass"])
def test_a_failure_of_the_source_reveals_nothing(site, raw, topic, policy):
    calls.create(raw, topic)
    put(raw, topic, [order(0, "DE", note="fail"), order(1, "DE", note="hide"),
                     b"not JSON", None, order(4, "DE", email="a@b")])
    view = declare(site, topic, SKIPS, f"""serializers = {{
        {{ "obey", on_fetch_error = "{policy}" }},
        {{ "redact", mask = {{ "email" }}, on = "fetch" }} }}""")
    assert read(raw, view) == [(3, None), (4, order(4, "DE", email="***"))]


@pytest.mark.parametrize("failing,plugin", [
    ('select = { "id" }', "select"), ('serializers = { "obey" }', "obey")])
def test_stop_ends_before_the_failed_record(site, raw, topic, failing, plugin):
    view = declare(site, topic, failing)
    put(raw, topic, [b'{"id":0}', b'{"id":1}', b"fail", b'{"id":3}'])
    assert [offset for offset, _ in read(raw, view, end=2)] == [0, 1]
    assert spans(calls.fetch(raw, view)) == [("data", 0, 1)]
    assert spans(calls.fetch(raw, view, 2, wait=10, low=1)) == []
    assert first_error(site, view)[:2] == (plugin, 2)
    assert view in site.run("plugin", "errors", "--data", site.broker.dir())[0]

    def is_reported():
        # Other tests leave problems that decide the exit code.
        status, _ = site.spawn("cluster", "status", "--data",
                               site.broker.dir()).communicate(timeout=60)
        return f'view "{view}": in the last minute, a reader got no' in status

    assert is_reported()
    declare(site, topic, f"{failing}, {SKIPS}")
    assert read(raw, view, 2) == [(3, b'{"id":3}')]
    assert not is_reported()


def stats(site, view):
    return next(row for row in site.rows(
        "plugin", "stats", "--data", site.broker.dir()) if row["topic"] == view)


def test_only_the_third_timeout_of_a_record_is_an_error(site, raw, topic):
    view = declare(site, topic, 'serializers = { "slow" }')
    put(raw, topic, [b"a", b"b", b"loop", b"c"])
    assert len(read(raw, view)) == 4
    assert stats(site, view)["failed"] == 0
    declare(site, topic, SKIPS + ', serializers = { "obey" }')
    assert read(raw, view, 2) == [(3, b"c")]
    counts = stats(site, view)
    assert (counts["timeouts"], counts["failed"]) == (3, 1)


@pytest.mark.parametrize("place", [
    "source", pytest.param("view", marks=pytest.mark.slow)])
def test_it_waits_for_a_disabled_plugin(site, raw, topic, place):
    attach = 'serializers = { { "%s", on_fetch_error = "pass" } }'

    def attach_to_place(plugin):
        if place == "source":
            return declare(site, topic, "", attach % plugin)
        return declare(site, topic, f'{SKIPS}, serializers = {{ "{plugin}" }}')

    view = attach_to_place("obey")
    put(raw, topic, [b"loop", b"loop"], [b"good"])
    subject = topic if place == "source" else view
    until(lambda: calls.fetch(raw, subject) and
          f"{subject}: serializer obey is disabled" in site.broker.log())
    assert spans(calls.fetch(raw, view, 2, wait=10, low=1)) == []
    attach_to_place("upper")
    assert read(raw, view, 2) == [(2, b"GOOD")]


def check_last_partition_is_scanned(site, topic, stuck, count):
    """Each partition before it begins with the batch `stuck`."""
    view = declare(site, topic, 'serializers = { "obey" }, on_error = "stop"',
                   f"partitions = {count + 1}")
    with site.connect() as raw:
        for partition in range(count):
            put(raw, topic, stuck, partition=partition)
        put(raw, topic, [b"good"], partition=count)
        request = to_fetch_all(view, count + 1)
        for epoch in range(count + 3):
            answer = raw.call("Fetch", 11, SessionEpoch=epoch, **request)
            if any(shown(part) for one in answer["Responses"]
                   for part in one["Partitions"]):
                return
            request |= {"SessionId": answer["SessionId"], "Topics": []}
    raise AssertionError("the last partition is never scanned")


def test_stopped_partitions_do_not_starve_the_others(site, topic):
    """They use up the bytes of an answer."""
    check_last_partition_is_scanned(site, topic, [b"fail", b" " * 1_000_000], 9)


@pytest.mark.slow
def test_a_looping_partition_does_not_starve_the_others(tmp_path, topic):
    """It uses up the time of an answer."""
    with serving(tmp_path, {"obey": OBEY}, **REAL_PLUGIN_TIME) as site:
        check_last_partition_is_scanned(
            site, topic, [b"loop", b" " * 300_000], 1)


def test_a_full_answer_ends_the_scans(site, raw, topic):
    """The second batch does not fit, so the others are not scanned in vain."""
    view = declare(site, topic, 'serializers = { "upper" }', "partitions = 6")
    for partition in range(6):
        put(raw, topic, [b"n" * 1000], partition=partition)
    raw.call("Fetch", 11, **to_fetch_all(view, 6, part_high=500))
    assert stats(site, view)["batches"] <= 2


def test_a_backlog_does_not_use_up_the_tries_of_a_record(site, raw, topic):
    view = declare(site, topic, SKIPS + ', serializers = { "obey" }',
                   "partitions = 2")
    put(raw, topic, [b"loop", b"good"])
    put(raw, topic, [b"n" * 1000], partition=1)
    assert read(raw, view, partition=1)  # the plugin is loaded
    raw.send("Fetch", 11, **to_fetch_all(view, 2, high=500))
    assert shown(receive(raw)) == [(1, b"good")]


def test_a_predicate_is_told_how_to_hide_a_record(site, raw, topic):
    site.plugin("no", "return { api = 1, on_fetch = function() "
                "return false end }")
    view = declare(site, topic, SKIPS + ', serializers = { "no" }')
    put(raw, topic, [b"secret"])
    assert read(raw, view) == []
    until(lambda: "or tm.drop() to hide it" in site.broker.log())


def test_sample_is_refused_on_a_topic(site):
    """It would leave the readers without most values."""
    site.config('topics = { a = { serializers = { "sample" } } }')
    assert "attach it to a view" in site.run("plan", code=1)[1]
