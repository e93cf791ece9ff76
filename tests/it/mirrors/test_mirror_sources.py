"""Sources that differ from Tidemark. A proxy gives a Tidemark their habits."""
import collections
import json
import os
import subprocess
import threading
import time

import pytest

import clients
from mirror_round import commit, configs, fill, stored
from mirrors import Site, await_same, setting
from proxy import Proxy
from secure import BOSS, PASSWORD
from waiting import until
from wire import APIS

pytestmark = pytest.mark.ours

ILLEGAL_SASL_STATE = 34
NO_LIMIT = str(2**63 - 1)
BEFORE, AFTER, DIFFERENCE = (f"message.timestamp.{word}.max.ms"
                             for word in ("before", "after", "difference"))
OF_TOPIC, DEFAULT = 1, 5  # sources of a config
LOGIN = f'user = "{BOSS}", password = secret("file:../password"), '


@pytest.fixture
def old(tmp_path, start_broker):
    site = Site(tmp_path / "old", start_broker,
                'coordinator = { offset_metadata = "8KiB" }')
    fill(site, "t")
    return site


@pytest.fixture
def mirror(tmp_path, start_broker):
    return lambda servers, more="": Site(tmp_path / "new", start_broker,
                                         setting(servers, more=more))


@pytest.fixture
def guarded(tmp_path, start_broker):
    """A source that offers only PLAIN, without TLS."""
    site = Site(tmp_path / "old", start_broker, """
        listeners = { { bind = "127.0.0.1:0", sasl = { "PLAIN" } } }
        security = { reauth = "1h" }""")
    (tmp_path / "password").touch(0o600)
    (tmp_path / "password").write_text(PASSWORD)
    site.run("user", "add", BOSS, "--superuser", "--password-file",
             "../password")
    site.run("topic", "create", "t")
    site.send("t", "a")
    return site


@pytest.fixture
def run(tmp_path):
    """Runs a command with the profiles of this test. Returns all its output."""
    def run(*args, code=0):
        done = subprocess.run(
            [clients.PROGRAM, *args], cwd=tmp_path, text=True, timeout=60,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "XDG_CONFIG_HOME": str(tmp_path)})
        assert done.returncode == code, done.stdout
        return done.stdout

    return run


def add_profile(run, server, *flags, code=0):
    return run("profile", "add", "p", "--server", server, "--user", BOSS,
               "--password-file", "password", *flags, code=code)


def withholding(old, refuses, spoil):
    """Calls spoil(answer) for each Fetch for which refuses(request) is true."""
    requests = []

    def answer_fetch(answer):
        if refuses(requests[-1]):
            time.sleep(0.05)  # the mirror may fetch again at once
            spoil(answer)

    return Proxy(old.bootstrap, {"Fetch": requests.append},
                 {"Fetch": answer_fetch})


def drop_records(answer):
    for topic in answer["Responses"]:
        for part in topic["Partitions"]:
            part["Records"] = b""


def throttle(answer):
    """As Kafka before 2.5 answers a fetch above the quota."""
    answer.update(Responses=[], ThrottleTimeMs=50)


def with_configs(old, change):
    """change(topic) returns {name: (value, source)}; None removes a config."""
    def describe(answer):
        for result in answer["Results"]:
            changed = change(result["ResourceName"])
            result["Configs"] = [
                c for c in result["Configs"] if c["Name"] not in changed] + [
                {"Name": name, "Value": told[0], "ConfigSource": told[1]}
                for name, told in changed.items() if told]

    return Proxy(old.bootstrap, answers={"DescribeConfigs": describe})


def test_a_slow_read_gets_more_time(old, mirror):
    with withholding(old, lambda request: request["MaxWaitMs"] < 700,
                     drop_records) as proxy:
        new = mirror(proxy.bootstrap)
        new.mirrored("t", state="copying", lag=0)
        await_same(old.bootstrap, new.bootstrap, "t")


def test_an_old_quota_gets_smaller_fetches(old, mirror):
    with withholding(old, lambda request: request["MaxBytes"] > 3_000_000,
                     throttle) as proxy:
        new = mirror(proxy.bootstrap)
        new.mirrored("t", state="copying", lag=0)
        await_same(old.bootstrap, new.bootstrap, "t")


@pytest.mark.parametrize("spoil, words", [(drop_records, "no records"),
                                          (throttle, "quota")])
def test_lag_without_progress_is_waiting(old, mirror, spoil, words):
    served = threading.Event()
    with withholding(old, lambda _: not served.is_set(), spoil) as proxy:
        new = mirror(proxy.bootstrap)
        new.mirrored("t", words, state="waiting")
        assert words in new.run("mirror", "status", code=1)
        served.set()
        new.mirrored("t", state="copying", lag=0, problem=None)


