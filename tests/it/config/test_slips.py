"""Slips that look valid, but would lose or leak records."""
import json

import pytest

from commands import command

pytestmark = pytest.mark.ours

LOOP = """topics = { rides = {} }
views = {}
local function id(...) return ... end
local function find(team) if team.tenant then return team.tenant end end
for name, team in pairs { a = { tenant = "acme", mask = { "redact",
    mask = { "x" }, on = "fetch" }, where = { key = "k" } }, b = { %s } } do
  local view = { from = "rides", where = { ["value.km"] = { min = 0 } } }
  %s
  views["rides." .. name] = view
end
"""
TENANT = 'view.where["value.tenant"] = team.tenant'
MONTHS = "write 6m for minutes, or 180d"


def check(folder, text, code):
    (folder / "config.lua").write_text(text)
    return command("config", "check", cwd=folder, code=code).stderr


@pytest.mark.parametrize("statement", [
    'view.where = { ["value.t"] = team.tenant@, ["value.km"] = { min = 0 } }',
    'view.where = { key = { prefix = team.tenant@, exists = true } }',
    'view.where = id{ key = find(team)@, value = "v" }',
    'local t = team.tenant view.where = { key = t@; value = "v" }',
    'view.where.key = ({ a = "x" })[name]@',
    'view.where.key = team.tenant and team.tenant .. "-"@',
    'view.where[("value.%s"):format("t")] = team.tenant@',
    'view = { from = "rides", where = team.where@ }',
    'view = { from = "rides", select = team.tenant@ }',
    'view = (function(f) return { from = "rides", select = f@ } end)(team.x)',
    "local all = { [name] = view } all[name:lower()].where.key = team.tenant@",
    "view.select = (team.tenant@)", "view.serializers = { find({})@ }",
    "view.select = team.tenant@", "view.serializers = team.mask@",
    "view.serializers = { team.mask@ }", TENANT + "@",
    "view.serializers = {} table.insert(view.serializers, team.mask@)"])
def test_a_nil_in_a_view_is_an_error_unless_it_is_meant(tmp_path, statement):
    told = check(tmp_path, LOOP % ("", statement.replace("@", "")), 1)
    assert told.startswith("config.lua:8: views.rides."), told
    assert "is nil, so the view would show more" in told
    assert "1 error, a broker would skip these items" in told
    meant = LOOP % ("", statement.replace("@", " or nil"))
    assert "nil" not in check(tmp_path, "strict = true " + meant, 0)


@pytest.mark.parametrize("statement", [
    "for k, v in pairs { select = team.tenant } do view[k] = v end",
    "for k, v in pairs { key = team.tenant } do view.where[k] = v end",
    "topics[name] = { serializers = team.mask }",
    'security = { acls = { { principal = "User:a", topic = "t", allow = "read",'
    ' host = ({})[name] } } }'])
def test_a_nil_that_may_reveal_data_gets_a_warning(tmp_path, statement):
    assert "may reveal data" in check(tmp_path, LOOP % ("", statement), 0)


def test_a_table_that_a_loop_fills_again_gets_a_warning(tmp_path):
    assert "have the same conditions" in check(tmp_path, "local w = {} " + (
        LOOP % ("", "w.key = name view.where = w")), 0)


def test_watching_for_nil_does_not_change_what_lua_does(tmp_path):
    assert check(tmp_path, """
      local function id(...) return ... end
      local function all(...) local t = {} t.a = ... return{...}, t end
      local none, calls, t = nil, 0, {}
      local function key() calls = calls + 1 return "k" end
      t[key()] = id(1) t.u = t t[key() and "u"].v = id(2) assert(calls == 2)
      assert(#{ id(1, 2), id(3, 4) } == 3 and #{ id() } == 0)
      assert(next{ a = none, none } == nil and #all(1, 2) == 2)
      t.a, t.b = id(5, 6) assert(t.b == 6)
      t.c = calls > 1 and { calls }
      (id)(1)
      t.f = id(function() repeat t.g = calls until true if t then end end)
      t.d = calls ::there:: t.e = calls -- a comment }
        + 1.5e-1 .. ""
      table.insert(t, id(1, "x")) table.insert(t, 1, calls)
      assert(t[2] == "x" and t.e == "2.15" and t.c[1] == 2)
      for _, v in next, { calls } do assert(id{ v }[1] == 2) end
      local view = { from = "t", select = none }
      view.select = view.select or "a"
      topics = { t = {} }
      views = { v = view, w = { from = "t", select = none } }
    """, 1).startswith("config.lua:21: views.w.select: none is nil")


class Site:
    def __init__(self, folder, start_broker, text):
        self.config = folder / "config.lua"
        self.config.write_text(text)
        self.broker = start_broker(CONFIG=str(self.config))

    def run(self, *args, **how):
        return command(*args, "--data", self.broker.dir(),
                       cwd=self.config.parent, **how)

    def restart(self, text):
        self.config.write_text(text)
        self.broker.restart()

    def retention(self, topic):
        rows = map(json.loads, self.run("topic", "configs", topic,
                                        "--json").stdout.splitlines())
        return next(int(row["value"]) for row in rows
                    if row["name"] == "retention.ms")


