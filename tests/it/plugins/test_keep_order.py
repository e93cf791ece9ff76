"""`keep_order`: a change of the partitioning waits for the topic's readers."""
import contextlib
import json
import select
import signal
import sqlite3
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import confluent_kafka
import pytest

import calls
import share
import txn
from clients import PROGRAM, Member
from launcher import Broker
from mirrors import Site, setting, starter
from ordering import (FIXED, Applying, Load, Reader, barrier, declare, disorder,
                      fixed, put)
from records import batch
from secure import BOSS, running
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

POLICY_VIOLATION = 44
UPPER = "return { api = 1, on_produce = function() return 'V' end }"
SLOW = """return function(key, _, _, record)
  local n = 0
  for i = 1, key == "s" and 500000 or 0 do n = n + i end
  return record.partition
end"""
SHOWS = "return { api = 1, on_fetch = function() end }"


def start_site(path, start, **settings):
    site = Site(path, start, **settings)
    for name, text in ("fixed", FIXED), ("upper", UPPER), ("shows", SHOWS):
        (path / "plugins" / f"{name}.lua").write_text(text)
    return site


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with starter(Broker) as start:
        yield start_site(tmp_path_factory.mktemp("order"), start)


@pytest.fixture
def own(tmp_path, start_broker):
    return start_site(tmp_path, start_broker)


@pytest.fixture
def raw(site):
    with site.connect() as connection:
        yield connection


def applying(site, config, *flags):
    return Applying(site.path, site.data, config, "apply", *flags)


def seen(raw, topic, partition, level=0):
    answer = raw.call("Fetch", 11, IsolationLevel=level,
                      **calls.to_fetch(topic, partition=partition))
    return calls.offsets(answer["Responses"][0]["Partitions"][0])


def rule(site, topic):
    row, = site.rows("sql", "select options from plugin_attachments where "
                     f"topic = '{topic}' and stage = 'partitioner'")
    return json.loads(row["options"])["home"]


def enter_drain(site, raw, topic, reader, config, *flags):
    """Leaves the reader at 1 of 3 records in partition 0, behind a barrier. The
    rule then puts one record into partition 1."""
    put(raw, topic)
    reader.commit(0, 0)
    change = applying(site, config, *flags)
    barrier(site, topic, "rehearse", [reader.group])
    put(raw, topic, 2)
    reader.commit(1, 0)
    assert barrier(site, topic, "drain", [reader.group])["ends"] == "[3,0]"
    put(raw, topic)
    return change


def test_consumers_stop_at_the_barrier_until_all_readers_reach_it(site, raw,
                                                                  topic):
    view = f"{topic}.view"
    views = f'views = {{ ["{view}"] = {{ from = "{topic}" }} }}'
    site.apply(fixed(topic, 0) + views)
    reader = Reader(raw, topic, topic)
    with ThreadPoolExecutor() as pool, enter_drain(
            site, raw, topic, reader, fixed(topic, 1) + views) as change:
        for name in topic, view:
            for level in 0, 1:
                assert seen(raw, name, 0, level) == [0, 1, 2]
                assert seen(raw, name, 1, level) == []
        part = calls.fetch(raw, topic, partition=1)
        assert (part["LastStableOffset"], part["HighWatermark"]) == (0, 1)
        answer = raw.call("ListOffsets", 1, ReplicaId=-1, Topics=[{
            "Name": topic,
            "Partitions": [{"PartitionIndex": 1, "Timestamp": -1}]}])
        assert answer["Topics"][0]["Partitions"][0]["Offset"] == 0
        assert [row["lag"] for row in site.rows("group", "list")
                if topic in row.values()] == [3]
        copy_all = pool.submit(site.rows, "consume", topic, "--to", "end")

        assert len(site.rows("sql", "select value from records where "
                             f"topic = '{topic}'")) == 4
        with Connection(site.bootstrap, client_id="tidemark.mirror.x") as copy:
            assert seen(copy, topic, 1) == [0]
        waits = f'step 4 of 4, drain; consumers wait for group "{topic}"'
        assert waits in site.run("topic", "describe", topic)

        with site.connect() as parked:
            parked.send("Fetch", 11, **calls.to_fetch(
                topic, partition=1, wait=290_000, low=1))
            reader.commit(3, 0)
            answer = parked.receive("Fetch", 11)
        assert calls.offsets(answer["Responses"][0]["Partitions"][0]) == [0]
        assert f'rehearse; waits for group "{topic}"' in change.end()
    assert len(copy_all.result()) == 4
    assert barrier(site, topic, "done")["tries"] == 1
    row, = site.rows("sql", "select new_value from topic_history where "
                     f"topic = '{topic}' and name = 'barrier'")
    assert row["new_value"] == "[3,0]"

    reader.leave()
    warning = "keys out of order"
    assert warning in site.run("group", "reset", topic, "--to", 2, "--dry-run")
    assert warning not in site.run("group", "reset", topic, "--to", 3,
                                   "--dry-run")


