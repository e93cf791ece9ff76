"""`tidemark apply`: the cluster becomes what a config declares, and nothing
else."""
import hmac
import json
import os
import pathlib
import pty
import random
import subprocess
import time

import pytest

import calls
import clients
from applying import Site
from kafka_tools import CONFIGS, tool
from records import batch
from wire import Connection

pytestmark = pytest.mark.ours


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker(**{"limits.loops": 2}))


def test_topics_become_what_the_config_declares(site):
    site.declare("{\n a = { partitions = 3, config = { ['retention.ms'] = '7d'"
                 " } },\n b = { partitions = 2, partitioner = 'first' } }")
    out, _ = site.apply()
    assert out.endswith("\nApplied 3 changes.\n")
    assert site.topics() == {"a": 3, "b": 2}
    assert site.configs("a") == {"retention.ms": "604800000"}
    assert site.apply()[0].splitlines()[1:] == ["Nothing to do."]

    site.declare("{\n a = { partitions = 4, config = { ['retention.ms'] = '8d'"
                 " } },\n b = { partitioner = false } }")
    rows = [json.loads(line) for line in
            site.apply("--json")[0].splitlines()]
    assert [row for row in rows if row["kind"] == "result"] == [
        {"kind": "result", "topic": topic, "part": part, "error": None}
        for topic, part in (("a", "config"), ("a", "partitions"),
                            ("b", "partitioner"))]
    assert site.topics() == {"a": 4, "b": 2}
    assert site.configs("a") == {"retention.ms": "691200000"}
    assert site.pending() == []


def test_a_plugin_works_as_soon_as_it_is_applied(site):
    """And the broker knows which line asked for the topic."""
    site.declare("{\n\n b = { partitions = 3, partitioner = 'by-key', "
                 "config = { ['retention.ms'] = '7d' } } }")
    site.apply()
    client = clients.KAFKA_PYTHON_3
    client.produce(site.broker.bootstrap, "b",
                   [clients.Record(b"k", b"v", [])], partition=0)
    read, = client.consume(site.broker.bootstrap, "b", 1)
    assert read.partition == 2
    out, _ = site.run("sql", "--csv", "select by_file, by_line, source from "
                      "config_history where topic = 'b'")
    assert f"{site.path}/config.lua,3,config.lua" in out.splitlines()


def test_a_secret_reaches_its_plugin_and_is_not_stored_or_shown(site):
    secret = 'hunter2"\\'
    digest = hmac.digest(secret.encode(), b"k", "sha256")
    (site.path / "plugins/signed.lua").write_text(
        "local salt\nreturn { api = 1, kind = 'partitioner',\n"
        "  options = { salt = { type = 'secret' }, s = { type = 'string' } },\n"
        "  init = function(options) salt = options.salt end,\n"
        "  partition = function(key)\n"
        "    local a, b = tm.hash.hmac_sha256(salt, key):byte(1, 2)\n"
        f"    if a == {digest[0]} and b == {digest[1]} then return 1 end\n"
        "  end }\n")
    topics = ("{ a = { partitions = 2, partitioner = { 'signed', "
              f"salt = secret 'file:{site.path}/key' }} }} }}")
    site.declare(topics)
    assert "cannot read the secret" in site.run("plan", code=1)[1]
    (site.path / "key").write_text(secret + "\n")
    said = [*site.run("plan", "--json", code=2), *site.apply()]
    assert site.pending() == []
    calls.append(site.raw, "a", batch([b"v"], key=[b"k"]))
    out, _ = site.run("sql", "--csv",
                      "select partition from records where topic = 'a'")
    assert out.split() == ["partition", "1"]
    site.declare(topics.replace("salt =", "s ="))
    said += site.run("plan", code=1)
    assert "got a secret" in said[-1]
    assert "hunter2" not in "".join(said) + site.broker.log()
    folder = pathlib.Path(site.broker.dir())
    stored = b"".join(path.read_bytes() for path in folder.glob("meta.db*"))
    assert b"$secret" in stored and b"hunter2" not in stored


