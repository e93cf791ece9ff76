"""A plugin's failure in a fetch is never a result: the reader waits."""
import json
import pathlib
import subprocess
from collections.abc import Callable

import pytest

import calls
import clients
from mirrors import Site, seen, setting
from records import batch
from waiting import until

pytestmark = pytest.mark.ours

REDACT = '{ "redact", mask = { "email" }, on = "fetch" }'
NAN = '{"score": NaN, "email": "secret"}'
FAILS = """return { api = 1, on_fetch = function(r)
  assert(r.value ~= "error")
  while r.value == "loop" do end
  return r.value:upper()
end }"""
MENDED = "return { api = 1, on_fetch = function(r) return r.value:upper() end }"
SIGNS = """return { api = 1, options = { key = { type = "secret" } },
  on_fetch = function(r) return r.value:upper() end }"""
STOPS = "the serializer own fails at offset 1 of partition 0"
EMAIL = """return { api = 1, on_record = function(r)
  tm.emit { value = r:json("email") or "none" } end }"""
FIND = """return { api = 1, on_record = function(r)
  tm.emit { value = "found " .. tm.lookup("t", r.value) } end }"""
BARE = """return { api = 1, %s = function(r)
  return { value = r.value, headers = {} } end }"""


def topics(serializers: str, config: str = "") -> str:
    return f"""topics = {{ src = {{}}, out = {{}}, t = {{ partitions = 2,
      config = {{ ["cleanup.policy"] = "compact", {config} }},
      serializers = {{ {serializers} }} }} }}
    """


def put(site: Site, *pairs: tuple[str, str | None], partition: int = 0) -> None:
    site.send("t", *({"key": key, "value": value} for key, value in pairs),
              partition=partition)


def put_unreadable(site: Site) -> None:
    """Stores three records, of which `redact` cannot read the second."""
    site.apply(topics(""))
    put(site, ("a", '{"email":1}'), ("b", NAN), ("c", '{"email":3}'))


def read_all(site: Site, topic: str) -> list[dict[str, object]]:
    return [json.loads(line) for line in
            site.run("consume", topic, "--to", "end", "--json").splitlines()]


def await_problem(site: Site, words: str) -> None:
    until(lambda: words in site.run("cluster", "status"))


@pytest.fixture
def site(tmp_path: pathlib.Path, start_broker: Callable[..., object]) -> Site:
    return Site(tmp_path / "source", start_broker)


@pytest.mark.slow(cover="client,bad")
@pytest.mark.parametrize("bad", ["error", "loop"])
def test_a_group_waits_at_the_record_until_the_plugin_is_mended(
        site: Site, client: clients.Client, bad: str) -> None:
    site.apply(topics('"own"'), own=FAILS)
    with site.connect() as raw:
        calls.append(raw, "t", batch([b"a", bad.encode(), b"c"], key=b"k"))
    with clients.Member(client, site.bootstrap, "t", "g") as member:
        member.wait_records(1)
        await_problem(site, STOPS)
        put(site, ("k", "other"), partition=1)
        member.wait_records(2)
        assert member.records == [(0, 0, b"A"), (1, 0, b"OTHER")]
        site.apply(topics('"own"'), own=MENDED)
        member.wait_records(4)
        assert member.records[2:] == [(0, 1, bad.upper().encode()),
                                      (0, 2, b"C")]


@pytest.mark.parametrize("client", [clients.CONFLUENT])
def test_a_group_waits_for_a_plugin_whose_secret_is_missing(
        site: Site, client: clients.Client) -> None:
    secret = site.path / "secret"
    secret.write_text("0123456789abcdef")
    config = topics(f'{{ "own", key = secret "file:{secret}" }}')
    site.apply(config, own=SIGNS)
    put(site, ("a", "x"), ("b", "y"))
    site.broker.stop()
    secret.unlink()
    (site.path / "config.lua").write_text("")
    site.broker.restart()
    await_problem(site, "its readers wait meanwhile")
    with clients.Member(client, site.bootstrap, "t", "g") as member:
        member.wait_partitions(2)
        with site.connect() as raw:
            part = calls.fetch(raw, "t", 0, wait=1000, low=1)
        assert (part["ErrorCode"], part["Records"]) == (0, b"")
        secret.write_text("0123456789abcdef")
        site.apply(config)
        member.wait_records(2)
        assert member.records == [(0, 0, b"X"), (0, 1, b"Y")]


@pytest.mark.parametrize("config", ["", '["tidemark.committed.only"] = true'])
def test_a_reset_gets_a_group_past_the_record(site: Site, config: str) -> None:
    site.apply(topics('"own"', config), own=FAILS)
    with site.connect() as raw:
        calls.append(raw, "t", batch([b"a", b"error", b"c"], key=b"k"))
        assert [calls.offsets(calls.fetch(raw, "t", at))[-1:]
                for at in range(3)] == [[0], [], [2]]
    told = site.run("doctor", code=1)
    assert STOPS in told and "tidemark group reset" in told
    site.run("group", "reset", "g", "--topic", "t", "--partition", 0,
             "--to", 2, "--yes")
    assert site.run("consume", "t", "--group", "g", "--to", "end") == "C\n"


