"""The axis "reader". read() continues where the last call ended, and returns
(key, parts) for each record."""
import base64
import json
import subprocess

import calls
import clients
import records
from crossing_records import decode, schema_id
from waiting import until

PAUSE = 0.25  # between two attempts that each start a command


class RefusedError(Exception):
    """The product's words."""


def parts_of(line):
    """(key, parts) for a line of `consume --json`."""
    row = json.loads(line)
    value = row.get("value") and row["value"].encode()
    if "value_base64" in row:
        value = base64.b64decode(row["value_base64"])
    headers = {one["name"]: one["value"] for one in row["headers"]}
    if value and value.decode(errors="replace") == headers.get("tidemark.mark"):
        raise RefusedError(value.decode())
    return row["key"], {
        "value": decode(value), "schema": schema_id(value),
        "timestamp": row["timestamp"], "partition": row["partition"],
        "trace": headers.get("trace"), "headers": headers}


class Consumer:
    needs_compaction = False
    needs_letters = False
    is_downstream = False
    # Without a position, a reader asks only for the records that exist now.
    has_position = True
    # Whether doctor must still report a loss after the reader has gone on.
    has_lasting_report = False
    waits_for_store = True  # otherwise it fails while the store is away

    def __init__(self, case):
        self.case, self.world = case, case.world

    def declare(self):
        return ""

    def show(self, parts):
        """Changes a record's parts to those that this reader should get."""

    def catch_up(self):
        """Runs before each read(), and before doctor looks for a loss."""

    def consume(self, topic, site=None):
        return [parts_of(line) for line in self.case.run(
            "consume", topic, "--group", self.case.name, "--to", "end",
            "--json", site=site).splitlines()]

    def read(self):
        return self.consume(self.case.topic.shown)


class Queue(Consumer):
    has_lasting_report = True

    def declare(self):
        return (f'groups["{self.case.name}"] = {{ queue = {{ '
                'start = "earliest", isolation = "read_committed" } }\n')

    def read(self):
        jobs = self.world.path / f"{self.case.name}.jobs"

        def read_jobs():
            return list(map(parts_of, jobs.read_text().split("\n")[:-1]))

        with jobs.open("w") as output, subprocess.Popen(
                [clients.PROGRAM, "consume", self.case.topic.shown, "--json",
                 "--queue", self.case.name, "--data", self.world.main.data],
                stdout=output, stderr=subprocess.PIPE, text=True) as worker:
            try:
                until(lambda: self.case.is_complete(read_jobs()), pause=0.1)
            finally:
                worker.terminate()
                self.case.outcome.said += worker.communicate(timeout=60)[1]
        return read_jobs()


class Pipeline(Consumer):
    """It copies the topic, and a consumer reads the target."""
    has_lasting_report = True

    def source(self):
        return f'from = "{self.case.topic.shown}"'

    def declare(self):
        name, paused = self.case.name, json.dumps(self.world.is_paused)
        return (f'topics["{name}.out"] = {{ partitions = 1 }}\n'
                f'pipelines["{name}-p"] = {{ {self.source()}, '
                f'to = "{name}.out", paused = {paused} }}\n')

    def show(self, parts):
        parts["partition"] = 0

    def read(self):
        got = []

        def has_ended():
            got.extend(self.consume(f"{self.case.name}.out"))
            if self.case.is_complete(got):
                return True
            for row in self.case.sql(
                    "select error from pipelines where state = 'failing' "
                    f"and name = '{self.case.name}-p'"):
                self.case.stop_if_expected(row["error"], got)
            return False

        until(has_ended, pause=PAUSE)
        return got


