"""A secure standby of three brokers takes over a shop, from the same file."""
import collections
import contextlib
import json
import re

import pytest

import calls
import records
import secure
import share
import slow
import txn
from cluster import RETRIABLE, until
from mirrors import setting
from node import Closed
from registries import AdminRegistry, framed, record
from securing import add_secure_listener
from workload import Worker

LANES = range(3)
CUSTOMERS = 5
ORDERS_PER_SCHEMA = 20
EMAIL = "ann@shop.example"
FIELDS = {"customer": "string", "email": "string", "number": "string"}
COUNT = """return { api = 2, needs = { "state" }, on_record = function(record)
  local order = record:json()
  local count = (tm.state.get(order.customer) or 0) + 1
  tm.state.set(order.customer, count)
  tm.emit { key = order.customer, value = order.number .. " " .. count }
end }"""
SHOP = f"""topics = {{
  orders = {{ partitions = 3,
    partitioner = {{ "by-field", field = "customer" }},
    serializers = {{ {{ "schema", on_error = "dead_letter" }},
      {{ "redact", mask = {{ "email" }}, on = "fetch",
        except = {{ "User:shop", "User:mirror" }} }} }} }},
  counts = {{ partitions = 3 }},
}}
schemas = {{ ["orders-value"] = {{
  schema = [[{json.dumps(record("Order", **FIELDS))}]] }} }}
""" + """
pipelines = { count = { from = "orders", to = "counts", processor = "count" } }
groups = { mail = { queue = {} } }
security = { mode = "enforce", acls = {
  { principal = "User:ANONYMOUS", topic = "*", allow = { "describe" } },
  { principal = "User:analyst", topic = "orders", allow = { "read" } },
  { principal = "User:shop", topic = "*", allow = { "read", "write" } },
  { principal = "User:shop", group = "mail", allow = { "read" } },
  { principal = "User:mirror", topic = "*",
    allow = { "read", "describe_configs" } },
  { principal = "User:mirror", topic = { "orders.dlq", "count.dlq" },
    allow = { "read" } },
  { principal = "User:mirror", group = "*", allow = { "describe" } },
} }
"""
TOPICS = {"orders", "orders.dlq", "counts", "count.state", "count.dlq"}


def extra_field(number):
    """Each schema has a field of its own, so a wrong schema shows."""
    return f"extra{number // ORDERS_PER_SCHEMA}"


def order(number, email=EMAIL):
    return {"customer": f"c{number % CUSTOMERS}", "email": email,
            "number": f"#{number}#", extra_field(number): "x"}


def number_of(value):
    return int(re.search(rb"#(\d+)#", value)[1])


def ends(lanes):
    return sum(lane[-1][0] + 1 for lane in lanes if lane)


