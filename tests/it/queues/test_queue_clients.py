"""What applications see with the share consumers of real clients.

Apache Kafka needs group.share.min.record.lock.duration.ms=1000 for these."""
import contextlib
import functools
import itertools
import time

import pytest

import acls
import calls
import clients
import records
import share
import txn
import viewing
from kafka_tools import tool
from secure import BOSS, running
from serving import serving
from share import ACCEPT, REJECT, RELEASE, RENEW
from share_workers import CLIENTS, Worker, start_driver, work_together
from waiting import until
from wire import Connection

NOT_HELD = {"InvalidRecordStateException", "INVALID_RECORD_STATE"}


def each_client(*chosen, gate=()):
    return pytest.mark.parametrize("client", [
        pytest.param(client, id=client.name,
                     marks=() if client in gate else pytest.mark.slow)
        for client in chosen or CLIENTS])


def seen(jobs):
    return sorted((job.value, job.deliveries) for job in jobs)


def once(values):
    return sorted((str(value), 1) for value in values)


class Scene:
    """A topic, a group of the same name, and its workers."""

    def __init__(self, driver, bootstrap, name):
        self.driver, self.bootstrap, self.name = driver, bootstrap, name
        self.raw = Connection(bootstrap)
        self.workers = []

    def close(self):
        for worker in self.workers:
            worker.close()
        self.raw.close()

    def create(self, partitions=1, **configs):
        calls.create(self.raw, self.name, partitions)
        share.configure(self.raw, self.name, **{"start": "earliest", **configs})

    def put(self, values, partition=0, **options):
        """Kafka refuses the first writes to a new partition."""
        batch = viewing.packed([str(v).encode() for v in values], **options)
        until(lambda: not calls.produce(
            self.raw, self.name, batch, partition=partition)["ErrorCode"])

    def worker(self, topic=None, **options):
        self.workers.append(Worker(self.driver, self.bootstrap, self.name,
                                   topic or self.name, **options))
        return self.workers[-1]

    def lag(self):
        """The unfinished records of partition 0; -1 before a first fetch."""
        group, = self.raw.call("DescribeShareGroupOffsets", 1, Groups=[{
            "GroupId": self.name, "Topics": [
                {"TopicName": self.name, "Partitions": [0]}]}])["Groups"]
        return group["Topics"][0]["Partitions"][0]["Lag"]

    def assert_finished(self):
        until(lambda: self.lag() == 0)


@pytest.fixture(scope="module")
def driver_of():
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda c: stack.enter_context(start_driver(c)))


@pytest.fixture
def scene(client, driver_of, bootstrap, topic):
    with contextlib.closing(Scene(driver_of(client), bootstrap, topic)) as one:
        yield one


@each_client()
def test_the_next_poll_or_a_commit_accepts_records(scene):
    scene.create()
    worker = scene.worker(mode="implicit")
    for values in "abc", "def":
        scene.put(values)
        assert seen(worker.work(3)) == once(values)
    worker.commit()
    # Java may keep the acknowledgements of a poll for its next fetch.
    until(lambda: worker.poll() == [] and scene.lag() == 0)


@each_client(gate=(clients.CONFLUENT, clients.FRANZ))
def test_only_released_records_return(scene):
    scene.create()
    scene.put("abcde")
    kinds = {("b", 1): RELEASE, ("c", 1): REJECT, ("e", 1): RELEASE}
    jobs = scene.worker().work(
        7, lambda job: kinds.get((job.value, job.deliveries), ACCEPT))
    assert seen(jobs) == sorted([*once("abcde"), ("b", 2), ("e", 2)])
    scene.assert_finished()


@each_client(clients.JAVA, clients.FRANZ)
def test_a_renewed_record_outlasts_its_lock(scene, client):
    scene.create(lock_ms=4000)
    scene.put("a")
    worker = scene.worker(limit=1)
    jobs = worker.take()
    for _ in range(10):
        time.sleep(0.5)
        worker.finish(jobs, lambda _: RENEW)
        if client is clients.JAVA:  # its poll returns renewed records
            assert worker.take() == jobs
    worker.finish(jobs)
    scene.assert_finished()


@each_client()
def test_another_worker_gets_a_record_whose_lock_has_ended(scene):
    scene.create(lock_ms=3000)
    scene.put("a")
    late = scene.worker(limit=1)
    jobs = late.take()
    other = scene.worker(limit=1)
    assert seen(again := other.take()) == [("a", 2)]
    late.mark(jobs)
    assert late.try_commit() in NOT_HELD
    other.finish(again)
    scene.assert_finished()


