"""`plan`, `apply` and `export` from another machine, such as that of CI."""
import json
import os
import signal
import time
import types

import pytest

from calls import append, ask
from records import batch
from secure import BOSS, ask_verb, running
from waiting import until

pytestmark = pytest.mark.ours

PSEUDONYM = """
local key
return {
  api = 1,
  options = { key = { type = "secret", required = true } },
  init = function(options) key = options.key end,
  on_produce = function(record)
    return tm.hex.encode(tm.hash.hmac_sha256(key, record.value))
  end,
}
"""
BROKERS = """
topics = {
  a = { serializers = { { "pseudonym", key = secret "file:pepper.key" } } },
  b = { serializers = { { "pseudonym", key = secret "env:PEPPER" } } },
}
"""


def add_plugins(folder):
    (folder / "plugins/lib").mkdir(parents=True)
    (folder / "plugins/pseudonym.lua").write_text(PSEUDONYM)
    (folder / "plugins/lib/last.lua").write_text(
        "return function(n) return n - 1 end")
    (folder / "plugins/last.lua").write_text(
        'local last = require "lib.last"\n'
        "return function(key, all) return last(#all) end")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A broker whose config gives two secrets to plugins, and its CI."""
    home = tmp_path_factory.mktemp("broker")
    add_plugins(home)
    (home / "pepper.key").write_text("from a file")
    (home / "other.key").write_text("not for plugins")
    (home / "config.lua").write_text(BROKERS)
    with running(CONFIG=str(home / "config.lua"), PEPPER="from a variable",
                 OTHER="not for plugins") as secure:
        secure.add_user("ci")
        secure.run("acl", "allow", "User:ci", "alter", "--cluster")
        ci = secure.remote("ci")
        add_plugins(ci.folder)

        def write(text, name="config.lua"):
            (ci.folder / name).write_text(text)

        def both(*args):
            remote = ci.run(*args)
            assert remote == ci.run(*args, "--data", secure.data)
            return remote

        yield types.SimpleNamespace(secure=secure, ci=ci, home=home,
                                    write=write, both=both)


def test_ci_protects_a_topic_even_from_a_superuser(site):
    boss = site.secure.remote()
    boss.run("topic", "create", "shop-changelog", code=0)
    site.write('unmanaged = { "shop-*" }\n'
               'topics = { kept = { owner = "pay", protect = true } }')
    code, out, _ = site.both("plan")
    assert code == 2 and 'owner "pay"' in out and "shop-changelog" not in out
    site.ci.run("apply", "--yes", code=0)
    assert "is protected" in boss.run(
        "topic", "delete", "kept", "--yes", code=1)[2]
    # A user who may not alter the cluster exports through Kafka's protocol.
    site.secure.add_user("viewer")
    site.secure.run("acl", "allow", "User:viewer", "describe",
                    "describe_configs", "--topic", "kept")
    assert 'owner = "pay",\n    protect = true,' in site.secure.remote(
        "viewer").run("export", "kept", code=0)[1]


def test_plan_apply_and_export_equal_the_local_ones(site):
    site.write('topics = { more = { partitions = env("COUNT", 2) } }',
               "more.lua")
    site.write("""
        include "more.lua"
        include "absent/*.lua"
        limits = { groups = 77 }
        topics = {
          one = { partitions = 3, partitioner = "last",
                  config = { ["min.cleanable.dirty.ratio"] = 0.25 } },
          two = { partitioner = inline [[ return function() return 0 end ]],
                  serializers = { { "redact", mask = { "é" } } } },
        }""")
    code, out, error = site.both("plan")
    assert code == 2 and "last" in out and "limits.groups" in out
    assert "warning" in error
    site.both("plan", "--json")
    assert "Applied" in site.ci.run("apply", "--yes", code=0)[1]
    assert site.both("plan")[0] == 0
    assert "lib.last" in site.both("export")[1]
    site.both("export", "--json", "o*")
    assert site.both("export", "nothing")[0] == 1
    assert site.secure.remote().rows(
        "select by_principal, by_file from topics where name = 'more'") == [
        {"by_principal": "User:ci",
         "by_file": str(site.ci.folder.resolve() / "more.lua")}]


@pytest.mark.parametrize("text", [
    "topics = { x = { partitons = 1, partitioner = 'lost' } }",
    "topics = { x = { replication_factor = 3 } }",
    "cluster = { id = 'AAAAAAAAAAAAAAAAAAAAAQ' }",
], ids=["config", "plan", "cluster"])
def test_errors_equal_the_local_ones(site, text):
    site.write(text)
    assert site.both("plan", "--out", "never.plan")[0] == 1
    assert site.both("apply", "--yes")[0] == 1
    assert not (site.ci.folder / "never.plan").exists()


def test_a_saved_plan_is_the_same_file_and_goes_stale(site):
    site.write("topics = { saved = { partitioner = 'last' } }")
    site.ci.run("plan", "--out", "remote.plan", code=2)
    site.ci.run("plan", "--out", "local.plan", "--data", site.secure.data,
                code=2)
    assert (site.ci.folder / "remote.plan").read_text() == (
        site.ci.folder / "local.plan").read_text()
    site.ci.run("apply", "local.plan", code=0)
    assert "the saved plan is stale" in site.both("apply", "remote.plan")[2]

    with site.secure.connect(BOSS) as raw:
        append(raw, "saved", batch(
            [b"old"], timestamp=int(time.time() - 3600) * 1000))
    site.write("strict = true\ntopics = { saved = { partitioner = 'last', "
               "config = { ['retention.ms'] = 1000 } } }")
    assert "would delete records" in site.both("apply", "--yes")[2]


@pytest.mark.slow
def test_a_saved_plan_may_be_larger_than_a_request(site):
    site.write("-- padding\n" * 10000 + "return function() return 0 end",
               "plugins/large.lua")
    site.write("topics = {} for i = 1, 110 do "
               "topics['large' .. i] = { partitioner = 'large' } end")
    site.ci.run("plan", "--out", "large.plan", code=2)
    assert (site.ci.folder / "large.plan").stat().st_size > 12 << 20
    site.ci.run("apply", "large.plan", code=0)
    assert "the saved plan is stale" in site.both("apply", "large.plan")[2]


@pytest.mark.slow
def test_a_saved_plan_counts_its_deleted_records_again(site):
    site.write("topics = { aged = {} }")
    site.ci.run("apply", "--yes", code=0)
    site.write("topics = { aged = { config = { ['retention.ms'] = 1000 } } }")
    site.ci.run("plan", "--out", "aged.plan", code=2)
    with site.secure.connect(BOSS) as raw:
        append(raw, "aged", batch(
            [b"old"], timestamp=int(time.time() - 3600) * 1000))
    assert "but would now delete" in site.both("apply", "aged.plan")[2]


@pytest.mark.slow
def test_the_sample_of_a_slow_partitioner_ends_before_the_job(site):
    site.write("topics = { slow = { partitions = 2 } }")
    site.ci.run("apply", "--yes", code=0)
    with site.secure.connect(BOSS) as raw:
        for _ in range(10000):
            append(raw, "slow", batch([b"v"], key=b"k"))
    site.write("""topics = { slow = { partitions = 2, partitioner = inline [[
        return function() for _ = 1, 300000 do end return 1 end ]] } }""")
    assert '"keys_moved":' in site.ci.run("plan", "--json", code=2)[1]


def test_ci_needs_no_key_or_secret_of_the_broker(site):
    site.write(BROKERS + """
        cluster = { peers = { "1@127.0.0.1:2" }, secret = secret "file:lost" }
        listeners = { { bind = "127.0.0.1:1", sasl = true, tls = {
          cert = "lost.crt", key = secret "file:lost.key" } } }
        topics.c = topics.a""")
    out = site.ci.run("plan", "--json", code=2)[1]
    assert {json.loads(line).get("topic") for line in out.splitlines()
            if "unmanaged" not in line} - {None} == {"c"}
    site.ci.run("apply", "--yes", code=0)
    assert "from a" not in "".join(site.ci.run("export", code=0)[1:])


def test_a_plugin_gets_only_the_secrets_of_the_brokers_config(site):
    other = site.home / "other.key"
    for key in ('secret "env:OTHER"', 'secret "file:other.key"',
                f'{{ ["$secret"] = "file:{other}" }}',
                f'secret "file:{other}"'):
        site.write("topics = { d = { serializers = { "
                   f'{{ "pseudonym", key = {key} }} }} }} }}')
        error = site.ci.run("apply", "--yes", code=1)[2]
        assert "config.lua:1" in error and "the broker's own config" in error

    site.ci.run("plan", "--out", "d.plan", "--data", site.secure.data, code=2)
    assert "the broker's own config" in site.ci.run(
        "apply", "d.plan", code=1)[2]
    load = {"verb": "plugin.load", "topic": "d", "partitions": 1,
            "stage": "serializer",
            "options": json.dumps({"key": {"$secret": f"file:{other}"}}),
            "files": [{"name": "pseudonym.lua", "text": PSEUDONYM}]}
    assert ask(site.secure.data / "admin.sock", load) == [{"done": True}]
    with site.secure.connect("ci") as raw:
        assert "the broker's own config" in ask_verb(raw, load)[0]["error"]

    (site.home / "config.lua").write_text(
        BROKERS + 'topics.e = { serializers = { { "pseudonym", '
        'key = secret "file:other.key" } } }')
    os.kill(int(site.secure.broker.pid()), signal.SIGHUP)
    until(lambda: "config.lua again" in site.secure.broker.log())
    site.ci.run("apply", "d.plan", code=0)


def test_plan_needs_alter_and_export_falls_back_to_kafkas_requests(site):
    site.secure.add_user("ann")
    for operation in ("describe", "describe_configs"):
        site.secure.run("acl", "allow", "User:ann", operation, "--topic", "a")
    ann = site.secure.remote("ann")
    (ann.folder / "config.lua").write_text("topics = {}")
    assert "User:ann needs alter on the cluster" in ann.run("plan", code=1)[2]
    _, out, error = ann.run("export", "--json", code=0)
    assert [json.loads(line)["topic"] for line in out.splitlines()] == ["a"]
    assert "plugins of 1 topic are left out" in error


def test_ci_declares_users_and_the_broker_reads_no_password(site):
    (site.ci.folder / "shop.pw").touch(0o600)
    site.write("""security = {
        users = { shop = { password = secret "file:shop.pw" } },
        acls = { { principal = "User:shop", topic = "a",
                   allow = { "write" } } } }""")
    for password in ("the first password", "the second password"):
        (site.ci.folder / "shop.pw").write_text(password)
        assert site.both("plan", "--out", "users.plan")[0] == 2
        assert password not in (site.ci.folder / "users.plan").read_text()
        site.ci.run("apply", "--yes", code=0)
        assert site.both("plan")[0] == 0
        site.secure.connect("shop", password).close()
    # Other tests may come later, and their files lack this right.
    site.write("security = { acls = {} }")
    site.ci.run("apply", "--yes", code=0)
