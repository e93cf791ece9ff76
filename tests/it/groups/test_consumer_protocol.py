"""Real clients with the consumer protocol of KIP-848, alone and beside classic
members. `LiveGroup.settle` checks the protocol of each member."""
import contextlib
import dataclasses
import itertools
import os
import signal
import time
import uuid

import pytest

import acls
import calls
import clients
import records
import txn
from clients import CONFLUENT, FRANZ, JAVA, OURS, PLATFORMATIC
from live_group import CLIENTS, LiveGroup
from proxy import Proxy
from secure import BOSS, secure  # noqa: F401
from serving import serving
from transactor import Transactor
from waiting import until
from wire import Connection

each_client = pytest.mark.parametrize("client", CLIENTS, ids=lambda c: c.name)
each_with_patterns = pytest.mark.parametrize(
    "client", (JAVA, CONFLUENT, FRANZ), ids=lambda c: c.name)

SHORT_SESSION = {"coordinator.consumer_session": "6s"}
PLUGINS = {
    # No built-in assignor makes this plan: 1, 1 and 4 of six partitions.
    "steps": """return { api = 1, assign = function(group, topics)
      local plan, members = {}, group.members
      for _, p in ipairs(tm.assign.each(group, topics)) do
        tm.assign.give(plan, members[math.min(p.id + 1, #members)], p)
      end
      return plan
    end }""",
    "raises": "return { api = 1, assign = function() error('no idea') end }"}
STEPS = [0], [1], [2, 3, 4, 5]
ASSIGNORS = """groups = {
  ["steps*"] = { assignor = "steps" }, ["raises*"] = { assignor = "raises" },
  ["canary*"] = { assignor = {
    "canary", match = "^kgo$", partitions = { 4 } } },
  ["lag*"] = { assignor = { "lag-aware", horizon = "100h" } } }"""
ORDERS = """
topics = { orders = { partitions = 1,
  serializers = { { "msgpack", on_error = "dead_letter" } } } }
views = { ["orders.eu"] = { from = "orders", where = { key = "eu" } } }"""


@pytest.fixture
def new_group(bootstrap, topic, create):
    """A group on the shared broker, and its topic with so many partitions."""
    with contextlib.ExitStack() as stack:
        yield lambda count, address=bootstrap: stack.enter_context(
            LiveGroup(address, create(topic, count), count))


@pytest.fixture(scope="module")
def scripted(tmp_path_factory):
    """A broker with ASSIGNORS and ORDERS."""
    with serving(tmp_path_factory.mktemp("scripted"), PLUGINS, **{
            "coordinator.initial_rebalance_delay": "0s"}) as one:
        one.config(ASSIGNORS + ORDERS)
        one.run("apply", "--yes")
        yield one


def group_on(bootstrap, count, prefix="g"):
    """A group with a new topic of the same name."""
    name = f"{prefix}-{uuid.uuid4().hex[:8]}"
    with Connection(bootstrap) as raw:
        calls.create(raw, name, count)
    return LiveGroup(bootstrap, name, count)


def topics(description):
    return {topic["TopicName"] for member in description["Members"]
            for topic in member["Assignment"]["TopicPartitions"]
            if topic["Partitions"]}


def wait_committed(group):
    """Until the group has committed all that `write` has written."""
    with Connection(group.bootstrap) as raw:
        group.wait("all committed", lambda: len(group.written) == sum(
            max(offset, 0)
            for offset in calls.committed(raw, group.name).values()))


def test_four_clients_share_a_group(new_group):
    group = new_group(8)
    members = [group.join(client) for client in CLIENTS]
    assert group.settle(2, 2, 2, 2)["AssignorName"] == "uniform"
    group.flow()
    wait_committed(group)
    with group.undisturbed(*members[2:]):
        for member in members[:2]:
            group.leave(member)
        group.settle(4, 4)
    group.flow()


