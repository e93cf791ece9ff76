"""`log dump` and `log check` read the journals of partitioners."""
import json
import pathlib
import shutil
import struct
import subprocess

import crc32c
import pytest

import clients
import records
from calls import append, produce, producer_id
from meta_db import select
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

CONFIG = """
topics = { t = { partitions = 3, partitioner = inline [[
  return function(key) return #key end
]] } }
"""
FILE = f"__lanes.t-0/{0:020}.log"
STOPPED = ("; until this journal is restored nobody can write to t-0: clients "
           "get NOT_LEADER_OR_FOLLOWER, and retry\n")


def tidemark(*args):
    return subprocess.run([clients.PROGRAM, *map(str, args)], text=True,
                          capture_output=True, timeout=60)


@pytest.fixture
def broker(tmp_path, start_broker):
    (tmp_path / "config.lua").write_text(CONFIG)
    return start_broker(CONFIG=str(tmp_path / "config.lua"))


@pytest.fixture
def producer(broker):
    """Its id. Two batches to partition 0 have gone to partitions 1 and 2."""
    with Connection(broker.bootstrap) as raw:
        producer = producer_id(raw)
        append(raw, "t",
               records.batch([b"a", b"b"], key=b"x", producer=(producer, 0, 0)),
               records.batch([b"c"], key=b"xx", producer=(producer, 0, 2)))
    return producer


def break_entry(path, offset):
    """Gives one entry a version that nobody knows, in a sound batch."""
    data = bytearray(path.read_bytes())
    at = 0
    for batch in records.batches(bytes(data)):
        for found, _, value in batch.records():
            if found == offset:
                start = data.index(value, at)
                data[start + 1] = 99
                struct.pack_into(">I", data, at + 17, crc32c.crc32c(
                    bytes(data[at + 21:at + batch.size])))
                path.write_bytes(data)
                return at
        at += batch.size
    raise AssertionError(f"no entry at {offset}")


def test_each_entry_is_shown_as_a_line(broker, producer):
    folder = pathlib.Path(broker.dir()) / "log/__lanes.t-0"
    (at,), = select(broker, "select log_index from plugin_attachments")
    lines = [
        f"receipt: producer {producer} epoch 0 sequence {sequence}, {count}, "
        f"plugin attached at log index {at}; partition {home} gets {which} as "
        "epoch 0 sequence 0" for sequence, count, home, which in
        ((0, "2 records", 1, "0-1"), (2, "1 record", 2, "0"))]
    shown = tidemark("log", "dump", folder).stdout.splitlines()
    assert [line.split("Z  ", 1)[1] for line in shown
            if "receipt" in line] == lines
    told = map(json.loads, tidemark(
        "log", "dump", folder, "--json").stdout.splitlines())
    assert [(r["offset"], r["entry"]) for r in told
            if r["kind"] == "record"] == list(enumerate(lines))
    done = tidemark("log", "check", broker.dir())
    assert done.returncode == 0
    assert done.stdout.count("\n") == 1
    assert done.stdout.endswith(": all is well\n")


def test_an_entry_that_cannot_be_read_is_a_problem(broker, producer, tmp_path):
    shutil.copytree(pathlib.Path(broker.dir()) / "log/__lanes.t-0",
                    tmp_path / "__lanes.t-0")
    at = break_entry(tmp_path / FILE, 1)
    done = tidemark("log", "check", tmp_path / "__lanes.t-0")
    assert done.returncode == 1
    problem, summary = done.stdout.splitlines(keepends=True)
    assert problem == (
        f"problem: {FILE} at {at}, offset 1: the entry cannot be read: this "
        "version does not know entries of kind 1 in version 99: a newer one "
        "wrote it" + STOPPED)
    assert summary.endswith(": 1 problem\n")
    shown = tidemark("log", "dump", tmp_path / "__lanes.t-0")
    assert shown.returncode == 1
    assert problem in shown.stdout
    assert shown.stdout.count("receipt: ") == 1
    # Of what was deleted nothing follows.
    (tmp_path / "__lanes.t-0/log-start").write_text(
        "version: 0\nstart_offset: 2\n")
    told = tidemark("log", "check", tmp_path / "__lanes.t-0").stdout
    assert "wrote it; nobody needs this part of the journal any more\n" in told


def test_a_journal_with_a_problem_stops_its_partition(broker, producer):
    """What `log check` says of it is so, until the old file is back."""
    path = pathlib.Path(broker.dir()) / "log" / FILE
    broker.kill()
    sound = path.read_bytes()
    broken = bytearray(sound)
    broken[records.HEAD_SIZE + 10] ^= 1
    path.write_bytes(broken)
    told = tidemark("log", "check", broker.dir()).stdout
    assert (f"problem: {FILE} at 0, offset 0: checksum does not match"
            + STOPPED) in told
    more = records.batch([b"d"], key=b"x", producer=(producer, 0, 3))
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        assert produce(raw, "t", more)["ErrorCode"] == 6
        append(raw, "t", records.batch([b"e"], key=b"x"), partition=1)
    broker.kill()
    path.write_bytes(sound)
    broker.restart()
    with Connection(broker.bootstrap) as raw:
        until(lambda: produce(raw, "t", more)["ErrorCode"] == 0, pause=0)
