"""A partitioner on three brokers: whatever happens to them, each record of an
idempotent producer is stored once, in order, and where the script says."""
import calls
import clients
import lanes
import network
import records
from ask import receive
from cluster import until
from lanes import PARTITIONS, TOPIC
from metadata import commit_until_the_log_is_cut
from partitioning import (CLIENTS, CONFIG, check_batches, new_splitter,
                          producing, read_homes, reassign, send_until_stored,
                          write_plugin)


def test_each_broker_is_killed(new_cluster):
    cluster = write_plugin(new_cluster(3, CONFIG)).start()
    cluster.wait_in_sync(TOPIC, copies=3)
    with producing(cluster, (*CLIENTS, clients.JAVA)) as wait_progress:
        for node in cluster:
            node.kill()
            wait_progress()
            cluster.start(node)
            cluster.wait_in_sync(TOPIC)


def test_the_leader_of_a_lane_is_cut_off(new_cluster):
    cluster = write_plugin(new_cluster(3, CONFIG, network=network.cuttable))
    cluster.start().wait_in_sync(TOPIC, copies=3)
    with producing(cluster) as wait_progress:
        cluster.network.isolate(cluster.leader(TOPIC, 0))
        cluster.leader(TOPIC, 0)
        cluster.network.heal()
        wait_progress()


def test_one_broker_becomes_three_and_partitions_move(new_cluster):
    cluster = write_plugin(new_cluster(3))
    cluster.configure(CONFIG, peers=[])
    cluster.start(cluster[1])
    with producing(cluster) as wait_progress:
        cluster.configure(CONFIG)
        cluster[1].reload()
        cluster.start().wait_in_sync(TOPIC, copies=3)
        wait_progress()
        # Each move takes lanes and homes away from their leaders.
        for replicas in (([2, 3], [3, 2], [2, 3]), ([1], [1, 2], [3])):
            reassign(cluster, *replicas)
            wait_progress()


def test_new_leaders_answer_retries_from_copies(new_cluster):
    """The lane's follower has the receipts, and the homes' followers know the
    parts. The plugin, which now decides differently, is not asked."""
    cluster = write_plugin(new_cluster(3, CONFIG)).start()
    reassign(cluster, [1], [1], [2])
    client = new_splitter(cluster[1])
    send_until_stored(cluster, client, range(8))
    reassign(cluster, [2], [3], [3])
    write_plugin(cluster, lanes.ELSEWHERE)
    cluster[1].reload()
    until("broker 2 has the new plugin", lambda: cluster[2].sql(
        "select 1 from plugin_attachments where generation > 1"))
    send_until_stored(cluster, client, range(3, 8))
    check_batches(cluster, 8)
    cluster.produce(TOPIC, [b"new"])
    assert read_homes(cluster)[3] == [b"new"]


def test_parts_take_a_detour_around_a_cut_link(new_cluster):
    cluster = write_plugin(new_cluster(3, CONFIG, network=network.cuttable))
    one, other = cluster.start().others(cluster.controller())
    reassign(cluster, [one.id], [other.id], [other.id])
    client = new_splitter(one)
    send_until_stored(cluster, client, range(4))
    cluster.network.cut(one, other)
    send_until_stored(cluster, client, range(4, 8))
    check_batches(cluster, 8)


def test_a_lane_starts_over_when_its_replicas_become_too_few(new_cluster):
    """A receipt is written but not committed, so no part may leave yet."""
    cluster = write_plugin(new_cluster(3, CONFIG)).start()
    leader = cluster.controller()
    follower = cluster.others(leader)[0]
    reassign(cluster, *[[leader.id]] * 3)
    reassign(cluster, [leader.id, follower.id])
    client = new_splitter(leader)
    send_until_stored(cluster, client, range(1))
    follower.pause()
    with leader.connect() as connection:
        client.send(connection, 1)
        assert receive(connection)["ErrorCode"] in (6, 7, 19)
    assert cluster.read(TOPIC, 1) == []
    follower.resume()
    send_until_stored(cluster, client, range(1, 4))
    check_batches(cluster, 4)


def test_records_wait_until_their_broker_has_loaded_the_plugin(new_cluster):
    """Broker 1 attaches a plugin that loads slowly, and broker 2 leads. The
    plugin avoids the partition whose broker is down."""
    cluster = new_cluster(3, lanes.CONFIG % (PARTITIONS, "false")).start()
    reassign(cluster, [2], [1], [1], [3])
    cluster[3].stop()
    until("partition 3 has no leader",
          lambda: cluster.partition(TOPIC, 3, cluster[2])["LeaderId"] < 0)
    write_plugin(cluster, "for _ = 1, 3000000 do end\n"
                 "return function(_, _, available)\n"
                 "  return available[#available] end\n")
    cluster.configure(CONFIG)
    with cluster[2].connect() as connection:
        cluster[1].reload()
        while not names_plugin(connection):  # no pause: the load is short
            pass
        part = calls.produce(connection, TOPIC, records.batch([b"v"]))
    assert part["ErrorCode"] == 0, part
    assert [len(cluster.read(TOPIC, index)) for index in range(3)] == [0, 0, 1]


def names_plugin(connection):
    answer = connection.call("DescribeConfigs", 4, Resources=[{
        "ResourceType": 2, "ResourceName": TOPIC,
        "ConfigurationKeys": ["tidemark.partitioner"]}])
    return any(c["Value"] == "placed" for c in answer["Results"][0]["Configs"])


def test_a_snapshot_brings_the_plugin_to_a_running_broker(new_cluster):
    cluster = write_plugin(new_cluster(3))
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    late = cluster.others(cluster.controller())[0]
    late.pause()
    cluster.wait_brokers()
    cluster.configure(CONFIG)
    cluster.controller().reload()
    until("the plugin is attached", lambda: cluster.controller().sql(
        "select 1 from plugin_attachments"))
    commit_until_the_log_is_cut(cluster, cluster.create("other", 12))
    late.resume()
    cluster.wait_brokers()
    cluster.leader(TOPIC)
    reassign(cluster, [late.id])
    send_until_stored(cluster, new_splitter(late), range(4))
    check_batches(cluster, 4)
    late.wait_says("installed a snapshot")
