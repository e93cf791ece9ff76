"""`tidemark cluster verify` and the background scan."""
import base64
import contextlib
import json
import os
import shutil
import signal
import sqlite3
import subprocess

import calls
import lanes
import pytest
from placing import create_on
from workload import Workload

from cluster import until
from damage import (MIB, SMALL, brief, fill_segments, folder, segment_files,
                    verify)
from partitioning import CONFIG, write_plugin
from reports import get

FAST_SCAN = {"storage.scan_rate": "100MiB", "storage.scan_pause": "200ms"}


def problems(node):
    return calls.ask(node.data / "admin.sock", {"verb": "live.problems"})[:-1]


def flip(path, position):
    with path.open("r+b") as file:
        file.seek(position)
        byte = file.read(1)[0]
        file.seek(position)
        file.write(bytes([byte ^ 4]))


def overwrite(path, data):
    with path.open("r+b") as file:
        file.write(data)
        file.truncate()


def stored(node, topic):
    return b"".join(path.read_bytes() for path in segment_files(node, topic))


def metric(node, name):
    return next(float(line.split()[1])
                for line in get(node, "/metrics")[1].splitlines()
                if line.startswith(name + " "))


def with_metrics(cluster):
    cluster[1].settings |= {"listeners.2.bind": cluster.network.address(),
                            "listeners.2.name": "ADMIN",
                            "listeners.2.http": "true"}
    return cluster


def single(new_cluster, **settings):
    cluster = with_metrics(new_cluster(1, **settings))
    cluster.configure(peers=[])
    return cluster.start()


def test_damage_on_all_three_copies_is_found_and_repaired(shared):
    one, two, three = shared
    fill_segments(shared, "hit")
    good = stored(one, "hit")
    found, summary = verify(two, "hit")
    assert (found, summary["status"], summary["copies"]) == ([], "ok", 3)
    assert summary["read_bytes"] >= 3 * len(good)

    flip(segment_files(one, "hit")[1], 400_000)
    os.truncate(segment_files(two, "hit")[2], 1000)
    segment_files(three, "hit", "index")[0].unlink()
    found, _ = verify(two, "hit")
    assert brief(found) == [("repaired", [1], 20, 24),
                            ("rebuilt", [2], None, None),
                            ("repaired", [2], 30, 39),
                            ("rebuilt", [3], None, None)]
    assert [stored(node, "hit") == good for node in shared] == [True] * 3
    assert verify(two, "hit")[0] == []
    assert "All copies are intact and equal." in one.cli(
        "cluster", "verify", "hit", "--data", one.data).stdout


@pytest.mark.parametrize("policy", [
    "delete", pytest.param("compact", marks=pytest.mark.slow)])
def test_a_segment_of_another_partition_is_outvoted(shared, policy):
    own, other = f"own-{policy}", f"other-{policy}"
    configs = {"cleanup.policy": policy, "min.compaction.lag.ms": 10**9}
    fill_segments(shared, own, **configs)
    fill_segments(shared, other, letter=b"w", **configs)
    good = stored(shared[2], own)
    overwrite(segment_files(shared[1], own)[1],
              segment_files(shared[1], other)[1].read_bytes())
    found, _ = verify(shared[3], own)
    assert [f for f in brief(found) if f[0] != "rebuilt"] == [
        ("repaired", [1], 15, 29)]
    assert [stored(node, own) == good for node in shared] == [True] * 3


def test_without_a_majority_nothing_changes(shared):
    one, two, three = shared
    fill_segments(shared, "pair", [1, 2])
    fill_segments(shared, "foreign", [1, 2], letter=b"w")
    path = segment_files(two, "pair")[1]
    good, bad = path.read_bytes(), segment_files(two, "foreign")[1].read_bytes()
    overwrite(path, bad)
    found, _ = verify(three, "pair", status=1)
    assert brief(found)[-1] == ("conflict", [1, 2], 15, 29)
    assert path.read_bytes() == bad
    assert segment_files(one, "pair")[1].read_bytes() == good
    assert "pair-0 differ at offsets 15 to 29" in three.cli(
        "cluster", "status", "--data", three.data, status=1).stdout

    overwrite(path, good)
    verify(one, "pair")
    assert problems(one) == problems(two) == []


