"""The schema registry on three brokers that pause, fail and return."""
import json
from concurrent.futures import ThreadPoolExecutor

import chaos_schemas
import pytest
from registries import LISTENERS, at, body, framed, has_skipped, record

from cluster import Cluster, until
from metadata import LIMIT, commit_until_the_log_is_cut, stored_levels
from recovery import kill_all, recover


def version(number):
    """All these schemas are compatible with each other."""
    return record(a=("int", number))


def schema_of(node, schema_id):
    return json.loads(at(node).get(f"/schemas/ids/{schema_id}")["schema"])


def post(node, subject, schema):
    return at(node).request(
        "POST", f"/subjects/{subject}/versions", body(schema))[0]


def wait_stored(node, count):
    until(f"broker {node.id} has {count} schemas",
          lambda: len(node.sql("select id from schemas")) == count)


@pytest.fixture
def cluster(new_cluster):
    return new_cluster(**LISTENERS).start()


@pytest.fixture(scope="module")
def shared():
    with Cluster(config='topics = { t = { partitions = 3, serializers = '
                        '{ "schema" } } }', **LISTENERS) as one:
        yield one.start()


@pytest.fixture
def pool():
    with ThreadPoolExecutor(12) as one:
        yield one


def test_every_broker_knows_a_new_version_at_once(shared):
    assert len({shared.leader("t", i) for i in range(3)}) > 1
    for number, node in enumerate(shared.nodes * 3, 1):
        schema_id = at(node).register("t-value", version(number))
        for index in range(3):
            shared.produce("t", [framed(schema_id, b"\2")], index)
        for other in shared.others(node):
            latest = at(other).get("/subjects/t-value/versions/latest")
            assert (latest["version"], latest["id"]) == (number, schema_id)
    with pytest.raises(AssertionError, match="'ErrorCode': 87"):
        shared.produce("t", [framed(schema_id + 1, b"\2")])


def test_only_one_of_concurrent_incompatible_versions_passes(shared, pool):
    rivals = [record(a=a) for a in (("int", 0), ("string", ""),
                                    ("boolean", True))]
    for subject in (f"race-{i}" for i in range(10)):
        at(shared[1]).register(subject, record())
        assert sorted(pool.map(post, shared, [subject] * 3, rivals)) == [
            200, 409, 409]
        assert at(shared[2]).get(f"/subjects/{subject}/versions") == [1, 2]


