"""New partitions lose nothing: groups get offsets there, and learn of them."""
import struct

import pytest

import calls
import clients
import group_calls
import heartbeats
import share
from clients import Member
from launcher import Broker
from mirror_round import check, commit, fill
from mirrors import Site, setting, starter
from records import batch
from waiting import until

pytestmark = pytest.mark.ours

NOT_LEADER, REBALANCING = 6, 27
WARNING = "could skip the first records of the new partitions"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with starter(Broker) as start:
        yield Site(tmp_path_factory.mktemp("growth"), start)


@pytest.fixture
def raw(site):
    with site.connect() as connection:
        yield connection


def declare(topic, partitions, more=""):
    return (f'topics = {{ ["{topic}"] = {{ partitions = {partitions}, '
            f"{more} }} }}\n")


def grow(raw, topic, count):
    answer = raw.call("CreatePartitions", 2, TimeoutMs=10000, Topics=[
        {"Name": topic, "Count": count, "Assignments": None}])
    assert answer["Results"][0]["ErrorCode"] == 0, answer


def assignment(topic, partitions):
    return struct.pack(f">hih{len(topic)}si{len(partitions)}ii", 0, 1,
                       len(topic), topic.encode(), len(partitions),
                       *partitions, -1)


def join(raw, group, topic, partitions, member=None):
    """A stable classic group whose only member has these partitions."""
    how = {**group_calls.reads(topic), "SessionTimeoutMs": 120_000,
           "RebalanceTimeoutMs": 120_000}
    joined = (group_calls.join(raw, group, member=member, **how) if member
              else group_calls.enter(raw, group, **how))
    assert group_calls.sync(raw, group, joined, [
        (joined["MemberId"], assignment(topic, partitions))])["ErrorCode"] == 0
    return joined


def stopped_group(raw, group, topic):
    """It has subscribed, committed the offset 1 in partition 0, and left."""
    group_calls.leave(raw, group, join(raw, group, topic, [0]))
    assert calls.commit(raw, group, topic, 1) == 0


def offsets(raw, group):
    return {index: offset
            for (_, index), offset in calls.committed(raw, group).items()}


@pytest.mark.parametrize("partitioner", ["", "partitioner = 'murmur2'"],
                         ids=["plain", "murmur2"])
def test_a_running_group_reads_every_record(client, partitioner, site, raw,
                                            topic):
    """Clients refresh their metadata by themselves only after minutes."""
    site.apply(declare(topic, 2, partitioner))
    for index in 0, 1:
        assert calls.commit(raw, topic, topic, 0, index) == 0
    with Member(client, site.bootstrap, topic, topic, reset="latest") as member:
        site.send(topic, "first")
        member.wait_records(1, 90)
        site.apply(declare(topic, 8, partitioner))
        site.send(topic, *({"key": f"k{n}", "value": f"{n}"}
                           for n in range(100)))
        member.wait("all records", lambda: len(
            {value for _, _, value in member.records}) == 101, 90)
        assert {index for index, _, _ in member.records} == set(range(8))


@pytest.mark.parametrize("client", [clients.JAVA, clients.KAFKA_PYTHON_3],
                         ids=lambda client: client.name)
def test_a_leader_without_partitions_does_not_hold_its_group_back(
        client, site, raw, topic):
    """It sends no Fetch. `range` sorts static members by their instance."""
    site.apply(declare(topic, 1))
    with Member(client, site.bootstrap, topic, topic, instance="b") as leader:
        leader.wait_partitions(1, 90)
        with Member(client, site.bootstrap, topic, topic, instance="a") as one:
            until(lambda: len(site.rows(
                "sql", "select * from members where assignment is not null "
                f"and group_id = '{topic}'")) == 2, 90)
            grow(raw, topic, 4)
            leader.wait_partitions(2, 90)
            one.wait_partitions(2, 90)


PATHS = {
    "apply": lambda site, _, topic: site.apply(declare(topic, 3)),
    "cli": lambda site, _, topic: site.run("topic", "alter", topic,
                                           "--partitions", 3, "--yes"),
    "client": lambda _, raw, topic: grow(raw, topic, 3),
}


