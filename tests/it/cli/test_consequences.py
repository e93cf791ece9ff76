"""Commands and the console warn of a change as `tidemark plan` does."""
import re
import time

import pytest

import calls
from commands import command
from proxy import Proxy
from records import batch
from secure import BOSS, ask_verb, running
from wire import Connection

pytestmark = pytest.mark.ours

LOST = "this would delete 100 records"
UNREAD = "not read by the groups viewer (90), billing (70)"
MOVED = "% of the last 100 records with a key would go to another partition"
BYPASS = "could read the data that t.long hides in t"
CONFIG = """topics = { t = { %s }, alone = { partitioner = { "at", n = %d },
                                            partitions = 2 },
  compacted = { config = { ["cleanup.policy"] = "compact" } } }
views = { ["t.long"] = { from = "t", where = { key = "k1" } } }
"""
AT = """local n
return { api = 1, kind = "partitioner", options = { n = { type = "integer" } },
  init = function(options) n = options.n end,
  partition = function() return n end }
"""

# Each command, with a change whose warning its --dry-run must give.
JUDGED = {
    "topic alter": ("t --config retention.ms=6m", UNREAD),
    "topic trim": ("t --before end", UNREAD),
    "topic delete": ("alone", LOST),
    "apply": ("--config shorter.lua", UNREAD),
    "plugin rollback": ("at", MOVED),
    "user add": ("team --read t*", BYPASS),
    "user alter": ("ana --role raw", BYPASS),
    "user delete": ("ana", "would be disconnected"),
    "acl allow": ("ana read --topic t", BYPASS),
    "acl deny": ("ana read --topic t.long", "would lose read"),
    "acl remove": ("denied --deny", BYPASS),
}
# These count for themselves, and have --dry-run.
PREVIEWED = {
    "they move offsets, and count the skipped records":
        "group reset, group undo, group delete",
    "they count from the logs of single replicas, which a plan does not read":
        "cluster elect, cluster recover, cluster accept-loss, cluster leave",
    "it removes a replica only after its successor is in sync":
        "cluster balance",
    "it discards only records that were never committed": "transaction abort",
    "it lists the versions, whose records stay readable": "schema rollback",
    "it compares the copy with its source": "mirror promote",
    "it checks the store's objects, and deletes none": "tier claim",
    "it only appends, and leaves the dead letters": "dlq replay",
}
HARMLESS = {
    "it changes no record, and the meaning of no id":
        "schema import, schema register",
    "it lets a copy go on only after comparing its records": "mirror resume",
    "they only add": "topic create, produce, cluster join",
    "they change a login or a rate, and no right":
        "user passwd, user forget-passwords, cluster renew-ca, quota set, "
        "quota remove, console",
    "they write only new or local files":
        "backup, restore, plugin new, profile add, profile use, profile remove",
    "`plan` is its preview": "serve",
    "they only read":
        "config check, config list, topic list, topic describe, topic configs, "
        "group list, group describe, consume, plan, export, sql, doctor, "
        "log dump, log check, transaction list, cluster status, health, "
        "cluster verify, plugin check, plugin test, plugin run, plugin bench, "
        "plugin replay, plugin types, plugin list, plugin stats, "
        "plugin metrics, plugin errors, plugin history, plugin show, dlq list, "
        "dlq reasons, dlq show, user list, acl list, acl check, acl why, "
        "acl suggest, quota list, profile list, schema list, schema show, "
        "schema check, mirror status, mirror list, queue list, view list, "
        "pipeline list, broker list",
}


def names(table):
    return {name for text in table.values() for name in text.split(", ")}


def fill(raw, topic):
    calls.append(raw, topic, batch(
        [b"v"] * 100, key=[b"k%d" % i for i in range(100)],
        timestamp=int(time.time() - 2 * 86400) * 1000))