def test_consume_says_why_it_waits(site: Site) -> None:
    site.apply(topics('"own"'), own=FAILS)
    put(site, ("a", "error"))
    with subprocess.Popen([clients.PROGRAM, "consume", "t", "--to", "end",
                           "--server", site.bootstrap], text=True,
                          stderr=subprocess.PIPE) as consumer:
        told = consumer.stderr.readline()
        consumer.terminate()
    assert '"t-0" waits at offset 0 for a plugin or a view that fails' in told


def test_pipelines_mirrors_and_sql_copy_no_failure(
        site: Site, tmp_path: pathlib.Path,
        start_broker: Callable[..., object]) -> None:
    config = topics('"own"') + """pipelines = {
      copy = { from = "t", to = "out" },
      p = { from = "src", to = "out", lookup = { "t" }, processor = "find" }
    }"""
    site.apply(topics('"own"'), own=FAILS)
    for pair in ("a", "a"), ("b", "error"), ("a", None):
        put(site, pair)
    site.send("src", "b")
    site.apply(config, find=FIND)
    copy = Site(tmp_path / "copy", start_broker, setting(site.bootstrap, '"t"'))
    copy.mirrored("t", "policy")
    assert seen(copy) == [(0, "A")]
    assert site.values("out", 1) == ["A"]
    assert "a plugin fails at offset 1" in site.run(
        "sql", "select decoded from records where topic = 't'", code=1)
    site.apply(config, own=MENDED)
    assert sorted(site.values("out", 4), key=str) == [
        "A", "ERROR", None, "found ERROR"]
    assert seen(copy, count=3) == [(0, "A"), (1, "ERROR"), (2, None)]


def test_redact_refuses_what_it_could_not_mask(site: Site) -> None:
    for mask in REDACT, '{ "redact", mask = { "email" } }':
        site.apply(topics(mask))
        assert "cannot redact the value" in site.run(
            "produce", "t", "--key", "k", NAN, code=1)
        assert 'the key equals the hidden field "email"' in site.run(
            "produce", "t", "--key", "a@b", '{"email":"a@b"}', code=1)
    assert site.values("t") == []


@pytest.mark.parametrize("client", [clients.CONFLUENT])
def test_an_old_value_that_redact_cannot_read_is_not_a_tombstone(
        site: Site, client: clients.Client) -> None:
    site.apply(topics(""))
    put(site, ("a", NAN), ("b", '{"email":1}'), ("c", None))
    told = site.apply(topics(f'"own", {REDACT}'), own="""return { api = 1,
      on_fetch = function() return { headers = {} } end }""")
    assert "redact would withhold 1 of the last 3 values" in told
    first, *others = (read.record.value
                      for read in client.consume(site.bootstrap, "t", 3))
    assert first.startswith(b"cannot redact the value: ")
    assert others == [b'{"email":"***"}', None]
    told += site.run("doctor", code=1) + first.decode()
    assert "redact has withheld values" in told and "secret" not in told
    assert "works; has withheld" in site.run("plugin", "list")


@pytest.mark.parametrize("reader,word,wanted", [
    ('from = "t"', "stop", ['{"email":"***"}']),
    ('from = "t", processor = "email"', "pass", ["***"]),
    ('from = "src", lookup = { "t" }, processor = "find"', "stop", [])])
def test_a_pipeline_waits_at_a_withheld_value(
        site: Site, reader: str, word: str, wanted: list[str]) -> None:
    put_unreadable(site)
    site.send("src", "b")
    site.apply(topics(f'{REDACT[:-2]}, on_fetch_error = "{word}" }}')
               + f'pipelines = {{ p = {{ {reader}, to = "out" }} }}',
               email=EMAIL, find=FIND)
    await_problem(site, "the serializer redact fails at offset 1")
    assert site.values("out", len(wanted)) == wanted
    until(lambda: "cannot redact the value" in site.run("plugin", "errors"))
    assert len(site.values("t")) == 3


def test_a_pipeline_skips_a_withheld_value_through_a_view(site: Site) -> None:
    put_unreadable(site)
    site.apply(topics(REDACT) + """
      views = { v = { from = "t", on_error = "skip" } }
      pipelines = { p = { from = "v", to = "out", processor = "email" } }""",
               email=EMAIL)
    assert site.values("out", 2) == ["***", "***"]


def test_the_trial_of_a_pipeline_gets_no_withheld_value(site: Site) -> None:
    put_unreadable(site)
    told = site.apply(topics(REDACT) + """pipelines = {
      p = { from = "t", to = "out", processor = "email" } }""",
                      email=EMAIL.replace('"none"', "error()"))
    assert "redact would withhold 1" in told and "1 to out" in told
    assert "the processor fails" not in told


def test_sql_and_mirrors_do_not_hide_a_withheld_value(
        site: Site, tmp_path: pathlib.Path,
        start_broker: Callable[..., object]) -> None:
    site.apply(topics(""))
    put(site, ("b", NAN))
    site.apply(topics(REDACT))
    assert "is not JSON" in site.run(
        "sql", "select decoded ->> 'email' from records where topic = 't'",
        code=1)
    copy = Site(tmp_path / "copy", start_broker, setting(site.bootstrap, '"t"'))
    until(lambda: "mask" in copy.run("cluster", "status"))
    told = copy.run("mirror", "promote", "old", "--yes", code=1)
    assert "mask" in told and "--force" in told


