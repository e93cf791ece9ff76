"""A plan judges the paths of plugins against masks, without any record."""
import json

import pytest

from pipelines import Operator
from views import Site
from waiting import until

pytestmark = pytest.mark.ours

EXEMPT = "'User:tidemark.pipeline.p'"
JOIN = "{ 'join', by = 'patient' }"


def masked(*paths, exempt="", on="fetch"):
    return (f"{{ serializers = {{ {{ 'redact', on = '{on}',"
            f" except = {{ {exempt} }},"
            f" mask = {{ {json.dumps(paths)[1:-1]} }} }} }} }}")


def config(processor=JOIN, a=None, b="{}", sources="{ 'a', 'b' }", more=""):
    return f"""topics = {{ a = {a or masked("patient")}, b = {b},
        out = {masked("a.patient", "b.patient")}, sums = {{}} }}
      pipelines = {{ p = {{ from = {sources}, to = "out",
        processor = {processor} }} }}\n{more}"""


def plan(op, text, code):
    (op.path / "config.lua").write_text(text)
    return " ".join(op.run("plan", code=code).split())


@pytest.fixture
def op(tmp_path, start_broker):
    return Operator(tmp_path, start_broker().dir())


def test_a_plugin_may_not_decide_by_a_field_that_it_gets_masked(op):
    assert ('join decides by "patient" (option by), but a masks "patient", '
            "so it gets the same value for all records: choose a field "
            "without a mask, or "
            'add "User:tidemark.pipeline.p" to the mask\'s `except`'
            ) in plan(op, config(), 1)
    view = """views = { v = { from = "b", serializers = {
      { "redact", on = "fetch", mask = { "who" } } } } }"""
    for text, reason in [
        (config("{ 'join', by = { 'patient.id', 'id' } }"),
         'a masks "patient"'),
        (config("{ 'join', by = '$.patient[0]' }"), 'a masks "patient"'),
        (config("{ 'window', sum = 'patient' }", sources="'a'"),
         "(option sum)"),
        (config(a=masked("patient", on="produce")),
         'give the mask on = "fetch"'),
        (config("{ 'window', by = 'who' }", sources="'v'", more=view),
         "v masks"),
        (config("{ 'join', by = 'id' }", a=masked("ward"), more="""
           pipelines.q = { from = "out", to = "sums",
             processor = { "window", by = "a.ward" } }"""),
         '"ward", so it gets the same value for all records: choose a field '
         'without a mask, or add "User:tidemark.pipeline.p"')]:
        assert reason in plan(op, text, 1)
    for text in [
        config("{ 'join', by = { 'id', 'patient' } }"),
        config("{ 'join', by = 'patients' }"), config("'join'"),
        config(a=masked("patient", exempt=EXEMPT),
               more="pipelines.p.open = 'out'"),
        config(a=masked("patient.name"))]:
        assert "decides" not in plan(op, text, 2)


def test_a_mask_that_hashes_is_no_obstacle(op):
    (op.path / "plugins/hash.lua").write_text("""return { api = 1,
      hides = { "fields" }, options = { fields = { type = "string[]" } },
      on_produce = function() end }""")
    assert "decides" not in plan(op, config(
        a="{ serializers = { { 'hash', fields = { 'patient' } } } }"), 2)


def test_a_new_mask_may_not_blind_a_running_plugin(op):
    op.apply(config(a="{}"))
    assert "! pipeline p join decides" in plan(op, config(), 1)
    op.apply(f"topics = {{ a = {masked('patient')} }}")  # another file
    assert 'pipeline "p": join decides by' in " ".join(op.run("doctor").split())
    assert "join decides" in op.apply(
        config("{ 'join', by = 'patient', within = '2h' }"))


def test_a_start_leaves_the_pipeline_out(tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, config(more=f"""
      topics.t = {masked("id", on="produce")}
      topics.t.partitioner = {{ "by-field", field = "id" }}"""))
    until(lambda: "by-field decides by" in site.broker.log())
    assert "join decides by" in site.broker.log()
    assert site.rows("select name from pipelines") == []
    assert "by-field" not in site.run("plugin", "list")


def test_a_partitioner_may_not_get_its_field_masked(op):
    text = "topics = {{ t = {} }} topics.t.partitions = 8\n".format
    placed = "topics.t.partitioner = { 'by-field', field = 'id' }"
    assert 'give the mask on = "fetch"' in plan(
        op, text(masked("id", on="produce")) + placed, 1)
    op.apply(text("{}") + placed)
    assert "by-field decides by" in plan(
        op, text(masked("id", on="produce")) + placed, 1)
    op.apply(text(masked("id")) + placed)
    op.send("t", *(f'{{"id":{i}}}' for i in range(200)))
    assert len({row["partition"] for row in op.read("t")}) == 8


def test_a_masked_field_becomes_a_key_only_in_an_open_target(op):
    source = masked("patient", exempt=EXEMPT)
    refusal = 'masked "patient" of a unmasked, and makes that the key in out'
    assert refusal in plan(op, config(a=source), 1)
    assert refusal in plan(
        op, config("{ 'window', by = 'patient' }", a=source, sources="'a'"), 1)
    plan(op, config("{ 'join', by = 'id' }", a=source), 2)
    plan(op, config(a=source, more="pipelines.p.open = 'out'"), 2)


def test_a_mask_of_a_part_of_a_name_hides_nothing(op):
    text = f"""topics = {{ ["lab.a"] = {masked("patient", exempt=EXEMPT)},
        b = {{}}, out = %s }}
      pipelines = {{ p = {{ from = {{ "lab.a", "b" }}, to = "out",
        processor = "join" }} }}"""
    assert 'give that topic a mask for "lab.a.patient"' in plan(
        op, text % masked("lab"), 1)
    plan(op, text % masked("lab.a"), 2)


@pytest.mark.parametrize("key,error", [
    ("path_options = { 'bye' }", 'path_options: "bye" is not an option'),
    ("key_options = 'by'", "key_options: expected a list of options"),
    ("kind = 'partitioner', state_options = { 'by' }",
     "belongs to a processor")])
def test_a_manifest_names_its_own_options(op, key, error):
    (op.path / "plugins/own.lua").write_text(f"""return {{ api = 1, {key},
      options = {{ by = {{ type = "string" }} }},
      partition = function() end }}""")
    assert error in plan(op, "topics = { t = { partitioner = 'own' } }", 1)


def test_these_keys_wait_for_the_upgrade(tmp_path, start_broker):
    site = Site(tmp_path, own="""return { api = 1, path_options = { "by" },
      options = { by = { type = "string" } }, partition = function() end }""")
    site.start(start_broker, "", **{"cluster.max_feature_level": 10})
    assert "own needs feature level 11" in site.apply(
        "topics = { t = { partitioner = 'own' } }", code=1)
    site.apply("topics = { t = { partitioner = { 'by-field', field = 'a' } } }")
