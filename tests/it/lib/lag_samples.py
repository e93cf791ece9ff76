"""Waits for samples of `lag_history`, on brokers that take one each second."""

import collections
import gzip
import json
import struct
import subprocess
import time

from crc32c import crc32c

import clients
from calls import ask
from records import record
from suite import command_words
from waiting import until

QUICK = {"history.every": "1s"}


def now_ms():
    return int(time.time() * 1000)


def query(folder, text):
    """The rows as tuples, and the warnings."""
    done = subprocess.run(
        [clients.PROGRAM, *command_words(["sql", "--json", text]),
         "--data", folder],
        text=True,
        capture_output=True,
        timeout=100,
        check=False,
    )
    assert done.returncode == 0, (text, done.stderr)
    return [
        tuple(json.loads(line).values()) for line in done.stdout.splitlines()
    ], done.stderr


def commit_many(raw, topic, offsets):
    """offsets: {group: the offset of each partition}"""
    for group, of_group in offsets.items():
        answer = raw.call(
            "OffsetCommit",
            7,
            GroupId=group,
            Topics=[
                {
                    "Name": topic,
                    "Partitions": [
                        {"PartitionIndex": index, "CommittedOffset": offset}
                        for index, offset in enumerate(of_group)
                    ],
                }
            ],
        )
        for part in answer["Topics"][0]["Partitions"]:
            assert part["ErrorCode"] == 0, answer


def spread_batch(values, first_ms):
    """A gzip batch whose records are a second apart, as event times may be."""
    body = b"".join(
        record(i, None, value, timestamp_delta=1000 * i)
        for i, value in enumerate(values)
    )
    count = len(values)
    times = (first_ms, first_ms + 1000 * (count - 1))
    tail = struct.pack(">hiqqqhii", 1, count - 1, *times, -1, -1, -1, count)
    tail += gzip.compress(body)
    return struct.pack(">qiiBI", 0, len(tail) + 9, 0, 2, crc32c(tail)) + tail


def sampled(folder):
    """Waits until the newest sample equals `lag`, and gives its time."""
    columns = "group_id, topic, partition, offset, end_offset, lag, lost"
    begun = now_ms()

    def newest():
        [(at,)], _ = query(folder, "select max(at) from lag_history")
        now, _ = query(folder, f"select {columns} from lag order by 1, 2, 3")
        then, _ = query(
            folder, f"select {columns} from lag_history where at = {at or 0}"
        )
        return at and at > begun and now == then and at

    return until(newest, 90, pause=0.4)


def history_problems(folder):
    """{cause: text and remedy} of the kind `history`; "" for other causes."""
    return collections.defaultdict(
        str,
        {
            row["cause"]: f"{row['text']}: {row['remedy']}"
            for row in ask(f"{folder}/admin.sock", {"verb": "live.problems"})
            if row.get("problem") == "history"
        },
    )
