"""The setting `mirrors`, its workers, and their logins at the source."""
import json
import os
import pathlib
import signal
import subprocess

import pytest

import keys
from applying import hang_up
from commands import refused, run
from secure import BOSS, PASSWORD, running
from views import Site
from waiting import until

pytestmark = pytest.mark.ours

LOGIN = f"user = '{BOSS}', password = secret('file:source.pw')"


def mirror(name, source, more=""):
    """Each mirror copies the topic of its name."""
    return (f"mirrors = {{ {name} = {{ servers = '{source.bootstrap}', "
            f"topics = {{ '{name}' }}, {more} }} }}\n")


def trust(source, more=""):
    return f"tls = {{ ca = '{source.ca}', {more} }}, "


def fill(source, *topics):
    for topic in topics:
        source.run("topic", "create", topic)
        source.run("produce", topic, data="one\n")


def await_copy(site, topic, count=1):
    query = f"select high_watermark from partitions where topic = '{topic}'"
    until(lambda: site.rows(query) == [(count,)], 60)


def await_problem(site, name, *words):
    query = f"select problem from mirrors where mirror = '{name}'"

    def is_named():
        problems = str(site.rows(query))
        print(problems)
        assert "profile" not in problems
        return all(word in problems for word in words)

    until(is_named)


def workers(site):
    """The process ids by the mirror's name."""
    found = subprocess.run(
        ["pgrep", "-a", "-P", site.broker.pid(), "-f", "tidemark --mirror"],
        capture_output=True, text=True, check=False).stdout.splitlines()
    return {line.split()[-1]: int(line.split()[0]) for line in found}


@pytest.fixture
def site(tmp_path):
    (tmp_path / "source.pw").write_text(f"{PASSWORD}\r\n", encoding="utf-16")
    return Site(tmp_path)


@pytest.fixture(scope="module")
def source():
    with running() as started:
        yield started


def test_a_check_names_each_mistake(site):
    cases = {
        "excep = 'a'": 'did you mean "except"?',
        "except = { 'a*b' }": 'got "a*b"',
        "except = '.*'": "prefixes with a final *",
        "except = 'a,b'": 'got "a,b"',
        "groups = { 5 }": "expected UTF-8 text",
        "tls = { crt = 'a' }": 'did you mean "cert"?',
        "tls = { key = 'a' }": "add tls.cert",
        "tls = 'auto'": "expected a table",
        "user = 'a'": "needs both user",
        "user = 'a', password = 'hush'": "does not belong in the config",
        "user = 'a', password = secret('file:no')": "cannot read",
        f"{LOGIN}, token_file = 'a'": "not both",
        f"{LOGIN}, mechanism = 'GSSAPI'": "mechanism must be",
        f"{LOGIN}, mechanism = 'PLAIN', tls = false": "need TLS"}
    lines = refused(site.path, "".join(
        f"mirrors = {{ m{n} = {{ servers = 'a', topics = '*', {case} }} }}\n"
        for n, case in enumerate(cases, 1)))
    for n, (line, words) in enumerate(
            zip(lines, cases.values(), strict=True), 1):
        assert line.startswith(f"config.lua:{n}: mirrors.m{n}")
        assert words in line and "hush" not in line
    for entries, words in {
            "a = { servers = 'a' }": "needs servers and topics",
            "a = { servers = 'a:b', topics = '*' }": "is not HOST:PORT",
            "['a b'] = { servers = 'a', topics = '*' }": "rename it",
            ",".join(f"m{n} = {{}}" for n in range(17)): "limit is 16"}.items():
        assert words in refused(site.path, f"mirrors = {{ {entries} }}")[0]
    line, = refused(site.path, "", "--set", "mirrors.a.password=hush")
    assert "cannot be given with --set" in line and "hush" not in line


def test_a_check_warns_of_absent_files(site):
    site.write("mirrors = { a = { servers = 'a', topics = '*', "
               "tls = { ca = 'no.crt' }, token_file = 'no.jwt' } }")
    done = run(site.path, "config", "check")
    assert done.returncode == 0
    for key in "tls.ca", "token_file":
        assert f"mirrors.a.{key}: cannot read" in done.stdout + done.stderr


def test_a_config_may_use_the_name_for_its_own_data(site):
    site.write("local mirrors = { 'a' }\ntopics = { [mirrors[1]] = {} }")
    assert run(site.path, "config", "check").returncode == 0


def test_a_secure_broker_copies_and_hides_the_password(site, source):
    fill(source, "scram", "plain")
    site.write(mirror("scram", source, trust(source) + LOGIN)
               + mirror("plain", source,
                        f"tls = {{}}, mechanism = 'PLAIN', {LOGIN}"))
    with running(CONFIG=str(site.path / "config.lua"),
                 SSL_CERT_FILE=str(source.ca)) as ours:
        site.broker = ours.broker
        await_copy(site, "scram")
        await_copy(site, "plain")
        assert PASSWORD not in (
            site.run("export") + site.run("sql", "select * from settings")
            + ours.broker.log())
        process = pathlib.Path(f"/proc/{workers(site)['plain']}")
        for path in process / "cmdline", *ours.data.glob("*.*"):
            assert (not path.is_file()
                    or PASSWORD.encode() not in path.read_bytes())

        remote = ours.remote()
        sent = remote.folder / "config.lua"
        sent.write_text((site.path / "config.lua").read_text())
        assert "mirrors" not in remote.run("plan", code=0)[1]
        sent.write_text(mirror("other", source, LOGIN))
        assert "SIGHUP" in remote.run("apply", "--yes", code=0)[1]
        assert set(workers(site)) == {"scram", "plain"}
        for path in "source.pw", site.path / "source.pw":
            sent.write_text(
                "topics = { t = { serializers = { { inline [[ return { api = 1,"
                " options = { key = { type = 'secret' } }, on_produce ="
                f" function() end }} ]], key = secret('file:{path}')"
                " } } } }")
            assert "cannot use secret" in str(remote.run("plan", code=1))


