"""A plan tries partitioners and routers on stored records, and names the
readers of a field that a new schema lacks."""
import json
import subprocess

import pytest

import clients
from applying import SecureSite, Site
from share import Member

pytestmark = pytest.mark.ours

CARD = "4111222233334444"
VALUES = [json.dumps({"n": n, "country": "DE", "card": CARD})
          for n in range(40)]
MASK = "serializers = { { 'redact', mask = { 'card' }, on = '%s' } }"
QUOTES = "error(record:json('card'):reverse())"


@pytest.fixture
def site(tmp_path, start_broker):
    site = Site(tmp_path, start_broker())
    (tmp_path / "plugins/by-key.lua").unlink()
    site.declare("{ t = { partitions = 4 } }" + queue("nil"))
    site.apply()
    site.run("produce", "t", *VALUES)
    return site


def queue(router):
    return (" groups = { ['jobs*'] = { queue = { start = 'earliest', "
            f"router = {router} }} }} }} ")


def join(site):
    with Member(site.broker.bootstrap, "jobs-1", "t") as member:
        member.acknowledge(member.take(1))


def placing(body):
    return f"inline [[return function(key, all, _, record) {body} end]]"


def plan(site, config):
    """The text, the rows of --json, and the warnings, which both must have."""
    site.declare(config)
    text = site.run("plan", code=2)[0]
    rows = [json.loads(line)
            for line in site.run("plan", "--json", code=2)[0].splitlines()]
    warnings = [each for row in rows for each in row.get("warnings", [])]
    assert all(each in text for each in warnings)
    return text, rows, warnings


@pytest.mark.parametrize("key", ["partitioner", "shadow_partitioner"])
def test_a_partitioner_is_tried(site, key):
    def tried(plugin, count=4):
        return plan(site, f"{{ t = {{ partitions = {count}, "
                    f"{key} = {plugin} }} }}")
    for field, remedy in (("contry", "check the spelling"),
                          ("value.country", "its paths begin inside")):
        assert (f'by-field reads "{field}", which is in 0 of the last 40 '
                f"records: {remedy}") in tried(
                    f"{{ 'by-field', field = '{field}' }}")[0]
    assert 'reads "m"' in tried(placing("tm.json.get(record.value, 'm')"))[0]
    text, rows, warnings = tried(placing("return record:json('n') % #all + 1"))
    assert "would fail for 10 of the last 40" in warnings[0]
    assert ":1: returned 4 for a topic with 4 partitions" in warnings[1]
    assert "partition 0 gets 0 %, 1 gets 33 %" in text
    assert rows[0]["shares"] == [0, 10, 10, 10]
    text, _, warnings = tried(placing("return record:json('n') % 20"), 1000)
    assert ("in 20 of 1000 partitions: partition 0 gets 5 % (the most), 999 "
            "gets 0 % (the least)") in text
    assert not warnings


def test_a_trial_shows_no_masked_data(site):
    def told(body, topic="", more="", name="t"):
        return plan(site, f"{{ ['{name}'] = {{ partitioner = {placing(body)}, "
                    f"{topic} }} }} {more}")[0]

    def is_hidden(text):
        assert "the first error is " in text
        return CARD[::-1] not in text
    assert not is_hidden(told(QUOTES))
    assert CARD not in told("record:json(record:json('card'))")
    assert is_hidden(told(QUOTES, MASK % "produce"))
    view = "views = { v = { from = 'u', select = 'n' } }"
    site.run("produce", "u", VALUES[0])
    assert is_hidden(told(QUOTES, more=view, name="u"))
    site.declare("{} " + view)
    site.apply()
    assert is_hidden(told(QUOTES, name="u"))
    assert not is_hidden(told(QUOTES))
    site.declare(f"{{ t = {{ {MASK % 'fetch'} }}, ['t.dlq'] = {{}} }}")
    site.apply()
    site.run("produce", "t.dlq", VALUES[0])
    assert is_hidden(told(QUOTES))
    assert is_hidden(told(QUOTES, name="t.dlq"))
    assert "attempt to index a nil value" in told("return key.x")


