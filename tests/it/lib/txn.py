"""A transactional producer and a committed reader on the raw client.

The producer speaks both protocols. The old one adds partitions and groups with
requests of their own and keeps its epoch. The new one (KIP-890) adds them by
writing, and gets a new epoch with each EndTxn. Both work against Apache Kafka.

    p = Producer(bootstrap, "id", new=True).init()
    p.send("orders", b"a", b"b")
    p.send_offsets("group", {("input", 0): 7})
    p.commit()
    assert read(raw, "orders", until=2) == [b"a", b"b"]

`init`, `send`, `send_offsets`, `commit` and `abort` retry as a client does and
assert success. `init_producer_id`, `add_partitions`, `produce`, `add_offsets`,
`offset_commit` and `end_txn` send one request and return its error; their
keyword arguments replace fields of the request.
"""
import collections
import struct
import time
import uuid

import pytest

import calls
import records
from waiting import until
from wire import Connection

UNKNOWN_TOPIC_OR_PARTITION = 3
NOT_LEADER_OR_FOLLOWER = 6
OFFSET_METADATA_TOO_LARGE = 12
COORDINATOR_LOAD_IN_PROGRESS = 14
COORDINATOR_NOT_AVAILABLE = 15
NOT_COORDINATOR = 16
NOT_ENOUGH_REPLICAS = 19
ILLEGAL_GENERATION = 22
UNKNOWN_MEMBER_ID = 25
TOPIC_AUTHORIZATION_FAILED = 29
GROUP_AUTHORIZATION_FAILED = 30
INVALID_REQUEST = 42
OUT_OF_ORDER_SEQUENCE_NUMBER = 45
INVALID_PRODUCER_EPOCH = 47
INVALID_TXN_STATE = 48
INVALID_PRODUCER_ID_MAPPING = 49
INVALID_TRANSACTION_TIMEOUT = 50
CONCURRENT_TRANSACTIONS = 51
TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53
OPERATION_NOT_ATTEMPTED = 55
UNKNOWN_PRODUCER_ID = 59
FENCED_INSTANCE_ID = 82
INVALID_RECORD = 87
UNSTABLE_OFFSET_COMMIT = 88
PRODUCER_FENCED = 90
TRANSACTIONAL_ID_NOT_FOUND = 105
TRANSACTION_ABORTABLE = 120

MOVED = (COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR)
RETRIABLE = (*MOVED, COORDINATOR_LOAD_IN_PROGRESS, CONCURRENT_TRANSACTIONS,
             NOT_ENOUGH_REPLICAS, NOT_LEADER_OR_FOLLOWER)
CONTROL = 0x20
GROUP, TRANSACTION = 0, 1  # key types of FindCoordinator


