"""Consumer groups of KIP-848 with the raw client: heartbeats, offsets,
patterns, assignors, restarts, and classic groups that move to this protocol."""
import json
import re
import socket

import pytest

import acls
import assignors
import calls
import records
import txn
from consumers import Consumer, assignment, complete, rebalance
from heartbeats import NOT_AVAILABLE, UNKNOWN_MEMBER, Member, settle
from secure import BOSS, secure  # noqa: F401
from txn import producer  # noqa: F401
from waiting import until
from wire import Closed, Connection

# ruff: noqa: F811
NOT_COORDINATOR, ILLEGAL_GENERATION, INCONSISTENT, REBALANCING = 16, 22, 23, 27
TOPIC_DENIED, UNSUPPORTED_VERSION, INVALID_REQUEST = 29, 35, 42
GROUP_NOT_FOUND, GROUP_FULL, FENCED_INSTANCE, UNSTABLE = 69, 81, 82, 88
FENCED, UNRELEASED, UNSUPPORTED_ASSIGNOR, STALE = 110, 111, 112, 113
INVALID_EXPRESSION = 128
ALL = [0, 1, 2, 3]

groups = assignors.groups


@pytest.fixture
def member(raw, create, topic):
    """Makes members of a group that is named like its topic."""
    create(topic, 4)
    # Apache Kafka creates its topic of offsets for the first group.
    until(lambda: raw.call("FindCoordinator", 3, Key=topic)["ErrorCode"] == 0
          and Member(raw, topic).error(MemberEpoch=1) in (
              UNKNOWN_MEMBER, GROUP_NOT_FOUND))
    return lambda topics=(topic,), **how: Member(raw, topic, topics, **how)


def grow(raw, topic, count):
    result, = raw.call("CreatePartitions", 2, TimeoutMs=10000, Topics=[{
        "Name": topic, "Count": count, "Assignments": None}])["Results"]
    assert result["ErrorCode"] == 0, result


@pytest.mark.parametrize("version", [0, 1])
def test_a_partition_moves_only_after_its_owner_gave_it_up(member, version):
    one, = settle([member(version=version)], 4)
    two = member(version=version).beat()
    assert two.id not in ("", one.id)
    # The answers tell `one` to revoke, but it still reports all partitions.
    until(lambda: len(Member.take(member(), one.ask(
        **one.joins)).owned) == 2)
    assert two.beat().beat().owned == set()
    one.beat(**one.joins)
    settle([one, two], 2, 2)
    assert two.leave().epoch == -1
    settle([one], 4)
    assert two.error(MemberEpoch=one.epoch) == UNKNOWN_MEMBER


def test_wrong_heartbeats_are_refused_with_a_reason(member):
    one, = settle([member()], 4)
    for asker, changed, error in (
            (member(), {"GroupId": ""}, INVALID_REQUEST),
            (member(), {"MemberId": ""}, INVALID_REQUEST),
            (member(), {"RebalanceTimeoutMs": -1}, INVALID_REQUEST),
            (member(), {"SubscribedTopicNames": None}, INVALID_REQUEST),
            (member(), {"ServerAssignor": "other"}, UNSUPPORTED_ASSIGNOR),
            (member(), {"SubscribedTopicRegex": "(a"}, INVALID_EXPRESSION),
            (member(), {"SubscribedTopicRegex": r"(a)\1"}, INVALID_EXPRESSION),
            (member(), {"MemberEpoch": one.epoch}, UNKNOWN_MEMBER),
            (one, {"MemberEpoch": -2}, INVALID_REQUEST),
            (one, {"MemberEpoch": one.epoch + 1}, FENCED)):
        answer = asker.ask(**changed)
        assert answer["ErrorCode"] == error, (changed, answer)
        assert answer["ErrorMessage"], changed
    epoch = one.epoch
    assert (one.beat().epoch, one.indexes) == (epoch, ALL)


@pytest.mark.ours
def test_a_member_of_a_group_that_is_gone_may_join_again(member):
    """Kafka's GROUP_ID_NOT_FOUND would end the client."""
    assert member().error(MemberEpoch=3) == UNKNOWN_MEMBER


