"""`security` in config.lua: plan, apply, a start, SIGHUP and export."""
import os
import re
import signal
import subprocess

import pytest

import calls
import clients
import secure
from applying import FIRST_SECRET, SECOND_SECRET, SecureSite
from secure import Secure
from wire import Closed, Connection

pytestmark = pytest.mark.ours

SHOP = 'shop = { password = secret("file:shop.pw"), roles = { "eu" } }'
ABSENT = 'shop = { state = "absent" }'
WRITE = '{ principal = "User:shop", topic = "orders*", allow = { "write" } }'
READ = '{ principal = "Role:eu", topic = "prices", allow = { "read" } }'
ALTER = '{ principal = "User:shop", cluster = true, allow = "alter" }'


def security(users=SHOP, acls=(WRITE, READ), more=""):
    lines = "".join(f"    {acl},\n" for acl in acls)
    return (f"security = {{\n  users = {{ {users} }},\n  acls = {{\n{lines}"
            f"  }},\n  {more}\n}}\n")


@pytest.fixture
def site(start_broker, tmp_path):
    return lambda text="", **more: SecureSite(start_broker, tmp_path, text,
                                              **more)


def lines(plan):
    """The items of a plan, without their alignment."""
    return [re.sub(" +", " ", line.strip()) for line in plan.splitlines()
            if line.startswith("  ")]


def test_plan_and_apply(site):
    s = site()
    assert lines(s.plan(code=0)) == []
    s.config.write_text(security(more="""superusers = { "User:boss" },
        quotas = { { user = "*", produce = "10MiB" } }"""))
    plan = s.plan()
    assert lines(plan) == [
        "+ superuser User:boss",
        f"+ user shop with the password from file:{s.folder}/shop.pw",
        "+ user shop role eu",
        '+ acl allow User:shop write on topic "orders*"',
        '+ acl allow Role:eu read on topic "prices"',
        '+ quota user "*" produce 10MiB/s']
    assert "Plan: 6 to create." in plan
    assert "Applied 6 changes." in s.apply()
    assert s.logs_in(FIRST_SECRET)
    assert "Nothing to do." in s.plan(code=0)

    for form in (FIRST_SECRET.encode(), f"\ufeff{FIRST_SECRET}\r\n".encode(),
                 f"{FIRST_SECRET}\r\n".encode("utf-16")):
        (s.folder / "shop.pw").write_bytes(form)
        s.plan(code=0)

    s.run("acl", "allow", "User:other", "read", "--topic", "mine")
    s.config.write_text(security(
        SHOP.replace('"eu"', '"us"'),
        [WRITE, '{ principal = "User:*", group = "g", deny = "all" }'],
        'mode = "audit"'))
    assert [(i["action"], i["part"]) for i in s.items()] == [
        ("add", "acl"), ("add", "role"), ("remove", "role"), ("remove", "acl"),
        ("remove", "quota"), ("remove", "superuser"), ("change", "mode"),
        ("keep", "acl")]
    s.apply()
    assert s.acls() == ["User:* all g", "User:other read mine",
                        "User:shop write orders"]
    assert "Nothing to do: 1 unmanaged." in s.plan(code=0)
    s.config.write_text(s.config.read_text() + "strict = true")
    assert "unmanaged items are differences" in s.plan()

    # A user outlives its line, and no default lowers the mode.
    s.apply("security = {}")
    assert s.acls() == ["User:other read mine"] and s.logs_in(FIRST_SECRET)
    assert '"audit"' in s.run("export")
    assert FIRST_SECRET not in s.broker.log()


def test_deleting_a_user_needs_the_flag(site):
    s = site(security(acls=[]))
    s.config.write_text(security(ABSENT, []))
    plan = s.plan()
    assert lines(plan)[1:] == [
        "- user shop with its password and roles [needs --allow-delete]"]
    assert "Plan: 1 to delete, 1 blocked." in plan
    assert [(i["part"], i["action"], i.get("needs")) for i in s.items()] == [
        ("role", "remove", None), ("user", "remove", "--allow-delete")]

    # The role has left the file, so it goes without the flag.
    loud = 'user "shop" is declared absent, but it still exists'
    s.reload()
    assert loud in s.broker.log() and '"eu"' not in s.run("export")
    s.broker.restart()
    s.await_log(loud)
    s.apply()
    assert "skipped the deletion of 1 user" in s.apply(
        security(ABSENT, []) + "strict = true", code=1)
    saved = s.folder / "saved"
    s.plan("--out", saved)
    assert "skipped the deletion of 1 user" in s.run("apply", saved, code=1)
    assert "cannot add" in s.run("apply", saved, "--allow-delete", code=2)
    assert s.logs_in(FIRST_SECRET)

    s.plan("--out", saved, "--allow-delete")
    assert "Applied 1 change." in s.run("apply", saved)
    assert not s.logs_in(FIRST_SECRET)


