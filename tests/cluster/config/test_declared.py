"""Serializers and assignors of config.lua on three brokers."""
import calls
import records
from cluster import until

POLICY_VIOLATION = 44
INVALID_RECORD = 87
DECLARED = """topics = { t = { partitions = 3, replication_factor = 3,
  serializers = { { "refuse", on_error = "%s" } }, dead_letter = {} } }
groups = { ["*"] = { assignor = "deal" } }"""
PLUGINS = {
    "refuse": """return { api = 1, kind = "serializer",
      on_produce = function() return tm.reject("no") end }""",
    "deal": """return { api = 1, kind = "assignor",
      assign = function() return {} end }"""}


def verdict(cluster, index, topic="t"):
    """The first answer that accepts or rejects a record."""
    def attempt():
        with cluster.leader(topic, index).connect() as connection:
            part = calls.produce(connection, topic, records.batch([b"v"]),
                                 partition=index)
        return part["ErrorCode"] in (
            0, INVALID_RECORD, POLICY_VIOLATION) and part
    return until("a verdict", attempt)["ErrorCode"]


def test_a_validator_holds_through_starts_failover_and_deletion(new_cluster):
    cluster = new_cluster(config=DECLARED % "reject")
    for name, text in PLUGINS.items():
        (cluster.plugins / f"{name}.lua").write_text(text)

    def all_have(query, rows):
        until(query, lambda: all(
            node.sql(query) == rows for node in cluster.running()))

    cluster.start()
    assert {verdict(cluster, i) for i in range(3)} == {INVALID_RECORD}
    all_have("select name, generation from plugins order by name",
             [("deal", 1), ("refuse", 1)])

    former = cluster.controller()
    former.stop()
    with cluster.others(cluster.controller())[0].connect() as connection:
        calls.delete(connection, "t")
    cluster.create("t", 4)
    assert {verdict(cluster, i) for i in range(4)} == {INVALID_RECORD}
    all_have("select partitions from topics where name = 't.dlq'", [(4,)])

    cluster.configure(DECLARED % "dead_letter")
    cluster.start()  # a start does not replace them, SIGHUP does
    until("a warning", lambda: "reject -> dead_letter" in former.told())
    assert verdict(cluster, 3) == INVALID_RECORD
    former.reload()
    all_have("select on_error from plugin_attachments where topic = 't'",
             [("dead_letter",)])
    assert verdict(cluster, 3) == 0
    assert cluster.read("t", 3) == []
    assert {value for _, value in cluster.read("t.dlq", 3)} == {b"v"}


def test_a_validator_that_a_start_cannot_attach_refuses_records(new_cluster):
    cluster = new_cluster()
    (cluster.plugins / "refuse.lua").write_text(PLUGINS["refuse"])
    cluster.start()
    for name in ("t", "t_dlq", "u", "u_dlq"):  # t_dlq collides with t.dlq
        cluster.create(name)
    guarded = "{ serializers = 'refuse', dead_letter = {} }"
    cluster.configure(f"topics = {{ t = {guarded}, u = {guarded} }}")
    for node in cluster:
        node.stop()
        cluster.start(node)
    assert verdict(cluster, 0) == POLICY_VIOLATION
    assert verdict(cluster, 0, "u") == POLICY_VIOLATION
    assert verdict(cluster, 0, "t_dlq") == 0

    cluster.configure("topics = { t = { serializers = 'refuse' } }")
    cluster.others(cluster.leader("t", 0))[0].reload()
    until("the validator", lambda: verdict(cluster, 0) == INVALID_RECORD)
    for node in cluster:
        node.reload()
    until("a stored record", lambda: verdict(cluster, 0, "u") == 0)