@pytest.mark.parametrize("path", PATHS)
def test_each_path_gives_offsets_and_the_history_names_it(path, site, raw,
                                                          topic):
    site.apply(declare(topic, 1))
    stopped_group(raw, topic, topic)
    PATHS[path](site, raw, topic)
    assert offsets(raw, topic) == {0: 1, 1: 0, 2: 0}
    rows = site.rows("sql", "select * from offsets_history where kind = "
                     f"'growth' and topic = '{topic}'")
    assert [(row["partition"], row["old_offset"], row["new_offset"])
            for row in rows] == [(1, None, 0), (2, None, 0)]
    cause, = site.rows("sql", "select * from config_history where name = "
                       f"'partitions' and topic = '{topic}'")
    assert {(row["log_index"], row["source"]) for row in rows} == {
        (cause["log_index"], cause["source"])}
    assert len(site.rows("sql", "select distinct committed_at from offsets "
                         f"where topic = '{topic}'")) == 1, "it looks alive"


def test_only_groups_that_have_subscribed_and_committed_get_them(site, raw,
                                                                 topic):
    view = f"{topic}.view"
    views = f'views = {{ ["{view}"] = {{ from = "{topic}" }} }}\n'
    site.apply(declare(topic, 1) + views)
    site.send(topic, "one")
    stopped_group(raw, f"{topic}-classic", topic)
    stopped_group(raw, f"{topic}-view", view)
    beating = heartbeats.Member(raw, f"{topic}-beating", [topic])
    until(lambda: beating.beat().owned)
    assert beating.commit(topic, 0) == 0
    (site.path / "config.lua").write_text(declare(topic, 2) + views)
    assert WARNING not in site.run("plan", code=2)

    assert calls.commit(raw, f"{topic}-assigns", topic, 1) == 0
    join(raw, f"{topic}-silent", view, [0])
    assert (f'the groups "{topic}-assigns", "{topic}-silent" {WARNING}'
            in " ".join(site.run("plan", code=2).split()))
    site.run("apply", "--yes")
    for group in "classic", "view", "beating":
        assert offsets(raw, f"{topic}-{group}") == {0: 1, 1: 0}
    assert offsets(raw, f"{topic}-assigns") == {0: 1}
    assert offsets(raw, f"{topic}-silent") == {}


def test_queues_and_pipelines_read_them_without_offsets(site, raw, topic):
    def config(partitions):
        return (f'topics = {{ ["{topic}"] = {{ partitions = {partitions} }}, '
                f'out = {{}} }} pipelines = {{ p = {{ from = "{topic}", '
                'to = "out", start = "end" } }')

    site.apply(config(1))
    with share.Member(site.bootstrap, topic, topic) as worker:
        until(lambda: site.send(topic, "old") or worker.fetch())
        until(lambda: offsets(raw, "tidemark.pipeline.p"))
        assert WARNING not in site.apply(config(2))
        site.send(topic, "new", partition=1)
        until(lambda: "new" in site.values("out"))
        until(lambda: b"new" in [job.value for job in worker.fetch()])
    assert not site.rows("sql", "select * from offsets_history "
                         f"where topic = '{topic}'")


def test_a_fetch_fails_once_and_only_while_a_group_lacks_partitions(
        site, raw, topic):
    other = f"{topic}-other"
    for name in topic, other:
        calls.create(raw, name)
    joined = join(raw, topic, topic, [0])
    bystander = join(raw, other, other, [0])
    with site.connect() as reader, site.connect() as unconcerned:
        grow(raw, topic, 2)
        until(lambda: group_calls.beat(raw, topic, joined) == REBALANCING)
        joined = join(raw, topic, topic, [0, 1], joined["MemberId"])
        assert [calls.fetch(reader, topic)["ErrorCode"]
                for _ in range(2)] == [NOT_LEADER, 0]
        assert calls.fetch(unconcerned, other)["ErrorCode"] == 0
    with site.connect() as late:
        assert calls.fetch(late, topic)["ErrorCode"] == 0

        grow(raw, other, 2)  # its round looks at both groups
        until(lambda: group_calls.beat(raw, other, bystander) == REBALANCING)
        assert group_calls.beat(raw, topic, joined) == 0
        assert calls.fetch(late, topic)["ErrorCode"] == 0