def test_the_source_of_a_plugin_arrives_as_it_is(site):
    """Also if it is long, and not UTF-8."""
    last = b"return function(key, all) return all[1] end\n"
    table = b"-- " + b"x" * 90 + b"\n"
    plugins = site.path / "plugins"
    (plugins / "latin.lua").write_bytes(b"-- K\xf6ln\n" + last)
    lines = [f"local l{i} = require 'lib.l{i}'\n" for i in range(9)]
    (plugins / "long.lua").write_bytes("".join(lines).encode() + last)
    (plugins / "lib").mkdir()
    for i in range(9):
        (plugins / f"lib/l{i}.lua").write_bytes(table * 2500 + b"return 1\n")
    site.declare("{ a = { partitioner = 'latin' }, b = { partitioner = 'long' "
                 "} }")
    site.apply()
    assert site.pending() == []


def test_a_topic_goes_only_with_its_flags(site):
    calls.create(site.raw, "old")
    calls.append(site.raw, "old", batch([b"x"]))
    calls.commit(site.raw, "readers", "old", 1)
    site.declare("{ old = { state = 'absent' } }")
    for flags in (), ("--force",), ("--allow-delete",):
        out, _ = site.apply(*flags)
        assert "[needs --" in out
        assert site.topics() == {"old": 1}
    site.apply("--allow-delete", "--force")
    assert site.topics() == {}


def test_a_plan_with_an_error_applies_nothing(site):
    calls.create(site.raw, "b", 3)
    site.declare("{ a = {}, b = { partitions = 2 } }")
    out, err = site.apply(code=1)
    assert "+ topic a" in out
    assert err == "nothing was applied: the plan has 1 error\n"
    assert site.topics() == {"b": 3}
    assert "say --yes" in site.run("apply", code=2)[1]


def test_what_has_changed_since_the_plan_is_not_overwritten(site):
    """A person looks at the plan while others change the topics."""
    names = "new", "configs", "grown", "again", "plain"
    for name in names[1:]:
        calls.create(site.raw, name, **{"retention.ms": "5"})
    config = "config = { ['retention.ms'] = '6ms' }"
    site.declare("{ new = {}, grown = { partitions = 3 }, configs = { "
                 f"partitions = 2, {config} }}, again = {{ {config} }}, "
                 f"plain = {{ {config} }} }}")
    ours, theirs = pty.openpty()
    process = site.start("apply", stdin=theirs)
    os.close(theirs)
    asked = process.stderr.read(len("apply 6 changes? [y/N] "))
    assert asked == "apply 6 changes? [y/N] "

    calls.create(site.raw, "new", 7)
    site.alter("configs", retention_ms="7")
    site.grow("grown", 2)
    calls.delete(site.raw, "again")
    calls.create(site.raw, "again", **{"retention.ms": "5"})
    os.write(ours, b"y\n")
    _, err = process.communicate(timeout=100)
    os.close(ours)
    assert process.returncode == 1
    for topic, what in {
            "new": "it was created",
            "configs config": 'retention.ms is "7", not "5" any more',
            "grown partitions": "it has 2 partitions, not 1 any more",
            "again config": "it was deleted and created again"}.items():
        name = topic.split()[0]
        assert (f'config.lua:1: topic {topic}: topic "{name}" has changed '
                f"since the plan: {what}; run `tidemark apply` again") in err
    assert ("topic configs partitions: left out, because an earlier step of "
            "this topic failed") in err
    assert "applied 1 of 6 changes" in err
    assert site.topics() == {"new": 7, "configs": 1, "grown": 2, "again": 1,
                             "plain": 1}
    assert [site.configs(name)["retention.ms"] for name in names[1:] if
            name != "grown"] == ["7", "5", "6"]


def test_apply_and_kafkas_tools_change_the_same_topics(site):
    """Each sees what the other has done."""
    kafka = "--bootstrap-server", site.broker.bootstrap
    tool("TopicCommand", *kafka, "--create", "--topic", "a", "--partitions", 2,
         "--config", "retention.ms=5000")
    site.declare("{ a = { partitions = 4, config = { ['retention.ms'] = '6s', "
                 "['cleanup.policy'] = 'compact' } } }")
    assert "retention.ms 5000 (5s) -> 6000 (6s)" in site.apply()[0]
    tool(CONFIGS, *kafka, "--entity-type", "topics", "--entity-name", "a",
         "--alter", "--add-config", "retention.ms=7000", "--delete-config",
         "cleanup.policy")
    out, _ = site.apply()
    assert "retention.ms 7000 (7s) -> 6000 (6s) (drift: " in out
    shown = tool("TopicCommand", *kafka, "--describe", "--topic", "a")
    assert "PartitionCount: 4" in shown
    assert "cleanup.policy=compact,retention.ms=6000" in shown