def test_a_batch_behind_the_barrier_is_cut_off_the_same_range(site, raw, topic):
    site.apply(fixed(topic, 0))
    reader = Reader(raw, topic, topic)
    with enter_drain(site, raw, topic, reader,
                     fixed(topic, 0, partitions=4)) as change:
        assert seen(raw, topic, 0) == [0, 1, 2]
        assert seen(raw, topic, 0, level=1) == [0, 1, 2]
        reader.commit(3)
        change.end()
    assert seen(raw, topic, 0) == [0, 1, 2, 3]


def test_a_dead_reader_holds_the_others_up_for_twice_the_wait(own):
    own.apply(fixed("t", 0))
    with own.connect() as raw, enter_drain(
            own, raw, "t", Reader(raw, "g", "t"), fixed("t", 1),
            "--wait", "8s") as change:
        assert ('the change is made, but group "g" did not finish the older '
                "records within 16") in change.end(code=1)
        assert seen(raw, "t", 1) == [0]
    assert rule(own, "t") == 1
    barrier(own, "t", "expired", ["g"])
    assert 'keys may be out of order for group "g"' in " ".join(
        own.run("doctor", code=1).split())


def test_a_slow_reader_cancels_the_change_unless_ignored(site, raw, topic):
    site.apply(fixed(topic, 0))
    put(raw, topic)
    Reader(raw, topic, topic).commit(0)
    with applying(site, fixed(topic, 1), "--wait", "1s") as change:
        assert (f'nothing was changed, because group "{topic}" did not catch '
                "up within 1") in change.end(code=1)
    assert rule(site, topic) == 0
    site.run("apply", "--yes", "--ignore-group", "other", "--ignore-group",
             topic[:-1] + "*")
    assert rule(site, topic) == 1


def test_a_stopped_reader_ends_the_change_only_if_it_has_lag(site, raw, topic):
    site.apply(fixed(topic, 0))
    put(raw, topic)
    reader = Reader(raw, topic, topic)
    reader.commit(1)
    reader.leave()
    site.apply(fixed(topic, 1))
    put(raw, topic)
    assert calls.commit(raw, topic, topic, 0, 1) == 0
    Reader(raw, topic, topic).leave()
    with applying(site, fixed(topic, 0), "--wait", "1h") as change:
        assert f'unread records of the stopped group "{topic}"' in change.end(1)
    assert rule(site, topic) == 1


def test_a_stopped_reader_has_lag_where_it_never_committed(site, raw, topic):
    site.apply(fixed(topic, 1))
    put(raw, topic)
    reader = Reader(raw, topic, topic)
    reader.commit(0)
    reader.leave()
    with applying(site, fixed(topic, 0)) as change:
        assert f'unread records of the stopped group "{topic}"' in change.end(1)


def test_a_paused_pipeline_is_ignored_by_its_name(own):
    rest = ('topics.out = {} '
            'pipelines = { p = { from = "t", to = "out", paused = true } }')
    own.apply(fixed("t", 0) + rest)
    own.send("t", "v")
    with applying(own, fixed("t", 1) + rest) as change:
        assert 'the stopped pipeline "p"' in change.end(1)
    own.run("apply", "--yes", "--ignore-group", "p")


def test_doctor_names_a_long_drain_and_false_ends_it(own):
    own.apply(fixed("t", 0))
    with own.connect() as raw, enter_drain(
            own, raw, "t", Reader(raw, "g", "t"), fixed("t", 1),
            "--wait", "20s") as change:
        until(lambda: 'consumers wait for group "g"' in " ".join(
            subprocess.run([PROGRAM, "doctor", "--data", own.data], text=True,
                           capture_output=True, check=False).stdout.split()),
              pause=0.5)
        assert calls.commit(raw, "without-members", "t", 1) == 0
        kept = own.run("group", "delete", "--unused", "1ms", "--yes")
        assert "keep_order may be waiting" in str(kept)
        own.apply(fixed("t", 1).replace("= true", "= false"))
        assert "keep_order was turned off" in change.end(code=1)
        assert seen(raw, "t", 1) == [0]