class Site:
    """A cluster with the shop's file. Only the logins can read and write."""

    def __init__(self, new_cluster, count, source=None, sync_ms=0):
        self.cluster = new_cluster(count, SHOP + (
            source.mirror() if source else ""), **{"limits.loops": 1})
        (self.cluster.plugins / "count.lua").write_text(COUNT)
        self.password = self.cluster.folder / "password"
        self.password.touch(0o600)
        self.password.write_text(secure.PASSWORD)
        self.ca = self.cluster[1].data / "ca.crt"
        self.disks = {node: slow.SlowDisk(node.folder, sync_ms, logs=False).env
                      if sync_ms else {} for node in self.cluster}
        for node in self.cluster:
            add_secure_listener(node)
        self.servers = ",".join(node.secure for node in self.cluster)
        self.start()
        for user in "shop", "analyst", "mirror":
            until(f"the user {user}", lambda u=user: not self.run(
                "user", "add", u, "--password-file", self.password,
                status=None).returncode)
        until("the certificate", self.ca.exists)

    def start(self):
        for node in self.cluster:
            if not node.alive():
                node.spawn(**self.disks[node])
        self.cluster.wait_brokers()

    def mirror(self, more=""):
        return setting(self.servers, more=f"""tls = {{ ca = "{self.ca}" }},
            user = "mirror", password = secret("file:{self.password}"),
            {more}""")

    def run(self, *args, **more):
        node = self.cluster.running()[0]
        return node.cli(*args, "--data", node.data, **more)

    def rows(self, *args):
        return [json.loads(line)
                for line in self.run(*args, "--json").stdout.splitlines()]

    def connect(self, address, user="shop"):
        with contextlib.ExitStack() as on_error:
            connection = on_error.enter_context(
                secure.connect_tls(address, self.ca))
            secure.log_in(connection, user)
            on_error.pop_all()
        return connection

    def read(self, topic, user="shop"):
        """The committed (offset, key, value) of each partition."""
        def read_lane(lane):
            found, offset = [], 0
            with self.connect(self.cluster.leader(topic, lane).secure,
                              user) as connection:
                while True:
                    part = txn.fetch(connection, topic, offset, lane)
                    if part["ErrorCode"] in RETRIABLE:
                        return None
                    assert part["ErrorCode"] == 0, part
                    found += txn.visible(part)
                    for batch in records.batches(part["Records"] or b""):
                        offset = batch.base + batch.last_delta + 1
                    if offset >= part["LastStableOffset"]:
                        return [found]

        return [until(f"{topic}-{lane}", lambda i=lane: read_lane(i))[0]
                for lane in LANES]

    def numbers(self, topic):
        return [number_of(value) for lane in self.read(topic)
                for _, _, value in lane]

    def pipeline(self):
        return self.rows("sql", "select * from pipelines")[0]

    def wait_copying(self):
        until("all topics are copied", lambda: {
            (row["topic"], row["state"], row["problem"])
            for row in self.rows("sql", "select * from mirrors")
        } == {(topic, "copying", None) for topic in TOPICS})

    def member(self):
        return share.Member(self.servers, "mail", "orders",
                            connect=self.connect)


class Customers(Worker):
    """Sends each order once, and often begins a new version of the schema."""
    INTERVAL = 0.01

    def __init__(self, site, first):
        self.site, self.next = site, first
        self.sent, self.acked = {}, []  # values by number; numbers
        self.ids = {}
        self.connection = None
        super().__init__()

    def encode(self, number):
        field = extra_field(number)
        if field not in self.ids:
            self.ids[field] = AdminRegistry(self.site.cluster[1].data).register(
                "orders-value", record("Order", **FIELDS,
                                       **{field: ("string", "")}))
        return framed(self.ids[field], b"".join(
            bytes([2 * len(text)]) + text.encode()
            for text in order(number).values()))

    def connect(self):
        """Does not wait for a leader, because the cluster may be lost."""
        cluster = self.site.cluster
        leader = cluster.partition("orders", 0, cluster[1]).get("LeaderId", 1)
        return self.site.connect(cluster[max(leader, 1)].secure)

    def step(self):
        number, self.next = self.next, self.next + 1
        with contextlib.suppress(OSError, Closed):
            self.sent[number] = self.encode(number)
            self.connection = self.connection or self.connect()
            error = calls.produce(self.connection, "orders", records.batch(
                [self.sent[number]]))["ErrorCode"]
            assert error in {0, *RETRIABLE}, error
            if not error:
                self.acked.append(number)
                return
        self.disconnect()

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def wait_more(self, count=30):
        wanted = len(self.acked) + count
        until("more orders", lambda: self.error or len(self.acked) >= wanted)
        assert not self.error


class Mailer(Worker):
    """Finishes most jobs, and holds each seventh."""
    INTERVAL = 0.02

    def __init__(self, site, done):
        self.member, self.done = site.member(), done
        until("the queue has begun", lambda: self.member.fetch() is not None
              and len(site.rows("sql", "select * from queue_positions")) == 3)
        super().__init__()

    def step(self):
        jobs = [job for job in self.member.fetch() if number_of(job.value) % 7]
        self.done.update(number_of(job.value) for job in jobs)
        self.member.try_acknowledge(jobs)


