"""A copy deletes only what was deleted on purpose, and appends only to the
history that it knows."""
import os
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

from mirror_round import check
from mirrors import QUICK, Site, await_same, log_of, put, roll, seen, setting
from proxy import Proxy
from txn import Producer
from waiting import until

pytestmark = pytest.mark.ours

COMPACTED = ("cleanup.policy=compact", "min.cleanable.dirty.ratio=0")


def source_with(path, start, *configs):
    source = Site(path / "source", start, **QUICK)
    source.run("topic", "create", "t", "--partitions", 1, *(
        word for config in ("segment.ms=1", *configs)
        for word in ("--config", config)))
    return source


def copy_of(source, path, start):
    copy = Site(path / "copy", start, setting(source.bootstrap))
    await_same(source.bootstrap, copy.bootstrap, "t")
    copy.mirrored("t", state="copying", lag=0)
    return copy


def save(site, folder):
    site.broker.stop()
    shutil.copytree(site.data, folder)
    site.broker.restart()


def swap(site, folder):
    """Starts the broker on the data in the folder, which gets the old data."""
    site.broker.stop()
    aside = folder.with_suffix(".aside")
    shutil.move(site.data, aside)
    shutil.move(folder, site.data)
    aside.rename(folder)
    site.broker.restart()


def move_oldest(site, folder, back=False):
    log = pathlib.Path(site.data) / "log" / "t-0"
    folder.mkdir(exist_ok=True)
    site.broker.stop()
    for file in (folder if back else log).glob("0" * 20 + ".*"):
        file.replace((log if back else folder) / file.name)
    site.broker.restart()


def test_a_copy_keeps_the_segment_that_its_source_has_lost(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker)
    put(source, "a")
    roll(source, "b")
    copy = copy_of(source, tmp_path, start_broker)
    move_oldest(source, tmp_path / "lost")
    assert seen(source) == [(1, "b")]
    late = Site(tmp_path / "late", start_broker, setting(source.bootstrap))
    for count, key in enumerate("cd", 3):
        roll(source, key)  # a start is passed on once a second
        assert len(seen(copy, count=count)) == count
    assert seen(late, count=3)[0] == (1, "b")
    late.run("mirror", "status")

    move_oldest(source, tmp_path / "lost", back=True)
    late.mirrored("t", "old records that the copy lacks", state="copying")
    assert "t: unsafe: " in late.run("mirror", "promote", "old", "--yes",
                                     code=1)
    await_same(source.bootstrap, copy.bootstrap, "t")
    source.run("topic", "trim", "t", "--before", 2, "--yes")
    until(lambda: (log_of(copy.bootstrap, "t") or [0])[0] == 2)
    late.mirrored("t", state="copying", problem=None)


def test_a_source_on_an_empty_folder_only_makes_the_mirror_wait(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker)
    put(source, "a")
    copy = copy_of(source, tmp_path, start_broker)
    copy.run("mirror", "resume", "old")
    (tmp_path / "other").mkdir()
    swap(source, tmp_path / "other")
    for topic in "t", "stray":
        source.run("topic", "create", topic, "--partitions", 1)
    copy.mirrored("t", "`tidemark mirror resume old`", state="waiting")
    worker = int(subprocess.check_output(["pgrep", "-P", copy.broker.pid()]))
    os.kill(worker, signal.SIGKILL)  # its successor must not resume
    copy.run("mirror", "promote", "old", "--dry-run", code=1)
    copy.mirrored("t", "`tidemark mirror resume old`", state="waiting")
    swap(source, tmp_path / "other")
    put(source, "b")
    assert seen(copy, count=2) == [(0, "a"), (1, "b")]
    assert "stray" not in copy.run("topic", "list")


def test_after_a_restore_of_the_source_resume_compares_the_records(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker)
    source.run("topic", "create", "same", "--partitions", 1)
    source.send("same", "1")
    put(source, "a")
    source.run("backup", tmp_path / "backup")
    stamped = {"key": "k", "timestamp": int(time.time() * 1000)}
    source.send("t", {**stamped, "value": "lost"})
    copy = copy_of(source, tmp_path, start_broker)
    await_same(source.bootstrap, copy.bootstrap, "same")
    copy.broker.stop()
    source.broker.stop()
    shutil.rmtree(source.data)
    source.run("restore", tmp_path / "backup")
    source.broker.restart()
    source.send("t", {**stamped, "value": "other"})
    put(source, "z")
    source.send("same", "2")
    copy.broker.restart()

    for topic in "t", "same":
        copy.mirrored(topic, "cluster id", state="waiting")
    assert "cluster id" in copy.run("mirror", "promote", "old", "--yes", code=1)
    assert copy.values("same") == ["1"]
    said = copy.run("mirror", "resume", "old", code=1)
    assert "same: resumed" in said
    assert "t: stopped: partition 0: " in said
    assert "at offset 1, it has another record" in said
    assert copy.values("same", 2) == ["1", "2"]
    copy.mirrored("t", state="stopped")
    assert seen(copy) == [(0, "a"), (1, "lost")]