@pytest.mark.parametrize("value", ["cannot redact the value: not JSON", None])
def test_a_forged_mark_stops_no_pipeline(site: Site, value: str | None) -> None:
    site.apply(topics("") + """pipelines = {
      copy = { from = "t", to = "out" },
      p = { from = "src", to = "out", lookup = { "t" }, processor = "find" }
    }""", find=FIND)
    site.send("t", {"key": "a", "value": value, "headers": {
        "tidemark.mark": "cannot redact the value: not JSON"}}, partition=0)
    put(site, ("b", "b"))
    assert site.values("out", 2) == [value, "b"]
    site.send("src", "b")
    assert "found b" in site.values("out", 3)


@pytest.mark.parametrize("hook,of_topic,of_view,keeps", [
    ("hides = true, on_fetch", '"own"', "", False),
    ("hides = true, on_produce", '"own"', "", False),
    ("on_fetch", "", '"own"', False),
    ("on_fetch", REDACT, REDACT, True),
    ("on_produce", '"own", { "redact", mask = { "email" } }', "", True)])
def test_a_tombstone_has_no_header_that_a_mask_may_hide(
        site: Site, hook: str, of_topic: str, of_view: str,
        keeps: bool) -> None:
    site.apply(topics(of_topic) + f"""views = {{
      v = {{ from = "t", serializers = {{ {of_view} }} }} }}""",
               own=BARE % hook)
    site.send("t", {"key": "a", "value": None, "headers": {
        "ssn": "123", "__key_schema_id": "id"}}, partition=0)
    for name in ["v", "t"] if of_topic else ["v"]:
        [row] = read_all(site, name)
        assert (row["key"], row["value"]) == ("a", None)
        assert ("ssn" in str(row), "__key_schema_id" in str(row)) == (
            keeps, True)


def test_a_mask_that_changes_keys_stores_no_plain_key(site: Site) -> None:
    site.apply(topics('{ "own", allow_key_change = true }'),
               own="""return { api = 1, hides = true, on_produce = function(r)
                 return { key = r.key:reverse(), value = r.value } end }""")
    assert "null_values = true" in site.run(
        "produce", "t", "--records", code=1,
        data='{"key":"secret","value":null}\n')
    assert site.values("t") == []


def test_a_change_of_on_fetch_error_has_the_words_of_the_file(
        site: Site) -> None:
    site.apply(topics('"own"'), own=MENDED)
    assert "on_fetch_error stop -> mark" in site.apply(
        topics('{ "own", on_fetch_error = "mark" }'))
    assert "on_fetch_error mark -> stop" in site.apply(topics('"own"'))
    assert "on_fetch_error=stop" in site.run("plugin", "history", "own")


@pytest.mark.parametrize("client", [clients.CONFLUENT])
def test_a_rule_that_needs_no_value_holds_for_tombstones(
        site: Site, client: clients.Client) -> None:
    site.apply(topics(f"""inline [[ return {{ api = 1, on_produce = function(r)
        if r.key == "frozen" then return tm.reject("it is retired") end
        return r.value:upper() end }} ]], {REDACT}, "msgpack", "schema",
      {{ "json-schema", schema = {{ required = {{ "id" }} }} }}"""))
    assert "it is retired" in site.run("produce", "t", "--records", code=1,
                                       data='{"key":"frozen","value":null}\n')
    put(site, ("a", None))
    assert [(read.record.key, read.record.value) for read in
            client.consume(site.bootstrap, "t", 1)] == [(b"a", None)]


def test_a_failing_pipeline_quotes_no_masked_data(site: Site) -> None:
    site.apply("""topics = { out = {}, strict = { serializers = { "no" } },
      t = { partitions = 1, serializers = { { "redact", mask = { "email" },
        on = "fetch", except = { "User:tidemark.pipeline.p",
                                 "User:tidemark.pipeline.q" } } } } }
      pipelines = {
        p = { from = "t", to = "out", open = "out", processor = "bad" },
        q = { from = "t", to = "strict", open = "strict", processor = "copy" }
      }""",
               bad="""return { api = 1, on_record = function(r)
                 error("bad " .. r:json("email")) end }""",
               copy="""return { api = 1, on_record = function(r)
                 tm.emit { value = r.value } end }""",
               no="""return { api = 1, on_produce = function(r)
                 return tm.reject("no " .. r:json("email")) end }""")
    put(site, ("a", '{"email":"bob@home"}'))
    told = "".join(site.status(name, state="failing")["error"] for name in "pq")
    assert "plugins/bad.lua:2" in told and '"strict" rejects' in told
    told += site.run("doctor", code=1) + site.run("cluster", "status")
    assert "bob@home" not in told + site.broker.log()
    until(lambda: all(f"{word} bob@home" in site.run("plugin", "errors")
                      for word in ("bad", "no")))
