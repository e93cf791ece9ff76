"""The requests of transactions when their coordinator changes."""
import contextlib
import functools
import time
from concurrent import futures

import confluent_kafka
import pytest

import clients
import network
import txn
from cluster import RETRIABLE, until
from coordinating import Producer, await_committed, create, stable_offset
from metadata import commit_until_the_log_is_cut
from transactor import Transactor
from waiting import BEFORE_TIMERS


def listed(cluster):
    """As Kafka's admin client does, it asks every broker."""
    answers = [n.call("ListTransactions", 2) for n in cluster.running()]
    assert {a["ErrorCode"] for a in answers} <= {0, *RETRIABLE}
    return [(t["TransactionalId"], t["TransactionState"])
            for a in answers for t in a["TransactionStates"]]


def test_pending_offsets_stay_pending_with_the_next_coordinator(cluster):
    cluster.create("t")
    with Producer(cluster) as p:
        p.send_offsets("g", {("t", 0): 5})
        cluster.controller().kill()
        assert stable_offset(cluster) == (txn.UNSTABLE_OFFSET_COMMIT, -1)
        until("one broker lists the transaction", lambda: listed(cluster) == [
            (p.transactional_id, "Ongoing")])
        until("the other broker refers to the coordinator", lambda: sorted(
            n.call("DescribeTransactions", 0,
                   TransactionalIds=[p.transactional_id])[
                       "TransactionStates"][0]["ErrorCode"]
            for n in cluster.running()) == [0, txn.NOT_COORDINATOR])
        p.commit()
    assert stable_offset(cluster) == (0, 5)


@pytest.mark.slow
@pytest.mark.parametrize("how", ["stop", "kill"])
@pytest.mark.parametrize("name", ["kafkajs", "platformatic"])
def test_a_node_client_finds_the_next_coordinator(cluster, name, how):
    client, = (c for c in clients.ALL if c.name == name)
    cluster.create("t")
    controller = cluster.controller()
    seed = cluster.others(controller)[0].bootstrap
    with Transactor(client) as driver:
        driver.do("open", "p", seed, "id", 600000)
        driver.do("begin", "p")
        driver.do("send", "p", "t", 0, "a")
        getattr(controller, how)()
        until("a broker has taken over", lambda: listed(cluster))
        cluster.wait_brokers()
        driver.do("send", "p", "t", 0, "b")
        driver.do("commit", "p")
        driver.do("begin", "p")
        driver.do("send", "p", "t", 0, "c")
        driver.do("commit", "p")
    await_committed(cluster, "t", [b"a", b"b", b"c"])


@pytest.mark.slow
def test_a_broker_coordinates_what_a_snapshot_has_brought(new_cluster):
    three = new_cluster()
    for node in three:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    three.wait_brokers()
    late, other = three.others(three.controller())
    three.create("t")
    topic, offline = create(three, list(three)), create(three, [late])
    with (Producer(three) as still_open, Producer(three) as ending,
          Producer(three) as abandoned):
        ending.send(offline, b"a")
        late.pause()
        three.wait_brokers()
        ending.commit()
        abandoned.send(topic, b"x").send_offsets("g", {("t", 0): 4})
        still_open.send(topic, b"b").send_offsets("g", {("t", 0): 5})
        commit_until_the_log_is_cut(three, three.create("other", 12))
        late.resume()
        late.wait_says("installed a snapshot")

        def is_controller():
            three.wait_in_sync(topic, copies=3)
            if (controller := three.controller()) is not late:
                controller.stop()
                three.start()
            return controller is late
        until("the late broker is the controller", is_controller, 240)

        assert stable_offset(three) == (txn.UNSTABLE_OFFSET_COMMIT, -1)
        still_open.send(topic, b"c").commit()
        abandoned.init()
        ending.send(offline, b"d").commit()
    assert stable_offset(three) == (0, 5)
    await_committed(three, topic, [b"b", b"c"])
    await_committed(three, offline, [b"a", b"d"])
    assert "differs" not in three.told()


