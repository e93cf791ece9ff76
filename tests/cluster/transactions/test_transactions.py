"""Transactions end in every partition, whichever broker fails meanwhile."""
import contextlib
import logging
import uuid
from concurrent import futures

import confluent_kafka
import pytest

import calls
import network
import records
import txn
from cluster import RETRIABLE, Cluster, until
from coordinating import Producer, await_committed, committed, create
from metadata import commit_until_the_log_is_cut
from placing import create_on, moves, reassign

BOTH_COPIES = {"min.insync.replicas": 2}


@pytest.fixture(scope="module")
def running():
    with Cluster(network=network.cuttable) as one:
        yield one.start()


@pytest.fixture
def three(running):
    """The brokers of this file, all running and connected."""
    running.network.heal()
    for node in running:
        if node.paused:
            node.resume()
    return running.start()


def markers(node, topic, index=0):
    return [txn.marker(b) for b in records.on_disk(
        node.data / "log", topic, index) if txn.marker(b)]


def case(*values):
    """Two kills are quick enough for every run."""
    quick = values in [("leader", "kill", "written"),
                       ("controller", "kill", "decided")]
    return pytest.param(*values, marks=[] if quick else [pytest.mark.slow])


CASES = [case(victim, fault, phase) for victim in ("leader", "controller")
         for fault in ("kill", "cut")
         for phase in ("joined", "written", "decided")]


@pytest.mark.parametrize("new, commit", [
    (False, True), pytest.param(True, False, marks=pytest.mark.slow)])
@pytest.mark.parametrize("victim, fault, phase", CASES)
def test_a_broker_fails_in_each_phase(three, victim, fault, phase, new, commit):
    controller = three.controller()
    leader, follower = three.others(controller)
    topic = create(three, [leader, follower, controller])
    brake = create(three, [leader, follower], **BOTH_COPIES)
    with Producer(three, new=new) as p:
        p.send(topic, b"before").commit()
        p.succeed(p.add_partitions, (topic, 0))
        if phase != "joined":
            p.send(topic, b"a")
        if phase == "decided":
            p.send(topic, b"b").send(brake, b"c")
            three.network.cut(leader, follower)
            assert p.end(commit).state().startswith("Prepare")

        failed = {"leader": leader, "controller": controller}[victim]
        if fault == "kill":
            failed.kill()
        else:
            three.network.isolate(failed)
        if phase == "decided" and failed is controller:
            three.network.mend(leader, follower)
            three.network.mend(follower, leader)
        three.wait_brokers()

        if phase == "joined":
            p.send(topic, b"a")
        if phase != "decided":
            p.send(topic, b"b").end(commit).await_markers()
        values = [b"before", b"a", b"b"] if commit else [b"before"]
        await_committed(three, topic, values)

        three.network.heal()
        three.start()
        p.send(topic, b"after").commit().await_markers()
    await_committed(three, topic, [*values, b"after"])
    await_committed(three, brake, [b"c"] * (commit and phase == "decided"))
    until("the copies are equal", lambda: leader.on_disk(topic) ==
          follower.on_disk(topic) == controller.on_disk(topic))


@pytest.mark.parametrize("new", [
    True, pytest.param(False, marks=pytest.mark.slow)])
def test_one_request_writes_to_100_partitions(three, new):
    topic = three.create(uuid.uuid4().hex, 100, factor=1)
    three.wait_in_sync(topic)
    led = {n: [p["PartitionIndex"] for p in n.metadata(topic)["Topics"][0][
        "Partitions"] if p["LeaderId"] == n.id] for n in three}
    with Producer(three, new=new) as p:
        for value in b"aborted", b"committed":
            if not new:
                p.succeed(p.add_partitions, *((topic, i) for i in range(100)))
            for node, indexes in led.items():
                p.succeed(produce_to_all, p, node, topic, indexes, value)
                p.sequences.update((topic, i) for i in indexes)
            assert len(p.describe()["Topics"][0]["Partitions"]) == 100
            p.end(value == b"committed")
        p.await_markers()
    for node, indexes in led.items():
        with node.connect() as connection:
            for i in indexes:
                part = until("an answer", lambda i=i, c=connection: (
                    found := txn.fetch(c, topic, partition=i))[
                        "ErrorCode"] not in RETRIABLE and found)
                assert [v for _, _, v in txn.visible(part)] == [b"committed"]
                assert markers(node, topic, i) == ["abort", "commit"]
    calls.delete(three[1], topic)


