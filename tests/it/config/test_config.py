"""config.lua, --set and `config check`, from the outside."""
import re
import shutil
import subprocess

import pytest

import clients
from applying import setting_examples
from calls import topics
from commands import refused, run
from meta_db import wait_rows
from wire import Connection

pytestmark = pytest.mark.ours


def test_all_errors_are_told_at_once_with_line_and_nearest_name(tmp_path):
    text = ("limits = { memory = '1GiB' }\nstorage = { flsh = 'async' }\n"
            "node = { config = { ['num.partition'] = 3 } }\n")
    expected = [
        'config.lua:2: storage: unknown key "flsh"; did you mean "flush"?',
        'config.lua:3: node.config: unknown key "num.partition"; did you '
        'mean "num.partitions"?']
    assert refused(tmp_path, text) == expected
    done = run(tmp_path, "serve")
    assert done.returncode == 1
    assert done.stderr.splitlines()[:2] == expected
    assert [p.name for p in tmp_path.iterdir()] == ["config.lua"]


@pytest.mark.parametrize("text,said", {
    "both names of a setting": (
        "defaults = { partitions = 2 }\n"
        "node = { config = { ['num.partitions'] = 3 } }",
        r':2: node\.config\["num\.partitions"\]: .* the same setting as '
        r"defaults\.partitions: give one of them"),
    "a Kafka name that does nothing here": (
        "node = { config = { ['log.cleaner.threads'] = 3 } }",
        r':1: node\.config: "log\.cleaner\.threads" is not supported: remove it'),
    "a name that is not Kafka's": (
        "node = { config = { ['some.thing'] = 3 } }",
        r':1: node\.config: "some\.thing" is not supported'),
    "what comes later": (
        "drift = { }", r":1: drift: is not supported yet"),
    "a size that is none": (
        "limits = { memory = '1 gigabyte' }", r':1: limits\.memory: .*"1GiB"'),
    "a duration without a unit": (
        "limits = { idle = '10' }", r":1: limits\.idle: "),
    "a variable that is not set": (
        "node = { id = tonumber(env 'NOT_SET_AT_ALL') }",
        r":1: .*NOT_SET_AT_ALL"),
    "no Lua": ("node = }", r":1: unexpected symbol near '}'"),
    "no way out of the sandbox": ("os.execute('true')", r":1: .*os"),
    "beyond the loopback": (
        "listeners = { { bind = '0.0.0.0:9092' } }", r":1: .*allow_insecure"),
}.items(), ids=lambda v: v.replace(" ", "-") if isinstance(v, str) else "")
def test_what_is_refused_says_where_and_why(text, said, tmp_path):
    line, = refused(tmp_path, said[0])
    assert re.match("config.lua" + said[1], line), line


def test_what_env_sizes_durations_and_names_of_kafka_say_is_obeyed(
        start_broker, tmp_path):
    """And --set stands over the file, under either name."""
    (tmp_path / "config.lua").write_text("""
        topics = {
            [env("TOPIC", "plain")] = { config = {
                ["retention.ms"] = "7d", ["segment.bytes"] = "2MiB" } },
        }
        node = { config = { ["num.partitions"] = 3,
                            ["group.min.session.timeout.ms"] = "7s" } }
        """)
    broker = start_broker(CONFIG=str(tmp_path / "config.lua"), TOPIC="named",
                          **{"coordinator.session_min": "8s"})
    with Connection(broker.bootstrap) as raw:
        assert {n: p for n, (_, p) in topics(raw).items()} == {"named": 3}
        made = raw.call("CreateTopics", 5, timeoutMs=10000, Topics=[
            {"Name": "other", "NumPartitions": -1, "ReplicationFactor": -1}])
        assert made["Topics"][0]["NumPartitions"] == 3
        for session, error in (7_500, 26), (8_000, 79):
            assert raw.call("JoinGroup", 7, **{
                "GroupId": "g", "SessionTimeoutMs": session,
                "RebalanceTimeoutMs": 10_000, "ProtocolType": "consumer",
                "Protocols": [{"Name": "range", "Metadata": b""}]})[
                    "ErrorCode"] == error
    wait_rows(broker, "select name, value from topic_configs where topic ="
              " 'named' order by name", [("retention.ms", str(7 * 86_400_000)),
                                         ("segment.bytes", str(2 << 20))])


