"""`tidemark group reset`, `undo` and `delete`: consumers read on from other
offsets, or nothing changes at all."""
import tarfile

import confluent_kafka
import pytest

import calls
from clients import CONFLUENT, Member
from commands import Groups, command
from group_calls import beat, delete_groups, leave, reads, settle
from launcher import AGELESS, FOLDERS, serving
from records import batch
from wire import Connection

pytestmark = pytest.mark.ours


@pytest.fixture
def groups(data_dir):
    return Groups(data_dir)


@pytest.fixture
def read(raw, topic, create):
    """A topic with 10 records in partition 0, of which a group of the same
    name has read 6."""
    create(topic, 2)
    calls.append(raw, topic, batch([b"%d" % i for i in range(10)]))
    member = settle(raw, topic, **reads(topic))
    assert calls.commit(raw, topic, topic, 6, GenerationIdOrMemberEpoch=1,
                        MemberId=member["MemberId"]) == 0
    leave(raw, topic, member)
    return topic


def test_a_consumer_reads_on_where_the_group_was_reset_to(
        bootstrap, groups, read):
    told = groups.run("reset", read, "--to", "7", "--dry-run")
    assert told.splitlines()[1].split() == [read, read, "0", "6", "7", "1", "-"]
    assert groups.change("reset", read, "--to", "2", "--partition", "0") == {
        (read, 0): (6, 2)}
    with Member(CONFLUENT, bootstrap, read, read) as member:
        member.wait_records(8)
        assert [offset for _, offset, _ in member.records] == list(range(2, 10))
        said = groups.run("undo", read, "--yes", code=1)
        assert f'group "{read}" has 1 live member' in said
        assert 'client "rdkafka" at 127.0.0.1' in said
        member.leave()
    assert groups.change("undo", read) == {(read, 0): (10, 6)}
    assert groups.change("undo", read) == {(read, 0): (6, 10)}


def test_offsets_stay_in_the_log(groups, read):
    before = 6
    for how, where, offset in (
            ("--to", 99, 10), ("--shift", -2, 8), ("--shift", 5, 10),
            ("--to", -3, 7), ("--shift", -8, 0), ("--to", -99, 0),
            ("--to", "2100-01-01", 10), ("--to", "1h", 0)):
        assert groups.change("reset", read, how, where, "--partition", 0) == {
            (read, 0): (before, offset)}
        before = offset


def test_a_group_that_committed_or_has_members_since_is_left_alone(
        groups, raw, read):
    """The broker looks again when the answer comes."""
    with groups.asking("reset", read, "--to", "first") as agree:
        assert calls.commit(raw, read, read, 8) == 0
        status, said = agree()
        assert (status, f'group "{read}" has committed since: 8 instead of 6 '
                f'for "{read}-0"; nothing was changed' in said) == (1, True)
    with groups.asking("delete", read) as agree:
        member = settle(raw, read, **reads(read))
        status, said = agree()
        assert (status, f'group "{read}" has 1 live member, stop it first: '
                'client "raw" at 127.0.0.1' in said) == (1, True)
        leave(raw, read, member)
    assert calls.committed(raw, read) == {(read, 0): 8}
    with groups.asking("delete", read) as agree:
        assert agree()[0] == 0
    assert calls.committed(raw, read) == {}


def test_lists_change_all_their_groups_or_none(groups, raw, read, tmp_path):
    query = ("select topic || n as group_id, topic, partition, 3 as offset "
             "from partitions, (select 1 as n union select 2) "
             f"where topic = '{read}'")
    both = {(f"{read}{n}", p): (None, 3 if p == 0 else 0)
            for n in "12" for p in range(2)}
    member = settle(raw, read + "2", **reads(read))
    assert "live member" in groups.run("reset", "--from-sql", query, "--yes",
                                       code=1)
    assert calls.committed(raw, read + "1") == {}
    leave(raw, read + "2", member)
    assert groups.change("reset", "--from-sql", query) == both

    plan = tmp_path / "plan"
    plan.write_text(groups.run("reset", read, "--to", "5", "--topic", read,
                               "--dry-run", "--json"))
    assert groups.change("reset", "--from-file", plan) == {
        (read, 0): (6, 5), (read, 1): (None, 0)}
    for lines, code, why in (
            (f'"{read}",0,4\n', 0, ""),
            (f"group_id,topic,partition,offset\n{read},{read},0,3\n", 0, ""),
            (f"{read},0,x\n", 1, "line 1: expected topic,partition,offset"),
            (f"{read},0,1\n{read},0,2", 1, "line 2 names"),
            (f"{read},0,1\n{read},9,2", 1, "has no partition 9"),
            (f"other,{read},0,1\n", 1, 'line 1 is about group "other"'),
            ("", 1, "there is no offset in it")):
        plan.write_text(lines)
        assert why in groups.run("reset", read, "--from-file", plan, "--yes",
                                 code=code)
    assert calls.committed(raw, read) == {(read, 0): 3, (read, 1): 0}


def test_readers_without_a_group_are_not_taken_for_resets(groups, raw, read):
    """They commit as the tools do that reset groups."""
    # When another commit is answered, it is stored that the group is empty.
    assert calls.commit(raw, read + "-other", read, 0) == 0
    for offset in 7, 8, 9, 2, 3:
        assert calls.commit(raw, read, read, offset) == 0
    assert groups.history(read) == [
        ("reset", "client", 0, 6, 7),  # the first since the members have left
        ("reset", "client", 0, 9, 2)]
    assert groups.change("undo", read) == {(read, 0): (3, 9)}
    assert delete_groups(raw, read) == {read: 0}
    assert groups.change("undo", read) == {(read, 0): (None, 9)}
    assert groups.history(read)[2:] == [
        ("undo", "cli", 0, 3, 9), ("delete", "client", 0, 9, None),
        ("undo", "cli", 0, None, 9)]


