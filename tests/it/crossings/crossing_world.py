"""Takes all cases of one event through their steps, on shared brokers."""
import concurrent.futures
import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import traceback

import calls
import clients
import mirrors
import records
from crossing_checker import Outcome, compare, has_words, judge_doctor
from crossing_events import EVENTS
from crossing_readers import READERS, RefusedError
from crossing_records import (
    CUSTOMERS,
    RECORDS,
    SCHEMAS,
    batch,
    decode,
    schema_id,
)
from crossing_topics import TOPICS
from launcher import jobs
from registries import AdminRegistry
from suite import command_words
from tiering import folder_store
from txn import Producer
from waiting import until

PLUGINS = pathlib.Path(__file__).with_name("plugins")
SETTINGS = {"storage.retention_check": "200ms",
            "coordinator.initial_rebalance_delay": 0}
HEAD = "topics, views, pipelines, groups = {}, {}, {}, {}\n"
FIRST, END = -2, -1


class Site(mirrors.Site):
    @property
    def store(self):
        return self.path / "store"

    def attempt(self, *args):
        return subprocess.run(
            [clients.PROGRAM, *command_words(args), "--data", self.data],
            cwd=self.path, input="", text=True, capture_output=True,
            timeout=120, check=False)

    def declare(self, text):
        """Keeps the broker's `mirrors`, so a restart finds the whole config."""
        kept = re.findall("^mirrors.*\n",
                          (self.path / "config.lua").read_text())
        self.apply("".join(kept) + HEAD + text)

    def offsets(self, topic, which):
        """Of partitions 0 and 1; -1 for a partition that does not exist."""
        with self.connect() as raw:
            answer = raw.call("ListOffsets", 1, ReplicaId=-1, Topics=[{
                "Name": topic, "Partitions": [
                    {"PartitionIndex": p, "Timestamp": which}
                    for p in (0, 1)]}])
        return [part["Offset"] for part in answer["Topics"][0]["Partitions"]]

    def ends(self, topic):
        return self.offsets(topic, END)

    def has_copied(self, source, topic):
        return self.offsets(topic, END)[0] >= 0 and all(
            self.offsets(topic, which) == source.offsets(topic, which)
            for which in (FIRST, END))

    def is_empty(self, topic):
        return self.offsets(topic, FIRST) == self.offsets(topic, END)