@pytest.fixture(scope="module")
def site():
    with running() as secure:
        home = secure.data.parent.parent
        (home / "plugins").mkdir(exist_ok=True)
        (home / "plugins/at.lua").write_text(AT)
        for n in 1, 0:
            (home / "first.lua").write_text(CONFIG % ("", n))
            secure.run("apply", "--yes", "--config", "first.lua")
        (home / "shorter.lua").write_text(CONFIG % (
            "partitions = 4, config = { ['retention.ms'] = '6m' }", 0))
        with secure.connect(BOSS) as raw:
            for topic in "t", "alone", "compacted":
                fill(raw, topic)
            assert calls.commit(raw, "billing", "t", 30) == 0
            assert calls.commit(raw, "viewer", "t.long", 10) == 0
        secure.add_user("ana", "--read", "t.long")
        secure.run("acl", "allow", "Role:raw", "read", "--topic", "t")
        secure.run("acl", "deny", "denied", "read", "--topic", "t")
        secure.add_user("denied", "--read", "t*")
        with secure.connect("ana"):
            yield secure


def state(site):
    return site.run("export") + site.run("topic", "describe", "t", "alone")


def test_each_command_asks_the_judge_or_says_why_it_need_not(site):
    listed = re.findall(r"^  tidemark (\S+(?: [a-z-]+)?) ",
                        command("--help").stdout, re.M)
    assert sorted(listed) == sorted([*JUDGED, *names(PREVIEWED),
                                     *names(HARMLESS)])
    for name in names(PREVIEWED):
        assert "  --dry-run " in command(*name.split(), "--help").stdout
    verbs = calls.ask(site.data / "admin.sock", {"verb": "help"})
    changing = {row["verb"].replace(".", " ") for row in verbs
                if row.get("console") == "changes"}
    assert changing - names(PREVIEWED) - names(HARMLESS) == set(DIALOGS)


@pytest.mark.parametrize("name", JUDGED)
def test_a_dry_run_warns_and_changes_nothing(site, name):
    words, warning = JUDGED[name]
    words = [*name.split(), *words.split(), "--dry-run"]
    before = state(site)
    remote = site.remote()
    remote.folder = site.data.parent.parent
    assert warning in site.run(*words)
    assert warning in "".join(remote.run(*words, code=0)[1:])
    assert state(site) == before


DIALOGS = {"topic alter": {"config": {"retention.ms": "6m"}},
           "topic trim": {"before": "end"}, "topic delete": {}}


@pytest.mark.parametrize("name", DIALOGS)
def test_the_verbs_of_the_console_warn(site, name):
    before = state(site)
    with site.connect(BOSS) as raw:
        rows = ask_verb(raw, {"verb": name.replace(" ", "."), "topic": "alone",
                              "dry_run": True, **DIALOGS[name]})
    assert any(LOST in row.get("warning", "") for row in rows), rows
    assert state(site) == before


def test_a_command_and_a_plan_have_the_same_warnings(site):
    planned = re.findall(r"^  \^ topic t .* warning: (.*)", site.run(
        "plan", "--config", "shorter.lua", "--allow-delete", code=2), re.M)
    altered = re.findall("warning: topic t: (.*)", site.run(
        "topic", "alter", "t", "--config", "retention.ms=6m", "--partitions",
        4, "--dry-run"))
    assert planned == altered and len(planned) == 3


def test_a_dry_run_fails_where_the_change_would(site):
    for words, error in (("trim compacted --before end", "compact,delete"),
                         ("trim t.long --before end", "it is a view"),
                         ("delete t", "t.long"), ("delete tt", "not exist"),
                         ("alter t --config retention.ms=1y", "-1 is forever")):
        assert error in site.run("topic", *words.split(), "--dry-run", code=1)


def test_only_new_readers_of_a_source_are_named(site):
    assert BYPASS in site.add_user("first", "--read", "t*", "--allow-reveal")
    allow = "acl", "allow", "second", "read", "--topic", "t*"
    assert f"warning: User:second {BYPASS}" in site.run(*allow, code=1)
    assert "second" not in site.run("acl", "list")
    site.run(*allow, "--allow-reveal")
    assert "warning" not in site.run("acl", "remove", "second")
    assert "warning" not in site.run("user", "delete", "first")