def test_bad_requests_are_refused(shared):
    node = shared[1]
    for args, status, words in (
            (["nothing"], 1, 'there is no topic "nothing"'),
            (["--rate", "fast"], 2, "is not a size")):
        assert words in node.cli("cluster", "verify", "--data", node.data,
                                 *args, status=status).stderr
    answers = calls.ask(node.data / "admin.sock",
                        {"verb": "verify.wait", "ticket": 1},
                        {"verb": "verify.copies", "copies": [3]},
                        {"verb": "verify.read", "bytes": 1, "copies": [{}]},
                        {"verb": "verify.mark", "topic_id": "x"})
    assert [list(answer) for answer in answers] == [["error", "code"]] * 4


def test_a_broker_that_is_down_is_never_ok(cluster):
    fill_segments(cluster, "t")
    cluster[3].stop()
    found, summary = verify(cluster[1], status=3)
    assert brief(found) == [("not_checked", [3], None, None)]
    assert (summary["status"], summary["copies"]) == ("incomplete", 2)

    for node in cluster.running():
        flip(segment_files(node, "t")[0], 1000)
    found, _ = verify(cluster[1], status=1)
    assert brief(found)[:2] == [("damaged", [1], 0, 4), ("damaged", [2], 0, 4)]
    assert "waiting for broker 3" in found[0]["text"]

    # The repair is no longer stuck from the moment that the broker is back.
    one = cluster[1]
    topic_id = base64.urlsafe_b64encode(
        one.metadata("t")["Topics"][0]["TopicId"].bytes).decode().rstrip("=")
    cluster[3].spawn()
    until("broker 3 is back", lambda: any(
        len(one.metadata()["Brokers"]) == 3 for _ in range(1000)))
    copy, _ = calls.ask(one.data / "admin.sock", {
        "verb": "verify.copies",
        "copies": [{"topic_id": topic_id, "partition": 0}]})
    assert not any(damage.get("stuck") for damage in copy["damage"])
    assert cluster[3].serves(60)
    cluster.start().wait_in_sync()
    verify(one)
    assert len(cluster.read("t")) == 40


def test_a_single_broker_keeps_open_files_and_names_its_loss(new_cluster):
    cluster = single(new_cluster)
    node = cluster[1]
    fill_segments(cluster, "t", [1])
    good = stored(node, "t")
    shutil.copy(segment_files(node, "t")[0], node.folder / "foreign")
    (node.folder / "foreign").rename(segment_files(node, "t")[2])
    segment_files(node, "t")[1].unlink()
    assert brief(verify(node)[0]) == [("rebuilt", [1], None, None)]
    assert stored(node, "t") == good
    assert len(segment_files(node, "t", "cut")) == 1
    assert metric(node, "tidemark_scan_rebuilt_files_total") == 6

    assert cluster.produce("t", [b"later"]) == 40
    node.kill()
    cluster.start()
    assert len(cluster.read("t")) == 41
    flip(segment_files(node, "t")[1], 1000)
    assert brief(verify(node, status=1)[0]) == [("lost", [1], 15, 19)]


def test_a_deleted_partition_folder_is_filled_again(cluster):
    fill_segments(cluster, "t")
    good = stored(cluster[1], "t")
    cluster[2].stop()  # a start opens no old segment
    cluster.start().wait_in_sync()
    shutil.rmtree(folder(cluster[2], "t"))
    found, _ = verify(cluster[1])
    assert {(f["kind"], *f["brokers"]) for f in found} == {("rebuilt", 2),
                                                           ("repaired", 2)}
    assert stored(cluster[2], "t") == good
    cluster[2].kill()
    cluster.start().wait_in_sync()
    assert verify(cluster[1])[0] == []


