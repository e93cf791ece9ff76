"""`mirror status` and `mirror promote`; the problems and metrics of mirrors."""
import concurrent.futures
import contextlib
import os
import pty
import signal
import socket
import struct
import subprocess
import time

import pytest

import calls
import clients
from http_clients import LISTENER, Pages, value
from mirrors import Site, await_same, setting
from records import batch
from secure import running
from txn import Producer
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

PROMOTE = "mirror", "promote", "old", "--yes"


@pytest.fixture
def source(tmp_path, start_broker):
    return Site(tmp_path / "source", start_broker)


@pytest.fixture
def copy_of(source, tmp_path, start_broker):
    """Creates topics of 3 records, and returns the site that has them too."""
    def start(*topics):
        with source.connect() as raw:
            for topic in topics:
                calls.create(raw, topic)
                calls.append(raw, topic, batch([b"v"] * 3))
        copy = Site(tmp_path / "copy", start_broker, setting(source.bootstrap),
                    **LISTENER)
        for topic in topics:
            copy.mirrored(topic, state="copying", lag=0)
        return copy
    return start


def states(site):
    return {row["topic"]: row["state"]
            for row in site.rows("sql", "select * from mirrors")}


def problems(site):
    return [row["text"] for row in site.rows("cluster", "status")
            if row.get("problem") == "mirror"]


def join(raw, group, topic):
    topics = struct.pack(">hih", 0, 1, len(topic)) + topic.encode()
    joined = raw.call(
        "JoinGroup", 3, GroupId=group, SessionTimeoutMs=120_000,
        RebalanceTimeoutMs=1000, ProtocolType="consumer",
        Protocols=[{"Name": "range", "Metadata": topics + bytes(4)}])
    me = joined["MemberId"]
    assert not raw.call(
        "SyncGroup", 2, GroupId=group, GenerationId=joined["GenerationId"],
        MemberId=me, Assignments=[{
            "MemberId": me, "Assignment": topics + struct.pack(">3i", 1, 0, 0)}]
    )["ErrorCode"]