def test_the_owner_of_a_topic_gets_counts_but_no_foreign_names(site):
    site.add_user("owner", "--group", "billing")
    site.run("acl", "allow", "owner", "alter_configs", "--topic", "t")
    assert "the groups <hidden> (90), billing (70)" in site.remote("owner").run(
        "topic", "alter", "t", "--config", "retention.ms=6m", "--dry-run")[2]
    for words in "topic delete alone", "acl allow owner all --cluster":
        site.run("acl", "allow", "owner", "describe", "--topic", "alone")
        assert "access denied" in site.remote("owner").run(
            *words.split(), "--dry-run", code=1)[2]
    with site.connect("owner") as raw:
        for change in ({"topics": ["t", "alone"], "config": {}},
                       {"topics": ["t"], "delete": True},
                       {"topics": ["t"], "partitions": 2}, {"changes": []}):
            row, = ask_verb(raw, {"verb": "consequences", **change})
            assert row["denied"]


def test_alter_needs_the_flag_to_delete_records(bootstrap, raw, topic):
    def alter(value, *flags, **how):
        told = command("topic", "alter", topic, "--server", bootstrap,
                       "--config", f"retention.ms={value}", *flags, **how)
        now = command("topic", "configs", topic, "--server", bootstrap).stdout
        ms = int(re.search(r"^retention.ms \D+(\d+)", now, re.M)[1])
        return LOST in told.stderr, "[y/N]" in told.stderr, ms / 86400000
    calls.create(raw, topic)
    fill(raw, topic)
    for flags, answer in ([], "y"), (["--yes"], ""), ([], None):
        assert alter("1d", *flags, answer=answer, code=1) == (True, False, 7)
    assert alter("2w", answer="") == (False, False, 14)
    assert alter("3d", answer="") == (False, False, 3)
    assert alter("1d", "--allow-delete", answer="") == (True, False, 1)


def test_a_trim_counts_only_its_partition(bootstrap, raw, topic):
    calls.create(raw, topic, 100)
    for partition in 0, 7:
        calls.append(raw, topic, batch([b"v"] * 10), partition=partition)
    calls.commit(raw, topic, topic, 9)
    assert f"4 records; not read by the group {topic} (4)" in command(
        "topic", "trim", topic, "--partition", 7, "--before", 4, "--server",
        bootstrap, answer="n", code=1).stderr


def test_a_cluster_that_cannot_count_needs_the_flag_too(start_broker):
    broker = start_broker()
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t")
    with Proxy(broker.bootstrap, answers={
            "DescribeLogDirs": lambda told: told.update(Results=[])}) as proxy:
        alter = ("topic", "alter", "t", "--server", proxy.bootstrap, "--config")
        said = command(*alter, "retention.ms=1d", "--yes", code=1).stderr
        assert "could not be checked" in said and "--allow-delete" in said
        assert command(*alter, "retention.ms=9d", answer="n").stderr == ""


def test_a_first_batch_beyond_the_size_is_counted(site):
    alter = ("topic", "alter", "t", "--dry-run", "--config")
    assert LOST in site.run(*alter, "retention.bytes=10")
    assert "warning" not in site.run(*alter, "retention.bytes=1MB")


def test_an_acl_that_is_probably_not_meant_is_named(site):
    for words, warning in (("deny anna read write --topic t", 'mean "ana"'),
                           ("deny ana read --topic alone.*", "no topic now")):
        assert site.run("acl", *words.split(), "--dry-run").count(warning) == 1


@pytest.mark.parametrize("kind, source", [("topics", ""),
                                          ("views", "from = 'compacted',")])
def test_a_role_that_lifts_a_mask_is_named(site, kind, source):
    file = site.data.parent.parent / f"{kind}.lua"
    masked = f"""{kind} = {{ masked_{kind} = {{ {source} serializers = {{
      {{ "redact", on = "fetch", mask = {{ "email" }},
         except = {{ "Role:{kind}" }} }} }} }} }}
    """
    file.write_text(masked)
    site.run("apply", "--yes", "--config", file.name)
    warning = f"without a mask, for example in masked_{kind}"
    alter = "user", "alter", "ana", "--dry-run", "--role"
    assert warning in site.run(*alter, kind)
    assert "mask" not in site.run(*alter, kind[:-1])
    file.write_text(masked + f"""security = {{
      users = {{ ana = {{ roles = {{ "{kind}" }} }} }} }}""")
    assert warning in site.run("plan", "--config", file.name, code=2)
