"""`unmanaged`: the topics that programs create."""
import re

import pytest

import calls
from applying import Site
from commands import command

pytestmark = pytest.mark.ours

FILE = """strict = true
unmanaged = { "shop-*", "connect-?" }
topics = { ["shop-orders"] = { partitions = 2 } }
"""


@pytest.fixture
def site(tmp_path, start_broker):
    one = Site(tmp_path, start_broker())
    calls.create(one.raw, "shop-changelog", **{"cleanup.policy": "compact"})
    calls.create(one.raw, "connect-1")
    (tmp_path / "config.lua").write_text(FILE)
    one.apply()
    return one


def listed(site):
    return re.findall(r"^  (.) topic (\S+)", site.run("plan", code=2)[0], re.M)


def test_a_strict_plan_leaves_matching_topics_alone(site):
    assert "Nothing to do." in site.run("plan")[0]
    site.apply("--allow-delete", "--force")
    assert site.configs("shop-changelog") == {"cleanup.policy": "compact"}
    calls.create(site.raw, "connect-10")
    assert listed(site) == [("?", "connect-10")]


def test_the_plugins_of_a_deleted_topic_are_not_listed(site):
    site.declare("{ ['shop-x'] = { partitioner = 'first', "
                 "serializers = { 'check' } } }")
    site.apply()
    calls.delete(site.raw, "shop-x")
    (site.path / "config.lua").write_text(FILE)
    assert "Nothing to do." in site.run("plan")[0]


def test_a_declaration_wins(site):
    site.alter("shop-orders", flush_ms="5")
    assert listed(site) == [("?", "shop-orders")]
    (site.path / "config.lua").write_text(
        FILE + "topics['connect-1'] = { state = 'absent' }")
    site.apply("--allow-delete", "--force")
    assert "connect-1" not in site.topics()


def test_an_export_follows_the_config_that_it_is_given(site):
    assert "shop-changelog" in site.run("export")[0]
    assert "shop-changelog" in site.run(
        "export", "--config", "config.lua", "shop-*")[0]
    text, _ = site.run("export", "--config", "config.lua")
    assert 'unmanaged = { "shop-*", "connect-?" }' in text
    assert "shop-orders" in text and "shop-changelog" not in text
    (site.path / "config.lua").write_text(text + "strict = true\n")
    assert "Nothing to do." in site.run("plan")[0]
    (site.path / "config.lua").write_text(FILE + "topics.x = env 'UNSET_X'")
    assert "shop-changelog" in site.run("export", "--config", "config.lua")[0]


@pytest.mark.parametrize("value", [
    "true", "{ 1 }", "{ shop = true }", "{ '' }", "{ '^shop-.+' }", "'a,b'",
    "{ 'shop-.*' }"])
def test_a_wrong_pattern_is_an_error(tmp_path, value):
    (tmp_path / "config.lua").write_text(f"unmanaged = {value}")
    assert re.search(r'unmanaged: expected .* \{ "shop-\*" \}', command(
        "config", "check", cwd=tmp_path, code=1).stderr)


def test_an_export_keeps_the_topics_that_a_file_has_used(site):
    for name in "shop-read", "shop-copied":
        calls.create(site.raw, name)
    (site.path / "config.lua").write_text(FILE + """
        topics["shop-kept"] = { protect = true }
        topics.copy = {}
        views = { v = { from = "shop-read" } }
        pipelines = { p = { from = "shop-copied", to = "copy" } }""")
    site.apply()
    (site.path / "config.lua").write_text(FILE)
    text, _ = site.run("export", "--config", "config.lua")
    assert set(re.findall(r'\["shop-(\w+)"\]', text)) == {
        "orders", "kept", "read", "copied"}


def test_a_second_file_may_only_add_patterns(tmp_path):
    (tmp_path / "config.lua").write_text(FILE + 'include "team.lua"')
    (tmp_path / "team.lua").write_text('unmanaged = { "team-*" }')
    assert "table.insert()" in command("config", "check", cwd=tmp_path,
                                       code=1).stderr
    (tmp_path / "team.lua").write_text('table.insert(unmanaged, "team-*")')
    command("config", "check", cwd=tmp_path)