def test_topics_that_are_there_are_not_altered_and_that_is_said(
        start_broker, tmp_path):
    config = tmp_path / "config.lua"
    text = ("topics = {{ users = {{ partitions = {}, config = {{\n"
            "  ['retention.ms'] = '{}' }} }} }}\n")
    config.write_text(text.format(4, "7d"))
    broker = start_broker(CONFIG=str(config))
    log = clients.pathlib.Path(broker.dir()).parent / "log"
    assert "tidemark apply" not in log.read_text()
    for partitions, days, told in ((4, "7d", []), (8, "1d", [
            "topic users: retention.ms 604800000 (7d) -> 86400000 (1d)",
            "topic users partitions: 4 -> 8",
            "`tidemark apply` changes the topics"])):
        config.write_text(text.format(partitions, days))
        broker.restart()
        with Connection(broker.bootstrap) as raw:
            assert topics(raw)["users"][1] == 4
        lines = [line for line in log.read_text().splitlines()
                 if " -> " in line or "tidemark apply" in line]
        assert len(lines) == len(told)
        assert all(words in line for words, line in zip(told, lines)), lines


def test_paths_are_those_of_the_file_and_of_a_set_those_of_the_shell(tmp_path):
    inner = tmp_path / "inner"
    inner.mkdir()
    (inner / "config.lua").write_text("node = { data_dir = './mine' }\n")
    done = run(tmp_path, "config", "check", "--config", "inner/config.lua")
    assert done.stdout.endswith("data in inner/mine\n"), done
    done = run(tmp_path, "config", "check", "--config", "inner/config.lua",
               "--set", "node.data_dir=./here")
    assert done.stdout.endswith("data in ./here\n"), done


def test_topics_of_several_files_are_all_created(start_broker, tmp_path):
    """Each file says `topics = {`, one as Notepad saves it."""
    (tmp_path / "topics").mkdir()
    (tmp_path / "config.lua").write_text(
        "topics = { users = { partitions = 2 } }\ninclude 'topics/*.lua'\n")
    for name, encoding in ("orders", "utf-16"), ("returns", "utf-8-sig"):
        (tmp_path / "topics" / f"{name}.lua").write_text(
            f"topics = {{\r\n  {name} = {{ partitions = 3 }},\r\n}}\r\n",
            encoding=encoding)
    broker = start_broker(CONFIG=str(tmp_path / "config.lua"))
    with Connection(broker.bootstrap) as raw:
        assert {n: p for n, (_, p) in topics(raw).items()} == {
            "users": 2, "orders": 3, "returns": 3}


def test_what_is_not_text_is_refused_before_clients_get_it(tmp_path):
    (tmp_path / "config.lua").write_bytes(b"node = { rack = 'M\xfcnchen' }\n")
    done = run(tmp_path, "serve")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr == (
        'config.lua:1: node.rack: "M\\xfcnchen" is not UTF-8: save the file '
        "with the encoding UTF-8\n1 error, nothing was started\n")


def test_a_config_under_the_name_that_an_editor_gave_it(tmp_path):
    (tmp_path / "config.lua.txt").write_text("node = { id = 3 }")
    done = run(tmp_path, "config", "check")
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.startswith(
        "config.lua.txt: rename it to config.lua, or give --config ")
    done = run(tmp_path, "config", "check", "--config", "config.lua.txt")
    assert done.returncode == 0, done


def test_a_tilde_is_the_home_folder(tmp_path):
    home = tmp_path / "home"
    for args in ((), ("--set", "node.data_dir=~/mine")):
        (tmp_path / "config.lua").write_text(
            "node = { data_dir = '~/mine' }" if not args else "")
        done = run(tmp_path, "config", "check", *args, HOME=str(home))
        assert done.stdout.endswith(f"data in {home}/mine\n"), done


