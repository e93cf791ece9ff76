"""A plugin's failure in a fetch is never a result: the reader waits."""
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


def topics(serializers: str, config: str = "") -> str:
    return f"""topics = {{ src = {{}}, out = {{}}, t = {{ partitions = 2,
      config = {{ ["cleanup.policy"] = "compact", {config} }},
      serializers = {{ {serializers} }} }} }}
    """


def put(site: Site, *pairs: tuple[str, str | None], partition: int = 0) -> None:
    site.send("t", *({"key": key, "value": value} for key, value in pairs),
              partition=partition)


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
    site.apply(config, find="""return { api = 1, on_record = function(r)
      tm.emit { value = "found " .. tm.lookup("t", r.value) } end }""")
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
