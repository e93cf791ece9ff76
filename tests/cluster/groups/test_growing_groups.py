"""Groups read new partitions although the coordinator dies at the growth."""
import calls
import clients
import pytest
from clients import Member

from cluster import until


@pytest.mark.parametrize("client", [clients.JAVA, clients.CONFLUENT],
                         ids=lambda client: client.name)
def test_the_next_coordinator_has_the_offsets_and_rebalances(new_cluster,
                                                             client):
    cluster = new_cluster(3).start()
    cluster.create("t", 2)
    first = cluster.controller()
    with first.connect() as raw:
        until("the coordinator is ready",
              lambda: calls.commit(raw, "g", "t", 0) == 0)
    with Member(client, cluster.bootstrap, "t", "g", reset="latest") as member:
        cluster.produce("t", [b"first"])
        member.wait_records(1, 90)
        first.cli("topic", "alter", "t", "--partitions", 6, "--yes",
                  "--server", cluster.bootstrap)
        first.kill()
        for index in range(2, 6):
            cluster.produce("t", [b"%d" % index], index)
        member.wait("all records", lambda: len(
            {value for _, _, value in member.records}) == 5, 120)
    for node in cluster.others(first):
        assert node.sql("select count(*) from offsets_history "
                        "where kind = 'growth'") == [(4,)]
