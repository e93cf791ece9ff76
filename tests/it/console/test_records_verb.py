"""The verbs `records` and `produce`, as users with few rights call them."""
import base64
import contextlib
import json
import pathlib
import time

import pytest

import calls
import txn
from records import batch
from secure import BOSS, running
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """
topics = {
  mails = { serializers = { { "redact", mask = { "to" }, on = "fetch",
                              except = { "Role:support" } } } },
  people = { partitions = 2 },
}
views = { ["people.de"] = { from = "people", select = { "n" },
                            where = { ["value.country"] = "DE" } } }
"""
NOW = int(time.time()) * 1000
DONE = {"done": True}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """ann reads mails and people.de, and reads and writes test_*."""
    config = tmp_path_factory.mktemp("records") / "config.lua"
    config.write_text(CONFIG)
    with running(CONFIG=str(config)) as secure:
        secure.add_user("ann", "--read", "test_*", "--write", "test_*",
                        "--read", "mails", "--read", "people.de")
        secure.add_user("ops", "--read", "mails", "--role", "support",
                        "--allow-reveal")
        with secure.connect(BOSS) as secure.boss, \
                secure.connect("ann") as secure.ann:
            yield secure
        with tail(secure, "ann", topic="mails"):  # a tail delays no stop
            secure.broker.stop()
        secure.broker.assert_clean()


def ask(connection, name, **members):
    return calls.verb(connection, name, **members)


def page(connection, topic, **members):
    """The records, and the row that ends them."""
    *records, end, done = ask(connection, "records", topic=topic, **members)
    assert done == DONE
    return records, end


def pages(connection, topic, is_backward, **members):
    """The numbers in all pages, in the order of their times."""
    found, cursor = [], {} if is_backward else {"from": "first"}
    while True:
        records, end = page(connection, topic, **members, **cursor)
        found = numbers(records) + found if is_backward else (
            found + numbers(records))
        if not end["has_older" if is_backward else "has_newer"]:
            return found
        cursor = {"before": end["older"]} if is_backward else {
            "from": end["newer"]}


def numbers(records):
    return [json.loads(record["value"])["n"] for record in records]


def write(shop, topic, ns, partition=0, timestamp=NOW, **more):
    calls.append(shop.boss, topic, batch(
        [json.dumps({"n": n, **more}).encode() for n in ns],
        timestamp=timestamp), partition=partition)


@contextlib.contextmanager
def tail(shop, user, **members):
    """The rows of a tail, behind its first page."""
    with shop.connect(user) as connection:
        rows = calls.verb_rows(connection, "records", follow=True, **members)
        if "from" not in members:
            end = next(row for row in rows if "offset" not in row)
            assert "older" in end, end
        yield rows


def a_round(rows):
    """The rows of a tail up to its next position, and that position."""
    taken = []
    while "newer" not in (row := next(rows)):
        assert "error" not in row
        if "unavailable" not in row:  # while the broker opens a new partition
            taken.append(row)
    return taken, row["newer"]