def test_a_broker_skips_a_view_with_a_nil(tmp_path, start_broker):
    typo = "strict = true " + LOOP % ('tenat = "beta"', TENANT)
    site = Site(tmp_path, start_broker, typo)
    assert "team.tenant is nil" in site.broker.log()
    listed = site.run("topic", "list").stdout
    assert "rides.a" in listed and "rides.b" not in listed
    site.restart(typo.replace("tenat", "tenant"))
    rides = ['{"tenant":"acme","km":1}', '{"tenant":"beta","km":1}']
    site.run("produce", "rides", *rides)
    site.restart(typo)
    assert "is nil" in site.run("apply", "--yes", code=1).stderr
    shown = site.run("consume", "rides.b", "--to", "end").stdout
    assert shown.split() == rides[1:]


DURATIONS = """strict = true
defaults = { config = { ["retention.ms"] = "TIME" } }
security = { audit_retention = "TIME" }
topics = { plain = {}, own = { config = { ["retention.ms"] = "TIME" } },
  checked = { serializers = { { "redact", mask = { "a" } } },
              dead_letter = { retention = "TIME" } } }
"""


def test_a_broker_keeps_the_retention_that_is_stored(tmp_path, start_broker):
    site = Site(tmp_path, start_broker, DURATIONS.replace("TIME", "52w"))
    site.restart(DURATIONS.replace("TIME", "6M").replace('"a"', '"a", "b"')
                 + """topics.new = { config = { ["retention.ms"] = "6M",
                        ["min.compaction.lag.ms"] = "6M" } }""")
    assert site.broker.log().count(MONTHS) == 6
    assert site.run("plan", code=1).stderr.count(MONTHS) == 6
    for topic in "plain", "own", "checked.dlq":
        assert site.retention(topic) == 364 * 86400000
    assert "new" not in site.run("topic", "list").stdout
    command("produce", "new", "x", "--server", site.broker.bootstrap)
    assert site.retention("new") == -1
    assert "3153600000000" in site.run("topic", "configs", "new").stdout
    site.run("produce", "checked", '{"b":"secret"}')
    assert "secret" not in site.run("consume", "checked", "--to", "end").stdout


def test_other_months_are_refused_only_by_a_strict_file(tmp_path):
    text = """limits = { idle = "6M" } storage = { segment_age = "6M" }
      topics = { t = { partitioner = { "time-bucket", every = "6M" } } }"""
    assert check(tmp_path, text, 0).count(MONTHS) == 3
    assert check(tmp_path, text + " strict = true", 1).count(MONTHS) == 3
    assert "ms, s, m, h, d or w; -1 is forever" in check(
        tmp_path, 'defaults = { config = { ["retention.ms"] = "1y" } }', 1)


@pytest.mark.parametrize("words,in_script", [
    ("topic create T2 --config retention.ms=6M", 2),
    ("topic alter T --config min.compaction.lag.ms=6M", 2),
    ("topic trim T --yes --before 6M", 2),
    ("topic alter T --config segment.ms=6M", 0),
    ("consume T --to end --from 6M", 0),
    ("group reset T --topic T --yes --to 6M", 0)])
def test_months_on_the_command_line(bootstrap, create, topic, words, in_script):
    create(topic)
    words = [*words.replace("T", topic).split(), "--server", bootstrap]
    assert MONTHS in command(*words, code=in_script).stderr
    assert MONTHS in command(*words, code=2, answer="y").stderr


def test_months_in_a_query(bootstrap):
    words = ("sql", "select ago('6M') > ago('1w')", "--server", bootstrap)
    done = command(*words)
    assert MONTHS in done.stderr and done.stdout.split()[-1] == "1"
    assert MONTHS in command(*words, code=1, answer="").stderr


def test_a_broker_says_that_nobody_can_log_in(tmp_path, start_broker):
    site = Site(tmp_path, start_broker, "topics = { t = {} }")
    assert "nobody" not in site.broker.log()
    other = tmp_path / "other.lua"
    other.write_text('security = { mode = "enforce" }')
    site.run("apply", "--yes", "--config", other)
    site.broker.restart()
    for told in (site.run("plan").stdout, site.run("doctor", code=1).stdout,
                 site.broker.log()):
        assert "nobody can log in" in told
        assert "--secure" in told and 'mode = "off"' in told
    listing = ("topic", "list", "--server", site.broker.bootstrap)
    assert "ACLs are enforced" in command(*listing).stderr
    site.config.write_text('security = { mode = "off" }')
    site.run("apply", "--yes")
    site.run("doctor")
    assert "\nt " in command(*listing).stdout


def test_a_broker_without_its_login_names_the_way_back(tmp_path, start_broker):
    site = Site(tmp_path, start_broker, """topics = { t = {} }
      listeners = { { bind = "127.0.0.1:0", tls = "auto", sasl = true } }""")
    site.run("acl", "allow", "User:*", "read", "--topic", "few")
    site.restart("topics = { t = {} }")
    server = ("--server", site.broker.bootstrap)
    for told in (site.run("doctor", code=1).stdout, site.broker.log(),
                 *(command(*words.split(), *server, code=1).stderr for words in
                   ("produce t 1", "produce t 1 --encode", "topic create u",
                    "dlq show t", "consume t --to end", "acl why"))):
        assert "--secure" in told and told.count('mode = "off"') == 1, told
    assert "tidemark doctor" in site.run("acl", "why").stdout
    site.run("acl", "allow", "User:*", "read", "--topic", "*")
    site.run("doctor")


def test_a_missing_list_command_suggests_status():
    assert "tidemark cluster status?" in command("cluster", "list",
                                                 code=2).stderr
