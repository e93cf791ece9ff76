"""Pipelines in config.lua: checks, a start, SIGHUP, plan, apply and export."""
import json

import pytest

from applying import MASK, hang_up
from commands import refused, run
from secure import running
from views import Site
from waiting import until

pytestmark = pytest.mark.ours

SCRIPT = ("return { api = 1, needs = { 'state' }, on_record = function() end, "
          "options = { key = { type = 'secret' } } }")
TOPICS = "topics = { a = {}, b = {} }\n"
NAMES = "select topic from plugin_lineups where pipeline not null order by 1"
GENERATION = "select generation from plugin_attachments where topic = 'p'"
COMMITTED = ("select topic, value from topic_configs "
             "where name = 'tidemark.committed.only' order by 1")


def pipeline(more="processor = 'count'", name="p", source="a", to="'b'"):
    return (f"pipelines = {{ {name} = {{ from = '{source}', to = {to}, "
            f"{more} }} }}\n")


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path, count=SCRIPT)


def test_a_check_names_each_mistake(site):
    ends = "from = 'a', to = 'b'"
    cases = {
        "p1 = { to = 'b' }": "needs a source",
        "p2 = { from = 'a', to = {} }": "needs a target",
        "p3 = { from = { 'a', 'a' }, to = 'b' }": 'names "a" twice',
        "p4 = { from = 'a', to = { 'b', 'b' } }": 'names "b" twice',
        "p5 = { from = 'a', to = 5 }": "expected the name of a topic",
        "p6 = { from = 'b', to = 'v' }": "is a view",
        "p7 = { from = 'old', to = 'b' }": "is declared absent",
        "p8 = { from = 'v', to = 'a' }":
            "cycle: a -> view v -> pipeline p8 -> a",
        "p9 = { from = 'c.dlq', to = 'c' }":
            "cycle: c.dlq -> pipeline p9 -> c -> c.dlq",
        "q0 = 'count'": "expected a table",
        f"q1 = {{ {ends}, pasued = true }}": 'did you mean "paused"',
        f"q2 = {{ {ends}, on_error = 'skip' }}": "belongs to the processor",
        f"q8 = {{ {ends}, processor = 'join', within = '1h' }}":
            'write processor = { "NAME", within = ... }',
        f"q3 = {{ {ends}, start = 'last' }}": "first",
        f"q4 = {{ {ends}, lookup = 'x' }}": "only a processor",
        f"q5 = {{ {ends}, lookup = 'c', processor = 'count' }}": "compacted",
        f"q6 = {{ {ends}, processor = {{ 'count', on_error = 'x' }} }}": "skip",
        f"q7 = {{ {ends}, processor = 'count' }}": "cannot hold the state",
        f"c = {{ {ends} }}": "declared with this name too",
        f"['x.dlq'] = {{ {ends} }}": "is reserved",
        f"['x y'] = {{ {ends} }}": "is not valid"}
    lines = refused(site.path, """\
topics = { a = {}, b = {}, old = { state = 'absent' }, ['q7.state'] = {},
  c = { serializers = 'msgpack', dead_letter = {} } }
views = { v = { from = 'a' } }
pipelines = {
""" + ",\n".join(cases) + "}")
    assert len(lines) == len(cases), lines
    for number, text in enumerate(cases.values()):
        assert lines[number].startswith(f"config.lua:{number + 5}: pipelines.")
        assert text in lines[number]

    many, = refused(site.path, "pipelines = {} for i = 1, 201 do "
                    f"pipelines['p' .. i] = {{ {ends} }} end")
    assert "200 pipelines, not 201" in many
    site.write(pipeline())
    done = run(site.path, "config", "check")
    assert "0 topics, 1 pipeline," in done.stdout


