"""A mirror copies the schemas of a Tidemark with their ids."""
import json
import uuid

import pytest

import calls
from clients import free_port
from mirrors import Site, setting
from records import batch
from registries import AdminRegistry, body, record
from secure import Secure, log_in
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

CHARGED = record("Payment", charged="int")
REFUNDED = record("Payment", refunded="int")
FORTY_TWO = "AAAAAAFU"  # 42 with the id 1, in Base64
CLUSTER_DENIED = 31


def pair(path, start):
    """A source with the topic t, and a broker that does not mirror it yet."""
    sites = Site(path / "main", start), Site(path / "standby", start)
    sites[0].run("topic", "create", "t", "--partitions", 1)
    for site in sites:
        site.registry = AdminRegistry(site.data)
    return sites


def decoded(site):
    return [row["decoded"] for row in site.rows(
        "sql", "select decoded from records where topic = 't'")]


def versions(site):
    return site.rows("sql", "select * from schema_versions")


def test_each_schema_arrives_before_its_first_record(tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    standby.reload(setting(main.bootstrap))
    standby.mirrored("t", state="copying")
    main.registry.call("PUT", "/config/t-value", {"compatibility": "NONE"})
    for number in range(1, 6):
        main.registry.register("t-value", record(**{f"f{number}": "int"}))
        main.run("produce", "t", "--encode", data=f'{{"f{number}": 7}}')
        assert standby.read("t", number)[-1]["decoded"] == f'{{"f{number}":7}}'
    assert standby.registry.get("/config/t-value") == main.registry.get(
        "/config/t-value")
    main.registry.call("DELETE", "/subjects/t-value/versions/2")
    until(lambda: versions(standby) == versions(main))

    own = standby.registry.register("own-value", CHARGED)
    assert own > 100_000
    assert main.registry.register("new-value", REFUNDED) == 6
    until(lambda: standby.registry.request("GET", "/schemas/ids/6")[0] == 200)
    standby.run("mirror", "status")


def test_many_large_schemas_and_references_are_copied(tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    for i in range(12):
        main.registry.register(f"part{i}", {**record(f"Part{i}", n="int"),
                                            "doc": "x" * 60_000})
    main.registry.call("POST", "/subjects/t-value/versions", body(
        record(part="Part11"),
        references=[{"name": "Part11", "subject": "part11", "version": 1}]))
    for query in "", "?permanent=true":
        main.registry.call("DELETE", f"/subjects/part0{query}")
    main.run("produce", "t", "--encode", data='{"part": {"n": 1}}')
    standby.reload(setting(main.bootstrap))
    standby.mirrored("t", state="copying", lag=0)
    standby.broker.restart()
    assert decoded(standby) == ['{"part":{"n":1}}']
    for query in "select * from schemas", "select * from schema_ids":
        assert standby.rows("sql", query) == main.rows("sql", query)


def test_declared_schemas_take_the_ids_of_a_source_that_answers_late(
        tmp_path, start_broker):
    main = Site(tmp_path / "main", start_broker)
    main.run("topic", "create", "t", "--partitions", 1)
    for subject, schema in ("a", REFUNDED), ("t-value", CHARGED):
        AdminRegistry(main.data).register(subject, schema)
    main.broker.stop()
    declared = f"""schemas = {{ own = {{ schema = [["int"]] }},
        ["t-value"] = {{ schema = [[{json.dumps(CHARGED)}]] }} }}\n"""
    standby = Site(tmp_path / "standby", start_broker,
                   declared + setting(main.bootstrap))
    assert AdminRegistry(standby.data).register("early", CHARGED) > 100_000
    until(lambda: len(versions(standby)) == 3)
    main.broker.restart()
    until(lambda: all(row in versions(standby) for row in versions(main)))
    assert len(versions(standby)) == 4


def test_an_id_with_another_meaning_is_not_decoded(tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    assert main.registry.register("t-value", REFUNDED) == 1
    assert standby.registry.register("t-value", CHARGED) == 1
    main.send("t", {"value_base64": FORTY_TWO})
    standby.run("topic", "create", "own", "--partitions", 1)
    standby.send("own", {"value_base64": FORTY_TWO})
    standby.reload(setting(main.bootstrap))
    standby.mirrored("t", "schema id 1 means another", state="copying", lag=0)
    standby.broker.restart()
    assert "charged" not in str(decoded(standby))
    assert "decoded" not in standby.read("t")[0]
    assert standby.read("own")[0]["decoded"] == '{"charged":42}'
    standby.apply(setting(main.bootstrap) + """views = { v = { from = "t",
        where = { ["value.charged"] = 42 } } }""")
    assert not standby.read("v")
    standby.mirrored("t", "schema id 1", state="copying")
    assert "t: unsafe: schema id 1" in standby.run(
        "mirror", "promote", "old", "--yes", code=1)

    third = Site(tmp_path / "third", start_broker,
                 setting(standby.bootstrap, '"t"'))
    third.mirrored("t", "schema id 1", state="copying", lag=0)
    assert "decoded" not in third.read("t")[0]
    standby.apply(setting(main.bootstrap) + """
        topics = { o = { partitions = 1 } }
        pipelines = { p = { from = "t", to = "o" } }""")
    assert "decoded" not in standby.read("o", 1)[0]

    standby.run("mirror", "promote", "old", "--force", "--yes")
    assert "two meanings" in standby.run(
        "produce", "t", "--encode", data='{"charged": 7}', code=1)
    standby.registry.register("t-value", {**CHARGED, "doc": "again"})
    standby.run("produce", "t", "--encode", data='{"charged": 7}')
    assert standby.read("t")[1]["decoded"] == '{"charged":7}'


def test_a_guid_never_names_another_schema_with_its_id(tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    assert standby.registry.register("t-value", CHARGED) == 1
    for subject, schema in ("a", REFUNDED), ("b", record(paid="int")):
        guid = uuid.UUID(main.registry.call(
            "POST", f"/subjects/{subject}/versions", body(schema))["guid"])
        with Connection(main.bootstrap) as raw:
            calls.append(raw, "t", batch([b"\x54"], headers=[
                [("__value_schema_id", b"\1" + guid.bytes)]]))
    standby.reload(setting(main.bootstrap))
    standby.mirrored("t", "schema id 1", state="copying", lag=0)
    assert [row.get("decoded") for row in standby.read("t", 2)] == [
        None, '{"paid":42}']


def test_a_target_of_two_mirrors_has_the_conflicts_of_both(
        tmp_path, start_broker):
    a, standby = pair(tmp_path, start_broker)
    b = Site(tmp_path / "b", start_broker)
    b.run("topic", "create", "u", "--partitions", 1)
    second = {**CHARGED, "doc": "again"}
    for site, schemas in ((standby, {"t": CHARGED, "u": second}),
                          (a, {"t": REFUNDED}),
                          (b, {"t": CHARGED, "u": REFUNDED})):
        for topic, schema in schemas.items():
            AdminRegistry(site.data).register(f"{topic}-value", schema)
    a.send("t", {"value_base64": FORTY_TWO})
    b.send("u", {"value_base64": "AAAAAAJU"})  # the same with the id 2
    mirrors = setting(a.bootstrap, '"t"') + f"""
        mirrors.b = {{ servers = "{b.bootstrap}", topics = {{ "u" }} }}"""
    standby.reload(mirrors)
    for number, topic in enumerate("tu", 1):
        standby.mirrored(topic, f"schema id {number}", state="copying", lag=0)
    standby.apply(mirrors + """
        topics = { o = { partitions = 1 } }
        pipelines = { p = { from = "t", to = "o" },
                      q = { from = "u", to = "o" } }""")
    assert ["decoded" in row for row in standby.read("o", 2)] == [False, False]


def test_a_promoted_target_has_the_conflicts_of_its_pipeline(
        tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    main.registry.register("t-value", CHARGED)
    standby.reload(setting(main.bootstrap))
    standby.mirrored("t", state="copying")
    standby.run("mirror", "promote", "old", "--force", "--yes")
    b = Site(tmp_path / "b", start_broker)
    b.run("topic", "create", "u", "--partitions", 1)
    AdminRegistry(b.data).register("u-value", REFUNDED)
    b.send("u", {"value_base64": FORTY_TWO})
    mirrors = setting(b.bootstrap).replace("old", "b")
    standby.reload(mirrors)
    standby.mirrored("u", "schema id 1", state="copying", lag=0)
    standby.apply(mirrors + 'pipelines = { p = { from = "u", to = "t" } }')
    assert "decoded" not in standby.read("t", 1)[0]


def test_a_conflict_in_a_topic_that_is_not_copied_is_no_problem(
        tmp_path, start_broker):
    main, standby = pair(tmp_path, start_broker)
    main.registry.register("other-value", REFUNDED)
    main.registry.register("other-value", {**REFUNDED, "doc": "second"})
    standby.registry.register("other-value", CHARGED)
    standby.reload(setting(main.bootstrap, '"t"'))
    assert standby.mirrored("t", state="copying")["problem"] is None
    assert "schema" not in standby.run("mirror", "status")
    assert len(versions(standby)) == 1


def test_enforce_gives_schemas_only_to_clients_that_have_logged_in(
        start_broker):
    def ask(connection, ids):
        answer = connection.call("DescribeCluster", 1, WantsSchemas=True,
                                 SchemaIds=ids)
        return answer["SchemasError"], answer["Schemas"]

    plain = f"127.0.0.1:{free_port()}"
    broker = start_broker(**{
        "security.mode": "enforce", "listeners.1.sasl": "true",
        "listeners.2.name": "OPEN", "listeners.2.bind": plain})
    Secure(broker).add_user("ann")
    schema = AdminRegistry(broker.dir()).register("t-value", CHARGED)
    with Connection(broker.bootstrap) as ann, Connection(plain) as anonymous:
        log_in(ann, "ann")
        for ids, text in ([], b"t-value"), ([schema], b"charged"):
            error, schemas = ask(ann, ids)
            assert error == 0 and text in schemas
            assert ask(anonymous, ids) == (CLUSTER_DENIED, b"")
