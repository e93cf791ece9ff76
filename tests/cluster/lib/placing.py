"""Requests and commands that choose replicas and leaders."""
from cluster import until


def create_on(node, topic, replicas, **configs):
    made = node.call("CreateTopics", 7, timeoutMs=15000, Topics=[{
        "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
        "Assignments": [{"PartitionIndex": 0, "BrokerIds": replicas}],
        "Configs": [{"Name": n, "Value": str(v)}
                    for n, v in configs.items()]}])["Topics"][0]
    assert made["ErrorCode"] == 0, made
    return made["TopicId"]


def reassign(node, topic, replicas, index=0, **fields):
    """Starts a move, or cancels it with None; the partition's error."""
    answer = node.call("AlterPartitionReassignments", 1, Topics=[{
        "Name": topic, "Partitions": [
            {"PartitionIndex": index, "Replicas": replicas}]}], **fields)
    assert answer["ErrorCode"] == 0, answer
    return answer["Responses"][0]["Partitions"][0]["ErrorCode"]


def moves(node, topics=None):
    """(topic, replicas, adding, removing) of each move under way."""
    answer = node.call("ListPartitionReassignments", 0, Topics=topics)
    return [(t["Name"], p["Replicas"], p["AddingReplicas"],
             p["RemovingReplicas"])
            for t in answer["Topics"] for p in t["Partitions"]]


def place(cluster, topic, *replicas, **configs):
    """Creates a topic whose partitions have these replicas."""
    made = cluster.running()[0].call("CreateTopics", 7, Topics=[{
        "Name": topic, "NumPartitions": -1, "ReplicationFactor": -1,
        "Configs": [{"Name": n, "Value": v} for n, v in configs.items()],
        "Assignments": [{"PartitionIndex": i, "BrokerIds": ids}
                        for i, ids in enumerate(replicas)]}], timeoutMs=15000)
    assert made["Topics"][0]["ErrorCode"] == 0, made


def elect_leaders(node, topic, kind=0):
    answer = node.call("ElectLeaders", 2, ElectionType=kind, TopicPartitions=[
        {"Topic": topic, "Partitions": [0]}])
    return answer["ReplicaElectionResults"][0]["PartitionResult"][0]


def elect(cluster, broker):
    if cluster.leader("t").id != broker:
        cluster[broker].cli("cluster", "elect", "t", "--partition", 0,
                            "--broker", broker, "--yes")
    until("it leads", lambda: cluster.leader("t").id == broker)