def test_fetches_also_fail_between_the_rebalances(site, raw, topic):
    """Java drops the error of a fetch if it rejoins before it has read it."""
    calls.create(raw, topic)
    join(raw, topic, topic, [0])
    with site.connect() as reader:
        assert calls.fetch(reader, topic)["ErrorCode"] == 0
        grow(raw, topic, 2)
        for _ in range(4):  # one more than there are rebalances
            until(lambda: calls.fetch(reader, topic)["ErrorCode"] == NOT_LEADER)


def test_a_leader_with_old_metadata_gets_another_round(site, raw, topic):
    calls.create(raw, topic)
    joined = join(raw, topic, topic, [0])
    grow(raw, topic, 2)
    for partitions in [0], [0, 1]:
        until(lambda j=joined: group_calls.beat(raw, topic, j) == REBALANCING)
        joined = join(raw, topic, topic, partitions, joined["MemberId"])
    assert f'group "{topic}" rebalances: a topic got new partitions' in (
        site.broker.log())


def test_an_undo_passes_a_growth_by_also_after_a_kill(tmp_path, start_broker):
    site = Site(tmp_path, start_broker)
    fill(site, "t")
    with site.connect() as raw:
        stopped_group(raw, "g", "t")
        site.run("group", "reset", "g", "--to", 7, "--yes")
        grow(raw, "t", 2)
    site.broker.kill()
    site.broker.restart()
    site.broker.stop()  # the next start loads the history from meta.db
    site.broker.restart()
    site.run("group", "undo", "g", "--yes")
    with site.connect() as raw:
        assert offsets(raw, "g") == {0: 1, 1: 0}


def test_below_its_level_the_plan_names_every_group(tmp_path, start_broker):
    site = Site(tmp_path, start_broker, **{"cluster.max_feature_level": 10})
    fill(site, "t")
    with site.connect() as raw:
        stopped_group(raw, "g", "t")
        told = " ".join(site.apply(declare("t", 2)).split())
        assert f'the group "g" {WARNING}' in told and "level 11" in told
        assert offsets(raw, "g") == {0: 1}


def test_a_mirror_replaces_the_offsets_that_a_standby_has_given(tmp_path,
                                                                start_broker):
    old = Site(tmp_path / "old", start_broker)
    fill(old, "t")
    new = Site(tmp_path / "new", start_broker, setting(old.bootstrap))
    commit(old, "g", "t", 7)
    with old.connect() as source, new.connect() as copy:
        until(lambda: check(new, "t") and offsets(copy, "g") == {0: 7})
        grow(source, "t", 2)
        until(lambda: check(new, "t") and offsets(copy, "g") == {0: 7, 1: 0})
        calls.append(source, "t", batch([b"1"] * 3), partition=1)
        assert calls.commit(source, "g", "t", 2, 1) == 0
        until(lambda: check(new, "t") and offsets(copy, "g") == {0: 7, 1: 2})


def test_the_doctor_names_only_the_partitions_with_skipped_records(
        tmp_path, start_broker):
    site = Site(tmp_path, start_broker)
    fill(site, "t")
    with site.connect() as raw:
        calls.fetch(raw, "t")
        grow(raw, "t", 3)
        for index in 1, 2:
            calls.append(raw, "t", batch([b"1"] * 3), partition=index)
            assert calls.commit(raw, "g", "t", 3, index) == 0
            told = " ".join(site.run("doctor", code=1).split())
            assert f"at least {3 * index} older records" in told
            assert ("--partition 1`", "--partition N` for N = 1, 2")[
                index - 1] in told