@pytest.mark.ours
def test_a_heartbeat_that_waited_on_a_closed_connection_is_dropped(groups):
    groups.declare().start(**{"limits.loops": 1})
    one, = settle([Member(groups.connect(), "g", ["t"])], 4)
    closing = groups.connect()
    closing.call("ApiVersions", 0)
    fetch = closing.send("Fetch", 11, **calls.to_fetch("t", wait=60000, low=1))
    closing.send("ConsumerGroupHeartbeat", 1,
                 **one.fields(SubscribedTopicNames=[]))
    closing.socket.shutdown(socket.SHUT_WR)
    for _ in range(5):  # in these turns the broker notices the end
        one.beat()
    calls.append(one.connection, "t", records.batch([b"v"]))
    with pytest.raises((Closed, OSError)):
        closing.receive("Fetch", 11, fetch)
        closing.receive("ConsumerGroupHeartbeat", 1)
    assert one.beat().indexes == ALL


def test_range_orders_static_members_and_their_restart_moves_nothing(member):
    def static(name):
        return member(InstanceId=name, ServerAssignor="range")

    second, first = static("b").beat(), static("a").beat()
    settle([first, second], 2, 2)
    assert (first.indexes, second.indexes) == ([0, 1], [2, 3])
    epoch, successor = second.epoch, static("a")
    assert successor.error() == UNRELEASED
    assert first.ask(MemberEpoch=-2)["MemberEpoch"] == -2
    assert (successor.beat().indexes, successor.epoch) == ([0, 1], epoch)
    assert first.error() == FENCED_INSTANCE
    assert (second.beat().indexes, second.epoch) == ([2, 3], epoch)


def test_commits_and_fetches_need_the_members_epoch(member, raw, topic):
    def fetch(member_id, epoch):
        group, = raw.call("OffsetFetch", 9, Groups=[{
            "GroupId": topic, "MemberId": member_id, "MemberEpoch": epoch,
            "Topics": None}])["Groups"]
        return group["ErrorCode"], [p["CommittedOffset"] for t in
                                    group["Topics"] for p in t["Partitions"]]

    one, = settle([member()], 4)
    old = one.epoch
    _, two = settle([one, member()], 2, 2)
    kept, lost = one.indexes[0], two.indexes[0]
    assert one.commit(topic, kept, 5) == 0
    assert one.commit(topic, kept, 6, GenerationIdOrMemberEpoch=old) == 0
    assert one.commit(topic, lost, GenerationIdOrMemberEpoch=old) == STALE
    assert one.commit(topic, kept, GenerationIdOrMemberEpoch=99) == STALE
    assert one.commit(topic, kept, MemberId="other") == UNKNOWN_MEMBER
    assert one.commit(topic, kept, version=8) == UNSUPPORTED_VERSION
    assert calls.commit(raw, topic, topic, 1) == UNKNOWN_MEMBER
    assert fetch(one.id, one.epoch) == fetch(None, -1) == (0, [6])
    assert fetch(one.id, old) == (STALE, [])
    assert fetch("other", one.epoch) == (UNKNOWN_MEMBER, [])
    one.leave()
    two.leave()
    assert calls.commit(raw, topic, topic, 7, kept) == 0


def test_offsets_in_a_transaction_need_the_members_epoch(
        member, raw, topic, producer):
    one, = settle([member()], 4)
    p, offsets = producer(), {(topic, 0): 3}
    p.succeed(p.add_offsets, topic)
    for member_id, epoch, error in ((one.id, one.epoch + 1, ILLEGAL_GENERATION),
                                    ("other", one.epoch, UNKNOWN_MEMBER)):
        assert p.offset_commit(topic, offsets, MemberId=member_id,
                               GenerationId=epoch) == [error]
    p.send_offsets(topic, offsets, MemberId=one.id, GenerationId=one.epoch)
    assert txn.stable_offset(raw, topic, topic) == (UNSTABLE, -1)
    p.commit()
    until(lambda: txn.stable_offset(raw, topic, topic) == (0, 3))


def test_a_member_follows_topics_that_appear_grow_and_go(
        member, raw, create, topic):
    one, = settle([member([topic, topic + ".later"])], 4)
    create(topic + ".later")
    settle([one], 5)
    grow(raw, topic + ".later", 3)
    settle([one], 7)
    calls.delete(raw, topic)
    settle([one], 3)