class Producer:
    """One transactional id. `connect` makes a connection from an address, for
    example one that logs in. `software`: the name that each connection gives
    in ApiVersions; None: it gives none, like kafkajs."""

    def __init__(self, bootstrap, transactional_id, *, new=False,
                 timeout_ms=60000, connect=Connection, software="raw"):
        self.bootstrap, self.transactional_id = bootstrap, transactional_id
        self.new, self.timeout_ms = new, timeout_ms
        self.connect, self.software = connect, software
        self.id = self.epoch = -1
        self.sequences = collections.Counter()  # by (topic, partition)
        self.added = set()  # partitions and groups of this transaction
        self.connections = {}  # by address
        self.addresses = {}  # of coordinators and leaders

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        """Closes all connections. The next request opens a new one."""
        for connection in self.connections.values():
            connection.close()
        self.connections.clear()
        self.addresses.clear()

    def connection(self, address):
        if address not in self.connections:
            self.connections[address] = self.connect(address)
            if self.software:
                self.connections[address].call(
                    "ApiVersions", 3, ClientSoftwareName=self.software,
                    ClientSoftwareVersion="1")
        return self.connections[address]

    def coordinator(self, group=None):
        """The connection to the coordinator of this id, or of a group."""
        key = (TRANSACTION, self.transactional_id) if group is None else (
            GROUP, group)

        def find():
            found = self.connection(self.bootstrap).call(
                "FindCoordinator", 3, KeyType=key[0], Key=key[1])
            assert found["ErrorCode"] in (0, *RETRIABLE), found
            return not found["ErrorCode"] and "{Host}:{Port}".format(**found)

        if key not in self.addresses:
            self.addresses[key] = until(find)
        return self.connection(self.addresses[key])

    def leader(self, topic, partition=0):
        """The connection to the leader; to any broker if there is none."""
        if (topic, partition) not in self.addresses:
            answer = self.connection(self.bootstrap).call(
                "Metadata", 9, Topics=[{"Name": topic}],
                AllowAutoTopicCreation=False)
            leaders = [p["LeaderId"] for p in answer["Topics"][0]["Partitions"]
                       if p["PartitionIndex"] == partition]
            self.addresses[topic, partition] = next(
                ("{Host}:{Port}".format(**b) for b in answer["Brokers"]
                 if b["NodeId"] in leaders), self.bootstrap)
        return self.connection(self.addresses[topic, partition])

    def identity(self):
        return {"TransactionalId": self.transactional_id,
                "ProducerId": self.id, "ProducerEpoch": self.epoch}

    def take_epoch(self, answer):
        self.id, self.epoch = answer["ProducerId"], answer["ProducerEpoch"]
        self.sequences.clear()

    # One request each.

    def init_producer_id(self, version=4, **fields):
        answer = self.coordinator().call("InitProducerId", version, **{
            "TransactionalId": self.transactional_id,
            "TransactionTimeoutMs": self.timeout_ms, **fields})
        if answer["ErrorCode"] == 0:
            self.take_epoch(answer)
            self.added.clear()
        return answer["ErrorCode"]

    def add_partitions(self, *partitions, version=3, **fields):
        """partitions: (topic, index). Their errors, in the same order."""
        topics = collections.defaultdict(list)
        for topic, index in partitions:
            topics[topic].append(index)
        fields = {**self.identity(), **fields, "Topics": [
            {"Name": t, "Partitions": p} for t, p in topics.items()]}
        answer = self.coordinator().call("AddPartitionsToTxn", version, **{
            "V3AndBelow" + name: value for name, value in fields.items()})
        errors = {(t["Name"], p["PartitionIndex"]): p["PartitionErrorCode"]
                  for t in answer["ResultsByTopicV3AndBelow"]
                  for p in t["ResultsByPartition"]}
        self.added |= {p for p, error in errors.items() if error == 0}
        return [errors[p] for p in partitions]

    def batch(self, topic, *values, partition=0, **options):
        """The partition's next batch. options: those of records.batch()."""
        return records.batch(values, **{
            "attributes": records.TRANSACTIONAL,
            "producer": (self.id, self.epoch,
                         self.sequences[topic, partition]), **options})

    def produce_batch(self, topic, data, partition=0, version=None, **fields):
        """Sends bytes as they are; the partition's part of the answer."""
        return calls.produce(
            self.leader(topic, partition), topic, data,
            version or (12 if self.new else 9), partition,
            **{"TransactionalId": self.transactional_id, **fields})

    def produce(self, topic, *values, partition=0, version=None, **options):
        data = self.batch(topic, *values, partition=partition, **options)
        error = self.produce_batch(topic, data, partition, version)["ErrorCode"]
        if error == 0:
            self.sequences[topic, partition] += len(values)
        return error

    def add_offsets(self, group, version=3, **fields):
        error = self.coordinator().call("AddOffsetsToTxn", version, **{
            **self.identity(), "GroupId": group, **fields})["ErrorCode"]
        if error == 0:
            self.added.add(group)
        return error

    def offset_commit(self, group, offsets, version=None, metadata="",
                      **fields):
        """offsets: {(topic, index): offset}. Their errors, in that order."""
        topics = collections.defaultdict(list)
        for (topic, index), offset in offsets.items():
            topics[topic].append({
                "PartitionIndex": index, "CommittedOffset": offset,
                "CommittedMetadata": metadata})
        if version is None:
            version = 5 if self.new else 3
        answer = self.coordinator(group).call("TxnOffsetCommit", version, **{
            **self.identity(), "GroupId": group, **fields, "Topics": [
                {"Name": t, "Partitions": p} for t, p in topics.items()]})
        errors = {(t["Name"], p["PartitionIndex"]): p["ErrorCode"]
                  for t in answer["Topics"] for p in t["Partitions"]}
        return [errors[p] for p in offsets]

    def end_txn(self, commit, version=None, **fields):
        if version is None:
            version = 5 if self.new else 3
        answer = self.coordinator().call("EndTxn", version, **{
            **self.identity(), "Committed": commit, **fields})
        if answer["ErrorCode"] == 0:
            self.added.clear()
            if version >= 5:
                self.take_epoch(answer)
        return answer["ErrorCode"]

    def describe(self):
        """This id's part of DescribeTransactions."""
        return self.coordinator().call(
            "DescribeTransactions", 0,
            TransactionalIds=[self.transactional_id])["TransactionStates"][0]

    # As a client does it.

    def settled(self, request, *args, **fields):
        """Repeats one of the requests above while its error is retriable.
        Returns its last result."""
        def attempt():
            result = request(*args, **fields)
            errors = result if isinstance(result, list) else [result]
            if any(e in (*MOVED, NOT_LEADER_OR_FOLLOWER) for e in errors):
                self.addresses.clear()
            return not any(e in RETRIABLE for e in errors) and [result]

        return until(attempt)[0]

    def succeed(self, request, *args, **fields):
        result = self.settled(request, *args, **fields)
        assert not any(result if isinstance(result, list) else [result]), (
            f"{request.__name__}: error {result}")
        return self

    def init(self):
        return self.succeed(self.init_producer_id)

    def send(self, topic, *values, partition=0, **options):
        """One batch, acknowledged. options: those of records.batch()."""
        if not self.new and (topic, partition) not in self.added:
            self.succeed(self.add_partitions, (topic, partition))
        return self.succeed(self.produce, topic, *values, partition=partition,
                            **options)

    def send_offsets(self, group, offsets, **fields):
        if not self.new and group not in self.added:
            self.succeed(self.add_offsets, group)
        return self.succeed(self.offset_commit, group, offsets, **fields)

    def commit(self):
        return self.succeed(self.end_txn, True)

    def abort(self):
        return self.succeed(self.end_txn, False)

    def await_state(self, *states):
        """EndTxn is answered before the markers are written. They are stored
        when the state is CompleteCommit or CompleteAbort."""
        until(lambda: self.describe()["TransactionState"] in states)
        return self

    def await_markers(self):
        return self.await_state("CompleteCommit", "CompleteAbort", "Empty")


