"""Runs `tidemark backup` and `restore`, and reads what a broker serves."""
import contextlib
import json
import os
import subprocess

import pytest

import calls
import records
from node import PROGRAM, Node, preloading
from suite import command_words


def spawn(*args, **env):
    return subprocess.Popen(
        [PROGRAM, *command_words(args)], text=True, stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        env={**os.environ, **{k: str(v) for k, v in preloading(env).items()}})


def run(*args, status=0, **env):
    """`tidemark ARGS`; FAULT_... and POWER_... are for the shims."""
    with spawn(*args, **env) as process:
        told = process.communicate(timeout=240)
    assert status in (None, process.returncode), told
    return subprocess.CompletedProcess(args, process.returncode, *told)


def backup(node, folder, *more):
    """The summary of a run that succeeds, with its "notes"."""
    rows = [json.loads(line) for line in run(
        "backup", folder, "--data", node.data, "--json",
        *more).stdout.splitlines()]
    return rows[-1] | {"notes": [r for r in rows if r["kind"] == "note"]}


def refused(node, folder, *more):
    """The error of a run that fails."""
    return run("backup", folder, "--data", node.data, *more, status=1).stderr


@contextlib.contextmanager
def restored(folder, *options, **settings):
    """A running broker with the contents of a backup."""
    with Node(**settings) as node:
        node.log.touch()
        run("restore", folder, "--data", node.data, *options)
        yield node.start()


def write(node, topic, *values, partition=0, **batch):
    """Writes each value as a batch."""
    with node.connect() as connection:
        calls.append(connection, topic, *(
            records.batch([value], **batch) for value in values),
            partition=partition)


def read(node, topic, partition=0):
    """(offset, value) of all records that a single broker serves."""
    found = []
    with node.connect() as connection:
        offset = connection.call("ListOffsets", 4, ReplicaId=-1, Topics=[{
            "Name": topic, "Partitions": [{
                "PartitionIndex": partition, "Timestamp": -2}]}]
            )["Topics"][0]["Partitions"][0]["Offset"]
        while True:
            part = calls.fetch(connection, topic, offset, partition=partition)
            assert part["ErrorCode"] == 0, part
            for batch in records.batches(part["Records"] or b""):
                found += [(o, v) for o, _, v in batch.records() if o >= offset]
                offset = batch.base + batch.last_delta + 1
            if offset >= part["HighWatermark"]:
                return found


def contents(node):
    """{(topic, partition): records} of a single broker."""
    with node.connect() as connection:
        topics = connection.call("Metadata", 12, Topics=None)["Topics"]
    return {(t["Name"], i): read(node, t["Name"], i)
            for t in topics for i in range(len(t["Partitions"]))}


def files(folder):
    """{path: bytes} of the finished backup in a folder."""
    return {p: p.read_bytes() for p in (
        folder / "manifest", folder / "meta.db", *folder.glob("log/*/*"))}


@pytest.fixture
def node():
    with Node(**{"storage.retention_check": "50ms"}) as one:
        yield one.start()