# --- any config, any cluster ---

TOPICS = "a", "b.c", "d-e", "f"
VALUES = {"retention.ms": ("5000", "'6s'", "'7d'", "-1"),
          "max.message.bytes": ("2000", "'1MiB'"),
          "tidemark.flush": ("'async'", "'commit'")}
BY_KEY = "'by-key'", "{ 'by-key', mode = 'shadow' }", "false"
SERIALIZERS = ("false", "{}", "{ 'check' }", "{ 'check', 'flip' }",
               "{ 'flip', { 'check', on_error = 'dead_letter' }, 'check' }",
               "{ { 'check', allow_key_change = true } }",
               "{ 'check' }, dead_letter = { retention = '1d' }")
ASSIGNORS = "false", "'deal'", "{ 'deal', allow_unassigned = true }"


def draw_topic(dice, partitions):
    """What a config may say of a topic with so many partitions, or none."""
    if dice.random() < 0.15:
        return "{ state = 'absent' }"
    parts = []
    if dice.random() < 0.7:
        parts.append(f"partitions = {partitions + dice.choice((0, 0, 1, 3))}")
    configs = {name: dice.choice(VALUES[name]) for name in dice.sample(
        sorted(VALUES), dice.randrange(len(VALUES) + 1))}
    # Only a plugin that looks at keys goes with compaction.
    policy = dice.choice((None, "'delete'", "'compact'", "'delete,compact'"))
    if policy:
        configs["cleanup.policy"] = policy
    if policy == "'delete'":
        plugin = dice.choice((None, "'first'", *BY_KEY))
    else:
        plugin = dice.choice(BY_KEY if policy else (None, *BY_KEY))
    if plugin:
        parts.append(f"partitioner = {plugin}")
    if dice.random() < 0.5:
        parts.append(f"serializers = {dice.choice(SERIALIZERS)}")
    values = [f"['{name}'] = {value}" for name, value in configs.items()]
    parts.append(f"config = {{ {', '.join(values)} }}")
    return f"{{ {', '.join(parts)} }}"


def disturb(dice, site):
    """A client changes something."""
    topics = site.topics()
    name = dice.choice(TOPICS)
    if name not in topics:
        calls.create(site.raw, name, dice.randrange(1, 4))
    elif dice.random() < 0.2:
        calls.delete(site.raw, name)
    elif dice.random() < 0.3:
        site.grow(name, topics[name] + 1)
    else:
        site.alter(name, **{dice.choice(("retention.ms", "segment.bytes")):
                            dice.choice((None, "1048576", "2097152"))})


def declare_any(dice, site):
    topics = site.topics()
    lines = [f"['{name}'] = {draw_topic(dice, topics.get(name, 1))},"
             for name in TOPICS if dice.random() < 0.8]
    groups = [f"['{name}'] = {{ assignor = {dice.choice(ASSIGNORS)} }},"
              for name in ("*", "g", "g*") if dice.random() < 0.5]
    site.declare("\n".join(("{", *lines, "} groups = {", *groups, "}")))


@pytest.mark.parametrize("seed", range(int(os.environ.get("SEEDS", 2))))
def test_any_config_is_in_place_after_apply(site, seed):
    dice = random.Random(seed)
    for _ in range(15):
        for _ in range(dice.randrange(4)):
            disturb(dice, site)
        declare_any(dice, site)
        site.apply("--allow-delete", "--force")
        assert site.pending() == [], (site.path / "config.lua").read_text()


def test_what_a_kill_interrupts_another_apply_ends(site):
    """Whenever the broker dies, what was done stays, and the rest follows."""
    dice = random.Random(7)
    site.declare("{}\nfor i = 1, 300 do topics['t' .. i] = { partitions = 2, "
                 "config = { ['retention.ms'] = '7d' }, partitioner = "
                 "i % 10 == 0 and 'first' or nil } end")
    for _ in range(3):
        process = site.start("apply", "--yes", stdin=subprocess.DEVNULL)
        time.sleep(dice.random() * 0.15)
        site.broker.kill()
        process.communicate(timeout=100)
        site.broker.restart()
    site.apply()
    assert site.pending() == []
    site.raw = Connection(site.broker.bootstrap)
    assert set(site.topics().values()) == {2}
    assert len(site.topics()) == 300