@pytest.mark.slow
@each_client
def test_members_join_and_leave_and_the_others_keep_their_partitions(
        client, new_group):
    group = new_group(6)
    with group.writing():
        one = group.join(client)
        group.settle(6)
        with group.undisturbed(one):
            two = group.join(client)
            group.settle(3, 3)
        with group.undisturbed(one, two):
            three = group.join(client)
            group.settle(2, 2, 2)
        with group.undisturbed(two, three):
            group.leave(one)
            group.settle(3, 3)
    group.flow()


@pytest.mark.slow
@each_client
def test_a_killed_member_is_replaced(client, bootstrap, start_broker):
    address = start_broker(**SHORT_SESSION).bootstrap if OURS else bootstrap
    with group_on(address, 4) as group:
        one, _ = group.join(client), group.join(client)
        group.settle(2, 2)
        with group.writing():
            group.flow()
            group.kill(one)
            group.settle(4)
        group.flow()


@pytest.mark.slow
@each_client
def test_the_next_member_goes_on_at_the_committed_offsets(client, new_group):
    group = new_group(2)
    for _ in range(2):
        group.write()
        member = group.join(client)
        group.settle(2)
        wait_committed(group)
        group.leave(member)
    assert group.read() == dict.fromkeys(group.written, 1)


@pytest.mark.slow
@each_client
def test_range_gives_runs_in_the_order_of_instance_ids(client, new_group):
    group = new_group(5)
    last = group.join(client, remote="range", instance="z")
    group.settle(5)
    first = group.join(client, remote="range", instance="a")
    assert group.settle([0, 1, 2], [3, 4])["AssignorName"] == "range"
    assert (first.partitions, last.partitions) == ({0, 1, 2}, {3, 4})
    group.flow()


@pytest.mark.slow
@pytest.mark.parametrize("client", (JAVA, CONFLUENT, PLATFORMATIC),
                         ids=lambda c: c.name)
def test_an_unknown_assignor_ends_the_client(client, new_group):
    member = new_group(1).join(client, remote="nonesuch")
    assert member.finish(120) != 0
    assert "assignor" in member.errors.lower()


@pytest.mark.slow
@pytest.mark.parametrize("client", (
    JAVA, CONFLUENT, PLATFORMATIC,
    # Kafka refuses its leave, which lacks the instance id.
    pytest.param(FRANZ, marks=pytest.mark.ours)), ids=lambda c: c.name)
def test_a_static_member_comes_back_to_its_partitions(client, new_group):
    group = new_group(4)
    one, two = (group.join(client, instance=name) for name in "ab")
    before, had = group.settle(2, 2), two.partitions
    group.leave(two)
    group.write()
    again = group.join(client, instance="b")
    after = group.settle(2, 2)
    group.wait_read()
    assert sorted(m["InstanceId"] for m in after["Members"]) == ["a", "b"]
    if client is not PLATFORMATIC:  # it leaves like a dynamic member
        assert after["GroupEpoch"] == before["GroupEpoch"]
        assert again.partitions == had
        assert not had & {index for index, _, _ in one.records}


@pytest.mark.slow
@each_client
def test_a_second_member_with_the_same_instance_id_is_refused(
        client, new_group):
    group = new_group(2)
    first = group.join(client, instance="a")
    group.settle(2)
    with group.undisturbed(first):
        second = group.join(client, instance="a")
        del group.running[second]
        assert second.finish(120) != 0
        assert "instance" in second.errors.lower()
        group.settle(2)
    group.flow()


@pytest.mark.slow
@each_with_patterns
def test_a_pattern_takes_new_topics(client, new_group, create):
    group = new_group(2)
    stem = group.topic
    create(f"{stem}-b1x")
    group.join(client, pattern=f"{stem}(-a|-b[0-9]+)?$")
    assert topics(group.settle(2)) == {stem}
    group.write(create(f"{stem}-b12", 3), 3)
    assert topics(group.settle(3)) == {stem, f"{stem}-b12"}
    group.flow()