def test_a_pattern_matches_whole_names_also_of_new_topics(
        member, raw, create, topic):
    pattern = re.escape(topic) + r"\.(a|b)"
    create(topic + ".a")
    create(topic + ".ab", 8)
    one, = settle([member((), SubscribedTopicRegex=pattern)], 1)
    # Another group shares the matches, and outlives the first.
    other, = settle([Member(raw, topic + "2", SubscribedTopicRegex=pattern)], 1)
    one.beat(SubscribedTopicRegex=re.escape(topic))
    settle([one], 4)
    create(topic + ".b", 2)
    settle([other], 3)
    calls.delete(raw, topic + ".a")
    settle([other], 2)
    settle([one.beat(SubscribedTopicRegex="")], 0)


@pytest.mark.ours
def test_members_get_only_topics_that_they_may_describe(secure):
    def allow(topic):
        acls.create(boss, acls.acl("reader", acls.DESCRIBE, topic))

    with secure.connect(BOSS) as boss:
        acls.add_users(boss, "reader")
        acls.create(boss, acls.acl("reader", acls.READ, "*", acls.GROUP))
        shown = calls.create(boss, "p.shown")["TopicId"]
        calls.create(boss, "p.hidden", 2)
        allow("p.shown")
        with secure.connect("reader") as raw:
            assert Member(raw, "g", ["p.hidden"]).error() == TOPIC_DENIED
            one, = settle([Member(raw, "g", SubscribedTopicRegex=r"p\..*")], 1)
            assert one.topics == {shown}
    secure.broker.kill()
    secure.broker.restart()
    with secure.connect(BOSS) as boss, secure.connect("reader") as raw:
        one.connection = raw
        allow("p.hidden")
        settle([one], 3)
        acls.create(boss, acls.acl("reader", acls.DESCRIBE, "p.hidden",
                                   permission=acls.DENY))
        assert settle([one], 1)[0].topics == {shown}


def join_classic(member):
    """In a consumer group, neither request waits for another member."""
    member.owned = {}  # an eager member revokes everything first
    member.send_join()
    member.receive_join()
    assert member.members == []
    member.send_sync()
    member.receive_sync()
    return member.owned.get(member.topics[0], [])


def test_a_classic_group_moves_one_member_at_a_time(member, bootstrap, topic):
    with Connection(bootstrap) as connection:
        old = Consumer(connection, topic, [topic])
        rebalance([old], assignment({topic: ALL}))
        member_fields = {"MemberId": old.id,
                         "GenerationIdOrMemberEpoch": old.generation}
        new = member().beat()
        until(lambda: old.heartbeat() == REBALANCING)
        assert calls.commit(connection, topic, topic, 8, **member_fields) == 0
        assert new.beat().owned == set()
        kept = join_classic(old)
        settle([new], 2)
        assert sorted(kept + new.indexes) == ALL
        assert (old.heartbeat(), old.generation) == (0, new.epoch)
        left = connection.call("LeaveGroup", 3, GroupId=topic,
                               Members=[{"MemberId": old.id}])
        assert left["Members"][0]["ErrorCode"] == 0, left
        settle([new], 4)
        assert calls.committed(connection, topic) == {(topic, 0): 8}


@pytest.mark.ours
def test_parked_joins_end_and_some_groups_cannot_be_converted(groups):
    groups.declare().start()
    raw = groups.connect()
    for kind, metadata, given, reason in (
            ("connect", None, b"", "connect"),
            ("consumer", b"\0\0\x7f\xff", b"", "cannot read the subscription"),
            ("consumer", None, assignment({}, b"state"), "user data")):
        old = groups.consumer(reason)
        old.type = kind
        old.send_join(metadata)
        complete([old], given)
        answer = Member(raw, old.group, ["t"]).ask()
        assert answer["ErrorCode"] == GROUP_NOT_FOUND, answer
        assert reason in answer["ErrorMessage"]
        assert old.heartbeat() == 0

    owner, parked = groups.consumer("g"), groups.consumer("g")
    rebalance([owner], assignment({"t": ALL}))
    parked.send_join()
    until(lambda: owner.heartbeat() == REBALANCING)
    new = Member(raw, "g", ["t"]).beat()
    answer = parked.connection.receive("JoinGroup", 3)
    assert answer["ErrorCode"] == NOT_COORDINATOR
    until(lambda: owner.heartbeat() == REBALANCING)
    assert new.beat().owned == set()
    assert len(join_classic(owner)) == 2
    settle([new], 2)


def restart(groups, *members):
    groups.broker.kill()
    groups.broker.restart()
    for one in members:
        one.connection = groups.connect()