def test_a_slow_reader_delays_no_other_topic_with_its_plugin(own):
    def both(to):
        return fixed("a", to) + "topics.b = topics.a"

    own.apply(both(0))
    with own.connect() as raw:
        put(raw, "a")
        reader = Reader(raw, "g", "a")
        reader.commit(0)
        with applying(own, both(1)) as change:
            barrier(own, "b", "done")
            reader.commit(1)
            change.end()


def test_a_partition_without_a_commit_counts_once_it_gets_a_record(site, raw,
                                                                   topic):
    site.apply(fixed(topic, 1))
    put(raw, topic)
    slow, other = Reader(raw, topic, topic), Reader(raw, f"{topic}-2", topic)
    other.commit(0)
    assert calls.commit(raw, f"{topic}-assigns", topic, 0) == 0
    slow.commit(0, 0)
    with applying(site, fixed(topic, 0)) as change:
        barrier(site, topic, "rehearse", [topic])
        put(raw, topic)
        slow.commit(0, 2)
        barrier(site, topic, "drain", [other.group])
        other.commit(0, 2)
        change.end()


def test_a_transaction_may_span_the_switch(site, raw, topic):
    """Its marker lies behind the barrier, and aborted records do not count."""
    site.apply(fixed(topic, 0))
    put(raw, topic)
    reader = Reader(raw, topic, topic)
    reader.commit(0, 0)
    with txn.Producer(site.bootstrap, topic) as producer, applying(
            site, fixed(topic, 1)) as change:
        barrier(site, topic, "rehearse", [topic])
        producer.init()
        producer.send(topic, b"before")
        reader.commit(1, 0)
        barrier(site, topic, "drain", [topic])
        producer.send(topic, b"after")
        producer.abort()
        change.end()


def test_a_queue_with_a_router_finishes_the_older_jobs_first(site, raw, topic):
    queue = (f'groups = {{ ["{topic}"] = {{ queue = {{ start = "earliest", '
             'router = "by-key", lock = "60s" } } }')
    site.apply(fixed(topic, 0) + queue)
    put(raw, topic)
    with share.Member(site.bootstrap, topic, topic) as worker:
        first = worker.take(1)
        until(lambda: calls.committed(raw, topic))
        with applying(site, fixed(topic, 1) + queue) as change:
            barrier(site, topic, "rehearse", [topic])
            put(raw, topic)
            worker.acknowledge(first)
            second = worker.take(1)
            barrier(site, topic, "drain", [topic])
            put(raw, topic)
            assert worker.fetch(wait=500) == []
            worker.acknowledge(second)
            assert worker.take(1)[0].partition == 1
            change.end()


def test_serializers_wait_only_if_they_can_change_the_input(site, raw, topic):
    site.apply(fixed(topic, 0))
    put(raw, topic)
    reader = Reader(raw, topic, topic)
    reader.commit(0)
    site.apply(fixed(topic, 0, more="serializers = { 'shows' }"))
    with applying(site, fixed(topic, 0, more="serializers = { 'upper' }"),
                  "--allow-reveal") as change:
        barrier(site, topic, "rehearse", [topic])
        reader.commit(1)
        change.end()
    barrier(site, topic, "done")


def test_a_rollback_waits_too_and_false_skips_all_steps(site, raw, topic):
    site.apply(fixed(topic, 0))
    site.apply(fixed(topic, 1).replace("= true", "= false"))
    site.apply(fixed(topic, 1))  # a rollback does not undo this key
    put(raw, topic)
    reader = Reader(raw, topic, topic)
    reader.commit(0, 0)
    with Applying(site.path, site.data, "", "plugin", "rollback", "fixed",
                  "--topic", topic) as change:
        barrier(site, topic, "rehearse", [topic])
        reader.commit(0, 1)
        assert f'order, and waits for group "{topic}"' in change.end()
    assert rule(site, topic) == 0
    put(raw, topic)
    site.apply(fixed(topic, 1).replace("= true", "= false"))
    assert rule(site, topic) == 1


