"""Every client family with a serializer: what it reports for each verdict (the
table in plugins/REFERENCE.md), and where its records are after retries."""
import subprocess

import pytest

import clients
from clients import Record
from partitioners import AT_LEAST_ONCE, check_offsets
from proxy import Cut, Proxy
from serving import serving
from sifting import OBEY

pytestmark = pytest.mark.ours

CASES = [(client, codec) for client in clients.ALL
         for codec in ("none", *client.codecs)]
# Each test has a partition of its own.
CONFIG = """
topics = {
  orders = { partitions = CASES, serializers = { { "json-schema",
    schema = { required = { "id" } }, on_error = "dead_letter" } } },
  strict = { partitions = 11, serializers = { "obey" } },
  lenient = { partitions = 10, serializers = { "obey" }, dead_letter = {} },
}
""".replace("CASES", str(len(CASES)))
REASON = "rejected by serializer obey: plugins/obey.lua:3: it is bad"
# The error of a rejected record, and whether the client shows REASON with it.
REPORTS = {
    clients.JAVA: ("InvalidRecordException", True),
    clients.KAFKA_PYTHON_3: ("InvalidRecordError", True),
    clients.KAFKA_PYTHON_2: ("PolicyViolationError", False),
    clients.CONFLUENT: ("INVALID_RECORD", False),
    clients.KCAT: ("Policy violation", False),
    clients.AIOKAFKA: ("PolicyViolationError", False),
    clients.KAFKAJS: ("POLICY_VIOLATION", False),
    clients.PLATFORMATIC: ("INVALID_RECORD", True),
    clients.FRANZ: ("INVALID_RECORD", False),
    clients.SARAMA: ("Failed to deliver", False),
}
SENDERS = [*((client, 1) for client in clients.ALL),
           (clients.KAFKA_PYTHON_3, 0)]
# After any final error these fail the records in their buffers too.
GIVE_UP = ((clients.FRANZ, 1),)


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("clients"), {"obey": OBEY}) as served:
        served.config(CONFIG)
        served.run("apply", "--yes")
        yield served.broker


def read(broker, topic, partition):
    """The values of a partition in any codec. No offset may be skipped."""
    done = subprocess.run(
        ["kcat", "-C", "-b", broker.bootstrap, "-t", topic, "-e", "-p",
         str(partition), "-o", "0", "-f", "%o %s\n", "-X",
         "fetch.wait.max.ms=10"], check=True, capture_output=True, timeout=60)
    lines = [line.split(b" ", 1) for line in done.stdout.splitlines()]
    assert [int(offset) for offset, _ in lines] == list(range(len(lines)))
    return [value for _, value in lines]


def plain(values):
    return [Record(b"k", value, []) for value in values]


@pytest.mark.parametrize("client,codec", CASES,
                         ids=lambda one: getattr(one, "name", one))
@pytest.mark.slow(cover="client,codec")
def test_ten_of_a_thousand_are_dead_letters(broker, client, codec):
    """The first answer is lost with its connection. Without compression, the
    second one is lost with the broker."""
    faults = [lambda: None]
    options = {"codec": codec}
    if codec == "none":
        faults.append(lambda: (broker.kill(), broker.restart()))
        options = {}

    def lose(_):
        if faults:
            faults.pop(0)()
            raise Cut

    lane = CASES.index((client, codec))
    sent = [b'{"%s": %4d}' % (b"no" if n % 100 == 7 else b"id", n)
            for n in range(1000)]
    with Proxy(broker.bootstrap, answers={"Produce": lose}) as proxy:
        client.produce(proxy.bootstrap, "orders", plain(sent), partition=lane,
                       idempotent=1, retries=20, linger_ms=20, **options)
    assert not faults
    for topic, word in (("orders", b"id"), ("orders.dlq", b"no")):
        found = read(broker, topic, lane)
        assert (sorted(set(found)) if client in AT_LEAST_ONCE else found) == [
            value for value in sent if word in value]


def test_all_verdicts_but_reject_are_a_success(broker, client):
    lane = clients.ALL.index(client)
    told = client.produce(
        broker.bootstrap, "lenient",
        plain([b"drop", b"dead", b"keep", b"change", b"mark"]),
        partition=lane, offsets=1)
    check_offsets(client, [offset for _, offset in told[:2]])
    assert read(broker, "lenient", lane) == [b"keep", b"CHANGE", b"mark"]
    assert read(broker, "lenient.dlq", lane) == [b"dead"]


@pytest.mark.parametrize("client,idempotent", SENDERS,
                         ids=lambda one: getattr(one, "name", one))
def test_a_rejected_record_raises(broker, client, idempotent):
    """Each record is so large that it makes a batch of its own."""
    lane = SENDERS.index((client, idempotent))
    words = [b"one", b"bad", b"two", b"bad", b"bad", b"six", b"ten"]
    data = "".join(clients.pack_record(record, lane) + "\n" for record in plain(
        word + b" " * 600_000 for word in words))
    singly = ["singly=1"] if client.source == "npm" else []
    with client.start("produce", broker.bootstrap, "strict", *singly,
                      f"idempotent={idempotent}", stdin=subprocess.PIPE,
                      stderr=subprocess.PIPE) as process:
        try:
            _, said = process.communicate(data, 60)
        finally:
            process.kill()
    found = [value[:3] for value in read(broker, "strict", lane)]
    error, has_reason = REPORTS[client]
    assert process.returncode != 0 and error in said, said
    assert (REASON in said) == has_reason, said
    assert REASON in broker.log()
    if (client, idempotent) in GIVE_UP:
        assert found[0] == b"one" and b"bad" not in found
    else:
        assert found == [word for word in words if word != b"bad"]
