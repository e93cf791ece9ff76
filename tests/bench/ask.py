"""The few requests that the runner itself makes, as bytes."""
import pathlib
import socket
import struct
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from waiting import until  # noqa: E402

PRODUCE, LIST_OFFSETS, METADATA, OFFSET_COMMIT, API_VERSIONS = 0, 2, 3, 8, 18
CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_QUORUM = 19, 20, 55
FETCH, DELETE_RECORDS, CREATE_ACLS, INCREMENTAL_ALTER_CONFIGS = 1, 21, 30, 44
ALTER_PARTITION_REASSIGNMENTS = 45
TOPIC_RESOURCE, GROUP_RESOURCE = 2, 32
# One record, "x", without a time. Its offset is in no checksum.
BATCH = bytes.fromhex(
    "0000000000000000000000390000000002dc16b1e2000000000000ffffffffff"
    "ffffffffffffffffffffffffffffffffffffffffffffffffff000000010e0000"
    "0001027800")


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def ask(port, key, version, body=b"", timeout=120):
    """Sends one request, gives the answer without its header."""
    request = struct.pack(">hhih", key, version, 1, -1) + body
    with socket.create_connection(("127.0.0.1", port), timeout) as s:
        s.settimeout(timeout)
        s.sendall(struct.pack(">i", len(request)) + request)
        answer, size = b"", 0
        while len(answer) < 4 or len(answer) < 4 + size:
            got = s.recv(65536)
            if not got:
                raise ConnectionError(f"request {key} was not answered")
            answer += got
            size = struct.unpack_from(">i", answer)[0]
        return answer[8:]


def first_answer(port, started, limit_s=60):
    """Milliseconds from started to the first answer, asked without a pause."""
    while True:
        try:
            ask(port, API_VERSIONS, 0, timeout=1)
            return (time.monotonic() - started) * 1e3
        except OSError:
            if time.monotonic() - started > limit_s:
                raise
            time.sleep(0.0002)


def wait_for(what, ready, limit_s=400, pause_s=0.01):
    """Returns the first true result. A request that fails counts as false."""
    return until(ready, limit_s, pause=pause_s, what=what,
                 ignore=(OSError, RuntimeError), error=TimeoutError)


def wait_for_leader(port, topic, partitions=1):
    wait_for(f"the broker leads {topic}",
             lambda: record_count(port, topic, range(partitions)) >= 0)


def broker_count(port):
    return struct.unpack_from(">i", ask(port, METADATA, 1, bytes(4)))[0]


def leader_and_in_sync(port, topic):
    """The leader of a topic's only partition, and its number of in-sync
    replicas."""
    answer = ask(port, METADATA, 4, struct.pack(">i", 1) + text(topic) + b"\0")
    # No error, the name, not internal, one partition.
    _, found, rest = answer.partition(
        b"\0\0" + text(topic) + struct.pack(">?i", False, 1))
    if not found:
        return -1, 0
    _, _, leader, replicas = struct.unpack_from(">hiii", rest)
    return leader, struct.unpack_from(">i", rest, 14 + 4 * replicas)[0]


def describe_quorum(port):
    """The controller and its term. Kafka's Metadata names a random broker in
    the controller's place."""
    # Compact arrays of one topic and one partition; the zeros are empty tags.
    partition = b"\x02\x13__cluster_metadata\x02" + struct.pack(">i", 0)
    answer = ask(port, DESCRIBE_QUORUM, 0, b"\0" + partition + b"\0\0\0")
    code, leader, term = struct.unpack_from(">hii",
                                            answer.partition(partition)[2])
    if code:
        raise RuntimeError(f"no controller: error {code}")
    return leader, term


def create_topic(port, topic, configs, partitions=1, replicas=(), copies=1):
    """With replicas, it has one partition on these brokers."""
    body = struct.pack(">i", 1) + text(topic)
    if replicas:
        body += struct.pack(f">ihiii{len(replicas)}i", -1, -1, 1, 0,
                            len(replicas), *replicas)
    else:
        body += struct.pack(">ihi", partitions, copies, 0)
    body += struct.pack(">i", len(configs))
    for name, value in configs.items():
        body += text(name) + text(value)
    answer = ask(port, CREATE_TOPICS, 2, body + struct.pack(">i?", 100000, 0))
    code = struct.unpack_from(">h", answer, 8 + len(text(topic)))[0]
    if code:
        raise RuntimeError(f"topic {topic} was not made: error {code}")


