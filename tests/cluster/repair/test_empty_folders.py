"""A volume that was not mounted, a lost log/, and a mistyped node.id."""
import shutil

import pytest

import placing
from cluster import until
from folders import create_on, said, values, wait_equal


def fill(cluster, node):
    cluster.produce(cluster.create("three"), [b"kept"])
    cluster.produce(create_on(cluster, "one", node), [b"kept"])
    wait_equal(cluster, "three")


def assert_awaits(cluster, node):
    until("one-0 awaits the disk", lambda: all(n.sql(
        "select leader, awaits from partitions where topic = 'one'") == [
            (-1, "disk")] for n in cluster))
    status = node.cli("cluster", "status", status=1).stdout
    words = " ".join(status.split())
    assert f"start broker {node.id} with its former data folder" in words
    assert f"cluster elect one --partition 0 --broker {node.id}" in words


@pytest.mark.parametrize("volume", (
    "", pytest.param("log", marks=pytest.mark.slow)))
def test_the_real_folder_returns_with_its_records(cluster, volume):
    node = cluster[3]
    fill(cluster, node)
    node.stop()
    real = (node.data / volume).rename(node.folder / "real")
    wait_equal(cluster.start(), "three")
    assert "If a volume is not mounted" in said(node)
    assert volume or "warn  cluster: node 3 is no longer a voter" in "".join(
        map(said, cluster))
    node.stop()  # the partition waits across a restart
    cluster.start()
    assert_awaits(cluster, node)
    cluster.produce("three", [b"meanwhile"])
    node.stop()
    shutil.rmtree(node.data / volume)
    real.rename(node.data / volume)
    wait_equal(cluster.start(), "three")
    assert values(cluster, "one") == [b"kept"]
    assert values(cluster, "three") == [b"kept", b"meanwhile"]
    node.cli("cluster", "status")


@pytest.mark.slow
def test_a_partition_stops_waiting_for_a_folder_that_returns_without_it(
        cluster):
    """A power cut removes the folder of a partition that has no records."""
    one, _, node = cluster
    for topic in "empty", "written":
        placing.create_on(node, topic, [3, 1], **{"min.insync.replicas": 1})
    cluster.produce("written", [b"kept"])
    one.stop()
    until("broker 3 has the last in-sync replicas", lambda: node.sql(
        "select distinct isr from partitions") == [("[3]",)])
    node.stop()
    real = node.data.rename(node.folder / "real")
    for topic in "empty", "written":
        shutil.rmtree(real / f"log/{topic}-0")
    cluster.start()
    until("both await the disk", lambda: node.sql(
        "select awaits from partitions") == [("disk",)] * 2)
    node.stop()
    shutil.rmtree(node.data)
    real.rename(node.data)
    assert cluster.start().produce("empty", [b"needs no operator"]) == 0
    status = " ".join(node.cli("cluster", "status", status=1).stdout.split())
    assert "no replica of written-0 is known to be complete" in status
    assert "former data folder" not in status
    node.cli("cluster", "elect", "written", "--partition", 0, "--broker", 1,
             "--yes")
    assert values(cluster, "written") == [b"kept"]


@pytest.mark.slow
def test_an_operator_accepts_the_loss(cluster):
    node = cluster[3]
    fill(cluster, node)
    node.lose_disk()
    assert_awaits(cluster.start(), node)
    node.cli("cluster", "elect", "one", "--partition", 0, "--broker", 3,
             "--yes")
    assert cluster.produce("one", [b"anew"]) == 0


@pytest.mark.slow
def test_an_unreachable_broker_with_a_mistyped_id_replaces_nobody(new_cluster):
    cluster = new_cluster(4)
    *members, twin = cluster
    real = cluster[3]
    cluster.configure(peers=members)
    cluster.start(*members)
    real.stop()
    config = twin.folder / "config.lua"
    config.write_text(config.read_text().replace(
        real.place.peers, twin.place.peers))
    twin.settings["node.id"] = 3
    until("broker 3 is silent", lambda: "down" in cluster[1].cli(
        "cluster", "status", status=None).stdout)
    twin.spawn()
    until("it waits", lambda: "must be able to reach this node" in said(twin))
    twin.stop()
    cluster.start(real)
    assert "no longer a voter" not in "".join(map(said, cluster))


@pytest.mark.slow
@pytest.mark.parametrize("lost", ((), ("meta.db*", "quorum")))
def test_the_real_folder_with_a_mistyped_id_is_refused(cluster, lost):
    node = cluster[3]
    fill(cluster, node)
    node.stop()
    cluster[2].stop()
    for path in [p for name in lost for p in node.data.glob(name)]:
        path.rename(node.folder / path.name)
    node.settings["node.id"] = 2
    node.spawn()
    assert node.ended(60) == 1
    assert "node.id=3, this one has node.id=2: set it back" in node.told()
    node.settings["node.id"] = 3
    assert values(cluster.start(), "one") == [b"kept"]


@pytest.mark.slow
def test_brokers_with_partitions_found_no_new_cluster(cluster):
    fill(cluster, cluster[3])
    for node in cluster:
        node.stop()
        for path in [*node.data.glob("meta.db*"), node.data / "quorum"]:
            path.rename(node.folder / path.name)
    for node in cluster:
        node.spawn()
    cluster[1].wait_says("no broker has their metadata")
    assert all(node.on_disk("three") for node in cluster)
