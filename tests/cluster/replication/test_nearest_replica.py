"""Consumers with a rack read from the replica in that rack (KIP-392). Broker N
is in the rack "rN"."""
import acls
import calls
import clients
import network
import pytest
import secure
import txn
from cluster import Cluster, until
from damage import ALL, fill, flip
from metadata import LIMIT, level
from placing import create_on, reassign
from reports import sql
from viewing import GERMAN, orders, shown
from wire import Connection

OUT_OF_RANGE, NOT_LEADER, DENIED = 1, 6, 29
LONG = {"wait": 60_000, "low": 1}  # longer than a connection's time-out
MASK = 'return { api = 1, on_fetch = function() return "masked" end }'
CONFIG = f"""
topics = {{ orders = {{ partitions = 1 }},
  secrets = {{ partitions = 1, serializers = {{ "mask" }} }} }}
views = {{ german = {{ from = "orders", {GERMAN} }} }}"""


def start_in_racks(cluster):
    for node in cluster:
        node.settings |= {"node.rack": f"r{node.id}",
                          "coordinator.initial_rebalance_delay": 0}
    return cluster.start()


@pytest.fixture(scope="module")
def racks():
    with Cluster(config=CONFIG) as cluster:
        (cluster.plugins / "mask.lua").write_text(MASK)
        yield start_in_racks(cluster)


def request(topic, offset=0, rack="r2", **limits):
    return calls.to_fetch(topic, offset, **limits) | {"RackId": rack}


def part_of(answer):
    return answer["Responses"][0]["Partitions"][0]


def outcome(answer):
    """(error, preferred replica, offsets)"""
    part = part_of(answer)
    return part["ErrorCode"], part["PreferredReadReplica"], calls.offsets(part)


def fetch(at, *args, **more):
    """at: a connection, or a broker for a new connection."""
    return outcome(at.call("Fetch", 12, **request(*args, **more)))


def wait_serves(node, topic, end):
    until(f"broker {node.id} serves {topic}", lambda: part_of(node.call(
        "Fetch", 12, **request(topic, end, f"r{node.id}")
    ))["HighWatermark"] == end)


def create(cluster, topic, replicas=(1, 2, 3), **configs):
    """With two records, which the second replica serves."""
    create_on(cluster[replicas[0]], topic, list(replicas), **configs)
    cluster.produce(topic, [b"0", b"1"])
    wait_serves(cluster[replicas[1]], topic, 2)
    return topic


def last_read(node, topic):
    """When this broker last sent records of the topic to a client, or 0."""
    rows = calls.ask(node.data / "admin.sock",
                     {"verb": "live.partitions", "topic": topic})
    return next(row["last_read_at"] or 0 for row in rows if row.get("local"))


def test_the_leader_redirects_and_the_follower_serves(racks):
    t = create(racks, "plain")
    assert fetch(racks[1], t, **LONG) == (0, 2, [])
    assert fetch(racks[1], t, 2, "r3", **LONG) == (0, 3, [])
    assert fetch(racks[2], t) == (0, -1, [0, 1])
    assert last_read(racks[1], t) == 0
    assert sql(racks[3], "select last_read_at is not null from partitions"
               " where topic = 'plain'") == [(1,)]
    for rack in "", "r1", "elsewhere":
        assert fetch(racks[1], t, 0, rack) == (0, -1, [0, 1])
    assert fetch(racks[2], t, 0, "") == (NOT_LEADER, -1, [])
    assert fetch(racks[2], t, 0, "r3") == (0, 1, [])
    assert fetch(racks[2], t, epoch=9) == (NOT_LEADER, -1, [])
    assert outcome(racks[2].call("Fetch", 12, **request(t) | {"ReplicaId": 3})
                   ) == (NOT_LEADER, -1, [])
    with racks[2].connect() as waiting:
        waiting.send("Fetch", 12, **request(t, 2, **LONG))
        racks.produce(t, [b"2"])
        assert outcome(waiting.receive("Fetch", 12)) == (0, -1, [2])


def test_only_the_leader_judges_an_offset(racks):
    t = create(racks, "trimmed")
    racks[1].call("DeleteRecords", 2, TimeoutMs=15000, Topics=[{
        "Name": t, "Partitions": [{"PartitionIndex": 0, "Offset": 1}]}])
    for offset in 0, 3:
        assert fetch(racks[2], t, offset, **LONG) == (0, 1, [])
        assert fetch(racks[1], t, offset) == (OUT_OF_RANGE, -1, [])
    diverged = request(t, 3)
    diverged["Topics"][0]["Partitions"][0]["LastFetchedEpoch"] = 0
    assert outcome(racks[2].call("Fetch", 12, **diverged)) == (0, 1, [])
    assert part_of(racks[1].call("Fetch", 12, **diverged)
                   )["DivergingEpoch"]["EndOffset"] == 2


