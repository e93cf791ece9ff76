"""In a view by user, a group belongs to the user who has committed there."""
import json
from collections.abc import Iterator
from pathlib import Path

import confluent_kafka
import pytest

import calls
import secure
from acls import READ, acl, create
from clients import CONFLUENT
from records import batch
from txn import TOPIC_AUTHORIZATION_FAILED
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """topics = { people = { partitions = 1 } }
views = {
  mine = { from = "people", where = { ["value.owner"] = { user = true } } },
  owners = { from = "people", select = { "owner" } },
}"""


@pytest.fixture
def site(tmp_path: Path) -> Iterator[secure.Secure]:
    (tmp_path / "config.lua").write_text(CONFIG)
    with secure.running(CONFIG=str(tmp_path / "config.lua")) as started:
        for user in ("ann", "bob"):
            started.add_user(user, "--group", "*")
        with started.connect(secure.BOSS) as boss:
            create(boss, *(acl("User:*", READ, view)
                           for view in ("mine", "owners")))
            calls.append(boss, "people", batch([
                json.dumps({"owner": user}).encode()
                for user in ("bob", "ann") * 10]))
        yield started


def read(site: secure.Secure, user: str, group: str) -> int | str:
    """Reads and commits ten records. Gives their count, or the error."""
    consumer = confluent_kafka.Consumer({
        **site.settings(CONFLUENT, user, secure.PASSWORD, "SCRAM-SHA-512"),
        "bootstrap.servers": site.bootstrap, "group.id": group,
        "auto.offset.reset": "earliest"})
    consumer.subscribe(["mine"])
    got: list[confluent_kafka.Message] = []

    def has_ended() -> bool:
        got.extend(consumer.consume(10, 0.2))
        return len(got) >= 10 or any(message.error() for message in got)

    try:
        until(has_ended)
    finally:
        consumer.close()
    return next((m.error().name() for m in got if m.error()), len(got))


def test_a_second_user_of_a_group_is_refused(site: secure.Secure) -> None:
    assert read(site, "ann", "shared") == 10
    site.broker.restart()
    assert read(site, "bob", "shared") == "TOPIC_AUTHORIZATION_FAILED"
    site.await_log("give each user its own group")
    assert read(site, "bob", "own") == 10
    assert "mine" in site.run("group", "describe", "shared")

    site.run("group", "reset", "shared", "--to", "first", "--yes")
    assert read(site, "bob", "shared") == "TOPIC_AUTHORIZATION_FAILED"
    site.run("group", "delete", "shared", "--yes")
    site.run("group", "undo", "shared", "--yes")
    assert read(site, "bob", "shared") == 10
    site.run("topic", "delete", "mine", "--yes")
    site.broker.restart()
    site.run("cluster", "verify")


def test_only_the_first_user_commits(site: secure.Secure) -> None:
    with site.connect("ann") as ann, site.connect("bob") as bob:
        for view, code in ("mine", TOPIC_AUTHORIZATION_FAILED), ("owners", 0):
            assert calls.commit(ann, "g", view, 2) == 0
            assert calls.commit(bob, "g", view, 5) == code
            assert calls.commit(ann, "g", view, 6) == 0
    with site.connect(secure.BOSS) as boss:
        assert calls.committed(boss, "g") == {("mine", 0): 6, ("owners", 0): 6}