protocols = pytest.mark.parametrize("new", [False, True], ids=["old", "new"])


@pytest.fixture
def producer(bootstrap):
    """Makes initialized producers. Those of one name share an id."""
    stem, made = uuid.uuid4().hex, []

    def make(name="id", init=True, **options):
        made.append(Producer(bootstrap, f"{stem}-{name}", **options))
        return made[-1].init() if init else made[-1]

    yield make
    for one in made:
        one.close()


def marker(batch):
    """"commit" or "abort" for a marker, None for a batch of records."""
    if not batch.attributes & CONTROL:
        return None
    _, key, _ = next(batch.records())
    return ("abort", "commit")[struct.unpack(">hh", key)[1]]


def fetch(connection, topic, offset=0, partition=0, version=11, **limits):
    """The partition's part of a Fetch with read_committed."""
    answer = connection.call("Fetch", version, IsolationLevel=1, **(
        calls.to_fetch(topic, offset, version, partition=partition, **limits)))
    return answer["Responses"][0]["Partitions"][0]


def visible(part):
    """(offset, key, value) of the records that Java's consumer hands out for a
    part of a Fetch answer."""
    listed = sorted((a["FirstOffset"], a["ProducerId"])
                    for a in part["AbortedTransactions"] or [])
    aborted, shown = set(), []
    for batch in records.batches(part["Records"] or b""):
        while listed and listed[0][0] <= batch.base + batch.last_delta:
            aborted.add(listed.pop(0)[1])
        if marker(batch) == "abort":
            aborted.discard(batch.producer_id)
        elif not marker(batch) and not (
                batch.attributes & records.TRANSACTIONAL and
                batch.producer_id in aborted):
            shown += batch.records()
    return shown


def read(connection, topic, partition=0, offset=0, until=0):
    """The committed values up to the last stable offset. until: waits for at
    least so many values."""
    values, deadline = [], time.monotonic() + 60
    while True:
        waits = len(values) < until
        part = fetch(connection, topic, offset, partition, wait=200 * waits,
                     low=1)
        assert part["ErrorCode"] == 0, part
        values += [value for at, _, value in visible(part) if at >= offset]
        for batch in records.batches(part["Records"] or b""):
            offset = batch.base + batch.last_delta + 1
        if offset >= part["LastStableOffset"] and len(values) >= until:
            return values
        assert time.monotonic() < deadline, values


def last_stable_offset(connection, topic, partition=0):
    answer = connection.call(
        "ListOffsets", 4, ReplicaId=-1, IsolationLevel=1, Topics=[{
            "Name": topic, "Partitions": [
                {"PartitionIndex": partition, "Timestamp": -1}]}])
    part = answer["Topics"][0]["Partitions"][0]
    assert part["ErrorCode"] == 0, part
    return part["Offset"]


def stable_offset(connection, group, topic, partition=0):
    """(error, offset) of OffsetFetch with RequireStable."""
    answer = connection.call(
        "OffsetFetch", 7, GroupId=group, RequireStable=True,
        Topics=[{"Name": topic, "PartitionIndexes": [partition]}])
    assert answer["ErrorCode"] == 0, answer
    part = answer["Topics"][0]["Partitions"][0]
    return part["ErrorCode"], part["CommittedOffset"]