def test_a_client_that_ignores_redirects_reads_from_the_leader(racks):
    t = create(racks, "ignored")
    with racks[1].connect() as leader, racks[3].connect() as other:
        assert [fetch(other, t), fetch(other, t)] == [
            (0, 1, []), (NOT_LEADER, -1, [])]
        assert [fetch(leader, t), fetch(leader, t), fetch(leader, t, 2)] == [
            (0, 2, []), (0, -1, [0, 1]), (0, -1, [])]


def test_sessions_follow_a_replica_that_moves_in_and_away(racks):
    t = create(racks, "moved", (1, 3))
    for node, replicas, preferred in (1, [1, 2, 3], 2), (2, [1, 3], 1):
        wait_serves(racks[node], t, 2)
        with racks[node].connect() as raw:
            first = raw.call("Fetch", 12, SessionEpoch=0, **request(t, 2))
            assert outcome(first) == (0, -1, [])
            assert reassign(racks[1], t, replicas) == 0
            racks.wait_in_sync(t, copies=len(replicas))
            assert outcome(raw.call(
                "Fetch", 12, SessionId=first["SessionId"], SessionEpoch=1,
                **request(t, **LONG) | {"Topics": []})) == (0, preferred, [])


@pytest.mark.parametrize("only", ["false", "true"])
def test_a_follower_hides_aborted_and_open_records(racks, only):
    t = create(racks, f"txn-{only}", **{"tidemark.committed.only": only})
    with txn.Producer(racks[1].bootstrap, t, timeout_ms=600_000).init() as p:
        p.send(t, b"no").abort().send(t, b"yes").commit().send(t, b"open")

    def read(node, isolation):
        return part_of(racks[node].call("Fetch", 12, IsolationLevel=isolation,
                                        **request(t, 2, f"r{node}")))

    until("the follower answers as the leader", lambda: all(
        read(2, isolation) == read(1, isolation) for isolation in (0, 1)))
    part = read(2, 1)
    assert (part["LastStableOffset"], part["HighWatermark"]) == (6, 7)
    assert [a["FirstOffset"] for a in part["AbortedTransactions"]] == [2]
    assert only == "false" or shown(read(2, 0)) == [(4, b"yes")]


def test_a_follower_masks_records(racks):
    racks.produce("secrets", [b"secret"])
    racks.wait_in_sync("secrets", copies=3)
    node = racks.others(racks.leader("secrets"))[0]
    wait_serves(node, "secrets", 1)
    assert shown(part_of(node.call("Fetch", 12, **request(
        "secrets", 0, f"r{node.id}")))) == [(0, b"masked")]


def test_views_stay_with_the_leader(racks):
    racks.produce("orders", orders("x", 0))
    leader = racks.leader("german")
    node = racks.others(leader)[0]
    assert fetch(leader, "german", 0, f"r{node.id}") == (0, -1, [0])
    assert fetch(node, "german", 0, f"r{node.id}") == (NOT_LEADER, -1, [])


@pytest.mark.slow
def test_rights_and_quotas_hold_at_a_follower(new_cluster):
    cluster = new_cluster(config="""security = { mode = "enforce",
        superusers = { "User:ANONYMOUS" } }""")
    for node in cluster:
        node.settings |= {"listeners.2.name": "APPS",
                          "listeners.2.sasl": "true",
                          "listeners.2.bind": cluster.network.address()}
    t = create(start_in_racks(cluster), "t")
    with cluster[2].connect() as boss, Connection(
            cluster[2].settings["listeners.2.bind"]) as shop:
        acls.add_users(boss, "shop")
        secure.log_in(shop, "shop")
        assert fetch(shop, t) == (DENIED, -1, [])
        acls.create(boss, acls.acl("shop", acls.READ, t))
        assert fetch(shop, t) == (0, -1, [0, 1])
        boss.call("AlterClientQuotas", 1, Entries=[{
            "Entity": [{"EntityType": "user", "EntityName": "shop"}],
            "Ops": [{"Key": "consumer_byte_rate", "Value": 100}]}])
        until("it is throttled", lambda: shop.call(
            "Fetch", 12, **request(t))["ThrottleTimeMs"])


