"""A plan tries serializers and views on stored records, and an apply changes
rights and views in a safe order."""
import json
import re

import pytest

import applying
from applying import Site

pytestmark = pytest.mark.ours


@pytest.fixture(params=["", '"flip"'], ids=["plain", "encoded"])
def plan(request, tmp_path, start_broker):
    site = Site(tmp_path, start_broker())

    def declare(serializers, view):
        views = f'views = {{ v = {{ from = "t", {view} }} }}' if view else ""
        site.declare(f"{{ t = {{ partitions = 100, serializers = {{ "
                     f"{serializers} {request.param} }} }} }} {views}")

    def plan(serializers="", view="", verb=("plan",)):
        declare(serializers, view)
        return site.run(*verb, code=2 if verb[0] == "plan" else 0)[0]
    plan(verb=("apply", "--yes"))
    site.run("produce", "t", '{"id":1,"email":"a","cards":[{"no":4}]}',
             '{"id":2,"email":"b"}', '{"id":3,"km":5}')
    return plan


def warnings(text):
    return re.findall(r"^  \^ .* warning: (.*?)(?:: .*)?$", text, re.M)


def test_serializers_are_tried(plan):
    told = plan('{ "redact", mask = { "phone" } },')
    assert 'redact: mask ["phone"]; redact changes 0 of the last 3' in told
    for on in "produce", "fetch":
        told = plan('{ "redact", mask = { "email", "cards.no", "phnoe" }, '
                    f'on = "{on}" }},')
        assert "redact changes 2 of the last 3 records" in told
        assert warnings(told) == [
            'redact names "phnoe", which is in 0 of the last 3 records']
    schema = '{ "json-schema", schema = { required = { "km" } }, %s },'
    for more, action in (("", " would reject"),
                         ('on_error = "drop"', " would drop"),
                         ('mode = "shadow"',
                          ", once it is live, would reject")):
        assert warnings(plan(schema % more)) == [
            f"json-schema{action} 2 of the last 3 records"]
    assert json.loads(plan(schema % "", verb=("plan", "--json")))["trials"] == [
        {"plugin": "json-schema", "records": 3, "changed": 0, "refused": 2}]
    plan('{ "redact", mask = { "id" }, on = "fetch" },', "", ("apply", "--yes"))
    assert "redact no longer runs at a fetch" in warnings(plan())[0]


def test_a_field_that_no_record_has_is_named(plan):
    told = plan(view='select = { "id", "kms", "km" }, where = { '
                '["value.id"] = 1, ["value.secert"] = { exists = false } }')
    assert warnings(told) == [
        f'{part} names "{path}", which is in 0 of the last 3 records'
        for part, path in (("where", "value.secert"), ("select", "kms"))]


def test_a_plan_counts_topics_and_gives_readable_units(tmp_path, start_broker):
    site = Site(tmp_path, start_broker())
    site.declare("{ t = { partitioner = 'first', config = { "
                 "['retention.ms'] = 604800, "
                 "['retention.bytes'] = '10GB' } } }")
    told = site.apply()[0]
    assert "(10GB)" in told and "604800 (about 10.1m)" in told
    assert "Plan: 1 to create.\n" in told


RIGHTS = """topics = { t = {} }
views = { v = { from = "t", select = { "%s" } } }
security = { users = { shop = { password = secret("file:shop.pw") } }, acls = {
  { principal = "User:shop", cluster = true, allow = "alter" },
  { principal = "User:%s", topic = "v", allow = "read" },
  { principal = "User:stays", topic = "%s", allow = "read" } } }
"""


