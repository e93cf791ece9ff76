"""What operators see of a group with group.protocol=consumer, and change."""
import json
import pathlib

import pytest
from confluent_kafka import ConsumerGroupState, ConsumerGroupType
from confluent_kafka.admin import AdminClient

import acls
import calls
import group_calls as classic
from applying import Site, configs, losses, send
from assignors import UNEVEN, groups  # noqa: F401
from backups import backup, node, restored  # noqa: F401
from commands import Cli, problems
from consumers import Consumer, assignment, rebalance
from group_calls import (NON_EMPTY, NOT_FOUND, SUBSCRIBED, delete_groups,
                         delete_offsets, listed)
from heartbeats import Member, settle
from http_clients import LISTENER, Pages, value
from kafka_tools import groups as console
from records import batch
from secure import BOSS, secure  # noqa: F401
from sql_command import wait_tuples
from waiting import until
from wire import Connection

# ruff: noqa: F811


def describe(connection, group, version=1, **more):
    described, = connection.call("ConsumerGroupDescribe", version,
                                 GroupIds=[group], **more)["Groups"]
    return described


def shares(member):
    """The partitions that a described member has, and those of its target."""
    return tuple(sorted(index for topic in member[field]["TopicPartitions"]
                        for index in topic["Partitions"])
                 for field in ("Assignment", "TargetAssignment"))


def only_member(connection, group, topic, partitions, **joins):
    return settle([Member(connection, group, [topic], **joins)], partitions)[0]


def stall(connection, first):
    """A second member joins, and `first` keeps the one of its two partitions
    that it must give up. Returns the second member, and that partition."""
    topics = first.joins["SubscribedTopicNames"]
    second = Member(connection, first.group, topics).beat()
    until(lambda: second.beat().epoch > first.epoch)
    kept = first.ask()["Assignment"]["TopicPartitions"]
    return second, 1 - kept[0]["Partitions"][0]


@pytest.fixture
def member(raw, topic, create):
    """The only member of the group `topic`, with two partitions."""
    return only_member(raw, topic, create(topic, 2), 2)


def test_a_group_is_described_while_a_partition_moves(raw, topic, member):
    stable = describe(raw, topic, IncludeAuthorizedOperations=True)
    assert (stable["GroupState"], stable["AssignorName"]) == (
        "Stable", "uniform")
    assert stable["GroupEpoch"] == stable["AssignmentEpoch"] == member.epoch
    assert stable["AuthorizedOperations"] & 1 << acls.READ
    told, = stable["Members"]
    assert shares(told) == ([0, 1], [0, 1])
    assert told["Assignment"]["TopicPartitions"][0]["TopicName"] == topic
    assert [told[field] for field in (
        "MemberId", "MemberEpoch", "MemberType", "ClientId", "ClientHost",
        "SubscribedTopicNames")] == [
        member.id, member.epoch, 1, "raw", "/127.0.0.1", [topic]]
    second, moving = stall(raw, member)
    moves = describe(raw, topic, 0)
    assert moves["GroupState"] == "Reconciling"
    assert {m["MemberId"]: shares(m) for m in moves["Members"]} == {
        member.id: ([0, 1], [1 - moving]), second.id: ([], [moving])}
    assert listed(raw, topic, StatesFilter=["RECONCILING"])
    assert not listed(raw, topic, StatesFilter=["Stable"])
    member.leave()
    second.leave()
    empty = describe(raw, topic)
    assert (empty["GroupState"], empty["Members"]) == ("Empty", [])
    assert empty["GroupEpoch"] > moves["GroupEpoch"]


def test_each_request_finds_only_groups_of_its_type(raw, topic, member):
    old = f"{topic}-classic"
    assert calls.commit(raw, old, topic, 0) == 0
    for is_empty in (False, True):
        assert listed(raw, topic, TypesFilter=["Consumer"]) == {
            "GroupId": topic, "ProtocolType": "consumer",
            "GroupState": "Empty" if is_empty else "Stable",
            "GroupType": "consumer"}
        assert not listed(raw, topic, TypesFilter=["classic"])
        assert listed(raw, topic, 0)
        for version, error in ((5, 0), (6, NOT_FOUND)):
            told = classic.describe(raw, topic, version)
            assert (told["ErrorCode"], told["GroupState"]) == (error, "Dead")
        if not is_empty:
            member.leave()
    assert not listed(raw, old, TypesFilter=["consumer"])
    for name in (old, f"{topic}-missing"):
        assert describe(raw, name)["ErrorCode"] == NOT_FOUND


