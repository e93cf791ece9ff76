"""The command line against a real broker: every verb, and what it says."""
import base64
import datetime
import json
import shutil
import signal
import subprocess
import time
from unittest.mock import ANY

import pytest

from commands import TIDEMARK, Cli, on_a_terminal
from waiting import until


@pytest.fixture
def cli(bootstrap):
    return Cli(bootstrap)


FOR_EVER = "--config", "retention.ms=-1"


def made(cli, topic, partitions=1, *flags):
    cli.run("topic", "create", topic, "--partitions", str(partitions), *flags)
    return topic


def test_a_topic_from_its_creation_to_its_end(cli, topic):
    assert cli.run("topic", "create", topic, "--partitions", "3", "--config",
                   "retention.ms=7d") == (
        f'created topic "{topic}": 3 partitions, 1 copy\n')
    again = cli.run("topic", "create", topic, code=1)
    assert again == f'tidemark: topic "{topic}" exists already\n'
    cli.run("topic", "create", topic, "--if-absent")
    listed = [json.loads(line) for line in cli.lines("topic", "list", "--json")]
    assert {"topic": topic, "partitions": 3, "replication_factor": 1,
            "internal": False} in listed
    assert any(line.split() == [topic, "3", "1"]
               for line in cli.lines("topic", "list"))
    cli.run("produce", topic, "a", "b", "--partition", "2")
    told = json.loads(cli.run("topic", "describe", topic, "--json"))
    assert [(p["first_offset"], p["end_offset"])
            for p in told["partitions"]] == [(0, 0), (0, 0), (0, 2)]
    assert "2       1         1        1      0    2        2" in cli.run(
        "topic", "describe", topic)
    assert "say --yes" in cli.run("topic", "delete", topic, code=2)
    cli.run("topic", "describe", topic)  # it is still there
    assert cli.run("topic", "delete", topic, "--yes") == (
        f'deleted topic "{topic}"; this frees 77 bytes\n')
    assert cli.run("topic", "delete", topic, "--yes", code=1) == (
        f'tidemark: topic "{topic}" does not exist\n')
    cli.run("topic", "delete", topic, "--yes", "--if-present")


def test_a_topic_gets_other_configs_and_more_partitions(cli, topic):
    made(cli, topic)
    assert cli.run("topic", "alter", topic, "--config", "retention.ms=7d",
                   "--config", "flush.ms=9", "--partitions", "3") == (
        f'altered topic "{topic}": retention.ms = 604800000, flush.ms = 9, '
        "3 partitions\n")
    assert json.loads(cli.run("topic", "alter", topic, "--delete-config",
                              "flush.ms", "--json")) == {"altered": topic}
    told = json.loads(cli.run("topic", "describe", topic, "--json"))
    assert told["configs"] == {"retention.ms": "604800000"}
    assert len(told["partitions"]) == 3


def test_a_topic_that_cannot_be_altered_stays_as_it_was(cli, topic):
    made(cli, topic, 2)
    for code, expected, *options in (
            (2, "say what to change"),
            (2, "expected KEY=VALUE", "--config", "retention.ms"),
            (1, 'did you mean "retention.ms"?', "--delete-config",
             "retntion.ms"),
            (1, "retention.ms=soon: must be a whole number", "--config",
             "retention.ms=soon", "--partitions", "3"),
            (1, "1 is too few", "--config", "retention.ms=7d", "--partitions",
             "1")):
        said = cli.run("topic", "alter", topic, *options, code=code)
        assert expected in said, said
    told = json.loads(cli.run("topic", "describe", topic, "--json"))
    assert (told["configs"], len(told["partitions"])) == ({}, 2)
    assert cli.run("topic", "alter", topic + "-2", "--partitions", "3",
                   code=1).startswith(
        f'tidemark: topic "{topic}-2" does not exist')


def test_a_topic_shows_the_configs_and_sizes_that_the_broker_tells(
        cli, topic, raw):
    offered = {api["ApiKey"] for api in raw.call("ApiVersions", 0)["ApiKeys"]}
    cli.run("topic", "create", topic, "--partitions", "2", "--config",
            "retention.ms=7d")
    cli.run("produce", topic, "x" * 1000, "--partition", "1")
    told = json.loads(cli.run("topic", "describe", topic, "--json"))
    assert told["configs"] == (
        {"retention.ms": "604800000"} if 32 in offered else {})
    sizes = [part.get("bytes") for part in told["partitions"]]
    assert sizes[0] == (0 if 35 in offered else None)
    assert (sizes[1] is not None and 1000 < sizes[1] < 2000) == (35 in offered)
    table = cli.lines("topic", "describe", topic)
    assert ("  retention.ms = 604800000 (7d)" in table) == (32 in offered)
    assert ("BYTES" in table[-3]) == (35 in offered)


