"""Each remedy that the status and `doctor` print works on a full volume, and
says how much it frees."""
import json
import os
import re
import subprocess
import time

import pytest

import calls
from node import preloading
from records import batch
from volumes import BYTES, NOT_LEADER, Mounted, fill
from waiting import BEFORE_TIMERS, until

DAY_MS = 86_400_000
PIECE = 1_000_000


def run(node, *args, status=0, **env):
    done = subprocess.run(
        [*node.enter, node.program, *map(str, args), "--server",
         node.bootstrap], cwd=node.folder, capture_output=True, text=True,
        timeout=60, env=os.environ | env)
    assert status in (None, done.returncode), done
    return done


def start(node, volume):
    """Commands must see the broker's mounts."""
    node.enter = volume.start.get("before", ())
    node.start(**volume.start)


def produce(node, topic, value=b"x", **more):
    with node.connect() as connection:
        return calls.produce(connection, topic,
                             batch([value], **more))["ErrorCode"]


def write_six_days(node):
    """One segment with a record of 1 MB for each day; the last is young."""
    run(node, "topic", "create", "t", "other")
    for days in range(5, -1, -1):
        assert produce(node, "t", os.urandom(PIECE), timestamp=int(
            time.time() * 1000) - days * DAY_MS - 3_600_000) == 0


def fill_up(node, volume, but):
    # A plan reads meta.db, which may lag behind and then find no space.
    run(node, "sql", "select count(*) from topics")
    fill(volume, but)
    until(lambda: produce(node, "other") == NOT_LEADER, pause=0.1)


def wait_writable(node):
    until(lambda: produce(node, "other") == 0, BEFORE_TIMERS, pause=0.1)


@pytest.mark.parametrize("but", [2 << 20, 0])
def test_a_trim_names_the_position_that_frees_the_disk(node, volume, but):
    start(node, volume)
    write_six_days(node)
    fill_up(node, volume, but)
    assert "--dry-run shows how much" in run(node, "doctor", status=1).stdout
    advice = "`tidemark topic trim t --partition 0 --before 6`"

    alter = "topic", "alter", "t", "--config", "retention.ms=1d", "--dry-run"
    told = run(node, *alter).stderr
    assert "frees no disk space now" in told and advice in told
    row = json.loads(run(node, *alter, "--json").stdout)
    assert (row["freed_bytes"], row["held_bytes"] // PIECE) == (0, 6)
    trim = "topic", "trim", "t", "--before", "1d"
    assert advice in run(node, *trim, "--dry-run").stdout
    row = json.loads(run(node, *trim, "--dry-run", "--json").stdout)
    assert (row["freed_bytes"], row["held_bytes"] // PIECE,
            row["held_until"]) == (0, 6, 6)
    done = run(node, *trim, "--yes")
    assert "this frees no disk space" in done.stdout and advice in done.stdout
    assert advice in run(node, *trim, "--yes").stderr

    done = run(node, *advice.strip("`").split()[1:], "--yes")
    assert "this frees 5.7 MiB" in done.stdout and "stay" not in done.stdout
    wait_writable(node)


@pytest.mark.parametrize("but", [2 << 20, 0])
@pytest.mark.parametrize("words", [
    "delete t --yes", "alter t --config retention.ms=1m --allow-delete"])
def test_a_remedy_frees_what_it_says(node, volume, words, but):
    start(node, volume)
    write_six_days(node)
    fill_up(node, volume, but)
    for more in ["--dry-run"], []:
        done = run(node, "topic", *words.split(), *more, "--json")
        assert json.loads(done.stdout).get("freed_bytes", 0) // PIECE == 6, (
            done.stderr)
    wait_writable(node)


@pytest.mark.parametrize("volume", ["mounted"], indirect=True)
def test_a_larger_volume_takes_records_again(node, volume):
    start(node, volume)
    write_six_days(node)
    fill_up(node, volume, 0)
    if node.enter:
        subprocess.run([*node.enter, "mount", "-o", f"remount,size={2 * BYTES}",
                        node.data.parent], check=True)
    else:
        (volume.seen / "filler").unlink()
    wait_writable(node)
    until(lambda: run(node, "doctor", status=None).returncode == 0, pause=0.1)


@pytest.mark.parametrize("volume", ["made up"], indirect=True)
def test_later_records_do_not_keep_trimmed_ones_on_the_disk(node, volume):
    start(node, volume)
    write_six_days(node)
    run(node, "topic", "trim", "t", "--before", 5, "--yes")
    assert produce(node, "t") == 0
    left = volume.left()
    assert "this frees 5.7 MiB" in run(node, "topic", "trim", "t", "--before",
                                       6, "--yes").stdout
    until(lambda: volume.left() > left + 5 * PIECE, BEFORE_TIMERS)


@pytest.mark.parametrize("volume", ["made up"], indirect=True)
def test_a_backup_on_the_brokers_volume_leaves_room(node, volume):
    start(node, volume)
    write_six_days(node)
    fill(volume, but=BYTES * 15 // 100 + PIECE)
    shim = {k: str(v) for k, v in preloading(volume.start).items()}
    backup = "backup", volume.seen / "copy"
    assert "is on the broker's volume" in run(node, *backup, status=1,
                                              **shim).stderr
    assert produce(node, "other", os.urandom(PIECE)) == 0
    (volume.seen / "filler").unlink()
    run(node, *backup, **shim)


@pytest.mark.parametrize("remedy", ["files", "topic"])
def test_a_volume_without_inodes_says_so(node, remedy, record_property):
    folder = node.folder / "volume"
    folder.mkdir()
    volume = Mounted(folder, inodes=200)
    try:
        if volume.is_there:
            node.settings["node.data_dir"] = folder / "data"
            lack_inodes(node, volume, remedy)
        else:
            record_property("told", "nobody may mount here: no lack of inodes")
    finally:
        node.kill()
        volume.close()


def lack_inodes(node, volume, remedy):
    start(node, volume)
    run(node, "topic", "create", "t", "other", "--config", "segment.bytes=1MiB")
    for topic in "t", "other":
        assert produce(node, topic, bytes(PIECE)) == 0
    with pytest.raises(OSError, match="No space left"):
        for number in range(200):
            (volume.seen / f"small-{number}").touch()
    assert produce(node, "other", bytes(PIECE)) == NOT_LEADER
    for words in ["doctor"], ["cluster", "status"]:
        told = run(node, *words, status=1).stdout
        assert "has no free inodes" in told and "MiB left" not in told
    assert "no free inodes" in node.told()
    assert not re.search("KiB left|free some space", node.told())
    if remedy == "files":
        for path in volume.seen.glob("small-*"):
            path.unlink()
    else:
        run(node, "topic", "delete", "t", "--yes")
    until(lambda: produce(node, "other", bytes(PIECE)) == 0, pause=0.1)


def test_a_retention_that_is_switched_on_acts_at_once(node, volume):
    start(node, volume)
    write_six_days(node)
    run(node, "topic", "alter", "t", "--config", "cleanup.policy=compact",
        "--config", "retention.ms=1m", "--allow-delete")
    before = volume.left()
    done = run(node, "topic", "alter", "t", "--config", "cleanup.policy=delete",
               "--allow-delete")
    assert "at once" in done.stderr
    until(lambda: volume.left() > before + 5 * PIECE, BEFORE_TIMERS)