def test_concurrent_registrations_get_one_id_for_each_schema(shared, pool):
    def register(i):
        return at(shared.nodes[i % 3]).register("many", version(100 + i // 2))

    ids = list(pool.map(register, range(60)))
    assert ids[::2] == ids[1::2] and len(set(ids)) == 30
    assert at(shared[3]).get("/subjects/many/versions") == [*range(1, 31)]


def test_a_large_schema_is_forwarded(shared):
    one, other = shared.others(shared.controller())
    large = record() | {"doc": "x" * 900_000}
    assert schema_of(other, at(one).register("large", large)) == large


def test_answers_wait_until_a_paused_broker_is_fenced(cluster, pool):
    controller = cluster.controller()
    paused, other = cluster.others(controller)

    def live_after(node, target):
        at(node).call("POST", target, body(version(1)))
        return {b["NodeId"] for b in controller.metadata()["Brokers"]}

    paused.pause()
    registration = pool.submit(live_after, controller, "/subjects/s/versions")
    wait_stored(other, 1)
    assert paused.id not in live_after(other, "/subjects/s")
    assert paused.id not in registration.result()

    reads = pool.map(at(paused).get, [
        "/subjects", "/schemas/ids/1/schema",
        "/subjects/s/versions/latest/schema"])
    paused.resume()
    assert list(reads) == [["s"], version(1), version(1)]


def test_a_killed_controller_loses_no_id(cluster):
    def wait_progress():
        marks = [(r, len(r.answered) + 5) for r in registrars]
        until("all brokers register", lambda: all(
            r.error or len(r.answered) > mark for r, mark in marks))

    registrars = [chaos_schemas.Registrar(node, 0.02) for node in cluster]
    try:
        for number in range(2):
            wait_progress()
            cluster.controller().kill()
            # The broker holds this request during the election.
            at(cluster.running()[0]).register("held", version(number))
            cluster.start()
        wait_progress()
        kill_all(cluster)
    finally:
        for registrar in registrars:
            registrar.finish()
    chaos_schemas.check(cluster.start(), registrars)


def test_without_a_majority_only_known_ids_are_served(cluster, pool):
    node = cluster.others(cluster.controller())[0]
    at(node).register("s", version(1))
    for other in cluster.others(node):
        other.kill()
    held = [pool.submit(at(node).get, target, 50301) for target in (
        "/schemas/ids/2", "/subjects", "/subjects/s/versions/latest")]
    held.append(pool.submit(at(node).register, "s", version(2), code=50301))
    assert schema_of(node, 1) == version(1)
    assert all("majority" in answer.result() for answer in held)
    assert schema_of(node, 1) == version(1)
    cluster.start()
    assert at(node).register("s", version(3)) == 2


def test_waiting_answers_take_limited_memory(cluster):
    node = cluster.others(cluster.controller())[0]
    latest = "/subjects/s/versions/latest"
    at(node).register("s", record() | {"doc": "x" * 1_000_000})
    for other in cluster.others(node):
        other.kill()
    with ThreadPoolExecutor(100) as many:
        messages = list(many.map(at(node).get, [latest] * 100, [50301] * 100))
    assert any("busy" in message for message in messages)
    cluster.start()
    assert at(node).get(latest)["id"] == 1


def test_a_broker_stops_while_requests_wait(cluster, pool):
    node, paused = cluster.others(cluster.controller())
    paused.pause()
    waiting = [pool.submit(post, node, "s", version(i)) for i in range(4)]
    wait_stored(node, 4)
    cluster.controller().kill()
    node.stop(60)
    assert {answer.result() for answer in waiting} <= {200, 503}


def test_a_snapshot_brings_the_schemas(new_cluster):
    cluster = new_cluster(**LISTENERS)
    for node in cluster:  # a small volume keeps few old entries
        node.spawn(FULL_FOLDER=node.disk, FULL_BYTES=200 << 20)
    cluster.wait_brokers()
    cluster.create("t", 12)
    late, other = cluster.others(cluster.controller())
    at(late).register("gone", version(1))
    late.stop()
    at(other).register("s", version(2))
    at(other).call("DELETE", "/subjects/gone")
    at(other).call("DELETE", "/subjects/gone?permanent=true")
    commit_until_the_log_is_cut(cluster, "t")
    cluster.start()
    late.wait_says("snapshot")
    assert schema_of(late, 2) == version(2)
    at(late).get("/schemas/ids/1", 40403)
    assert at(late).register("s", version(3)) == 3


def test_a_full_disk_refuses_only_new_schemas(new_cluster):
    cluster = new_cluster(1, **LISTENERS)
    cluster.configure(peers=[])
    node = cluster[1].start(FULL_FOLDER=cluster[1].disk, FULL_BYTES=32 << 20)
    at(node).register("s", version(0))
    (node.disk / "filler").write_bytes(b"x" * (32 << 20))
    numbers = iter(range(1, 10_000))
    until("the broker sees the full disk",
          lambda: post(node, "s", version(next(numbers))) != 200)
    assert "free some space" in at(node).register("s", version(-1), code=50001)
    assert at(node).register("s", version(0)) == 1
    (node.disk / "filler").unlink()
    until("there is space", lambda: post(node, "s", version(-1)) == 200)


def test_a_recovery_gives_no_lost_id_another_meaning(cluster):
    node, other, _ = cluster
    at(node).register("s", version(1))
    node.stop()
    assert at(other).register("s", version(2)) == 2
    kill_all(cluster)
    recover(node, "--yes")
    cluster.start(node)
    assert has_skipped(at(node).register("s", version(3)), 1)
    assert schema_of(node, 1) == version(1)
    at(node).get("/schemas/ids/2", 40403)


def test_a_recovery_without_metadata_skips_ids_too(new_cluster):
    cluster = new_cluster(1, **LISTENERS)
    cluster.configure(peers=[])
    node = cluster.start()[1]
    schema_id = at(node).register("t-value", version(1))
    cluster.produce(cluster.create("t"), [framed(schema_id, b"\2")])
    node.stop()
    for name in ("quorum", "meta.db"):
        (node.data / name).rename(node.folder / name)
    recover(node, "--yes")
    assert has_skipped(at(node.start()).register("s", version(2)), 0)


def test_schemas_need_level_9(new_cluster):
    cluster = new_cluster(**LISTENERS)
    node, _, late = cluster
    late.settings[LIMIT] = 8
    cluster.start()
    assert "feature level 9" in at(node).register("s", version(1), code=50001)
    assert at(node).get("/subjects") == []
    assert "needs a higher feature level" in node.cli(
        "sql", "select * from schemas", "--data", node.data, status=1).stderr
    late.stop()
    del late.settings[LIMIT]
    cluster.start()
    until("the level rises", lambda: min(stored_levels(cluster)) >= 9)
    assert at(node).register("s", version(1)) == 1
