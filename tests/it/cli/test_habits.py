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


def test_a_copy_that_retention_would_delete_gets_a_warning(bootstrap, create,
                                                           topic):
    old = '{"topic":"t","offset":0,"timestamp":1700000000000,"value":"v"}'
    create(topic)
    create(topic + "-kept", **{"retention.ms": "-1"})

    def copy(*words):
        return command("produce", *words, "--server", bootstrap,
                       data=old).stderr
    assert "older than the retention" in copy(topic, "--json")
    assert copy(topic + "-kept", "--json") == ""
    assert "add --json" in copy(topic)