def test_the_page_of_settings_is_up_to_date_and_its_examples_work(tmp_path):
    """When this fails: build/tidemark config list --markdown >
    core/docs/reference/settings.md"""
    page = (clients.ROOT / "core/docs/reference/settings.md").read_text()
    done = run(tmp_path, "config", "list", "--markdown")
    assert (done.returncode, done.stdout) == (0, page)
    examples = setting_examples()
    queue, assignor, unassigned = examples.pop("Groups")
    retention, = examples.pop("Dead letters")
    *pipeline, deleted = examples.pop("Pipelines")
    on_error, = examples.pop("Processors")
    *subject, gone = examples.pop("Schemas")
    mirror = examples.pop("Mirrors")
    *alert, removed = examples.pop("Alerts")
    for name in ("kafka.pw", "kafka.jwt", "kafka-ca.crt", "mirror.crt",
                 "mirror.key"):
        (tmp_path / name).write_text("a password\n")
    (tmp_path / "order.proto").write_text("message Order {}")
    assert [len(lines) > 2 for lines in examples.values()] == [True] * 11
    join = ", ".join
    who, *resources, allow, deny, host = examples["ACLs"]
    acls = [f"{{ {who}, {what}, {deny}, {host} }}" for what in resources]
    acls.append(f"{{ {who}, {resources[0]}, {allow} }}")
    password, roles, state = examples["Users"]
    (tmp_path / "shop.pw").write_text("a password\n")
    (*plain, registry, console, sasl, auto, cert, key, client_ca, principal,
     names) = examples["Listeners"]
    own = [line.removeprefix("tls = {").removesuffix("}")
           for line in (cert, key, client_ca, principal)]
    subprocess.run(
        ["openssl", "req", "-x509", "-nodes", "-newkey", "ed25519", "-subj",
         "/CN=a", "-keyout", "broker.key", "-out", "broker.crt"], cwd=tmp_path,
        check=True, capture_output=True)
    shutil.copy(tmp_path / "broker.crt", tmp_path / "clients-ca.crt")
    (tmp_path / "cluster.secret").write_text("0123456789abcdef\n")
    shutil.copytree(clients.ROOT / "plugins", tmp_path / "my-plugins")
    (tmp_path / "my-plugins/by-country.lua").write_text(
        "return function(key, all) return all[1] end")
    (tmp_path / "my-plugins/large.lua").write_text(
        "return { api = 1, on_fetch = function() end }")
    (tmp_path / "my-plugins/split.lua").write_text(
        "return { api = 1, on_record = function() end }")
    *view, absent = examples["Views"]
    tiered = '["remote.storage.enable"] = true'  # not beside compaction
    examples["Topic configs"].remove(tiered)
    *placing, keep = examples["Partitioners"][:4]
    narrow = [line.removeprefix("narrow = {").removesuffix("}")
              for line in examples["Partitioners"][4:]]
    (tmp_path / "config.lua").write_text("\n".join([
        *(line for line in examples["Broker"] if not line.startswith("tier ")),
        f"security.users.a = {{ {password}, {roles} }}",
        f"security.users.b = {{ {state} }}",
        *(f"table.insert(security.acls, {acl})" for acl in acls),
        f"table.insert(security.quotas, {{ {join(examples['Quotas'])} }})",
        f"listeners = {{ {{ {join(plain)}, {console} }},",
        f"  {{ bind = '127.0.0.1:4', http = true, {registry} }},",
        f"  {{ bind = '127.0.0.1:1', {sasl}, {auto} }},",
        f"  {{ bind = '127.0.0.1:3', {names} }},",
        f"  {{ bind = '127.0.0.1:2', tls = {{ {join(own)} }} }} }}",
        f"topics = {{ a = {{ {join(examples['Topics'])} }},",
        f"  c = {{ partitioner = {{ 'by-country', {join(placing)} }} }},",
        f"  e = {{ partitions = 4, partitioner = {{ 'by-country', {keep},",
        f"    narrow = {{ {join(narrow)} }} }} }},",
        f"  d = {{ dead_letter = {{ {retention} }}, serializers = {{ {{",
        f"  'redact', mask = {{ 'a' }}, {join(examples['Serializers'])} }} }} }},",
        f"  b = {{ config = {{ {join(examples['Topic configs'])} }} }} }}",
        "topics.orders = {}",
        f"topics.tiered = {{ config = {{ {tiered} }} }}",
        "tier = { folder = '.' }",
        f"mirrors.a = {{ {join(mirror[:9])} }}",
        f"mirrors.b = {{ {join(mirror[:2])}, {mirror[9]},",
        f"  tls = {{ {join(mirror[10:])} }} }}",
        "schemas = { money = { type = 'protobuf', schema = 'message M {}' } }",
        f"schemas = {{ s = {{ {join(subject)} }}, t = {{ {gone} }} }}",
        f"views = {{ v = {{ {join(view)} }}, w = {{ {absent} }} }}",
        f"alerts = {{ a = {{ {join(alert)} }}, b = {{ {removed} }} }}",
        "topics.items, topics.large = {}, {}",
        "topics.customers = { config = { ['cleanup.policy'] = 'compact' } }",
        f"pipelines = {{ p = {{ {join(pipeline)} }}, q = {{ {deleted} }},",
        "  r = { from = 'items', to = 'large',",
        f"    processor = {{ 'split', {on_error} }} }} }}",
        f"groups = {{ a = {{ {assignor}, {queue} }},",
        f"  q = {{ queue = {{ {join(examples['Queues'])} }} }},",
        f"  b = {{ assignor = {{ 'lag-aware', {unassigned} }} }} }}"]))
    done = run(tmp_path, "config", "check")
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    for name in "s3.key", "s3-ca.crt":
        (tmp_path / name).write_text("text")
    for left_out in ("url|region|.*_key|role|ca |allow", "folder|role",
                     "folder|.*_key"):
        (tmp_path / "config.lua").write_text("\n".join(
            line for line in examples["Broker"]
            if re.match(rf"tier = {{ (?!{left_out})", line)))
        done = run(tmp_path, "config", "check", "--data", "data", S3_ID="id")
        assert done.returncode == 0, done.stderr


