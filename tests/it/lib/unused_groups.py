"""Creates thousands of groups without members, and a group with one."""
import struct

from calls import ask
from group_calls import enter, reads, sync


def add_unused(folder, count, topics, partitions=1, prefix="unused-"):
    """Each gets the offset 0 in the first partitions of the topics."""
    offsets = [{"topic": topic, "offsets": [
        [index, None, 0] for index in range(partitions)]} for topic in topics]
    step = 5000 // (len(topics) * partitions)
    for first in range(0, count, step):
        answer = ask(f"{folder}/admin.sock", {
            "verb": "group.reset", "groups": [
                {"group": f"{prefix}{number:05}", "topics": offsets}
                for number in range(first, min(first + step, count))]},
            {"verb": "sync"})
        assert answer == [{"done": True}] * 2, answer


def add_member(connection, group, *topics):
    """It gets partition 0 of each topic, and outlasts any test."""
    joined = enter(connection, group, SessionTimeoutMs=600000, **reads(*topics))
    assignment = struct.pack(">hi", 0, len(topics)) + b"".join(
        struct.pack(">h", len(topic)) + topic.encode() +
        struct.pack(">ii", 1, 0) for topic in topics) + struct.pack(">i", -1)
    answer = sync(connection, group, joined, [(joined["MemberId"], assignment)])
    assert answer["ErrorCode"] == 0, answer
    return joined
