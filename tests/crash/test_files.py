"""More files than descriptors: logs and connections share what there is."""
import os

from ask import append_to_all, offsets, read_all
from calls import create
from records import batch
from waiting import BEFORE_TIMERS, until

DESCRIPTORS = 400
PARTITIONS = 500  # each has a file or more
ALL = range(PARTITIONS)


def files(node):
    """How many the broker has open below data/log/."""
    folder, count = f"/proc/{node.process.pid}/fd", 0
    for name in os.listdir(folder):
        try:
            count += "/data/log/" in os.readlink(f"{folder}/{name}")
        except FileNotFoundError:
            pass  # closed meanwhile
    return count


def append_everywhere(connection, data):
    for first in ALL[::50]:
        append_to_all(connection, "t", data, range(first, first + 50))


def test_logs_leave_descriptors_to_connections_and_close_idle_files(node):
    node.settings["storage.retention_check"] = "300ms"
    node.start(before=("prlimit", f"--nofile={DESCRIPTORS}:{DESCRIPTORS}"))
    with node.connect(timeout=60) as connection:
        create(connection, "t", partitions=PARTITIONS)
        for _ in range(3):
            append_everywhere(connection, batch([b"x" * 9000]))
            assert files(node) < DESCRIPTORS / 2
        others = [node.connect() for _ in range(DESCRIPTORS // 2 - 10)]
        for other in others:
            assert other.call("ApiVersions", 0)
        append_everywhere(connection, batch([b"y"]))
        for other in others:
            other.close()
        assert offsets(connection, "t", partitions=ALL) == [4] * PARTITIONS
        assert len(read_all(connection, "t")) == 4
        # Nobody uses them any more; the quorum's log is not below data/log/.
        until(lambda: files(node) == 0, BEFORE_TIMERS, pause=0.1)
        assert len(read_all(connection, "t")) == 4
    node.stop()
