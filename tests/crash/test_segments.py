"""A segment that is missing, short or changed is never served or skipped.

The broker and `log check` name the lost offsets, and the rest stays readable.
"""

import json
import os
import pathlib
import subprocess

import pytest

from calls import append, create, fetch
from node import PROGRAM, Node
from records import batch, batches

BATCHES = 14
PER_SEGMENT = 4
BYTES = 250_000
STORAGE_ERROR = 56
LOSSES = {
    "middle": range(4, 8),
    "newest": range(12, 14),
    "short": range(6, 8),
    "flipped": range(5, 6),
}


def value(offset: int) -> bytes:
    return b"%02d" % offset * (BYTES // 2)


def fill(node: Node, topic: str) -> None:
    with node.connect() as connection:
        create(connection, topic, **{"segment.bytes": "1048576"})
        for offset in range(BATCHES):
            append(connection, topic, batch([value(offset)]))


def segment(node: Node, topic: str, offset: int) -> pathlib.Path:
    base = offset - offset % PER_SEGMENT
    return pathlib.Path(node.data, "log", f"{topic}-0", f"{base:020}.log")


def injure(node: Node, topic: str) -> None:
    path = segment(node, topic, LOSSES[topic].start)
    if topic == "short":
        os.truncate(path, path.stat().st_size // 2)
    elif topic == "flipped":
        with path.open("r+b") as file:
            file.seek(BYTES * 3 // 2)
            file.write(b"x")
    else:
        path.unlink()


def unreadable(node: Node, topic: str) -> list[int]:
    """Fetches at each offset, and returns the offsets that fail."""
    failed = []
    with node.connect() as connection:
        for offset in range(BATCHES):
            part = fetch(connection, topic, offset)
            if part["ErrorCode"]:
                assert part["ErrorCode"] == STORAGE_ERROR
                failed.append(offset)
                continue
            got = list(batches(part["Records"]))
            assert got
            assert all(one.intact for one in got)
            assert [one.base - offset for one in got] == list(range(len(got)))
    return failed


def losses(node: Node) -> dict[str, range]:
    """Returns the offsets that `log check` calls lost, by topic."""
    done = subprocess.run(
        [PROGRAM, "log", "check", "--json", node.data],
        capture_output=True,
        check=False,
        text=True,
    )
    found = {
        line["partition"].removesuffix("-0"): range(
            line["offset"], line["last_offset"] + 1
        )
        for line in map(json.loads, done.stdout.splitlines())
        if "last_offset" in line
    }
    assert done.returncode == bool(found), done.stdout
    return found


def test_lost_offsets_are_named_until_the_files_are_back(node: Node) -> None:
    node.start()
    for topic in LOSSES:
        fill(node, topic)
    node.stop()
    paths = [segment(node, topic, lost.start) for topic, lost in LOSSES.items()]
    saved = {path: path.read_bytes() for path in paths}
    for topic in LOSSES:
        injure(node, topic)
    for _ in range(2):
        assert losses(node) == LOSSES
        node.start()
        for topic, lost in LOSSES.items():
            assert unreadable(node, topic) == list(lost)
        node.kill()
    for path, data in saved.items():
        path.write_bytes(data)
    node.start()
    for topic in LOSSES:
        assert unreadable(node, topic) == []
    node.stop()
    assert losses(node) == {}


@pytest.mark.parametrize("topic", ["short", "flipped"])
def test_a_segment_changes_under_a_running_broker(
    node: Node, topic: str
) -> None:
    node.start()
    fill(node, topic)
    assert unreadable(node, topic) == []
    injure(node, topic)
    assert unreadable(node, topic) == list(LOSSES[topic])
    assert losses(node) == {topic: LOSSES[topic]}


def test_records_after_a_deleted_active_segment_are_kept(node: Node) -> None:
    node.start()
    fill(node, "newest")
    injure(node, "newest")
    with node.connect() as connection:
        append(connection, "newest", batch([b"later"]))
    node.kill()
    node.start()
    assert unreadable(node, "newest") == list(LOSSES["newest"])
    with node.connect() as connection:
        part = fetch(connection, "newest", BATCHES)
    assert [one.base for one in batches(part["Records"])] == [BATCHES]


def test_flipped_small_files_lose_nothing(node: Node) -> None:
    node.start()
    fill(node, "t")
    node.stop()
    folder = segment(node, "t", 0).parent
    flips = {"partition.metadata": -9, "leader-epoch-checkpoint": -4}
    for name, at in flips.items():
        data = bytearray((folder / name).read_bytes())
        data[at] ^= 1
        (folder / name).write_bytes(data)
    (folder / "log-start").write_text("version: 0\nstart_offset: 9\n")
    node.start()
    assert unreadable(node, "t") == []
    node.stop()
    assert losses(node) == {}
    assert [path.name for path in folder.parent.iterdir()] == ["t-0"]


def test_verify_restores_a_deleted_active_segment(node: Node) -> None:
    node.start()
    fill(node, "newest")
    injure(node, "newest")
    folder = segment(node, "newest", 0).parent
    (mark,) = folder.glob("*.start.tmp")
    mark.unlink()
    with node.connect() as connection:
        append(connection, "newest", batch([b"later"]))
    subprocess.run(
        [PROGRAM, "cluster", "verify", "--data", node.data], check=True
    )
    assert unreadable(node, "newest") == []
    assert mark.exists()
    node.stop()
    assert losses(node) == {}
