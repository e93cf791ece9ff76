"""The warnings of `tidemark plan`: deleted records, moved keys, and settings
that are not in force."""
import json
import os
import pty
import shutil

import pytest

import clients
from applying import DAY_MS, Site, configs, losses, rows, send
from calls import append, commit
from records import batch
from waiting import until

pytestmark = pytest.mark.ours

KEYS = [b"k%d" % i for i in range(100)]


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker(**{"storage.retention_check": "20ms"}))


def wait_for_records(site, topic, count):
    query = f"select count(*) from records where topic = '{topic}'"
    until(lambda: int(site.run("sql", "--csv", query)[0].split()[-1]) == count,
          pause=0.05)


def test_the_plan_counts_the_records_that_retention_then_deletes(site):
    month = {"retention.ms": "30d"}
    small = {"segment.bytes": "1MiB"}
    site.declare(configs(old=month, mixed=month, new=month, longer=month,
                         reset=month, large=small))
    site.apply()
    for topic, days in ("old", 2), ("new", 0), ("longer", 2), ("reset", 9):
        send(site, topic, days, count=100)
    send(site, "mixed", 2, count=60)
    send(site, "mixed", 0, count=40)
    for _ in range(3):
        send(site, "large", 0, count=6, size=100000)
    commit(site.raw, "billing", "old", 30)
    commit(site.raw, "done", "old", 100)
    commit(site.raw, "audit", "large", 2)
    short = {"retention.ms": "30m"}
    site.declare(configs(old=short, mixed=short, new=short,
                         longer={"retention.ms": "3d"},
                         reset={"retention.ms": "default"},
                         large={**small, "retention.bytes": "1MB"}))
    assert losses(site) == {"old": (100, 100, {"billing": 70}),
                            "mixed": (60, 0, {}), "reset": (100, 100, {}),
                            "large": (6, 6, {"audit": 4})}
    assert ("warning: this would delete 100 records at once; not read by the "
            "group billing (70); this frees ") in site.apply(
                "--allow-delete")[0]
    for topic, count in ("old", 0), ("reset", 0), ("large", 12), ("mixed", 100):
        wait_for_records(site, topic, count)


def test_the_plan_counts_both_changes_of_the_cleanup_policy(site):
    eager = {"segment.bytes": "1MiB", "min.cleanable.dirty.ratio": 0.01}
    site.declare(configs(t={**eager, "retention.ms": "30d"}))
    site.apply()
    send(site, "t", 9, count=5)
    send(site, "t", 9, KEYS + KEYS[:40], size=4000)
    send(site, "t", 0, [b"last"], size=600000)
    commit(site.raw, "g", "t", 30)
    site.declare(configs(t={**eager, "cleanup.policy": "compact"}))
    assert losses(site) == {"t": (45, 0, {"g": 15})}
    site.apply("--allow-delete")
    wait_for_records(site, "t", 101)
    # Compaction has left gaps in the offsets.
    site.declare(configs(t={"cleanup.policy": "delete", "retention.ms": "7d"}))
    assert losses(site) == {"t": (100, 100, {"g": 100})}


def test_losses_inside_a_log_file_are_counted(site):
    def compact(lag):
        return {"cleanup.policy": "compact", "min.compaction.lag.ms": lag}
    month = {"retention.ms": "30d"}
    site.declare(configs(size={}, shuffled=month, both=month,
                         lag=compact("30d")))
    site.apply()
    for _ in range(50):
        send(site, "size", 0, count=2, size=5000)
    for topic in "shuffled", "both":
        for days in 0, 2, 0, 2:
            send(site, topic, days, KEYS)
    for days in 9, 5, 0:
        send(site, "lag", days, KEYS)
    commit(site.raw, "g", "shuffled", 150)
    day = {"retention.ms": "1d"}
    site.declare(configs(size={"retention.bytes": 95000}, shuffled=day,
                         both={**day, "cleanup.policy": "compact,delete"},
                         lag=compact("1d")))
    assert losses(site) == {"size": (80, 0, {}), "lag": (100, 0, {}),
                            "shuffled": (200, 0, {"g": 150}),
                            "both": (400, 0, {})}


def test_a_saved_plan_counts_the_records_again(site):
    letters = ("letters = { serializers = { { 'check', on_error = "
               "'dead_letter' } }, dead_letter = { retention = '%s' } } }")
    site.declare(configs(t={"retention.ms": "30d"})[:-1] + ", "
                 + letters % "30d")
    site.apply()
    site.declare(configs(t={"retention.ms": "default"})[:-1] + ", "
                 + letters % "1d")
    for topic in "t", "letters.dlq":
        site.run("plan", "--out", "p", code=2)
        send(site, topic, 9, count=5)
        assert (f'no deleted records in topic "{topic}", but would now delete '
                "5 records") in site.run("apply", "p", code=1)[1]
    site.run("plan", "--out", "p", "--allow-delete", code=2)
    send(site, "t", 9, count=1000)
    assert ('stale: it would now delete 1005 records of topic "t", and had '
            "counted 5") in site.run("apply", "p", code=1)[1]
    wait_for_records(site, "t", 1005)
    site.run("plan", "--out", "p", "--allow-delete", code=2)
    send(site, "t", 9, count=2)
    assert site.run("apply", "p")[1] == ""
    site.run("plan")


def answer(site, *answers):
    """Runs apply on a terminal; gives its exit code and its questions."""
    ours, theirs = pty.openpty()
    try:
        os.write(ours, b"".join(word + b"\n" for word in answers))
        process = site.start("apply", stdin=theirs)
        out, err = process.communicate(timeout=100)
    finally:
        os.close(ours)
        os.close(theirs)
    return process.returncode, out + err


