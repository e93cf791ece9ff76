"""A follower serves the records that only the store has."""
import calls
import records
import txn
from cluster import Cluster, until
from placing import create_on
from tiering import TIERED, await_offloaded, folder_store


def test_the_nearest_replica_reads_committed_history(tmp_path):
    with Cluster(**folder_store(tmp_path / "store")) as cluster:
        for node in cluster:
            node.settings |= {"node.rack": f"r{node.id}"}
        cluster.start()
        create_on(cluster[1], "t", [1, 2, 3], **TIERED,
                  **{"tidemark.committed.only": "true"})
        with txn.Producer(cluster[1].bootstrap, "id") as producer:
            producer.init().send("t", b"aborted")
            producer.abort()
            producer.send("t", b"kept")
            producer.commit()
            producer.await_markers()
        await_offloaded(cluster[2].data, "t", 4)

        def fetch(node, offset, isolation):
            return node.call("Fetch", 12, **calls.to_fetch(
                "t", offset, wait=1000, low=1), RackId="r2",
                IsolationLevel=isolation)["Responses"][0]["Partitions"][0]

        def read(isolation):
            ends, values = [0], []

            def has_all():
                part = fetch(cluster[2], ends[-1], isolation)
                values.extend(value for _, _, value in txn.visible(part))
                ends.extend(one.base + one.last_delta + 1
                            for one in records.batches(part["Records"] or b""))
                return ends[-1] == 4
            until("the follower has served all", has_all)
            return values

        until("the leader names the follower", lambda: fetch(
            cluster[1], 0, 1)["PreferredReadReplica"] == 2)
        assert read(0) == read(1) == [b"kept"]