@pytest.mark.parametrize("said,code", (("y", 0), ("n", 1), ("", 1)))
def test_a_terminal_is_asked_before_a_topic_goes(cli, topic, said, code):
    made(cli, topic)
    status, out, err = on_a_terminal(cli, said, "topic", "delete", topic)
    assert (status, f'delete topic "{topic}"' in err) == (code, True)
    assert ("deleted" in out) == (code == 0)


@pytest.mark.ours
def test_the_question_of_a_deletion_has_its_size(start_broker):
    broker = start_broker()
    cli = Cli(broker.bootstrap)
    for topic in "ab":
        cli.run("produce", topic, "x" * 100_000)
    for topics, size in (["a"], "97."), (["a", "b", "a"], "195."):
        asked = on_a_terminal(cli, "n", "topic", "delete", *topics)[2]
        assert f" records, which frees {size}" in asked
    assert len(cli.lines("topic", "delete", "--yes", "a", "b", "a")) == 2


@pytest.mark.ours
def test_brokers_are_listed_before_they_can_step_back(start_broker):
    """At this level, meta.db lacks brokers.stepped_back."""
    broker = start_broker(**{"cluster.max_feature_level": 10})
    row = json.loads(Cli(broker.bootstrap).run("broker", "list", "--json"))
    assert (row["state"], row["problem"]) == ("live", None)


def first_offsets(cli, topic):
    told = json.loads(cli.run("topic", "describe", topic, "--json"))
    return [p["first_offset"] for p in told["partitions"]]


@pytest.mark.parametrize("said,code", (("y", 0), ("n", 1)))
def test_a_terminal_is_asked_before_records_go(cli, topic, said, code):
    made(cli, topic, 2)
    cli.run("produce", topic, *"abcde", "--partition", "1")
    status, out, err = on_a_terminal(
        cli, said, "topic", "trim", topic, "--before", "-2")
    rows = [" ".join(line.split()) for line in err.splitlines()[:3]]
    assert rows[0] == "PARTITION FIRST NEW FIRST END DELETES FREES"
    assert rows[1:] == ["0 0 0 0 0 0 bytes", "1 0 3 5 3 0 bytes"]
    assert "--partition 1 --before 5` would delete 2 more records" in err
    assert f'delete 3 records of topic "{topic}"' in err
    assert status == code
    assert out == ("" if code else "partition 1: deleted 3 records, the first "
                   "offset is 3 now; this frees no disk space\n")
    assert first_offsets(cli, topic) == [0, 0 if code else 3]


def test_records_are_trimmed_by_offset_and_by_time(cli, topic):
    made(cli, topic, 2, *FOR_EVER)
    for partition in "0", "1":
        cli.run("produce", topic, "--records", "--partition", partition,
                given="".join(json.dumps({
                    "value": str(i), "timestamp": 1_700_000_000_000 + i * 1000})
                    + "\n" for i in range(10)))

    def trim(*args, **more):
        return cli.run("topic", "trim", topic, "--before", *args, **more)
    assert "say --yes" in trim("5", code=2)
    assert first_offsets(cli, topic) == [0, 0], "nobody has agreed"
    assert json.loads(trim("2", "--partition", "1", "--yes", "--json")) == {
        "topic": topic, "partition": 1, "first_offset": 2, "deleted": 2,
        "freed_bytes": 0, "held_bytes": ANY, "held_until": 10}
    trim("2023-11-14T22:13:24Z", "--yes")  # the time of the fifth one
    assert first_offsets(cli, topic) == [4, 4]
    assert trim("3", "--yes") == "", "these are gone already"
    assert "ends at offset 10, before 11" in trim("11", "--yes", code=1)
    assert "has no partition 2" in trim("5", "--partition", "2", code=1)
    assert "--before: expected" in trim("soon", code=2)
    assert "--before which" in cli.run("topic", "trim", topic, code=2)
    trim("end", "--yes")
    assert first_offsets(cli, topic) == [10, 10]


