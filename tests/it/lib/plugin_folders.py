"""Folders with plugins and a config.lua, their brokers and their commands."""
import json
import os
import re
import signal
import subprocess

import calls
import clients
import records
from calls import append, fetch, offsets
from commands import run
from records import batch
from suite import AMPLE_PLUGIN_TIME
from waiting import until
from wire import Connection

RETRIABLE = 3, 5, 6


class Folder:
    """A config.lua and its plugins, and the broker that reads them."""

    def __init__(self, path, start_broker):
        self.path = path
        self.start_broker = start_broker
        self.broker = None
        (path / "plugins").mkdir()

    def config(self, text):
        (self.path / "config.lua").write_text(text)

    def plugin(self, name, text):
        (self.path / "plugins" / f"{name}.lua").write_text(text)

    def start(self, **settings):
        self.broker = self.start_broker(
            CONFIG=str(self.path / "config.lua"), **settings)

    def hang_up(self, last):
        """Sends SIGHUP; what is told up to a line that matches last."""
        before = len(self.broker.log())
        os.kill(int(self.broker.pid()), signal.SIGHUP)
        told = until(lambda: re.search(last, self.broker.log()[before:]),
                     show=self.broker.log).string
        return told

    def home(self, topic, partitions=3):
        """Where a record goes that is sent to partition 0."""
        with Connection(self.broker.bootstrap) as raw:
            before = [self.count(raw, topic, p) for p in range(partitions)]
            append(raw, topic, records.batch([b"v"], key=b"k"))
            after = [self.count(raw, topic, p) for p in range(partitions)]
        more = [b - a for a, b in zip(before, after, strict=True)]
        assert sorted(more) == [0] * (partitions - 1) + [1]
        return more.index(1)

    @staticmethod
    def count(raw, topic, partition):
        return len(offsets(fetch(raw, topic, partition=partition)))


def goes_to(partition):
    return f"return function(key, all) return {partition} end\n"


class Served(Folder):
    """A folder whose commands ask its broker."""

    def cli(self, *args, status=0):
        done = run(self.path, *args, "--data", self.broker.dir())
        assert done.returncode == status, done
        return done

    def rows(self, *args):
        return [json.loads(line)
                for line in self.cli(*args, "--json").stdout.splitlines()]

    def sql(self, query):
        return [tuple(row.values()) for row in self.rows("sql", query)]

    def topics(self, **declared):
        self.config("topics = {\n" + "".join(
            f"{name} = {{ partitions = 3, {text} }},\n"
            for name, text in declared.items()) + "}\n")

    def spread(self, topic, count=6):
        """Sends 0, 1, ... to partition 0; gives the size of each partition."""
        with Connection(self.broker.bootstrap) as raw:
            append(raw, topic,
                   records.batch([b"%d" % n for n in range(count)]))
            return [self.count(raw, topic, p) for p in range(3)]

    def shadow(self, topic, columns="records, disagreed, failed"):
        row, = self.sql(f"select {columns} from plugin_stats where topic = "
                        f"'{topic}' and stage = 'shadow_partitioner'")
        return row


class Kit:
    """A folder with plugins, and the commands in it. Its config gives plugins
    more time, unless `limits` is REAL_PLUGIN_TIME."""

    def __init__(self, path, limits=AMPLE_PLUGIN_TIME):
        self.path = path
        (path / "config.lua").write_text("limits = {}\n" + "".join(
            f"{name} = {value}\n" for name, value in limits.items()))
        (path / "plugins").mkdir()

    def plugin(self, name, text):
        (self.path / "plugins" / f"{name}.lua").write_text(text)

    def run(self, *args, given="", code=0):
        """What it printed; on failure, with what it printed to stderr."""
        done = subprocess.run(
            [clients.PROGRAM, "plugin", *map(str, args)], cwd=self.path,
            input=given, text=True, capture_output=True, timeout=100,
            check=False)
        assert done.returncode == code, (args, done.stdout, done.stderr)
        return done.stdout + (done.stderr if code else "")

    def rows(self, *args, **more):
        return [json.loads(line)
                for line in self.run(*args, "--json", **more).splitlines()]


def send(broker, data, topic="t", partition=0):
    """The first answer that a client would not retry."""
    def answer():
        part = calls.produce(raw, topic, batch([data]), partition=partition)
        return part["ErrorCode"] not in RETRIABLE and part

    with Connection(broker.bootstrap) as raw:
        return until(answer, pause=0.01)