@pytest.mark.parametrize("strict", ["", " strict = true"])
def test_apply_needs_the_flag_to_delete_records(site, strict):
    site.declare(configs(t={"retention.ms": "30d"}))
    site.apply()
    send(site, "t", 2, count=7)
    site.declare(configs(t={"retention.ms": "1d"}, other={}) + strict)
    code, told = answer(site, b"y", b"y")
    assert code == 1 and "[y/N]" not in told

    out, err = site.apply(code=1)
    assert "[needs --allow-delete]" in out and "with --allow-delete" in err
    assert "other" not in site.topics()
    assert site.configs("t") == {"retention.ms": str(30 * DAY_MS)}
    assert "7 records" in site.apply("--allow-delete")[0]
    wait_for_records(site, "t", 0)


PLACE = """local state = {}
return { api = 1, kind = "partitioner",
  options = { shift = { type = "integer", default = 0 } },
  init = function(options) state.by = options.shift end,
  partition = function(key, all, available, record)
    tm.log.warn("noise")
    local n = record:json("n")
    return (n < 10 and n + state.by or n) % #all
  end }
"""


def moved(site, topics):
    site.declare(topics)
    out, err = site.run("plan", "--json", code=2)
    assert "noise" not in err
    found = [json.loads(line) for line in out.splitlines()]
    return {row["topic"]: (row["keys_moved"], row["keys"])
            for row in found if "keys" in row}


def test_the_partitioners_run_on_the_sample(site):
    shutil.copytree(clients.ROOT / "plugins", site.path / "plugins",
                    dirs_exist_ok=True)
    (site.path / "plugins/place.lua").write_text(PLACE)
    site.declare("{ plain = { partitions = 4 },\n"
                 "  hash = { partitions = 4, partitioner = 'murmur2' },\n"
                 "  own = { partitions = 4, partitioner = 'place',\n"
                 "          serializers = { 'msgpack' } } }")
    site.apply()
    for topic in "plain", "hash", "own":
        append(site.raw, topic, batch([b'{"n":%d}' % i for i in range(100)],
                                      key=KEYS))
    grown = moved(site, "{ plain = { partitions = 8 },\n"
                  "  hash = { partitions = 8 }, own = { partitions = 8 } }")
    assert grown["hash"] == grown["plain"] and grown["own"] == (48, 100)

    assert moved(site, "{ own = { partitioner = { 'place', shift = 1 } },\n"
                 "  hash = { partitioner = false },\n"
                 "  plain = { partitioner = 'place' } }") == {
        "own": (10, 100), "hash": (0, 100), "plain": (75, 100)}
    assert "keys move if a client does not hash them as Java's do" in site.run(
        "plan", code=2)[0]
    assert moved(site, "{ own = { partitioner = 'first' } }") == {
        "own": (75, 100)}
    assert ("warning: 75 % of the last 100 records with a key would go to "
            "another partition") in site.run("plan", code=2)[0]
    assert moved(site, "{ own = { partitioner = false } }")["own"][0] > 50

    site.declare("{ own = { partitioner = { 'by-region', field = 'n', "
                 "regions = { a = { 3 } } } } }")
    assert "declare the topic's partitions" in site.run("plan", code=1)[1]

    site.declare("{ own = { partitioner = { inline 'return function() error() "
                 "end', on_error = 'reject' } } }")
    assert "would fail for 100 of the last 100" in site.run("plan", code=2)[0]


def test_settings_that_the_broker_does_not_run_with_are_named(site):
    site.declare("{ t = {} }")
    site.apply()
    text = ("defaults = { config = { ['retention.ms'] = '90d' } }\n"
            "limits = { frame = '1MiB', groups = 50000, memory = '10%' }\n"
            "storage = { retention_check = '1h' }\n")
    site.declare("{ t = {} }\n" + text)
    site.apply()
    out = site.run("plan")[0]
    assert ("limits.frame = 1MiB is not in force: the broker runs with 100MiB; "
            "a broker reads it from its own config") in out
    assert out.endswith("Nothing to apply: 2 settings not in force.\n")
    assert [(row["name"], row["running"], row["wanted"], row["why"][:5])
            for row in rows(site, code=0)] == [
        ("limits.frame", "100MiB", "1MiB", "a bro"),
        ("storage.retention_check", "20ms", "1h", "--set")]
    site.declare("{ t = {} } strict = true\n" + text)
    site.run("plan", code=2)

    # A declared retention is the topic's own, even if it equals the default.
    site.declare(configs(t={"retention.ms": "90d"}) + "\n" + text)
    site.apply()
    assert site.configs("t") == {"retention.ms": str(90 * DAY_MS)}


def test_the_plan_uses_the_brokers_defaults(tmp_path, start_broker):
    own = tmp_path / "own.lua"
    own.write_text("""auto_create = 'loopback' log_level = 'debug'
      limits = { idle = '1h', memory = '64MiB' } storage = { flush = 'async' }
      defaults = { partitions = 3, replication_factor = -1,
        config = { ['retention.ms'] = '1d' } }""")
    site = Site(tmp_path, start_broker(CONFIG=str(own)))
    assert site.run("plan", "--config", "own.lua")[0].endswith(
        "\nNothing to do.\n")
    site.declare("{ t = {} }")
    site.apply()
    assert site.topics() == {"t": 3}
    site.declare(configs(t={"retention.ms": "7d"}))
    assert "86400000 (1d) by default -> " in site.run("plan", code=2)[0]
    own.write_text("defaults = { partitions = 3 } topics = { t = {} }\n")
    assert ("= 7d is not in force: the broker runs with 1d; the line was "
            "removed") in site.run("plan", "--config", "own.lua")[0]
