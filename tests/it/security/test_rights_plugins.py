"""Plugins see their client; dead letters need their own ACL."""
import pytest

import acls
import calls
import consumers
import records
import secure
from acls import GROUP, READ, WRITE, acl
from plugin_folders import Kit
from secure import BOSS
from waiting import until

pytestmark = pytest.mark.ours

STAMP = """local function who(ctx)
  local roles = {}
  for role in pairs(ctx.roles) do roles[#roles + 1] = role end
  table.sort(roles)
  return ctx.principal .. "[" .. table.concat(roles, ",") .. "]"
end
return { api = 1, kind = "serializer",
  on_produce = function(record, ctx)
    if record.value == "bad" then return tm.dead_letter("bad") end
    return "from " .. who(ctx)
  end,
  on_fetch = function(record, ctx)
    return record.value .. " to " .. who(ctx)
  end }
"""
CONFIG = """topics = {
  notes = { serializers = { "stamp" } },
  users = { serializers = {
    { "redact", mask = { "email" }, on = "fetch",
      except = { "Role:support" } } } },
}
groups = { crew = { assignor = "lag-aware" } }
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rights")
    (folder / "plugins").mkdir()
    (folder / "plugins/stamp.lua").write_text(STAMP)
    (folder / "config.lua").write_text(CONFIG)
    with secure.running(CONFIG=str(folder / "config.lua")) as started:
        started.add_user("shop")
        started.add_user("helper", "--role", "support", "--role", "eu",
                         "--allow-reveal")
        with started.connect(BOSS) as boss:
            acls.create(boss, acl("shop", WRITE, "notes"),
                        acl("shop", WRITE, "users"),
                        acl("User:*", READ, "*"), acl("User:*", READ, "notes*"))
        yield started


def write(connection, topic, value):
    until(lambda: calls.produce(
        connection, topic, records.batch([value]))["ErrorCode"] == 0)


def read(connection, topic):
    part = calls.fetch(connection, topic)
    return part["ErrorCode"] or [value.decode() for b in records.batches(
        part["Records"]) for _, _, value in b.records()]


def test_hooks_get_the_principal_and_its_roles(site):
    with site.connect("shop") as shop, site.connect("helper") as helper:
        write(shop, "notes", b"x")
        assert read(helper, "notes") == [
            "from User:shop[] to User:helper[eu,support]"]
        assert read(shop, "notes") == ["from User:shop[] to User:shop[]"]


def test_only_the_excepted_role_reads_a_masked_field(site):
    with site.connect("shop") as shop, site.connect("helper") as helper, \
            site.connect(BOSS) as boss:
        write(shop, "users", b'{"email":"a@b"}')
        for reader, email in ((helper, "a@b"), (shop, "***"), (helper, "a@b"),
                              (boss, "***")):
            assert read(reader, "users") == [f'{{"email":"{email}"}}']


def test_dead_letters_are_read_only_with_their_exact_name(site):
    with site.connect("shop") as shop, site.connect(BOSS) as boss:
        write(shop, "notes", b"bad")
        assert read(shop, "notes.dlq") == 29
        acls.create(boss, acl("shop", READ, "notes.dlq"))
        assert read(shop, "notes.dlq") == [
            "withheld: serializers may hide a part of this letter"]
        assert b"tidemark.dlq.principal" + records.field(b"User:shop") in (
            calls.fetch(shop, "notes.dlq")["Records"])


def test_an_assignor_does_not_reveal_a_forbidden_topic(site):
    def assigned(*topics):
        member.topics = topics
        consumers.rebalance([member], consumers.assignment({}))
        return member.owned

    with site.connect("shop") as shop, site.connect(BOSS) as boss:
        calls.create(boss, "wages")
        acls.create(boss, acl("shop", READ, "crew", GROUP),
                    acl("shop", acls.ALL, "wages", permission=acls.DENY))
        member = consumers.Consumer(shop, "crew", ())
        until(lambda: assigned("users") == {"users": [0]})
        assert assigned("users", "wages") == {}
        assert "may not describe" in site.run("group", "describe", "crew")
        until(lambda: assigned("users") == {"users": [0]})


def test_plugin_run_takes_a_principal_and_roles(tmp_path):
    kit = Kit(tmp_path)
    kit.plugin("stamp", STAMP)
    row, = kit.rows("run", "stamp", "--principal", "User:a",
                    "--role", "y", "--role", "x", given="x")
    assert row["value"] == "from User:a[x,y] to User:a[x,y]"
