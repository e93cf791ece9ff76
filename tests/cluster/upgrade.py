"""`make upgrade-test`: this program beside a released one. RELEASED=FILE is
that program. Both programs are asked for their feature levels, which may be
the same."""
import base64
import contextlib
import json
import os
import re
import shutil
import subprocess
import time

import backups
import calls
import clients
import declaring
import lanes
import letters
import mirror_round
import power_cuts
import recovery
import securing
import pytest
import share
import slow
from histories import Tally
from mirrors import PRODUCER_BITS, log_of, setting
from node import PROGRAM
from pipelines import SUM, Operator
from proto_files import PROTO3, compile_file, encoded
from registries import AdminRegistry, framed, record
from sifting import write_plugins
from viewing import GERMAN, orders
from wide import Wide, cut_with_records_only_in_wal, wal_files
from workload import Workload

from cluster import SECRET, Cluster, until
from coordinating import group_on, wait_committed, with_plugin
from damage import brief, fill_segments, verify
from hosting import copies, hosts
from lag_samples import QUICK, commit_many, query, sampled
from lane_clients import Producing
from metadata import (LIMIT, commit_until_the_log_is_cut, level, stored_levels,
                      wait_holds)
from partitioning import producing, write_plugin
from reports import get, rows, status
from retention import trim
from traffic import ONE_LOOP, Counter, count_busy

RELEASED = os.environ["RELEASED"]
SIFTED = "sifted"
CONFIG = f"""topics = {{
  {lanes.TOPIC} = {{ partitions = {lanes.PARTITIONS}, partitioner = "placed" }},
  {SIFTED} = {{ partitions = 1,
    serializers = {{ {{ "sift", on_error = "dead_letter" }} }} }},
}}"""
TOO_OLD = "the two versions of Tidemark cannot work together"


def highest_level(program):
    """The feature level that a new broker of this program takes."""
    with Cluster(1) as cluster:
        cluster.configure(peers=[])
        cluster[1].program = program
        found, = stored_levels([cluster[1].start()])
    return found


OLD, NEW = highest_level(RELEASED), highest_level(PROGRAM)
# Level 8 has views, the consumer protocol, write-ahead files and `verify`.
IS_BELOW_8 = OLD < 8


def only_if(condition):
    """Defines a test only for some released programs. A skipped test would
    count as failed."""
    return lambda test: test if condition else None


def wait_held_by(node, *ids):
    """Until the status names these brokers as too old for the next level."""
    wait_holds(node, dict.fromkeys(ids if OLD < NEW else (), "program"))


def released(cluster):
    """Gives all brokers the released program, and the plugins of CONFIG."""
    for node in cluster:
        node.program = RELEASED
    write_plugins(cluster.plugins, sift=letters.script())
    return write_plugin(cluster)


def values(cluster, topic, index=0):
    return [value for _, value in cluster.read(topic, index)]


@contextlib.contextmanager
def sifting(cluster):
    """Like producing(), for the topic with dead letters."""
    client = Producing(clients.CONFLUENT, cluster.bootstrap, 0, SIFTED)
    dead = []

    def wait_progress():
        mark = client.count

        def is_beyond_mark():
            dead.extend(
                v for _, v in cluster.read(f"{SIFTED}.dlq", 0, len(dead)))
            return max(lanes.numbers(dead, client.name), default=0) > mark
        until("new dead letters are stored", is_beyond_mark)

    try:
        yield wait_progress
        client.finish()
    finally:
        client.over.set()
        client.process.kill()
        client.process.wait()
    assert [lanes.numbers(values(cluster, topic), client.name) for topic in (
        SIFTED, f"{SIFTED}.dlq")] == letters.wanted(client.count)


class Rolling:
    """Restarts brokers as an operator does, while clients make progress."""

    def __init__(self, cluster, *waits):
        self.cluster, self.waits = cluster, waits

    def wait_progress(self):
        for wait in self.waits:
            wait()

    def restart(self, node, program):
        node.stop()
        self.wait_progress()
        node.program = program
        self.cluster.start(node).wait_in_sync()
        self.wait_progress()

    def give_control_to(self, program):
        """Restarts controllers until the controller runs this program."""
        for _ in range(10):
            controller = self.cluster.controller()
            if controller.program == program:
                self.wait_progress()
                return
            self.restart(controller, controller.program)
        pytest.fail(f"{program} does not become the controller")


@pytest.mark.timeout(900)
def test_a_rolling_upgrade_with_a_step_back_loses_nothing(new_cluster):
    cluster = released(new_cluster(3, CONFIG)).start()
    one, two, three = cluster
    for topic in (lanes.TOPIC, SIFTED, f"{SIFTED}.dlq"):
        cluster.wait_in_sync(topic, copies=3)
    # A program below level 8 counts a stall of the machine against the 2 ms of
    # a partitioner. The record then stays where its client sent it.
    with (Workload(cluster) as load,
          producing(cluster, allow_timeouts=IS_BELOW_8) as moved,
          sifting(cluster) as sifted):
        rolling = Rolling(cluster, load.wait_progress, moved, sifted)
        rolling.restart(one, PROGRAM)
        rolling.give_control_to(PROGRAM)
        wait_held_by(one, 2, 3)
        assert [b["supported_level"] for b in status(one)["broker"]] == [
            NEW, OLD, OLD]
        rolling.give_control_to(RELEASED)

        rolling.restart(two, PROGRAM)
        rolling.give_control_to(PROGRAM)
        wait_held_by(one, 3)
        rolling.restart(two, RELEASED)
        rolling.restart(three, PROGRAM)
        rolling.give_control_to(PROGRAM)
        # By now, each broker has announced the new level at some time.
        wait_held_by(one, 2)
        assert stored_levels(cluster) == {OLD}
        for node in cluster:
            assert rows(node, "sql", "select count(*) as n from brokers") == [
                {"n": 3}]
            if node.program == PROGRAM:
                assert rows(node, "sql", "select * from pipelines") == []
                assert rows(node, "sql", "select * from queues") == []

        rolling.restart(two, PROGRAM)
        until("the level rises", lambda: stored_levels(cluster) == {NEW})
        rolling.restart(cluster.controller(), PROGRAM)
        print(load.check())
        assert not load.failures()
    assert [level(node) for node in cluster] == [NEW] * 3
    for node in cluster:
        assert "differs" not in node.log.read_text()


