"""`tidemark user`, `acl`, `quota` and `profile`, and the command line's client
with TLS and a login."""
import ast
import json
import os
import pty
import re
import socket
import subprocess
import uuid

import pytest

import clients
import keys
from proxy import Proxy
from secure import (BOSS, PASSWORD, LoginFailed, secure,  # noqa: F401
                    start_secure)
from waiting import until

# ruff: noqa: F811
pytestmark = pytest.mark.ours

LIMIT_S = 50  # less than the minute for which a command retries


class Laptop:
    """Another machine: it has profiles, but no data folder."""

    def __init__(self, path):
        self.path = path
        self.file = path / "tidemark" / "profiles.json"
        self.env = {**os.environ, "XDG_CONFIG_HOME": str(path)}
        self.env.pop("DATA_DIR", None)

    def run(self, *args, code=0, data="", **env):
        done = subprocess.run(
            [clients.PROGRAM, *map(str, args)], input=data, text=True,
            capture_output=True, timeout=LIMIT_S, cwd=self.path,
            env={**self.env, **env})
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def add(self, name, server, *flags, user=BOSS, password=PASSWORD):
        login = ("--user", user, "--password-file", "-") if user else ()
        self.run("profile", "add", name, "--server", server, *login, *flags,
                 data=password)

    def fails(self, server, *flags, **login):
        """The error of a producer with such a profile. It would retry a
        passing error for a minute, which is over the time limit of run()."""
        self.add("p", server, *flags, **login)
        return self.run("produce", "t", "x", "--profile", "p", code=1)


@pytest.fixture
def laptop(tmp_path):
    return Laptop(tmp_path)


@pytest.fixture
def closed():
    """A port that this test holds, and that refuses connections."""
    with socket.socket() as holder:
        holder.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{holder.getsockname()[1]}"


@pytest.fixture
def name():
    return "n" + uuid.uuid4().hex[:8]


@pytest.fixture
def start_plain(start_broker, tmp_path):
    """Starts a broker with a login, but without TLS."""
    def start(mechanism, **settings):
        config = tmp_path / "broker.lua"
        config.write_text('listeners = { { bind = "127.0.0.1:0", '
                          f'sasl = {{ "{mechanism}" }} }} }}')
        broker = start_broker(CONFIG=str(config), **settings)
        subprocess.run(
            [clients.PROGRAM, "user", "add", BOSS, "--superuser", "--data",
             broker.dir(), "--password-file", "-"], input=PASSWORD, text=True,
            capture_output=True, check=True)
        return broker
    return start


def rows(text):
    return [json.loads(line) for line in text.splitlines() if line[0] == "{"]


def logs_in(secure, user, password):
    try:
        with secure.connect(user, password):
            return True
    except LoginFailed:
        return False


@pytest.mark.parametrize("client", (
    clients.KCAT, clients.KAFKA_PYTHON_3, clients.JAVA,
    pytest.param(clients.KAFKA_PYTHON_2, marks=pytest.mark.slow),
    pytest.param(clients.CONFLUENT, marks=pytest.mark.slow)),
    ids=lambda client: client.name)
def test_the_printed_settings_work(secure, client, name):
    secure.run("topic", "create", name)
    printed = secure.run("user", "add", f'{name} "Zoë\\😀', "--write",
                         name[:6] + "*")
    title = ("Java" if client is clients.JAVA else "librdkafka"
             if client in (clients.KCAT, clients.CONFLUENT) else "kafka-python")
    block = re.search(rf"^# {title} .*\n((?:.+\n)+)", printed, re.M)[1]
    settings = dict(line.split("=", 1) for line in block.splitlines())
    if title == "kafka-python":
        settings = {k: ast.literal_eval(v)[0] for k, v in settings.items()}
    server = settings.pop(next(iter(settings)))
    secure.client(client, settings=settings).produce(
        server, name, clients.plain_records(name, 1))
    assert len(rows(secure.run("consume", name, "--to", "end", "--json"))) == 1