@pytest.mark.ours
def test_lua_assignors_plan_and_uniform_replaces_one_that_fails(groups):
    groups.declare(
        uneven=assignors.UNEVEN, raises="error('no idea')",
        nosy="""local p = topics.t.partitions[2]
          print(tm.json.encode { group.id, group.protocol, group.reason,
            group.members[1].host, p.lag, p.rate > 0 })
          return tm.assign.range(group, topics)""").start()
    raw = groups.connect()
    calls.append(raw, "t", records.batch([b"v"] * 9), partition=1)
    settle([Member(raw, "nosy", ["t"], ServerAssignor="nosy")], 4)
    seen = until(lambda: re.search(r'\["nosy".*\]', groups.broker.log()))
    assert json.loads(seen[0]) == [
        "nosy", "consumer", "join", "127.0.0.1", 9, True]
    assert Member(raw, "g", ["t"]).error(
        ServerAssignor="nosy") == UNSUPPORTED_ASSIGNOR

    failing = settle([Member(raw, "raises", ["t"]) for _ in range(2)], 2, 2)
    until(lambda: 'group "raises": assignor raises failed'
          in groups.broker.log())
    assert re.search("uniform planned instead: .*(no idea|too late|not ended)",
                     groups.describe("raises"))
    groups.declare(uneven=assignors.UNEVEN, raises=assignors.UNEVEN)
    groups.hang_up("assignors changed")
    settle(failing, 1, 3)
    assert "its plan is in force" in groups.describe("raises")

    # A running classic group, whose last new member leaves again.
    old = groups.consumer("uneven")
    rebalance([old])
    new = Member(raw, "uneven", ["t"])
    new.id = "0"  # the script gives the first member partition 2
    new.beat()
    until(lambda: old.heartbeat() == REBALANCING)
    assert join_classic(old) == [0, 1, 3]
    assert settle([new], 1)[0].indexes == [2]
    until(lambda: '"uneven" moves to the consumer' in groups.broker.log())
    restart(groups, old, new, *failing)
    assert old.heartbeat() == 0
    assert settle(failing, 1, 3)
    new.leave()
    until(lambda: old.heartbeat() == REBALANCING)
    assert join_classic(old) == ALL
    stranger = groups.consumer("uneven", protocol="stream")
    stranger.send_join()
    assert stranger.connection.receive("JoinGroup", 3)[
        "ErrorCode"] == INCONSISTENT


@pytest.mark.ours
def test_a_view_has_the_partitions_of_its_source(groups):
    groups.plugin("nosy", assignors.script("""
      assert(topics.v.partitions[2].end_offset == 1)
      return tm.assign.range(group, topics)"""))
    groups.config("""topics = { t = { partitions = 4 } }
      views = { v = { from = "t", where = { key = "k" } } }
      groups = { named = { assignor = "nosy" } }""")
    groups.start()
    raw = groups.connect()
    view = until(lambda: calls.topic_id(raw, "v").int)
    calls.append(raw, "t", records.batch([b"v"]), partition=1)
    members = (Member(raw, "named", ["v"]),
               Member(raw, "matched", SubscribedTopicRegex="v.*"))
    for one in members:
        assert {t.int for t in settle([one], 4)[0].topics} == {view}
    grow(raw, "t", 6)
    for one in members:
        assert settle([one], 6)[0].commit("v", 5) == 0
    assert "assertion failed" not in groups.broker.log()


@pytest.mark.ours
def test_restarts_limits_and_changes_of_the_type(groups):
    groups.declare().start(**{"coordinator.group_members": 2,
                              "limits.groups": 2})
    raw = groups.connect()
    pair = settle([Member(raw, "g", ["t"]),
                   Member(raw, "g", SubscribedTopicRegex="t.*")], 2, 2)
    assert Member(raw, "g", ["t"]).error() == GROUP_FULL
    before = [(m.epoch, m.owned) for m in pair]
    restart(groups, *pair)
    assert [(m.beat().epoch, m.owned) for m in pair] == before
    raw = groups.connect()
    calls.create(raw, "t2", 4)  # so the pattern was matched again
    settle(pair, 4, 4)
    epoch = pair[0].epoch
    assert pair[0].commit("t", 0, 5) == 0
    for one in pair:
        one.leave()

    classic = groups.consumer("g")
    rebalance([classic])
    assert classic.generation > epoch
    raw.call("LeaveGroup", 0, GroupId="g", MemberId=classic.id)
    again, = settle([Member(raw, "g", ["t"])], 4)
    assert again.epoch > classic.generation
    assert calls.committed(raw, "g") == {("t", 0): 5}

    Member(raw, "second", ["t"]).beat()
    answer = Member(raw, "third", ["t"]).ask()
    assert answer["ErrorCode"] == NOT_AVAILABLE, answer
    assert "limits.groups (2)" in answer["ErrorMessage"]
    groups.broker.stop()
    groups.broker.assert_clean()