def test_only_unused_offsets_and_empty_groups_are_deleted(raw, topic, create,
                                                          member):
    other = create(f"{topic}-other")
    assert member.commit(topic, 0) == member.commit(other, 0) == 0
    assert delete_groups(raw, topic) == {topic: NON_EMPTY}
    assert delete_offsets(raw, topic, **{topic: [0], other: [0]}) == (
        {(topic, 0): SUBSCRIBED, (other, 0): 0}, 0)
    assert calls.committed(raw, topic) == {(topic, 0): 1}
    member.leave()
    assert delete_groups(raw, topic) == {topic: 0}
    assert describe(raw, topic)["ErrorCode"] == NOT_FOUND
    assert not listed(raw, topic)


def test_the_admin_client_of_librdkafka(bootstrap, raw, topic, member):
    old = f"{topic}-classic"
    assert calls.commit(raw, old, topic, 0) == 0
    admin = AdminClient({"bootstrap.servers": bootstrap})
    new, fallen_back = (admin.describe_consumer_groups([name])[name].result(60)
                        for name in (topic, old))
    assert (new.type, new.state, fallen_back.type, fallen_back.state) == (
        ConsumerGroupType.CONSUMER, ConsumerGroupState.STABLE,
        ConsumerGroupType.CLASSIC, ConsumerGroupState.EMPTY)
    assert len(new.members[0].target_assignment.topic_partitions) == 2
    names = {g.group_id for g in admin.list_consumer_groups(
        types={ConsumerGroupType.CONSUMER}).result(60).valid}
    assert names & {topic, old} == {topic}


@pytest.mark.slow
def test_kafka_consumer_groups(bootstrap, raw, topic, member):
    def run(*args):
        if member.epoch > 0:
            member.beat()
        return console(bootstrap, *args)

    calls.append(raw, topic, batch([b"x"] * 5))
    assert member.commit(topic, 0, 2) == 0
    group = ("--group", topic)
    assert [topic, "Consumer", "Stable"] in run(
        "--list", "--state", "--type", "consumer")
    assert [topic, topic, "0", "2", "5", "3", member.id] in [
        row[:7] for row in run("--describe", *group)]
    assert run("--describe", *group, "--state")[1][-3:] == [
        "uniform", "Stable", "1"]
    share = [str(member.epoch), f"{topic}:0,1"]
    assert run("--describe", *group, "--members", "--verbose")[1][-4:] == (
        share + share)
    reset = ("--reset-offsets", *group, "--topic", f"{topic}:0",
             "--to-latest", "--execute")
    run(*reset)
    assert calls.committed(raw, topic) == {(topic, 0): 2}
    member.leave()
    run(*reset)
    assert calls.committed(raw, topic) == {(topic, 0): 5}
    run("--delete", *group)
    assert not listed(raw, topic)


@pytest.mark.ours
def test_the_command_line_says_who_waits(bootstrap, raw, topic, member):
    cli = Cli(bootstrap)
    calls.append(raw, topic, batch([b"x"] * 3))
    second, moving = stall(raw, member)
    lines = cli.lines("group", "describe", topic)
    assert lines[:3] == [
        f'group "{topic}": Reconciling, 2 members, assigned by uniform',
        f"protocol: consumer, epoch {second.epoch}",
        "last rebalance: a member joined"]
    assert lines[-1] == (f"{second.id} waits for {topic}-{moving}, which "
                         f"{member.id} has not given up yet")
    told = json.loads(cli.run("group", "describe", topic, "--json"))
    assert (told["type"], told["epoch"]) == ("consumer", second.epoch)
    assert {m["member"]: m["epoch"] for m in told["members"]} == {
        m.id: m.epoch for m in (member, second)}
    partition = told["partitions"][moving]
    assert (partition["member"], partition["target"]) == (member.id, second.id)
    assert [topic, "Reconciling", "consumer", "2", "3", "consumer"] in [
        line.split() for line in cli.lines("group", "list")]
    member.leave()
    settle([second], 2)
    assert "waits" not in cli.lines("group", "describe", topic)[-1].split()