def test_other_paths_cannot_change_the_partitioning(own):
    own.apply(fixed("t", 0))
    with own.connect() as raw:
        for only_checks in True, False:
            result, = raw.call(
                "CreatePartitions", 2, TimeoutMs=10000,
                ValidateOnly=only_checks,
                Topics=[{"Name": "t", "Count": 3, "Assignments": None}],
            )["Results"]
            assert result["ErrorCode"] == POLICY_VIOLATION
            assert "`tidemark apply`" in result["ErrorMessage"]
    own.reload(fixed("t", 1, more="serializers = { 'upper' }"))
    until(lambda: " again: " in own.broker.log())
    for _ in "reload", "start":
        assert "it keeps its partitioner until then" in own.broker.log()
        assert "error" not in own.broker.log()
        own.broker.stop()
        own.broker.restart()
    own.send("t", "v")
    assert [(row["partition"], row["value"]) for row in own.read("t")] == [
        (0, "v")]


@pytest.mark.parametrize("end", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_apply_leaves_nothing_behind(site, raw, topic, end):
    site.apply(fixed(topic, 0))
    put(raw, topic)
    Reader(raw, topic, topic).commit(0)
    with applying(site, fixed(topic, 1), "--wait", "1h") as change:
        barrier(site, topic, "rehearse", [topic])
        assert "another change of its partitioning" in site.run(
            "apply", "--yes", code=1)
        change.process.send_signal(end)
        assert barrier(site, topic, "cancelled")["problem"] == (
            "its apply has ended")
    assert rule(site, topic) == 0


@pytest.mark.parametrize("end", ["kill", "stop"])
def test_a_barrier_outlives_its_broker_and_its_apply(own, end):
    own.apply(fixed("t", 0))
    with own.connect() as raw:
        reader = Reader(raw, "g", "t")
        with enter_drain(own, raw, "t", reader, fixed("t", 1)) as change:
            getattr(own.broker, end)()
            change.end(code=1)
    own.broker.restart()
    with own.connect() as reader.raw:
        assert seen(reader.raw, "t", 1) == []
        reader.commit(3, 0)
        barrier(own, "t", "done")
        assert seen(reader.raw, "t", 1) == [0]


@pytest.mark.parametrize("end", ["tries", "kill"])
def test_a_pause_holds_all_clients_and_always_ends(own, end):
    """A batch that takes its script minutes keeps one lane busy."""
    def pause():
        return own.rows("sql",
                        "select log_index from barriers where phase = 'pause'")

    def try_within_a_pause():
        if not (before := pause()):
            return False
        with own.connect() as late:
            late.send("Produce", 9, **calls.to_produce(
                "t", batch([b"late"], key=b"quick"), partition=1))
            is_answered = select.select([late.socket], [], [], 0.4)[0]
            records, after = seen(raw, "t", 1), pause()
        if after != before:
            return False
        assert records == [] and not is_answered
        return True

    (own.path / "plugins" / "slow.lua").write_text(SLOW)
    own.apply(declare("t", 2, "'slow'"))
    with own.connect() as busy, own.connect() as raw:
        calls.append(raw, "t", batch([b"v"], key=b"quick"), partition=1)
        busy.send("Produce", 9, **calls.to_produce(
            "t", batch([b""] * 60_000, key=b"s"), timeout_ms=600_000))
        with applying(own, declare("t", 3, "'slow'")) as change:
            until(try_within_a_pause)
            if end == "kill":
                until(pause)
                own.broker.kill()
                own.broker.restart()
            else:
                assert ("nothing was changed, because partition 0 is still "
                        "storing a batch") in change.end(code=1)
    assert barrier(own, "t", "cancelled")["tries"] == 3 or end == "kill"
    with own.connect() as raw:
        assert seen(raw, "t", 1)[0] == 0
        calls.append(raw, "t", batch([b"v"], key=b"quick"), partition=1)


def test_a_standby_follows_its_source_and_keeps_order_once_promoted(
        own, tmp_path, start_broker):
    own.apply(fixed("t", 0))
    put(own.connect(), "t")
    mirror = setting(own.bootstrap)
    standby = start_site(tmp_path / "standby", start_broker, config=mirror)
    standby.mirrored("t", lag=0)
    standby.apply(mirror + fixed("t", 0))
    own.apply(fixed("t", 2, partitions=3))
    until(lambda: standby.rows("sql", "select 1 from topics where name = 't' "
                               "and partitions = 3"))
    standby.apply(mirror + fixed("t", 2, partitions=3))
    assert not standby.rows("sql", "select * from barriers")
    standby.run("mirror", "promote", "old", "--yes")
    standby.apply(fixed("t", 1, partitions=3))
    barrier(standby, "t", "done")


def test_describe_hides_the_groups_that_its_user_may_not_see():
    with running() as secure:
        secure.add_user("shop")
        secure.run("acl", "allow", "User:shop", "all", "--topic", "t")
        secure.run("apply", "--yes", "--config", secure.write(declare("t", 1)))
        with secure.connect(BOSS) as boss, secure.connect("shop") as shop:
            put(boss, "t")
            Reader(boss, "secret", "t").commit(0)
            secure.run("apply", "--yes", "--wait", "1s", "--config",
                       secure.write(declare("t", 2)), code=1)
            for user, name in (boss, "secret"), (shop, "(hidden)"):
                result, = user.call("DescribeConfigs", 4, Resources=[{
                    "ResourceType": 2, "ResourceName": "t",
                    "ConfigurationKeys": ["tidemark.order"]}])["Results"]
                change = json.loads(result["Configs"][0]["Value"])["change"]
                assert change["readers"] == [name] and name in change["text"]


def test_a_restore_drops_the_barrier(own, tmp_path):
    own.apply(fixed("t", 0))
    with own.connect() as raw, enter_drain(
            own, raw, "t", Reader(raw, "g", "t"), fixed("t", 1)):
        own.run("backup", tmp_path / "backup")
    own.broker.stop()
    own.data = tmp_path / "restored"
    own.run("restore", tmp_path / "backup")
    with contextlib.closing(sqlite3.connect(own.data / "meta.db")) as db:
        assert db.execute("select phase, problem from barriers").fetchall() == [
            ("expired", "the cluster was restored or recovered")]


def test_a_deletion_ends_the_change(site, raw, topic):
    site.apply(fixed(topic, 0))
    with enter_drain(site, raw, topic, Reader(raw, topic, topic),
                     fixed(topic, 1)) as change:
        calls.delete(raw, topic)
        assert "changed or deleted the topic" in change.end(code=1)
    for table in "barriers", "barrier_readers":
        assert not site.rows("sql",
                             f"select * from {table} where topic = '{topic}'")


@pytest.mark.parametrize("wait", ["0", "soon", "2h"])
def test_a_wrong_wait_is_refused(site, wait):
    assert "from 1s to 1h" in site.run("apply", "--wait", wait, code=2)


def test_each_client_reads_every_key_in_order_through_a_growth(client, site,
                                                               topic):
    site.apply(declare(topic, 2))
    with Member(client, site.bootstrap, topic, topic) as member, Load(
            site.bootstrap, topic, keys=10) as load:
        until(lambda: len(site.rows(
            "sql", f"select * from offsets where topic = '{topic}'")) == 2, 90)
        site.apply(declare(topic, 6))
        member.wait("the new partitions", lambda: any(
            index >= 2 for index, _, _ in member.records), 90)
        load.stop()
        member.wait("all records", lambda: len(
            {v for _, _, v in member.records}) == load.sent.total(), 90)
    assert not disorder([value for _, _, value in member.records], load.sent)


def test_a_default_consumer_and_a_pipeline_keep_order_through_all_changes(site,
                                                                          topic):
    out = f"{topic}-out"

    def change(*args, **more):
        site.apply(declare(topic, *args, **more) + f'topics["{out}"] = {{}} '
                   f'pipelines = {{ p = {{ from = "{topic}", '
                   f'to = "{out}" }} }}')

    def consume():
        while not ended.is_set():
            values.extend(m.value() for m in consumer.consume(100, 0.1))

    change(2)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": site.bootstrap, "group.id": topic,
        "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500})
    consumer.subscribe([topic])
    values, ended = [], threading.Event()
    thread = threading.Thread(target=consume)
    thread.start()
    try:
        with Load(site.bootstrap, topic) as load:
            until(lambda: len(site.rows("sql", "select * from offsets where "
                                        f"topic = '{topic}'")) == 4, 90)
            change(8)
            change(8, "'crc32'")
            change(8, "'crc32'", more="active_partitions = 3")
            load.stop()
        until(lambda: len(set(values)) == load.sent.total(), 90)
    finally:
        ended.set()
        thread.join()
        consumer.close()
    assert not disorder(values, load.sent)
    copied = site.values(out, load.sent.total())
    assert not disorder([value.encode() for value in copied], load.sent)
