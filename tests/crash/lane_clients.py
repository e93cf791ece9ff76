"""Real producers for the topic of lanes.py."""
import itertools
import subprocess
import threading

import clients
from clients import Record
from lanes import TOPIC, home, numbers


class Producing(threading.Thread):
    """A client that numbers its records and sends them to one partition, some
    every few milliseconds, until finish()."""

    def __init__(self, client, bootstrap, lane, topic=TOPIC):
        super().__init__(daemon=True)
        self.name = client.name.replace("-", "")
        self.lane, self.count = lane, 0
        self.placed_from = 0  # the first record whose home is certain
        self.process = client.start(
            "produce", bootstrap, topic, "idempotent=1", "linger_ms=5",
            stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        self.over = threading.Event()
        self.start()

    def run(self):
        while not self.over.wait(0.005):
            for _ in range(10):
                value = b"%s-%d-" % (self.name.encode(), self.count)
                self.process.stdin.write(clients.pack_record(
                    Record(None, value, []), self.lane) + "\n")
                self.count += 1
            self.process.stdin.flush()

    def finish(self):
        """All its records are acknowledged."""
        self.over.set()
        self.join(60)
        out, err = self.process.communicate(timeout=90)
        assert self.process.returncode == 0, err[-3000:]
        assert len(out.splitlines()) == self.count

    def check(self, homes, since_deleted=False, timeouts=0):
        """Each record is stored once, in order and in its home. Up to
        `timeouts` of them may have stayed in the client's partition."""
        found = [numbers(values, self.name) for values in homes]
        first = min(itertools.chain(*found)) if since_deleted else 0
        assert sorted(itertools.chain(*found)) == list(
            range(first, self.count))
        for partition, mine in enumerate(found):
            assert mine == sorted(mine), partition
            misplaced = [n for n in mine if n >= self.placed_from
                         and home(n, self.lane) != partition]
            allowed = timeouts if partition == self.lane else 0
            assert len(misplaced) <= allowed, (self.name, partition, misplaced)
