"""What an operator sees of pipelines: SQL, commands, problems and metrics."""
import json
import pathlib

import pytest

import calls
from http_clients import LISTENER, Pages, value
from records import batch
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """
topics = { orders = { partitions = 2 }, items = {}, large = {}, rest = {},
           prices = { config = { ["cleanup.policy"] = "compact" } } }
views = { big = { from = "orders", where = { ["value.n"] = 9 } } }
pipelines = {
  split = { from = "orders", to = { "items", "large" }, lookup = { "prices" },
            processor = { "route", on_error = "dead_letter" } },
  stuck = { from = "orders", to = { "items", "large" }, processor = "route" },
  idle = { from = "orders", to = "rest", processor = "route", paused = true },
  copy = { from = "big", to = "rest" },
}
"""
ROUTE = """return { api = 1, needs = { "state" }, on_record = function(record)
  local n = record:json("n")
  if n == 0 then error("the amount is zero") end
  tm.state.set(tostring(n), true)
  tm.metric.count("seen", 1, { shop = 'a"b' })
  tm.emit { topic = n > 5 and "large" or "items" }
end }
"""


def rows(shop, *command):
    return [json.loads(line)
            for line in shop.run(*command, "--json").splitlines()]


def table(shop):
    return {row["name"]: row
            for row in rows(shop, "sql", "select * from pipelines")}


def assert_has(row, **wanted):
    assert {column: row[column] for column in wanted} == wanted


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shop")
    (folder / "plugins").mkdir()
    (folder / "plugins/route.lua").write_text(ROUTE)
    (folder / "config.lua").write_text(CONFIG)
    with running(**LISTENER) as shop, shop.connect(BOSS) as raw:
        assert table(shop) == {}
        shop.run("apply", "--yes", "--config", folder / "config.lua")
        calls.append(raw, "orders",
                     batch([b'{"n":%d}' % n for n in (1, 9, 0, 2)]))
        until(lambda: {
            name: (row["state"], row["records"], row["lag"])
            for name, row in table(shop).items()} == {
                "split": ("running", 4, 0), "stuck": ("failing", 2, 2),
                "idle": ("paused", 0, 4), "copy": ("running", 1, 0)})
        yield shop


def test_the_table_has_the_definition_and_the_worker(shop):
    found = table(shop)
    assert_has(
        found["split"], source="orders", targets='["items","large"]',
        lookups='["prices"]', processor="route", error=None, broker=1,
        partitions=2, leaderless=0, emitted=3, failed=1, dead_letters=1,
        emitted_to='{"items":2,"large":1}', restarts=0, state_keys=3,
        memory_limit_bytes=256 << 20)
    assert found["split"]["memory_bytes"] > 0
    assert "split" in pathlib.Path(
        f"/proc/{found['split']['pid']}/cmdline").read_text()
    assert "route.lua:3: the amount is zero" in found["stuck"]["error"]
    assert_has(found["idle"], pid=None, error=None)
    assert_has(found["copy"], source="big", processor=None, lookups="[]")


def test_the_plugin_commands_show_processors(shop):
    assert {r["topic"]: r["state"] for r in rows(shop, "plugin", "list")} == {
        "split": "works", "stuck": "failing", "idle": "paused"}
    until(lambda: "works (1 failure, the last: the amount is zero)"
          in shop.run("plugin", "list"))
    assert "3 emitted, 1 dead_letters" in shop.run("plugin", "stats")
    until(lambda: "pipeline split" in shop.run("plugin", "metrics"))
    assert {(r["topic"], r["offset"], r["line"])
            for r in rows(shop, "plugin", "errors")} == {
                ("split", 2, 3), ("stuck", 2, 3)}
    [row] = rows(shop, "sql", "select * from plugin_stats where topic='split'")
    assert_has(row, plugin="route", stage="processor", records=4, failed=1)


def test_a_failing_pipeline_is_a_problem_of_a_healthy_broker(shop):
    for told in shop.run("doctor", code=1), shop.run("cluster", "status"):
        assert 'pipeline "stuck" is failing on broker 1' in told
        assert "the amount is zero" in told and "tidemark apply" in told
        assert "split" not in told and "idle" not in told
    assert shop.run("health") == "ok\n"
    assert Pages(shop.broker).get("/health")[0] == 200


def test_prometheus_gets_the_counters_of_workers_and_scripts(shop):
    until(lambda: "pipeline split" in shop.run("plugin", "metrics"))
    metrics = Pages(shop.broker).metrics()
    for name, wanted in {
            "records_total": 4, "emitted_records_total": 3, "failing": 0,
            "failed_calls_total": 1, "dead_letters_total": 1, "running": 1,
            "state_keys": 3, "memory_limit_bytes": 256 << 20}.items():
        assert value(metrics, f"pipeline_{name}", pipeline="split") == wanted
    assert value(metrics, "pipeline_failing", pipeline="stuck") == 1
    assert value(metrics, "problems", kind="pipeline") == 1
    assert value(metrics, "group_lag_records", topic="orders",
                 group="tidemark.pipeline.stuck") == 2
    assert value(metrics, "plugin_counter_total", pipeline="split",
                 plugin="route", metric="seen", label_shop='a"b') == 3


def test_a_remote_caller_needs_alter_and_sees_only_its_sources(shop):
    shop.add_user("ann", "--read", "big")
    ann, query = shop.remote("ann"), "select name, lag from pipelines"
    code, out, error = ann.run("sql", query)
    assert code != 0 and out == "" and "alter" in error
    with shop.connect("ann") as raw:
        [denial] = calls.verb(raw, "live.pipelines")
    assert "alter" in denial["error"]
    shop.run("acl", "allow", "User:ann", "alter", "--cluster")
    assert ann.rows(query) == [{"name": "copy", "lag": 0}]
    assert len(shop.remote().rows(query)) == 4