@pytest.mark.parametrize(
    "restarts", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_librdkafka_sends_offsets_after_its_coordinator_has_gone(cluster,
                                                                 restarts):
    """It keeps the group's coordinator in a cache, also after Metadata has
    stopped listing that broker. Then it waits, and ignores its time-out."""
    client, = (c for c in clients.ALL if c.name == "confluent-kafka")
    controller = cluster.controller()
    others = cluster.others(controller)
    topic = create(cluster, [controller, *others])
    source, seed = create(cluster, others), others[0].bootstrap
    cluster.produce(source, [b"1", b"2"])
    with Transactor(client) as driver:
        driver.do("open", "p", seed, "id", 600000)
        driver.do("begin", "p")
        driver.do("send", "p", topic, 0, "a")
        driver.do("take", "p", seed, "g", source)
        driver.do("commit", "p")
        controller.kill()
        cluster.wait_brokers()
        for value in "bc":
            if restarts and value == "c":  # no broker remembers the change
                for node in others:
                    node.kill()
                cluster.start(*others)
            driver.do("begin", "p")
            driver.do("send", "p", topic, 0, value)
            if value == "c":  # now all of its connections are open again
                driver.do("take", "p", seed, "g", source)
            driver.do("commit", "p")
    await_committed(cluster, topic, [b"a", b"b", b"c"])


def commit_with_offset(producer, topic, offset):
    """Commits librdkafka's transaction with an offset of the group "g"."""
    consumer = confluent_kafka.Consumer({"group.id": "g"})
    member = consumer.consumer_group_metadata()
    consumer.close()
    producer.send_offsets_to_transaction(
        [confluent_kafka.TopicPartition(topic, 0, offset)], member)
    producer.commit_transaction()


@pytest.mark.slow
def test_librdkafka_sends_offsets_during_a_long_election(new_cluster):
    """AddOffsetsToTxn needs no majority in an open transaction. So with all
    links cut, the failure comes between it and TxnOffsetCommit."""
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t", 3)
    config = {"bootstrap.servers": cluster.bootstrap}
    producer = confluent_kafka.Producer({**config, "transactional.id": "id"})

    def begin():
        producer.begin_transaction()
        for index in range(3):
            producer.produce("t", b"a", partition=index)
        assert producer.flush(60) == 0

    producer.init_transactions(60)
    begin()
    commit_with_offset(producer, "t", 1)
    begin()
    for node in cluster:
        cluster.network.isolate(node)
    done = futures.Future()
    network.in_thread(lambda: done.set_result(
        commit_with_offset(producer, "t", 2)))
    time.sleep(5)  # the client's three searches for a coordinator fail
    cluster.network.heal()
    done.result(90)
    assert stable_offset(cluster) == (0, 2)


@pytest.mark.slow
def test_librdkafka_sends_offsets_after_it_has_lost_all_brokers(cluster):
    """It starts again from its bootstrap address, but keeps the group's former
    coordinator. Beside the coordinator's, it has only one connection."""
    leader = cluster.controller()
    topic = create(cluster, [leader])
    producer = confluent_kafka.Producer({
        "bootstrap.servers": leader.bootstrap, "transactional.id": "id",
        "transaction.timeout.ms": 600000, "reconnect.backoff.max.ms": 100})

    def begin():
        producer.begin_transaction()
        producer.produce(topic, b"a")
        assert producer.flush(60) == 0

    producer.init_transactions(60)
    begin()
    commit_with_offset(producer, topic, 1)
    begin()
    for node in cluster:
        node.kill()
    done = futures.Future()
    network.in_thread(lambda: done.set_result(
        commit_with_offset(producer, topic, 2)))
    cluster.start()
    done.result(60)
    await_committed(cluster, topic, [b"a", b"a"])


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_librdkafka_sends_offsets_at_any_time_after_a_failover(cluster,
                                                               restarts):
    """It ignores a close within a second of another one, or while it has no
    other connection. Each producer pauses for a different time."""
    controller = cluster.controller()
    others = cluster.others(controller)
    topic = create(cluster, others)
    producers = [confluent_kafka.Producer({
        "bootstrap.servers": others[0].bootstrap, "transactional.id": f"id{i}",
        "transaction.timeout.ms": 600000, "reconnect.backoff.max.ms": 100,
        "log_level": 0}) for i in range(60)]

    def send(producer):
        producer.produce(topic, b"a")
        assert producer.flush(60) == 0

    def finish(producer, pause, done):
        send(producer)
        time.sleep(pause)
        done.set_result(commit_with_offset(producer, topic, 2))

    for producer in producers:
        producer.init_transactions(60)
        producer.begin_transaction()
        commit_with_offset(producer, topic, 1)
        producer.begin_transaction()
        send(producer)
    controller.kill()
    cluster.wait_brokers()
    if restarts:
        for node in others:
            node.kill()
        cluster.start(*others)
    ends = {i / 8: futures.Future() for i in range(len(producers))}
    for producer, (pause, done) in zip(producers, ends.items(), strict=True):
        network.in_thread(functools.partial(finish, producer, pause, done))
    futures.wait(ends.values(), BEFORE_TIMERS)
    assert [pause for pause, done in ends.items() if not done.done()] == []
    await_committed(cluster, topic, [b"a"] * 2 * len(producers))


def test_an_election_closes_only_connections_of_interrupted_librdkafka(cluster):
    """After a kill, the real client hangs only if two of its events come within
    a second. So the raw client checks the connections that would wake it."""
    def connect(node, software, p):
        connection = stack.enter_context(node.connect())
        connection.call("ApiVersions", 3, ClientSoftwareName=software,
                        ClientSoftwareVersion="1")
        until("a coordinator is found", lambda: connection.call(
            "FindCoordinator", 2, KeyType=txn.TRANSACTION,
            Key=p.transactional_id)["NodeId"] not in (-1, controller.id))
        return connection

    cluster.create("t")
    with contextlib.ExitStack() as stack:
        idle, busy, aborted = (stack.enter_context(Producer(cluster))
                               for _ in range(3))
        for p in (idle, busy, aborted):
            p.send_offsets("g", {("t", 0): 1})
        idle.commit()
        controller = cluster.controller()
        controller.cli("transaction", "abort", aborted.transactional_id,
                       "--yes", "--data", controller.data)
        controller.kill()
        node, = cluster.others(cluster.controller())
        spared = [connect(node, "librdkafka", idle), connect(node, "raw", busy)]
        closed = [connect(node, "librdkafka", p) for p in (busy, aborted)]
        assert all(connection.ended(60) for connection in closed)
        for connection in spared:
            assert connection.call("ApiVersions", 0)["ErrorCode"] == 0


@pytest.mark.slow
def test_only_the_first_long_transaction_loses_its_connection(cluster):
    """A new connection of the same producer needs no second close."""
    def add_offsets(connection, p):
        connection.call("ApiVersions", 3, ClientSoftwareName="librdkafka",
                        ClientSoftwareVersion="1")
        assert connection.call("AddOffsetsToTxn", 3, GroupId="g",
                               **p.identity())["ErrorCode"] == 0

    cluster.create("t")
    controller = cluster.controller()
    with (Producer(cluster, software="librdkafka") as known,
          Producer(cluster) as unknown, controller.connect() as spared,
          controller.connect() as closed):
        known.send_offsets("g", {("t", 0): 1}).commit().await_markers()
        add_offsets(spared, known)
        add_offsets(closed, unknown)
        assert closed.ended(60)
        assert spared.call("ApiVersions", 0)["ErrorCode"] == 0


@pytest.mark.slow
def test_librdkafka_gets_its_start_offsets_from_the_next_coordinator(
        new_cluster):
    """It asks until no offset is pending, but gives up at NOT_COORDINATOR."""
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t")
    cluster.produce("t", [b"done", b"next"])
    controller = cluster.controller()
    assigned = []
    with contextlib.closing(confluent_kafka.Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "g",
            "heartbeat.interval.ms": 20000})) as consumer, \
            txn.Producer(cluster.others(controller)[0].bootstrap,
                         "id").init() as producer:
        producer.send_offsets("g", {("t", 0): 1})
        consumer.subscribe(["t"], on_assign=lambda *_: assigned.append(True))
        until("the assignment", lambda: consumer.poll(0.1) or assigned)
        cluster.network.isolate(controller)
        until("it has resigned", lambda: controller.call(
            "OffsetFetch", 7, GroupId="g", Topics=[])["ErrorCode"])
        assert consumer.poll(2) is None  # it asks once a second
        cluster.network.heal()
        producer.commit()
        assert until("a record", lambda: consumer.poll(0.1)).value() == b"next"