class Join(Pipeline):
    """No record has a partner, so each waits in the state and then goes to
    `unmatched`."""

    def declare(self):
        name, paused = self.case.name, json.dumps(self.world.is_paused)
        return ("".join(f'topics["{name}.{part}"] = {{ partitions = 1 }}\n'
                        for part in ("none", "pairs", "out")) +
                f'pipelines["{name}-p"] = {{ paused = {paused}, from = '
                f'{{ "{self.case.topic.shown}", "{name}.none" }}, '
                f'to = {{ "{name}.pairs", "{name}.out" }}, processor = '
                f'{{ "join", within = "0s", grace = "2s", '
                f'unmatched = "{name}.out" }} }}\n')

    def read(self):
        got = super().read()
        until(lambda: list(self.case.sql(
            f"select 1 from pipelines where name = '{self.case.name}-p' "
            "and state_keys = 0")), pause=PAUSE)
        return got + self.consume(f"{self.case.name}.out")


class Lookup(Pipeline):
    """A pipeline looks up each key that was written since the last reading."""
    needs_compaction = True
    has_position = False

    def source(self):
        return (f'from = "{self.case.name}.keys", processor = "look-up", '
                f'lookup = "{self.case.topic.shown}"')

    def declare(self):
        return (f'topics["{self.case.name}.keys"] = {{ partitions = 1 }}\n' +
                super().declare())

    def show(self, parts):
        for name in parts.keys() - {"value"}:
            del parts[name]
        if parts["value"]:
            parts["value"]["note"] = len(parts["value"]["note"])

    def read(self):
        keys = [key.encode() for key in dict.fromkeys(self.case.sent)]
        with self.world.main.connect() as raw:
            calls.append(raw, f"{self.case.name}.keys", records.batch(
                [self.case.topic.shown.encode()] * len(keys), key=keys))
        deleted = [key for key, parts in self.case.wanted.items()
                   if parts["value"] is None]
        return [(key, parts) for key, parts in super().read()
                if parts["value"] or key in deleted]


class Sql(Consumer):
    has_position = waits_for_store = False

    def __init__(self, case):
        super().__init__(case)
        self.seen = set()

    def show(self, parts):
        parts["is_json"] = parts["value"] is not None

    def read(self):
        rows = [row for row in self.case.sql(
            "select partition, offset, key, headers ->> 'trace' as trace, "
            "hex(decoded) as hex from records "
            f"where topic = '{self.case.topic.shown}'")
            if (row["partition"], row["offset"]) not in self.seen]
        self.seen.update((row["partition"], row["offset"]) for row in rows)
        return [(row["key"], {
            "value": decode(value := bytes.fromhex(row["hex"]) or None),
            "is_json": bool(value) and not schema_id(value),
            "partition": row["partition"], "trace": row["trace"]})
            for row in rows]


class Replay(Consumer):
    """All records become dead letters. A consumer reads them after the replay.
    With the topic `dead_letters`, a failed replay first puts them back."""
    needs_letters = True

    def read(self):
        replay = ("dlq", "replay", self.case.name)
        if self.case.topic.diverts:
            self.case.run(*replay, "--fix", "bad-fix", codes=(1,))
        report = self.case.run(*replay)
        self.case.outcome.said += report
        return super().read()


class Mirror(Consumer):
    """The downstream broker copies the topic, and a consumer reads the copy."""
    is_downstream = True

    def catch_up(self):
        site, topic = self.world.downstream, self.case.topic.shown

        def has_copied():
            if site.has_copied(self.world.main, topic):
                return True
            for row in self.case.sql(
                    f"select problem from mirrors where topic = '{topic}' "
                    "and problem is not null", site):
                if "`tidemark mirror resume old`" in row["problem"]:
                    site.attempt("mirror", "resume", "old")
                self.case.stop_if_expected(row["problem"], [])
            return False

        until(has_copied, pause=PAUSE)

    def read(self):
        return self.consume(self.case.topic.shown, self.world.downstream)


READERS = {"consumer": Consumer, "queue": Queue, "pipeline": Pipeline,
           "join": Join, "lookup": Lookup, "sql": Sql, "replay": Replay,
           "mirror": Mirror}