@pytest.mark.ours
def test_the_command_line_says_why_nobody_reads(bootstrap, raw, topic, create):
    def last_line():
        return Cli(bootstrap).lines("group", "describe", topic)[-1]

    one = only_member(raw, topic, "typo", 0, InstanceId="i",
                      SubscribedTopicRegex=topic[:-1])
    create(topic, 1)
    until(lambda: one.beat() and describe(raw, topic)["GroupState"] == "Stable")
    assert last_line() == (
        f'no partition is assigned; {one.id} subscribes to "typo" and to the '
        f'pattern "{topic[:-1]}", which must match a whole name')
    settle([one.beat(SubscribedTopicNames=[topic])], 1)
    assert last_line().split()[5:] == [
        one.id, "127.0.0.1", raw.client_id, "consumer"]
    one.ask(MemberEpoch=-2)
    assert last_line() == (
        'static member "i" has closed; it keeps its partitions until it '
        "restarts or its session expires")


@pytest.mark.ours
@pytest.mark.slow
def test_the_log_says_why_a_member_cannot_join(start_broker):
    """librdkafka does not show the message of the answer."""
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        only_member(raw, "g", "t", 0, InstanceId="i")
        assert Member(raw, "g", ["t"], InstanceId="i").error()
        assert Member(raw, "new", ["t"], ServerAssignor="sticky").error()
    log = pathlib.Path(broker.dir()).parent / "log"
    for words in ('still has the instance id "i"', 'group "new" refuses a '
                  "member with group.protocol=consumer: group.remote.assignor"):
        until(lambda words=words: words in log.read_text())


@pytest.mark.ours
def test_sql_shows_epochs_targets_and_owners(data_dir, raw, topic, member):
    its = f"where group_id = '{topic}'"
    second, moving = stall(raw, member)

    def share(*indexes):
        return json.dumps({topic: indexes} if indexes else {},
                          separators=(",", ":"))

    wait_tuples(data_dir,
                "select type, generation, protocol, state from groups "
                + its, ("consumer", second.epoch, "uniform", "Reconciling"))
    wait_tuples(data_dir,
                "select member_id, epoch, assignment || '', target || ''"
                f" from members {its} order by epoch",
                (member.id, member.epoch, share(0, 1), share(1 - moving)),
                (second.id, second.epoch, share(), share(moving)))
    owners = f"select partition, owner from lag {its} order by 1"
    wait_tuples(data_dir, owners, (0, member.id), (1, member.id))
    member.owned = {p for p in member.owned if p[1] != moving}
    settle([member, second], 1, 1)
    wait_tuples(data_dir, owners,
                *sorted([(moving, second.id), (1 - moving, member.id)]))
    wait_tuples(data_dir, "select generation, reason, members from rebalances "
                f"{its} and generation = {second.epoch}",
                (second.epoch, "a member joined", 2))
    calls.delete(raw, topic)
    settle([member, second], 0, 0)
    wait_tuples(data_dir,
                "select distinct assigned_partitions(assignment) || '' "
                f"from group_members {its}", ("{}",))


@pytest.mark.ours
def test_a_reset_needs_an_empty_group(bootstrap, data_dir, raw, topic, member):
    def run(*args, code=0):
        return Cli(bootstrap).run("group", *args, "--yes", "--data", data_dir,
                                  code=code)

    calls.append(raw, topic, batch([b"x"] * 3))
    assert member.commit(topic, 0, 2) == 0
    reset = ("reset", topic, "--to", "first")
    for args in (reset, ("delete", topic)):
        assert ('has 1 live member, stop it first: client "raw" at 127.0.0.1'
                in run(*args, code=1))
    member.leave()
    run(*reset)
    assert calls.committed(raw, topic) == {(topic, 0): 0, (topic, 1): 0}
    assert "protocol: consumer" in Cli(bootstrap).run(
        "group", "describe", topic)
    run("delete", topic)
    assert not listed(raw, topic)


