"""The requests that many tests make, each as a function of a connection.

They use one version that Kafka's own clients use; a test of the versions
writes its requests out."""
import json
import socket
import struct
import time

import records


def without_heartbeats(rows):
    """A job that takes more than 250 ms adds rows that only say so."""
    return [row for row in rows if row.get("running") is not True
            or len(row) > 1]


def ask(path, *requests):
    """All lines of the answers of admin.sock, without heartbeats."""
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(60)
        s.connect(str(path))
        s.sendall(b"".join(json.dumps(r).encode() + b"\n" for r in requests))
        s.shutdown(socket.SHUT_WR)
        with s.makefile() as lines:
            return without_heartbeats(map(json.loads, lines))


def verb_piece(connection, line=b""):
    """One request 10000: starts a verb, or asks for more of its answer."""
    frame = struct.pack(">hhihi", 10000, 0, 7, -1, len(line)) + line
    connection.socket.sendall(struct.pack(">i", len(frame)) + frame)
    correlation, body = connection.receive_frame()
    assert (correlation, body[:4]) == (7, struct.pack(">i", len(body) - 4))
    return body[4:]


def verb(connection, name, **members):
    """All lines of a verb's answer over request 10000, without heartbeats and
    the raw bytes behind its rows."""
    line = json.dumps({"verb": name, **members}).encode() + b"\n"
    data, lines = verb_piece(connection, line), []
    while not lines or next(iter(lines[-1]), "") not in ("done", "error"):
        first, end, rest = data.partition(b"\n")
        if end and len(rest) >= json.loads(first).get("attached", 0):
            lines.append(json.loads(first))
            data = rest[lines[-1].get("attached", 0):]
        else:
            data += (more := verb_piece(connection))
            assert more, f"the answer was cut off: {lines[-3:]}"
    return without_heartbeats(lines)


def verb_rows(connection, name, **members):
    """The lines of a verb that may never end, as they come, without those that
    only say that it runs. It fails after a minute without another line."""
    line = json.dumps({"verb": name, **members}).encode() + b"\n"
    data, deadline = verb_piece(connection, line), time.monotonic() + 60
    while True:
        *lines, data = data.split(b"\n")
        for row in map(json.loads, lines):
            if "running" not in row:
                yield row
                deadline = time.monotonic() + 60
        assert time.monotonic() < deadline, f"{name} sends no row"
        data += verb_piece(connection)


def topic_id(connection, topic):
    answer = connection.call("Metadata", 12, Topics=[{"Name": topic}])
    return answer["Topics"][0]["TopicId"]


def create(connection, topic, partitions=1, **configs):
    """Creates a topic; its part of the answer."""
    answer = connection.call("CreateTopics", 7, timeoutMs=10000, Topics=[{
        "Name": topic, "NumPartitions": partitions, "ReplicationFactor": 1,
        "Configs": [{"Name": n, "Value": v} for n, v in configs.items()]}])
    made = answer["Topics"][0]
    assert made["ErrorCode"] == 0, made
    return made


def delete(connection, topic):
    answer = connection.call("DeleteTopics", 5, TimeoutMs=10000,
                             TopicNames=[topic])
    assert answer["Responses"][0]["ErrorCode"] == 0, answer


def producer_id(connection):
    answer = connection.call("InitProducerId", 4, TransactionalId=None,
                             TransactionTimeoutMs=1000)
    assert answer["ErrorCode"] == 0 and answer["ProducerEpoch"] == 0, answer
    return answer["ProducerId"]


def to_produce(topic, data, partition=0, acks=-1, timeout_ms=10000):
    """The fields of a Produce request of one partition."""
    return {"Acks": acks, "TimeoutMs": timeout_ms, "TopicData": [
        {"Name": topic, "PartitionData": [
            {"Index": partition, "Records": data}]}]}


def produce(connection, topic, data, version=9, partition=0, acks=-1, **extra):
    """Produces bytes as they are; the partition's part of the answer."""
    answer = connection.call("Produce", version, **to_produce(
        topic, data, partition, acks), **extra)
    return answer["Responses"][0]["PartitionResponses"][0]


def append(connection, topic, *batches, partition=0):
    """Produces good batches, each in a request of its own."""
    for one in batches:
        part = produce(connection, topic, one, partition=partition)
        assert part["ErrorCode"] == 0, part


def to_fetch(topic, offset=0, version=11, *, wait=0, low=0, high=1 << 26,
             part_high=1 << 26, epoch=-1, partition=0):
    """The fields of a Fetch request of one partition."""
    wanted = {"Partition": partition, "FetchOffset": offset,
              "PartitionMaxBytes": part_high}
    if version >= 9:
        wanted["CurrentLeaderEpoch"] = epoch
    return {"ReplicaId": -1, "MaxWaitMs": wait, "MinBytes": low,
            "MaxBytes": high,
            "Topics": [{"Topic": topic, "Partitions": [wanted]}]}


def fetch(connection, topic, offset=0, version=11, **limits):
    """The partition's part of the answer."""
    answer = connection.call("Fetch", version, **to_fetch(
        topic, offset, version, **limits))
    return answer["Responses"][0]["Partitions"][0]


def offsets(part):
    """The offsets of the records in a part of a Fetch answer."""
    return [o for b in records.batches(part["Records"] or b"")
            for o, _, _ in b.records()]


def look_up(connection, topic, when, version=4):
    """(offset, timestamp) that ListOffsets gives for a time or a name."""
    answer = connection.call("ListOffsets", version, ReplicaId=-1, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": 0, "Timestamp": when}]}])
    part = answer["Topics"][0]["Partitions"][0]
    assert part["ErrorCode"] == 0, part
    return part["Offset"], part["Timestamp"]


def commit(connection, group, topic, offset, partition=0, **member):
    """Commits one offset; the error."""
    answer = connection.call("OffsetCommit", 7, GroupId=group, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": partition, "CommittedOffset": offset,
             "CommittedMetadata": "note"}]}], **member)
    return answer["Topics"][0]["Partitions"][0]["ErrorCode"]


def committed(connection, group):
    """{(topic, partition): offset} of all that a group has committed."""
    answer = connection.call("OffsetFetch", 7, GroupId=group, Topics=None)
    return {(t["Name"], p["PartitionIndex"]): p["CommittedOffset"]
            for t in answer["Topics"] for p in t["Partitions"]}


def led(raw, topic, partitions):
    """Whether all partitions answer: Apache Kafka's CreateTopics does not
    wait for their leaders."""
    answer = raw.call("ListOffsets", 1, ReplicaId=-1, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": p, "Timestamp": -1}
            for p in range(partitions)]}])
    return all(p["ErrorCode"] == 0 for p in answer["Topics"][0]["Partitions"])


def topics(connection):
    answer = connection.call("Metadata", 12, Topics=None)
    return {t["Name"]: (t["TopicId"], len(t["Partitions"]))
            for t in answer["Topics"]}


def trim(raw, topic, offset, version=2, partition=0):
    """(low watermark, error) of a DeleteRecords of one partition."""
    answer = raw.call("DeleteRecords", version, TimeoutMs=10000, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": partition, "Offset": offset}]}])
    part = answer["Topics"][0]["Partitions"][0]
    return part["LowWatermark"], part["ErrorCode"]


def delete_records(raw, topic, offset):
    raw.call("DeleteRecords", 1, TimeoutMs=10000, Topics=[{
        "Name": topic,
        "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}])