def run(program, node, *args, status=0):
    """The output of this program's command line for that broker."""
    done = subprocess.run([program, *args, "--server", node.bootstrap],
                          cwd=node.folder, capture_output=True, text=True,
                          timeout=120)
    assert done.returncode == status, done
    return done.stdout + done.stderr


def check_group_is_guarded(program, node):
    for verb in (("reset", "g", "--to", "first"), ("delete", "g")):
        assert "stop them first" in run(
            program, node, "group", *verb, "--yes", status=1)


def check_group_commands(program, node):
    """The group "g" is stable with three members, and has committed all."""
    def ask(*args):
        return [json.loads(line) for line in run(
            program, node, *args, "--json").splitlines()]

    def wait_rows(query, count):
        until(query, lambda: len(ask("sql", query)) == count)

    assert ("g", "Stable") in [
        (row["group"], row["state"]) for row in ask("group", "list")]
    assert "Stable, 3 members" in run(program, node, "group", "describe", "g")
    wait_rows("select * from members", 3)
    wait_rows("select * from lag where group_id = 'g' and lag = 0", 6)
    check_group_is_guarded(program, node)
    for place, test in (("end", "> 0"), ("first", "= 0")):
        run(program, node, "group", "reset", "idle", "--topic", "t", "--to",
            place, "--yes")
        wait_rows("select * from offsets where group_id = 'idle' and "
                  f"offset {test}", 6)


