"""A drill and a promotion compare the partitioners of both clusters."""
import pytest

from mirrors import Site, setting

pytestmark = pytest.mark.ours

SCRIPT = """return { api = 1, options = { homes = { type = 'json' } },
  partition = function() return %d end }"""


def declare(site, partitioner, home=0, homes='{"a": 1, "b": [1, 2]}'):
    (site.path / "homes.json").write_text(homes)
    site.apply(site.head + "topics = { t = { partitions = 2, partitioner = "
               f"{partitioner} }} }}", rule=SCRIPT % home)


def test_another_partitioner_needs_force(tmp_path, start_broker):
    rule = "{ 'rule', homes = include 'homes.json' }"
    main = Site(tmp_path / "main", start_broker)
    main.head = ""
    declare(main, rule)
    standby = Site(tmp_path / "standby", start_broker, setting(main.bootstrap))
    standby.head = setting(main.bootstrap)
    standby.mirrored("t", state="copying", lag=0)

    def drill(code=0):
        return standby.run("mirror", "promote", "old", "--dry-run", code=code)

    assert "the partitioner rule at the source and none here" in drill(1)
    declare(standby, rule, homes='{ "b":[1,2],\n"a":1 }')
    assert "would lack nothing" in drill()
    declare(main, rule[:-1] + ", on_error = 'keep' }", home=1,
            homes='{"a": 1, "b": [2, 1]}')
    assert ("t: partitioner: the topic has a partitioner that differs here in "
            "its code, options, on_error,") in drill(1)
    declare(main, rule)
    declare(main, rule + ", keep_order = true")
    assert "would lack nothing" in drill()
    declare(main, rule + ", active_partitions = 1")
    assert "differs here in its active_partitions," in drill(1)
    declare(main, "false")
    said = standby.run("mirror", "promote", "old", "--yes", code=1)
    assert "has a live partitioner only here" in said
    assert "accept that with --force" in said
    standby.mirrored("t", state="copying")
    standby.run("mirror", "promote", "old", "--force", "--yes")
    standby.mirrored("t", state="promoted")