def test_what_cannot_be_done_is_said(groups, read):
    for code, args, why in (
            (2, ["reset", read], "say with --to"),
            (2, ["reset", "--to", "first"], "GROUP is missing"),
            (2, ["reset", read, "--to", "1", "--shift", "1"], "exclude"),
            (2, ["reset", read, "--to", "soon"], "--to: expected first"),
            (2, ["reset", read, "--to", "first"], "say --yes"),
            (1, ["reset", read + "x", "--to", "1"], "does not exist"),
            (1, ["reset", read, "--to", "1", "--topic", "?"], "does not exist"),
            (1, ["reset", read, "--to", "1", "--partition", "9"],
             "no partition 9"),
            (1, ["reset", read, "--shift", "1", "--topic", read],
             "nothing for"),
            (1, ["undo", read], "no reset, undo or deletion"),
            (1, ["delete", read + "x"], "does not exist")):
        assert why in groups.run(*args, code=code)
    # What the command line would not send.
    for offsets, why in (
            ([[0, 6, n] for n in range(20001)], "1 to 20000 offsets"),
            ([[0, 6]], "expected [PARTITION,COMMITTED,NEW]"),
            ([[0, 6, 1], [0, 6, 2]], "is named twice")):
        answer, = calls.ask(f"{groups.folder}/admin.sock", {
            "verb": "group.reset", "groups": [{"group": read, "topics": [
                {"topic": read, "offsets": offsets}]}]})
        assert why in answer["error"]


@pytest.mark.parametrize("tables", ("kept", "lost"))
def test_a_folder_of_the_fourth_schema_opens(tables, tmp_path):
    """A group was deleted, and another one has committed. Without the tables,
    all that comes from the quorum's log alone."""
    with tarfile.open(FOLDERS / "schema_4.tar.xz") as old:
        old.extractall(tmp_path, filter="data")
    if tables == "lost":
        for file in tmp_path.glob("meta.db*"):
            file.unlink()
    groups = Groups(tmp_path)
    with serving(tmp_path, *AGELESS) as (process, address):
        with Connection(address) as raw:
            assert calls.committed(raw, "billing") == {
                ("orders", 0): 2, ("orders", 1): 0}
        assert "no reset, undo or deletion" in groups.run(
            "undo", "gone", "--yes", code=1)
        groups.run("reset", "billing", "--to", "first", "--yes")
        process.terminate()
        assert process.wait(60) == 0
    with serving(tmp_path, *AGELESS) as (process, address):
        assert groups.change("undo", "billing") == {("billing", 0): (0, 2)}
        process.terminate()
        assert process.wait(60) == 0


def test_a_running_group_loses_a_topic_that_it_does_not_read(start_broker):
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0s"})
    groups = Groups(broker.dir())
    with Connection(broker.bootstrap) as raw:
        for topic in ("old", "new", "other"):
            calls.create(raw, topic, 2)
            calls.append(raw, topic, batch([b"x"] * 9))
        calls.commit(raw, "g", "old", 3)
        calls.commit(raw, "g", "new", 5)
        both = calls.committed(raw, "g")
        joined = settle(raw, "g", SessionTimeoutMs=300000, **reads("new"))
        old = ("delete", "g", "--topic", "old")
        assert groups.run(*old, "--dry-run").endswith(
            '1 committed offset of group "g" would be deleted\n')
        assert 'topic "new" is in use' in groups.run(
            *old, "--topic", "new", "--yes", code=1)
        assert 'no offset in topic "other"' in groups.run(
            *old, "--topic", "other", "--yes", code=1)
        for verb in ("group.delete_offsets", "group.undo"):
            assert 'topic "new" is in use' in calls.ask(
                f"{broker.dir()}/admin.sock", {"verb": verb, "groups": [
                    {"group": "g", "topics": [
                        {"topic": "new", "offsets": [[0, 5, None]]}]}]})[-1][
                            "error"]
        assert calls.committed(raw, "g") == both
        assert "tidemark group undo g" in groups.run(*old, "--yes")
        assert len(calls.committed(raw, "g")) == 1
        assert beat(raw, "g", joined) == 0
        assert groups.history("g") == [("delete", "client", 0, 3, None)]
        assert groups.change("undo", "g") == {("g", 0): (None, 3)}
        assert calls.committed(raw, "g") == both


def test_a_reset_covers_partitions_without_a_commit(bootstrap, raw, groups,
                                                    read):
    calls.append(raw, read, batch([b"x"]), partition=1)
    assert "also skips 1 record in" in command(
        "group", "reset", read, "--to", "end", "--dry-run", "--data",
        groups.folder).stderr
    assert groups.change("reset", read, "--shift", "1") == {(read, 0): (6, 7)}
    assert groups.change("reset", read, "--to", "first") == {
        (read, 0): (7, 0), (read, 1): (None, 0)}
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": bootstrap, "group.id": read})
    consumer.subscribe([read])
    assert len(consumer.consume(11, 60)) == 11
    consumer.close()


def test_a_group_that_never_joined_keeps_its_partitions(raw, groups, topic,
                                                        create):
    create(topic, 2)
    calls.append(raw, topic, batch([b"x"]))
    assert calls.commit(raw, topic, topic, 1) == 0
    assert groups.change("reset", topic, "--to", "first") == {
        (topic, 0): (1, 0)}
    assert "name its topic with --topic" in groups.run(
        "reset", topic, "--to", "end", "--partition", "1", code=1)
