"""`plan --out FILE` and `apply FILE`: exactly what was reviewed, or nothing."""
import json
import time

import pytest

import calls
from applying import ANY_OPTIONS, Site
from commands import run
from config_calls import alter
from records import batch

pytestmark = pytest.mark.ours


@pytest.fixture
def site(tmp_path, start_broker):
    return Site(tmp_path, start_broker())


def names(site):
    out = run(site.path, "topic", "list", "--json", "--server",
              site.broker.bootstrap).stdout
    return sorted(json.loads(line)["topic"] for line in out.splitlines())


def test_a_saved_plan_applies_what_was_reviewed_and_only_once(site):
    calls.create(site.raw, "old")
    config = site.path / "config.lua"
    config.write_text(
        "topics = { old = { state = 'absent' }, a = { partitions = 2, "
        "partitioner = 'first', serializers = { 'check' } } }\n"
        "groups = { g = { assignor = 'deal' } }\n")
    shown, _ = site.run("plan", "--allow-delete", "--out", "p", code=2)
    config.rename(site.path / "reviewed.lua")
    site.declare("{ b = {} }")
    (site.path / "plugins").rename(site.path / "away")
    calls.create(site.raw, "unrelated")
    saved = site.path / "p"
    saved.write_bytes(
        b"\xef\xbb\xbf" + saved.read_bytes().replace(b"\n", b"\r\n"))

    assert site.run("apply", "p")[0] == shown + "Applied 5 changes.\n"
    assert names(site) == ["a", "unrelated"]
    (site.path / "away").rename(site.path / "plugins")
    site.run("plan", "--config", "reviewed.lua")
    assert "the saved plan is stale" in site.run("apply", "p", code=1)[1]


def test_a_saved_plan_is_refused_as_a_whole(site, start_broker):
    calls.create(site.raw, "z")
    site.declare("{ a = {}, z = { config = { ['retention.ms'] = '9d' } } }")
    site.run("plan", "--out", "p", code=2)
    good = (site.path / "p").read_text()

    done = run(site.path, "apply", "p", "--data", start_broker().dir())
    assert done.returncode == 1
    assert "the saved plan is for the cluster" in done.stderr
    for text, said in ((good.replace("777600000", "777600001"), "is damaged"),
                       (good[:len(good) // 2], "is damaged"),
                       (good[:20], "is damaged"),
                       (good.replace("plan 2", "plan 1"), "another version"),
                       ("", "is not a saved plan"),
                       ("topics = {}", "is not a saved plan")):
        (site.path / "bad").write_text(text)
        assert said in site.run("apply", "bad", code=1)[1]
    alter(site.raw, "z", "cleanup.policy", "compact")
    assert 'stale: topic "z" has changed' in site.run("apply", "p", code=1)[1]
    assert names(site) == ["z"]

    assert "is not a saved plan" in site.run("plan", "--out", "config.lua",
                                             code=1)[1]
    site.declare("{ a = { replication_factor = 2 } }")
    site.run("plan", "--out", "new", code=1)
    assert not (site.path / "new").exists()


def test_a_saved_plan_deletes_only_as_its_flags_allowed(site):
    calls.create(site.raw, "old")
    calls.append(site.raw, "old", batch([b"x"]))
    site.declare("{ old = { state = 'absent' } }")
    site.run("plan", "--out", "p", code=2)
    assert "give the flag to `tidemark plan`" in site.run(
        "apply", "p", "--allow-delete", code=2)[1]
    site.run("apply", "p")
    site.run("plan", "--allow-delete", "--out", "p", code=2)
    calls.commit(site.raw, "g", "old", 1)
    assert "may have been read" in site.run("apply", "p", code=1)[1]
    assert names(site) == ["old"]


def test_a_saved_plan_fails_if_a_change_lacks_its_flag(site):
    calls.create(site.raw, "a")
    calls.append(site.raw, "a", batch([b"x"], timestamp=1000 * (
        int(time.time()) - 7200)))
    site.declare("{ a = { config = { ['retention.ms'] = '1h' } }, b = {} }")
    site.run("plan", "--out", "p", code=2)
    assert "`tidemark plan --out` with --allow-delete" in site.run(
        "apply", "p", code=1)[1]
    assert names(site) == ["a"]
    site.run("plan", "--out", "p", "--allow-delete", code=2)
    site.run("apply", "p")
    site.run("plan")


def test_a_saved_plan_holds_no_secret(site):
    (site.path / "plugins/any.lua").write_text(ANY_OPTIONS)
    (site.path / "key").write_text("hunter2")
    site.declare("{ a = { partitioner = { 'any', key = secret 'file:key' } } }")
    site.run("plan", "--out", "p", code=2)
    assert "hunter2" not in (site.path / "p").read_text()
    site.declare("{ a = { partitioner = { 'any', key = 'hunter2' } } }")
    assert "the option key of any is a secret" in site.run(
        "plan", "--out", "p", code=1)[1]
    assert "hunter2" not in (site.path / "p").read_text()
