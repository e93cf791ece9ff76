"""The plan knows a mask by its manifest, whatever its name is."""
import re

import pytest

import clients
from views import Site

pytestmark = pytest.mark.ours

SHIPPED = clients.ROOT / "plugins"
COPY = (SHIPPED / "redact.lua").read_text().replace('"redact"', '"hide"')
OWN = """return { api = 1, hides = %s, on_produce = function() end,
  options = { mask = { type = "string[]", default = {} },
              one = { type = "string" },
              preset = { type = "string[]", default = { "card" } } } }"""
MASKS = {"copy": COPY, "own": OWN % '{ "mask" }',
         "older copy": re.sub("return setmetatable.*", "return plugin", COPY)}


def topic(options=None, plugin="hide"):
    serializer = "" if options is None else f"{{ '{plugin}', {options} }}"
    return f"topics = {{ t = {{ serializers = {{ {serializer} }} }} }}"


def warnings(site, config):
    return re.findall("warning: (.*)",
                      "\n".join(site.plan(config, "--allow-reveal")))


@pytest.mark.parametrize("kind", MASKS)
def test_a_mask_gets_the_warnings_of_redact(tmp_path, start_broker, kind):
    both = "mask = { 'email', 'card' }"
    site = Site(tmp_path, hide=MASKS[kind]).start(start_broker, topic(both))
    site.run("produce", "t", '{"email":"a","card":4,"phone":1}')
    assert warnings(site, topic("mask = { 'email' }")) == [
        'hide no longer hides "card"']
    assert warnings(site, topic()) == ['hide no longer hides "email" "card"']
    assert 'hide names "phnoe", which is in 0 of' in str(
        warnings(site, topic("mask = { 'email', 'card', 'phnoe' }")))
    assert warnings(site, topic("mask = { 'email', 'card', 'phone' }")) == []


@pytest.mark.parametrize("hides", ["true", '{ "one" }'])
def test_a_mask_without_a_list_gets_a_general_warning(
        tmp_path, start_broker, hides):
    site = Site(tmp_path, hide=OWN % hides)
    site.start(start_broker, topic("one = 'card'"))
    for config in topic("one = 'email'"), topic():
        assert warnings(site, config) == [
            "hide hides fields, which new records may keep after this change"]


def test_other_changes_of_a_mask_get_a_warning(tmp_path, start_broker):
    card = "mask = { 'card' }"
    general = [
        "hide runs at a fetch, so readers may get data that it hides now"]
    source = MASKS["own"].replace("on_produce", "on_fetch")
    site = Site(tmp_path, hide=source).start(start_broker, topic(card))
    assert warnings(site, topic(card + ", one = 'x'")) == general
    for word in "pass", "mark":
        assert f'on_fetch_error = "{word}" lets a record through unmasked' in (
            warnings(site, topic(f"{card}, on_fetch_error = '{word}'"))[0])
    site.plugin("hide", source.replace("() end", "() return end"))
    assert warnings(site, topic(card)) == general


def test_a_declaration_that_a_plan_cannot_read_is_refused(
        tmp_path, start_broker):
    site = Site(tmp_path).start(start_broker, "")
    for hides, error in (('{ "card" }', '"card" is not an option'),
                         ('{ "preset" }', '"preset" has a default'),
                         ('{ "ma" .. "sk" }', "without variables"),
                         ('{ "mask" } and { "one" }', "without variables"),
                         ('"mask"', "expected true, or a list"),
                         ("{}", "expected true, or a list")):
        site.plugin("hide", OWN % hides)
        assert error in site.apply(topic(""), code=1)


def test_new_keys_wait_for_the_upgrade(tmp_path, start_broker):
    site = Site(tmp_path, hide=COPY, own=MASKS["own"],
                plain=OWN.replace("hides", "json_only") % "true")
    site.start(start_broker, "", **{"cluster.max_feature_level": 9})
    for plugin in "own", "plain":
        assert f"{plugin} needs feature level 10" in site.apply(
            topic("", plugin), code=1)
    site.apply(topic("mask = { 'a' }"))
    site.apply(topic("mask = { 'a' }", "redact"), "--allow-reveal")
    site.apply(topic("schema = { type = 'object' }", "json-schema"),
               "--allow-reveal")