class Analyst(Worker):
    """Reads all orders from each broker again and again."""
    INTERVAL = 0.2

    def __init__(self, site):
        self.site, self.seen = site, set()
        super().__init__()

    def step(self):
        for node in self.site.cluster.running():
            with (contextlib.suppress(OSError, Closed, secure.LoginFailed),
                  self.site.connect(node.secure, "analyst") as connection):
                for lane in LANES:
                    part = txn.fetch(connection, "orders", 0, lane)
                    assert EMAIL.encode() not in (part["Records"] or b"")
                    self.seen.update(number_of(value)
                                     for _, _, value in txn.visible(part))

    def wait_sees(self, number):
        until(f"the analyst sees order {number}",
              lambda: self.error or number in self.seen)
        assert not self.error


@pytest.fixture
def running():
    """Ends the workers that it was given."""
    workers = []
    yield lambda worker: workers.append(worker) or worker
    for worker in workers:
        worker.ended.set()


def send_orders(site, first):
    customers = Customers(site, first)
    try:
        customers.wait_more()
    finally:
        customers.finish()
        customers.disconnect()
    return customers


def check_orders(site, sent):
    """The shop gets its own bytes. Other readers get a mask, and the fields of
    the right schema. Each customer has one partition."""
    lanes = site.read("orders")
    stored = [value for lane in lanes for _, _, value in lane]
    numbers = sorted(map(number_of, stored))
    assert stored == [sent[number_of(value)] for value in stored]
    assert len(set(numbers)) == len(numbers)
    assert sum(len({number_of(value) % CUSTOMERS for _, _, value in lane})
               for lane in lanes) == CUSTOMERS
    assert [value for lane in site.read("orders", "analyst")
            for _, _, value in lane] == [
        value.replace(bytes([2 * len(EMAIL)]) + EMAIL.encode(), b"\6***")
        for value in stored]
    decoded = [row["decoded"] for row in site.rows(
        "consume", "orders", "--to", "end")]
    assert [json.loads(text) for text in sorted(
        decoded, key=lambda text: number_of(text.encode()))] == [
            order(number, "***") for number in numbers]


def take_open_jobs(site, done):
    """Each order that no worker has finished must arrive. Returns the jobs that
    arrived too, although they were finished."""
    waiting, arrived = set(site.numbers("orders")) - done, set()
    with site.member() as member:
        def work():
            jobs = member.fetch()
            member.try_acknowledge(jobs)
            arrived.update(number_of(job.value) for job in jobs)
            return not jobs and waiting <= arrived

        with contextlib.suppress(TimeoutError):
            until("all open jobs arrive", work)
    assert not waiting - arrived
    return arrived & done


def wait_counted(site, numbers):
    until("the pipeline counts the last orders",
          lambda: set(numbers) <= set(site.numbers("counts")))


def check_counts(site, says=""):
    """The output repeats or lacks orders only as far as the pipeline said. It
    may have orders that were not copied."""
    outputs = collections.Counter(site.numbers("counts"))
    orders = set(site.numbers("orders"))
    bound = re.search(r'"counts" will get up to (\d+) record', says)
    assert outputs.total() - len(outputs) <= (int(bound[1]) if bound else 0)
    assert orders <= outputs.keys() or '"counts" will lack' in says
    if not says:
        counts = collections.defaultdict(list)
        for lane in site.read("counts"):
            for _, customer, value in lane:
                counts[customer].append(int(value.split()[1]))
        for found in counts.values():
            assert found == list(range(1, len(found) + 1))


def let_pipeline_go_on(site):
    """Returns its error, if it needs an operator's decision."""
    def settled():
        row = site.pipeline()
        return (row["state"] == "running" or
                "accept-loss" in (row["error"] or "")) and row

    row = until("the pipeline runs, or names a command", settled)
    if row["state"] == "running":
        return ""
    assert row["state"] == "failing"
    assert "`tidemark cluster accept-loss count`" in row["error"]
    site.run("cluster", "accept-loss", "count", "--yes")
    return row["error"]


