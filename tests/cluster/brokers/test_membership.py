"""Brokers form a cluster, join it, lose their disks and come back late."""
import signal

from cluster import until
from metadata import commit_until_the_log_is_cut


def voters(node):
    """{node id: the end of its log}"""
    topics = node.call("DescribeQuorum", 2, Topics=[{
        "TopicName": "__cluster_metadata",
        "Partitions": [{"PartitionIndex": 0}]}])["Topics"]
    return {v["ReplicaId"]: v["LogEndOffset"] for t in topics
            for v in t["Partitions"][0]["CurrentVoters"]}


def wait_voters(cluster, *ids):
    def are_level():
        ends = voters(cluster.controller())
        return set(ends) == set(ids) and len(set(ends.values())) == 1
    until(f"the voters {ids} have the same log", are_level)


def topics(node):
    return {t["Name"] for t in node.metadata()["Topics"]}


def test_a_cluster_forms_only_when_every_peer_has_answered(new_cluster):
    cluster = new_cluster()
    one, two, three = cluster
    # The founder will die when it has written the first voters.
    one.spawn(FAULT_PATHS="quorum/log/0", FAULT_CALLS="sync", FAULT_AT=1,
              FAULT_HOW="kill")
    two.spawn()
    for node in one, two:
        node.wait_says(f"waiting for node 3 at {three.place.peers}")
        assert node.sql("select * from sqlite_schema") == []
    two.stop()
    two.spawn()
    three.spawn()
    assert one.ended(60) == -signal.SIGKILL
    assert "forming a new cluster" in one.told()
    three.lose_disk()
    cluster.start()
    wait_voters(cluster, 1, 2, 3)
    assert len({n.metadata()["ClusterId"] for n in cluster}) == 1


def test_two_empty_brokers_do_not_outvote_one_with_data(cluster):
    one, two, three = cluster
    cluster.create("kept")
    wait_voters(cluster, 1, 2, 3)
    for node in cluster:
        node.kill()
    one.lose_disk()
    saved = two.data.rename(two.folder / "saved")
    for node in cluster:
        node.spawn()
    for node in one, two:
        node.wait_says("node 3 has the cluster's data")
        assert node.sql("select * from sqlite_schema") == []
    # With a majority back, the broker without a disk becomes a new voter.
    two.lose_disk()
    saved.rename(two.data)
    cluster.start()
    wait_voters(cluster, 1, 2, 3)
    three.kill()
    cluster.wait_brokers()
    assert topics(one) == {"kept"}


def test_a_second_broker_with_the_same_id_is_refused(new_cluster):
    cluster = new_cluster(5)
    members, twins = cluster.nodes[:3], cluster.nodes[3:]
    cluster.configure(peers=members)
    cluster.start(*members)
    controller = cluster.controller()
    for twin, real in zip(twins, [controller, *cluster.others(controller)],
                          strict=False):
        config = twin.folder / "config.lua"
        config.write_text(config.read_text().replace(
            real.place.peers, twin.place.peers))
        twin.settings["node.id"] = real.id
        twin.spawn()
    for twin in twins:
        assert twin.ended(60) > 0
        assert "another running broker of this cluster has node.id=" \
            f"{twin.settings['node.id']}" in twin.told()
    assert "no longer a voter" not in cluster.told()
    wait_voters(cluster, 1, 2, 3)


def test_one_broker_grows_to_three_and_shrinks_back(new_cluster):
    cluster = new_cluster()
    one, two, three = cluster
    cluster.configure(peers=[])
    cluster.start(two).create("old")
    cluster.configure(peers=[one, two])
    two.reload()
    cluster.start(one)
    cluster.configure()  # the running brokers keep their list
    cluster.start(three)
    wait_voters(cluster, 1, 2, 3)
    assert topics(three) == {"old"}
    three.stop()
    cluster.configure(peers=[])
    three.spawn()
    assert three.ended(60) > 0 and "cluster.peers is not set" in three.told()
    cluster.configure()
    cluster.start()
    for node in two, one:
        three.cli("cluster", "leave", node.id, "--yes")
        assert node.ended(60) == 0
    two.log.write_text("")
    two.spawn()
    two.ended(60)
    assert "node 2 has left the cluster" in two.told()
    wait_voters(cluster, 3)
    three.stop()
    cluster.configure(peers=[])
    assert topics(three.start()) == {"old"}


def test_a_broker_returns_after_a_long_absence(new_cluster):
    cluster = new_cluster()
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    cluster.create("gone")
    late = cluster.others(cluster.controller())[0]
    late.kill()
    cluster.wait_brokers()
    cluster.controller().call("DeleteTopics", 5, TopicNames=["gone"],
                              TimeoutMs=15000)
    cluster.produce(cluster.create("new", 12), [b"a"])
    commit_until_the_log_is_cut(cluster, "new")
    # It dies amid the chunks, and then just before the install is complete.
    for path, call, at in (("meta.db-image", "write", 2),
                           ("quorum/install:quorum/checkpoint", "rename", 2)):
        late.spawn(FAULT_PATHS=path, FAULT_CALLS=call, FAULT_AT=at,
                   FAULT_HOW="kill")
        assert late.ended(60) == -signal.SIGKILL
    assert (late.data / "quorum/install").exists()
    cluster.start()
    # A new disk is filled from a snapshot too, and the old disk may return.
    other = next(n for n in cluster.others(cluster.controller())
                 if n is not late)
    other.kill()
    old = other.data.rename(other.folder / "old")
    cluster.start()
    other.wait_says("installed a snapshot")
    cluster.wait_in_sync("new", copies=3)
    offsets = "select * from offsets order by 1, 3"
    for node in late, other:
        assert topics(node) == {"new"}
        assert node.sql(offsets) == cluster.controller().sql(offsets) != []
        assert not list(node.data.glob("meta.db-image-in"))
    other.lose_disk()
    old.rename(other.data)
    cluster.start().wait_in_sync("new", copies=3)
