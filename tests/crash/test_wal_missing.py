"""Somebody deletes write-ahead files after a power cut."""
import re
import subprocess

from backups import run as tidemark
from wide import cut_with_records_only_in_wal, wal_files


def refuse_start(node):
    node.spawn()
    assert node.ended() == 1
    return node.told()


def test_a_start_waits_until_the_files_are_back_or_given_up(node):
    wide = cut_with_records_only_in_wal(node)
    files = {path: path.read_bytes() for path in wal_files(node)}
    for path in files:
        path.unlink()
    assert f'missing in "{node.data}/log"' in refuse_start(node)
    assert "put them back" in tidemark("log", "check", node.data,
                                       status=1).stderr
    for path, data in files.items():
        path.write_bytes(data)
    node.start()
    wide.finish(node)

    wide.fill_wal(node)
    node.kill()
    for path in wal_files(node):
        path.unlink()
    remedy = re.findall("`(rm .*)`", refuse_start(node))[-1]
    subprocess.run(remedy, shell=True, check=True)
    node.start()
    wide.finish(node)
