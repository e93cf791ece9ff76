"""/sql on three brokers, also while some of them are down."""
from calls import commit
from cluster import until
from http_clients import Site, basic
from secure import PASSWORD

ANN = basic("ann")
LAG = "select sum(lag) as lag from lag where group_id = :g"
RECORDS = "select count(value) as n from records where topic = 'orders'"


def test_each_broker_answers_for_all_or_says_why_not(new_cluster):
    cluster = new_cluster()
    for node in cluster:
        address = node.network.address()
        node.settings |= {"listeners.2.name": "WEB", "listeners.2.http": "true",
                          "listeners.2.bind": address,
                          "listeners.2.console": "read-only"}
        host, _, port = address.rpartition(":")
        node.site = Site(int(port), host=host)
    cluster.start()
    until("the feature level allows a user", lambda: cluster[1].cli(
        "user", "add", "ann", "--password-file", "-", "--read", "orders",
        "--group", "billing", data=PASSWORD, status=None).returncode == 0)
    cluster.create("orders", partitions=3, factor=1)
    for index in range(3):
        cluster.produce("orders", [b"a", b"b", b"c"], index)
        with cluster.controller().connect() as raw:
            assert commit(raw, "billing", "orders", 1, index) == 0

    def lag(node, **options):
        return node.site.sql(LAG, ANN, params={"g": "billing"}, **options)

    for node in cluster:
        until("the broker has the keys", lambda n=node: lag(n)[0] == 200)
        assert lag(node) == (200, [{"lag": 6}])
        assert node.site.sql(RECORDS, ANN) == (200, [{"n": 9}])

    asked = cluster.controller()
    first, second = cluster.others(asked)
    first.kill()
    until("the lag of a partition is unknown", lambda: lag(asked)[0] == 422)
    assert "no leader answers" in lag(asked)[1]
    assert lag(asked, warnings="gap,stale")[0] == 422
    for kinds in "allow", "leader":
        assert lag(asked, warnings=kinds) == (200, [{"lag": 4}])
    status, error = asked.site.sql(RECORDS, ANN)
    assert status == 503 and "no leader" in error

    second.kill()
    names = "select name from topics"
    until("the tables are stale", lambda: asked.site.sql(names, ANN)[0] == 422)
    assert "out of date" in asked.site.sql(names, ANN)[1]
    assert asked.site.sql(names, ANN, warnings="leader")[0] == 422
    for kinds in "allow", "stale":
        assert asked.site.sql(names, ANN, warnings=kinds) == (
            200, [{"name": "orders"}])
    assert asked.site.sql("select * from members", ANN,
                          warnings="allow")[0] == 503
