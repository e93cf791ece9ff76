"""Finds out which of a broker's writes were synced, and when."""
import collections
import re
import struct

from waiting import until

Event = collections.namedtuple("Event", "began ended name bytes result where")

VOLUME = "/data/log/(volume)"


class Watched:
    """A node whose calls are written down, and one connection to it."""

    def __init__(self, node):
        self.node = node
        self.path = node.folder / "calls"
        node.start(FAULT_LOG=self.path)
        self.connection = node.connect()
        self.port = self.connection.socket.getsockname()[1]

    def events(self):
        """All, up to the send of what has arrived last: its line is written
        after it, so it may be late."""
        found = []

        def has_all_sends():
            found.clear()
            for line in self.path.read_text().splitlines():
                began, ended, _, name, _, size, result, where = line.split(
                    " ", 7)
                found.append(Event(int(began), int(ended), name, int(size),
                                   int(result), where))
            sent = sum(e.result for e in self.sends(found))
            return sent >= self.connection.received

        until(has_all_sends, pause=0.01)
        return found

    def sends(self, events):
        return [e for e in events if e.where == f"socket:{self.port}"
                and e.result > 0]


def synced(events, part, when):
    """The bytes of files with `part` in their path that were on disk by
    `when`: written before the begin of a sync that had ended by then."""
    by_file = collections.defaultdict(list)
    for e in events:
        if part in e.where:
            by_file[e.where].append(e)
    total = 0
    for changes in by_file.values():
        begun = max((e.began for e in changes if e.name in (
            "fsync", "fdatasync") and e.result == 0 and e.ended <= when),
            default=0)
        total += sum(e.result for e in changes if e.name == "write"
                     and e.ended <= begun)
    return total


def stored_point(folder):
    """The offset in its last flushed point that is synced."""
    data = (folder / "flushed-point").read_bytes()
    return max((struct.unpack_from(">q", data, at + 16)[0] for at in (0, 512)
               if data[at:at + 4] == b"TMFP"), default=0)


def cuts_in(journal, begin, count):
    """The journal as it was from `begin` on: at even steps, and just before
    each of the first syncs of the volume ended."""
    data = journal.read_bytes()
    ends = {begin + (len(data) - begin) * n // count for n in range(count + 1)}
    barriers = re.compile(rb"syncing\t(\d+)\t0\n").findall(data, begin)
    assert barriers
    for number in barriers[:count]:
        done = b"synced\t%s\n" % number
        ends.add(data.index(done, begin))
    return [data[:end] for end in sorted(ends)]
