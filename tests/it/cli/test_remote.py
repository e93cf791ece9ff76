"""Admin verbs over request 10000, and Kafka's requests over admin.sock."""
import contextlib
import json
import os
import random
import socket
import struct
import subprocess

import pytest

import calls
import clients
from calls import verb, verb_piece
from keys import issue
from records import batch
from secure import BOSS, PASSWORD, Secure, running
from waiting import until
from wire import Closed, Connection

pytestmark = pytest.mark.ours

PER_ITEM = {"group.offsets", "group.reset", "group.undo", "group.delete",
            "group.delete_offsets", "group.unused", "group.delete_unused",
            "registry.request", "sql.require", "transaction.list",
            "transaction.abort", "live.queues", "live.left_offsets",
            "registry.decoder"}
SUPERUSER = {"mirror.topics", "mirror.stop",
             "log.files", "log.render", "log.aborted", "backup.partitions",
             "log.tiered", "backup.read", "backup.key", "backup.hold",
             "connect"}
# Names everything that a verb could ask about.
ABOUT = {"topic": "hidden", "group": "hidden", "partition": 0,
         "transactional_id": "hidden", "serial": 1, "unused_ms": 1,
         "topics": ["hidden"], "delete": True,
         "method": "PUT", "target": "/mode", "body": '{"mode":"READONLY"}',
         "query": "select * from records where topic = 'hidden'",
         "groups": [{"group": "hidden", "topics": [
             {"topic": "hidden", "offsets": [[0, 1, 0]]}]}]}


def prepare(secure):
    secure.add_user("nobody")
    with secure.connect(BOSS) as boss:
        calls.create(boss, "hidden")
        calls.append(boss, "hidden", batch([b"one", b"two"]))
        assert calls.commit(boss, "hidden", "hidden", 1) == 0
    return secure


@pytest.fixture(scope="module")
def secure():
    with running(**{"limits.loops": 2}) as started:
        started.add_user("admin")
        started.run("acl", "allow", "User:admin", "alter", "--cluster")
        yield prepare(started)
        started.broker.stop()
        started.broker.assert_clean()


def declared(secure):
    return {row["verb"]: row["right"] for row in
            calls.ask(secure.data / "admin.sock", {"verb": "help"})[:-1]}


def is_denied(lines):
    return len(lines) == 1 and lines[0].get("denied", False)


def remote(secure, user, *args, code=0):
    """A command with the user's profile. Returns all that it prints."""
    home = secure.data.parent / f"home-{user}"

    def run(*words):
        return subprocess.run(
            [clients.PROGRAM, *map(str, words)], cwd=home, text=True,
            timeout=60, stdin=subprocess.DEVNULL, capture_output=True,
            env={**os.environ, "XDG_CONFIG_HOME": home, "TMPDIR": home})

    if not home.exists():
        home.mkdir()
        run("profile", "add", "p", "--server", secure.bootstrap, "--user", user,
            "--ca", secure.ca, "--password-file",
            secure.write(PASSWORD)).check_returncode()
    done = run(*args, "--profile", "p")
    assert done.returncode == code, done.stdout + done.stderr
    assert not list(home.glob("tidemark-*")), "a copy of meta.db is left"
    return done.stdout + done.stderr


def test_every_verb_declares_a_right(secure):
    rights = declared(secure)
    assert {v for v, right in rights.items() if right is None} == set()
    assert {v for v, right in rights.items()
            if right == "superuser"} >= SUPERUSER


def test_no_verb_is_served_without_a_login(secure, raw):
    assert 10000 not in [
        api["ApiKey"] for api in raw.call("ApiVersions", 0)["ApiKeys"]]
    for name in declared(secure):
        (line,) = verb(raw, name, **ABOUT)
        assert "needs a login" in line["error"], name
        with secure.connect() as early, pytest.raises(Closed):
            verb(early, name, **ABOUT)


LINE = b'{"verb":"help"}\n'


@pytest.mark.parametrize("version, body", [
    (0, b""), (0, bytes(4)), (0, bytes(20)), (0, b"\0\0\0\2x\n"),
    (1, b"\0\0\0\x10" + LINE), (0, b"\0\0\0\x10" + LINE + b"x")])
def test_another_request_with_our_key_closes_the_connection(raw, version, body):
    frame = struct.pack(">hhih", 10000, version, 7, -1) + body
    raw.socket.sendall(struct.pack(">i", len(frame)) + frame)
    assert raw.ended()