@pytest.mark.ours
def test_a_member_that_does_not_revoke_in_time_is_removed(member):
    slow, = settle([member(RebalanceTimeoutMs=100)], 4)
    new = member().beat()
    until(lambda: slow.error() == UNKNOWN_MEMBER)
    settle([new], 4)


@pytest.mark.ours
def test_the_interval_and_the_session_are_settings(groups):
    groups.declare().start(**{"coordinator.consumer_heartbeat": "70ms",
                              "coordinator.consumer_session": "200ms"})
    silent = Member(groups.connect(), "g", ["t"])
    answer = silent.ask()
    assert answer["HeartbeatIntervalMs"] == 70
    until(lambda: re.search('group "g" rebalances: .*expired; members: 0',
                            groups.broker.log()))
    assert silent.take(answer).error() == UNKNOWN_MEMBER


@pytest.mark.ours
@pytest.mark.slow
def test_the_number_of_different_patterns_is_bounded(groups):
    groups.declare().start()
    raw = groups.connect()
    members = [Member(raw, f"g{n % 50}", SubscribedTopicRegex=f"t|x{n}").beat()
               for n in range(1000)]
    late = Member(raw, "late", SubscribedTopicRegex="t|y")
    assert "1000 different regular expressions" in late.ask()["ErrorMessage"]
    settle([Member(raw, "same", SubscribedTopicRegex="t|x5")], 4)
    members[0].leave()
    settle([late], 4)
    groups.broker.stop()
    groups.broker.assert_clean()


def test_a_pattern_with_many_alternatives_gets_its_topics(member, topic):
    pattern = "".join(f"(^shop{n}-.*)|" for n in range(250)) + f"(^{topic})"
    settle([member([], SubscribedTopicRegex=pattern)], 4)


@pytest.mark.ours
@pytest.mark.parametrize("other", ["t.dlq", "t.view"])
def test_a_pattern_that_takes_a_topic_with_its_letters_or_view_is_logged(
        groups, other):
    groups.config("topics = { t = {}, ['t.dlq'] = {}, ['t.x'] = {} }\n"
                  "views = { ['t.view'] = { from = 't' } }")
    groups.start()
    raw = groups.connect()
    for harmless in "t|t[.]x", "t[.](dlq|view)":
        settle([Member(raw, harmless, SubscribedTopicRegex=harmless).beat()], 2)
    assert "matches both" not in groups.broker.log()
    settle([Member(raw, "g", SubscribedTopicRegex=f"t|{other}").beat()], 2)
    assert (f'group "g": the regular expression "t|{other}" matches both "t" '
            f'and "{other}"') in groups.broker.log()


@pytest.mark.ours
def test_a_pattern_that_cannot_be_matched_is_an_error(groups):
    groups.declare().start()
    raw, pattern = groups.connect(), "t|x(a*){300}[bc]"
    one, two, named = (Member(raw, "g", SubscribedTopicRegex=p).beat()
                       for p in (pattern, pattern, "none"))
    settle([one, two, named], 2, 2, 0)
    calls.create(raw, "x" + "a" * 99)
    until(lambda: one.error() == INVALID_EXPRESSION)
    assert "is too complex" in one.ask()["ErrorMessage"]
    assert f"the pattern of {one.id} is too complex" in groups.describe("g")
    told = json.loads(groups.cli("group", "describe", "g", "--json", "--server",
                                 groups.broker.bootstrap))
    assert {m["member"] for m in told["members"] if "pattern_problem" in m} == {
        one.id, two.id}
    late = Member(raw, "g", SubscribedTopicRegex=pattern)
    assert (late.error(), named.error()) == (INVALID_EXPRESSION, 0)
    assert late.error(MemberEpoch=1, **late.joins) == UNKNOWN_MEMBER
    assert two.leave().epoch == -1
    settle([one.beat(SubscribedTopicRegex="t"), named], 4, 0)
    assert "too complex" not in groups.describe("g")