@pytest.mark.parametrize("sync_ms,behind", [
    (0, None), *(pytest.param(*case, marks=pytest.mark.slow) for case in (
        (20, None), (20, "counts"), (20, "count.state"), (20, "orders")))])
def test_the_standby_takes_over_from_a_lost_cluster(
        new_cluster, running, sync_ms, behind):
    """behind: a topic whose copy ends well before the others."""
    main, done = Site(new_cluster, 1), set()
    mailer = running(Mailer(main, done))
    customers = running(Customers(main, 0))
    standby = Site(new_cluster, 3, main, sync_ms)
    analyst = running(Analyst(standby))
    standby.wait_copying()
    analyst.wait_sees(customers.acked[-1])
    assert standby.pipeline()["state"] == "waiting"

    standby.cluster.controller().kill()
    customers.wait_more()
    standby.start()
    standby.cluster.wait_in_sync()
    standby.wait_copying()
    analyst.wait_sees(customers.acked[-1])
    until("the queue's progress is copied", lambda: standby.rows(
        "sql", "select * from queue_positions where next_offset > 0"))

    if behind:
        standby.cluster.configure(
            SHOP + main.mirror(f'except = {{ "{behind}" }}'))
        for node in standby.cluster:
            node.reload()
        customers.wait_more(200)

    # A silent broker lets the partitions of the copy end at different times.
    silent = standby.cluster.others(standby.cluster.controller())[0]
    silent.pause()
    customers.wait_more()
    main.cluster[1].kill()
    silent.resume()
    for worker in customers, mailer:
        worker.finish()
    mailer.member.disconnect()
    copied = set(analyst.seen)
    print(standby.run("mirror", "promote", "old", "--force", "--yes").stdout)
    kept = {topic: standby.read(topic) for topic in ("orders", "counts")}
    says = let_pipeline_go_on(standby)

    later = send_orders(standby, 1_000_000)
    analyst.wait_sees(later.acked[-1])
    analyst.finish()
    wait_counted(standby, later.acked)
    check_counts(standby, says)
    check_orders(standby, customers.sent | later.sent)
    repeated = take_open_jobs(standby, done)
    assert (done & copied) - repeated, "all finished jobs ran again"
    assert copied <= set(standby.numbers("orders"))
    main.start()
    for copy, whole in zip(kept["orders"], main.read("orders"), strict=True):
        assert copy == whole[:len(copy)]
    if lacks := re.search(r"will lack the records of (\d+)", says):
        until("the main cluster has the missing output", lambda: int(
            lacks[1]) <= ends(main.read("counts")) - ends(kept["counts"]))


@pytest.mark.slow
def test_a_planned_failover_and_the_way_back_lose_nothing(new_cluster, running):
    old, sent, done = Site(new_cluster, 3, sync_ms=20), {}, set()
    for first in 0, 1_000_000:
        new = Site(new_cluster, 3, old, sync_ms=20)
        analyst = running(Analyst(new))
        mailer = running(Mailer(old, done))
        sent |= send_orders(old, first).sent
        new.wait_copying()
        mailer.finish()
        mailer.member.close()
        later = send_orders(old, first + 1000)
        sent |= later.sent
        until("the drill passes", lambda site=new: not site.run(
            "mirror", "promote", "old", "--dry-run", status=None).returncode)
        said = new.run("mirror", "promote", "old", "--yes").stdout
        assert 'Pipeline "count" is running.' in said
        assert new.read("orders") == old.read("orders")
        for node in old.cluster:
            node.kill()

        analyst.wait_sees(later.acked[-1])
        analyst.finish()
        wait_counted(new, new.numbers("orders"))
        check_counts(new)
        check_orders(new, sent)
        take_open_jobs(new, done)
        done.update(new.numbers("orders"))
        old = new