def test_the_life_of_a_user(secure, name):
    added, = rows(secure.run("user", "add", name, "--read", "a*", "--group",
                             "g",
                             "--role", "eu", "--json"))
    first = added["password"]
    assert added["ca"] == str(secure.ca.resolve())
    assert added["settings"]["librdkafka"]["sasl.password"] == first
    assert "exists already" in secure.run("user", "add", name, code=1)
    assert logs_in(secure, name, first)

    second = rows(secure.run("user", "passwd", name, "--keep-old", "1d",
                             "--json"))[0]["password"]
    assert logs_in(secure, name, first) and logs_in(secure, name, second)
    assert re.search(rf"{name} +no +eu +yes; the old one until",
                     secure.run("user", "list"))
    told = secure.run("user", "passwd", name, "--password-file", "-",
                      data="third")
    assert "third" not in told
    assert [logs_in(secure, name, p) for p in (first, second, "third")] == [
        False, False, True]

    secure.run("user", "alter", name, "--superuser", "--remove-role", "eu")
    listed = secure.run("user", "list", "--json")
    assert [(r["superuser"], r["roles"]) for r in rows(listed)
            if r["user"] == name] == [(True, [])]
    for text in listed, secure.broker.log():
        assert first not in text and "salt" not in text

    secure.run("acl", "deny", name, "all", "--topic", "x")
    secure.run("user", "delete", name)
    assert not logs_in(secure, name, "third")
    assert name not in secure.run("user", "list")
    assert [r["permission"] for r in rows(
        secure.run("acl", "list", name, "--json"))] == ["deny"]
    assert "does not exist" in secure.run("user", "passwd", name, code=1)


def test_a_reader_without_a_group_gets_a_hint(secure, name):
    assert f"acl allow 'User:{name} b' read --group GROUP" in secure.add_user(
        f"{name} b", "--read", "a")


@pytest.mark.parametrize("form", ("utf-8-sig", "utf-16"))
def test_a_password_file_may_come_from_windows(secure, name, tmp_path, form):
    (tmp_path / "pw").write_text("größer als\r\n", encoding=form)
    secure.run("user", "add", name, "--password-file", tmp_path / "pw")
    assert logs_in(secure, name, "größer als")


def test_mistakes_are_named_and_change_nothing(secure):
    before = secure.run("user", "list") + secure.run("acl", "list")
    for code, says, *command in (
            (2, "only works at the end", "user", "add", "x", "--write", "a*b"),
            (2, "repeat the option", "user", "add", "x", "--read", "a,b"),
            (2, "is reserved", "user", "add", "*"),
            (2, "is reserved", "user", "add", "admin.sock", "--no-password"),
            (2, "is reserved", "user", "add", "starred", "--role", "*"),
            (2, "control character", "user", "add", "x\nsasl.password=y"),
            (1, "is empty", "user", "add", "x", "--password-file", "/dev/null"),
            (1, "too long", "user", "add", "x", "--password-file", "/dev/zero"),
            (2, "expected a duration", "user", "passwd", BOSS, "--keep-old",
             "1"),
            (2, "not an operation", "acl", "allow", "x", "rite", "--topic",
             "a"),
            (2, "name a resource", "acl", "allow", "x", "read"),
            (2, "not User:NAME", "acl", "allow", "user:x", "read", "--cluster"),
            (2, "IP address", "acl", "deny", "x", "all", "--cluster", "--host",
             "h"),
            (2, "match nobody", "acl", "deny", "temp*", "all", "--cluster"),
            (2, "match no topic", "acl", "deny", "x", "all", "--topic", "^a.+"),
            (2, "match no topic", "user", "add", "x", "--read", "a b"),
            (2, "has only the operations", "acl", "deny", "x", "read",
             "--cluster"),
            (1, "no ACL matches", "acl", "remove", "x"),
            (2, "give --user", "quota", "set", "--produce", "1MiB"),
            (2, "above 0", "quota", "set", "--user", "x", "--produce", "0"),
            (2, "role cannot", "quota", "set", "--user", "Role:eu", "--produce",
             "1"),
            (2, "no prefix", "quota", "set", "--client-id", "etl*", "--produce",
             "1"),
            (2, "for each role", "user", "add", "x", "--role", "eu,us"),
            (1, "no such quota", "quota", "remove", "--user", "x")):
        assert says in secure.run(*command, code=code)
    assert secure.run("user", "list") + secure.run("acl", "list") == before