def assert_all_denied(secure):
    with secure.connect("nobody") as nobody:
        for name, right in declared(secure).items():
            lines = verb(nobody, name, **ABOUT)
            if right == "login":
                assert lines[-1] == {"done": True}
                assert "hidden" not in json.dumps(lines)
                assert BOSS not in json.dumps(lines)
            elif name in ("sql", "registry.request"):  # the denial is a row
                assert "access denied" in json.dumps(lines), lines
            elif name == "live.left_offsets":  # it only filters its rows
                assert lines == [{"done": True}]
            elif name == "group.unused":  # the same, behind the time
                assert lines[1:] == [{"done": True}]
            else:
                assert is_denied(lines), (name, lines)
                assert "User:nobody" in lines[0]["error"]


def test_a_user_without_rights_is_denied_every_verb(secure):
    assert_all_denied(secure)
    secure.await_log("User:nobody")


@pytest.mark.parametrize("mode", ["audit", "off"])
def test_rights_on_verbs_hold_in_every_mode(mode):
    with running(**{"security.mode": mode}) as started:
        assert_all_denied(prepare(started))
        with started.connect(BOSS) as boss:
            assert verb(boss, "plugin.list") == [{"done": True}]


def test_alter_on_the_cluster_shows_no_stored_bytes_or_key(secure, tmp_path):
    with secure.connect("admin") as admin:
        for name in SUPERUSER:
            assert is_denied(verb(admin, name, **ABOUT)), name
    for user in ("admin", "nobody"):
        assert "not a superuser" in remote(
            secure, user, "backup", tmp_path / "b", code=1)
    assert not (tmp_path / "b").exists()
    assert "controller" in remote(secure, "admin", "cluster", "status")
    assert "needs alter on the cluster" in remote(
        secure, "nobody", "cluster", "status", code=1)


def test_group_commands_need_the_rights_of_kafkas_requests(secure, topic):
    secure.add_user("ada", "--read", topic)
    with secure.connect(BOSS) as boss:
        calls.create(boss, topic)
        calls.append(boss, topic, batch([b"a", b"b", b"c"]))
        calls.commit(boss, "g", topic, 3)
        calls.commit(boss, "g", "hidden", 2)

        def group(*args, code=0):
            return remote(secure, "ada", "group", *args, "--yes", code=code)

        assert 'describe on group "g"' in group(
            "reset", "g", "--to", "first", code=1)
        secure.run("acl", "allow", "User:ada", "describe", "--group", "g")
        assert 'read on group "g"' in group(
            "reset", "g", "--to", "first", code=1)
        secure.run("acl", "allow", "User:ada", "read", "--group", "g")
        for other in ("hidden", "absent"):
            assert f'describe on topic "{other}"' in group(
                "reset", "g", "--to", "first", "--topic", other, code=1)
        assert "hidden" not in group("reset", "g", "--to", "first")
        assert calls.committed(boss, "g") == {(topic, 0): 0, ("hidden", 0): 2}
        group("undo", "g")
        assert calls.committed(boss, "g")[topic, 0] == 3
        group("reset", "g", "--from-sql",
              "select group_id, topic, partition, 1 as offset from offsets")
        assert calls.committed(boss, "g") == {(topic, 0): 1, ("hidden", 0): 2}
        with secure.connect("ada") as ada:
            assert is_denied(verb(ada, "group.reset", groups=[{
                "group": "g", "topics": [
                    {"topic": topic, "offsets": [[0, 1, None]]}]}]))
        assert 'delete on group "g"' in group("delete", "g", code=1)
        secure.run("acl", "allow", "User:ada", "delete", "--group", "g")
        with secure.connect("ada") as ada:
            # Each entry would get a copy of the group's hidden offsets.
            assert "each group only once" in verb(ada, "group.delete", groups=[
                {"group": "g", "topics": []}] * 2)[0]["error"]
        assert "hidden" not in group("delete", "g")
        assert calls.committed(boss, "g") == {}


def test_a_preview_shows_only_permitted_topics_and_changes_nothing(
        secure, topic):
    group = f"--yes {topic}"  # is never read as an option
    secure.add_user("viewer")
    secure.run("acl", "allow", "User:viewer", "describe", "--topic", topic,
               f"--group={group}")
    with secure.connect(BOSS) as boss, secure.connect("viewer") as viewer:
        calls.create(boss, topic, 2)
        calls.append(boss, topic, batch([b"a", b"b", b"c"]))
        calls.commit(boss, group, topic, 2)
        calls.commit(boss, group, "hidden", 2)

        def preview(change="reset", **members):
            return verb(viewer, "group.preview", change=change, group=group,
                        **members)

        def row(offset, skipped, read_again):
            return [{"group": group, "topic": topic, "partition": 0,
                     "committed": 2, "offset": offset, "skipped": skipped,
                     "read_again": read_again}, {"done": True}]

        assert preview(to="first") == row(0, 0, 2)
        assert preview(shift=-1) == row(1, 0, 1)
        assert preview(to=2**62, topic=[topic], partition=0) == row(3, 1, 0)
        assert preview("delete") == row(None, 0, 0)
        for lines, words in (
                (preview(to="first", topic="hidden"), "describe on topic"),
                (preview(to="soon"), "expected first, end"),
                (preview(to="end", shift=1), "exclude each other"),
                (preview(from_file="config.lua"), "from_file"),
                (preview(to="first", yes=True), "yes"),
                (preview("undo", to="first"), "request.to"),
                (preview("undo"), "could be undone"),
                (preview("rename"), "reset, undo or delete"),
                (verb(boss, "group.preview", change="delete"), "GROUP")):
            assert len(lines) == 1 and words in lines[0]["error"], lines
        assert calls.committed(boss, group) == {(topic, 0): 2, ("hidden", 0): 2}