@pytest.mark.slow
def test_an_absent_user_loses_the_rights_that_commands_gave(site):
    s = site(security(acls=[]))
    s.run("user", "alter", "shop", "--superuser")
    s.run("acl", "allow", "User:shop", "read", "--topic", "a")
    s.run("acl", "deny", "User:shop", "read", "--topic", "b")
    s.run("acl", "allow", "User:shopper", "read", "--topic", "c")
    s.config.write_text(security(ABSENT, []) + "strict = true")
    gone = ['- acl allow User:shop read on topic "a" (its user is absent)',
            "- superuser User:shop (its user is absent)"]
    assert {f"{line} [needs --allow-delete]" for line in gone} < set(
        lines(s.plan()))
    assert "skipped the deletion of 1 user" in s.apply(code=1)
    s.reload()
    assert len(s.acls()) == 3
    s.config.write_text(security(ABSENT, []))
    assert set(gone) < set(lines(s.plan("--allow-delete")))
    s.apply(None, "--allow-delete")
    assert s.acls() == ["User:shop read b", "User:shopper read c"]
    assert "superusers" not in s.run("export")


@pytest.mark.slow
def test_a_missing_folder_lifts_no_denial(site, tmp_path):
    teams, away = tmp_path / "teams", tmp_path / "away"
    teams.mkdir()
    (teams / "eu.lua").write_text("""security.mode = "enforce"
        table.insert(security.acls,
          { principal = "User:shop", topic = "orders.us", deny = "all" })""")
    text = security(acls=[ALTER], more='mode = "audit"')
    text += 'include "teams/*.lua"'
    s = site(text)
    before = s.acls(), s.run("export")
    teams.rename(away)
    said = "a folder of `include` is missing"
    s.reload()
    assert (s.acls(), s.run("export")) == before and said in s.broker.log()
    s.broker.restart()
    assert said in s.apply(code=1)
    (s.add_runner() / "config.lua").write_text(text)
    assert said in s.remote("plan", code=1)
    assert (s.acls(), s.run("export")) == before

    # An empty folder is an edit.
    teams.mkdir()
    s.reload()
    assert s.acls() == ["User:shop alter kafka-cluster"]


def test_a_file_of_topics_leaves_the_security_of_another_file(site):
    s = site(security())
    other = s.folder / "topics.lua"
    other.write_text("topics = { a = {} }")
    assert "4 unmanaged" in s.run("apply", "--yes", "--config", other)
    assert len(s.acls()) == 2
    s.apply("topics = { a = {} }")
    assert s.acls() == []


def test_a_second_list_does_not_drop_the_first(tmp_path):
    def check(second):
        (tmp_path / "config.lua").write_text(
            security('old = { state = "absent" }') + 'include "team.lua"')
        (tmp_path / "team.lua").write_text(second)
        return subprocess.run(
            [clients.PROGRAM, "config", "check"], cwd=tmp_path, text=True,
            capture_output=True, timeout=60).stderr

    for second in (f"security = {{ acls = {{ {ALTER} }} }}",
                   f"return {{ security = {{ acls = {{ {ALTER} }} }} }}",
                   f"security.acls = {{ {ALTER} }}",
                   "security = { acls = {} }",
                   "security = { users = { old = {} } }"):
        assert re.match(r"team.lua:1: security\S+ is given twice .* first at "
                        r"config.lua:\d: join them", check(second)), second
    for second in (f"table.insert(security.acls, {ALTER})",
                   f"security.acls = {{ {READ}, table.unpack(security.acls) }}",
                   "security = { users = { new = {} } }"):
        assert check(second) == ""


def test_a_saved_plan_holds_no_password(site):
    s = site(security())
    saved = s.folder / "saved"
    (s.folder / "shop.pw").write_text(SECOND_SECRET)
    shown = s.plan("--out", saved) + s.plan("--json") + saved.read_text()
    assert "~ user shop" in shown
    assert not re.search(f"{FIRST_SECRET}|{SECOND_SECRET}|_key|salt", shown)
    (s.folder / "shop.pw").rename(s.folder / "away")
    assert re.search(r"config.lua:2: security.users.shop.password: cannot read",
                     s.run("apply", saved, code=1))
    (s.folder / "away").rename(s.folder / "shop.pw")
    assert "Applied 1 change." in s.run("apply", saved)
    assert s.logs_in(SECOND_SECRET) and not s.logs_in(FIRST_SECRET)
    assert "is stale" in s.run("apply", saved, code=1)


