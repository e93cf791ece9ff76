"""What the workers of a queue get with default settings."""
import contextlib
import json
import pathlib
import time
from collections.abc import Callable, Iterator

import pytest

import calls
import clients
import txn
from launcher import Broker
from pipelines import Operator
from records import batch
from share import REJECT, RELEASE
from share_workers import Worker, start_driver
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

BY_CUSTOMER = "router = { 'by-key', field = 'customer' }"


class Site(Operator):
    """A broker, and confluent-kafka's workers in the group q."""

    def __init__(self, path: pathlib.Path, broker: Broker,
                 stack: contextlib.ExitStack) -> None:
        super().__init__(path, broker.dir())
        self.broker = broker
        self.driver = stack.enter_context(start_driver(clients.CONFLUENT))

    def declare(self, queue: str | None = None, topic: str = "",
                name: str = "q") -> None:
        self.apply(f"topics = {{ t = {{ {topic or 'partitions = 1'} }} }}\n" + (
            "" if queue is None else
            f"groups = {{ ['{name}'] = {{ queue = {{ {queue} }} }} }}"))

    def worker(self, topic: str = "t") -> Worker:
        """Returns once the queue has a position."""
        worker = Worker(self.driver, self.broker.bootstrap, "q", topic)
        until(lambda: not worker.poll() and self.rows(
            "sql", "select 1 from offsets where group_id = 'q'"))
        return worker

    def work(self, count: int) -> list[str]:
        worker = Worker(self.driver, self.broker.bootstrap, "q", "t")
        return [job.value for job in worker.work(count)]

    def topics(self) -> list[str]:
        return [row["name"]
                for row in self.rows("sql", "select name from topics")]

    def problems(self) -> str:
        return str(calls.ask(pathlib.Path(self.data, "admin.sock"),
                             {"verb": "live.problems"}))


@pytest.fixture
def site(start_broker: Callable[[], Broker],
         tmp_path: pathlib.Path) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path, start_broker(), stack)


@pytest.mark.parametrize("queue", [None, ""])
def test_the_jobs_of_a_failing_worker_become_dead_letters(
        site: Site, queue: str | None) -> None:
    site.declare(queue)
    worker = site.worker()
    assert site.topics() == ["t"]
    site.send("t", *range(20))
    worker.work(100, lambda _: RELEASE)
    until(lambda: "t.dlq" in site.topics())
    assert sorted(map(int, site.values("t.dlq", 20))) == list(range(20))
    assert "t.dlq" not in site.run("plan")


def test_a_dead_job_stays_if_its_topic_can_have_no_letters(site: Site) -> None:
    name = "t" * 249
    site.run("topic", "create", name, "--partitions", 1)
    worker = site.worker(name)
    site.send(name, "dead")
    worker.work(1, lambda _: REJECT)
    until(lambda: "is too long" in site.problems())
    site.send(name, "next")
    assert [job.value for job in worker.work(1)] == ["next"]
    assert site.rows("sql", "select offset, state from queue_records") == [
        {"offset": 0, "state": "dead"}]


def test_a_declared_queue_starts_at_its_first_declaration(site: Site) -> None:
    site.declare()
    site.send("t", "before")
    site.declare("", name="q*")
    site.send("t", "first")
    site.declare("lock = '1m'", name="q*")
    site.send("t", "second")
    site.declare("lock = '2m'")
    site.broker.kill()
    site.broker.restart()
    assert site.work(2) == ["first", "second"]


def test_old_timestamps_hide_no_job_of_a_new_topic(site: Site) -> None:
    site.declare("")
    with Connection(site.broker.bootstrap) as raw:
        calls.append(raw, "t", batch(
            [b"old"], timestamp=int(time.time() * 1000) - 3_600_000))
    site.send("t", "new")
    assert site.work(2) == ["old", "new"]


@pytest.mark.parametrize("queue, name", [
    (None, "q"), ("lock = '1m'", "*"), ("start = 'latest'", "q")])
