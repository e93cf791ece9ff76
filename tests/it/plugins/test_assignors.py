"""Lua assignors in a broker: real clients follow them, and a script that fails
leaves the leader's assignment in force."""
import concurrent.futures
import contextlib
import json
import re

import pytest

import calls
import clients
import records
import txn
from assignors import UNEVEN, groups, script, stored_plan  # noqa: F401
from clients import Member
from consumers import assignment, complete, rebalance
from suite import REAL_PLUGIN_TIME
from waiting import until
from wire import Connection

# ruff: noqa: F811

pytestmark = pytest.mark.ours

REBALANCING = 27
ALL, FIRST, SECOND = [0, 1, 2, 3], [2], [0, 1, 3]
LEADERS = assignment({"t": [1]}, b"from the leader")
FAST = {"session_ms": 6000, "heartbeat_ms": 300}


def follow_through_changes(bootstrap, client, options):
    group = "-".join(("uneven", client.name, *options.values()))
    with contextlib.ExitStack() as stack:
        raw = stack.enter_context(Connection(bootstrap))

        def start():
            return stack.enter_context(
                Member(client, bootstrap, "t", group, **FAST, **options))

        def has(plan, *members):
            stored = stored_plan(raw, group)
            given = sorted(p for share in stored for p in share)
            assert len(given) == len(set(given)), (group, stored)
            assert options or not stored or given == ALL, (group, stored)
            for member in members:
                assert member.process.poll() is None, (group, member.errors)
            return stored == plan and sorted(plan) == sorted(
                sorted(member.partitions) for member in members)

        one, two = start(), start()
        until(lambda: has([FIRST, SECOND], one, two), 90)
        # kcat commits a record that arrives with SIGTERM, but drops it.
        until(lambda: {p for m in (one, two)
                       for p, _, _ in m.records} == set(ALL), 90)
        assert two.leave() == 0, group
        until(lambda: has([ALL], one), 90)
        three = start()
        until(lambda: has([FIRST, SECOND], one, three), 90)
        one.kill()
        until(lambda: has([ALL], three), 90)
        last = group.encode()
        for p in ALL:
            calls.append(raw, "t", records.batch([last]), partition=p)
        until(lambda: {p for p, _, value in three.records
                       if value == last} == set(ALL), 90)
        for _, had in one.assigned + two.assigned + three.assigned:
            assert sorted(had) in ([], FIRST, SECOND, ALL), group


@pytest.mark.parametrize("chosen,options", [
    pytest.param(clients.ALL[:5], {}, id="kcat-and-python"),
    # franz-go is cooperative by default.
    pytest.param([c for c in clients.ALL[5:] if c is not clients.FRANZ], {},
                 id="node-java-go"),
    pytest.param([c for c in clients.ALL if c.cooperative],
                 {"assignor": "cooperative"}, id="cooperative")])
def test_members_that_join_leave_and_die_follow_the_script(
        groups, chosen, options):
    """The clients run side by side, because they mostly wait."""
    groups.declare(uneven=UNEVEN).start()
    for p in ALL:
        calls.append(groups.connect(), "t", records.batch([b"v"]), partition=p)
    with concurrent.futures.ThreadPoolExecutor(len(chosen)) as pool:
        for running in [pool.submit(follow_through_changes,
                                    groups.broker.bootstrap, client, options)
                        for client in chosen]:
            running.result()
    assert "assignor uneven failed" not in groups.broker.log()


def test_a_cooperative_move_takes_two_steps_and_one_plan(groups):
    """The script would move everything again in each generation."""
    groups.declare(restless="""local to = group.members[1]
      if to.assigned.t then to = group.members[2] end
      assert(group.epoch < 3, "asked again")
      return { [to.id] = { t = { 0, 1, 2, 3 } } }""").start()
    old, new = (groups.consumer("restless", protocol="cooperative-sticky")
                for _ in range(2))
    rebalance([old])
    assert old.owned == {"t": ALL}
    for first, second, owned in (new, old, {}), (old, new, {"t": ALL}):
        first.send_join()
        until(lambda m=second: m.heartbeat() == REBALANCING, 120)
        second.send_join()
        complete([old, new])
        assert (old.owned, new.owned) == ({}, owned)
    assert "assignor: restless; its plan is in force\n" in groups.describe(
        "restless")