@pytest.mark.slow
@pytest.mark.ours
@each_with_patterns
def test_a_pattern_also_takes_dead_letters_and_views(client, scripted):
    address = scripted.broker.bootstrap
    with LiveGroup(address, "orders", 1, client.name) as group:
        group.join(client, pattern="orders.*")
        assert topics(group.settle(1)) == {"orders", "orders.dlq", "orders.eu"}


@pytest.mark.slow
@pytest.mark.ours
@each_with_patterns
def test_a_pattern_takes_only_topics_that_the_member_may_describe(
        client, secure):  # noqa: F811
    name = f"p{uuid.uuid4().hex[:8]}"
    secure.add_user(name)
    with secure.connect(BOSS) as boss, LiveGroup(
            secure.bootstrap, f"{name}-open", 1, name,
            connect=lambda _: secure.connect(BOSS)) as group:
        calls.create(boss, f"{name}-open")
        calls.create(boss, f"{name}-secret", 2)
        calls.append(boss, f"{name}-secret", records.batch([b"secret"]))
        acls.create(boss, acls.acl(name, acls.READ, name, acls.GROUP),
                    acls.acl(name, acls.READ, f"{name}-open"))
        group.join(secure.client(client, name), pattern=f"{name}-.*")
        assert topics(group.settle(1)) == {f"{name}-open"}
        group.flow()
        assert b"secret" not in group.read()
        acls.create(boss, acls.acl(name, acls.READ, f"{name}-secret"))
        group.settle(2)
        group.wait("the granted topic", lambda: b"secret" in group.read())


@pytest.mark.slow
@each_client
def test_new_partitions_are_assigned(client, new_group):
    group = new_group(2)
    # Otherwise it crashes on a partition that its cached metadata lacks.
    options = {"refresh": 1} if client is PLATFORMATIC else {}
    members = [group.join(client, **options) for _ in range(2)]
    group.settle(1, 1)
    with group.undisturbed(*members):
        FRANZ.run("admin", group.bootstrap, "grow", group.topic, 4)
        group.count = 4
        group.settle(2, 2)
    group.flow()


@pytest.mark.slow
@pytest.mark.parametrize("client", (JAVA, CONFLUENT), ids=lambda c: c.name)
def test_a_deleted_topic_is_revoked(client, new_group, create, raw):
    """The driver of franz-go may end on the error of its next Fetch."""
    group = new_group(1)
    other = create(f"{group.topic}-other", 3)
    member = group.join(client, pattern=f"{group.topic}.*")
    group.settle(3)
    calls.delete(raw, other)
    # The drivers report indexes without topics, so `settle` cannot follow this.
    group.wait("revoked", lambda: 2 not in member.partitions and topics(
        group.describe()) == {group.topic})
    group.flow()


@pytest.mark.slow
@each_client
def test_100_partitions(client, new_group):
    group = new_group(100)
    one = group.join(client)
    group.settle(100)
    with group.undisturbed(one):
        group.join(client), group.join(client)
        group.settle(33, 33, 34)
    group.flow()


@pytest.mark.slow
@pytest.mark.parametrize("client", (JAVA, CONFLUENT, FRANZ),
                         ids=lambda c: c.name)
def test_a_member_sends_its_offsets_in_a_transaction(
        client, bootstrap, raw, topic, create, tmp_path):
    """@platformatic/kafka cannot: it sends the epoch 0, which Kafka refuses."""
    calls.append(raw, create(topic), records.batch([b"a", b"b"]))
    if client is JAVA:
        (tmp_path / "settings").write_text("group.protocol=consumer\n")
        client = dataclasses.replace(
            JAVA, environment=(("IT_LOGIN", str(tmp_path / "settings")),))
    beats, commits = [], []
    with Proxy(bootstrap, requests={
            "ConsumerGroupHeartbeat": beats.append,
            "TxnOffsetCommit": commits.append}) as proxy, \
            Transactor(client) as driver:
        driver.do("open", "p", proxy.bootstrap, topic, 60000)
        for value, end in ("a", "abort"), ("a", "commit"), ("b", "commit"):
            driver.do("begin", "p")
            assert driver.do("take", "p", proxy.bootstrap, topic, topic,
                             "consumer") == [value]
            driver.do(end, "p")
            until(lambda: txn.stable_offset(raw, topic, topic)[0] == 0)
    assert txn.stable_offset(raw, topic, topic) == (0, 2)
    members = {commit["MemberId"] for commit in commits}
    assert len(members) >= 2  # franz-go sends no offsets before an abort
    assert members <= {beat["MemberId"] for beat in beats}