def produce_to_all(p, node, topic, indexes, value):
    answer = node.call(
        "Produce", 12 if p.new else 9, TransactionalId=p.transactional_id,
        Acks=-1, TimeoutMs=30000, TopicData=[{"Name": topic, "PartitionData": [
            {"Index": i, "Records": p.batch(topic, value, partition=i)}
            for i in indexes]}])
    return [part["ErrorCode"]
            for part in answer["Responses"][0]["PartitionResponses"]]


def test_a_partition_moves_inside_a_transaction(three):
    old, target = three.others(three.controller())
    topic = create(three, [old])
    with Producer(three, new=True) as p, Producer(three) as other:
        p.send(topic, b"a")
        other.send(topic, b"aborted")
        assert reassign(old, topic, [target.id]) == 0
        until("the move is complete", lambda: not moves(target) and
              three.leader(topic) is target)
        other.abort().await_markers()
        p.send(topic, b"b").commit().await_markers()
    assert committed(three, topic) == [b"a", b"b"]
    assert markers(target, topic) == ["abort", "commit"]


def test_a_deleted_topic_does_not_hold_a_transaction_back(three):
    node = three.others(three.controller())[0]
    kept, deleted = create(three, [node]), create(three, [node])
    with Producer(three) as p:
        p.send(kept, b"a").send(deleted, b"b")
        calls.delete(node, deleted)
        create_on(node, deleted, [node.id])
        assert p.settled(p.produce, deleted, b"c") == txn.INVALID_TXN_STATE
        p.commit().await_markers()
    assert committed(three, kept) == [b"a"]
    assert node.on_disk(deleted) == []


@pytest.mark.slow
def test_markers_wait_for_replicas_and_block_only_their_producer(three):
    controller = three.controller()
    leader, follower = three.others(controller)
    short = create(three, [leader, follower], **BOTH_COPIES)
    offline, fine = create(three, [follower]), create(three, [leader])
    with Producer(three) as p, Producer(three) as other:
        p.send(short, b"a").send(offline, b"b")
        follower.kill()
        until("the follower is out",
              lambda: three.partition(short)["IsrNodes"] == [leader.id])
        p.commit()
        other.send(fine, b"c").commit().await_markers()
        assert p.state() == "PrepareCommit"
        three.start()
        p.await_markers()
    await_committed(three, short, [b"a"])
    await_committed(three, offline, [b"b"])


@pytest.mark.slow
def test_no_success_hides_a_reused_sequence_from_librdkafka(three):
    """It reuses the sequences of records that an abort has purged, and takes a
    success as proof of the batches before it."""
    def produce(value, sequence):
        p.sequences[topic, 0] = sequence
        return p.produce(topic, value)

    def await_in_sync(count):
        until(f"{count} replicas are in sync", lambda: len(
            three.partition(topic, node=leader)["IsrNodes"]) == count)

    leader, follower = three.others(three.controller())
    topic = create(three, [leader, follower], **BOTH_COPIES)
    with Producer(three, software="librdkafka") as p:
        p.send(topic, b"aborted").abort().succeed(p.add_partitions, (topic, 0))
        follower.kill()
        await_in_sync(1)
        p.bootstrap = leader.bootstrap
        assert produce(b"first", 0) == txn.NOT_ENOUGH_REPLICAS
        three.start()
        await_in_sync(2)
        assert produce(b"second", 1) == txn.NOT_ENOUGH_REPLICAS
        assert p.settled(produce, b"first", 0) == txn.UNKNOWN_PRODUCER_ID
        p.abort().await_markers()


@pytest.mark.slow
def test_librdkafka_aborts_while_its_add_is_held(three, caplog):
    leader, follower = three.others(three.controller())
    topic = create(three, [leader, follower], **BOTH_COPIES)
    caplog.set_level(logging.DEBUG, "producer")
    p = confluent_kafka.Producer({
        "bootstrap.servers": leader.bootstrap, "transactional.id": topic,
        "debug": "eos", "logger": logging.getLogger("producer")})

    def begin(value):
        p.flush(60)
        caplog.clear()
        p.begin_transaction()
        p.produce(topic, value)
        until("the add is sent", lambda: p.poll(0) >= 0 and
              "Registering partitions" in caplog.text)

    p.init_transactions(60)
    begin(b"before")
    assert p.flush(60) == 0
    follower.kill()
    p.commit_transaction(60)
    begin(b"aborted")
    p.abort_transaction(60)
    three.start()
    begin(b"after")
    p.commit_transaction(60)
    await_committed(three, topic, [b"before", b"after"])