def set_config(port, topic, name, value, resource=TOPIC_RESOURCE):
    body = struct.pack(">ib", 1, resource) + text(topic)
    body += struct.pack(">i", 1) + text(name) + b"\0" + text(value) + b"\0"
    answer = ask(port, INCREMENTAL_ALTER_CONFIGS, 0, body)
    code = struct.unpack_from(">h", answer, 8)[0]
    if code:
        raise RuntimeError(f"{name} of {topic} was not set: error {code}")


def move(port, topic, broker):
    """Begins to move partition 0, which then has only this replica."""
    # Compact arrays of one topic, partition and replica; zeros are empty tags.
    name = bytes([len(topic) + 1]) + topic.encode()
    body = b"\0" + struct.pack(">ib", 100000, 2) + name
    body += struct.pack(">bibi", 2, 0, 2, broker) + bytes(3)
    answer = ask(port, ALTER_PARTITION_REASSIGNMENTS, 0, body)
    if not answer.partition(name)[2].startswith(struct.pack(">bih", 2, 0, 0)):
        raise RuntimeError(f"{topic} does not move: {answer}")


def allow_topics(port, principal):
    """Allows all operations on all topics. Returns whether that worked."""
    literal, everything, allow = 3, 2, 3
    body = struct.pack(">ib", 1, TOPIC_RESOURCE) + text("*") + bytes([literal])
    body += text(principal) + text("*") + bytes([everything, allow])
    return struct.unpack_from(">h", ask(port, CREATE_ACLS, 1, body), 8)[0] == 0


def produce_to_all(port, topic, partitions):
    """A record to each, in one request; acks=all."""
    body = struct.pack(">hhii", -1, -1, 60000, 1) + text(topic)
    body += struct.pack(">i", partitions) + b"".join(
        struct.pack(">ii", i, len(BATCH)) + BATCH for i in range(partitions))
    answer = ask(port, PRODUCE, 3, body, timeout=90)
    at = 8 + len(text(topic))
    for index, code, _, _ in struct.iter_unpack(
            ">ihqq", answer[at:at + partitions * 22]):
        if code:
            raise RuntimeError(f"partition {index}: error {code}")


def record_count(port, topic, partitions):
    """The sum of the end offsets of these partitions."""
    body = struct.pack(">ii", -1, 1) + text(topic)
    body += struct.pack(">i", len(partitions)) + b"".join(
        struct.pack(">iq", i, -1) for i in partitions)
    answer = ask(port, LIST_OFFSETS, 1, body)[8 + len(text(topic)):]
    count = 0
    for index, code, _, offset in struct.iter_unpack(">ihqq", answer):
        if code:
            raise RuntimeError(f"partition {index}: error {code}")
        count += offset
    return count


def commit_to_all(port, group, topic, partitions, offset):
    """Commits the same offset for each partition, without being a member."""
    body = text(group) + struct.pack(">ihqi", -1, 0, -1, 1) + text(topic)
    body += struct.pack(">i", partitions) + b"".join(
        struct.pack(">iqh", i, offset, 0) for i in range(partitions))
    answer = ask(port, OFFSET_COMMIT, 2, body)
    for index, code in struct.iter_unpack(">ih", answer[8 + len(text(topic)):]):
        if code:
            raise RuntimeError(f"partition {index}: error {code}")


def fetch(port, topic, offset):
    """Waits for this offset of partition 0, and returns the raw answer."""
    body = struct.pack(">iiiibi", -1, 60000, 1, 1 << 20, 0, 1) + text(topic)
    body += struct.pack(">iiqi", 1, 0, offset, 1 << 20)
    return ask(port, FETCH, 4, body)


def delete_records(port, topic, partitions):
    """Deletes all records, unless the broker refuses."""
    body = struct.pack(">i", 1) + text(topic) + struct.pack(">i", partitions)
    body += b"".join(struct.pack(">iq", i, -1) for i in range(partitions))
    ask(port, DELETE_RECORDS, 1, body + struct.pack(">i", 30000))


def delete_topic(port, topic):
    body = struct.pack(">i", 1) + text(topic) + struct.pack(">i", 30000)
    ask(port, DELETE_TOPICS, 1, body)
