"""Which copy leads after the last eligible one was rolled back."""
import calls
import pytest
from folders import copy_folder, put_back, said, values
from partitioning import BY_KEY, BY_NUMBER
from placing import create_on

pytestmark = pytest.mark.slow


def test_the_journal_counts_and_the_old_folder_wins_no_tie(new_cluster):
    """Lane 0 sends its records to partition 1, so only its journal grows."""
    cluster = new_cluster(3, BY_KEY.replace(
        "partitions = 2",
        'partitions = 2, config = { ["min.insync.replicas"] = "1" }'))
    (cluster.plugins / "by-number.lua").write_text(BY_NUMBER)
    cluster.start().wait_in_sync("orders", copies=3)
    one, two, three = cluster
    create_on(one, "tie", [1, 3], **{"min.insync.replicas": 1})
    cluster.produce("tie", [b"a"])
    with one.connect(timeout=60) as connection:
        producer = calls.producer_id(connection)

    def send(number):
        cluster.produce("orders", [b"%d" % number], key=[b"1"],
                        producer=(producer, 0, number))
    send(0)
    one.stop()
    copy = copy_folder(one)
    cluster.start().wait_in_sync()
    two.stop()
    send(1)
    three.stop()
    one.stop()
    put_back(one, copy)
    cluster.start().wait_in_sync()
    for name in "tie-0", "orders-0":
        assert (f"{name} had its last eligible replica in an old data folder: "
                "broker 3 leads") in "".join(map(said, cluster))
    send(1)
    send(2)
    assert values(cluster, "orders", 1) == [b"0", b"1", b"2"]