def test_the_script_sees_members_and_partitions(groups):
    groups.declare(nosy="""local m, p = group.members[1], topics.t.partitions[2]
      print(tm.json.encode { group.id, group.reason, m.client_id, m.host,
        m.rack, m.topics, m.assigned, p.leader, p.end_offset, p.committed,
        p.lag, p.rate > 0, topics.t.partitions[1].rate == 0 })
      return tm.assign.range(group, topics)""").start()
    member = groups.consumer("nosy", ("t", "absent", "t"), rack="east")
    calls.append(member.connection, "t", records.batch([b"v"] * 9), partition=1)
    with txn.Producer(groups.broker.bootstrap, "nosy") as producer:
        # An aborted record and its marker at the end are not lag.
        producer.init().send("t", b"v", partition=1).abort().await_markers()
    assert calls.commit(member.connection, "nosy", "t", 2, partition=1) == 0
    assert rebalance([member], LEADERS) == [
        assignment({"t": ALL}, b"from the leader")]
    seen, = re.findall(r'\["nosy".*\]', groups.broker.log())
    assert json.loads(seen) == ["nosy", "join", member.id[:-37], "127.0.0.1",
                                "east", ["t"], {}, 1, 11, 2, 7, True, True]


FAILURES = {
    "endless": ("while true do end", "250 ms"),
    "greedy": ("local s = 'x' while true do s = s .. s end", "memory"),
    "raises": ("error('no idea')", "plugins/raises.lua:2: no idea"),
    "silent": ("", "returned nil: expected a plan"),
    "wrong": ("return { [group.members[1].id] = { t = { 4 } } }",
              "t-4 does not exist"),
}


def test_the_leaders_assignment_stands_when_the_script_fails(groups):
    groups.declare(**{name: body for name, (body, _) in FAILURES.items()})
    groups.start(**REAL_PLUGIN_TIME)
    for name, (_, reason) in FAILURES.items():
        member = groups.consumer(name)
        assert rebalance([member], LEADERS) == [LEADERS]
        assert member.heartbeat() == 0
        until(lambda n=name: f'group "{n}": assignor {n} failed' in
              groups.broker.log(), 120)
        # On an overloaded machine, the group stops waiting first.
        said = f".*({reason}|came too late)"
        assert re.search(f"assignor: {name}; the leader's assignment stands"
                         + said, groups.describe(name))
        until(lambda n=name, s=said: re.search(n + s, groups.ask("errors")),
              120)
    member = groups.consumer("endless-at-the-stop")
    member.send_join()
    member.receive_join()
    groups.broker.stop()
    groups.broker.assert_clean()


def test_forgotten_partitions_are_repaired_unless_that_is_allowed(groups):
    groups.declare(
        "partly = { assignor = { 'lazy', allow_unassigned = true } },",
        lazy="return { [group.members[1].id] = { t = { 0 } } }").start()
    for group, owned in ("lazy", ALL), ("partly", [0]):
        member = groups.consumer(group)
        rebalance([member])
        assert member.owned == {"t": owned}
    assert "t-1 was given to nobody" in groups.describe("lazy")


def test_streams_connect_and_unknown_protocols_are_left_alone(groups):
    groups.declare(any=UNEVEN).start()
    for kind, protocol, metadata, reason in (
            ("consumer", "stream", None, 'the strategy "stream"'),
            ("connect", "sessioned", None, 'type is "connect"'),
            ("consumer", "range", b"\0\0\x7f\xff\xff\xff", "cannot read")):
        member = groups.consumer(f"any-{protocol}", protocol=protocol)
        member.type = kind
        member.send_join(metadata)
        assert complete([member], LEADERS) == [LEADERS]
        assert reason in groups.describe(member.group)


def test_a_topic_that_appears_during_the_rebalance_is_assigned(groups):
    groups.declare(late="print('has planned') " + UNEVEN).start()
    member = groups.consumer("late", ["new"])
    member.send_join()
    until(lambda: "has planned" in groups.broker.log(), 120)
    calls.create(groups.connect(), "new", 2)
    complete([member], assignment({"new": [0, 1]}))
    assert member.heartbeat() == REBALANCING
    rebalance([member])
    assert member.owned == {"new": [0, 1]}


def test_running_groups_follow_a_change_of_their_assignor(groups):
    def declare(value):
        groups.declare(f"g = {{ assignor = {value} }},", other=UNEVEN)

    def follow(owned):
        until(lambda: member.heartbeat() == REBALANCING, 120)
        rebalance([member], LEADERS)
        assert (member.owned, member.heartbeat()) == ({"t": owned}, 0)
        assert bystander.heartbeat() == 0

    def only(partition):
        groups.plugin("one", script(
            f"return {{ [group.members[1].id] = {{ t = {{{partition}}} }} }}"))

    groups.declare(other=UNEVEN).start()
    member, bystander = groups.consumer("g"), groups.consumer("other")
    assert rebalance([member], LEADERS) == [LEADERS]
    rebalance([bystander])
    declare("{ 'one', allow_unassigned = true }")
    for partition in 2, 3:
        only(partition)
        groups.hang_up("assignors changed")
        follow([partition])
    only(0)
    groups.broker.kill()
    groups.broker.restart()
    member.connection = bystander.connection = groups.connect()
    follow([0])
    declare("false")
    groups.hang_up("assignors changed")
    follow([1])