@pytest.mark.slow
def test_a_partition_that_answers_leave_out_is_waiting(old, mirror):
    """In a fetch session, only the round notices the new records."""
    hidden = threading.Event()
    with withholding(old, lambda _: hidden.is_set(),
                     lambda answer: answer.update(Responses=[])) as proxy:
        new = mirror(proxy.bootstrap)
        new.mirrored("t", state="copying", lag=0)
        hidden.set()
        old.send("t", "late")
        new.mirrored("t", "no record", state="waiting")
        hidden.clear()
        new.mirrored("t", state="copying", lag=0, problem=None)


def test_redpandas_configs_do_not_hold_up_a_topic(old, mirror):
    """Only a compacted topic waits for a config of compaction that is wrong."""
    def change(topic):
        name = ("min.compaction.lag.ms" if topic.endswith("wrong")
                else "delete.retention.ms")
        return {name: ("-1", DEFAULT)}

    old.run("topic", "create", "wrong")
    for topic in "compact", "compact-wrong":
        old.run("topic", "create", topic, "--config", "cleanup.policy=compact")
    with with_configs(old, change) as proxy:
        new = mirror(proxy.bootstrap)
        for topic in "t", "compact", "wrong":
            new.mirrored(topic, state="copying", lag=0)
        new.mirrored("compact-wrong", "min.compaction.lag.ms", state="waiting")
    assert configs(new, "compact")["delete.retention.ms"] == NO_LIMIT


def test_a_source_without_configs_is_kept_for_ever(old, mirror):
    def hide(answer):
        answer["ApiKeys"] = [api for api in answer["ApiKeys"]
                             if api["ApiKey"] != APIS["DescribeConfigs"].key]

    with Proxy(old.bootstrap, answers={"ApiVersions": hide}) as proxy:
        new = mirror(proxy.bootstrap)
        new.mirrored("t", state="copying", lag=0)
        assert "no limit of retention" in new.run("mirror", "status")
    await_same(old.bootstrap, new.bootstrap, "t")
    kept = configs(new, "t")
    assert kept["retention.ms"] == kept["retention.bytes"] == "-1"


@pytest.fixture
def with_old_limits(old):
    """Kafka 2 has only the old config of timestamps. Kafka 3.7 has all."""
    told = {
        "t": {DIFFERENCE: (NO_LIMIT, DEFAULT), BEFORE: None, AFTER: None},
        "two": {DIFFERENCE: ("5000", OF_TOPIC), BEFORE: None, AFTER: None},
        "three": {DIFFERENCE: ("5000", OF_TOPIC), BEFORE: (NO_LIMIT, DEFAULT),
                  AFTER: ("7000", OF_TOPIC)}}
    for topic in "two", "three":
        old.run("topic", "create", topic)
    with with_configs(old, told.get) as proxy:
        yield proxy.bootstrap


def test_a_mirror_translates_the_old_limit_of_timestamps(with_old_limits,
                                                         mirror):
    new = mirror(with_old_limits)
    for topic, limits in {"t": [NO_LIMIT, NO_LIMIT], "two": ["5000", "5000"],
                          "three": ["5000", "7000"]}.items():
        new.mirrored(topic, state="copying")
        assert [configs(new, topic)[name] for name in (BEFORE, AFTER)] == limits


def test_export_translates_the_old_limit_of_timestamps(with_old_limits, run):
    """With --server, it would read the files of the broker behind the proxy."""
    run("profile", "add", "p", "--server", with_old_limits)
    lua = run("export", "--profile", "p")
    assert f'--   ["{AFTER}"] = {NO_LIMIT},' in lua
    assert DIFFERENCE not in lua
    rows = [json.loads(line) for line in run(
        "export", "--profile", "p", "--json").splitlines() if line[0] == "{"]
    assert {row["topic"]: row["configs"] for row in rows} == {
        "t": {}, "two": {BEFORE: "5000", AFTER: "5000"},
        "three": {BEFORE: "5000", AFTER: "7000"}}


def test_export_keeps_the_tombstones_of_redpanda_for_ever(old, run):
    with with_configs(old, lambda _: {
            "delete.retention.ms": ("-1", OF_TOPIC)}) as proxy:
        run("profile", "add", "p", "--server", proxy.bootstrap)
        assert f'"delete.retention.ms":"{NO_LIMIT}"' in run(
            "export", "--profile", "p", "--json")