def jobs(shop):
    found = []
    for task in pathlib.Path(f"/proc/{shop.broker.pid()}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            found += (task / "children").read_text().split()
    return found


def test_pages_merge_the_partitions_by_time(shop, topic):
    calls.create(shop.boss, topic, 4)
    assert page(shop.ann, topic) == ([], {
        "older": [0] * 4, "newer": [0] * 4, "has_older": False,
        "has_newer": False, "searched": 0, "is_partial": False})
    for n in range(0, 120, 4):  # partition 3 stays empty, and 0 gets most
        write(shop, topic, range(n, n + 4), (0, 0, 1, 0, 2)[n // 4 % 5],
              NOW + n, kind="rare" if n in (8, 100) else "usual")

    latest, end = page(shop.ann, topic)
    assert numbers(latest) == list(range(70, 120))
    assert (end["newer"], end["has_older"]) == ([72, 24, 24, 0], True)
    assert latest[-1] == json.loads(shop.run(
        "consume", topic, "--json", "--partition", 2, "--from", -1,
        "--count", 1))
    for is_backward in (True, False):
        assert pages(shop.ann, topic, is_backward, count=33) == list(range(120))
        assert pages(shop.ann, topic, is_backward, count=5, where=[
            "value.kind=rare", "value.n>=9"]) == [9, 10, 11, 100, 101, 102, 103]

    def at(position, **members):
        return numbers(page(shop.ann, topic, count=2, **members,
                            **{"from": position})[0])
    assert at(NOW + 40) == [40, 41]
    assert at(5, partition=1) == [29, 30]
    assert at(9999, partition=1) == []
    shop.run("topic", "trim", topic, "--partition", 1, "--before", 8, "--yes")
    assert at(5, partition=1) == [48, 49]
    assert shop.run("group", "list", "--json") == ""


def test_large_fields_are_cut_in_pages_and_whole_on_demand(shop, topic):
    calls.create(shop.boss, topic, **{"max.message.bytes": "2000000"})
    blob, text = bytes(range(256)) * 4096, "x" + "ü" * 2000
    headers = [{"name": f"h{i}", "value": "v" * 300} for i in range(40)]
    sent = [{"key": None, "headers": [],
             "value_base64": base64.b64encode(blob).decode()},
            {"key": text, "value": None, "headers": headers}]
    assert ask(shop.ann, "produce", topic=topic, records=sent) == [
        {"topic": topic, "records": 2, "partitions": [
            {"partition": 0, "first_offset": 0, "records": 2}]}, DONE]

    binary, wordy = page(shop.ann, topic)[0]
    assert base64.b64decode(binary["value_base64"]) == blob[:2048]
    assert binary["value_bytes"] == 1 << 20
    assert (wordy["key"], wordy["key_bytes"]) == (text[:1024], 4001)
    assert (len(wordy["headers"]), wordy["headers_count"]) == (32, 40)
    assert wordy["headers"][0] == {
        "name": "h0", "value": "v" * 256, "value_bytes": 300}
    for offset, record in enumerate(sent):
        [whole], _ = page(shop.ann, topic, partition=0, whole=True,
                          **{"from": offset})
        assert whole == {"topic": topic, "partition": 0, "offset": offset,
                         "timestamp": whole["timestamp"], **record}


def test_masks_views_and_rights_apply(shop):
    write(shop, "mails", [1], to="a@b.c")
    assert "a@b.c" not in str(page(shop.ann, "mails"))
    assert page(shop.ann, "mails", where="value.to=a@b.c")[0] == []
    with shop.connect("ops") as ops:
        assert numbers(page(ops, "mails", where="value.to=a@b.c")[0]) == [1]

    for n in range(0, 600, 100):
        write(shop, "people", [n], n // 100 % 2, NOW + n, country="DE")
        write(shop, "people", range(n + 1, n + 100), n // 100 % 2, NOW + n,
              country="FR")
    assert [r["value"] for r in page(shop.ann, "people.de", count=2)[0]] == [
        '{"n":400}', '{"n":500}']
    for is_backward in (True, False):
        assert pages(shop.ann, "people.de", is_backward, count=4) == list(
            range(0, 600, 100))

    for name, topic, right in (("records", "people", "read"),
                               ("records", "absent", "read"),
                               ("produce", "mails", "write")):
        [denial] = ask(shop.ann, name, topic=topic)
        assert denial["denied"]
        assert f'needs {right} on topic "{topic}"' in denial["error"]


def test_only_committed_records_are_shown(shop, topic):
    calls.create(shop.boss, topic)
    with txn.Producer(shop.bootstrap, topic, timeout_ms=900000,
                      connect=lambda _: shop.connect(BOSS)) as producer:
        producer.init()
        for n, end in enumerate((producer.commit, producer.abort, None)):
            producer.send(topic, b'{"n":%d}' % n)
            if end:
                end()
                producer.await_markers()
        assert numbers(page(shop.ann, topic)[0]) == [0]


@pytest.mark.parametrize("name, members, words", [
    ("records", {"topic": None}, 'needs a text as "topic"'),
    ("records", {"topic": "test_absent"}, "does not exist"),
    ("records", {"partition": 1}, "has no partition 1"),
    ("records", {"count": 1001}, "request.count: expected"),
    ("records", {"from": "soon"}, "from: expected first, end"),
    ("records", {"before": [-1]}, "request.before: expected"),
    ("records", {"before": [0], "follow": True}, "reads backwards"),
    ("records", {"where": "non=sense"}, "where: "),
    ("records", {"where": [1]}, "request.where: expected"),
    ("records", {"whole": True}, 'name a "partition"'),
    ("records", {"group": "g"}, "request.group"),
    ("produce", {"records": []}, 'needs "records"'),
    ("produce", {"records": [{"value": "a"}, {}]}, "record 2: "),
    ("produce", {"records": [{"value": "a"}], "acks": "--help"},
     '--acks: expected 0, 1 or all, got "--help"'),
    ("produce", {"acks": "1\0"}, "request.acks: expected a text without NUL"),
    ("produce", {"data": "elsewhere"}, "request.data"),
])
def test_a_mistake_is_named_and_harmless(shop, topic, name, members, words):
    calls.create(shop.boss, topic)
    [answer] = ask(shop.ann, name, **{"topic": topic, **members})
    assert words in answer["error"]
    assert calls.fetch(shop.boss, topic)["HighWatermark"] == 0


def test_a_tail_follows_leaves_out_and_resumes(shop, topic):
    calls.create(shop.boss, topic)
    write(shop, topic, [0])
    with tail(shop, "ann", topic=topic) as rows:
        write(shop, topic, [1, 2])
        records, newer = a_round(rows)
        assert (numbers(records), newer) == ([1, 2], [3])
        shop.run("topic", "alter", topic, "--partitions", 2)
        write(shop, topic, [3], partition=1)
        records, newer = a_round(rows)
        assert (numbers(records), newer) == ([3], [3, 1])

    until(lambda: not jobs(shop))
    for n in range(0, 20000, 1000):  # 20 MB
        write(shop, topic, range(n, n + 1000), pad="x" * 990)
    with tail(shop, "ann", topic=topic, **{"from": newer}) as rows:
        (gap, *records), newer = a_round(rows)
        assert gap == {"left_out": 19800}
        assert (numbers(records), newer) == (
            list(range(19800, 20000)), [20003, 1])
        [job] = jobs(shop)
        read_bytes = pathlib.Path(f"/proc/{job}/io").read_text().split()[1]
        assert 1 << 19 < int(read_bytes) < 4 << 20
    until(lambda: not jobs(shop))


def test_a_revoked_right_or_a_deleted_topic_ends_a_tail(shop):
    calls.create(shop.boss, "lent")
    shop.run("acl", "allow", "User:ann", "read", "--topic", "lent")
    with tail(shop, "ann", topic="lent") as ann, \
            tail(shop, BOSS, topic="lent") as boss:
        shop.run("acl", "remove", "User:ann", "read", "--topic", "lent")
        write(shop, "lent", [1])
        assert "acl why" in next(ann)["error"]
        assert numbers(a_round(boss)[0]) == [1]
        calls.delete(shop.boss, "lent")
        end = next(row for row in boss if "unavailable" not in row)
        assert 'topic "lent" does not exist' in end["error"]


def test_tails_have_their_own_places_and_no_time_limit(shop):
    until(lambda: not jobs(shop))
    with contextlib.ExitStack() as stack:
        for _ in range(3):
            stack.enter_context(tail(shop, "ann", topic="mails"))
        with shop.connect("ann") as fifth:
            with tail(shop, "ann", topic="mails"):
                line = b'{"verb":"records","topic":"mails","follow":true}\n'
                assert calls.verb_piece(fifth, line).startswith(b'{"running"')
                assert len(jobs(shop)) == 4
                for job in jobs(shop):
                    assert "Max cpu time              unlimited" in (
                        pathlib.Path(f"/proc/{job}/limits").read_text())
                assert page(shop.ann, "mails")[1]["is_partial"] is False
                stack.enter_context(tail(shop, "ops", topic="mails"))

            def has_begun():
                piece = calls.verb_piece(fifth)
                if b"is busy" in piece:  # a slow machine took over 5 s
                    piece = calls.verb_piece(fifth, line)
                return b'"older"' in piece
            until(has_begun)


@pytest.mark.slow
def test_the_17th_tail_is_refused_and_the_others_outlast_a_query(shop, topic):
    calls.create(shop.boss, topic)
    shop.add_user("boss2", "--superuser")
    until(lambda: not jobs(shop))
    with contextlib.ExitStack() as stack:
        tails = [stack.enter_context(tail(shop, user, topic=topic))
                 for user in (BOSS, "boss2") * 8]
        for _ in range(3):  # each waits 5 s for a place
            [refusal] = ask(shop.ann, "records", topic=topic, follow=True)
            assert "busy with other tails" in refusal["error"]
        write(shop, topic, [1])
        assert [numbers(a_round(rows)[0]) for rows in tails] == [[1]] * 16


@pytest.mark.slow
def test_a_long_search_stops_and_goes_on(shop, topic):
    calls.create(shop.boss, topic)
    for n in range(0, 100000, 1000):  # 100 MB
        write(shop, topic, range(n, n + 1000), pad="x" * 990)
    records, end = page(shop.ann, topic, where="value.n=7")
    assert (records, end["is_partial"], end["has_older"]) == ([], True, True)
    assert pages(shop.ann, topic, True, where="value.n=7") == [7]


@pytest.mark.slow
def test_a_page_of_a_thousand_partitions(shop, topic):
    calls.create(shop.boss, topic, 1000)
    for n in range(1000):
        write(shop, topic, [n], n, NOW + n)
    assert numbers(page(shop.ann, topic)[0]) == list(range(950, 1000))
    assert pages(shop.ann, topic, False, count=400) == list(range(1000))


@pytest.mark.slow
def test_the_quota_of_the_user_applies(shop, topic):
    calls.create(shop.boss, topic)
    shop.add_user("slow", "--read", topic)
    shop.run("quota", "set", "--user", "slow", "--consume", "1KiB")
    write(shop, topic, range(50), pad="x" * 1000)
    with shop.connect("slow") as slow:
        ask(slow, "records", topic=topic)
        answer = slow.call("Fetch", 11, **calls.to_fetch(topic, 50))
    assert answer["ThrottleTimeMs"] > 0