def test_promote_names_each_reason_and_changes_nothing(source, copy_of):
    copy = copy_of("calm", "busy", "open", "read", "moved")
    with (Connection(source.bootstrap, client_id="a\x1b[2J\nb") as raw,
          Producer(source.bootstrap, "id") as producer, copy.connect() as here,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        producer.init()
        producer.send("open", b"v")
        join(raw, "g\n\x1b", "read")
        assert calls.commit(here, "early", "calm", 1) == 0
        for group in "early", "late":
            assert calls.commit(raw, group, "calm", 1) == 0
        whole = pool.submit(copy.run, *PROMOTE, code=1)
        part = pool.submit(copy.run, *PROMOTE, "calm", "calm")
        offset = 0
        while not part.done():
            calls.append(raw, "busy", batch([b"v"]))
            calls.commit(raw, "mover", "moved", offset := offset + 1)
            time.sleep(0.2)
    told = whole.result()
    for reason in ("busy: writes", "open: transaction", "read: group",
                   'moved: group: "mover" still commits'):
        assert reason in told
    assert "calm" not in told and "\x1b" not in told and "\nb" not in told
    listed = " ".join(part.result().split())
    assert "early calm kept its own" in listed and "late calm copied" in listed
    assert "Promoted 1 topic." in listed and "mover" not in listed
    assert [t for t, s in states(copy).items() if s == "promoted"] == ["calm"]
    assert "already" in copy.run(*PROMOTE, "calm")
    source.send("calm", "late")
    assert "after the promotion" in until(lambda: problems(copy))[0]
    copy.send("calm", "new")


def test_promote_counts_the_records_that_own_offsets_skip(source, copy_of):
    copy = copy_of("tried", "moved")
    with (source.connect() as there, copy.connect() as here,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        for group, topic, ours, theirs in (
                ("g", "tried", 3, 1), ("g", "moved", 0, 2),
                ("runs", "moved", 3, 0)):
            assert calls.commit(here, group, topic, ours) == 0
            assert calls.commit(there, group, topic, theirs) == 0
        join(here, "runs", "moved")
        moved = pool.submit(copy.run, *PROMOTE, "moved")
        told = copy.run(*PROMOTE, "tried", code=1)
    assert '"g" has its own offsets here, and would skip 2 records' in told
    for gap in ('"g" keeps its own offsets: it skips 0 records that are unread '
                "at the source, and repeats 2",
                '"runs" keeps its own offsets: it skips 3 ', "Promoted 1"):
        assert gap in moved.result()
    assert "lack nothing" not in moved.result()
    copy.run(*told.split("run `tidemark ")[1].split("`")[0].split(), "--yes")
    assert "lack nothing" in copy.run(*PROMOTE, "tried")
    assert len(copy.run("consume", "tried", "--group", "g",
                        "--to", "end").split()) == 2


def test_force_needs_neither_source_nor_setting(source, copy_of):
    assert "mirrors = {" in source.run("mirror", "status")
    copy = copy_of("a", "b")
    assert copy.run("mirror", "status", "old").count("100%") == 2
    assert [(row["topic"], row["lag"], row["offsets"]) for row in copy.rows(
        "mirror", "status")] == [("a", 0, 3), ("b", 0, 3)]
    pages, labels = Pages(copy.broker), {"mirror": "old", "topic": "a"}
    assert value(pages.metrics(), "mirror_lag_offsets", **labels) == 0
    assert 'mean "old"' in copy.run("mirror", "status", "odl", code=1)
    assert 'no topic "c"' in copy.run(*PROMOTE, "a", "c", "--force", code=1)
    assert "--yes" in copy.run(*PROMOTE[:-1], code=2)
    copy.run(*PROMOTE, "--force", "--dry-run")

    source.broker.kill()
    assert copy.mirrored("a", state="waiting", lag=None)["seen_at"]
    assert value(pages.metrics(), "mirror_waiting", **labels) == 1
    assert "last known lag is 0" in copy.run(*PROMOTE, "a", "--force")
    copy.reload("")
    copy.mirrored("b", says="broker 1 lacks this mirror")
    assert "SIGHUP" in copy.run(*PROMOTE, code=1)
    assert "b: the lag is unknown" in copy.run(*PROMOTE, "--force")
    assert copy.run("mirror", "status").count("promoted") == 2
    assert value(pages.metrics(), "mirror_promoted", **labels) == 1
    until(lambda: not problems(copy))


@pytest.mark.slow
def test_a_source_that_is_away_is_one_problem(source, copy_of):
    with source.connect() as raw:
        raw.call("CreateTopics", 5, timeoutMs=60_000, Topics=[
            {"Name": f"t{i}", "NumPartitions": 1, "ReplicationFactor": 1}
            for i in range(1000)])
    copy = copy_of("a")
    until(lambda: list(states(copy).values()) == ["copying"] * 1001)
    copy.run(*PROMOTE, "--dry-run")
    source.broker.kill()
    until(lambda: "are waiting: nothing" in copy.broker.log())
    [problem] = problems(copy)
    assert problem in copy.run("doctor", code=1)
    assert copy.run("mirror", "status", code=1).count("->") == 1
    assert "--force" in copy.run(*PROMOTE, code=1)
    source.broker.restart()
    until(lambda: not problems(copy))
    assert copy.broker.log().count("waiting: nothing") == 2
    assert "has ended: " in copy.broker.log()
    source.broker.kill()
    copy.mirrored("a", state="waiting")
    copy.run(*PROMOTE, "--force")
    copy.run("mirror", "status")


@pytest.mark.slow
def test_topics_that_are_not_being_copied(source, copy_of):
    copy = copy_of()
    copy.mirrored(None, state="waiting", says="no topic of the source")
    assert "no copy" in copy.run(*PROMOTE, "--force", code=1)
    for site, topic in (copy, "taken"), (source, "taken"), (source, "t"):
        site.run("topic", "create", topic)
        site.send(topic, "v")
    copy.mirrored("t", lag=0)
    source.run("topic", "delete", "t", "--yes")
    source.run("topic", "create", "t")
    copy.mirrored("t", state="stopped", says="promote old t --force")
    assert states(copy) == {"t": "stopped", "taken": "waiting"}
    told = copy.run(*PROMOTE, code=1)
    assert "t: stopped" in told and "taken: waiting" in told
    told = copy.run(*PROMOTE, "--force")
    assert "taken: skipped" in told and "last known lag is 0" in told


@pytest.mark.slow
def test_a_silent_worker_does_not_look_level(copy_of):
    copy = copy_of("t")
    worker = int(subprocess.check_output(["pgrep", "-P", copy.broker.pid()]))
    os.kill(worker, signal.SIGSTOP)
    copy.mirrored("t", state="waiting", lag=None, says="no recent report")
    os.kill(worker, signal.SIGKILL)
    copy.mirrored("t", state="copying", lag=0)


@pytest.mark.slow
def test_a_backlog_shows_progress_and_is_refused(source, copy_of):
    copy = copy_of("t")
    source.run("quota", "set", "--client-id", "tidemark.mirror.old",
               "--consume", "500KiB")
    with source.connect() as raw:
        for _ in range(80):
            calls.append(raw, "t", batch([bytes(900_000)]))
    until(lambda: copy.mirrored("t")["lag"])
    assert ". " in copy.run("mirror", "status")
    assert "t: lag" in copy.run(*PROMOTE, code=1)


@pytest.mark.slow
def test_the_check_follows_the_answer(source, copy_of):
    copy = copy_of("t")
    ours, theirs = pty.openpty()
    words = [clients.PROGRAM, *PROMOTE[:-1], "--data", copy.data]
    with (subprocess.Popen(words, stdin=theirs,
                           stderr=subprocess.PIPE) as command,
          open(ours, "wb", 0) as keys, source.connect() as raw):
        os.close(theirs)
        assert b"1 topic" in command.stderr.read1()
        join(raw, "g", "t")
        keys.write(b"y\n")
        assert b"t: group" in command.stderr.read()
    assert command.returncode == 1


@pytest.mark.slow
def test_the_rights_of_a_remote_user(source, tmp_path):
    for topic in "mine", "hidden":
        source.run("topic", "create", topic)
    (tmp_path / "config.lua").write_text(setting(source.bootstrap))
    with running(CONFIG=str(tmp_path / "config.lua")) as copy:
        copy.add_user("ann", "--read", "mine")
        ann = copy.remote("ann")
        until(lambda: ann.rows("select topic, lag from mirrors") == [
            {"topic": "mine", "lag": 0}])
        assert "describe" in ann.run("mirror", "status", code=1)[2]
        copy.run("acl", "allow", "ann", "describe", "--cluster")
        told = ann.run("mirror", "status", code=0)[1]
        assert "mine" in told and "hidden" not in told
        for flags in [], ["--force"]:
            assert "alter" in ann.run(*PROMOTE, *flags, code=1)[2]
        copy.run("acl", "allow", "ann", "alter", "--cluster")
        assert "Promoted 2 topics" in ann.run(*PROMOTE, code=0)[1]


@contextlib.contextmanager
def watching(copy):
    """A promotion that is frozen between its two checks."""
    with subprocess.Popen([clients.PROGRAM, *PROMOTE, "--data", copy.data],
                          stderr=subprocess.PIPE, text=True) as command:
        assert "Watching" in command.stderr.readline()
        command.send_signal(signal.SIGSTOP)
        try:
            yield command
        finally:
            command.send_signal(signal.SIGCONT)
            command.told = command.stderr.read()


@pytest.mark.slow
def test_a_group_that_vanishes_is_refused(source, copy_of):
    copy = copy_of("t")
    with source.connect() as raw:
        assert calls.commit(raw, "g", "t", 1) == 0
        listed = copy.run(*PROMOTE, "--dry-run")
        with watching(copy) as command:
            raw.call("DeleteGroups", 1, GroupsNames=["g"])
    assert '"g" is no longer listed' in command.told
    assert states(copy) == {"t": "copying"} and "copied" in listed


@pytest.mark.slow
def test_both_checks_have_the_same_setting(source, copy_of):
    copy = copy_of("t")
    with watching(copy) as command:
        copy.reload(setting(source.bootstrap, '"t"'))
        until(lambda: "config.lua again" in copy.broker.log())
    assert "Watching" in command.told and command.returncode == 0


@pytest.mark.slow
def test_a_copy_that_is_deleted_meanwhile_is_not_left_out(source, copy_of):
    copy = copy_of("a", "b")
    with watching(copy) as command:
        copy.run("topic", "delete", "b", "--yes")
    if command.returncode:
        assert "promoted" not in states(copy).values()
    else:
        assert states(copy) == {"a": "promoted", "b": "promoted"}
        await_same(source.bootstrap, copy.bootstrap, "b")


@pytest.mark.slow
def test_another_source_is_one_problem(copy_of, tmp_path, start_broker):
    copy = copy_of(*"abc")
    other = Site(tmp_path / "other", start_broker,
                 "topics = { a = {}, b = {}, c = {} }")
    copy.reload(setting(other.bootstrap))
    copy.mirrored("a", "cluster id", state="waiting")
    assert copy.run("mirror", "status", code=1).count("->") == 1
    assert copy.run("mirror", "resume", "old", code=1).count("anew") == 3
    until(lambda: set(states(copy).values()) == {"stopped"})
    told = copy.run("mirror", "status", code=1)
    assert told.count("->") < 3 and "promote old TOPIC --force" in told


@pytest.mark.slow
def test_a_silent_source_has_no_lag_and_needs_force(copy_of):
    copy = copy_of("t")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        copy.reload(setting(f"127.0.0.1:{silent.getsockname()[1]}"))
        until(lambda: "config.lua again" in copy.broker.log())
        assert states(copy) == {"t": "waiting"}
        assert "does not answer" in copy.run(*PROMOTE, code=1)
        assert "the lag is unknown" in copy.run(*PROMOTE, "--force")
        copy.send("t", "new")


def test_the_list_counts_the_topics_of_a_mirror(copy_of):
    copy = copy_of("a", "b")
    copy.run(*PROMOTE, "a", "--force")
    assert copy.rows("mirror", "list") == [
        {"mirror": "old", "topics": 2, "copying": 1, "waiting": 0, "stopped": 0,
         "promoted": 1, "lag": 0, "problem": None}]
