"""The page of the brokers."""
import pytest
from playwright.sync_api import expect

from browser import card, go, row, tile


def test_a_single_broker_is_its_own_controller(broker, console):
    page = console(broker, "brokers")
    expect(tile(page, "Controller")).to_have_text("Broker 1")
    for text in (broker.address(), "live", " free",
                 broker.ask("cluster.levels")[0]["version"]):
        expect(row(page, "controller")).to_contain_text(text)
    (cluster,) = broker.rows("select cluster_id from cluster")
    expect(card(page, "Cluster")).to_contain_text(cluster["cluster_id"])


@pytest.mark.slow
def test_a_dead_broker_and_its_copies_show_until_it_returns(
        start_brokers, console):
    cluster = start_brokers(3)
    cluster.run("topic", "create", "orders", "--partitions", 3)
    page = console(cluster, "brokers", node=2)
    expect(row(page, " free")).to_have_count(3)
    cluster.kill(3)
    expect(tile(page, "Brokers")).to_have_text("2 of 3")
    cluster.run("topic", "create", "moved", "--replication-factor", 1)
    expect(tile(page, "Out of sync")).to_have_text("3")
    copies = card(page, "Copies out of sync")
    expect(row(copies, "3 out of sync")).to_have_count(3)

    # A move to the dead broker waits. Its new copy is not out of sync.
    with cluster.connect() as raw:
        raw.call("AlterPartitionReassignments", 0, Topics=[{
            "Name": "moved",
            "Partitions": [{"PartitionIndex": 0, "Replicas": [3]}]}])
    moves = card(page, "Moves")
    expect(row(moves, "moved-0")).to_contain_text("to broker 3from broker")
    expect(row(page, "down")).to_contain_text("3 out of sync")
    cluster.restart(3)
    expect(moves).to_have_count(0)
    expect(tile(page, "Brokers")).to_have_text("3")
    expect(copies).to_have_count(0)


def test_each_broker_has_a_page_and_one_count(start_brokers, console):
    cluster = start_brokers(3, **{"cluster.name": "production"})
    cluster.apply("topics = { t = { partitions = 6, partitioner = 'last' } }",
                  last="return { api = 1, partition = function() end }")
    (own,) = cluster.rows("select count(*) as leads from partitions "
                          "where topic = 't' and leader = 2")
    assert cluster.rows("select * from topics where name glob '__lanes.*'")
    page = console(cluster)
    second = row(page, cluster.address(2))
    expect(second).to_contain_text(f"{own['leads']} partition")
    go(page, "brokers")
    expect(second.locator("td").nth(2)).to_have_text(str(own["leads"]))
    expect(tile(page, "Partitions")).to_have_text("6")
    second.get_by_role("link").click()
    expect(page).to_have_title("Broker 2 · production · Tidemark")
    expect(tile(page, "Leads")).to_have_text(str(own["leads"]))
    expect(card(page, "Listeners")).to_contain_text(cluster.address(2))
    expect(row(page, "node.id").locator("td").nth(1)).to_have_text("2")
    go(page, "brokers/9")
    expect(page.get_by_text("No such broker")).to_be_visible()
