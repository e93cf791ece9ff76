"""json.decode() in a config, and the manual's recipe for Strimzi."""
import json
import os
import signal

import pytest

from applying import Site
from commands import command
from pages import blocks, section
from secure import running
from waiting import until

pytestmark = pytest.mark.ours

RECIPE, = blocks(section("From Strimzi, or any JSON",
                         "core/docs/declaring-topics.md"), "lua")
LOOP = 'config.lua:1: {} is a text, so a loop finds nothing in it: write json.'


def resource(name, **spec):
    """A KafkaTopic with the fields that Kubernetes and the operator add."""
    head = {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": "KafkaTopic"}
    metadata = {"name": name, "namespace": "streaming",
                "labels": {"strimzi.io/cluster": "harbour"}}
    applied = json.dumps({**head, "metadata": metadata, "spec": spec})
    return {
        **head, **({"spec": spec} if spec else {}),
        "metadata": {
            **metadata, "creationTimestamp": "2026-03-01T08:00:00Z",
            "annotations": {
                "kubectl.kubernetes.io/last-applied-configuration": applied},
            "finalizers": ["strimzi.io/topic-operator"], "generation": 1,
            "resourceVersion": f"4{name}", "uid": f"{name:0>36}"},
        "status": {"observedGeneration": 1, "topicName": name, "conditions": [
            {"lastTransitionTime": "2026-03-01T08:00:01Z", "status": "True",
             "type": "Ready"}]}}


def listed(*items):
    return json.dumps({"apiVersion": "v1", "items": items, "kind": "List"},
                      indent=4) + "\n"


SAMPLE = listed(
    resource("ships", partitions=3, replicas=1, config={
        "retention.ms": 2**63 - 1, "retention.bytes": 2**53 + 1,
        "segment.bytes": "1073741824", "min.cleanable.dirty.ratio": 0.25,
        "preallocate": False, "unclean.leader.election.enable": "false",
        "cleanup.policy": "compact,delete", "segment.ms": None,
        "message.format.version": "2.8"}),
    resource("berth-events", topicName="Berth_Events", partitions=2,
             config=None),
    resource("bare"),
    resource("offsets", topicName="__consumer_offsets", partitions=50))
TOPICS = {"ships": 3, "Berth_Events": 2, "bare": 1}


def save(folder, text, encoding="utf-8"):
    (folder / "config.lua").write_text('include "strimzi.lua"\n')
    (folder / "strimzi.lua").write_text(RECIPE)
    (folder / "kafkatopics.json").write_bytes(text.encode(encoding))


def check(folder, config=None, code=0):
    if config is not None:
        (folder / "config.lua").write_text(config)
    done = command("config", "check", "--config", folder / "config.lua",
                   code=code)
    return (done.stdout + done.stderr).replace(f"{folder}/", "")


def test_the_recipe_declares_the_topics_however_they_are_saved(
        tmp_path, start_broker):
    site = Site(tmp_path, start_broker())
    save(tmp_path, SAMPLE)
    assert site.run("plan", "--out", "saved.plan", code=2)[1] == ""
    (tmp_path / "kafkatopics.json").unlink()
    site.run("apply", "saved.plan")
    assert site.topics() == TOPICS
    assert site.configs("ships") == {
        "retention.ms": str(2**63 - 1), "retention.bytes": str(2**53 + 1),
        "segment.bytes": "1073741824", "min.cleanable.dirty.ratio": "0.25",
        "preallocate": "false", "unclean.leader.election.enable": "false",
        "cleanup.policy": "compact,delete"}
    for encoding in "utf-8", "utf-8-sig", "utf-16":
        save(tmp_path, SAMPLE.replace("\n", "\r\n"), encoding)
        assert site.run("plan", "--json") == ("", "")
    save(tmp_path, json.dumps(resource("alone")))
    site.apply()
    assert site.topics() == {**TOPICS, "alone": 1}
    save(tmp_path, json.dumps([resource("listed")]))
    site.apply()
    assert "listed" in site.topics()


def test_a_broker_still_starts_with_a_loop_over_a_text(tmp_path, start_broker):
    (tmp_path / "a.txt").write_text("a b")
    (tmp_path / "config.lua").write_text(
        'strict = true for _ in ipairs(include "a.txt") do end')
    broker = start_broker(CONFIG=str(tmp_path / "config.lua"))
    assert "a.txt is a text, so a loop finds nothing" in broker.log()


def test_the_recipe_works_at_sighup_and_from_another_machine(tmp_path):
    def names():
        return {r["name"] for r in boss.rows("select name from topics")}

    save(tmp_path, listed())
    with running(CONFIG=str(tmp_path / "config.lua")) as secure:
        boss = secure.remote()
        (tmp_path / "kafkatopics.json").write_text(listed(resource("later")))
        os.kill(int(secure.broker.pid()), signal.SIGHUP)
        until(lambda: names() == {"later"})
        save(boss.folder, SAMPLE)
        boss.run("apply", "--yes", code=0)
        assert names() == {"later", *TOPICS}


def test_a_refused_config_is_named_with_its_topic(tmp_path):
    save(tmp_path, listed(
        resource("ships", config={"remote.storage.enable": True,
                                  "cleanup.policy": "compact"})))
    told = check(tmp_path, code=1)
    assert "ships" in told and "remote.storage.enable" in told


def test_large_files(tmp_path):
    save(tmp_path, listed(*(
        resource(f"t{i}", partitions=1, replicas=1, config={"retention.ms": i})
        for i in range(1, 1001))))
    assert (tmp_path / "kafkatopics.json").stat().st_size > 1 << 20
    assert "1000 topics" in check(tmp_path)
    save(tmp_path, " " * (17 << 20))
    assert "larger than 16384 KiB: remove spaces" in check(tmp_path, code=1)


def test_the_text_leaves_its_memory_to_the_result(tmp_path):
    (tmp_path / "a.json").write_text(json.dumps("x" * (4 << 20)))
    check(tmp_path, """
        local held = {}
        for i = 1, 26 do held[i] = ("x"):rep(1 << 20) end
        assert(#json.decode(include "a.json") == 4 << 20)""")


def test_values(tmp_path):
    check(tmp_path, r"""
        local v = json.decode [[{"a": null, "b": [1, null, -2.5e1, true, {}],
          "c": 18446744073709551617, "d\u00e4": "\ud83d\ude00\n"}]]
        assert(v.a == nil and #v.b == 5 and v.b[2] == false and v.b[3] == -25)
        assert(math.type(v.b[1]) == "integer" and v.b[4] and not next(v.b[5]))
        for _ in ipairs(v.b[5]) do error "it is empty" end
        assert(v.c == "18446744073709551617")
        assert(v["d\u{e4}"] == "\u{1f600}\n" and json.decode "null" == nil)""")


@pytest.mark.parametrize("config, text, told", [
    ('for _ in ipairs(include "a.json") do end', "[1]", LOOP.format("a.json")),
    ('for _ in pairs(include "a.json") do end', "[1]", LOOP.format("a.json")),
    ('for _ in next, (include "a.json") do end', "[1]", LOOP.format("a.json")),
    ('for _ in ipairs(include "a.txt") do end', "a b", LOOP.format("a.txt")),
    ('for _ in ipairs((include "a.json").items) do end', '{"items": [1]}',
     "An included JSON file needs json.decode()"),
    ('for _ in ipairs(json.decode(include "a.json")) do end', '{"items": [1]}',
     "config.lua:1: ipairs finds nothing in a JSON object"),
    ('for _ in ipairs(json.decode(include "a.json").itmes) do end', "{}",
     "config.lua:1: the loop gets nil"),
    ('local a = json.decode(include "a.txt")', '[1,\n "ä" 2]',
     "config.lua:1: a.txt is not JSON at line 2, near column 7: look"),
    ('local a = json.decode(include "a.json")', "", "it is empty, or its"),
    ('local a = json.decode "[1,]"', "", "the text to decode is not JSON at"),
    ('local a = json.decode(("["):rep(100000))', "", "is not JSON at line 1"),
    ('local a = json.decode "a.json"', "", 'json.decode(include "a.json")'),
    ("local a = json.decode {}", "", "json.decode() takes a text"),
])
def test_mistakes_are_errors(tmp_path, config, text, told):
    for name in "a.json", "a.txt":
        (tmp_path / name).write_text(text)
    assert told in check(tmp_path, config, code=1)


def test_an_included_text_is_still_a_string(tmp_path):
    (tmp_path / "a.json").write_text("[1]")
    assert "warning" not in check(tmp_path, """
        local text = include "a.json"
        assert(type(text) == "string" and text:upper() .. #text == "[1]3")
        for _ in ipairs "" do end""")
    assert "warning: this value is a text, so a loop" in check(
        tmp_path, 'for _ in ipairs "[1]" do end')
    assert "a.json is a text, so it has no fields" in check(tmp_path, """
        strict = true
        for _ in ipairs((include "a.json").items or {}) do end""")


def test_a_config_may_use_the_name_json_for_its_own_data(tmp_path):
    check(tmp_path, "json = { n = 2 }\n"
          "topics = { t = { partitions = assert(json.n) } }\njson = nil")
