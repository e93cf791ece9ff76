"""Three brokers with one face: begin() makes an empty topic, end() takes its
data away again. All are pinned to the first core, clients to the last.

The data goes at once, and memory is touched before each run: this kind of
machine hands free memory back to its host, and a page that is touched anew
costs the run CPU time."""
import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import apache_kafka
import ask
from options import FIFO, OUT, TMP

TIDEMARK = os.environ["TIDEMARK"]
CPUS = os.sched_getaffinity(0)
BROKER_CPU, CLIENT_CPU = str(min(CPUS)), str(max(CPUS))
START_S = 60


def free_port():
    """Below the ephemeral range, so that no client's own port takes it."""
    while True:
        port = random.randrange(10_000, 30_000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return port


def cpu_s(pid):
    """CPU seconds of a process, of threads that have ended as well."""
    return time.clock_gettime(~pid << 3 | 2)


def idle_memory(pids):
    """Private memory is the anonymous part. The kernel's Private_Clean would
    count a library's code or not, depending on which other programs run."""
    text = "".join(pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
                   for pid in pids)
    return {figure: sum(map(int, re.findall(rf"\n{line}: +(\d+)", text))) / 1024
            for figure, line in (("idle_private_mb", "Anonymous"),
                                 ("idle_rss_mb", "Rss"))}


def reset_peak_memory(pids: list[int]) -> None:
    for pid in pids:
        pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_memory_mb(pids: list[int]) -> float:
    """The most resident memory since the start, or since the last reset."""
    text = "".join(pathlib.Path(f"/proc/{pid}/status").read_text()
                   for pid in pids)
    return sum(map(int, re.findall(r"VmHWM:\s+(\d+)", text))) / 1024


def wakeups(pid):
    """How often its threads were given a core."""
    return sum(int(path.read_text().split()[2]) for path in
               pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))


@contextlib.contextmanager
def real_time(pid):
    """All threads of a broker before those of the machine's other work, for
    the seconds of a run."""
    if not FIFO:
        yield
        return
    subprocess.run(["chrt", "-a", "-f", "-p", "10", str(pid)], check=True)
    try:
        yield
    finally:
        subprocess.run(["chrt", "-a", "-o", "-p", "0", str(pid)])


def touch_memory(size):
    """Writes and removes a file of so many bytes: the pages that the next run
    takes were used just now, and are not fetched from the machine's host."""
    chunk = bytes(1 << 20)
    with tempfile.TemporaryFile(dir=TMP, buffering=0) as file:
        for _ in range(int(size) >> 20):
            file.write(chunk)


class Process:
    """A broker that is started anew for each run."""

    def __init__(self):
        self.process, self.dir, self.topic = None, None, "t"
        self.log = TMP / f"{self.name}.log"

    def spawn(self, before=()):
        self.started = time.monotonic()
        os.sched_setaffinity(0, {int(BROKER_CPU)})
        try:
            with open(self.log, "wb") as log:
                self.process = subprocess.Popen([*before, *self.command()],
                                                stdout=log, stderr=log)
        finally:
            os.sched_setaffinity(0, CPUS)
        self.pid = self.process.pid

    def start(self):
        """Starts it on an empty folder."""
        self.port = free_port()
        self.dir = tempfile.mkdtemp(dir=TMP, prefix="data.")
        self.spawn()
        ask.wait_for(f"{self.name} answers; see {self.log}",
                     lambda: self.process.poll() is not None
                     or ask.ask(self.port, ask.API_VERSIONS, 0))
        if self.process.poll() is not None:
            raise RuntimeError(f"{self.name} did not start: "
                               + self.log.read_text()[:600])

    def begin(self, topic_configs=None, partitions=1):
        self.end()
        self.partitions = partitions
        self.start()
        self.make_topic()

    def make_topic(self):
        pass

    def kill(self, how=signal.SIGKILL):
        if self.process:
            self.process.send_signal(how)
            try:
                self.process.wait(30)
            finally:
                self.process.kill()
                self.process.wait()
                self.process = None

    def end(self):
        self.kill()
        if self.dir:
            shutil.rmtree(self.dir)
            self.dir = None

    @property
    def pids(self):
        return [self.pid]

    @property
    def boot(self):
        return f"127.0.0.1:{self.port}"


class Floor(Process):
    """What any broker must do: check a CRC, append, sendfile."""
    name = "floor"

    def __init__(self, sync=False, checks=False):
        super().__init__()
        self.mode = "check" if checks else "sync" if sync else "async"

    def command(self):
        return [OUT / "floor", str(self.port), self.dir, self.mode,
                str(self.partitions)]


class Tidemark(Process):
    name = "tidemark"

    def __init__(self, sync=False):
        super().__init__()
        self.flush = "commit" if sync else "async"

    def command(self):
        return [TIDEMARK, "serve", "--set", f"node.data_dir={self.dir}",
                "--set", f"listeners.1.bind=127.0.0.1:{self.port}",
                "--set", f"storage.flush={self.flush}"]

    def make_topic(self):
        ask.create_topic(self.port, self.topic, {}, self.partitions)
        ask.wait_for_leader(self.port, self.topic, self.partitions)


class Kafka(Process):
    """Started once, warmed, and kept; each run has a topic of its own."""
    name = "kafka"

    def __init__(self):
        super().__init__()
        self.topic, self.count = None, 0

    def command(self):
        return apache_kafka.prepare(self.dir, 1, self.port, {1: free_port()})

    def variants(self):
        """The set-ups of this process that take turns in a case."""
        return [self]

    def begin(self, topic_configs=None, partitions=1):
        self.end()
        self.count += 1
        self.topic = f"{self.name[0]}{self.count}"
        ask.create_topic(self.port, self.topic, topic_configs or {}, partitions)
        ask.wait_for_leader(self.port, self.topic, partitions)

    def end(self):
        """Waits for the files to go, so that the next run does not pay."""
        topic, self.topic = self.topic, None
        if topic and self.process.poll() is None:
            ask.delete_topic(self.port, topic)
            ask.wait_for(f"Kafka deletes {topic}", lambda: not any(
                pathlib.Path(self.dir).glob(f"*/{topic}-*")))

    def close(self):
        super().end()