def test_records_of_a_compacted_topic_are_not_trimmed(cli, topic):
    cli.run("topic", "create", topic, "--config", "cleanup.policy=compact")
    cli.run("produce", topic, "x", "--key", "k")
    said = cli.run("topic", "trim", topic, "--before", "end", "--yes", code=1)
    assert f'"{topic}-0"' in said and "set compact,delete" in said


def test_what_cannot_be_is_refused_with_a_reason(cli, topic):
    assert "no.such" in cli.run(
        "topic", "create", topic, "--config", "no.such=1", code=1)
    assert cli.run("topic", "describe", topic, code=1) == (
        f'tidemark: topic "{topic}" does not exist; create it with '
        f'`tidemark topic create {topic}`\n')
    assert "does not exist" in cli.run("consume", topic, code=1)
    made(cli, topic)
    assert "has no partition 7: it has 1" in cli.run(
        "produce", topic, "x", "--partition", "7", code=1)
    assert "has no partition 7" in cli.run(
        "consume", topic, "--partition", "7", code=1)
    assert "--from: expected first, end" in cli.run(
        "consume", topic, "--from", "soon", code=2)
    assert "--compression: expected" in cli.run(
        "produce", topic, "--compression", "rar", code=2)


def test_nobody_there_is_said_with_what_to_do(cli, topic):
    assert Cli("127.0.0.1:1").run("topic", "list", code=1) == (
        "tidemark: nothing answers at 127.0.0.1:1; start a broker with "
        "`tidemark serve` or name one with --server\n")


@pytest.mark.parametrize("codec", ("none", "gzip", "snappy", "lz4", "zstd"))
def test_lines_go_in_and_come_out(cli, topic, codec):
    made(cli, topic)
    lines = [f"line {i} " + "x" * (i % 300) for i in range(5000)]
    told = cli.run("produce", topic, "--compression", codec, "--json",
                   given="\n".join(lines) + "\n")
    assert json.loads(told) == {"topic": topic, "records": 5000, "partitions": [
        {"partition": 0, "first_offset": 0, "records": 5000}]}
    assert cli.lines("consume", topic, "--to", "end") == lines
    assert cli.lines("consume", topic, "--from", "4990", "--count", "3",
                     "--offsets") == [
        f"0\t{i}\t{lines[i]}" for i in range(4990, 4993)]


@pytest.mark.parametrize("acks", ("0", "1", "all"))
def test_every_kind_of_acknowledgement_works(cli, topic, acks):
    made(cli, topic)
    assert cli.run("produce", topic, "x", "y", "--acks", acks) == (
        f'2 records to topic "{topic}"\n')
    assert cli.lines("consume", topic, "--count", "2") == ["x", "y"]


def test_consume_prints_the_records_that_match(cli, topic):
    def keys(*flags):
        return "".join(r["key"] for r in cli.records(topic, *flags))

    made(cli, topic)
    cli.run("produce", topic, "--keys", " ", given='a {"land":"DE","sum":5}\n'
            'b {"land":"US","sum":100}\nc no JSON\n')
    cli.run("produce", topic, '{"land":"FR","sum":1e3}', "--key", "d",
            "--header", "trace=1")
    cli.run("produce", topic, "{}", "--key", "e")
    assert keys("--where", "value.land=DE,FR") == "ad"
    assert keys("--where", "value.land=DE,FR", "--where", "value.sum>=9") == "d"
    assert keys("--where", "!header.trace", "--where", "key>=b") == "bce"
    assert keys("--where", "value*=JSON") == "c"
    assert keys("--where", "value.sum>=100", "--count", "2") == "bd"
    assert keys("--where", "key=none", "--group", topic) == ""
    assert keys("--group", topic) == ""
    said = cli.run("consume", topic, "--where", "land=DE", code=2)
    assert "land=DE" in said and "value.PATH" in said