def test_a_grant_says_that_it_makes_an_administrator(secure, name):
    for makes, *words in ((True, "allow", name, "alter", "--cluster"),
                          (True, "allow", name, "all", "--cluster"),
                          (False, "allow", name, "describe", "--cluster"),
                          (False, "allow", name, "alter", "--topic", name),
                          (False, "remove", name, "all", "--cluster", "--yes"),
                          (False, "deny", name, "alter", "--cluster")):
        assert makes == ("administrator's right" in secure.run("acl", *words))


def test_a_quota_that_is_too_low_for_a_batch_gets_a_warning(secure, name):
    command = "quota", "set", "--user", name, "--produce", "1MiB", "--consume"
    assert "warning: at 1KiB/s, a batch of 1MiB pauses" in secure.run(
        *command, "1KiB")
    assert "warning" not in secure.run(*command, "100KiB")


def test_check_names_the_deciding_acl(secure, name):
    def check(*flags, code):
        return secure.run("acl", "check", name, "describe", "--topic", "ab",
                          *flags, code=code)

    assert 'no ACL allows describe on topic "ab"' in check(code=1)
    secure.run("acl", "allow", name, "Write", "DescribeConfigs", "--topic",
               "a*")
    secure.run("acl", "deny", name, "all", "--topic", "ab", "--host",
               "10.0.0.0/8")
    assert f'allow User:{name} write on topic "a*"' in check(code=0)
    verdict, = rows(check("--host", "10.1.2.3", "--json", code=1))
    assert verdict["acl"]["host"] == "10.0.0.0/8"
    assert len(rows(secure.run("acl", "list", name, "--topic", "ac",
                               "--json"))) == 2

    # Taking a principal's rights away must not lift its denials.
    assert len(rows(secure.run("acl", "remove", name, "--json"))) == 2
    secure.run("acl", "remove", name, code=1)
    secure.run("acl", "remove", name, "all", "--topic", "ab")
    assert secure.run("acl", "list", name, "--json") == ""


def test_a_change_that_another_rule_overrules_is_reported(secure, name):
    def acl(verb, *flags):
        return secure.run("acl", verb, name, *flags)

    added = acl("allow", "read", "write", "--topic", "a*", "--group", "g")
    assert added.count("added") == 3 and "warning" not in added
    assert "warning" not in acl("allow", "read", "--topic", "ab")
    assert 'is still allowed: an ACL allows read on topic "ab"' in acl(
        "remove", "read", "--topic", "ab")
    denied = acl("deny", "all", "--topic", "ac")
    assert denied.count("warning") == 1 and "matches no topic now" in denied
    assert "is still denied: an ACL denies" in acl(
        "allow", "write", "--topic", "ac", "--host", "10.0.0.0/8")
    acl("allow", "create", "--cluster")
    assert "create on the cluster" in acl("check", "create", "--topic", "ac")
    acl("remove")
    acl("remove", "--deny")


def test_the_rates_of_a_quota_change_separately(secure, name):
    def rates(*command):
        secure.run("quota", *command, "--client-id", name)
        return [(r["produce"], r["consume"]) for r in rows(
            secure.run("quota", "list", "--json")) if r["client_id"] == name]

    assert rates("set", "--produce", "1KiB") == [(1024, None)]
    assert rates("set", "--consume", "2KiB/s") == [(1024, 2048)]
    assert rates("remove", "--produce") == [(None, 2048)]
    assert rates("remove") == []