@pytest.mark.timeout(900)
def test_a_group_runs_through_the_upgrade_and_then_changes_its_protocol(
        new_cluster):
    cluster = with_plugin(new_cluster, "canary")
    for node in cluster:
        node.program = RELEASED
    with group_on(cluster.start(), 6) as group:
        def join_franz():
            """It asks for the consumer protocol, and falls back below 8."""
            return group.join(clients.FRANZ, remote="range")

        def check():
            nonlocal franz
            settle = group.settle_classic if IS_BELOW_8 else group.settle
            try:
                settle(*[6 // len(group.running)] * len(group.running))
                group.flow()
                wait_committed(cluster, group)
            except AssertionError:
                # franz-go can fail a commit while a broker is down, and its
                # driver then ends.
                if franz not in group.running or (
                        "unable to dial" not in franz.errors):
                    raise
                del group.running[franz]
                franz = join_franz()
                check()

        def check_commands():
            for program in (RELEASED, PROGRAM):
                check_group_commands(program, cluster[1])

        confluent = group.join(clients.CONFLUENT, "classic")
        group.join(clients.KAFKA_PYTHON_3, "classic")
        franz = join_franz()
        check()
        rolling = Rolling(cluster, check)
        for node in (cluster[1], cluster[2]):
            check_commands()
            rolling.restart(node, PROGRAM)
            rolling.give_control_to(PROGRAM)

        # The coordinator is new, but the level has not risen yet.
        group.leave(franz)
        franz = join_franz()
        check()
        rolling.restart(cluster[3], PROGRAM)
        until("the level rises", lambda: stored_levels(cluster) == {NEW})
        check()
        check_commands()
        group.leave(franz)
        rolling.restart(cluster.controller(), PROGRAM)

        with group.writing():
            join_franz()
            group.settle(2, 2, 2)
            group.leave(confluent)
            group.join(clients.CONFLUENT)
            assert group.settle(2, 2, 2)["AssignorName"] == "canary"
        group.flow()
        wait_committed(cluster, group)
        check_group_commands(PROGRAM, cluster[1])
        # DescribeGroups tells a program below level 8 that the group is dead.
        check_group_is_guarded(RELEASED, cluster[1])


@only_if(IS_BELOW_8)
def test_a_view_waits_for_the_last_released_broker(new_cluster):
    topics = "topics = { orders = { partitions = 1 } }\n"
    views = f'views = {{ german = {{ from = "orders", {GERMAN} }} }}'
    cluster = new_cluster(3, topics)
    late = cluster[3]
    late.program = RELEASED
    cluster.start().wait_in_sync("orders", copies=3)
    sent = orders(".x.")
    cluster.produce("orders", sent)
    cluster.configure(topics + views)
    assert "feature level 8" in cluster[1].cli(
        "apply", "--yes", "--data", cluster[1].data, status=1).stdout

    Rolling(cluster).restart(late, PROGRAM)
    until("the level rises", lambda: stored_levels(cluster) == {NEW})
    cluster[1].cli("apply", "--yes", "--data", cluster[1].data)
    assert values(cluster, "german") == [sent[1]]
    assert run(RELEASED, late, "consume", "german", "--to", "end") == (
        sent[1].decode() + "\n")


@only_if(OLD < 9)
def test_the_status_of_a_mirror_skips_a_released_broker(new_cluster):
    cluster = new_cluster(3)
    cluster[3].program = RELEASED
    node = cluster.start()[1]
    cluster.configure(f'mirrors = {{ old = {{ servers = "{cluster.bootstrap}", '
                      'topics = { "*" } } }')
    node.reload()
    for args in ("mirror", "status"), ("sql", "select * from mirrors"):
        until("the problem", lambda a=args: "feature level 9" in node.cli(
            *a, "--json", "--data", node.data, status=None).stdout)


@only_if(OLD < 9)
def test_queues_wait_for_the_last_released_broker(new_cluster):
    """The group was a consumer group of the released program."""
    keys = {76, 77, 78, 79, 90, 91, 92}

    def served(node):
        return keys & {api["ApiKey"]
                       for api in node.call("ApiVersions", 0)["ApiKeys"]}

    cluster = released(new_cluster()).start()
    cluster.produce(cluster.create("jobs"), [b"a", b"b", b"c", b"d"])
    with cluster.controller().connect() as connection:
        until("a commit", lambda: not calls.commit(connection, "g", "jobs", 1))
    for node in cluster:
        assert not any(map(served, cluster))
        Rolling(cluster).restart(node, PROGRAM)
    until("all serve queues", lambda: all(served(n) == keys for n in cluster))
    with share.Member(cluster.bootstrap, "g", "jobs") as member:
        jobs = member.take(3)
        assert share.offsets(jobs) == [1, 2, 3]
        member.acknowledge(jobs[1:2])
        cluster.leader("jobs").kill()
        assert share.offsets(member.take(2, seconds=60)) == [1, 3]


@only_if(OLD < 9)
def test_schemas_wait_for_the_last_released_broker(new_cluster):
    cluster = new_cluster()
    late = cluster[3]
    late.program = RELEASED
    registry = AdminRegistry(cluster.start()[1].data)
    assert "feature level 9" in registry.register("s", record(), code=50001)
    assert registry.get("/subjects") == []

    Rolling(cluster).restart(late, PROGRAM)
    until("the level rises", lambda: stored_levels(cluster) == {NEW})
    assert registry.register("s", record()) == 1
    assert AdminRegistry(late.data).get("/schemas/ids/1/schema") == record()


@only_if(OLD >= 9)
def test_schemas_keep_their_ids_in_both_programs(new_cluster, tmp_path):
    def forms(value):
        text = PROTO3 + f"""import "google/protobuf/descriptor.proto";
            extend google.protobuf.FileOptions {{ int32 n = 5000; }}
            option (n) = {value};"""
        return text, encoded(compile_file(tmp_path, text))

    def ids(node, *schemas):
        return [AdminRegistry(node.data).register("s", schema, "PROTOBUF")
                for schema in schemas]

    cluster = released(new_cluster()).start()
    second = 2 if OLD == 9 else 1  # that program gave each form its own id
    assert ids(cluster[1], *forms(1), forms(2)[0], forms(3)[1]) == [
        1, second, second + 1, second + 2]
    cluster[1].stop()
    cluster[1].program = PROGRAM
    cluster.start(cluster[1])
    assert ids(cluster[1], *forms(1), *forms(2), *forms(3), *forms(4)) == [
        1, second, *(second + n for n in (1, 1, 2, 2, 3, 3))]
    assert ids(cluster[2], forms(4)[0]) == [second + 3]


@pytest.mark.parametrize(("sender", "receiver"), [
    (RELEASED, PROGRAM), (PROGRAM, RELEASED)], ids=["to new", "to released"])
def test_a_snapshot_fills_a_broker_of_the_other_version(
        new_cluster, sender, receiver):
    cluster = new_cluster()
    late = cluster[3]
    for node in cluster:  # a small volume keeps few old entries
        node.program = RELEASED if node is late else sender
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    cluster.produce(cluster.create("t", 12), [b"a"])
    cluster.wait_in_sync("t", copies=3)
    late.lose_disk()
    cluster.wait_brokers()
    commit_until_the_log_is_cut(cluster, "t")
    late.program = receiver
    cluster.start().wait_in_sync("t", copies=3)
    assert "snapshot" in late.told()
    assert stored_levels(cluster) == {OLD}
    query = "select * from offsets order by 1, 2, 3"
    assert late.sql(query) == cluster[1].sql(query) != []


def test_released_brokers_run_the_shipped_json_schema(new_cluster):
    cluster = new_cluster()
    for node in cluster.nodes[1:]:
        node.program = RELEASED
    shutil.copytree(clients.ROOT / "plugins", cluster.plugins,
                    dirs_exist_ok=True)
    cluster.start().configure(r"""
    topics = { t = { partitions = 3, serializers = { {
      "json-schema", on_error = "drop",
      schema = { contains = { pattern = [[^(?!B)\p{Lu}]] } } } } } }""")
    cluster[1].cli("apply", "--yes")
    cluster.wait_in_sync("t", copies=3)
    good = [b'["A"]', b'\0\0\0\0\xff["A"]']
    for index in range(3):
        cluster.produce("t", [b'["B"]', *good, b"\0\0\0\0\7[]"], index)
        until("they are stored", lambda i=index: values(cluster, "t", i))
        assert values(cluster, "t", index) == good


def test_released_brokers_run_the_shipped_redact(new_cluster):
    cluster = new_cluster()
    for node in cluster.nodes[1:]:
        node.program = RELEASED
    shutil.copytree(clients.ROOT / "plugins", cluster.plugins,
                    dirs_exist_ok=True)
    cluster.start().configure("""topics = { t = { partitions = 3,
      serializers = { { "redact", mask = { "card" } } } } }""")
    cluster[1].cli("apply", "--yes")
    cluster.wait_in_sync("t", copies=3)
    for index in range(3):
        cluster.produce("t", [b'{"card":1}'], index)
        assert values(cluster, "t", index) == [b'{"card":"***"}']


def test_a_new_cluster_waits_for_its_released_founder(new_cluster):
    cluster = new_cluster()
    cluster[3].program = RELEASED
    cluster.start()
    wait_held_by(cluster[1], 3)
    cluster.produce(cluster.create("t"), [b"a"])
    assert stored_levels(cluster) == {OLD}


@only_if(OLD < NEW)
def test_a_broker_that_is_too_old_is_refused_and_harms_nobody(new_cluster):
    cluster = new_cluster(4)
    *members, late = cluster
    cluster.configure(peers=members)
    cluster.start(*members)
    cluster.produce(cluster.create("t"), [b"a"])
    cluster.configure()
    late.program = RELEASED
    late.spawn()
    until("both sides log the refusal",
          lambda: all(TOO_OLD in node.told() for node in cluster))
    late.stop()
    assert len(members[0].call("DescribeQuorum", 0, Topics=[{
        "TopicName": "__cluster_metadata", "Partitions": [
            {"PartitionIndex": 0}]}])["Topics"][0]["Partitions"][0][
                "CurrentVoters"]) == 3

    # A member cannot go back either, with its data or without.
    back = members[2]
    back.stop()
    back.program = RELEASED
    back.spawn()
    assert back.ended(60) != 0
    assert f"has schema {NEW}, this version knows {OLD}" in back.told()
    back.data.rename(back.disk / "kept")
    back.log.write_text("")
    back.spawn()
    until("the refusal", lambda: TOO_OLD in back.told())
    back.lose_disk()
    (back.disk / "kept").rename(back.data)

    back.program = late.program = PROGRAM
    cluster.start().wait_in_sync()
    assert cluster.read("t") == [(0, b"a")]


def test_verify_accepts_old_files_and_names_old_brokers(new_cluster):
    cluster = released(new_cluster(config=CONFIG)).start()
    fill_segments(cluster, "t")
    cluster.produce(lanes.TOPIC, [b"x-%d-" % number for number in range(16)])
    for node in cluster:
        node.stop() if node.id % 2 else node.kill()
        node.program = PROGRAM
        cluster.start().wait_in_sync()
        old = [other.id for other in cluster
               if IS_BELOW_8 and other.program == RELEASED]
        found, _ = verify(node, status=3 if old else 0)
        assert brief(found) == [("not_checked", [i], None, None) for i in old]
        assert all("older version" in f["text"] for f in found)


def sample_lag(cluster, node, offset):
    """One group moves and one rests, beside new records. Gives the time."""
    cluster.produce("t", [b"x"] * 10)

    def commit():
        with cluster.controller().connect() as raw:
            commit_many(raw, "t", {"live": [offset], "unused": [1]})
        return True

    until("the commits", commit)
    return sampled(node.data)


def history_of(node, until_ms):
    return query(node.data, "select *, topic_created_at from lag_history "
                 f"where at <= {until_ms}")[0]


@only_if(OLD >= 10)
def test_a_released_history_opens_whole_and_survives_a_rollback(new_cluster):
    cluster = released(new_cluster(1, **QUICK, **{LIMIT: OLD}))
    cluster.configure(peers=[])
    node = cluster[1]
    rows, at = [], 0
    for offset, program in enumerate((RELEASED, PROGRAM, RELEASED, PROGRAM)):
        node.program = program
        node.settings[LIMIT] = NEW if offset == 3 else OLD
        node.start()
        if offset == 0:
            cluster.create("t")
        assert history_of(node, at) == rows
        sample_lag(cluster, node, 2 * offset)
        earlier, at = at, sample_lag(cluster, node, 2 * offset + 1)
        assert history_of(node, earlier) == rows
        rows = history_of(node, at)
        node.stop()
    assert not (node.data / "history.db.damaged").exists()

    # A command below level 11 cannot read the new format, and says so.
    node.start()
    node.program = RELEASED
    done = node.cli("sql", "--csv",
                    f"select * from lag_history where at = {at}")
    assert (OLD >= 11) == ("unused" in done.stdout)
    assert (OLD >= 11) != ("no samples" in done.stderr)


@only_if(OLD >= 10)
@pytest.mark.parametrize("keeper, asker", [
    (RELEASED, PROGRAM), (PROGRAM, RELEASED)], ids=["of released", "of new"])
def test_a_broker_reads_the_history_of_the_other_program(new_cluster, keeper,
                                                         asker):
    cluster = released(new_cluster(**QUICK))
    one, two, three = cluster
    one.program, two.program = keeper, asker
    three.settings["history.keep"] = 0
    cluster.start()
    cluster.create("t", 1, 3)
    two.stop()
    first = sample_lag(cluster, one, 2)
    last = sample_lag(cluster, one, 3)
    cluster.start(two)
    text = ("select at, group_id, offset, lag from lag_history "
            f"where at in ({first}, {last}) order by 1, 2")
    assert two.cli("sql", "--csv", text).stdout.split()[1:] == [
        f"{first},live,2,8", f"{first},unused,1,9",
        f"{last},live,3,17", f"{last},unused,1,19"]


def test_a_data_folder_of_the_released_program_opens(new_cluster):
    cluster = released(new_cluster(1))
    cluster.configure(CONFIG, peers=[])
    node = cluster[1]
    sent = [b"x-%d-" % number for number in range(16)]
    partitions = [(SIFTED, 0), (f"{SIFTED}.dlq", 0),
                  *((lanes.TOPIC, i) for i in range(lanes.PARTITIONS))]

    def write_and_read():
        """Every call after the first repeats the same idempotent batches."""
        for topic in (lanes.TOPIC, SIFTED):
            cluster.produce(topic, sent, producer=(producer, 0, 0))
        return [cluster.read(*partition) for partition in partitions]

    node.start()
    producer = node.call("InitProducerId", 1, TransactionalId=None)[
        "ProducerId"]
    stored = write_and_read()
    assert sum(map(len, stored)) == 16 + sum(map(len, letters.wanted(16)))
    until("a commit", lambda: node.call("OffsetCommit", 7, GroupId="g", Topics=[
        {"Name": SIFTED, "Partitions": [
            {"PartitionIndex": 0, "CommittedOffset": 3}]}])["Topics"][0][
                "Partitions"][0]["ErrorCode"] == 0)
    for program, settings, wanted in (
            (PROGRAM, {LIMIT: OLD}, OLD), (RELEASED, {}, OLD),
            (PROGRAM, {}, NEW)):
        node.kill()
        node.program = program
        node.settings.pop(LIMIT, None)
        node.settings |= settings
        node.start()
        assert stored_levels(cluster) == {wanted}
        assert write_and_read() == stored
        assert node.sql("select group_id, offset from offsets") == [("g", 3)]


@pytest.mark.parametrize("tls", ["false", "true"])
def test_a_released_broker_works_with_two_secrets_of_others(new_cluster, tls):
    cluster = new_cluster(**{"cluster.always_tls": tls})
    cluster[3].program = RELEASED
    cluster.start()
    topic = cluster.create("t", 3)
    for node in (cluster[1], cluster[2]):
        securing.reload_secret(node, securing.NEW_SECRET, SECRET)
    for node in (cluster[3], cluster[1]):
        cluster.produce(topic, [b"v"])
        node.stop()
        cluster.start().wait_in_sync()
    until("only broker 3 is left", lambda: securing.problems(cluster[1]) == {
        "broker 3 does not use the new secret yet"})
    assert values(cluster, topic) == [b"v", b"v"]


@only_if(not IS_BELOW_8)
def test_a_released_backup_of_a_trimmed_topic_is_restored(new_cluster,
                                                          tmp_path):
    cluster = released(new_cluster(1)).start()
    sent = [b"%d" % i for i in range(100)]
    cluster.produce(cluster.create("t"), sent)
    trim(cluster, "t", 0, 42)
    cluster[1].cli("backup", tmp_path)
    with backups.restored(tmp_path) as copy:
        assert backups.read(copy, "t") == list(enumerate(sent))[42:]


def test_a_folder_of_the_released_program_is_recovered(new_cluster):
    cluster = new_cluster()
    one, two, _ = cluster
    released(cluster)
    recovery.fall_behind(cluster.start())
    recovery.kill_all(cluster)
    for node in cluster:
        node.program = PROGRAM
    recovery.recover(one, "--yes")
    assert cluster.start(one).produce("t", [b"new"]) == 3
    recovery.rejoin(cluster, two)
    assert values(cluster, "t") == [*recovery.FIRST, b"new"]
    assert recovery.stored_anywhere(two) >= set(recovery.LATER)


@only_if(not IS_BELOW_8)
@pytest.mark.parametrize("programs", [(RELEASED, PROGRAM), (PROGRAM, RELEASED)],
                         ids=["forward", "back"])
def test_write_ahead_files_of_the_other_version_are_replayed(
        new_cluster, programs):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster[1]
    node.settings[LIMIT] = 8
    node.program = programs[0]
    wide = cut_with_records_only_in_wal(node)
    node.program = programs[1]
    wide.check(node.start())
    wide.finish(node)


@only_if(not IS_BELOW_8)
@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("programs", [(RELEASED, PROGRAM), (PROGRAM, RELEASED)],
                         ids=["forward", "back"])
def test_write_ahead_files_of_several_loops_on_a_slow_disk_are_replayed(
        new_cluster, programs, count):
    cluster = new_cluster(count, **{"limits.loops": 4, LIMIT: OLD})

    def start(program):
        for node in cluster:
            node.program = program
            node.spawn(journal=True, **slow.SlowDisk(node.folder, 5).env)
        cluster.wait_brokers()
        return cluster

    def lacks_records(node):
        return any(len(copy) < acked for copy, acked in zip(
            power_cuts.copies(node, wide), wide.acked, strict=True))

    # On a stalled machine, a checkpoint may come before the power cut.
    for attempt in range(5):
        wide = power_cuts.create(start(programs[0]), [n.id for n in cluster],
                                 f"wide{attempt}", 64)
        wide.run(cluster[1], 10)  # the brokers learn that their disks are slow
        wide.fill_wal(cluster[1], *cluster)
        power_cuts.cut_power(*cluster)
        if all(map(lacks_records, cluster)):
            break
    assert all(map(lacks_records, cluster))
    power_cuts.check(start(programs[1]), wide)

    # The replay itself must survive a power cut, and a return.
    power_cuts.cut_power(*cluster)
    power_cuts.check(start(programs[0]), wide)


def test_a_released_broker_gets_all_heartbeats_and_pings(new_cluster):
    """It would close silent links, and as controller fence their brokers."""
    cluster = new_cluster(5, network=Counter, **ONE_LOOP)
    cluster[5].program = RELEASED
    cluster.start().wait_in_sync(cluster.create("t", 5, 5))
    Rolling(cluster).give_control_to(PROGRAM)

    def is_steady():
        count = len(cluster.network.streams)
        streams = cluster.network.watch(pings=20)
        # The controller's links; below level 10, also heartbeats of broker 5
        # with three others.
        return (count_busy(streams) == 4 * 4 + 2 * 3 * (OLD < 10) and
                len(cluster.network.streams) == count)
    until("no link is replaced", is_steady)


@only_if(IS_BELOW_8)
@pytest.mark.parametrize("is_first_run", [False, True])
def test_the_released_program_leaves_write_ahead_files_alone(
        new_cluster, is_first_run):
    """In the run that raised the level, a power cut may take that change from
    meta.db. The quorum's log has it."""
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node = cluster[1]
    if is_first_run:
        node.program = RELEASED
        with node.start().connect() as connection:
            wide = Wide.create(connection)
        wide.run(node, 1)
        node.stop()
        node.program = PROGRAM
        wide.fill_wal(node.start(journal=True))
        node.restore(node.power_cut().left("nothing"))
    else:
        wide = cut_with_records_only_in_wal(node)
    assert wal_files(node)
    before = recovery.files_of(node.data / "log")
    node.program = RELEASED
    for _ in range(2):
        node.spawn()
        assert not node.serves()
        assert node.ended() > 0
    assert "this version knows" in node.told()
    assert recovery.files_of(node.data / "log") == before
    node.program = PROGRAM
    wide.finish(node.start())


@only_if(IS_BELOW_8)
def test_a_cluster_cannot_go_back_after_a_power_cut(new_cluster):
    """The power goes right after the level has risen."""
    cluster = released(new_cluster(**{"limits.loops": 1})).start()
    wide = power_cuts.create(cluster, [1, 2, 3])
    wide.finish(cluster[1])
    for node in reversed(cluster.nodes):
        node.stop()
    for node in cluster:
        node.program = PROGRAM
        node.spawn(journal=True)
    cluster.wait_brokers()
    until("broker 1 leads", lambda: all(
        cluster[1].call("ElectLeaders", 2, TimeoutMs=15000,
                        TopicPartitions=None) and
        cluster.leader("wide", p).id == 1 for p in wide.partitions))
    wide.fill_wal(cluster[1], *cluster)
    power_cuts.cut_power(*cluster)
    before = [recovery.files_of(node.data / "log") for node in cluster]
    for node in cluster:
        node.program = RELEASED
        node.spawn()
    until("a majority has ended", lambda: len(cluster.running()) < 2)
    recovery.kill_all(cluster)
    assert "this version knows" in cluster.told()
    assert [recovery.files_of(n.data / "log") for n in cluster] == before
    for node in cluster:
        node.program = PROGRAM
    power_cuts.check(cluster.start(), wide)


@only_if(IS_BELOW_8)
def test_a_plugin_that_an_old_broker_cannot_load_is_taken_back(
        new_cluster, monkeypatch):
    cluster = new_cluster(3)
    cluster[3].program = RELEASED
    declaring.without_key_on_3(cluster, monkeypatch)
    errors = cluster[1].cli("apply", "--yes", status=1).stderr
    assert "broker 3 cannot load the partitioner signed" in errors
    assert "the change was undone" in errors
    until("the old plugin runs", lambda: declaring.states(
        cluster[1]) == [("one", "works")])

    cluster[3].stop()
    cluster.configure()
    cluster.start()
    declaring.declare(cluster, f"{{ 'signed', {declaring.KEY} }}")
    cluster[3].program = PROGRAM  # a new command line asks the old broker
    cluster[3].cli("apply", "--yes")
    declaring.declare(cluster, "'one'")
    assert not cluster[1].cli("apply", "--yes").stderr
    assert declaring.states(cluster[1]) == [("one", "works")]


@only_if(OLD >= 9)
def test_a_pipeline_counts_on_through_an_upgrade(new_cluster, tmp_path):
    cluster = new_cluster()
    released(cluster)
    cluster[1].program = PROGRAM
    cluster.start()
    op = Tally(tmp_path, cluster[1].data)
    op.topics = "src = { partitions = 3 }, out = { partitions = 3 }"
    op.declare().count_to(10)
    for turn, node in enumerate(cluster, 2):
        Rolling(cluster).restart(node, PROGRAM)
        op.count_to(10 * turn)
    until("the level rises", lambda: stored_levels(cluster) == {NEW})
    until("a checkpoint",
          lambda: cluster[1].sql("select * from pipeline_checkpoints"))
    op.count_to(50)


@only_if(OLD >= 10)
def test_waiting_rows_and_windows_survive_an_upgrade(new_cluster, tmp_path):
    """The released plugins begin. The new ones go on, in both programs."""
    cluster = new_cluster(1, **{"cluster.max_feature_level": OLD})
    cluster.configure(peers=[])
    node, = cluster
    node.program = RELEASED
    op = Operator(tmp_path, node.start().data)
    key_id = AdminRegistry(node.data).register("k", record(id="long", x="null"))
    soon = int(time.time() * 1000)
    config = """topics = { a = { partitions = 1 }, b = { partitions = 1 },
        pairs = { partitions = 1 }, counts = { partitions = 1 } }
      pipelines = {
        p = { from = { "a", "b" }, to = "pairs", processor = "join" },
        w = { from = "a", to = "counts",
          processor = { "window", size = "1s", grace = "%s" } } }"""

    def send(topic, *ids, is_avro=True):
        for n in ids:
            key = framed(key_id, bytes([2 * n])) if is_avro else b"%d" % n
            op.send(topic, {"key_base64": base64.b64encode(key).decode(),
                            "value": str(n), "timestamp": soon})
        for name in "pw":
            op.status(name, lag=0)

    def restart(program):
        node.stop()
        node.program = program
        node.start()

    (tmp_path / "config.lua").write_text(config % "1h")
    subprocess.run([RELEASED, "apply", "--yes", "--data", node.data],
                   cwd=tmp_path, check=True, timeout=120)
    send("a", 1, 2)
    send("a", 3, is_avro=False)
    restart(PROGRAM)
    assert ("pipeline p" in op.apply(config % "1h")) == (OLD < 11)
    send("b", 1, 3)
    send("a", 4, 5, 2, 3)
    restart(RELEASED)
    send("b", 2, 4)
    send("a", 6)
    restart(PROGRAM)
    send("b", 5, is_avro=False)
    send("b", 6)
    assert sorted(op.values("pairs", 8)) == [
        f'{{"a":{n},"b":{n}}}' for n in (1, 2, 2, 3, 3, 4, 5, 6)]
    op.apply(config % "1ms")
    assert {row["key"]: json.loads(row["value"])["count"]
            for row in op.read("counts", 6)} == {"3": 2} | {
        f'{{"id":{n},"x":null}}': 1 + (n == 2) for n in (1, 2, 4, 5, 6)}


@only_if(8 <= OLD < 11)
def test_a_released_partitioner_and_view_keep_their_fields(new_cluster,
                                                           tmp_path):
    cluster = new_cluster(1)
    cluster.configure(peers=[])
    node, = cluster
    node.program = RELEASED
    op = Operator(tmp_path, node.start().data)
    (tmp_path / "config.lua").write_text("""
      topics = { t = { partitions = 4,
        partitioner = { "by-field", field = "a.b" } } }
      views = { v = { from = "t", where = { ["value.a.b"] = "x" } } }""")
    subprocess.run([RELEASED, "apply", "--yes", "--data", node.data],
                   cwd=tmp_path, check=True, timeout=120)
    node.stop()
    node.program = PROGRAM
    node.start()
    until("level 11", lambda: "legacy_fields" in op.rows(
        "sql", "select * from topics")[0])
    op.send("t", *({"key": "k", "value": value}
                   for value in ('{"a.b":"x"}', '{"a":{"b":"x"}}')),
            partition=3)
    assert {row["value"]: row["partition"] for row in op.read("t")} == {
        '{"a.b":"x"}': 3, '{"a":{"b":"x"}}': 2}
    assert op.values("v") == ['{"a":{"b":"x"}}']
    assert op.run("doctor").count("misses fields") == 2
    # The plugin has a new version, and the view a new on_error.
    told = op.run("apply", "--yes", code=1)
    assert "would go to another partition" in told and "--allow-reveal" in told
    assert op.run("doctor").count("misses fields") == 2
    op.run("apply", "--yes", "--allow-reveal")
    assert "misses fields" not in op.run("doctor")


UNSAFE = """topics = {
  picky = { partitions = 2, partitioner = "picky" },
  tenants = { partitions = 4,
    partitioner = { "tenant", pinned = { a = { 0 } } } },
  fields = { partitions = 4, partitioner = { "by-field", field = "id" } },
  people = { serializers = { { "redact", mask = { "email" }, on = "fetch",
    except = { "User:tidemark.pipeline.copy" } } } },
  frozen = { serializers = { inline [[ return { api = 1,
    on_produce = function() return tm.reject("it is retired") end } ]] } },
  plain = {}, out = {} }
views = { some = { from = "plain", select = { "id" } } }
pipelines = { copy = { from = "people", to = "out" } }
groups = { jobs = { queue = { backoff = "1s" } } }
"""


@only_if(OLD == 11)
@pytest.mark.parametrize("count", [1, 3])
def test_the_old_file_keeps_its_meaning_until_an_apply(new_cluster, count):
    cluster = new_cluster(count)
    for node in cluster:
        node.program = RELEASED
    (cluster.plugins / "picky.lua").write_text(
        "return function() error('it always fails') end")
    cluster.configure(UNSAFE, **({"peers": []} if count == 1 else {}))
    one = cluster.start()[1]
    one.cli("apply", "--yes")
    stored = "select topic, stage, plugin, generation, on_error, options " \
             "from plugin_attachments order by 1, 2"
    before = one.sql(stored)

    for node in cluster:
        node.stop()
        node.program = PROGRAM
        cluster.start(node).wait_in_sync()
    until("the level rises", lambda: stored_levels(cluster) == {NEW})
    one.reload()
    one.wait_says(" again: ")
    assert one.sql(stored) == before
    cluster.produce("picky", [b"kept"])
    for topic in "fields", "frozen":
        cluster.produce(topic, [None], key=b"tombstone")
    cluster.produce("plain", [b"not JSON", b'{"id":1}'])
    cluster.produce("people", [b'{"email":"a"}'])
    assert values(cluster, "picky") == [b"kept"]
    data = "--data", one.data
    for topic, value in ("some", '{"id":1}'), ("out", '{"email":"a"}'):
        assert one.cli("consume", topic, "--count", "1", *data
                       ).stdout == value + "\n"

    assert "open" in one.cli("apply", "--yes", status=1).stdout
    config = one.folder / "config.lua"
    config.write_text(config.read_text() + 'pipelines.copy.open = { "out" }\n')
    planned = one.cli("plan", status=2).stdout
    assert "keep -> reject" in planned and "From the next apply on" in planned
    one.cli("apply", "--yes", "--allow-reveal")
    assert "From the next apply on" not in one.cli("plan").stdout
    assert "it always fails" in one.cli(
        "produce", "picky", "x", *data, status=1).stderr
    assert "it is retired" in one.cli(
        "produce", "frozen", "--records", *data, status=1,
        data='{"key":"k","value":null}').stderr


def test_the_history_has_the_hash_that_a_plan_shows(new_cluster):
    cluster = new_cluster(1)
    source = cluster.plugins / "one.lua"
    source.write_text("return function() return 1 end")
    cluster.configure("topics = { t = { partitioner = 'one' } }", peers=[])
    node = cluster[1]
    node.program = RELEASED
    node.start().stop()
    node.program = PROGRAM
    node.start()
    source.write_text("return function() return 0 end")
    planned = node.cli("plan", status=2).stdout
    digest = planned.partition("one@")[2][:8]
    assert len(digest) == 8
    assert digest in node.cli("plugin", "history", "one").stdout


@only_if(OLD == 9)
def test_pipelines_spread_only_when_all_brokers_are_new(new_cluster, tmp_path):
    cluster = new_cluster()
    for node in cluster:
        node.program = RELEASED
    op = Operator(tmp_path, cluster.start()[1].data)
    op.apply(copies(8, "processor = 'dedup'"))

    def used():
        return {broker for broker, _ in hosts(cluster, 8).values()}

    for node in cluster:
        until("the leader runs all",
              lambda: used() == {cluster.leader("src").id})
        op.send("src", node.id)
        node.stop()
        node.program = PROGRAM
        cluster.start().wait_in_sync()
    until("they spread", lambda: used() == {1, 2, 3})
    op.send("src", 4)
    assert sorted(op.values("out", 32)) == sorted("1234" * 8)


@only_if(OLD == 9)
def test_a_range_of_decimals_waits_for_the_last_broker(new_cluster, tmp_path):
    cluster = new_cluster()
    cluster[3].program = RELEASED
    op = Operator(tmp_path, cluster.start()[1].data)
    config = """topics = { t = {} } views = { v = { from = "t",
        where = { ["value.n"] = { min = "200", max = "1000" } } } }"""
    (tmp_path / "config.lua").write_text(config)
    assert "needs feature level 10" in op.run("plan", code=1)
    Rolling(cluster).restart(cluster[3], PROGRAM)
    until("the level rises", lambda: stored_levels(cluster) == {NEW})
    assert "+ view v" in op.apply(config)


MAIN = """topics = { src = { partitions = 1 }, out = { partitions = 1 },
           jobs = { partitions = 1 } }
groups = { mail = { queue = { start = "earliest" } } }
pipelines = { p = { from = "src", to = "out", processor = "sum" } }
"""
COPIED = "src", "out", "p.state", "jobs"
JOBS, FINISHED_JOBS = 100, [0, 1, 3, 4, 9]


class Side(Operator):
    """One broker that begins with the released program."""

    def __init__(self, new_cluster, config):
        self.cluster = new_cluster(1)
        self.node = node = self.cluster[1]
        super().__init__(node.folder, node.data)
        (self.cluster.plugins / "sum.lua").write_text(SUM)
        self.cluster.configure(config, peers=[])
        node.settings |= {"listeners.2.bind": node.network.address(),
                          "listeners.2.http": "true"}
        node.program = RELEASED
        self.connect = node.start().connect

    def upgrade(self):
        self.node.stop()
        self.node.program = PROGRAM
        self.node.start()
        until("the level rises", lambda: stored_levels(self.cluster) == {NEW})

    def declare(self, config):
        self.cluster.configure(config, peers=[])
        self.node.cli("apply", "--yes")

    def mirror_status(self):
        """What it prints, if it finds no problem."""
        done = self.node.cli("mirror", "status", status=None)
        return "" if done.returncode else done.stdout + done.stderr

    def files(self):
        """The ids of its topics, and the inodes of its segments."""
        return ({t["Name"]: t["TopicId"]
                 for t in self.node.metadata(*COPIED)["Topics"]},
                {path: path.stat().st_ino for topic in COPIED
                 for path in self.data.glob(f"log/{topic}-0*/*.log")})

    def served_jobs(self):
        return float(re.search(
            r'^tidemark_topic_sent_records_total{topic="jobs".*} (.*)',
            get(self.node, "/metrics")[1], re.M)[1])

    def wait_copy_of(self, main):
        for topic in COPIED:
            until(f"{topic} is copied", lambda t=topic: (
                found := log_of(self.node.bootstrap, t)) and found == log_of(
                    main.node.bootstrap, t, bits=PRODUCER_BITS))
        until("the group's offset is copied", lambda: mirror_round.stored(
            self, "g", "jobs")[0] == mirror_round.stored(main, "g", "jobs")[0])
        until("the status is clean", self.mirror_status)


def released_pair(new_cluster):
    """A main cluster with work of each kind, and its standby."""
    main = Side(new_cluster, MAIN)
    AdminRegistry(main.data).register("other-value", record(n="int"))
    for number in range(JOBS):
        main.cluster.produce("jobs", [b"%d" % number])
    with share.Member(main.node.bootstrap, "mail", "jobs") as worker:
        jobs = worker.take(10)
        worker.acknowledge([jobs[i] for i in FINISHED_JOBS])
    mirror_round.commit(main, "g", "jobs", 7)
    main.send_ones(10)
    main.check_sums(10)
    standby = Side(new_cluster, setting(main.node.bootstrap))
    standby.wait_copy_of(main)
    return main, standby


def take_over(main, standby):
    """The standby gets the main cluster's file, and continues its work."""
    main.send_ones(10)
    main.check_sums(20)
    mirror_round.commit(main, "g", "jobs", 8)
    standby.wait_copy_of(main)
    standby.declare(MAIN + setting(main.node.bootstrap))
    standby.status(state="waiting")
    main.declare(MAIN.replace('"sum"', '"sum", paused = true'))
    main.status(state="paused")
    main.send_ones(10)
    until("the drill passes", lambda: not standby.node.cli(
        "mirror", "promote", "old", "--dry-run", status=None).returncode)
    assert 'Pipeline "p" is running.' in standby.run(
        "mirror", "promote", "old", "--yes")
    standby.send_ones(10)
    standby.check_sums(40)
    query = "select * from schema_versions"
    assert standby.node.sql(query) == main.node.sql(query) != []
    assert mirror_round.stored(standby, "g", "jobs")[0] == 8
    waiting = [n for n in range(len(values(main.cluster, "jobs")))
               if n not in FINISHED_JOBS]
    with share.Member(standby.node.bootstrap, "mail", "jobs") as worker:
        assert sorted(share.offsets(worker.take(len(waiting)))) == waiting
        assert not worker.fetch()


@only_if(OLD == 9)
def test_a_standby_upgrades_without_copying_again(new_cluster):
    main, standby = released_pair(new_cluster)
    files, served = standby.files(), main.served_jobs()
    assert len(files[1]) >= len(COPIED)
    standby.upgrade()
    until("the status names what the source does not give", lambda: all(
        words in standby.mirror_status() for words in (
            "does not give its schemas", "only the start of each queue")))
    main.cluster.produce("jobs", [b"new"])
    until("the job is copied", lambda: b"new" in values(
        standby.cluster, "jobs"))
    # After each new connection, the mirror compares the copy's last batch.
    assert main.served_jobs() - served <= 5
    assert standby.files() == files

    main.upgrade()
    until("the notes end", lambda: (
        said := standby.mirror_status()) and "source" not in said)
    assert standby.files() == files
    take_over(main, standby)


@only_if(OLD == 9)
def test_a_released_standby_copies_from_a_new_source(new_cluster):
    main, standby = released_pair(new_cluster)
    files = standby.files()
    main.upgrade()
    main.cluster.produce("jobs", [b"new"])
    mirror_round.commit(main, "g", "jobs", 9)
    standby.wait_copy_of(main)
    standby.upgrade()
    assert standby.files() == files
    take_over(main, standby)


@only_if(OLD >= 10)
@pytest.mark.parametrize("old_ids", [(1,), (2, 3)])
def test_one_broker_grows_with_brokers_of_the_other_version(new_cluster,
                                                            old_ids):
    cluster = new_cluster(**{LIMIT: OLD})
    for node_id in old_ids:
        cluster[node_id].program = RELEASED
        del cluster[node_id].settings[LIMIT]
    cluster.configure(peers=[])
    cluster.start(cluster[1]).create("t")
    cluster.configure()
    cluster[1].reload()
    cluster.start().wait_in_sync("t", copies=3)
