"""A real producer in a process of its own: a program of writers/.

The program prints "ready". For each input line "N TOPIC PARTITION KEY" it sends
the value "NAME N", and later prints the delivery report: "ok N" or "failed N
WHY". Partition -1 lets the client choose. At the end of its input it waits for
all reports and exits.

It has its client's defaults. With a request timeout it never gives a record up.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import threading

import clients
from node import die_with_parent

HERE = pathlib.Path(__file__).resolve().parents[1] / "writers"
PYTHON = (clients.BUILD / "new/bin/python", HERE / "writer.py")


def java(source):
    return ["-Xmx64m" if word.startswith("-Xmx") else word
            for word in clients.java(str(HERE / source))]


COMMANDS = {
    "kafka-python-3": (*PYTHON, "kafka-python"),
    "confluent-kafka": (*PYTHON, "idempotent"),
    "confluent-plain": (*PYTHON, "confluent"),
    "java": java("Writer.java"),
    "kafkajs": (clients.BUILD / "node/node", HERE / "writer.js"),
    "franz-go": (clients.BUILD / "chaos/writer",),
}


class WriterProcess:
    """Calls on_report(number, error) on a thread of its own; the error of a
    delivered record is None. `login` has settings for confluent-kafka."""

    def __init__(self, cluster, client, name, on_report, timeout_ms=None,
                 bootstrap=None, login=None):
        self.name = name
        self.ready = threading.Event()
        self.log = cluster.folder / f"{name}.log"
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [*COMMANDS[client],
                 bootstrap or ",".join(n.bootstrap for n in cluster.running()),
                 name, *([str(timeout_ms)] if timeout_ms else [])],
                text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=log, env={**os.environ, "IT_BUILD": str(clients.BUILD),
                                 "WRITER_LOGIN": json.dumps(login or {})},
                preexec_fn=die_with_parent)
        self.thread = threading.Thread(target=self.listen, args=(on_report,),
                                       daemon=True)
        self.thread.start()

    def listen(self, on_report):
        self.process.stdout.readline()
        self.ready.set()
        for line in self.process.stdout:
            _, number, *why = line.rstrip().split(" ", 2)
            on_report(int(number), why[0] if why else None)

    def send(self, number, topic, partition, key):
        with contextlib.suppress(BrokenPipeError):  # see alive()
            os.write(self.process.stdin.fileno(),
                     f"{number} {topic} {partition} {key}\n".encode())

    def told(self):
        return self.log.read_text(errors="replace")[-2000:]

    def alive(self):
        return self.process.poll() is None

    def finish(self, seconds=90):
        self.process.stdin.close()
        assert self.process.wait(seconds) == 0, (
            f"producer {self.name} has failed:\n{self.told()}")
        self.thread.join()

    def kill(self):
        self.process.kill()
        self.process.wait()
