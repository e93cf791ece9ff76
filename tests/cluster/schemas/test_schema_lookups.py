"""A pipeline that looks up and writes Avro, on three brokers."""
from pipelines import Operator
from registered import Clients
from registries import LISTENERS, at, record

CONFIG = """
topics = { orders = { partitions = 1 },
  named = { partitions = 1, serializers = { "schema" } },
  users = { partitions = 3, config = { ["cleanup.policy"] = "compact" } } }
pipelines = { p = { from = "orders", to = "named", lookup = "users",
                    processor = "enrich" } }
"""
ENRICH = """return { api = 2, on_record = function(record)
  local user = tm.schema.decode(tm.lookup("users", record:json "user"))
  tm.emit { value = tm.schema.encode("named-value", user) }
end }"""


def test_new_versions_reach_the_worker_and_its_successor(new_cluster, tmp_path):
    cluster = new_cluster(**LISTENERS)
    cluster.start()
    op = Operator(tmp_path, cluster[1].data)
    op.apply(CONFIG, enrich=ENRICH)
    first = op.status(state="running")
    host = cluster[first["broker"]]
    other = next(node for node in cluster if node is not host)
    op.data = other.data
    clients = Clients(other.bootstrap, at(other).url)
    order = (clients.avro(record("Order", user="string")), {"user": "c1"})

    for count in 1, 2, 3:
        fields = {f"f{n}": (["null", "int"], None) for n in range(count)}
        user = dict.fromkeys(fields, count)
        at(other).register("named-value", record(**fields))
        clients.send(
            "users",
            (clients.avro(record("Key", id="string", **fields)), {"id": "c1"}),
            (clients.avro(record(**fields)), user), partition=3 - count)
        clients.send("orders", None, order)
        assert clients.read_avro(op.read("named", count)[-1]) == user
    assert op.pid() == first["pid"]

    host.stop()
    clients.send("orders", None, order)
    assert clients.read_avro(op.read("named", 4)[-1]) == user
