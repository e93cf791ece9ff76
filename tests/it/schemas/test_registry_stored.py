"""The stored schemas: SQL, the audit log, kill -9, backup and restore."""
import json
import os
import signal

import pytest

import calls
from backups import backup, restored, run, spawn, write
from node import Node
from registries import AdminRegistry, has_skipped, record
from secure import running
from waiting import until

pytestmark = pytest.mark.ours

A, B, C, D = (record(a=("int", i)) for i in range(4))
FILLED = [[(1, "AVRO", json.dumps(A)), (2, "AVRO", json.dumps(B))],
          [("s", 1, 1, 1), ("s", 2, 2, 0)],
          [("*", "FULL", None, "true"), ("s", None, "READONLY", None)]]
QUERIES = [f"select * from {table} order by 1, 2"
           for table in ("schemas", "schema_versions", "subjects")]


@pytest.fixture
def node():
    with Node() as one:
        yield one.start()


def fill(registry):
    for subject, schema in ("s", A), ("s", B), ("gone", A), ("gone", C):
        registry.register(subject, schema)
    for target in ("s/versions/1", "gone", "gone?permanent=true"):
        registry.call("DELETE", f"/subjects/{target}")
    registry.call("PUT", "/config",
                  {"compatibility": "FULL", "normalize": True})
    registry.call("PUT", "/mode/s", {"mode": "READONLY"})


def tables(node):
    return [[tuple(json.loads(line).values()) for line in run(
        "sql", query, "--json", "--data", node.data).stdout.splitlines()]
        for query in QUERIES]


def test_the_registry_survives_kill_9(node):
    registry = AdminRegistry(node.data)
    fill(registry)
    node.kill()
    assert tables(node.start()) == FILLED
    node.stop()
    node.start()
    assert registry.get("/subjects/s/versions/latest/schema") == B
    assert registry.get("/config")["normalize"] is True
    assert [registry.register("new", s) for s in (D, C)] == [4, 3]


def test_level_9_takes_a_config_without_its_normalize():
    with Node(**{"cluster.max_feature_level": 9}) as old:
        registry = AdminRegistry(old.start().data)
        fill(registry)
        old.stop()
        old.start()
        assert registry.get("/config") == {"compatibilityLevel": "FULL"}


def test_any_user_reads_the_tables_and_the_audit_has_the_changes():
    with running() as secure:
        fill(AdminRegistry(secure.data))
        secure.add_user("ann")
        ann = secure.remote("ann")
        assert [[tuple(row.values()) for row in ann.rows(query)]
                for query in QUERIES] == FILLED
        for request in (("PUT", "/mode", {"mode": "IMPORT"}),
                        ("DELETE", "/mode?recursive=true")):
            AdminRegistry(secure.data).call(*request)
        rows = [json.loads(line) for line in secure.run(
            "sql", "--json", "select principal, reason from audit "
            "where request = 'change_registry'").splitlines()]
    assert [row["principal"] for row in rows] == ["User:tester"] * 11
    assert {row["reason"] for row in rows} >= {
        "remove the modes of all subjects",
        'register version 2 (id 3) of subject "gone"',
        'delete version 1 (id 1) of subject "s"',
        'permanently delete 2 versions of subject "gone"',
        'set subject "*" to compatibility FULL and mode default, with '
        "normalize true"}


def test_the_loss_of_a_schema_is_logged_with_its_remedy(node: Node) -> None:
    registry = AdminRegistry(node.data)
    fill(registry)
    warning, = (line for line in node.log.read_text().splitlines()
                if "permanently deleted" in line)
    assert "1 schema, id 3, so records" in warning
    assert "registering the same schema again" in warning


def test_a_backup_has_the_changes_during_its_run(node, tmp_path):
    folder, registry = tmp_path / "backup", AdminRegistry(node.data)
    registry.register("gone", A)
    with node.connect() as connection:
        calls.create(connection, "t", 1)
    write(node, "t", *[b"x" * 1024] * 80)
    with spawn("backup", folder, "--data", node.data,
               "--rate", "20KiB") as slow:
        until((folder / "log" / "t-0").exists)
        slow.send_signal(signal.SIGSTOP)
        try:
            fill(registry)
        finally:
            slow.send_signal(signal.SIGCONT)
        assert slow.wait() == 0, slow.stderr.read()
    with restored(folder) as copy:
        assert tables(copy) == FILLED
        assert has_skipped(AdminRegistry(copy.data).register("new", D), 3)
    assert sorted(os.listdir(folder)) == [
        "backup.lock", "log", "manifest", "meta.db"]
    assert backup(node, folder)["copied_bytes"] == 0


def test_an_id_from_after_the_backup_keeps_its_meaning(node, tmp_path):
    backup(node, tmp_path / "backup")
    assert AdminRegistry(node.data).register("s", A) == 1
    with restored(tmp_path / "backup") as copy:
        registry = AdminRegistry(copy.data)
        assert has_skipped(registry.register("s", B), 0)
        registry.get("/schemas/ids/1", 40403)
        registry.call("PUT", "/mode/lost", {"mode": "IMPORT"})
        assert registry.register("lost", A, id=1) == 1