@pytest.mark.slow
def test_librdkafka_asks_the_next_coordinator_what_is_committed(new_cluster):
    cluster = new_cluster(network=network.cuttable).start()
    cluster.create("t")
    controller = cluster.controller()
    asked = [confluent_kafka.TopicPartition("t", 0)]
    with contextlib.closing(confluent_kafka.Consumer({
            "bootstrap.servers": cluster.bootstrap,
            "group.id": "g"})) as consumer:
        consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, 7)],
                        asynchronous=False)
        cluster.network.isolate(controller)
        until("it has resigned", lambda: controller.call(
            "OffsetFetch", 7, GroupId="g", Topics=[])["ErrorCode"])
        with futures.ThreadPoolExecutor() as pool:
            answer = pool.submit(consumer.committed, asked, timeout=60)
            futures.wait([answer], timeout=2)
            cluster.network.heal()
            assert [part.offset for part in answer.result()] == [7]


def test_the_next_coordinator_goes_on_making_room_for_ids(new_cluster):
    cluster = new_cluster(**{"limits.transactional_ids": 3}).start()
    cluster.create("t")
    with Producer(cluster) as still_open:
        still_open.send("t", b"a")
        ids = []
        for number in range(4):
            if number == 3:
                cluster.controller().kill()
            with Producer(cluster) as p:
                ids.append((p.transactional_id,))
        still_open.commit()
    cluster.start()
    until("all brokers have the same ids", lambda: all(
        {*node.sql("select transactional_id from transactions")} ==
        {(still_open.transactional_id,), *ids[2:]} for node in cluster))