def test_consume_says_why_no_record_matches(cli, topic):
    def consume(*conditions):
        process = cli.start("consume", topic, "--to", "end",
                            *(f"--where={text}" for text in conditions))
        out, err = process.communicate(timeout=100)
        assert process.returncode == 0
        return out, err

    made(cli, topic)
    assert consume("key=a") == ("", "")
    cli.run("produce", topic, "--key", "k1", "no JSON", json.dumps({
        "tenant": "a", "total": 9, "price": "120", "paid": True,
        "items": [{"sku": "s1"}]}))
    for *conditions, cause in [
        ("value.tenant=a and value.total>5", "its own --where"),
        ("value.tenant=a OR b", "FIELD=A,B"),
        ("k1", "value.tenat=a", 'no record has the field "value.tenat"'),
        ("header.h=1", 'no record has the field "header.h"'),
        ("vaule.id", 'searched for the text "vaule.id"'),
        ("value.price>=100", '"value.price" is a text'),
        ("value.items.sku=s1", "value.items.0.sku"),
        ("value.paid=True", "lower case"),
        ("key=k1*", "^="),
        ("value.paid=false", 'meets the condition on "value.paid"'),
        ("value.total>9", 'meets the condition on "value.total"'),
        ("JSON", "value.total=9", "all conditions"),
    ]:
        out, err = consume(*conditions)
        assert out == "" and err.count("\n") == 1
        assert "2 records read" in err and cause in err
    assert consume("value.tenant=a")[1] == ""


def test_keys_headers_and_bytes_are_kept(cli, topic):
    made(cli, topic, 4)
    cli.run("produce", topic, "--keys", "\\t", "--header", "h=1", "--header",
            "h=zwei", given="ada\t1\nbob\t2\nada\t3\n")
    records = cli.records(topic)
    assert {(r["key"], r["value"]) for r in records} == {
        ("ada", "1"), ("bob", "2"), ("ada", "3")}
    assert all(r["headers"] == [{"name": "h", "value": "1"},
                                {"name": "h", "value": "zwei"}]
               for r in records)
    assert len({r["partition"] for r in records if r["key"] == "ada"}) == 1
    assert "h=1,h=zwei\tbob\t2" in cli.lines(
        "consume", topic, "--to", "end", "--headers", "--keys")
    process = subprocess.run(
        [TIDEMARK, "produce", topic, "--server", cli.server],
        input=b"\xff\xfe\x00\n", check=True, stdout=subprocess.PIPE)
    assert process.stdout
    assert base64.b64encode(b"\xff\xfe\x00").decode() in [
        r.get("value_base64") for r in cli.records(topic)]


def test_the_same_keys_go_where_other_clients_send_them(cli, topic):
    made(cli, topic, 7)
    keys = [f"key-{i}" for i in range(50)]
    subprocess.run(
        ["kcat", "-q", "-b", cli.server, "-P", "-t", topic, "-K:",
         "-X", "topic.partitioner=murmur2_random"],
        input="".join(f"{k}:kcat\n" for k in keys), text=True, check=True)
    cli.run("produce", topic, "--keys", ":",
            given="".join(f"{k}:ours\n" for k in keys))
    places = {}
    for record in cli.records(topic):
        places.setdefault(record["key"], set()).add(record["partition"])
    assert len(places) == 50
    assert all(len(place) == 1 for place in places.values())


def test_places_are_offsets_words_and_times(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, "old")
    time.sleep(1.1)
    between = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    time.sleep(1.1)
    cli.run("produce", topic, "new")
    assert cli.lines("consume", topic, "--from", between, "--to", "end") == [
        "new"]
    assert cli.lines("consume", topic, "--to", between) == ["old"]
    assert cli.lines("consume", topic, "--from", "10m", "--to", "1") == ["old"]
    assert cli.lines("consume", topic, "--from", "end", "--to", "end") == []
    assert cli.lines("consume", topic, "--from", "earliest", "--to",
                     "latest") == ["old", "new"]
    assert cli.lines("consume", topic, "--from", "-1", "--to", "end") == ["new"]
    assert cli.lines("consume", topic, "--from", "-100", "--to", "end") == [
        "old", "new"]
    # As --json prints it, and as other programs write the same time.
    stamp = cli.records(topic)[1]["timestamp"]
    moment = datetime.datetime.fromtimestamp(stamp / 1000, datetime.timezone(
        datetime.timedelta(hours=-3, minutes=-30)))
    for place in (stamp, moment.isoformat(), moment.isoformat(" ")):
        assert cli.lines("consume", topic, "--from", str(place), "--to",
                         "end") == ["new"], place


def test_an_offset_outside_the_log_is_refused_with_its_side(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, *"abcde")
    assert cli.run("consume", topic, "--from", "6", code=1) == (
        f'tidemark: "{topic}-0" has no offset 6: it is beyond the end, which '
        'is 5; use --from end, or choose a partition with --partition\n')
    assert cli.lines("consume", topic, "--from", "5", "--to", "end") == []