def test_an_administrator_works_from_another_machine(secure, laptop, name):
    laptop.add("boss", secure.bootstrap, "--ca", secure.ca, user=f"User:{BOSS}")
    laptop.run("profile", "use", "boss")
    added, = rows(laptop.run("user", "add", name, "--write", name, "--json"))
    laptop.run("topic", "create", name)
    assert [r["by"] for r in rows(laptop.run("acl", "list", name,
                                             "--json"))] == [
        f"User:{BOSS}"]
    laptop.add("app", added["server"], "--ca", secure.ca, "--mechanism",
               "PLAIN",
               user=name, password=added["password"])
    large = "x" * 300_000  # several writes of TLS
    laptop.run("produce", name, data=large, TIDEMARK_PROFILE="app")
    assert laptop.run("consume", name, "--to", "end") == large + "\n"

    assert "acl why" in laptop.run("consume", name, "--profile", "app", code=1)
    for command in (("user", "list"), ("user", "add", "mine", "--superuser"),
                    ("acl", "allow", name, "all", "--cluster")):
        assert "access denied" in laptop.run(*command, "--profile", "app",
                                             code=1)


def test_each_failure_to_connect_has_its_remedy(secure, laptop, start_broker):
    at, ca = secure.bootstrap, ("--ca", secure.ca)
    assert "needs TLS: run `tidemark profile add" in laptop.run(
        "produce", "t", "x", "--server", at, code=1)
    assert "not trusted" in laptop.fails(at, "--tls")
    assert "needs a login" in laptop.fails(at, *ca, user=None)
    told = laptop.fails(at, *ca, password="not it")
    assert f'refused the login of user "{BOSS}"' in told
    assert "not it" not in told
    # The resolver takes this for 127.0.0.1, but no certificate has the name.
    assert 'certificate is not for "127.1"' in laptop.fails(
        at.replace("127.0.0.1", "127.1"), *ca)
    plain = start_broker().bootstrap
    assert "does not use TLS" in laptop.fails(plain, *ca)
    assert "has no login" in laptop.fails(plain)


def test_a_certificate_and_a_token_file_log_in(start_secure, laptop, tmp_path):
    signer, token = keys.Key("k"), tmp_path / "token"
    (tmp_path / "jwks").write_text(json.dumps({"keys": [signer.jwk()]}))
    own, strange = (keys.certificate(tmp_path, n) for n in ("till", "strange"))
    secure = start_secure(**keys.oauth_settings(tmp_path / "jwks"),
                          **{"listeners.1.tls.client_ca": own,
                             "listeners.1.sasl": "true"})
    secure.run("user", "add", "app", "--no-password", "--superuser")
    token.write_text(signer.token("app", exp=1))
    login = secure.bootstrap, "--ca", secure.ca, "--token-file", "token"
    for flags in (), ("--cert", strange):
        assert "certificate" in laptop.fails(*login, *flags, user=None)
    assert "refused the token" in laptop.fails(*login, "--cert", own, user=None)
    token.write_text(signer.token("app") + "\n")
    laptop.run("produce", "t", "x", "--profile", "p")


def test_export_needs_no_login_in_its_profile(laptop, start_broker):
    laptop.add("p", start_broker().bootstrap, user=None)
    laptop.run("topic", "create", "orders", "--profile", "p")
    assert "orders" in laptop.run("export", "--profile", "p")


def test_a_default_login_stays_with_its_servers(secure, laptop, start_plain):
    other = start_plain("SCRAM-SHA-256")
    laptop.run("topic", "create", "t", "--data", other.dir())
    seen = []
    with Proxy(other.bootstrap, {"SaslAuthenticate": seen.append}) as proxy:
        laptop.add("p", secure.bootstrap, "--no-tls")
        both = f"{proxy.bootstrap},{secure.bootstrap}"
        for env in {"TIDEMARK_PROFILE": "p"}, {}:
            for servers in proxy.bootstrap, both:
                laptop.run("topic", "list", "--server", servers, code=1, **env)
            laptop.run("profile", "use", "p")
        assert not seen
        laptop.run("topic", "list", "--server", proxy.bootstrap, "--profile",
                   "p")
        assert len(seen) == 2
    laptop.add("p", secure.bootstrap, "--ca", secure.ca)
    laptop.run("topic", "list", "--server", secure.bootstrap)
    laptop.run("topic", "list", "--server", secure.bootstrap, code=1,
               TIDEMARK_PROFILE="")
    laptop.run("user", "list", "--data", other.dir(), TIDEMARK_PROFILE="gone")
    assert "only one" in laptop.run(
        "topic", "list", "--data", other.dir(), "--profile", "p", code=2)