@pytest.mark.parametrize("way", ["apply", "saved", "remote"])
def test_a_view_changes_between_the_revocation_and_the_grant(
        start_broker, tmp_path, way):
    site = applying.SecureSite(start_broker, tmp_path,
                               RIGHTS % ("id", "old", "v*"))
    before = len(site.broker.log())
    site.config.write_text(RIGHTS % ("wage", "new", "v"))
    if way == "saved":
        site.plan("--out", tmp_path / "plan", "--allow-reveal")
        site.run("apply", tmp_path / "plan")
    elif way == "remote":
        site.add_runner()
        site.remote("apply", "--yes", "--config", site.config, "--allow-reveal")
    else:
        site.apply(None, "--allow-reveal")
    log = site.broker.log()[before:]
    assert re.findall(r'User:(?:old|new|stays)|view "?v', log.replace(
        '"', "")) == ["User:stays", "User:old", "User:stays", "view v",
                      "User:new"], log
    site.plan(code=0)


ROLES = """topics = { t = {}, pii = { serializers = { %s } } }
views = { v = { from = "t", select = { %s } } }
security = { users = { old = { roles = { %s } }, new = { roles = { %s } } },
  acls = { { principal = "Role:eu", topic = "v", allow = "read",
             host = "127.0.0.0/8" }, %s } }
"""


@pytest.mark.parametrize("way", ["apply", "reload"])
def test_no_new_right_comes_with_an_early_revocation(start_broker, tmp_path,
                                                     way):
    site = applying.SecureSite(start_broker, tmp_path,
                               ROLES % ("", "'id', 'wage'", "'eu'", "", ""))
    before = len(site.broker.log())
    site.config.write_text(ROLES % (
        '{ "redact", mask = { "a" }, on = "fetch" }', "'wage'", "", "'eu'",
        '{ principal = "User:new", topic = "pii", allow = "read" }'))
    getattr(site, way)()
    log = site.broker.log()[before:].replace('"', "")
    order = re.findall(r"\b(?:old|new|view v|redact)\b", log)
    assert (order[0], set(order[1:-2]), order[-2:]) == (
        "old", {"view v", "redact"}, ["new", "new"]), log


def test_a_mask_or_a_view_that_hides_less_gets_a_warning(plan):
    redact = '{ "redact", on = "fetch", %s },'
    assert "stored records stay as they are" in plan(
        '{ "redact", mask = { "id" } },')
    first = redact % 'mask = { "email", "id", "km" }'
    assert "stored records stay" not in plan(first, verb=("apply", "--yes"))
    assert warnings(plan(redact % 'remove = { "id" }, except = { "User:a" }')
                    ) == ['redact no longer hides "email" "km"; redact hides '
                          'nothing from new exceptions, such as "User:a"  '
                          "[needs --allow-reveal]"]
    plan(first, 'select = { "id", "km" }', ("apply", "--yes"))
    wider = ("its readers may get records or fields that it hides now  "
             "[needs --allow-reveal]")
    assert wider in warnings(plan(first, 'select = { "id", "email" }'))
    assert wider not in warnings(plan(first, 'select = { "id" }'))


def test_a_partitioner_that_reads_index_0_is_named(tmp_path, start_broker):
    site = Site(tmp_path, start_broker())
    site.run("produce", "t", "--keys", ":", *(f"{i}:v" for i in range(30)))
    site.declare("{ t = { partitions = 3, partitioner = inline "
                 "'return function(key, all) return all[key % #all] end' } }")
    assert "add 1" in site.run("plan", code=2)[0]


def test_a_new_view_below_a_prefix_is_named(start_broker, tmp_path):
    text = RIGHTS % ("id", "old", "v*")
    site = applying.SecureSite(start_broker, tmp_path, text)
    site.config.write_text(text + 'views.v2 = { from = "t", select = "a" }')
    assert "User:stays may not read t, but gets the new view v2" in site.plan()
    site.config.write_text(site.config.read_text().replace('"id"', '"wage"'))
    site.reload()
    assert "its readers may get" in site.broker.log()
    site.apply(None, "--allow-reveal")
    assert "covers 2 views" in site.run("acl", "allow", "x", "read", "--topic",
                                        "v*")