@pytest.mark.ours
def test_an_offset_before_the_log_is_refused_but_a_group_continues(
        start_broker):
    cli = Cli(start_broker(**{"storage.retention_check": "100ms"}).bootstrap)
    cli.run("topic", "create", "t", "--config", "segment.bytes=1MiB",
            "--config", "retention.bytes=1MiB")
    cli.run("produce", "t", "one", "two")
    assert cli.lines("consume", "t", "--group", "g", "--count", "1") == ["one"]
    cli.run("produce", "t", given="".join(
        f"{i} {'x' * 1000}\n" for i in range(4000)))
    first = until(lambda: json.loads(cli.run(
        "topic", "describe", "t", "--json"))["partitions"][0]["first_offset"])
    for offset in "0", "1":
        said = cli.run("consume", "t", "--from", offset, code=1)
        assert f'"t-0" has no offset {offset}: it is before the first' in said
        assert "use --from first" in said
    reader = cli.start("consume", "t", "--group", "g", "--count", "1")
    out, said = reader.communicate(timeout=100)
    assert int(out.split()[0]) + 2 >= first > 1
    assert "the records from 1 on were deleted" in said


def test_who_types_sees_each_line_arrive(cli, topic):
    made(cli, topic)
    reader = cli.start("consume", topic)
    writer = cli.start("produce", topic)
    for line in ("one\n", "two\n"):
        writer.stdin.write(line)
        writer.stdin.flush()
        assert reader.stdout.readline() == line
    reader.send_signal(signal.SIGINT)
    assert reader.wait(60) == 0
    assert writer.communicate(timeout=60)[0] == (
        f'2 records to topic "{topic}"\n')
    assert writer.returncode == 0


def test_a_group_goes_on_where_it_stopped(cli, topic):
    made(cli, topic, 3)
    lines = [str(i) for i in range(1000)]
    cli.run("produce", topic, given="\n".join(lines))
    first = cli.lines("consume", topic, "--group", topic, "--count", "400")
    rest = cli.lines("consume", topic, "--group", topic, "--to", "end")
    assert len(first) == 400
    assert sorted(first + rest) == sorted(lines)
    assert cli.lines("consume", topic, "--group", topic, "--to", "end") == []