def test_a_saved_default_leaves_local_scripts_alone(secure, laptop, name):
    laptop.add("prod", secure.bootstrap, "--ca", secure.ca)
    laptop.run("profile", "use", "prod")
    assert "using profile" not in laptop.run("topic", "create", name)
    local = f'node = {{ data_dir = "{secure.data}" }}'
    (laptop.path / "other.lua").write_text(local)
    assert "could mean" in laptop.run("apply", "--yes", "--config", "other.lua",
                                      code=1)
    (laptop.path / "config.lua").write_text(local)
    delete = "topic", "delete", name, "--yes"
    assert "pass --profile prod or --data" in laptop.run(*delete, code=1)
    assert "is empty" in laptop.run(*delete, "--profile", "", code=2)
    listed = laptop.run("topic", "list")
    assert 'using profile "prod"' in listed and name in listed
    laptop.run(*delete, TIDEMARK_PROFILE="prod")


@pytest.mark.slow
def test_a_pasted_password_may_have_blanks_around_it(laptop, closed):
    keyboard, terminal = pty.openpty()
    with subprocess.Popen(
            [clients.PROGRAM, "profile", "add", "p", "--server", closed,
             "--user", "u"], env=laptop.env, stdin=terminal,
            stderr=subprocess.PIPE, start_new_session=True) as adder:
        os.close(terminal)
        assert adder.stderr.read(len("Password: ")) == b"Password: "
        os.write(keyboard, b" a b \n")
        adder.communicate(timeout=LIMIT_S)
    os.close(keyboard)
    assert '"password":"a b"' in laptop.file.read_text()


def test_every_command_takes_a_profile(laptop):
    for command in re.findall(r"^  tidemark (\S+(?: [a-z-]+)?) ",
                              laptop.run("--help"), re.M):
        assert "  --profile " in laptop.run(*command.split(), "--help"), command
    for command in ("config", "check"), ("plugin", "types"):
        laptop.run(*command, "--profile", "gone", TIDEMARK_PROFILE="gone")


def test_a_broker_must_prove_itself_and_gets_no_clear_password(laptop,
                                                               start_plain):
    def forge(answer):
        if answer["AuthBytes"].startswith(b"v="):
            answer["AuthBytes"] = b"v=" + b"A" * 86 + b"=="

    def offer_plain(answer):
        answer.update(ErrorCode=33, Mechanisms=["PLAIN"])

    broker = start_plain("SCRAM-SHA-512")
    with Proxy(broker.bootstrap, answers={"SaslAuthenticate": forge}) as proxy:
        assert "could not prove" in laptop.fails(proxy.bootstrap)
    seen = []
    with Proxy(broker.bootstrap, {"SaslAuthenticate": seen.append},
               {"SaslHandshake": offer_plain}) as proxy:
        assert "only used with TLS" in laptop.fails(proxy.bootstrap)
    assert not seen


def test_a_long_consume_logs_in_again(laptop, start_plain):
    broker = start_plain("SCRAM-SHA-512", **{"security.reauth": "1h"})
    laptop.run("produce", "t", "early", "--data", broker.dir())
    logins, connections = [], []

    def shorten(answer):
        if answer["SessionLifetimeMs"]:
            logins.append(answer["SessionLifetimeMs"])
            answer["SessionLifetimeMs"] = 200

    with Proxy(broker.bootstrap, {"ApiVersions": connections.append},
               {"SaslAuthenticate": shorten}) as proxy:
        laptop.add("p", proxy.bootstrap)
        with subprocess.Popen(
                [clients.PROGRAM, "consume", "t", "--count", "2", "--profile",
                 "p"],
                env=laptop.env, text=True, stdout=subprocess.PIPE) as consumer:
            try:
                until(lambda: len(logins) >= len(connections) + 2)
                laptop.run("produce", "t", "late", "--data", broker.dir())
                printed = consumer.communicate(timeout=LIMIT_S)[0]
                assert printed == "early\nlate\n"
            finally:
                consumer.kill()