class Case:
    """One row's topic and reader, and the records that the reader is owed."""

    def __init__(self, world, row, number):
        self.world, self.row, self.outcome = world, row, Outcome()
        self.name, self.secret = f"case{number:03}", f"4111-{number:03}-1111"
        record, topic, reader, _ = row.values
        self.form = RECORDS[record]
        self.topic, self.reader = TOPICS[topic](self), READERS[reader](self)
        self.sent, self.wanted = [], {}  # since the last reading
        self.earlier, self.last_keys = set(), set()

    @property
    def origin(self):
        return self.world.upstream if self.topic.is_copy else self.world.main

    def own_lines(self, text):
        return "".join(line for line in text.splitlines(keepends=True)
                       if self.name in line)

    def run(self, *args, site=None, codes=(0,)):
        done = (site or self.world.main).attempt(*args)
        if done.returncode == 1 and 1 not in codes:
            raise RefusedError(done.stdout + done.stderr)
        assert done.returncode in codes, done
        self.outcome.said += done.stderr
        return done.stdout

    def sql(self, query, site=None):
        return map(json.loads,
                   self.run("sql", query, "--json", site=site).splitlines())

    def declare(self, site):
        has_reader = site is self.world.main and self.world.has_readers
        return (self.topic.declare() * (site is self.origin) +
                self.reader.declare() * has_reader)

    def plan(self):
        """Plans this case alone, so that a refusal stops no other case."""
        for site in {self.origin, self.world.main}:
            if text := self.declare(site):
                file = site.path / f"{self.name}.lua"
                file.write_text(HEAD + text)
                plan = self.run("plan", "--config", file, site=site,
                                codes=(0, 2))
                self.outcome.said += re.sub(r"(?m)^ *\? .*\n", "", plan)

    def send(self, one):
        values = list(one.values.values())
        options = {"key": [key.encode() for key in one.values],
                   "headers": [[("trace", key.encode())] for key in one.values],
                   "timestamp": one.timestamp,
                   "gzipped": one.form.is_compressed}
        self.sent += one.values
        if one.form.is_aborted:
            with Producer(self.origin.bootstrap, self.name) as producer:
                producer.init().send(self.name, *values, **options)
                producer.abort().await_markers()
            return
        with self.origin.connect() as raw:
            part = calls.produce(raw, self.name,
                                 records.batch(values, **options))
        if part["ErrorCode"]:
            raise RefusedError(str(part))

    def write(self, form, customers):
        one = batch(form, self.secret, customers)
        self.send(one)
        for key, value in {} if form.is_aborted else one.values.items():
            self.wanted[key] = parts = {
                "value": decode(value), "schema": schema_id(value),
                "timestamp": one.timestamp, "partition": 0, "trace": key}
            self.topic.show(parts)
            self.reader.show(parts)
        self.last_keys.update(customers if form is RECORDS["json"] else ())

    def write_round(self, number):
        """Na and Nb have the row's form. Ny and Nz are plain JSON, and end each
        partition. Round 3 has 1y in place of 3a, to replace or delete a key
        that the reader knows."""
        first, second = CUSTOMERS
        key = "1y" if number == 3 and not self.form.is_aborted else f"{number}a"
        self.write(self.form, {key: first, f"{number}b": second})
        self.last_keys.clear()
        self.write(RECORDS["json"], {f"{number}y": first, f"{number}z": second})

    def await_copy(self):
        for name in {self.name, self.topic.stored}:
            until(lambda name=name: self.world.main.has_copied(
                self.origin, name), pause=0.1)

    def is_complete(self, got):
        return self.last_keys <= {key for key, _ in got}

    def compare(self, got):
        return compare(self.wanted, got, self.earlier,
                       self.secret if self.topic.hides_card else None)

    def stop_if_expected(self, problem, got):
        """A worker retries, so only a problem that the row names is final."""
        details = self.row.details
        if any(has_words(f"refused: {problem}", words) for words in
               details.get("says", []) + details.get("finds", [])):
            self.outcome.damage += [
                one for one in self.compare(got) if one[0] != "lost"]
            raise RefusedError(problem)

    def read(self):
        self.outcome.damage += self.compare(self.reader.read())
        self.earlier.update(self.wanted)
        self.sent, self.wanted = [], {}

    def check_store(self):
        """A card that readers cannot see must still be stored."""
        if self.topic.hides_card:
            self.outcome.damage += [
                ("stored without the card", row["key"]) for row in self.sql(
                    f"select key from records where topic = '{self.name}' and "
                    f"not instr(cast(value as blob), "
                    f"cast('{self.secret}' as blob))")]

    def check_reports(self, reports):
        texts = {"commands": self.outcome.said + self.outcome.refusal,
                 **reports}
        self.outcome.damage += [("leaked", name) for name, text in texts.items()
                                if self.topic.hides_card
                                and self.secret in text]


