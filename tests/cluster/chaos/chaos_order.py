"""The topic of `make chaos` with `keep_order`: its changes, its producers, and
the group whose order is judged. ../lib/eras.py has the verdict."""
import contextlib
import dataclasses
import itertools
import json
import os
import random
import signal
import subprocess
import time

import clients
import eras
from chaos_group import Reader
from chaos_load import Producer
from chaos_topics import CARTS, CARTS_DECLARATION, FIRST_RULE
from cluster import SECRET
from eras import Era, Rule
from node import PROGRAM, die_with_parent
from reader_check import Sent
from workload import Worker

GROUP = "packers"
PARTITIONS_MAX = 8
LARGE = -1, 3, 7  # the customers that may get a partition of their own
WAIT = "30s"  # a barrier then outlasts a round of faults and its recovery
ENDED = "done", "cancelled", "expired"
# One query, so that the rule belongs to the last switch.
STATE = f"""select b.phase, b.change, b.log_index, t.partitions, a.options,
  a.active_partitions, (select max(log_index) from topic_history h
    where h.topic = t.name and h.name = 'barrier') as switch
  from topics t join plugin_attachments a on a.topic = t.name
  left join barriers b on b.topic = t.name
  where t.name = '{CARTS.name}' and a.stage = 'partitioner'"""
SWITCHES = ("select log_index, new_value from topic_history where topic = "
            f"'{CARTS.name}' and name = 'barrier' order by log_index")
ALL_RULES = [Rule(count, large) for count, large in itertools.product(
    range(2, PARTITIONS_MAX + 1), LARGE)]


class Shop(Producer):
    """A narrow producer. The key is the customer."""

    def send(self, lane, stays=False, customer=None):
        number = len(self.sent)
        if customer is None:
            customer = self.chance.randrange(CARTS.keys)
        self.sent.append(Sent(
            self.name, number, lane, customer, lane,
            (f"{self.name} {number}".encode(),), number, time.time(),
            subject=customer))
        self.sequences[lane] += 1
        self.client.send(number, CARTS.name, -1, customer)

    def probe_and_pause(self):
        """Each active partition gets a record."""
        with self.sending:
            self.is_paused = True
            for customer in range(CARTS.keys):
                self.send(self.lanes[0], customer=customer)


def start_shops(cluster, chance):
    python = chance.choice(("confluent-kafka", "kafka-python-3"))
    return [Shop(cluster, chance, client, f"shop-{client}", CARTS.lanes()[:1],
                 chance.choice((2000, 10000))) for client in ("java", python)]


class Packer(Reader):
    def start(self):
        cluster = self.group.cluster
        self.runs += 1
        with (open(cluster.folder / f"{self.name}.log", "ab") as log,
              open(self.group.journal, "ab") as journal):
            self.process = subprocess.Popen(
                [*self.client.command, "group", cluster.bootstrap, CARTS.name,
                 GROUP, "assignor=cooperative", "session_ms=6000",
                 "heartbeat_ms=1000"],
                stdout=journal, stderr=log, preexec_fn=die_with_parent)


class Packers:
    """A classic group. Its members append each record to one file before they
    commit it, so that file has the order in which the group processed them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.journal = cluster.folder / f"{GROUP}.txt"
        self.workers = [Packer(self, client, f"{GROUP}-{client.name}")
                        for client in (clients.JAVA, clients.FRANZ)]

    def values(self):
        lines = self.journal.read_text().split("\n")[:-1]
        return [clients.unpack(line.split("\t")[3]) for line in lines
                if line.startswith("record\t")]


class History:
    """The changes, from rows of STATE. `barriers` has only the last change, and
    a broker's answer may be old, so a rule or an outcome can stay unknown."""

    def __init__(self):
        self.rules = {None: FIRST_RULE}  # by the log index of their switch
        self.outcomes = {}  # (first log index, last log index): phase

    def note(self, row):
        """Returns the row's rule, or None while a change is under way."""
        rule = Rule(row["partitions"], json.loads(row["options"])["large"],
                    row["active_partitions"])
        known = self.rules.setdefault(row["switch"], rule)
        assert (known.count, known.large) == (rule.count, rule.large), (
            f"{known} became {rule} without a barrier")
        if row["phase"] in ENDED:
            self.outcomes[row["change"], row["log_index"]] = row["phase"]
        return rule if row["phase"] in (None, *ENDED) else None

    def count(self, phase):
        return list(self.outcomes.values()).count(phase)

    def eras(self, switches, stored):
        """switches: the rows of SWITCHES. An era with an unknown rule gets the
        rule that explains most of its records."""
        found = [Era(FIRST_RULE), *(
            Era(self.rules.get(index), json.loads(ends), any(
                first < index < last and phase == "done"
                for (first, last), phase in self.outcomes.items()))
            for index, ends in switches)]

        def guess(number):
            copies = [c for c in stored if eras.era_of(c, found) == number]
            return max(ALL_RULES, key=lambda rule: sum(
                rule.home(int(c.key)) == c.partition[1] for c in copies))

        return [era._replace(rule=era.rule or guess(number))
                for number, era in enumerate(found)]


