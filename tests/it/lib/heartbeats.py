"""ConsumerGroupHeartbeat by hand: members whose every step a test chooses."""
import uuid

from waiting import until

NOT_AVAILABLE, NOT_COORDINATOR, UNKNOWN_MEMBER = 15, 16, 25


class Member:
    """Keeps the epoch and the partitions that the answers give it. `joins`:
    further fields of its join."""

    def __init__(self, connection, group, topics=(), version=1, **joins):
        self.connection, self.group, self.version = connection, group, version
        self.joins = {"SubscribedTopicNames": list(topics),
                      "RebalanceTimeoutMs": 300_000, **joins}
        self.id = uuid.uuid4().hex if version >= 1 else ""
        self.epoch, self.owned = 0, set()  # (topic id, index)

    def fields(self, **changed):
        owned = {}
        for topic, index in sorted(self.owned):
            owned.setdefault(topic, []).append(index)
        return {"GroupId": self.group, "MemberId": self.id,
                "MemberEpoch": self.epoch,
                "InstanceId": self.joins.get("InstanceId"),
                "TopicPartitions": [{"TopicId": t, "Partitions": p}
                                    for t, p in owned.items()],
                **(self.joins if self.epoch == 0 else {}), **changed}

    def ask(self, **changed):
        """The answer to a heartbeat, which the member ignores."""
        return self.connection.call("ConsumerGroupHeartbeat", self.version,
                                    **self.fields(**changed))

    def error(self, **changed):
        return self.ask(**changed)["ErrorCode"]

    def take(self, answer):
        assert answer["ErrorCode"] == 0, answer
        self.id, self.epoch = answer["MemberId"], answer["MemberEpoch"]
        if answer["Assignment"] is not None:
            self.owned = {(t["TopicId"], index)
                          for t in answer["Assignment"]["TopicPartitions"]
                          for index in t["Partitions"]}
        return self

    def beat(self, **changed):
        return self.take(self.ask(**changed))

    def leave(self):
        return self.beat(MemberEpoch=-1)

    @property
    def indexes(self):
        return sorted(index for _, index in self.owned)

    @property
    def topics(self):
        return {topic for topic, _ in self.owned}

    def commit(self, topic, index, offset=1, version=9, **changed):
        """The error of an OffsetCommit."""
        answer = self.connection.call("OffsetCommit", version, **{
            "GroupId": self.group, "MemberId": self.id,
            "GenerationIdOrMemberEpoch": self.epoch,
            "Topics": [{"Name": topic, "Partitions": [
                {"PartitionIndex": index, "CommittedOffset": offset}]}],
            **changed})
        return answer["Topics"][0]["Partitions"][0]["ErrorCode"]


def settle(members, *counts):
    """Heartbeats until the members have these numbers of partitions, in any
    order, and the same epoch. No partition may ever have two owners."""
    def step():
        for member in members:
            member.beat()
            owned = [p for m in members for p in m.owned]
            assert len(owned) == len(set(owned)), owned
        return (sorted(len(m.owned) for m in members) == sorted(counts) and
                len({m.epoch for m in members}) == 1)
    until(step)
    return members