def test_other_groups_start_at_their_first_fetch(
        site: Site, queue: str | None, name: str) -> None:
    site.declare(queue, name=name)
    site.send("t", "before")
    worker = site.worker()
    site.send("t", "after")
    assert [job.value for job in worker.work(1)] == ["after"]


def test_aborted_jobs_do_not_run(site: Site) -> None:
    site.declare()
    worker = site.worker()
    with txn.Producer(site.broker.bootstrap, "id") as producer:
        producer.init()
        producer.send("t", b"aborted")
        producer.abort()
        producer.send("t", b"committed")
        producer.commit()
    assert [job.value for job in worker.work(1)] == ["committed"]


@pytest.mark.parametrize("partitioner", [
    "", "partitioner = { 'by-field', field = 'region' }"])
def test_a_queue_waits_while_its_order_cannot_hold(site: Site,
                                                   partitioner: str) -> None:
    site.declare(BY_CUSTOMER, f"partitions = 4, {partitioner}")
    site.send("t", *({"key": f"k{n}", "value": json.dumps(
        {"customer": "ada", "region": n})} for n in range(8)))
    worker = site.worker()
    until(lambda: not worker.poll() and "by-field" in site.problems())
    assert '"by-field"' in site.run("apply", "--yes", code=1)
    site.declare("router = 'by-key'", f"partitions = 4, {partitioner}")
    assert len(worker.work(8)) == 8


@pytest.mark.parametrize("topic", [
    "partitions = 1",
    "partitions = 4, partitioner = { 'by-field', field = 'customer' }"])
def test_the_jobs_of_a_field_run_in_order(site: Site, topic: str) -> None:
    values = [f'{{"customer":"ada","n":{n}}}' for n in range(8)]
    site.declare(BY_CUSTOMER, topic)
    site.send("t", *({"key": value, "value": value} for value in values))
    assert site.work(8) == site.values("t")


BY_FIELD = "partitions = 2, partitioner = { 'by-field', field = 'customer' }"


def config(queue: str, topic: str) -> str:
    return (f"topics = {{ t = {{ {topic} }} }}\n"
            f"groups = {{ q = {{ queue = {{ {queue} }} }} }}")


@pytest.mark.parametrize("before, after", [
    (config("", "partitions = 2"), config(BY_CUSTOMER, "partitions = 2")),
    (config(BY_CUSTOMER, BY_FIELD),
     config(BY_CUSTOMER.replace("customer", "region"), BY_FIELD)),
    (config(BY_CUSTOMER, BY_FIELD),
     config(BY_CUSTOMER, "partitions = 2, partitioner = false")),
    (config(BY_CUSTOMER, "partitions = 1"),
     config(BY_CUSTOMER, "partitions = 2"))],
    ids=["new router", "other field", "no partitioner", "growth"])
def test_a_change_that_would_stop_a_queue_is_refused(
        start_broker: Callable[..., Broker], tmp_path: pathlib.Path,
        before: str, after: str) -> None:
    file = tmp_path / "config.lua"
    file.write_text(before)
    with contextlib.ExitStack() as stack:
        site = Site(tmp_path, start_broker(CONFIG=str(file)), stack)
        site.worker()
    file.write_text(after)
    told = site.run("plan", code=1)
    assert 'queue "q" would wait' in told and '"by-field"' in told
    site.broker.restart()
    site.send("t", '{"customer":"ada","region":1}')
    assert site.run("consume", "t", "--queue", "q", "--count", 1)
    assert ("'config'" in site.problems()) == ("partitions = 1" not in before)
    site.apply(config(BY_CUSTOMER, BY_FIELD))


def test_doctor_names_the_start_of_a_queue_that_skipped_jobs(
        site: Site) -> None:
    site.declare()
    site.send("t", "before")
    site.declare("")
    site.send("t", "after")
    assert site.work(1) == ["after"]
    told = " ".join(site.run("doctor", code=1).split())
    assert 'did not begin at the first record of topic "t"' in told