def test_sighup_adds_changes_and_pauses_a_mirror(site, source, start_broker):
    fill(source, "old")
    config = mirror("old", source, trust(source) + LOGIN)
    site.start(start_broker, "")
    assert "not in force" in site.apply(config)
    assert not workers(site)
    (site.path / "source.pw").write_text("wrong")
    hang_up(site, config)
    assert "not in force" not in site.run("plan")
    await_problem(site, "old", "refused the login", "mirrors.old")
    assert "-> correct the user" in site.run("mirror", "status", code=1)
    (site.path / "source.pw").write_text(PASSWORD)
    hang_up(site, config)
    await_copy(site, "old")

    before = workers(site)
    hang_up(site, config)
    source.run("produce", "old", data="two\n")
    await_copy(site, "old", 2)
    assert workers(site) == before
    os.kill(before["old"], signal.SIGKILL)
    source.run("produce", "old", data="three\n")
    await_copy(site, "old", 3)
    assert "its worker has ended (signal 9)" in site.broker.log()

    assert "not in force" in str(site.plan("", code=0))
    hang_up(site, "")
    until(lambda: not workers(site))
    source.run("produce", "old", data="four\n")
    assert site.rows("select state from mirrors") == [("waiting",)]
    hang_up(site, config)
    await_copy(site, "old", 4)
    site.broker.stop()
    site.broker.assert_clean()


def test_each_failed_login_names_the_setting(site, source, start_broker):
    plain = start_broker()
    stranger = keys.certificate(site.path, "stranger")
    fill(source, "rights")
    source.add_user("guest")
    cases = {
        "ca": (source, f"tls = {{ ca = '{stranger}' }}", "with tls.ca"),
        "file": (source, "tls = { ca = 'none.crt' }", "none.crt"),
        "bare": (source, LOGIN, "needs TLS"),
        "nobody": (source, trust(source), "set user and password"),
        "token": (source, trust(source) + "token_file = 'a'", "not offer"),
        "tls": (plain, "tls = {}", "tls = false"),
        "login": (plain, LOGIN, "has no login")}
    guest = trust(source) + LOGIN.replace(BOSS, "guest")
    site.start(start_broker, mirror("rights", source, guest) + "".join(
        mirror(name, *case[:2]) for name, case in cases.items()))
    for name, case in cases.items():
        await_problem(site, name, f"mirrors.{name}", case[2])
    await_problem(site, "rights", "allow the mirror")


@pytest.mark.slow
def test_a_certificate_and_a_renewed_token_log_in(site, start_broker):
    signer, token = keys.Key("k"), site.path / "token"
    (site.path / "jwks").write_text(json.dumps({"keys": [signer.jwk()]}))
    own = keys.certificate(site.path, "own")
    token.write_text(signer.token("app", exp=1))
    with running(**keys.oauth_settings(site.path / "jwks"),
                 **{"listeners.1.tls.client_ca": own,
                    "listeners.1.sasl": "true"}) as source:
        source.run("user", "add", "app", "--no-password", "--superuser")
        fill(source, "a")
        login = trust(source, f"cert = '{own.name}'") + "token_file = 'token'"
        site.start(start_broker, mirror("a", source, login)
                   + mirror("b", source, trust(source)))
        await_problem(site, "a", "refused the token of mirrors.a")
        await_problem(site, "b", "mirrors.b", "give tls.cert")
        token.write_text(signer.token("app"))
        await_copy(site, "a")


@pytest.mark.slow
def test_a_frozen_worker_is_replaced(site, source, start_broker):
    fill(source, "frozen")
    site.start(start_broker, mirror("frozen", source, trust(source) + LOGIN))
    await_copy(site, "frozen")
    os.kill(workers(site)["frozen"], signal.SIGSTOP)
    source.run("produce", "frozen", data="two\n")
    await_copy(site, "frozen", 2)
    assert "no progress for 30 s" in site.broker.log()
    os.kill(workers(site)["frozen"], signal.SIGSTOP)
    site.broker.stop()
    site.broker.assert_clean()


@pytest.mark.slow
def test_limits_and_a_pipeline_of_its_name_do_not_disturb_it(
        site, source, start_broker):
    fill(source, "tight")
    rest = """topics = { tight = {}, out = {} }
        pipelines = { same = { from = 'tight', to = 'out' } }
        limits = { connections = 1, idle = '1s' }
        security = { quotas = { { user = '*', produce = 1 } } }"""
    config = mirror("tight", source, trust(source) + LOGIN)
    site.start(start_broker, config.replace("tight =", "same =") + rest)
    await_copy(site, "out", 2)  # with the marker
    hang_up(site, rest)
    until(lambda: not workers(site))
    assert site.rows("select state from pipelines") == [("running",)]


@pytest.mark.slow
def test_no_worker_runs_below_level_9(site, source, start_broker):
    site.start(start_broker, mirror("early", source),
               **{"cluster.max_feature_level": 8})
    await_problem(site, "early", "feature level 9")
    assert not workers(site)