def test_the_life_of_a_pipeline(site, start_broker):
    site.start(start_broker, TOPICS)
    site.run("produce", "a", "one")
    first = "strict = true\n" + TOPICS + pipeline()
    created, total = site.plan(first)
    assert created.startswith("+ pipeline p  from a, to b, processor count@")
    assert ("; reads a backlog of 1 record; sets tidemark.committed.only on "
            "b + p.dlq; tried on the last 1 record: ") in created
    assert total == "Plan: 1 to create."
    item = json.loads(site.run("plan", "--json", code=2))
    assert (item["kind"], item["after"], item["backlog"]) == (
        "pipeline", {"from": "a", "to": ["b"]}, 1)
    site.run("plan", "--out", "saved", code=2)
    assert "Applied 1 change." in site.run("apply", "saved")
    assert "stale" in site.run("apply", "saved", code=1)
    assert site.plan(first, code=0) == ["Nothing to do."]
    assert 'pipeline "p"' in site.run("topic", "delete", "b", "--yes", code=1)
    assert "paused" in site.run("topic", "delete", "p.state", "--yes", code=1)

    second = TOPICS + pipeline(
        "paused = true, memory = '1GiB', processor = { "
        f"inline [[{SCRIPT}]], on_error = 'skip', key = secret 'env:PATH' }}")
    assert "paused false -> true, memory 256MiB -> 1GiB" in site.apply(second)
    site.run("topic", "delete", "p.state", "--yes")
    until(lambda: "p.state" in site.run("topic", "list"))
    exported = site.run("export")
    assert '"1GiB"' in exported and '["p.' not in exported
    assert site.plan("strict = true\n" + exported, code=0) == ["Nothing to do."]
    assert '{"pipeline":"p",' in site.run("export", "--json")

    assert site.plan("strict = true\n" + TOPICS)[0] == (
        "? pipeline p  not in the file, unmanaged; it stays until you write "
        'state = "absent"')
    gone = "topics = { b = { state = 'absent' } }\n"
    for config, error in [(gone, 'the pipeline "p" uses it'),
                          ("topics = { p = {} }", "a pipeline has this name"),
                          (pipeline("", "q", "b", "'a'"), "cycle: b -> "),
                          (pipeline("", "q", "lost"), "does not exist")]:
        assert error in site.apply(config, "--allow-delete", code=1)
    gone += pipeline("state = 'absent'")
    assert "[needs --allow-delete]" in site.plan(gone)[0]
    site.run("plan", "--allow-delete", "--force", "--out", "saved", code=2)
    assert "Applied 4 changes." in site.run("apply", "saved")
    assert site.rows(NAMES) == []
    assert site.rows("select name from topics order by 1") == [("a",)]


def test_one_apply_orders_topics_views_and_pipelines(site, start_broker):
    site.start(start_broker, "")
    others = pipeline(name="m", source="p.dlq") + pipeline("", "k", "m.state")
    site.apply(TOPICS + "views = { v = { from = 'a' } }\n"
               + pipeline(source="v") + others)
    assert site.rows(NAMES) == [("k",), ("m",), ("p",)]
    site.apply("views = { v = { state = 'absent' }, w = { from = 'a' } }\n"
               + pipeline(source="w"), "--allow-delete", "--force")


def test_a_pipeline_waits_for_the_mask_of_its_source(site, start_broker,
                                                     monkeypatch):
    masked = f"topics = {{ a = {{ serializers = {{ {MASK} }} }}, b = {{}} }}\n"
    site.start(start_broker, masked)
    (site.path / "other.lua").write_text(
        "topics = { a = { serializers = false } }")
    site.run("apply", "--yes", "--config", "other.lua", "--allow-reveal")
    assert '"a" differs from the file' in hang_up(site, masked + pipeline())

    monkeypatch.setenv("ONLY_HERE", "1")
    site.plugin("keyed", "return { api = 1, on_fetch = function() end, "
                "options = { key = { type = 'secret' } } }")
    key = "key = secret 'env:ONLY_HERE'"
    assert "left out, because a step of topic a failed" in site.apply(
        masked.replace(MASK, f"{{ 'keyed', {key} }}") + pipeline(), code=1)
    assert "cannot load the processor" in site.apply(
        pipeline(f"processor = {{ 'count', {key} }}"), code=1)
    assert site.rows(NAMES) == []


def test_targets_show_only_committed_records(site, start_broker):
    site.start(start_broker, TOPICS + "topics.c = {}")
    copy = pipeline("", to="{ 'b', 'c' }")
    exempt = ("topics = { c = { config = "
              "{ ['tidemark.committed.only'] = false } } }\n")
    hang_up(site, exempt + copy)
    assert site.rows(COMMITTED) == [("b", "true")]
    index = site.rows("select log_index from plugin_lineups")
    site.apply(exempt + copy)
    assert site.rows(COMMITTED) == [("b", "true"), ("c", "false")]
    strict = "strict = true\n" + TOPICS + "topics.c = {}\n" + copy
    site.apply(strict)
    assert site.rows(COMMITTED) == [("b", "true"), ("c", "true")]
    assert site.plan(strict, code=0) == ["Nothing to do."]
    assert site.rows("select log_index from plugin_lineups") == index