def test_the_background_scan_finds_damage_in_a_journal(new_cluster):
    cluster = write_plugin(with_metrics(new_cluster(config=CONFIG,
                                                    **FAST_SCAN))).start()
    journal = f"__lanes.{lanes.TOPIC}"
    cluster.wait_in_sync()
    cluster.produce(lanes.TOPIC, [b"p-%d-" % i for i in range(16)],
                    producer=(7, 0, 0))
    follower = cluster.others(cluster.leader(lanes.TOPIC))[0]
    _, summary = verify(follower, lanes.TOPIC)
    assert summary["partitions"] == 2 * lanes.PARTITIONS
    good = stored(follower, journal)
    flip(segment_files(follower, journal)[0], 65)
    until("the journal is repaired",
          lambda: stored(follower, journal).startswith(good))
    follower.wait_says(f'damage: partition "{journal}-0"')
    until("a round has ended", lambda: metric(
        cluster[1], "tidemark_scan_last_round_timestamp_seconds"))


def test_the_scan_goes_on_where_it_was_after_a_restart(new_cluster):
    cluster = single(new_cluster, **{"storage.scan_rate": 0})
    node = cluster[1]
    fill_segments(cluster, "t", [1])
    node.stop()
    assert not (node.data / "scan-position").exists()
    node.settings |= FAST_SCAN | {"storage.scan_rate": "100KiB"}
    cluster.start()
    until("the scan has read a batch", lambda: metric(
        node, "tidemark_scan_read_bytes_total") > 300_000)
    node.stop()
    position = json.loads((node.data / "scan-position").read_text())
    assert position["offset"] >= 5
    assert position["round_ended_at"] == 0

    position["offset"] = 15
    (node.data / "scan-position").write_text(json.dumps(position))
    flip(segment_files(node, "t")[0], 1000)
    flip(segment_files(node, "t")[1], 1000)
    node.settings |= FAST_SCAN
    cluster.start()
    until("both are found", lambda: len(problems(node)) == 2)
    said = node.log.read_text()
    assert said.index('"t-0" offset 15,') < said.index('"t-0" offset 0,')


def flip_page(path):
    """Of a table that the broker does not use meanwhile."""
    with contextlib.closing(sqlite3.connect(path, timeout=60)) as db:
        until("the WAL is in the file", lambda: db.execute(
            "pragma wal_checkpoint(truncate)").fetchone()[0] == 0)
        page, = db.execute("select rootpage from sqlite_master "
                           "where name = 'offsets_history'").fetchone()
    flip(path, (page - 1) * 4096)


def replace_by_copy(path):
    shutil.copy(path, path.with_suffix(".new")).rename(path)


@pytest.mark.parametrize(("name", "harm"), [
    ("meta.db", flip_page),
    *(pytest.param(*case, marks=pytest.mark.slow) for case in (
        (f"quorum/log/{1:020}.log", lambda path: flip(path, 70)),
        ("meta.db", os.unlink), ("meta.db", replace_by_copy),
        ("quorum/term", os.unlink), ("quorum/term", replace_by_copy),
        ("quorum/term", lambda path: os.truncate(path, 10)),
        (f"quorum/log/{1:020}.log", lambda path: os.truncate(path, 10))))])
def test_damaged_metadata_shows_with_a_remedy_that_works(new_cluster, name,
                                                         harm):
    cluster = new_cluster(**FAST_SCAN).start()
    cluster.create("t")
    cluster.produce("t", [b"kept"])
    victim, other = cluster.others(cluster.controller())
    assert verify(other)[0] == []
    harm(victim.data / name)
    problem, = until("the scan finds it", lambda: problems(victim))
    assert problem["problem"] == "metadata"
    # A read of an entry may find it before the scan, and names the folder.
    assert name.removesuffix(f"/{1:020}.log") in problem["text"]
    other.cli("cluster", "status", "--data", other.data, status=1)
    assert brief(verify(other, status=1)[0]) == [
        ("metadata", [victim.id], None, None)]

    victim.stop()
    for line in problem["remedy"].splitlines():
        if line.startswith("    "):
            subprocess.run(["sh", "-c", line], check=True)
    cluster.start().wait_in_sync()
    assert verify(other)[0] == []
    assert cluster.read("t") == [(0, b"kept")]