@each_client()
def test_a_record_is_dropped_at_the_delivery_limit(scene):
    scene.create(deliveries=3)
    scene.put("a")
    jobs = scene.worker().work(3, lambda _: RELEASE)
    assert seen(jobs) == [("a", 1), ("a", 2), ("a", 3)]
    scene.assert_finished()


@each_client()
@pytest.mark.parametrize("end", ["killed", "closed"])
def test_the_records_of_an_ended_worker_return(scene, client, end):
    scene.create(lock_ms=600_000 if clients.OURS else 60_000)
    scene.put("abc")
    with start_driver(client) as driver:
        worker = Worker(driver, scene.bootstrap, scene.name, scene.name)
        assert seen(worker.take()) == once("abc")
        if end == "closed":
            worker.close()
    assert seen(scene.worker().work(3)) == [("a", 2), ("b", 2), ("c", 2)]
    scene.assert_finished()


@each_client()
def test_workers_share_one_partition(scene):
    scene.create()
    for first in range(0, 200, 5):
        scene.put(range(first, first + 5))
    workers = [scene.worker(limit=5) for _ in range(4)]
    held = [(worker, worker.take()) for worker in workers]
    jobs = [job for worker, some in held for job in worker.finish(some)]
    jobs += itertools.chain(*work_together(workers, 200 - len(jobs)))
    assert seen(jobs) == once(range(200))
    scene.assert_finished()


@each_client()
def test_a_group_starts_at_the_end_but_reads_added_partitions_whole(scene):
    scene.create(start=None)
    scene.put(["old"])
    worker = scene.worker()
    jobs = until(lambda: scene.put(["new"]) or worker.finish(worker.poll()))
    scene.raw.call("CreatePartitions", 3, TimeoutMs=10000, Topics=[
        {"Name": scene.name, "Count": 2, "Assignments": None}])
    scene.put(["added"], partition=1)
    while not any(job.partition for job in jobs):
        jobs += worker.work(1)
    assert set(seen(jobs)) == {("new", 1), ("added", 1)}


@each_client()
def test_a_group_starts_a_duration_ago(scene):
    scene.create(start="by_duration:PT1H")
    for minutes in 90, 30, 0:
        scene.put([minutes], timestamp=int(time.time() - 60 * minutes) * 1000)
    assert seen(scene.worker().work(2)) == once([30, 0])


@each_client()
def test_a_worker_reads_100_partitions(scene):
    scene.create(100)
    for partition in range(100):
        scene.put(range(partition, 2000, 100), partition)
    assert seen(scene.worker().work(2000)) == once(range(2000))


@each_client()
@pytest.mark.parametrize("limit", [0, 7])
def test_parts_of_large_batches_arrive_in_each_codec(scene, limit):
    """Tidemark cuts these batches for the limit, and for released records."""
    scene.create()
    values = []
    for codec in records.CODECS:
        values += ["".join(share.new_member_id() for _ in range(50))
                   for _ in range(40)]
        scene.put(values[-40:], codec=codec)
    jobs = scene.worker(limit=limit).work(220, lambda job: (
        RELEASE if (job.offset % 10, job.deliveries) == (3, 1) else ACCEPT))
    assert all(job.value == values[job.offset] for job in jobs)
    assert seen(jobs) == sorted(once(values) + [(v, 2) for v in values[3::10]])
    scene.assert_finished()


@each_client()
@pytest.mark.parametrize("isolation,wanted", [("read_uncommitted", "abcd"),
                                              ("read_committed", "acd")])
def test_markers_and_aborted_records_are_skipped(scene, isolation, wanted):
    scene.create(isolation=isolation)
    scene.put("a")
    with txn.Producer(scene.bootstrap, scene.name) as producer:
        producer.init()
        for value, end in (b"b", producer.abort), (b"c", producer.commit):
            producer.send(scene.name, value)
            end()
            producer.await_markers()
    scene.put("d")
    assert seen(scene.worker().work(len(wanted))) == once(wanted)
    scene.assert_finished()


@each_client()
def test_a_worker_goes_on_when_its_topic_is_created_again(scene, client):
    scene.create()
    scene.put("ab")
    worker = scene.worker()
    worker.work(2)
    calls.delete(scene.raw, scene.name)
    if client is clients.FRANZ:  # it keeps the old id, with Kafka too
        assert worker.try_poll() in ("ok", "UNKNOWN_TOPIC_ID")
        worker.close()
    else:
        assert worker.poll(2000) == []
    scene.raw.call("CreateTopics", 7, timeoutMs=10000, Topics=[{
        "Name": scene.name, "NumPartitions": 1, "ReplicationFactor": 1}])
    scene.put("c")
    worker = worker if worker.is_open else scene.worker()
    assert worker.work(1) == [(0, 0, 1, "c")]