@pytest.mark.slow
@pytest.mark.parametrize("client", (JAVA, CONFLUENT, FRANZ),
                         ids=lambda c: c.name)
def test_a_new_owner_waits_for_the_offsets_of_an_open_transaction(
        client, new_group, bootstrap):
    answers = []
    with Proxy(bootstrap, answers={"OffsetFetch": answers.append}) as proxy:
        group = new_group(1, proxy.bootstrap)
        group.write(), group.write()
        with txn.Producer(bootstrap, group.name, timeout_ms=600000) as producer:
            producer.init().send_offsets(group.name, {(group.topic, 0): 1})
            member = group.join(client)
            group.wait("asked for offsets", lambda: answers)
            producer.commit()
        group.settle(1)
        member.wait_records(1, 120)
        assert list(group.read()) == group.written[1:]


@pytest.mark.slow
@pytest.mark.ours
@each_client
def test_a_member_slows_down_after_it_has_waited(client, bootstrap, new_group):
    """It is told to come back every 100 ms while it waits for a partition."""
    told = []

    def note(answer):
        told.append((time.monotonic(), answer["HeartbeatIntervalMs"]))

    with Proxy(bootstrap, answers={"ConsumerGroupHeartbeat": note}) as proxy:
        group = new_group(2, proxy.bootstrap)
        group.join(client)
        group.settle(2)
        assert told[0][1] == 100
        # A slow machine can only make the pauses longer.
        group.wait("three long pauses", lambda: len(told) > 3 and all(
            later - at > 0.9 and interval == 1000 for (at, interval), (later, _)
            in itertools.pairwise(told[-4:])))


@pytest.mark.slow
@pytest.mark.ours
def test_a_restart_of_the_broker_moves_nothing(start_broker):
    broker = start_broker()
    with group_on(broker.bootstrap, 8) as group:
        members = [group.join(client) for client in CLIENTS]
        before = group.settle(2, 2, 2, 2)
        for end in broker.stop, broker.kill:
            with group.undisturbed(*members):
                group.flow()
                wait_committed(group)
                end()
                broker.restart()
                group.flow()
                wait_committed(group)
                assert group.settle(2, 2, 2, 2) == before


@pytest.mark.slow
@pytest.mark.ours
@each_client
@pytest.mark.parametrize("is_deleted", (False, True), ids=("left", "deleted"))
def test_a_member_that_was_removed_joins_again(
        client, is_deleted, start_broker):
    """It is paused for longer than its session."""
    broker = start_broker(**SHORT_SESSION)
    with group_on(broker.bootstrap, 2) as group, \
            Connection(broker.bootstrap) as raw:
        member = group.join(client)
        group.settle(2)
        group.flow()
        wait_committed(group)
        os.killpg(member.process.pid, signal.SIGSTOP)
        group.wait("removed",
                   lambda: not (group.describe() or {}).get("Members"))
        if is_deleted:
            result, = raw.call("DeleteGroups", 2,
                               GroupsNames=[group.name])["Results"]
            assert result["ErrorCode"] == 0
        os.killpg(member.process.pid, signal.SIGCONT)
        group.settle(2)
        group.flow()


@pytest.mark.slow
@pytest.mark.ours
@each_client
def test_members_follow_a_lua_assignor(client, scripted):
    with group_on(scripted.broker.bootstrap, 6, "steps") as group:
        # The group's entry in config.lua wins.
        members = [group.join(client, remote="range") for _ in STEPS]
        assert group.settle(*STEPS)["AssignorName"] == "steps"
        group.flow()
        group.leave(members[0])
        group.settle([0], [1, 2, 3, 4, 5])
        group.flow()


