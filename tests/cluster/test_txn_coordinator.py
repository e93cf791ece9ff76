"""The requests of transactions when their coordinator changes."""
import txn
from cluster import RETRIABLE, until
from test_coordinator import ask
from test_transactions import Producer


def stable_offset(cluster):
    answer = ask(cluster, "OffsetFetch", 7, GroupId="g", RequireStable=True,
                 Topics=[{"Name": "t", "PartitionIndexes": [0]}])
    part = answer["Topics"][0]["Partitions"][0]
    return part["ErrorCode"], part["CommittedOffset"]


def listed(cluster):
    """As Kafka's admin client does, it asks every broker."""
    answers = [n.call("ListTransactions", 2) for n in cluster.running()]
    assert {a["ErrorCode"] for a in answers} <= {0, *RETRIABLE}
    return [(t["TransactionalId"], t["TransactionState"])
            for a in answers for t in a["TransactionStates"]]


def test_pending_offsets_stay_pending_with_the_next_coordinator(cluster):
    cluster.create("t")
    with Producer(cluster) as p:
        p.send_offsets("g", {("t", 0): 5})
        cluster.controller().kill()
        assert stable_offset(cluster) == (txn.UNSTABLE_OFFSET_COMMIT, -1)
        until("one broker lists the transaction", lambda: listed(cluster) == [
            (p.transactional_id, "Ongoing")])
        until("the other broker refers to the coordinator", lambda: sorted(
            n.call("DescribeTransactions", 0,
                   TransactionalIds=[p.transactional_id])[
                       "TransactionStates"][0]["ErrorCode"]
            for n in cluster.running()) == [0, txn.NOT_COORDINATOR])
        p.commit()
    assert stable_offset(cluster) == (0, 5)