@pytest.mark.ours
def test_the_commands_of_plugins_know_the_group(groups):
    groups.declare(bad="error('no plan today')", uneven=UNEVEN)
    groups.start(**LISTENER)
    raw = groups.connect()
    calls.append(raw, "t", batch([b"x"] * 3))
    only_member(raw, "bad", "t", 4)
    lines = groups.describe("bad").splitlines()
    assert lines[0] == 'group "bad": Stable, 1 member'
    assert lines[2].startswith("assignor: bad; uniform planned instead: ")
    assert "no plan today" in lines[2]
    until(lambda: "no plan today" in groups.ask("errors"))
    assert [row["failed"] > 0 for row in map(
        json.loads, groups.ask("stats", "--json").splitlines())
        if row["plugin"] == "bad"] == [True]
    assert value(Pages(groups.broker).metrics(), "group_lag_records",
                 group="bad", topic="t") == 3

    settle([Member(raw, "plain", ["t"]),
            Member(raw, "plain", SubscribedTopicRegex="t|u")], 2, 2)
    assert "of 4 partitions would move" in groups.cli(
        "plugin", "replay", groups.path / "plugins/uneven.lua", "--group",
        "plain", "--data", groups.broker.dir())

    old = Consumer(groups.connect(), "mixed", ["t"])
    rebalance([old], assignment({"t": [0, 1, 2, 3]}))
    Member(raw, "mixed", ["t"]).beat()
    assert "; 1 member still uses the classic protocol" in groups.describe(
        "mixed")


@pytest.mark.ours
def test_topics_that_a_user_may_not_describe_stay_hidden(secure):
    secure.add_user("ann")
    with secure.connect(BOSS) as boss:
        acls.create(boss, acls.acl("ann", acls.DESCRIBE, "g*", acls.GROUP),
                    acls.acl("ann", acls.DESCRIBE, "open"))
        for name in ("open", "wages"):
            calls.create(boss, name)
        only_member(boss, "g-open", "open", 1)
        settle([Member(boss, "g-all", SubscribedTopicRegex="open|wa.*")], 2)
        with secure.connect("ann") as ann:
            assert describe(ann, "g-open")["ErrorCode"] == 0
            denied = describe(ann, "g-all", IncludeDetails=True)
        assert denied["ErrorCode"] == acls.DENIED[acls.TOPIC]
        assert "wages" not in str(denied) and denied["Members"] == []
    remote = secure.remote("ann")
    its = "where group_id = 'g-all'"
    assert remote.rows("select assignment || target as shown from members "
                       + its) == [{"shown": '{"open":[0]}' * 2}]
    assert until(lambda: remote.rows(
        "select length(record) + length(subscription) as n, topic"
        f" from group_members join lag using (group_id) {its}")) == [
        {"n": 0, "topic": "open"}]
    assert [line.split()[::3] for line in remote.run(
        "group", "list", code=0)[1].splitlines()[1:]] == [
        ["g-all", "-"], ["g-open", "1"]]


@pytest.mark.ours
@pytest.mark.slow
def test_plan_and_doctor_see_a_group_without_commits(tmp_path, start_broker):
    broker = start_broker(**{"coordinator.consumer_session": "10m"})
    site = Site(tmp_path, broker)
    site.declare(configs(t={"retention.ms": "30d"}))
    site.apply()
    send(site, "t", 2, count=7)
    only_member(site.raw, "g", "t", 1)
    site.declare(configs(t={"retention.ms": "30m"}))
    assert losses(site) == {"t": (7, 7, {"g": 7})}
    wait_tuples(broker.dir(), "select joined_at < ago('5s') from members", (1,))
    (_, _, text, _), = problems(broker.bootstrap, broker.dir())
    assert text.startswith('group "g" began at the end of topic "t"')


@pytest.mark.ours
def test_a_backup_has_the_group(node, tmp_path):
    with node.connect() as raw:
        calls.create(raw, "t", 2)
        member = only_member(raw, "g", "t", 2, InstanceId="i")
        assert member.commit("t", 0, 0) == 0
    backup(node, tmp_path / "backup")
    with restored(tmp_path / "backup") as copy, copy.connect() as raw:
        told, = describe(raw, "g")["Members"]
        assert (told["InstanceId"], shares(told)) == ("i", ([0, 1], [0, 1]))
        assert calls.committed(raw, "g") == {("t", 0): 0}


@pytest.mark.ours
def test_groups_are_shown_below_feature_level_8(start_broker):
    broker = start_broker(**{"cluster.max_feature_level": "7"})
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t")
        assert calls.commit(raw, "g", "t", 0) == 0
    wait_tuples(broker.dir(), "select type, owner from groups join lag"
                " using (group_id)", ("classic", None))
    assert "does not exist" in Cli(broker.bootstrap).run(
        "group", "describe", "missing", code=1)
    admin = AdminClient({"bootstrap.servers": broker.bootstrap})
    assert admin.describe_consumer_groups(["g"])["g"].result(60).state == (
        ConsumerGroupState.EMPTY)