def test_leader_epochs_reveal_an_old_disk_and_the_right_one_ends_the_stop(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker, *COMPACTED,
                         "tidemark.flush=async")
    put(source, "a")
    save(source, tmp_path / "disk")
    put(source, "bc")
    copy = copy_of(source, tmp_path, start_broker)
    copy.broker.stop()
    swap(source, tmp_path / "disk")
    source.broker.kill()  # so a new leader epoch begins
    source.broker.restart()
    put(source, "xxx")
    roll(source, "y")
    until(lambda: seen(source) == [(0, "a"), (3, "x"), (4, "y")])
    copy.broker.restart()
    copy.mirrored("t", "leader epoch", state="stopped")
    assert "lacks the copy's last record" in copy.run(
        "mirror", "resume", "old", code=1)

    swap(source, tmp_path / "disk")
    put(source, "d")
    assert [value for _, value in seen(copy, count=4)] == list("abcd")


def test_a_source_with_a_lower_leader_epoch_stops_the_copy(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker, "tidemark.flush=async")
    put(source, "a")
    save(source, tmp_path / "disk")
    source.broker.kill()  # so a new leader epoch begins
    source.broker.restart()
    put(source, "b")
    copy = copy_of(source, tmp_path, start_broker)
    put(source, "c")  # the copy stores the epoch before it fetches this
    await_same(source.bootstrap, copy.bootstrap, "t")
    copy.broker.stop()
    swap(source, tmp_path / "disk")
    put(source, "xyz")
    copy.broker.restart()
    problem = copy.mirrored("t", state="stopped")["problem"]
    assert "leader epoch 0, and the copy has records of epoch 1" in problem
    assert seen(copy) == [(0, "a"), (1, "b"), (2, "c")]


def test_a_copy_without_records_does_not_resume_by_itself(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker)
    put(source, "a")
    save(source, tmp_path / "disk")
    put(source, "bc")
    copy = copy_of(source, tmp_path, start_broker)
    source.run("topic", "trim", "t", "--before", 3, "--yes")
    until(lambda: (log_of(copy.bootstrap, "t") or [0])[0] == 3)
    swap(source, tmp_path / "disk")
    copy.mirrored("t", state="stopped")
    put(source, "xyz")
    check(copy, "t")
    copy.mirrored("t", state="stopped")
    assert "t: resumed" in copy.run("mirror", "resume", "old")
    assert seen(copy, count=1) == [(3, "z")]


def test_resume_goes_on_until_a_slow_source_has_answered_for_all_topics(
        tmp_path, start_broker):
    source = Site(tmp_path / "source", start_broker)
    for topic in "abc":
        source.run("topic", "create", topic, "--partitions", 1)
        source.send(topic, topic)

    def rename(answer):
        proxy.redirect(answer)
        answer["ClusterId"] = "restored"

    with Proxy(source.bootstrap) as proxy:
        copy = Site(tmp_path / "copy", start_broker, setting(proxy.bootstrap))
        for topic in "abc":
            copy.mirrored(topic, state="copying", lag=0)
        proxy.answers["Metadata"] = rename
        copy.mirrored("a", "cluster id", state="waiting")
        copy.broker.restart()
        proxy.answers["Fetch"] = lambda _: time.sleep(2.6)  # a round has 5 s
        said = copy.run("mirror", "resume", "old")
        del proxy.answers["Fetch"]
    assert sorted(said.splitlines()) == [f"{t}: resumed" for t in "abc"]


@pytest.mark.parametrize("tombstone_ms", [100, 3_600_000])
def test_a_copy_that_compaction_has_overtaken_goes_on_but_needs_force(
        tmp_path, start_broker, tombstone_ms):
    source = source_with(tmp_path, start_broker, *COMPACTED,
                         f"delete.retention.ms={tombstone_ms}")
    put(source, "ab")
    copy = copy_of(source, tmp_path, start_broker)
    copy.broker.stop()
    source.send("t", {"key": "a", "value": None})
    with Producer(source.bootstrap, "id") as producer:
        producer.init().send("t", b"x", key=b"x")
        producer.abort()
        producer.await_markers()
    for key in "cc":
        roll(source, key)
    roll(source, "d")
    until(lambda: [value for _, value in seen(source)].count("c") == 1)
    copy.broker.restart()
    until(lambda: seen(copy)[-1][1] == "d")
    if tombstone_ms > 100:
        assert copy.mirrored("t", state="copying")["problem"] is None
        return
    copy.broker.restart()
    copy.mirrored("t", "longer than delete.retention.ms", state="copying")
    until(lambda: "delete.retention.ms" in copy.broker.log())
    assert "delete.retention.ms" in copy.run("doctor", code=1)
    assert "t: unsafe: " in copy.run("mirror", "promote", "old", "--yes",
                                     code=1)
    assert "may still hold" in copy.run("mirror", "promote", "old", "--force",
                                      "--yes")


def test_writes_after_a_promotion_are_reported_after_a_restart(
        tmp_path, start_broker):
    source = source_with(tmp_path, start_broker)
    put(source, "a")
    copy = copy_of(source, tmp_path, start_broker)
    copy.run("mirror", "promote", "old", "--yes")
    copy.broker.kill()
    put(source, "b")
    copy.broker.restart()
    copy.mirrored("t", "writes after the promotion", state="promoted")
