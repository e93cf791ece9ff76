"""Who applied what: the history in SQL, and the broker's log."""
import json
import os
import socket

import pytest

from applying import Site

pytestmark = pytest.mark.ours


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def apply_as(site, user, config, *flags):
    (site.path / "config.lua").write_text(config)
    process = site.start("apply", "--yes", *flags,
                         env={**os.environ, "SUDO_USER": user})
    said = process.communicate(timeout=100)
    assert process.returncode == 0, said


def test_each_change_has_its_user_host_and_file(site):
    apply_as(site, "ann", "topics = { t = { partitioner = 'first' } }\n"
             "groups = { ['g*'] = { assignor = 'deal' } }")
    apply_as(site, "bob", "topics = { t = { partitions = 2,\n"
             "  config = { ['retention.ms'] = 5000 }, partitioner = false,\n"
             "  serializers = { 'check', { 'flip', on_error = 'reject' } } } }"
             "\ngroups = {}")
    apply_as(site, "eve\x1b", "topics = { t = { state = 'absent' } }",
             "--allow-delete", "--force")
    out, _ = site.run("sql", "--json",
                      "select * from topic_history order by log_index")
    rows = [json.loads(line) for line in out.splitlines()]
    host, file = socket.gethostname(), f"{site.path}/config.lua"
    assert {(r["by_address"], r["by_file"]) for r in rows} == {(host, file)}
    first = "first#1 mode=live on_error=reject apply_to=all"
    deal = "deal#1 mode=live on_error=fallback"
    both = "; ".join(f"{name}#1 mode=live on_error=reject on_fetch_error=null"
                     for name in ("check", "flip"))
    assert {(r["by_principal"], r["topic"], r["name"], r["old_value"],
             r["new_value"]) for r in rows} == {
        ("User:ann", "t", "topic", None, "created"),
        ("User:ann", "t", "partitioner", None, first),
        ("User:ann", "", "assignor g*", None, deal),
        ("User:bob", "t", "retention.ms", None, "5000"),
        ("User:bob", "t", "partitions", "1", "2"),
        ("User:bob", "t", "partitioner", first, None),
        ("User:bob", "t", "serializers", None, both),
        ("User:bob", "", "assignor g*", deal, None),
        ("User:eve\x1b", "t", "serializers", both, None),
        ("User:eve\x1b", "t", "topic", None, "deleted")}
    log = site.broker.log()
    for change, user, line in (
            ('topic "t": created', "ann", 1),
            ('topic "t": partitioner none -> first', "ann", 1),
            ('groups: assignors set to deal for "g*"', "ann", 2),
            ('topic "t": retention.ms default -> 5000', "bob", 1),
            ('topic "t": partitions 1 -> 2', "bob", 1),
            ('topic "t": serializers set to check, flip', "bob", 3),
            ('topic "t": deleted', "eve\\x1b", 1)):
        assert (f"applied: {change} (by User:{user} on {host}, {file}:{line})"
                in log)


def test_a_plan_names_the_user_who_applied_another_file(site):
    topics = "topics = { t = { config = { ['retention.ms'] = %d } } }"
    apply_as(site, "ann", topics % 5)
    for name in ("config.lua", "other.lua"):
        (site.path / name).write_text(topics % 6)
    assert "set by" not in site.run("plan", code=2)[0]
    assert (f"set by {site.path}/config.lua:1 (User:ann on "
            in site.run("plan", "--config", "other.lua", code=2)[0])
