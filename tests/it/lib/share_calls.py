"""Single requests to the coordinator of a share group. By default, the group
is named like its topic."""


def beat(raw, group, epoch=0, **fields):
    return raw.call("ShareGroupHeartbeat", 1, **{
        "GroupId": group, "MemberId": "m", "MemberEpoch": epoch,
        "SubscribedTopicNames": None if epoch else [group], **fields})


def describe(raw, group):
    return raw.call("ShareGroupDescribe", 1, GroupIds=[group])["Groups"][0]


def starts(raw, group, topics=None):
    """{partition: (start offset, lag)}"""
    found, = raw.call("DescribeShareGroupOffsets", 1, Groups=[
        {"GroupId": group, "Topics": topics}])["Groups"]
    assert found["ErrorCode"] == 0, found
    return {p["PartitionIndex"]: (p["StartOffset"], p["Lag"])
            for t in found["Topics"] for p in t["Partitions"]}


def alter(raw, group, offset, partition=0, topic=None):
    answer = raw.call("AlterShareGroupOffsets", 0, GroupId=group, Topics=[{
        "TopicName": topic or group, "Partitions": [
            {"PartitionIndex": partition, "StartOffset": offset}]}])
    return (answer["ErrorCode"]
            or answer["Responses"][0]["Partitions"][0]["ErrorCode"])


def delete(raw, group):
    answer = raw.call("DeleteShareGroupOffsets", 0, GroupId=group,
                      Topics=[{"TopicName": group}])
    return answer["ErrorCode"] or answer["Responses"][0]["ErrorCode"]