def test_a_rollback_keeps_the_configs_of_a_target(site, start_broker):
    config = TOPICS + pipeline() + (
        "topics.b.config = { ['tidemark.committed.only'] = false }")
    site.start(start_broker, config)
    site.plugin("count", SCRIPT + " -- edited")
    site.apply(config)
    site.run("plugin", "rollback", "count", "--yes")
    assert site.rows(COMMITTED) == [("b", "false"), ("p.dlq", "true")]


def test_a_lookup_stays_compacted(site, start_broker):
    def policy(value):
        return f"{{ config = {{ ['cleanup.policy'] = {value} }} }}\n"

    base = TOPICS + "defaults = " + policy("'compact'") + "topics.c = "
    enrich = pipeline("processor = 'count', lookup = 'c', paused = true")
    site.start(start_broker, base + "{}")
    assert "its own cleanup.policy" in site.apply(enrich, code=1)
    site.apply(base + policy("'compact'") + enrich)
    error = 'is a lookup of the pipeline "p"'
    assert error in site.plan(base + policy("'delete'"), code=1)[0]
    assert error in site.run("topic", "alter", "c", "--config",
                             "cleanup.policy=delete", code=1)
    site.apply(base + policy("'compact,delete'"))


def test_a_view_stays_while_a_pipeline_reads_it(site, start_broker):
    site.start(start_broker, TOPICS + "views = { v = { from = 'a' } }\n"
               + pipeline("paused = true", source="v"))
    assert 'pipeline "p"' in site.run("topic", "delete", "v", "--yes", code=1)
    for view, error in [("v = { state = 'absent' }", '"p" uses it'),
                        ("v = { from = 'b' }", 'reads "a"'),
                        ("p = { from = 'a' }", "name of a pipeline")]:
        assert error in site.plan(f"views = {{ {view} }}", code=1)[0]


def test_the_newer_side_wins(site, start_broker):
    config = TOPICS + pipeline()
    site.start(start_broker, config)
    site.plugin("count", SCRIPT + " -- edited")
    assert "1 pipeline created or changed" in hang_up(site, config)
    assert site.rows(GENERATION) == [(2,)]
    assert "pipeline p" in site.run("plugin", "history", "count")
    site.run("plugin", "rollback", "count", "--yes")
    assert "(not applied)" in hang_up(site, config)
    site.plugin("count", "return {")
    site.broker.restart()
    assert site.rows(GENERATION) == [(1,)]

    site.plugin("count", SCRIPT)
    config += "topics.c = {} pipelines.p.to = 'c'"
    assert 'changed the pipeline "p": from a, to c' in hang_up(site, config)
    (site.path / "other.lua").write_text(pipeline("state = 'absent'"))
    site.run("apply", "--yes", "--allow-delete", "--config", "other.lua")
    site.broker.restart()
    assert 'pipeline "p" was not created' in site.broker.log()
    assert site.rows(NAMES) == []


def test_a_plan_refuses_pipelines_below_level_9(site, start_broker):
    config = "cluster = { max_feature_level = 8 }\n" + TOPICS + pipeline()
    site.start(start_broker, config)
    assert "pipelines need feature level 9" in site.apply(config, code=1)


def test_rights_from_another_machine():
    with running() as secure:
        secure.add_user("ci", "--read", "a")
        ci = secure.remote("ci")
        Site(ci.folder, count=SCRIPT).write(TOPICS + pipeline())
        assert "access denied" in ci.run("apply", "--yes", code=1)[2]
        secure.run("acl", "allow", "User:ci", "alter", "--cluster")
        ci.run("plan", "--out", "saved", code=2)
        ci.run("apply", "saved", code=0)
        ci.run("plan", code=0)
        assert 'processor = "count"' in ci.run("export", code=0)[1]
        until(lambda: "set the pipeline" in ci.run(
            "sql", "--json", "select * from audit", code=0)[1])