@pytest.mark.slow
def test_redirects_begin_at_level_9(new_cluster):
    cluster = new_cluster()
    cluster[3].settings[LIMIT] = 8
    create_on(start_in_racks(cluster)[1], "t", [1, 2])
    cluster.produce("t", [b"0"])
    assert fetch(cluster[1], "t") == (0, -1, [0])
    assert fetch(cluster[2], "t") == (NOT_LEADER, -1, [])
    cluster[3].stop()
    del cluster[3].settings[LIMIT]
    cluster.start()
    until("level 9", lambda: level(cluster[1]) >= 9)
    assert fetch(cluster[1], "t") == (0, 2, [])
    wait_serves(cluster[2], "t", 1)


@pytest.mark.slow
def test_a_follower_that_is_cut_off_sends_its_readers_back(new_cluster):
    cluster = start_in_racks(new_cluster(network=network.cuttable))
    third = cluster.controller()
    leader, node = cluster.others(third)
    t = create(cluster, "t", (leader.id, node.id, third.id))
    rack = f"r{node.id}"
    with node.connect() as waiting:
        waiting.send("Fetch", 12, **request(t, 2, rack, **LONG))
        cluster.network.cut(leader, node)
        assert outcome(waiting.receive("Fetch", 12)) == (0, leader.id, [])
    cluster.produce(t, [b"2"])
    assert fetch(leader, t, 2, rack) == (0, -1, [2])
    cluster.network.heal()
    wait_serves(node, t, 3)


@pytest.mark.slow
def test_a_damaged_follower_sends_its_readers_back(new_cluster):
    cluster = start_in_racks(new_cluster())
    fill(cluster, "t")
    cluster[2].stop()
    flip(cluster[2], "t", 5)
    cluster.start()
    wait_serves(cluster[2], "t", len(ALL))

    def is_repaired():
        answer = cluster[2].call("Fetch", 12, **request("t"))
        assert outcome(answer)[:2] in ((0, 1), (0, -1))
        return shown(part_of(answer))

    assert until("the repair", is_repaired)[:10] == ALL[:10]


def read_next(cluster, member):
    """Writes a record. The member must then have each record once."""
    end = cluster.produce("t", [b"more"]) + 1
    member.wait_records(end, 60)
    assert [offset for _, offset, _ in member.records] == list(range(end))


def wait_reads_from(cluster, member, node):
    def only_there():
        before = {n: last_read(n, "t") for n in cluster.running()}
        for _ in range(3):
            read_next(cluster, member)
        return [n for n in before if last_read(n, "t") > before[n]] == [node]
    until(f"it reads from broker {node.id}", only_there, 150, pause=0.5)


@pytest.mark.parametrize("client,fault", [
    pytest.param(client, fault, id=f"{client.name}-{fault}", marks=(
        () if (client, fault) == (clients.CONFLUENT, "kill")
        else pytest.mark.slow))
    for client in clients.ALL if client is not clients.KAFKA_PYTHON_2
    for fault in ("kill", "stop", "cut", "move", "failover")])
def test_a_client_reads_each_record_once(new_cluster, client, fault):
    cluster = start_in_racks(new_cluster(
        network=network.cuttable if fault == "cut" else network.Loopback))
    third = cluster.controller()
    leader, node = cluster.others(third)
    create(cluster, "t", (leader.id, node.id, third.id))
    more = {"auto": 1} if client.source == "npm" else {}
    if fault in ("kill", "stop") and client is clients.KAFKAJS:
        more["age_ms"] = 20_000
    with clients.Member(client, third.bootstrap, "t", "g", rack=f"r{node.id}",
                        **more) as member:
        wait_reads_from(cluster, member, node)
        assert last_read(leader, "t") == 0
        {"kill": node.kill, "stop": node.stop, "failover": leader.kill,
         "cut": lambda: cluster.network.isolate(node),
         "move": lambda: reassign(third, "t", [leader.id, third.id])}[fault]()
        if fault in ("kill", "stop") and client is clients.KCAT:
            cluster.start()  # or it would wait for five minutes
            read_next(cluster, member)
            return
        wait_reads_from(cluster, member,
                        node if fault == "failover" else leader)
        # These two learn of a restarted broker only with their next metadata.
        if fault == "stop" and client not in (clients.KAFKA_PYTHON_3,
                                              clients.AIOKAFKA):
            cluster.start()
            wait_reads_from(cluster, member, node)
