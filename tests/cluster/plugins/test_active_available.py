"""`available` has only active partitions, and is never empty."""
import calls
import lanes
import records
from cluster import until
from lanes import PARTITIONS, TOPIC
from partitioning import reassign, write_plugin

SCRIPT = """return function(_, _, available)
  return tm.reject("<" .. table.concat(available, ",") .. ">") end"""


def test_available_while_active_partitions_are_offline(new_cluster):
    config = lanes.CONFIG % (
        PARTITIONS, '{ "placed", on_error = "reject" }, active_partitions = 2')
    cluster = write_plugin(new_cluster(3, config), SCRIPT).start()

    def offers(text):
        with cluster[1].connect() as connection:
            return text in str(calls.produce(
                connection, TOPIC, records.batch([b"v"]), partition=3))

    for replicas, seen in (([3], [1]), "<1>"), (([3], [3]), "<0,1>"):
        reassign(cluster, *replicas, [1], [1])
        cluster[3].stop()
        until("partition 0 has no leader",
              lambda: cluster.partition(TOPIC, 0, cluster[1])["LeaderId"] < 0)
        until(f"the plugin gets {seen}", lambda seen=seen: offers(seen))
        cluster.start(cluster[3])
        cluster.wait_in_sync(TOPIC)