def test_acl_why_as_a_verb_gives_the_latest_denials_with_remedies(secure):
    secure.add_user("lost")
    with secure.connect("lost") as lost, secure.connect("admin") as admin:
        for group in "a", "b c":
            assert is_denied(verb(lost, "group.offsets", group=group))
        *rows, end = verb(admin, "acl.why", principal="lost", since="1h")
        assert [(row["remedy"], row["hint"]) for row in rows] == [
            (f"tidemark acl allow User:lost describe --group {group}",
             "or read, for a consumer") for group in ("a", "'b c'")]
        assert verb(admin, "acl.why", principal="lost", last=1) == [
            rows[-1], end]
        assert "--last" in verb(admin, "acl.why", last=0)[0]["error"]


def test_the_principal_is_the_author_whatever_the_caller_claims(secure, topic):
    with secure.connect(BOSS) as boss:
        calls.create(boss, topic)
        assert verb(boss, "group.reset", user="eve", host="elsewhere", groups=[
            {"group": topic, "topics": [
                {"topic": topic, "offsets": [[0, None, 0]]}]}]) == [
                    {"done": True}]
        port = boss.socket.getsockname()[1]
    row = json.loads(secure.run(
        "sql", "--json", "select by_principal, by_address from "
        f"offsets_history where group_id = '{topic}'"))
    assert row == {"by_principal": "User:boss",
                   "by_address": f"127.0.0.1:{port}"}


def test_the_preview_of_a_rollback_reads_records_remotely(secure, tmp_path):
    (tmp_path / "plugins").mkdir()
    config = tmp_path / "config.lua"
    config.write_text('topics = { t = { partitions = 3, partitioner = "v" } }')
    for home in (1, 2):
        (tmp_path / "plugins" / "v.lua").write_text(
            f"return {{ api = 1, partition = function() return {home} end }}")
        secure.run("apply", "--yes", "--config", config)
    secure.run("produce", "t", "--json", data='{"key":"k","value":"v"}\n' * 6)
    assert "100 % of the last 6 records" in remote(
        secure, BOSS, "plugin", "rollback", "v", "--dry-run")
    assert "100 %" not in remote(
        secure, "admin", "plugin", "rollback", "v", "--dry-run")


@pytest.mark.slow
def test_dlq_replay_names_its_missing_right(secure, tmp_path):
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins" / "no.lua").write_text(
        'return { api = 1, on_produce = function() '
        'return tm.reject("no") end }')
    (tmp_path / "config.lua").write_text(
        'topics = { d = { serializers = { '
        '{ "no", on_error = "dead_letter" } } } }')
    secure.run("apply", "--yes", "--config", tmp_path / "config.lua")
    secure.run("produce", "d", data="x\n")
    secure.add_user("support", "--write", "d", "--read", "d.dlq",
                    "--group", "tidemark.dlq.d")
    until(lambda: "reason" in remote(secure, "support", "dlq", "show", "d"))
    assert "needs describe_configs" in remote(
        secure, "support", "dlq", "replay", "d", code=1)
    secure.run("acl", "allow", "User:support", "describe_configs",
               "--topic", "d")
    assert 'needs write on topic "d.dlq"' in remote(
        secure, "support", "dlq", "replay", "d", code=1)
    secure.run("acl", "allow", "User:support", "write", "--topic", "d.dlq")
    assert "1 failed again" in remote(
        secure, "support", "dlq", "replay", "d", code=1)


@pytest.mark.parametrize("command", [
    "log check x", "log dump x", "restore x", "cluster recover"])
def test_a_command_for_local_files_says_where_to_run_it(secure, command):
    assert "machine" in remote(secure, BOSS, *command.split(), code=2)


