"""Rights hold on every broker, also for records that a partitioner sends on."""
import contextlib

import acls
import calls
import records
import secure
from acls import READ, WRITE, acl
from cluster import until
from wire import Connection

PARTITIONS = 100
BY_ROLE = """return { api = 1, partition = function(key, all, _, _, ctx)
  assert(ctx.principal == "User:shop" and ctx.roles.eu)
  return all[tonumber(key) + 1]
end }
"""
CONFIG = f"""topics = {{ orders = {{ partitions = {PARTITIONS},
  partitioner = {{ "by-role", on_error = "reject" }} }} }}
security = {{ mode = "enforce", superusers = {{ "User:ANONYMOUS" }},
  users = {{ shop = {{ password = secret("file:pw"), roles = {{ "eu" }} }} }} }}
"""


def fetch_all(connection):
    """{partition: its error, or its keys} of the partitions that it leads."""
    wanted = [{"Partition": p, "PartitionMaxBytes": 1 << 16}
              for p in range(PARTITIONS)]
    answer = connection.call("Fetch", 11, MaxBytes=1 << 24, Topics=[
        {"Topic": "orders", "Partitions": wanted}])
    return {p["PartitionIndex"]: p["ErrorCode"] or [
        int(key) for b in records.batches(p["Records"] or b"")
        for _, key, _ in b.records()]
        for p in answer["Responses"][0]["Partitions"] if p["ErrorCode"] != 6}


def read_everywhere(shops):
    found = {}
    for shop in shops:
        found |= fetch_all(shop)
    return found


def test_a_partitioner_on_three_brokers_keeps_the_rights(new_cluster):
    cluster = new_cluster(config=CONFIG)
    (cluster.plugins / "by-role.lua").write_text(BY_ROLE)
    for node in cluster:
        (node.folder / "pw").touch(0o600)
        (node.folder / "pw").write_text(secure.PASSWORD)
        node.settings |= {"listeners.2.name": "APPS",
                          "listeners.2.sasl": "true",
                          "listeners.2.bind": cluster.network.address()}
    cluster.start()
    cluster[1].cli("apply", "--yes")
    cluster.wait_in_sync("orders")
    everybody = records.batch([b"v"] * PARTITIONS,
                              key=[b"%d" % p for p in range(PARTITIONS)])

    def send(shop, lane):
        return calls.produce(shop, "orders", everybody,
                             partition=lane)["ErrorCode"]

    with contextlib.ExitStack() as stack:
        shops = [stack.enter_context(Connection(n.settings["listeners.2.bind"]))
                 for n in cluster]
        for shop in shops:
            secure.log_in(shop, "shop")
        # Also the brokers that do not lead the partition deny it.
        assert {send(shop, 0) for shop in shops} == {29}
        with cluster[2].connect() as boss:
            acls.create(boss, acl("Role:eu", WRITE, "orders"),
                        acl("shop", READ, "ord*"))
        for node, shop in zip(cluster, shops, strict=True):
            lane = next(p for p in range(PARTITIONS)
                        if cluster.leader("orders", p) is node)
            until("the batch is stored", lambda s=shop, p=lane: send(s, p) == 0)
        until("each partition has its records", lambda: {
            p: set(keys) for p, keys in read_everywhere(shops).items()
            if isinstance(keys, list) and len(keys) >= 3
        } == {p: {p} for p in range(PARTITIONS)})
        with cluster[3].connect() as boss:
            acls.revoke(boss, "shop")
        for shop in shops:
            until("the right is gone", lambda s=shop: fetch_all(s) ==
                  dict.fromkeys(range(PARTITIONS), 29))