def test_two_members_share_and_one_takes_over(cli, raw, topic):
    made(cli, topic, 4)
    members = []

    def is_stable():
        group, = raw.call("DescribeGroups", 5, Groups=[topic])["Groups"]
        return (group["GroupState"], len(group["Members"])) == (
            "Stable", len(members))

    for _ in range(2):
        members.append(
            cli.start("consume", topic, "--group", topic, "--offsets"))
        until(is_stable, 60)
    for tag, end in ("both", signal.SIGTERM), ("one", signal.SIGINT):
        for partition in range(4):
            cli.run("produce", topic, f"{tag}-{partition}", "--partition",
                    str(partition))
        assert sorted(member.stdout.readline().split()[2] for member in members
                      for _ in range(4 // len(members))) == [
                          f"{tag}-{p}" for p in range(4)]
        with members.pop(0) as leaving:
            leaving.send_signal(end)
            assert leaving.stdout.read() == ""
        assert leaving.returncode == 0


def test_a_reader_that_has_enough_is_no_failure(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, given="".join(f"{i}\n" for i in range(100000)))
    done = subprocess.run(
        ["bash", "-c", f'"{TIDEMARK}" consume "{topic}" --server '
                       f'"{cli.server}" | head -n 1; '
                       'echo "${PIPESTATUS[0]}"'],
        text=True, check=True, stdout=subprocess.PIPE, timeout=60)
    assert done.stdout == "0\n0\n"


def feed(cli, topic, given, *args, code=0):
    """produce, with bytes as its input; gives what it said on stderr."""
    done = subprocess.run(
        [TIDEMARK, "produce", topic, "--server", cli.server, *args],
        input=given, capture_output=True, timeout=100)
    assert done.returncode == code, done.stderr
    return done.stderr.decode()


def pairs(cli, topic):
    return [(r["key"], r.get("value", r.get("value_base64")))
            for r in cli.records(topic)]


@pytest.mark.parametrize("given", (
    b"ada,1\r\nb\xc3\xb3b,2\r\n",
    b"\xef\xbb\xbfada,1\nb\xc3\xb3b,2\n",
    "\ufeffada,1\r\nb\u00f3b,2\r\n".encode("utf-16-le"),
    "\ufeffada,1\nb\u00f3b,2".encode("utf-16-be"),
    b"ada,1\n\nb\xc3\xb3b,2\n\n \n",
), ids=("crlf", "mark", "utf-16-le", "utf-16-be", "blank-lines"))
def test_text_is_read_however_it_was_saved(cli, topic, given):
    made(cli, topic)
    assert feed(cli, topic, given, "--keys", ",") == ""
    assert pairs(cli, topic) == [("ada", "1"), ("b\u00f3b", "2")]


def test_a_blank_line_is_a_record_unless_it_is_the_last(cli, topic):
    made(cli, topic)
    feed(cli, topic, b"\na\n\n  \nb\n\n \n\n")
    assert pairs(cli, topic) == [
        (None, v) for v in ("", "a", "", "  ", "b")]


def test_bytes_without_a_mark_are_kept(cli, topic):
    made(cli, topic)
    values = [bytes(b for b in range(256) if b != 10), b"a\rb", b"\xef\xbb",
              b"\xfe\xff\x00", b"x\x00"]
    feed(cli, topic, b"\n".join(values))
    assert [base64.b64decode(r["value_base64"]) if "value_base64" in r
            else r["value"].encode() for r in cli.records(topic)] == values


def test_all_lines_before_a_bad_one_are_written(cli, topic):
    made(cli, topic, 3)
    lines = [f"k{i},v{i}" for i in range(1, 20001)]
    lines[14999] = "no separator here"
    given = "\n".join(lines).encode()
    assert feed(cli, topic, given, "--keys", ",", code=1) == (
        'tidemark: standard input, line 15000: no separator "," between key '
        'and value in "no separator here"; the lines before it are written: '
        "correct this one and continue with --from-line 15000\n")
    assert len(pairs(cli, topic)) == 14999
    given = given.replace(b"no separator here", b"k15000,v15000")
    feed(cli, topic, given, "--keys", ",", "--from-line", "15000")
    assert sorted(pairs(cli, topic)) == sorted(
        (f"k{i}", f"v{i}") for i in range(1, 20001))


@pytest.mark.parametrize("given,cause", (
    (b"a,1\rb,2\r", "the lines end with"),
    (b"a,1\n" + bytes(65 << 20), "the line is longer than 64 MiB"),
    ("\ufeffa,1\nb".encode("utf-16-le") + b"\x00\xd8\n\x00",
     "begins like UTF-16, but this is not")), ids=("mac", "long", "utf-16"))
def test_text_that_is_damaged_is_refused_with_its_line(
        cli, topic, given, cause):
    made(cli, topic)
    said = feed(cli, topic, given, "--keys", ",", code=1)
    line = len(pairs(cli, topic)) + 1
    assert said.startswith(f"tidemark: standard input, line {line}: ")
    assert cause in said


def record(key, value, *headers):
    """A record in JSON, all bytes in base64."""
    def member(name, data):
        return {name: None} if data is None else {
            f"{name}_base64": base64.b64encode(data).decode()}
    return json.dumps({
        **member("key", key), **member("value", value),
        "timestamp": 1700000000123,
        "headers": [{**member("name", n), **member("value", v)}
                    for n, v in headers]})


def test_json_copies_a_topic_as_it_is(cli, topic):
    data = (None, b"", b"text", b"\x00", b"\xff\xfe", b"a\r\nb\n",
            b"\xef\xbb\xbfx", "\u00e4\U0001f30a\"\\".encode())
    copy = f"{topic}-copy"
    made(cli, topic, 3, *FOR_EVER)
    made(cli, copy, 3, *FOR_EVER)
    cli.run("produce", topic, "--records", given="\n".join(
        record(k, v, (b"h", v), (b"h", k), (b"", b""), (b"\xff", None))
        for k in data for v in data))
    printed = cli.run("consume", topic, "--to", "end", "--json")
    cli.run("produce", copy, "--json", given=printed)

    def content(name):
        return sorted(json.dumps({k: v for k, v in r.items() if k != "topic"})
                      for r in cli.records(name))
    assert len(content(topic)) == len(data) ** 2
    assert content(copy) == content(topic)
    assert all(r["timestamp"] == 1700000000123 for r in cli.records(copy))


def test_json_that_is_not_a_record_is_a_value(cli, topic):
    made(cli, topic)
    lines = ['{"key":"a","value":"b"}', '{"name":"ada"}', "text"]
    process = cli.start("produce", topic, "--json")
    out, err = process.communicate("\n".join(lines), timeout=100)
    assert json.loads(out)["records"] == 3
    assert "--records" in err
    assert pairs(cli, topic) == [(None, line) for line in lines]
    cli.run("produce", topic, "--records", given=lines[0])
    assert pairs(cli, topic)[3:] == [("a", "b")]


def test_a_damaged_copy_is_refused_with_its_line(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, "a", "b")
    lines = cli.lines("consume", topic, "--to", "end", "--json")
    for given, line in (((lines[0], lines[1][:-9]), 2),
                        ((lines[0][:-9], lines[1]), 1),
                        (("tidemark: some words", lines[0]), 2)):
        assert f"standard input, line {line}: " in cli.run(
            "produce", topic, "--json", given="\n".join(given), code=1)


def test_a_record_that_is_too_large_is_told_with_its_limit(cli, topic):
    cli.run("topic", "create", topic, "--config", "max.message.bytes=1000")
    lines = [str(i) for i in range(5000)]
    said = cli.run("produce", topic,
                   given="\n".join([*lines, "x" * 2000, "more"]), code=1)
    assert "standard input, line 5001: the record takes 2070 bytes" in said
    assert "max.message.bytes is 1000" in said
    assert "--compression zstd" in said
    # Small records are written whatever the limit says of their batches.
    assert cli.lines("consume", topic, "--to", "end")[:5000] == lines
    told = said.split("--from-line ")[1].split()[0].strip(",")
    cli.run("produce", topic, "--from-line", told, "--compression", "zstd",
            given="\n".join([*lines, "x" * 2000, "more"]))
    assert "more" in cli.lines("consume", topic, "--to", "end")


def test_from_or_the_group_it_says_which(cli, topic):
    made(cli, topic, 2)
    cli.run("produce", topic, "a", "b", "--partition", "0")

    def said(*args):
        process = cli.start("consume", topic, "--group", topic, "--to", "end",
                            *args)
        out, err = process.communicate(timeout=100)
        assert process.returncode == 0
        return out.split(), err
    out, err = said("--from", "-1")
    assert out == ["b"]
    assert err == (f'tidemark: --from applies: group "{topic}" has no '
                   'committed offsets here yet\n')
    cli.run("produce", topic, "c", "--partition", "0")
    out, err = said("--from", "first")
    assert out == ["c"]
    assert "--from does not apply" in err or (
        "--from applies to 1 of 2 partitions" in err)
    assert said()[1] == ""


def test_it_ends_when_the_reader_is_gone_and_nothing_comes(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, "only")
    reader = cli.start("consume", topic)
    assert reader.stdout.readline() == "only\n"
    reader.stdout.close()
    assert reader.wait(60) == 0


@pytest.mark.parametrize("args", (
    ("--help",), ("--version",), ("consume", "--help"), ("topic", "list"),
    ("topic", "describe", "TOPIC"), ("consume", "TOPIC", "--to", "end"),
    ("produce", "TOPIC", "x"), ("log", "check", "FOLDER"),
    ("config", "list")), ids=" ".join)
def test_output_that_cannot_be_written_is_a_failure(
        cli, topic, args, log_dir):
    made(cli, topic)
    cli.run("produce", topic, "x")
    names = {"TOPIC": topic, "FOLDER": str(log_dir / f"{topic}-0")}
    words = [names.get(a, a) for a in args]
    if "--help" not in args and args[0] in ("topic", "consume", "produce"):
        words += ["--server", cli.server]
    with open("/dev/full", "w") as full:
        done = subprocess.run([TIDEMARK, *words], text=True, stdout=full,
                              stderr=subprocess.PIPE, timeout=60)
    assert done.returncode == 1
    assert done.stderr == ("tidemark: could not write to standard output: "
                           "No space left on device\n")


def test_a_result_for_a_closed_output_is_a_failure(cli):
    done = subprocess.run(
        ["sh", "-c", 'exec "$@" >&-', "sh", TIDEMARK, "topic", "list",
         "--server", cli.server], text=True, capture_output=True, timeout=60)
    assert done.returncode == 1
    assert "could not write to standard output: Bad file" in done.stderr


def test_a_command_line_may_name_many_topics(cli, topic):
    names = [f"{topic}-{i}" for i in range(300)]
    made = cli.lines("topic", "create", *names, "--partitions", "1")
    assert len(made) == 300
    assert len(cli.lines("topic", "delete", "--yes", *names)) == 300


def test_the_nearest_topic_is_suggested(cli, topic):
    made(cli, topic)
    cli.run("produce", topic, "x")  # Apache Kafka lists it a moment later
    typed = topic[:-3] + topic[-2] + topic[-3] + topic[-1] + "x"
    for args in (("consume", typed), ("topic", "describe", typed),
                 ("topic", "delete", "--yes", typed)):
        assert cli.run(*args, code=1) == (
            f'tidemark: topic "{typed}" does not exist; did you mean '
            f'"{topic}"?\n')


@pytest.mark.ours
def test_a_kill_in_the_middle_loses_and_doubles_nothing(start_broker):
    broker = start_broker()
    cli = Cli(broker.bootstrap)
    made(cli, "kept", 3)
    writer = cli.start("produce", "kept")
    lines = [str(i) for i in range(60)]
    for i, line in enumerate(lines):
        writer.stdin.write(line + "\n")
        writer.stdin.flush()
        time.sleep(0.02)
        if i in (20, 40):
            broker.kill()
            broker.restart()
    assert writer.communicate(timeout=60)[0] == '60 records to topic "kept"\n'
    assert sorted(cli.lines("consume", "kept", "--to", "end")) == sorted(lines)


def offline(tmp_path, *args):
    return subprocess.run([TIDEMARK, *args], text=True, cwd=tmp_path,
                          capture_output=True)


def test_every_command_has_help_with_an_example(tmp_path):
    listed = offline(tmp_path, "--help").stdout
    names = [line.split("  ")[1].removeprefix("tidemark ").strip()
             for line in listed.splitlines() if line.startswith("  tidemark")]
    assert {"serve", "config check", "topic create", "produce",
            "consume"} <= set(names)
    for name in names:
        done = offline(tmp_path, *name.split(), "--help")
        assert done.returncode == 0
        assert "\nexample:\n  " in done.stdout, name
    assert offline(tmp_path, "--version").stdout.startswith("tidemark ")
    assert offline(tmp_path, "cosume").returncode == 2


@pytest.mark.ours  # Apache Kafka's open indexes are full of zeroes
def test_the_files_of_a_partition_are_shown_and_checked(
        cli, topic, log_dir, tmp_path):
    made(cli, topic)
    cli.run("produce", topic, "--keys", ":", "--compression", "zstd",
            given="a:1\nb:2\n")
    folder = log_dir / f"{topic}-0"
    told = [json.loads(line) for line in offline(
        tmp_path, "log", "dump", str(folder), "--records",
        "--json").stdout.splitlines()]
    assert [(r["offset"], r["key"], r["value"]) for r in told
            if r["kind"] == "record"] == [(0, "a", "1"), (1, "b", "2")]
    assert [(b["offset"], b["last_offset"], b["codec"]) for b in told
            if b["kind"] == "batch"] == [(0, 1, "zstd")]
    assert told[-1]["problems"] == 0
    shown = offline(tmp_path, "log", "dump", str(folder), "--records").stdout
    assert "offsets 0-1, 2 records, " in shown
    assert "  b  2\n" in shown
    done = offline(tmp_path, "log", "check", str(folder))
    assert done.returncode == 0
    assert done.stdout.startswith("1 partition, 1 segment, 1 batch, 2 records")
    assert done.stdout.endswith(": all is well\n")
    done = offline(tmp_path, "log", "check", str(tmp_path / "nowhere"))
    assert done.returncode == 1
    assert "nowhere" in done.stderr


@pytest.mark.ours
def test_a_flipped_byte_is_found(cli, topic, log_dir, tmp_path):
    made(cli, topic)
    for value in ("one", "two", "three"):
        cli.run("produce", topic, value)
    shutil.copytree(log_dir / f"{topic}-0", tmp_path / f"{topic}-0")
    path = tmp_path / f"{topic}-0" / f"{0:020}.log"
    data = bytearray(path.read_bytes())
    data[data.index(b"two")] ^= 1
    path.write_bytes(data)
    done = offline(tmp_path, "log", "check", f"{topic}-0")
    assert done.returncode == 1
    assert done.stdout.startswith(f"problem: {topic}-0/{0:020}.log at ")
    assert "offset 1: checksum does not match" in done.stdout
    assert done.stdout.endswith(": 1 problem\n")
