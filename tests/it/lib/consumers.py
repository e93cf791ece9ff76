"""The consumer protocol by hand: members whose every step a test chooses."""
import io
import struct


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def blob(value):
    return struct.pack(">i", len(value)) + value


def partitions(by_topic):
    return struct.pack(">i", len(by_topic)) + b"".join(
        text(topic) + struct.pack(f">{len(ids) + 1}i", len(ids), *ids)
        for topic, ids in by_topic.items())


def subscription(topics, owned=None, rack=""):
    return (struct.pack(">hi", 3, len(topics)) + b"".join(map(text, topics)) +
            blob(b"") + partitions(owned or {}) + struct.pack(">i", -1) +
            text(rack))


def assignment(by_topic, user_data=b""):
    return struct.pack(">h", 1) + partitions(by_topic) + blob(user_data)


def read_assignment(data):
    """{topic: partitions}"""
    stream = io.BytesIO(data[2:])

    def number(size=4):
        return int.from_bytes(stream.read(size), "big")
    return {stream.read(number(2)).decode(): [number() for _ in range(number())]
            for _ in range(number())}


class Consumer:
    """Each step has two halves, because the answer may wait for others."""

    def __init__(self, connection, group, topics, protocol="range", rack=""):
        self.connection, self.group, self.topics = connection, group, topics
        self.protocol, self.rack, self.type = protocol, rack, "consumer"
        self.id, self.generation, self.members, self.owned = "", -1, [], {}

    def send_join(self, metadata=None):
        self.connection.send(
            "JoinGroup", 3, GroupId=self.group, SessionTimeoutMs=300_000,
            RebalanceTimeoutMs=300_000, MemberId=self.id,
            ProtocolType=self.type, Protocols=[{
                "Name": self.protocol, "Metadata": metadata or subscription(
                    self.topics, self.owned, self.rack)}])

    def receive_join(self):
        answer = self.connection.receive("JoinGroup", 3)
        assert answer["ErrorCode"] == 0, answer
        self.id, self.generation = answer["MemberId"], answer["GenerationId"]
        self.members = [member["MemberId"] for member in answer["Members"]]

    def send_sync(self, given=b""):
        """A leader gives these bytes to every member."""
        self.connection.send(
            "SyncGroup", 3, GroupId=self.group, GenerationId=self.generation,
            MemberId=self.id, Assignments=[
                {"MemberId": m, "Assignment": given} for m in self.members])

    def receive_sync(self):
        answer = self.connection.receive("SyncGroup", 3)
        assert answer["ErrorCode"] == 0, answer
        self.owned = read_assignment(answer["Assignment"])
        return answer["Assignment"]

    def heartbeat(self):
        return self.connection.call(
            "Heartbeat", 3, GroupId=self.group, GenerationId=self.generation,
            MemberId=self.id)["ErrorCode"]


def complete(members, given=b""):
    """Ends a rebalance that all have joined; gives their assignments."""
    for member in members:
        member.receive_join()
        member.send_sync(given)
    return [member.receive_sync() for member in members]


def rebalance(members, given=b""):
    for member in members:
        member.send_join()
    return complete(members, given)