def test_a_check_opens_no_port_and_no_folder(tmp_path):
    """strace sees all that it asks of the system. (Leaks are not looked for
    beside it.)"""
    shutil.copy(clients.ROOT / "config.lua", tmp_path)
    done = run(tmp_path, "config", "check", ASAN_OPTIONS="detect_leaks=0",
               before=("strace", "-f", "-qq", "-o", "calls", "-e",
                       "trace=%network,%file,openat"))
    assert (done.returncode, done.stderr) == (0, ""), done
    calls = (tmp_path / "calls").read_text()
    assert "config.lua" in calls
    assert not re.search(r"\b(socket|bind|listen|mkdir|O_CREAT|O_WRONLY|O_RDWR"
                         r"|rename|unlink)", calls), calls
    assert {p.name for p in tmp_path.iterdir()} == {"config.lua", "calls"}


@pytest.mark.parametrize("text, bad, good, warning", (
    ("security = { quotas = { { user = 'a', produce = %s } } }",
     "'1KiB'", "'100KiB'", "security.quotas.1: at 1KiB/s, a batch of 1MiB"),
    ("topics = { t = { serializers = { { inline [[ return { api = 1, options ="
     " { key = { type = 'secret' } }, on_produce = function() end } ]],"
     " key = %s } } } }",
     "env 'KEY'", "secret 'env:KEY'", "the option key is a secret, and meta.db")
), ids=("quota", "secret"))
def test_a_risky_value_gets_a_warning(tmp_path, text, bad, good, warning):
    def check(value):
        (tmp_path / "config.lua").write_text(text % value)
        done = run(tmp_path, "config", "check", KEY="hunter2")
        assert done.returncode == 0, done
        return done.stderr

    said = check(bad)
    assert said.startswith("config.lua:1: warning: ") and warning in said
    assert "hunter2" not in said and check(good) == ""


def test_the_status_of_a_check(tmp_path):
    for status, args in ((0, ()), (1, ("--config", "none.lua")),
                         (2, ("--config",)), (2, ("more",))):
        assert run(tmp_path, "config", "check", *args).returncode == status
    done = run(tmp_path, "config", "check")
    assert done.stdout == (
        "good, without a config.lua: 2 listeners, 0 topics, "
        "data in ./data\n")
    done = run(tmp_path, "config", "check", "--config", "none.lua")
    assert done.stderr.startswith("none.lua: no such file\n1 error, ")
    done = run(tmp_path, "config", "check", "--config",
               str(clients.ROOT / "config.lua"))
    assert (done.returncode, done.stderr) == (0, "")
    assert list(tmp_path.iterdir()) == []