class Changer(Worker):
    """Makes one change after the other while `is_wanted`. It queries and rolls
    back through the profile of the backups, for the reason given there."""
    INTERVAL = 0.5

    def __init__(self, faults, home):
        self.faults = faults
        self.chance = random.Random(faults.chance.random())
        self.environment = {**os.environ, **home, "CLUSTER_SECRET": SECRET}
        self.history = History()
        self.is_wanted = False
        self.is_settled = True  # no command runs, and no change is under way
        self.row = self.process = None
        super().__init__()

    def observe(self):
        with contextlib.suppress(subprocess.TimeoutExpired):
            done = subprocess.run(
                [PROGRAM, "sql", STATE, "--json", "--profile", "keeper"],
                capture_output=True, env=self.environment, timeout=5)
            if done.returncode == 0 and done.stdout:
                self.row = json.loads(done.stdout)
                return self.history.note(self.row)
        return None

    def step(self):
        if self.is_settled and not self.is_wanted:
            return
        self.is_settled = False
        rule, nodes = self.observe(), self.faults.unharmed()
        if rule and not self.is_wanted:
            self.is_settled = True
        elif rule and nodes:
            self.change(rule, self.chance.choice(nodes))

    def choose(self, rule):
        """The name of a change, and its rule. A rollback has None."""
        def other(field, values):
            return dataclasses.replace(rule, **{field: self.chance.choice(
                [value for value in values if value != getattr(rule, field)])})

        choices = [("another rule", other("large", LARGE))]
        if rule.partitions < PARTITIONS_MAX:
            choices.append(
                ("growth", other("partitions", [rule.partitions + 1])))
        if rule.partitions > 2:
            choices.append(("active partitions", other(
                "active", [None, *range(2, rule.partitions)])))
        if len({known.large for known in self.history.rules.values()}) > 1:
            choices.append(("rollback", None))
        return self.chance.choice(choices)

    def change(self, rule, node):
        name, wanted = self.choose(rule)
        if wanted:
            path = node.folder / "changed.lua"
            path.write_text((node.folder / "config.lua").read_text().replace(
                CARTS_DECLARATION, wanted.declaration(CARTS.name)))
            words = "apply", "--config", path, "--data", node.data
            self.faults.note(f"{name} to {wanted}: sent to {node.id}")
        else:
            words = ("plugin", "rollback", eras.PLUGIN_NAME, "--topic",
                     CARTS.name, "--profile", "keeper")
            self.faults.note(f"{name} of {rule}: sent")
        status, told = self.run_command(node, words)
        assert status in (0, 1, -signal.SIGKILL), f"{name}: {status}\n{told}"
        self.faults.counts[name if status == 0 else "failed change"
                           if status == 1 else "killed change"] += 1
        self.faults.note(f"{name}: status {status}, "
                         + " ".join(told.split())[-250:])

    def run_command(self, node, words):
        """Kills every fourth command, unless it ends first."""
        seconds = (self.chance.choice((0.1, 0.2, 0.4, 0.8, 1.5, 3))
                   if self.chance.random() < 0.25 else None)
        self.process = subprocess.Popen(
            [PROGRAM, *words, "--yes", "--wait", WAIT], cwd=node.folder,
            env=self.environment, text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            preexec_fn=die_with_parent)
        try:
            told, _ = self.process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            told, _ = self.process.communicate()
        return self.process.returncode, told

    def kill(self):
        self.ended.set()
        if self.process:
            self.process.kill()

    def summary(self):
        return "changes: " + ", ".join(
            f"{self.history.count(phase)} {phase}" for phase in ENDED)