@pytest.mark.slow
def test_kafka_console_share_consumer_releases_and_accepts(bootstrap, topic):
    with contextlib.closing(Scene(None, bootstrap, topic)) as scene:
        scene.create()
        scene.put("abc")
        for flags in ["--release"], []:
            out = tool("consumer.ConsoleShareConsumer", "--bootstrap-server",
                       bootstrap, "--topic", topic, "--group", topic,
                       "--max-messages", 3, *flags)
            assert out.split() == list("abc")
        scene.assert_finished()


@pytest.mark.ours
@each_client()
def test_a_worker_logs_in_and_needs_read_on_its_group(client):
    with running() as site, site.connect(BOSS) as boss:
        site.add_user("ann")
        calls.create(boss, "jobs")
        viewing.put(boss, "jobs", [b"a", b"b"])
        share.configure(boss, "mine", start="earliest")
        acls.create(boss, acls.acl("ann", acls.READ, "jobs"),
                    acls.acl("ann", acls.READ, "mine", acls.GROUP))
        with start_driver(site.client(client, "ann")) as driver:
            worker = Worker(driver, site.bootstrap, "mine", "jobs")
            assert seen(worker.work(2)) == once("ab")
            denied = Worker(driver, site.bootstrap, "other", "jobs")
            until(lambda: "AUTHORIZATION" in denied.try_poll().upper())


# Settings that only Tidemark has


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("queues"), {}) as one:
        yield one


@pytest.fixture
def declare(client, driver_of, site, topic):
    """Gives a scene whose group has these keys in `queue`."""
    def apply(keys, more=""):
        site.config(f'topics = {{ ["{topic}"] = {{ partitions = 1 }} }}\n'
                    f'groups = {{ ["{topic}"] = {{ queue = {{ '
                    f'start = "earliest", {keys} }} }} }}\n{more}')
        site.run("apply", "--yes")
        return one

    with contextlib.closing(
            Scene(driver_of(client), site.broker.bootstrap, topic)) as one:
        yield apply


@pytest.mark.ours
@each_client()
def test_other_records_pass_a_record_that_backs_off(declare):
    scene = declare('backoff = { "300ms", "1h" }')
    scene.put("a")
    worker = scene.worker()
    assert seen(worker.work(2, lambda _: RELEASE)) == [("a", 1), ("a", 2)]
    scene.put(range(5000))
    assert seen(worker.work(5000)) == once(range(5000))
    assert scene.lag() == 1


@pytest.mark.ours
@each_client()
def test_per_member_limits_a_worker_with_default_settings(declare):
    scene = declare("per_member = 1")
    scene.put(range(20))
    slow = scene.worker()
    assert seen(held := slow.take()) == once([0])
    fast = scene.worker(mode="implicit")
    for value in range(1, 20):
        assert seen(fast.take()) == once([value])
    slow.finish(held)
    until(lambda: fast.poll() == [] and scene.lag() == 0)


@pytest.mark.ours
@each_client()
def test_keys_keep_their_order_through_retries_and_dead_letters(declare):
    scene = declare('router = "by-key", backoff = { "20ms" }, deliveries = 3, '
                    "dead_letter = true")
    scene.put(range(40), key=[b"%d" % (n % 5) for n in range(40)])
    wanted = [(n, count + 1) for n in range(40)
              for count in range(min(n % 4 + 1, 3))]
    rounds = work_together(
        [scene.worker() for _ in range(3)], len(wanted),
        lambda job: RELEASE if job.deliveries <= job.offset % 4 else ACCEPT)
    assert all(len({job.offset % 5 for job in r}) == len(r) for r in rounds)
    for key in range(5):
        assert [(job.offset, job.deliveries) for job in itertools.chain(*rounds)
                if job.offset % 5 == key] == [
                    pair for pair in wanted if pair[0] % 5 == key]
    scene.assert_finished()
    letters = viewing.read(scene.raw, f"{scene.name}.dlq")
    assert sorted(int(value) for _, value in letters) == list(range(3, 40, 4))


@pytest.mark.ours
@each_client()
def test_a_worker_gets_only_the_records_of_its_view(declare, topic):
    scene = declare("", f'views = {{ ["{topic}.v"] = {{ from = "{topic}", '
                    f'{viewing.GERMAN}, select = {{ "id" }} }} }}')
    viewing.put(scene.raw, topic, viewing.orders("..."),
                viewing.orders(".x.xx.", 3), viewing.orders("x.", 9))
    jobs = scene.worker(f"{topic}.v").work(
        8, lambda job: RELEASE if job.deliveries == 1 else ACCEPT)
    assert sorted(jobs) == [(0, n, count, f'{{"id":{n}}}')
                            for n in (4, 6, 7, 9) for count in (1, 2)]