class World:
    """Records flow from `upstream` over `main` to `downstream`. Most cases use
    only `main`."""

    def __init__(self, path, start_broker, rows):
        self.path, self.start_broker, self.sites = path, start_broker, []
        self.has_readers = self.is_paused = self.is_expiring = False
        self.has_paused = False
        self.all_cases = [Case(self, row, n) for n, row in enumerate(rows)]
        self.has_stores = any({"tiered", "store_away"} & set(row.values)
                              for row in rows)
        self.reports = {"doctor": "", "log": ""}
        self.upstream = self.start("upstream")
        self.main = self.start("main", mirrors.setting(self.upstream.bootstrap))
        self.downstream = self.start("downstream")
        for number, (kind, schema) in enumerate(SCHEMAS.items(), 1):
            given = AdminRegistry(self.upstream.data).register(kind, schema,
                                                               kind)
            assert given == number, f"the schema {kind} has the id {given}"
        until(lambda: len(self.main.rows(
            "sql", "select * from schema_versions")) == len(SCHEMAS))

    @property
    def cases(self):
        """The cases that are still running."""
        return [case for case in self.all_cases
                if not case.outcome.refusal and not case.outcome.error]

    def start(self, name, config=""):
        shutil.copytree(PLUGINS, self.path / name / "plugins")
        settings = SETTINGS | (
            folder_store(self.path / name / "store") if self.has_stores else {})
        self.sites.append(
            Site(self.path / name, self.start_broker, config, **settings))
        return self.sites[-1]

    def each(self, step, threads=6):
        def take_step(case):
            try:
                step(case)
            except RefusedError as refusal:
                case.outcome.refusal = str(refusal)
            except Exception:  # noqa: BLE001 - the row's own test reports it
                case.outcome.error = traceback.format_exc()

        with concurrent.futures.ThreadPoolExecutor(max(threads, 1)) as pool:
            list(pool.map(take_step, self.cases))

    def apply(self):
        for site in dict.fromkeys([self.upstream, self.main]):
            site.declare("".join(case.declare(site) for case in self.cases))

    def write(self, number):
        self.each(lambda case: case.write_round(number))
        self.each(Case.await_copy)

    def start_readers(self):
        self.is_paused = False
        self.apply()
        if topics := ", ".join(f'"{case.topic.shown}"' for case in self.cases
                               if case.reader.is_downstream):
            self.downstream.reload(mirrors.setting(self.main.bootstrap, topics))

    def resume(self):
        self.start_readers()
        self.each(lambda case: case.reader.catch_up())

    def pause(self):
        self.is_paused = self.has_paused = True
        self.apply()
        self.downstream.reload("")
        broker = self.downstream.broker.pid()
        until(lambda: not jobs(broker), what="the end of the mirror's worker")
        names = tuple(case.name for case in self.cases)
        until(lambda: not any(
            row["name"].startswith(names) for row in self.main.rows(
                "sql", "select name from pipelines where pid is not null")),
            pause=0.2)

    def read_logs(self):
        self.reports["log"] += "".join(s.broker.log() for s in self.sites)

    def ask_doctor(self, cases):
        """Returns whether its findings fit the rows."""
        text = "".join(site.attempt("doctor", "--json").stdout
                       for site in (self.main, self.downstream))
        self.reports["doctor"] += text
        problems = "".join(
            " ".join(map(str, finding.values())) + "\n"
            for finding in map(json.loads, text.splitlines())
            if finding["status"] != "ok"
            and "has no worker" not in finding["text"])  # true between reads
        for case in cases:
            case.outcome.alarms = case.own_lines(problems)
            case.outcome.doctor += case.outcome.alarms
        return not any(judge_doctor(case.row, case.outcome)
                       for case in cases if "fault" not in case.row.details)

    def run(self, event):
        """Returns the outcome of each row, by its name."""
        self.apply()
        self.each(lambda case: case.topic.prepare())
        self.write(1)
        self.each(lambda case: case.topic.settle())
        self.each(lambda case: case.topic.await_offloaded())
        self.has_readers = True
        self.each(Case.plan)
        self.resume()
        self.each(Case.read)
        self.pause()
        self.write(2)
        self.each(lambda case: case.topic.await_offloaded())
        self.read_logs()  # a restart empties the log
        EVENTS[event](self)
        self.write(3)
        self.resume()
        self.ask_doctor([case for case in self.cases
                         if not case.reader.has_lasting_report])
        self.each(Case.read)
        self.each(Case.check_store)
        with contextlib.suppress(TimeoutError):  # judge() names the row
            until(lambda: self.ask_doctor(self.cases), pause=1,
                  error=TimeoutError)
        self.read_logs()
        for case in self.all_cases:
            case.check_reports(self.reports)
        return {case.row.name: case.outcome for case in self.all_cases}
