"""A start on a volume that is full to the last byte, with more records in the
write-ahead log than `.reserve` has room for."""
import shutil

from node import Node
from power import write_tree
from volumes import RESERVE, fill
from wide import Wide, wal_files


def cut_and_fill(node, volume):
    with Node() as first:
        with first.start().connect() as connection:
            wide = Wide.create(connection, size=8000)
        lacking = 0
        while lacking < 2 * RESERVE:  # a checkpoint may come in between
            first.kill()
            wide.fill_wal(first.start(journal=True))
            wide.run(first, 14)
            tree = first.power_cut().left("nothing")
            lacking = sum(wide.acked) * wide.size - sum(
                len(tree["data"]["log"][log][f"{0:020}.log"])
                for log in wide.logs())
    tree["data"][".reserve"] = bytes(RESERVE // 2)
    write_tree(volume.seen / "data", tree["data"])
    fill(volume)
    return wide


def test_a_start_replays_more_than_the_reserve(node, volume):
    wide = cut_and_fill(node, volume)
    wide.check(node.start(**volume.start))
    assert not list(volume.seen.glob("data/log/*.wal*"))


def test_kills_while_the_replay_frees_the_file(node, volume):
    wide = cut_and_fill(node, volume)
    for calls, at in (("truncate", 1), ("write", 1), ("sync", 1), ("sync", 2),
                      ("write", 2)):
        node.spawn(**volume.start, FAULT_PATHS=".wal", FAULT_HOW="kill",
                   FAULT_CALLS=calls, FAULT_AT=at)
        assert node.ended() == -9, node.told()
    wide.check(node.start(**volume.start))
    assert "damage" not in node.log.read_text()


def test_the_records_of_a_missing_folder_are_not_freed(node, volume):
    wide = cut_and_fill(node, volume)
    folder = volume.seen / "data/log/wide-0"
    shutil.move(folder, node.folder / "away")
    fill(volume)
    node.spawn(**volume.start)
    assert node.ended() == 1 and "No space left" in node.told()
    (volume.seen / "filler").unlink()
    shutil.move(node.folder / "away", folder)
    wide.check(node.start(**volume.start))
    assert not wal_files(node)