def test_a_step_is_refused_if_its_item_has_changed(site):
    s = site()
    step = {"action": "change", "part": "mode", "mode": "off",
            "declared": True, "seen": "audit"}
    grant = {"action": "add", "part": "superuser", "principal": "User:x"}
    for steps, said in (
            ([grant, step], "security mode has changed since the plan"),
            ([{"action": "add", "part": "user", "user": "a", "password": "x"}],
             "lacks its keys"),
            ([{"action": "add", "part": "acl"}], "steps[0]: "),
            ([7], "steps[0]: ")):
        answer = calls.ask(s.data / "admin.sock",
                           {"verb": "security.apply", "steps": steps})
        assert said in answer[-1]["error"]
    assert "User:x" not in s.run("export")


def test_an_old_file_brings_nothing_back(site):
    gone = 'gone = { password = secret("file:shop.pw") }'
    s = site(security(f"{SHOP}, {gone}"))
    assert s.logs_in(FIRST_SECRET, "gone") and len(s.acls()) == 2
    s.run("acl", "remove", "User:shop", "write", "--topic", "orders*")
    s.run("user", "delete", "gone", "--yes")
    s.run("user", "passwd", "shop", "--password-file", s.write(SECOND_SECRET))

    def assert_nothing_is_back(*acls):
        assert s.acls() == ["Role:eu read prices", *acls]
        assert s.logs_in(SECOND_SECRET) and not s.logs_in(FIRST_SECRET, "gone")

    s.broker.restart()
    assert_nothing_is_back()
    s.await_log('allow User:shop write on topic "orders*" (not applied)')
    s.await_log("~ user shop: gets the password from file:")

    # An edit carries out only itself.
    new = '{ principal = "User:shop", group = "g", allow = "read" }'
    s.config.write_text(security(f"{SHOP}, {gone}", [new, WRITE, READ]))
    s.reload()
    assert_nothing_is_back("User:shop read g")
    assert f"{s.config}:6" in s.run(
        "acl", "check", "User:shop", "read", "--topic", "prices")

    s.broker.stop()
    (s.data / ".declared").unlink()
    s.broker.restart()
    assert_nothing_is_back("User:shop read g")


def test_a_file_that_was_away_brings_nothing_back(site):
    old = security(more='mode = "audit"')
    s = site(old)
    other = s.folder / "other.lua"
    other.write_text(security(acls=[READ], more='mode = "enforce"'))
    s.run("apply", "--yes", "--config", other)
    s.run("user", "passwd", "shop", "--password-file", s.write(SECOND_SECRET))
    s.config.write_text("")
    s.reload()
    assert s.acls() == []

    # Only the items that the empty file has revoked return.
    s.config.write_text(old)
    s.reload()
    exported = s.run("export")
    assert (s.acls(), s.logs_in(FIRST_SECRET), '"audit"' in exported) == (
        ["Role:eu read prices"], False, False)
    assert 'shop = { roles = { "eu" } }' in exported


@pytest.mark.slow
def test_a_start_without_the_file_revokes_nothing(site):
    s = site(security(acls=[WRITE]))
    other = s.folder / "other.lua"
    other.write_text(security())
    s.run("apply", "--yes", "--config", other)
    s.config.write_text(security())
    s.reload()
    args = s.data.parent / "args"
    args.write_text(args.read_text().replace(f"--config\0{s.config}\0", ""))
    s.broker.restart()
    assert len(s.acls()) == 2
    s.await_log("(not applied)")


def test_a_new_role_does_not_bring_back_a_deleted_user(site):
    s = site(security())
    s.run("user", "delete", "shop", "--yes")
    s.config.write_text(security(SHOP.replace('"eu"', '"eu", "us"'), [READ]))
    s.reload()
    assert s.acls() == ["Role:eu read prices"]
    assert "shop" not in s.run("export")


def test_a_start_and_sighup_carry_out_edits(site):
    s = site(security())
    s.config.write_text(security(acls=[WRITE]))
    (s.folder / "shop.pw").write_text(SECOND_SECRET)
    s.broker.restart()
    assert s.acls() == ["User:shop write orders"] and s.logs_in(SECOND_SECRET)

    s.config.write_text(security(more='mode = "audit"'))
    s.reload()
    assert len(s.acls()) == 2 and 'mode = "audit"' in s.run("export")

    s.config.write_text(security(acls=["{ principal = 'shop' }"]))
    os.kill(int(s.broker.pid()), signal.SIGHUP)
    s.await_log("nothing was changed")
    assert len(s.acls()) == 2

    # What another file has applied is not this file's to remove.
    other = s.folder / "other.lua"
    other.write_text(security(acls=[WRITE, READ, WRITE.replace("orders", "x")]))
    s.run("apply", "--yes", "--config", other)
    s.config.write_text(security(acls=[WRITE]))
    s.reload()
    assert s.acls() == ["User:shop write orders", "User:shop write x"]
    assert 'mode = "enforce"' in s.run("export")