def test_remote_callers_have_places_of_their_own(secure):
    """A connection holds its place until it is closed."""
    def take(stack, user):
        return verb(stack.enter_context(secure.connect(user)), "sync")[0]

    for user in ("one", "two", "three"):
        secure.add_user(user)
    with contextlib.ExitStack() as stack:
        for user in ("one", "two"):
            for _ in range(16):
                until(lambda user=user: "done" in take(stack, user))
        assert "already runs 16" in take(stack, "one")["error"]
        assert "too many commands" in take(stack, "three")["error"]
        assert take(stack, "admin") == {"done": True}
        assert declared(secure)
    with secure.connect("three") as three:
        until(lambda: "done" in verb(three, "sync")[0])
        assert "more than 2 MiB" in verb(
            three, "sync", filler="x" * (3 << 20))[0]["error"]


def test_a_long_answer_comes_in_pieces_and_can_be_dropped(secure):
    with secure.connect(BOSS) as boss:
        assert verb_piece(boss) == b""
        total = sum(row.get("attached", 0) for row in verb(boss, "meta.read"))
        assert total > 1 << 16 and total % 4096 == 0
        assert len(verb_piece(boss, b'{"verb":"meta.read"}\n')) <= 256 << 10
        assert verb(boss, "sync") == [{"done": True}]
        assert "only on admin.sock" in verb(boss, "connect")[0]["error"]
        with pytest.raises(Closed):
            verb_piece(boss, b'{"verb":"sync"}\n{"verb":"sync"}\n')


def test_odd_members_get_an_answer(secure):
    """Each verb that a user without rights can enter, with wrong types."""
    chance = random.Random(1)
    odd = [None, True, -1, 2 ** 62, 0.5, "", "hidden", "\0", "x" * 5000, [], {}]

    def spoil(value):
        if chance.random() < 0.15:
            return chance.choice([*odd, [value], {"a": value}])
        if isinstance(value, dict):
            return {name: spoil(v) for name, v in value.items()}
        return [spoil(v) for v in value] if isinstance(value, list) else value

    secure.add_user("odd", "--group", "*")
    with secure.connect("odd") as odd_user:
        for name in sorted(PER_ITEM):
            for _ in range(60):
                members = {n: spoil(v) for n, v in {
                    **ABOUT, "broker": None, "topics": ["hidden"]}.items()}
                lines = verb(odd_user, name, **members)
                assert not any("committed" in line for line in lines)
    with secure.connect(BOSS) as boss:
        assert calls.committed(boss, "hidden") == {("hidden", 0): 1}


def test_connect_makes_a_kafka_connection_of_a_superuser(secure):
    with Connection(secure.bootstrap) as local:
        local.socket.close()
        local.socket = socket.socket(socket.AF_UNIX)
        local.socket.settimeout(60)
        local.socket.connect(str(secure.data / "admin.sock"))
        local.socket.sendall(b'{"verb":"connect"}\n')
        assert local.read(14) == b'{"done":true}\n'
        assert calls.offsets(calls.fetch(local, "hidden")) == [0, 1]
        assert len(local.call("Metadata", 12, Topics=[])["Brokers"]) == 1
        assert "admin.sock" in secure.run(
            "sql", "select listener from connections")
        local.socket.sendall(struct.pack(">i", 0))
        assert local.ended()


def test_commands_need_no_login_on_the_brokers_machine():
    """tests/cluster has the same without --data, in a network of its own."""
    with running() as own:  # doctor would report the groups of other tests
        assert (f"{own.bootstrap}: a Kafka broker answers, with a valid "
                "certificate") in own.run("doctor")
        own.run("topic", "create", "t")
        own.run("produce", "t", data="hello\n")
        assert own.run("consume", "t", "--to", "end") == "hello\n"


@pytest.mark.slow
def test_doctor_checks_own_certificates_without_a_login(start_broker, tmp_path):
    issue(tmp_path, "ca", is_ca=True)
    issue(tmp_path, "good", "ca", names="IP:127.0.0.1")
    issue(tmp_path, "bad", "ca", names="DNS:elsewhere")
    for name, code, says in (("good", 0, "its certificate is valid for"),
                             ("bad", 1, 'is not for "127.0.0.1"')):
        secure = Secure(start_broker(**{
            "listeners.1.tls.cert": tmp_path / f"{name}.crt",
            "listeners.1.tls.key": f"file:{tmp_path}/{name}.key",
            "listeners.1.tls.client_ca": tmp_path / "ca.crt"}))
        assert says in secure.run("doctor", code=code)


def test_a_broker_without_a_login_is_not_chosen_by_its_folder(data_dir):
    assert "no listener" in calls.ask(data_dir / "admin.sock", {
        "verb": "connect", "if_secured": True})[0]["error"]