def test_long_metadata_of_an_offset_is_copied(old, mirror):
    commit(old, "g", "t", 7, note="ü" * 3000)
    new = mirror(old.bootstrap)
    until(lambda: stored(new, "g", "t")[::2] == (7, "ü" * 3000))
    new.mirrored("t", state="copying", lag=0)


@pytest.mark.parametrize("described", ["t", "*"])
def test_a_declared_topic_that_the_source_hides_is_named(
        tmp_path, guarded, start_broker, described):
    guarded.run("user", "add", "ann", "--password-file", "../password")
    guarded.run("topic", "create", "jobs")
    guarded.run("acl", "allow", "ann", "read", "--topic", "t")
    guarded.run("acl", "allow", "ann", "describe_configs", "--topic", described)
    login = LOGIN.replace(BOSS, "ann") + "allow_insecure = true"
    new = Site(tmp_path / "new", start_broker,
               "topics = { jobs = { partitions = 1 } }\n"
               + setting(guarded.bootstrap, more=login))
    new.mirrored("t", state="copying", lag=0)
    says = 'the source may have the topic "jobs" too'
    assert says in new.run("mirror", "promote", "old", "--dry-run")
    new.send("jobs", "its own")
    until(lambda: says not in new.run("mirror", "status"))


def test_a_mirror_needs_allow_insecure_for_plain_without_tls(guarded, mirror):
    logins = []
    with Proxy(guarded.bootstrap, {"SaslAuthenticate": logins.append}) as proxy:
        new = mirror(proxy.bootstrap, LOGIN)
        new.mirrored(None, "allow_insecure = true", state="waiting")
        assert not logins
        new.reload(setting(proxy.bootstrap,
                           more=LOGIN + "allow_insecure = true"))
        new.mirrored("t", state="copying", lag=0)


@pytest.mark.parametrize("login", [LOGIN + 'mechanism = "PLAIN", ',
                                   'token_file = "../password", '],
                         ids=["plain", "token"])
def test_a_check_names_allow_insecure(run, tmp_path, login):
    def check(more, code):
        config.write_text(setting("127.0.0.1:1", more=login + more))
        return run("config", "check", "--config", config, code=code)

    (tmp_path / "password").touch(0o600)
    (tmp_path / "password").write_text(PASSWORD)
    config = tmp_path / "new/config.lua"
    config.parent.mkdir()
    assert "allow_insecure = true" in check("tls = false", 1)
    check("tls = false, allow_insecure = true", 0)


def test_a_profile_needs_allow_insecure_for_plain_without_tls(guarded, run):
    def add(*flags, code=0):
        return add_profile(run, guarded.bootstrap, *flags, code=code)

    assert "--allow-insecure" in add("--mechanism", "PLAIN", "--no-tls", code=2)
    assert "--allow-insecure" in add()
    assert "--allow-insecure" in run("export", "--profile", "p", code=1)
    assert "does not use TLS" in add("--allow-insecure", "--tls")
    for flags in (), ("--mechanism", "PLAIN"):
        assert "warning" not in add("--allow-insecure", *flags)
        assert "t = " in run("export", "--profile", "p")


def test_a_login_that_ends_in_a_throttle_is_renewed_first(guarded, mirror):
    sent = collections.defaultdict(str)  # a letter for each request

    def note(letter):
        def hook(_):
            sent[threading.current_thread()] += letter
        return hook

    with Proxy(guarded.bootstrap,
               {"SaslHandshake": note("L"), "Fetch": note("F")},
               {"SaslAuthenticate": lambda a: a.update(SessionLifetimeMs=1000),
                "Fetch": lambda a: a.update(ThrottleTimeMs=1000)}) as proxy:
        mirror(proxy.bootstrap, LOGIN + "allow_insecure = true")
        letters = until(lambda: next(
            (s for s in list(sent.values()) if s.count("F") > 1), None))
    assert "FF" not in letters


def test_a_refused_second_login_gets_a_new_connection(guarded, run):
    handshakes = collections.Counter()

    def refuse_second(answer):
        handshakes[threading.current_thread()] += 1
        if handshakes[threading.current_thread()] > 1:
            answer.update(ErrorCode=ILLEGAL_SASL_STATE, Mechanisms=[])

    with Proxy(guarded.bootstrap, answers={
            "SaslHandshake": refuse_second,
            "SaslAuthenticate": lambda a: a.update(SessionLifetimeMs=1),
    }) as proxy:
        add_profile(run, proxy.bootstrap, "--allow-insecure")
        assert run("consume", "t", "--count", "1", "--profile", "p") == "a\n"
    assert max(handshakes.values()) == 2
