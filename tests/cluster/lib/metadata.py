"""The metadata on all brokers: its tables, its log and its feature level."""
from cluster import until
from reports import status

LIMIT = "cluster.max_feature_level"


def tables(node):
    names = node.sql("select name from sqlite_schema where type = 'table'")
    return {name: sorted(node.sql(f"select * from {name}"), key=repr)
            for name, in names}


def equal_tables(cluster):
    """All tables, once every running broker has the same rows."""
    def compare():
        first, *others = map(tables, cluster.running())
        return all(other == first for other in others) and first
    return until("the tables are equal", compare)


def all_have(cluster, query, rows):
    until(query, lambda: all(cluster[i].sql(query) == rows for i in (1, 2, 3)))


def commit_large_offsets(controller, topic):
    """Adds 750 KiB to the metadata log. The topic has 12 partitions."""
    with controller.connect() as connection:
        for group in range(16):
            connection.call(
                "OffsetCommit", 7, GroupId=f"g{group}", Topics=[{
                    "Name": topic, "Partitions": [
                        {"PartitionIndex": i, "CommittedOffset": group,
                         "CommittedMetadata": "x" * 4000}
                        for i in range(12)]}])


def commit_until_the_log_is_cut(cluster, topic):
    """The offsets also take more than one chunk of a snapshot."""
    def has_checkpoints():
        commit_large_offsets(cluster.controller(), topic)
        return all((n.data / "quorum/checkpoint").exists()
                   for n in cluster.running())
    until("a checkpoint", has_checkpoints, 120)
    # The cut comes a few syncs after the file, and these commits need more.
    until("further commits", has_checkpoints)


def level(node):
    """The level that the broker tells its clients."""
    feature, = (f for f in node.call(
        "ApiVersions", 3, ClientSoftwareName="test",
        ClientSoftwareVersion="1")["FinalizedFeatures"]
        if f["Name"] == "tidemark.level")
    return feature["MaxVersionLevel"]


def stored_levels(nodes):
    return {node.sql("pragma user_version")[0][0] for node in nodes}


def wait_holds(node, wanted):
    """Until the status gives exactly these reasons, by broker."""
    until(f"the level is held by {wanted}", lambda: wanted == {
        row["broker"]: row["reason"] for row in status(node)["level_hold"]})
