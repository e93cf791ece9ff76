"""The consume-transform-produce pipelines of `make chaos`.

A worker (writers/pipeline.py, writers/Pipeline.java) copies records of the
source to its target, and commits their offsets in the same transaction. It
appends the transaction's mark to each value, and aborts some transactions by
itself. It prints "committed MARK KEY...", "aborted MARK" and "error NAME", and
exits after a fatal error. The watchdog of a worker that hangs writes a
traceback to its log, and ends it."""
import collections
import re
import signal
import subprocess
import threading

import clients
from chaos_topics import BOOKED, LATEST, ROUTED, SOURCE
from node import die_with_parent
from writer_process import HERE, java

COMMANDS = {
    "confluent": (clients.BUILD / "new/bin/python", HERE / "pipeline.py"),
    "java": java("Pipeline.java")}
WATCHDOG = re.compile(rb"^Timeout \(.*? in (poll|rewind|send_offsets)$",
                      re.M | re.S)
OFFSETS_REQUEST = re.compile(
    rb"^%7\|([\d.]+)\|SEND\|.* Sent (?:AddOffsetsToTxn|TxnOffsetCommit)Request",
    re.M)


class FaultTarget:
    """A client's `process`, which the faults kill and pause."""
    is_harmed = False

    def kill(self, takes_new_id=False):
        self.is_harmed = True
        self.process.kill()
        self.process.wait()

    def pause(self):
        self.is_harmed = True
        self.process.send_signal(signal.SIGSTOP)

    def recover(self):
        self.process.send_signal(signal.SIGCONT)
        self.is_harmed = False


class PipelineWorker(FaultTarget):
    """One place in a pipeline's group; its process is replaced when it ends."""

    def __init__(self, pipeline, client):
        self.pipeline, self.client = pipeline, client
        self.name = f"{pipeline.target.name}-{client}"
        self.runs = self.ids = 0
        self.log = pipeline.cluster.folder / f"{self.name}.log"
        self.start()

    def start(self):
        pipeline, cluster = self.pipeline, self.pipeline.cluster
        self.runs += 1
        with open(self.log, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                [*COMMANDS[self.client], cluster.bootstrap, pipeline.group,
                 f"{self.name}-{self.ids}", f"{self.name}.{self.runs}",
                 SOURCE.name, *(topic.name for topic in pipeline.topics)],
                text=True, stdout=subprocess.PIPE, stderr=log,
                preexec_fn=die_with_parent)
        threading.Thread(target=pipeline.listen, args=(self.process,),
                         daemon=True).start()

    def revive(self):
        """Replaces a process that has ended. If its watchdog ended it, returns
        the function in which it hung."""
        if self.is_harmed or self.process.poll() is None:
            return None
        with open(self.log, "rb") as log:
            log.seek(self.log_start)
            found = WATCHDOG.search(log.read())
        self.start()
        return found and found[1].decode()

    def last_sent_offsets(self):
        """The wall time of librdkafka's last request for offsets."""
        return float(OFFSETS_REQUEST.findall(self.log.read_bytes())[-1])

    def kill(self, takes_new_id=False):
        """With a new id, only the time-out ends its open transaction."""
        self.ids += takes_new_id
        super().kill()


class Pipeline:
    """A group of two workers: one with the old protocol, one with KIP-890."""

    def __init__(self, cluster, *topics):
        self.cluster, self.topics, self.target = cluster, topics, topics[0]
        self.group = f"to-{self.target.name}"
        self.outcomes = {}  # by mark: the keys of a commit, or None
        self.counts = collections.Counter()
        self.workers = [PipelineWorker(self, client) for client in COMMANDS]

    def listen(self, process):
        with process.stdout:
            for line in process.stdout:
                if line.endswith("\n"):  # a kill can cut the last line
                    self.hear(*line.split())

    def hear(self, kind, name, *keys):
        self.counts[name if kind == "error" else kind] += 1
        if kind != "error":
            self.outcomes[name] = (
                list(map(int, keys)) if kind == "committed" else None)


def start_pipelines(cluster):
    return [Pipeline(cluster, BOOKED, LATEST), Pipeline(cluster, ROUTED)]