@pytest.mark.slow
@pytest.mark.ours
def test_the_shipped_canary_and_lag_aware_work_unchanged(scripted):
    """tests/cluster has rack-aware."""
    with group_on(scripted.broker.bootstrap, 7, "canary") as group:
        members = {client: group.join(client) for client in CLIENTS}
        group.settle(1, 2, 2, 2)
        assert members[FRANZ].partitions == {4}
        group.flow()
    with group_on(scripted.broker.bootstrap, 4, "lag") as group:
        group.append(group.topic, 2, [b"busy"] * 5000)
        group.join(CONFLUENT), group.join(FRANZ)
        group.settle([0, 1, 3], [2])
        group.flow()


@pytest.mark.slow
@pytest.mark.ours
def test_uniform_plans_when_the_script_fails(scripted):
    with group_on(scripted.broker.bootstrap, 4, "raises") as group:
        group.join(CONFLUENT), group.join(FRANZ)
        group.settle(2, 2)
        group.flow()
        shown, _ = scripted.run("group", "describe", group.name)
        assert "uniform" in shown and "raises.lua:1: no idea" in shown


# Kafka cannot convert a group of librdkafka's cooperative members, and refuses
# the OffsetFetch of a classic @platformatic/kafka. franz-go is cooperative by
# default.
COOPERATIVE = {"assignor": "cooperative"}
CLASSIC = [
    *(pytest.param(client, {}, id=client.name,
                   marks=[pytest.mark.ours] * (client is PLATFORMATIC))
      for client in clients.ALL),
    pytest.param(JAVA, COOPERATIVE, id="java-cooperative"),
    pytest.param(CONFLUENT, COOPERATIVE, id="confluent-kafka-cooperative",
                 marks=pytest.mark.ours)]


@pytest.mark.slow
@pytest.mark.parametrize("client,options", CLASSIC)
def test_classic_members_work_in_a_mixed_group(client, options, new_group):
    group = new_group(6)
    old = [group.join(client, "classic", **options) for _ in range(2)]
    group.settle_classic(3, 3)
    with group.writing():
        new = group.join(FRANZ)
        group.settle(2, 2, 2)
        group.flow()
        group.leave(old[0])
        group.settle(3, 3)
        group.join(client, "classic", **options)
        group.settle(2, 2, 2)
        group.flow()
        if OURS:  # Kafka converts the group back
            group.leave(new)
            group.settle(3, 3)
    group.flow()


@pytest.mark.slow
@pytest.mark.ours
@pytest.mark.parametrize("client,options", CLASSIC)
def test_a_conversion_during_a_rebalance_ends_no_classic_member(
        client, options, scripted):
    """A paused member keeps the join of the other one waiting."""
    options = {**options, "session_ms": 120000}
    with group_on(scripted.broker.bootstrap, 6) as group:
        paused = group.join(client, "classic", **options)
        group.settle_classic(6)
        os.killpg(paused.process.pid, signal.SIGSTOP)
        group.join(client, "classic", **options)
        group.wait("a rebalance", lambda: group.is_classic(
            "PreparingRebalance", 2))
        group.join(FRANZ)
        group.wait("converted", group.describe)
        os.killpg(paused.process.pid, signal.SIGCONT)
        group.settle(2, 2, 2)
        group.flow()


@pytest.mark.slow
@pytest.mark.ours
@pytest.mark.parametrize("client,options", [
    case for case in CLASSIC if case.values[0] in CLIENTS])
def test_a_group_with_a_lua_assignor_moves_one_member_at_a_time(
        client, options, scripted):
    with group_on(scripted.broker.bootstrap, 6, "steps") as group:
        old = [group.join(client, "classic", **options) for _ in STEPS]
        group.settle_classic(*STEPS)
        with group.writing():
            for member in old:
                group.leave(member)
                group.join(client)
                assert group.settle(*STEPS)["AssignorName"] == "steps"
                group.flow()
        group.wait_read()
        group.flow()  # a former owner's late commit may have set an offset back
        wait_committed(group)