@pytest.mark.slow
def test_damaged_metadata_shows_again_after_a_restart(new_cluster):
    cluster = new_cluster(**{"storage.scan_rate": 0}).start()
    cluster.create("t")
    victim, other = cluster.others(cluster.controller())
    victim.stop()
    cluster.start().wait_in_sync()
    flip(victim.data / f"quorum/log/{1:020}.log", 70)
    verify(other, status=1)
    victim.stop()
    cluster.start()
    problem, = until("the report is back", lambda: problems(victim))
    assert problem["problem"] == "metadata"

    victim.stop()
    for line in problem["remedy"].splitlines():
        if line.startswith("    "):
            subprocess.run(["sh", "-c", line], check=True)
    cluster.start().wait_in_sync()
    until("the check passes",
          lambda: not (victim.data / "metadata-damaged").exists())
    assert problems(victim) == []


@pytest.mark.slow
def test_ctrl_c_ends_a_slow_run(shared):
    node = shared[1]
    fill_segments(shared, "slow")
    with subprocess.Popen(
            [node.program, "cluster", "verify", "slow", "--rate", "1KiB",
             "--json", "--data", node.data], stdout=subprocess.PIPE,
            text=True) as run:
        assert json.loads(run.stdout.readline())["step"] == "scanning"
        run.send_signal(signal.SIGINT)
        assert '"status":"incomplete"' in run.stdout.read()
    assert run.returncode == 3
    assert verify(node, "slow")[0] == []


def test_copies_that_compact_at_different_times_are_equal(new_cluster):
    cluster = new_cluster(**{"storage.retention_check": "50ms"})
    cluster[3].settings["storage.retention_check"] = "1d"
    cluster.start()
    create_on(cluster[1], "t", [1, 2, 3], **SMALL, **{
        "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0})
    for i in range(8):
        cluster.produce("t", [bytes(300_000), b"%d" % i],
                        key=[b"again", b"%d" % i])
    until("only two copies are compacted", lambda: all(
        len(stored(node, "t")) < len(stored(cluster[3], "t")) - MIB
        for node in cluster.others(cluster[3])))
    assert verify(cluster[1])[0] == []


@pytest.mark.slow
@pytest.mark.parametrize("flush", ["commit", "async"])
def test_work_and_failovers_give_no_alarm(new_cluster, flush):
    cluster = new_cluster(**FAST_SCAN, **{
        "storage.retention_check": "50ms", "storage.flush": flush}).start()
    cluster.create("short", **SMALL, **{"retention.bytes": 1})
    cluster.create("dense", **SMALL, **{"cleanup.policy": "compact",
                                        "min.cleanable.dirty.ratio": 0})
    with Workload(cluster, ("confluent-kafka",)):
        for turn in range(12):
            for topic in ("short", "dense"):
                cluster.produce(topic, [bytes(200_000)] * 2,
                                key=[b"again", b"%d" % turn])
            if turn % 4 == 3:
                cluster.leader("short").kill()
                cluster.start().wait_in_sync("short", "dense", "load")
            found, _ = verify(cluster[1], status=None)
            assert {f["kind"] for f in found} <= {"not_checked"}, found
    assert "rebuilt" not in cluster.told()
    assert "damage" not in cluster.told()


@pytest.mark.slow
def test_thousands_of_partitions_take_several_requests(new_cluster):
    cluster = single(new_cluster)
    cluster.create("wide", 2500)
    cluster.produce("wide", [b"value"], 2499)
    flip(cluster[1].data / f"log/wide-2499/{0:020}.log", 65)
    found, summary = verify(cluster[1], status=1)
    assert [(f["kind"], f["partition"]) for f in found] == [("lost", 2499)]
    assert summary["copies"] == 2500