@pytest.mark.slow
def test_a_batch_is_refused_while_no_controller_answers(three):
    node = three.others(three.controller())[0]
    topic = create(three, [node])
    with Producer(three, new=True) as p:
        p.leader(topic)
        for other in three.others(node):
            other.pause()
        assert p.produce(topic, b"a") in (
            txn.NOT_ENOUGH_REPLICAS, txn.NOT_LEADER_OR_FOLLOWER)
        assert node.on_disk(topic) == []
        for other in three:
            other.resume()
        p.send(topic, b"a").commit().await_markers()
    await_committed(three, topic, [b"a"])


@pytest.mark.slow
def test_a_snapshot_brings_the_decision_to_a_leader(new_cluster):
    three = new_cluster()
    for node in three:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    three.wait_brokers()
    late = three.others(three.controller())[0]
    decided, still_open = create(three, [late]), create(three, [late])
    with Producer(three) as p, Producer(three) as other:
        p.send(decided, b"a")
        late.pause()
        three.wait_brokers()
        p.commit()
        other.succeed(other.add_partitions, (still_open, 0))
        commit_until_the_log_is_cut(three, three.create("other", 12))
        late.resume()
        late.wait_says("installed a snapshot")
        p.await_markers()
        other.send(still_open, b"b").commit().await_markers()
    await_committed(three, decided, [b"a"])
    await_committed(three, still_open, [b"b"])


def stable_offset(cluster, group, topic):
    def ask():
        answer = cluster.controller().call(
            "OffsetFetch", 7, GroupId=group, RequireStable=True,
            Topics=[{"Name": topic, "PartitionIndexes": [0]}])
        return not answer["ErrorCode"] and answer["Topics"][0]["Partitions"][0]
    part = until(f"the offset of {group}", ask)
    return part["ErrorCode"], part["CommittedOffset"]


@pytest.mark.parametrize("new", [
    True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_new_controller_goes_on_in_each_state(three, new):
    controller = three.controller()
    leader, follower = three.others(controller)
    topic = create(three, [leader, controller, follower])
    brake = create(three, [leader, follower], **BOTH_COPIES)
    with contextlib.ExitStack() as stack:
        empty, *every = [stack.enter_context(Producer(three, new=new))
                         for _ in range(6)]
        done, undone, committing, aborting, still_open = every
        for number, p in enumerate(every):
            p.send(topic, b"%d" % number).send(brake, b"")
            p.send_offsets(p.transactional_id, {(topic, 0): 7})
        done.commit().await_markers()
        undone.abort().await_markers()
        three.network.cut(leader, follower)
        assert committing.commit().state() == "PrepareCommit"
        assert aborting.abort().state() == "PrepareAbort"
        controller.kill()
        three.network.heal()
        three.wait_brokers()

        assert [stable_offset(three, p.transactional_id, topic)
                for p in every] == [(0, 7), (0, -1), (0, 7), (0, -1),
                                    (txn.UNSTABLE_OFFSET_COMMIT, -1)]
        still_open.commit()
        for p in empty, *every:
            p.send(topic, b"next").commit()
        assert stable_offset(three, still_open.transactional_id, topic) == (
            0, 7)
    await_committed(three, topic, [b"0", b"2", b"4", *[b"next"] * 6])


@pytest.mark.slow
def test_a_new_controller_keeps_the_timeout(three):
    controller = three.controller()
    topic = create(three, three.others(controller))
    with Producer(three) as p:
        p.timeout_ms = 5000
        p.init().send(topic, b"a")
        controller.kill()
        three.wait_brokers()
        assert p.await_markers().state() == "CompleteAbort"
        assert p.settled(p.end_txn, True) == txn.PRODUCER_FENCED
    await_committed(three, topic, [])


@pytest.mark.slow
def test_a_controller_that_is_cut_off_reports_no_outcome(three):
    controller = three.controller()
    topic = create(three, three.others(controller))
    with Producer(three) as done, Producer(three) as unknown:
        done.send(topic, b"a").commit().await_markers()
        unknown.send(topic, b"b").succeed(unknown.add_partitions, (topic, 0))
        three.network.isolate(controller)
        with futures.ThreadPoolExecutor() as pool:
            ends = [pool.submit(p.end_txn, True) for p in (done, unknown)]
            assert [end.result() for end in ends] == [txn.NOT_COORDINATOR] * 2
        three.network.heal()
        unknown.commit()
    await_committed(three, topic, [b"a", b"b"])
