"""Commands that read a data folder before its write-ahead log is replayed."""
import json
import re

from backups import run
from power import Disk, difference
from records import on_disk
from wide import Wide, cut_with_records_only_in_wal, wal_ends, wal_files

REPLAYS = "the next start of the broker replays"


def rows(*args, status=0):
    return [json.loads(line) for line in run(
        *args, "--json", status=status).stdout.splitlines()]


def test_log_check_names_the_offsets_that_a_start_replays(node):
    """Half of the segments also end with a torn write."""
    wide = cut_with_records_only_in_wal(node)
    ends = {log: end for log, end in wal_ends(node).items() if end > len(
        on_disk(node.data / "log", *log.split("-")))}
    for log in sorted(ends)[::2]:
        with open(node.data / "log" / log / f"{0:020}.log", "ab") as file:
            file.write(b"\xff" * 70)
    before = Disk(node.disk).left("all")
    *found, summary = rows("log", "check", node.data)
    assert summary["problems"] == 0
    found = [row for row in found if row["file"] != "producer-state"]
    assert all(REPLAYS in row["text"] for row in found), found
    assert {row["partition"]: int(re.search(r"to (\d+)", row["text"])[1]) + 1
            for row in found} == ends
    assert REPLAYS in run("log", "dump", node.data / "log" / min(ends)).stdout
    assert difference(before, Disk(node.disk).left("all")) is None
    wide.check(node.start())


def test_log_check_is_silent_if_the_segments_have_all(node):
    with node.start().connect() as connection:
        wide = Wide.create(connection)
    wide.fill_wal(node)
    assert REPLAYS not in run("log", "check", node.data).stdout
    node.kill()
    assert REPLAYS not in run("log", "check", node.data).stdout


def test_recover_counts_the_records_and_a_dry_run_changes_nothing(node):
    wide = cut_with_records_only_in_wal(node)
    before = Disk(node.data / "log").left("all")
    recover = ("cluster", "recover", "--data", node.data)
    planned = rows(*recover, "--dry-run")
    assert difference(before, Disk(node.data / "log").left("all")) is None
    done = rows(*recover, "--yes")
    for found in (planned, done):
        assert [row["end_offset"] for row in found
                if row["kind"] == "partition"] == wide.acked
    assert not wal_files(node)
    wide.finish(node.start())
