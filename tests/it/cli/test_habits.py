"""What users of Kafka's tools type by habit, and the notes of `produce`."""
import json

import pytest

from commands import command

pytestmark = pytest.mark.ours


@pytest.mark.parametrize("words,hint", [
    ("topic list -b x", "use --server"),
    ("topic list --command-config=c", "profile add NAME --command-config"),
    ("topic create --topic t", "write: tidemark topic create TOPIC"),
    ("group describe --group g", "write: tidemark group describe GROUP"),
    ("consume t --from-beginning", "--from first"),
    ("group reset g --to-earliest", "--to POSITION")])
def test_an_option_of_another_tool_gets_a_hint(bootstrap, words, hint):
    assert hint in command(*words.split(), "--server", bootstrap, code=2).stderr


def test_produce_says_what_it_did_unasked(bootstrap, topic, tmp_path):
    server = ("--bootstrap-server", f"PLAINTEXT://{bootstrap}")
    assert command("produce", topic, "a", *server).stderr == (
        f'note: created topic "{topic}"\n')
    assert "note: 1 blank line became a record" in command(
        "produce", topic, *server, data=" \nb\n\n").stderr
    path = tmp_path / "pretty.json"
    for text in '{\r\n  "a": 1\r\n}\n', "":
        path.write_bytes(text.encode())
        assert command("produce", topic, "--file", path, *server).stderr == ""
    command("produce", topic, "x", "--file", path, *server, code=2)
    command("produce", topic, "--file", tmp_path, *server, code=1)
    read = command("consume", topic, "--to", "end", "--json", *server).stdout
    assert [json.loads(line)["value"] for line in read.splitlines()] == [
        "a", " ", "b", '{\r\n  "a": 1\r\n}\n', ""]


def test_a_broker_takes_its_folder_from_the_usual_option(tmp_path):
    assert "data in 2026" in command("config", "check", "--data", "2026",
                                     cwd=tmp_path).stdout


def test_a_server_with_tls_is_never_asked_without(bootstrap):
    assert "TLS needs a profile" in command(
        "topic", "list", "--server", f"SSL://{bootstrap}", code=2).stderr


def test_a_copy_that_retention_would_delete_is_refused(bootstrap, create,
                                                       topic):
    old = '{"topic":"t","offset":0,"timestamp":1700000000000,"value":"v"}'
    create(topic)
    create(topic + "-kept", **{"retention.ms": "-1"})
    create(topic + "-new", **{"message.timestamp.type": "LogAppendTime"})

    def copy(*words, data=old, code=0):
        return command("produce", *words, "--server", bootstrap, data=data,
                       code=code).stderr

    def values():
        return command("consume", topic, "--from", "first", "--to", "end",
                       "--server", bootstrap).stdout.split()

    said = copy(topic, "--json", code=1)
    assert "the retention of 7d would delete it" in said
    assert said.endswith("; nothing was written\n")
    mixed = '{"topic":"t","offset":0,"value":"fresh"}\n' + old
    assert "written: continue with --from-line 2" in copy(
        topic, "--json", data=mixed, code=1)
    assert values() == ["fresh"]
    remedy = said.split("`")[1].replace("DURATION", "36500d").split()[1:]
    command(*remedy, "--server", bootstrap)
    copy(topic, "--json", "--from-line", "2", data=mixed)
    assert values() == ["fresh", "v"]
    assert copy(topic + "-kept", "--json") == ""
    assert copy(topic + "-new", "--json") == ""
    assert "add --json" in copy(topic)