def test_profiles_are_private_and_survive_each_other(laptop, closed):
    adders = [subprocess.Popen(
        [clients.PROGRAM, "profile", "add", f"p{i}", "--server", closed],
        env=laptop.env, stdout=subprocess.DEVNULL) for i in range(8)]
    assert [adder.wait() for adder in adders] == [0] * 8
    # This spelling counts as another machine, which implies TLS.
    laptop.add("prod", closed.replace("127.0.0.1", "127.1"))
    laptop.run("profile", "use", "prod")
    assert laptop.file.stat().st_mode & 0o777 == 0o600
    listed = laptop.run("profile", "list", "--json")
    assert PASSWORD not in listed + laptop.run("profile", "list")
    assert len(rows(listed)) == 9
    assert [(r["profile"], r["default"]) for r in rows(listed) if r["tls"]] == [
        ("prod", True)]
    assert "warning" not in listed
    laptop.file.chmod(0o644)
    assert "chmod 600" in laptop.run("profile", "list")
    told = laptop.run("topic", "list", "--profile", "p0", code=1)
    assert "chmod 600" in told and f'{closed} (profile "p0")' in told
    assert 'did you mean "prod"' in laptop.run("profile", "use", "prd", code=1)
    laptop.run("profile", "remove", "prod")
    assert json.loads(laptop.file.read_text())["current"] is None
    assert PASSWORD not in laptop.file.read_text()

    laptop.file.write_text('{"profiles": {"a": {"password": "hunter2')
    told = laptop.run("topic", "list", "--profile", "a", code=1)
    assert str(laptop.file) in told and "hunter2" not in told


def test_a_new_profile_is_tried(secure, laptop):
    def add(server, *flags, password=PASSWORD):
        return laptop.run("profile", "add", "p", "--server", server, "--user",
                          BOSS, "--password-file", "-", *flags, data=password)
    ca = ("--ca", secure.ca)
    prefixed = f"SASL_SSL://{secure.bootstrap}"
    assert "does not work now" in add(secure.bootstrap, *ca, password="no")
    assert "not trusted" in add(prefixed)
    assert "warning" not in add(prefixed, *ca)
    laptop.run("cluster", "status", "--profile", "p")
    laptop.file.write_text('{"profiles": {\n"a": {"server": "x"},\n}}')
    assert "line 3" in laptop.run("profile", "list", code=1)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("client", ["Java", "librdkafka"])
def test_a_profile_is_read_from_the_printed_settings(secure, laptop, name,
                                                     client, encoding):
    user = name + ' é"\\😀'
    block = re.search(rf"^# {client}.*?\n\n", secure.run("user", "add", user),
                      re.S | re.M)[0]
    block = block.replace(" required ", " required \\\n   ")
    (laptop.path / "c").write_text(block, encoding, newline="\r\n")
    assert "warning" not in laptop.run("profile", "add", "p",
                                       "--command-config", "c")
    saved, = rows(laptop.run("profile", "list", "--json"))
    assert (saved["user"], saved["tls"]) == (user, True)


def test_missing_rights_do_not_look_like_an_empty_cluster(secure, name):
    secure.run("topic", "create", name)
    secure.add_user(name)
    remote = secure.remote(name)
    for noun in "topic", "group":
        assert f"may describe no {noun}" in remote.run(noun, "list", code=0)[2]
        secure.run("acl", "allow", name, "read", f"--{noun}", "unused")
        assert remote.run(noun, "list", code=0)[2] == ""
    secure.run("acl", "allow", name, "read", "--topic", name)
    assert "needs the right describe_configs" in remote.run("export", code=1)[2]
