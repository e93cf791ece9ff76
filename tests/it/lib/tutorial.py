"""Runs the Python programs of the tutorial."""
import os
import re
import signal
import subprocess
import threading

import clients
from clients import BUILD, ROOT


class Program:
    """A program of the tutorial, and the lines that it has printed."""

    def __init__(self, bootstrap, name, *args):
        self.lines = []
        self.process = subprocess.Popen(
            [BUILD / "new/bin/python", ROOT / "core/docs/tutorial" / name,
             *args],
            stdout=subprocess.PIPE, text=True,
            env={**os.environ, "BROKER": bootstrap})
        self.thread = threading.Thread(
            target=lambda: self.lines.extend(iter(
                self.process.stdout.readline, "")), daemon=True)
        self.thread.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()

    def ctrl_c(self):
        self.process.send_signal(signal.SIGINT)
        self.finish()

    def finish(self):
        assert self.process.wait(120) == 0
        self.thread.join()

    def names(self):
        """Who was registered, or read."""
        return [re.sub(r"registered |.*@\d+: | born.*", "", line).strip()
                for line in self.lines]

    def partitions(self):
        return {line.split(" ")[0] for line in self.lines}


def register(bootstrap, count):
    with Program(bootstrap, "producer.py", str(count)) as producer:
        producer.finish()
    clients.tally(clients.KAFKA_PYTHON_3, produced=count)
    return producer.names()