def test_a_trial_needs_the_right_to_read(start_broker, tmp_path):
    config = """topics = { t = {} } security = {
      users = { shop = { password = secret("file:shop.pw") } }, acls = {
      { principal = "User:shop", cluster = true, allow = "alter" } } }"""
    site = SecureSite(start_broker, tmp_path, config)
    site.run("produce", "t", *VALUES)
    site.add_runner()
    site.config.write_text(
        config + queue("{ 'by-key', field = 'y' }") + "topics.t.partitioner = "
        + placing("record:json('x') " + QUOTES))
    facts = CARD[::-1], 'reads "x"', 'reads "y"'
    told = site.remote("plan", "--config", site.config, code=2)
    assert not any(fact in told for fact in facts)
    site.run("acl", "allow", "shop", "read", "--topic", "t")
    told = site.remote("plan", "--config", site.config, code=2)
    assert all(fact in told for fact in facts)


def test_serializers_of_topics_and_views_are_watched(site):
    plugin = """serializers = { inline [[return { api = 1, on_fetch =
      function(record) return record:json("contry"):lower() end }]] }"""
    for config in (f"{{ t = {{ {plugin} }} }}",
                   f"{{}} views = {{ v = {{ from = 't', {plugin} }} }}"):
        text = plan(site, config)[0]
        assert ":2: attempt to index a nil value" in text
        assert 'reads "contry", which is in 0 of the last 40' in text


def test_a_router_is_tried(site):
    typo = "{}" + queue("{ 'by-key', field = 'custmer' }")
    text, _, warnings = plan(site, typo)
    assert 'not known yet; tried on all topics, by-key reads "custmer"' in text
    assert not warnings
    site.declare(f"{{ t = {{ partitioner = {placing('return 0')} }} }}"
                 + queue("nil"))  # so that the router's order may hold
    site.apply()
    join(site)
    assert plan(site, typo)[2] == [
        ('jobs*: by-key reads "custmer", which is in 0 of the last 40 records: '
         "check the spelling")]
    text, rows, warnings = plan(site, typo.replace("custmer", "country"))
    assert "jobs* would deliver 40 of the last 40 records" in text
    assert not warnings
    assert rows[0]["trials"] == [
        {"plugin": "by-key", "group": "jobs*", "records": 40, "refused": 0}]
    warnings = plan(site, "{}" + queue("""inline [[return { api = 1,
      route = function(record, ctx) assert(record.timestamp > 1e12)
        assert(record:json("n") > 4, ctx.group .. ctx.topic) end }]]"""))[2]
    assert "would fail for 5 of the last 40" in warnings[0]
    assert "jobs-1t" in warnings[1]
    site.declare("{}" + queue("{ 'by-key', on_error = 'drop' }"))
    assert '"on_error"; remove it: if a router' in site.run("plan", code=1)[1]


SCHEMAS = {
    "avro": """{"type":"record","name":"R","fields":[{"name":"n","type":"int"},
      {"name":"to","type":["null",{"type":"record","name":"A","fields":[
      {"name":"FIELD","type":"string"}]}]}]}""",
    "protobuf": """syntax = "proto3"; message R { int32 n = 1; A to = 2;
      message A { string FIELD = 1; } }""",
    "json": """{"properties":{"n":{},"to":{"$ref":"#/definitions/a"}},
      "definitions":{"a":{"properties":{"FIELD":{}}}}}""",
}
READERS = """{ out = {}, t = { partitioner = { 'by-field', field = 'to.FIELD' },
  serializers = { { 'redact', mask = { 'to.city', 'to.FIELD' },
                    on = 'fetch' } } } }
views = { v = { from = 't', where = { ['value.to.FIELD'] = 'x' } },
          other = { from = 't', select = 'n' } }
pipelines = { p = { from = 'v', to = 'out', processor = inline [[
  return { api = 1, on_record = function(record)
    local order = record:json()
    tm.emit { value = order.to.FIELD or order.to.city }
  end }]] } }""" + queue("{ 'by-key', field = 'to.FIELD' }")


@pytest.mark.parametrize("kind", SCHEMAS)
def test_the_readers_of_a_renamed_field_are_named(site, kind):
    def schema(field):
        return (f"schemas = {{ ['t-value'] = {{ type = '{kind}', compatibility "
                f"= 'none', schema = [=[{SCHEMAS[kind]}]=] }} }}"
                ).replace("FIELD", field)
    join(site)
    old = READERS.replace("FIELD", "city")
    site.declare(old + schema("city"))
    site.apply()
    for readers in old, "{}":
        warnings = plan(site, readers + schema("town"))[2]
        # A mask follows the number of a Protobuf field.
        mask = [] if kind == "protobuf" else ["serializer"]
        assert [each.split()[1] for each in warnings] == [
            "partitioner", *mask, "view", "processor", "router"]
        assert all('"to.city", which version 2' in each for each in warnings)
    warnings = plan(site, READERS.replace("FIELD", "town") + schema("town"))[2]
    assert not [each for each in warnings if "to." in each]