def test_the_plan_names_clients_that_would_lose_a_right(site):
    s = site(security())
    with s.connect("shop", FIRST_SECRET):
        def warnings(text, *flags):
            s.config.write_text(text)
            return [(i["principal"], i["address"], i["why"])
                    for i in s.items(*flags) if i["kind"] == "warning"]

        who = ("User:shop", s.bootstrap.rpartition(":")[0])
        assert warnings(security(acls=[WRITE])) == [
            (*who, 'would lose read on topic "prices"')]
        assert "^ client User:shop" in s.plan()
        assert not warnings(security(acls=[WRITE, READ.replace("prices", "*")]))
        assert warnings(security(acls=[WRITE, READ, """{ principal = "Role:eu",
            topic = "orders.us", deny = "all" }"""])) == [
                (*who, 'would lose write on topic "orders.us"')]
        assert warnings(security(ABSENT), "--allow-delete") == [
            (*who, "would be disconnected: its user is deleted")]


def test_apply_from_another_machine(site):
    s = site(security(acls=[ALTER]))
    ci = s.add_runner()
    (ci / "new.pw").write_text(SECOND_SECRET)
    users = SHOP + ', new = { password = secret("file:new.pw") }'
    (ci / "config.lua").write_text(security(users, [ALTER]))
    assert lines(s.remote("apply", "--yes")) == [
        f"+ user new with the password from file:{ci}/new.pw"]
    assert s.logs_in(SECOND_SECRET, "new")
    s.remote("plan")
    (ci / "config.lua").write_text(security(users, []))
    assert "this locks you out" in s.remote("plan", code=2)


def test_a_caller_changes_its_own_password(site):
    s = site(security(acls=[ALTER]))
    ci = s.add_runner()
    (ci / "shop.pw").write_text(SECOND_SECRET)
    (ci / "config.lua").write_text(security(acls=[ALTER]))
    assert "its password changes" in s.remote("apply", "--yes")
    assert s.logs_in(SECOND_SECRET)


def test_the_plan_of_an_export_is_empty(site):
    s = site(security(more="""superusers = { "User:boss" },
        quotas = { { client_id = 'e"tl', consume = 1234 } }"""))
    s.run("acl", "deny", "User:CN=a b", "write", "describe", "--host",
          "10.0.0.0/8", "--transactional-id", "t*")
    s.run("acl", "allow", "User:x", "alter", "--cluster")
    exported = s.run("export")
    assert FIRST_SECRET not in exported + s.run("export", "--json")
    assert '    shop = { roles = { "eu" } }, -- has a password\n' in exported
    s.config.write_text(exported + "strict = true")
    assert "Nothing to do." in s.plan(code=0)

    # The file has adopted what the command line had added.
    s.apply()
    s.apply("security = {}")
    assert s.acls() == []


def test_export_reads_acls_and_quotas_with_kafkas_protocol(site):
    s = site(security(acls=[WRITE, ALTER.replace("alter", "describe")],
                      more='quotas = { { user = "*", produce = "1MiB" } }'))
    s.add_runner()
    exported = s.remote("export")
    assert WRITE in exported and "-- left out: all quotas" in exported
    s.run("acl", "allow", "User:shop", "describe_configs", "--cluster")
    assert '{ user = "*", produce = "1MiB" }' in s.remote("export")


def test_ten_thousand_acls(site):
    s = site()
    acls = [f'{{ principal = "User:u{i % 500}", topic = "t{i}", '
            'allow = { "read" } }' for i in range(10_000)]
    assert "Applied 10,000 changes." in s.apply(security("", acls))
    assert "Nothing to do." in s.plan(code=0)
    s.config.write_text(security("", acls[1:]))
    assert "Plan: 1 to delete." in s.plan()


def test_below_feature_level_8_nobody_logs_in(start_broker, tmp_path):
    config = tmp_path / "config.lua"
    config.write_text("""cluster = { max_feature_level = 7 }
        listeners = { { bind = "127.0.0.1:1", sasl = true } }
        security = { superusers = { "User:boss" } }""")
    broker = start_broker(CONFIG=str(config))
    assert "listeners with a login let nobody in" in broker.log()
    with Connection(broker.bootstrap) as raw, pytest.raises(Closed):
        secure.handshake(raw, "SCRAM-SHA-256")
    s = Secure(broker)
    s.await_log("needs feature level 8: upgrade all brokers")
    assert "needs feature level 8" in s.run("plan", "--config", config, code=1)
