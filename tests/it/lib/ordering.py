"""Topics with keep_order: their config, a numbered load, and its readers."""
import collections
import json
import subprocess
import threading

import confluent_kafka

import calls
import clients
import group_calls
from records import batch
from waiting import until

# Puts every record into the partition that its option names.
FIXED = """local to
return { api = 1, options = { home = { type = "integer", default = 0 } },
  init = function(options) to = options.home end,
  partition = function() return to end }"""


def declare(topic, partitions, partitioner="'murmur2'", more=""):
    return (f'topics = {{ ["{topic}"] = {{ partitions = {partitions}, '
            f"partitioner = {partitioner}, keep_order = true, {more} }} }}\n")


def fixed(topic, to, partitions=2, more=""):
    return declare(topic, partitions, f"{{ 'fixed', home = {to} }}", more)


class Applying:
    """A command that runs beside the test, with this config."""

    def __init__(self, path, data, config, *args):
        (path / "config.lua").write_text(config)
        self.process = subprocess.Popen(
            [clients.PROGRAM, *map(str, args or ["apply"]), "--yes", "--data",
             data], cwd=path, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def end(self, code=0):
        """Its output, with single spaces."""
        told = " ".join(self.process.communicate(timeout=240)[0].split())
        assert code is None or self.process.returncode == code, told
        return told


def barrier(site, topic, phase, readers=()):
    """The topic's row of `barriers`, once it has this phase and readers."""
    def find():
        rows = site.rows("sql", f"""select *, (select json_group_array(group_id)
            from barrier_readers r where r.topic = b.topic and not is_ignored)
            as readers from barriers b where topic = '{topic}'""")
        return (rows and rows[0]["phase"] == phase and
                json.loads(rows[0]["readers"]) == list(readers) and rows[0])
    return until(find)


class Reader:
    """A group of one member, which commits only when the test says so."""

    def __init__(self, raw, group, topic):
        self.raw, self.group, self.topic = raw, group, topic
        self.joined = group_calls.settle(raw, group, SessionTimeoutMs=600_000)

    def try_commit(self, index, offset):
        return calls.commit(
            self.raw, self.group, self.topic, offset, index,
            MemberId=self.joined["MemberId"],
            GenerationIdOrMemberEpoch=self.joined["GenerationId"])

    def commit(self, *offsets):
        for index, offset in enumerate(offsets):
            assert self.try_commit(index, offset) == 0

    def leave(self):
        group_calls.leave(self.raw, self.group, self.joined)


def put(raw, topic, count=1):
    calls.append(raw, topic, batch([b"v"] * count, key=b"k"))


class Load:
    """Sends KEY -> 0, 1, 2, ... for each of its keys, until it is stopped. It
    names partition 0, so its records keep their order on the way."""

    def __init__(self, bootstrap, topic, keys=50):
        self.sent = collections.Counter()
        self.errors = []
        self.ended = threading.Event()
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": bootstrap, "enable.idempotence": True,
            "on_delivery":
                lambda error, _: error and self.errors.append(error)})
        self.thread = threading.Thread(target=self.run, args=(topic, keys))
        self.thread.start()

    def run(self, topic, keys):
        while not self.ended.wait(0.05):
            for key in (f"k{n}" for n in range(keys)):
                self.producer.produce(topic, f"{key}:{self.sent[key]}", key, 0)
                self.sent[key] += 1
            self.producer.poll(0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()

    def stop(self):
        self.__exit__()
        assert self.producer.flush(120) == 0 and not self.errors, self.errors


def disorder(values, sent):
    """The keys whose numbers did not first come as 0, 1, 2, ... up to the last.
    A reader may repeat records after a rebalance."""
    due = collections.Counter()
    wrong = set()
    for value in values:
        key, number = value.decode().split(":")
        due[key] += int(number) == due[key]
        if int(number) >= due[key]:
            wrong.add(key)
    return wrong | {key for key in sent if due[key] != sent[key]}