def test_a_removed_field_of_a_lookup_is_named(site):
    config = """{ out = {}, u = { config = { ['cleanup.policy'] = 'compact' },
      serializers = { { 'redact', mask = { 'a' } } } } }
    schemas = { ['u-value'] = { type = 'json', compatibility = 'none',
      schema = '{"properties":{%s}}' } }
    pipelines = { p = { from = 't', to = 'out', lookup = 'u', processor = inline
      [[local FIELD = "a" return { api = 1, on_record = function(record)
        print(tm.json.get(tm.lookup("u", record:json("b")), FIELD)) end }]] } }
    """
    site.declare(config % '"a":{},"b":{}')
    site.apply()
    warning, = plan(site, config % "")[2]
    assert 'of the pipeline p reads "a", which version 2' in warning


def test_the_fields_of_a_row_do_not_belong_to_its_key(site):
    config = """{ out = {},
      u = { config = { ['cleanup.policy'] = 'compact' } } }
    schemas = { ['t-value'] = { type = 'json', compatibility = 'none',
      schema = '{"properties":{%s}}' } }
    pipelines = { p = { from = 't', to = 'out', lookup = 'u', processor = inline
      [[return { api = 1, on_record = function(record)
        local row = tm.schema.decode(tm.lookup("u", record:json("b")))
        print(row.name) end }]] } }
    """
    site.declare(config % '"b":{}')
    site.apply()
    warning, = plan(site, config % "")[2]
    assert 'of the pipeline p reads "b", which version 2' in warning


def test_the_slips_of_a_new_topic_are_named(site):
    def warned(topic, more=""):
        return "".join(plan(site, f"{{ u = {{ {topic} }} }} {more}")[2])
    assert '"7d"' in warned("config = { ['retention.ms'] = 7 }")
    assert not warned("config = { ['retention.ms'] = '7d' }")
    check = "serializers = { 'schema' }"
    subject = """schemas = { ['%s'] = { schema = '"int"' } }"""
    assert 'declare schemas["u-value"]' in warned(check)
    assert not warned(check, subject % "u-value")
    assert not warned("serializers = { { 'schema', subjects = { 's' } } }",
                      subject % "s")
    assert not warned(check, "listeners = { { bind = '127.0.0.1:9092' }, { "
                      "name = 'R', bind = '127.0.0.1:8081', http = true, "
                      "registry = true } }")


@pytest.mark.parametrize("function,error", [
    ("(key, all) return tm.hash.crc32(key) % #all + 1", "count from 0"),
    ("(_, all, _, r) return r:json('a.b') % #all + 1", "count from 0"),
    ("(record, all) return #record.value % #all", "fourth parameter"),
    ("(key, all) return all[key % #all + 1]", ""),
    ("(key) return key % 13", ""),
])
def test_check_finds_the_slips_of_a_partitioner(tmp_path, function, error):
    (tmp_path / "p.lua").write_text(f"return function{function} end")
    done = subprocess.run([clients.PROGRAM, "plugin", "check", "p.lua"],
                          cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == bool(error), done
    assert error in done.stderr


def test_an_error_does_not_quote_a_secret_option(site, tmp_path):
    (tmp_path / "key").write_text("hunter2")
    for kind, value in (("string", "'hunter2'"),
                        ("secret", f"secret 'file:{tmp_path}/key'")):
        (tmp_path / "plugins/own.lua").write_text(f"""local key
          return {{ api = 1, options = {{ key = {{ type = '{kind}' }} }},
          init = function(options) key = options.key end,
          on_produce = function() error('bad key ' .. tostring(key)) end }}""")
        text = plan(site, "{ t = { serializers = { "
                    f"{{ 'own', key = {value} }} }} }} }}")[0]
        assert "the first error is plugins/own.lua:4" in text
        assert ("bad key" in text) == (kind == "string")


def test_a_failure_at_a_fetch_names_its_effect(site):
    for key, effect in (
            ("", "readers would wait there"),
            ("mode = 'shadow'", ", once it is live, would fail at a fetch"),
            ("on_fetch_error = 'pass'", "readers would get them unmasked"),
            ("on_fetch_error = 'mark'", "readers would get them unmasked")):
        assert effect in plan(site, """{ t = { serializers = { {
          inline [[return { api = 1, on_fetch = function() error() end }]],
          """ + key + " } } } }")[0]
