"""The records page: follow, filter, go to, view, download and produce."""
import json
import pathlib
import re
import shlex

import pytest
from playwright.sync_api import expect

import calls
import txn
from brokers import BIG, BINARY, HTML, QUOTES, unique
from browser import NARROW, go, route, row
from records import batch
from registries import body, framed, record
from waiting import until

SET_HIDDEN = """hidden => {
  Object.defineProperty(document, "hidden",
                        {value: hidden, configurable: true});
  document.dispatchEvent(new Event("visibilitychange"));
}"""


def press(within, name):
    within.get_by_role("button", name=name, exact=True).click()


def downloaded(page, name):
    with page.expect_download() as download:
        press(page, name)
    return pathlib.Path(download.value.path()).read_bytes()


def test_records_are_followed_filtered_shown_and_produced(broker, raw, console):
    topic = unique("records")
    calls.create(raw, topic, **{"max.message.bytes": "2000000"})
    calls.append(
        raw, topic, batch([BINARY]),
        batch([b'{"n":%d}' % n for n in range(1, 60)]),
        batch([json.dumps({"id": BIG, "note": HTML}).encode()],
              key=HTML.encode(), headers=[[(HTML, QUOTES.encode())]]))
    page = console(broker, route("topics", topic, "records"))
    rows, dialog = page.locator("tr.record"), page.get_by_role("dialog")
    expect(rows).to_have_count(50)
    rows.first.click()
    expect(dialog).to_contain_text(f'"id": {BIG},')
    expect(row(dialog, HTML)).to_contain_text(QUOTES)
    press(dialog, "Close")

    press(page, "Produce")
    dialog.get_by_label("Key", exact=True).fill("k")
    dialog.get_by_label("Value", exact=True).fill("it's new")
    expect(dialog).to_contain_text("--key=k")
    press(dialog, "Produce")
    expect(rows.first).to_contain_text("it's new")
    expect(dialog).to_have_count(0)

    press(page, "Load older records")
    expect(rows).to_have_count(62)
    expect(rows.last).to_contain_text("binary, 1 MiB")
    lines = downloaded(page, "Download these records").splitlines()
    assert [*map(json.loads, lines)] == [*map(json.loads, broker.run(
        "consume", topic, "--to", "end", "--json").splitlines())]

    page.get_by_label("Filter", exact=True).fill("value.n>=7 and value.n<=8")
    page.keyboard.press("Enter")
    expect(rows).to_have_text([re.compile(f'"n":{n}') for n in (8, 7)])

    go(page, route("topics", topic, "records", partition=0, offset=0))
    expect(dialog).to_contain_text("00000010  10 11 12")
    assert downloaded(page, "Download the value") == BINARY


def test_records_are_sorted_by_time(broker, raw, console):
    topic = unique("times")
    calls.create(raw, topic, **{"retention.ms": "-1"})
    page = console(broker, route("topics", topic, "records"))

    def write(*times):
        calls.append(raw, topic, *(batch([b"at %d" % n], timestamp=1000 * n)
                                   for n in times))

    def check(*times):
        expect(page.locator("tr.record")).to_have_text(
            [re.compile(f"at {n}") for n in times])

    write(2, 4, 1)
    check(4, 2, 1)
    write(3)
    check(4, 3, 2, 1)
    page.get_by_label("Start").select_option("first")
    check(1, 2, 3, 4)
    page.get_by_label("Partition").select_option("0")
    check(2, 4, 1, 3)
    expect(page.get_by_text("the lowest offset first")).to_be_visible()


def test_avro_is_shown_and_filtered_as_json(broker, raw, console):
    topic = unique("avro")
    answer = calls.ask(broker.data() / "admin.sock", {
        "verb": "registry.request", "method": "POST",
        "target": f"/subjects/{topic}/versions",
        "body": json.dumps(body(record(who="string")))})
    known = json.loads(answer[0]["body"])["id"]
    calls.create(raw, topic)
    calls.append(raw, topic, batch([
        framed(known, b"\6Ada"), framed(known, b"\6Bob"), framed(999, b"\0")]))
    page = console(broker, route("topics", topic, "records"))
    rows, dialog = page.locator("tr.record"), page.get_by_role("dialog")
    rows.first.click()
    expect(dialog).to_contain_text("perhaps schema id 999, not decoded")
    press(dialog, "Close")

    page.get_by_label("Filter", exact=True).fill("value.who=Ada")
    page.keyboard.press("Enter")
    expect(rows).to_have_text([re.compile('{"who":"Ada"}')])
    rows.first.click()
    expect(dialog).to_contain_text(f"· schema id {known}")
    expect(dialog).to_contain_text('"who": "Ada"')
    assert downloaded(page, "Download the value") == framed(known, b"\6Ada")


def test_a_header_names_the_schema_of_bytes_like_a_prefix(broker, raw, console):
    topic = unique("avro")
    answer = calls.ask(broker.data() / "admin.sock", {
        "verb": "registry.request", "method": "POST",
        "target": f"/subjects/{topic}/versions",
        "body": json.dumps(body(record(a="int", b="int", who="string")))})
    guid = bytes.fromhex(json.loads(answer[0]["body"])["guid"].replace("-", ""))
    calls.create(raw, topic)
    calls.append(raw, topic, batch(
        [b"\0\0\6Ada"], headers=[[("__value_schema_id", b"\1" + guid)]]))
    page = console(broker, route("topics", topic, "records"))
    page.locator("tr.record").click()
    expect(page.get_by_role("dialog")).to_contain_text('"who": "Ada"')
    expect(page.get_by_role("dialog")).not_to_contain_text("schema id")


@pytest.mark.slow
def test_a_hidden_tab_pauses_and_the_gap_is_counted(broker, raw, console):
    topic = unique("records")
    calls.create(raw, topic)
    page = console(broker, route("topics", topic, "records"))
    expect(page.get_by_text("No records yet")).to_be_visible()
    page.evaluate(SET_HIDDEN, True)
    expect(page.get_by_text("Paused")).to_be_visible()
    calls.append(raw, topic, batch([b"r%d" % n for n in range(1000)]))
    page.evaluate(SET_HIDDEN, False)
    expect(page.get_by_text("800 records left out")).to_be_visible()
    press(page, "Load older records")
    expect(page.locator("tr.record").last).to_contain_text("r750")

    page.get_by_label("Start").select_option("offset")
    page.get_by_label("Offset", exact=True).fill("990")
    page.keyboard.press("Enter")
    expect(page.locator("tr.record")).to_have_count(10)
    page.get_by_label("Start").select_option("time")
    expect(page.locator("tr.record").first).to_contain_text("r0")


@pytest.mark.slow
def test_a_user_sees_masks_and_the_missing_right(secure, console):
    topic = unique("mails")
    secure.apply(f"""topics = {{ ["{topic}"] = {{ serializers = {{
      {{ "redact", mask = {{ "to" }}, on = "fetch" }} }} }} }}""")
    secure.run("produce", topic, '{"n":1,"to":"a@b.c"}')
    user = secure.add_user(unique("ann"), "--read", topic)
    path = route("topics", topic, "records")
    page = console(secure, path, user=user, read_only=True)
    expect(row(page, '"n":1')).to_be_visible()
    expect(page.locator("tr.record")).not_to_contain_text("a@b.c")
    expect(page.get_by_role("button", name="Produce")).to_be_hidden()

    writer = secure.add_user(unique("bob"), "--write", topic)
    expect(console(secure, path, user=writer).get_by_role(
        "alert")).to_contain_text("needs read on topic")


@pytest.mark.slow
def test_a_view_offers_no_produce(broker, console):
    topic = unique("people")
    broker.apply(f"""topics = {{ ["{topic}"] = {{}} }}
      views = {{ ["{topic}.de"] = {{ from = "{topic}",
        where = {{ ["value.country"] = "DE" }} }} }}""")
    page = console(broker, route("topics", f"{topic}.de", "records"))
    expect(page.locator(".records-state .command")).to_contain_text(
        f"produce {topic} ")
    broker.run("produce", topic, *['{"country":"DE"}'] * 150)
    expect(page.get_by_text("150 records, the newest first")).to_be_visible()
    expect(page.get_by_role("button", name="Produce")).to_have_count(0)
    broker.run("produce", topic, *['{"country":"DE"}'] * 150)
    expect(page.get_by_text("200 records, the newest first")).to_be_visible()


def test_a_filter_and_its_command_find_the_same_records(broker, raw, console):
    topic = unique("search")
    calls.create(raw, topic)
    calls.append(raw, topic, batch([b'{"n":%d}' % 2**64], key=b"ada"),
                 batch([b'{"n":2,"to":"canada"}', *[b'{"n":1}'] * 200]))
    page = console(broker, route("topics", topic, "records"), viewport=NARROW)
    box = page.get_by_label("Filter", exact=True)
    for text, offsets in [("ada", [0, 1]), (f"value.n={2**64}", [0]),
                          ("value.n!=1", [0, 1]), ("ada and value.n<3", [1])]:
        box.fill(text)
        box.press("Enter")
        expect(page.locator("tr.record a")).to_have_text(
            [str(offset) for offset in offsets[::-1]])
        words = shlex.split(page.locator(".records-foot code").text_content())
        assert offsets == [json.loads(line)["offset"]
                           for line in broker.run(*words[1:]).splitlines()]
    expect(page.locator("tr.record td:visible").first).to_have_text("0:1")

    box.fill("country=DE")
    box.press("Enter")
    expect(box).to_have_accessible_description(re.compile("unknown field"))
    expect(page.get_by_role("button", name="Try again")).to_have_count(0)
    box.fill("")
    box.press("Enter")
    press(page, "Load older records")
    expect(page.locator(".records-foot")).to_contain_text("--from -100 ")
    expect(box).to_have_attribute("aria-invalid", "false")


@pytest.mark.slow
def test_a_partition_is_listed_when_its_leader_returns(start_brokers, console):
    cluster = start_brokers(3)
    live = "select broker_id from brokers where state = 'live'"
    until(lambda: len(cluster.rows(live)) == 3)
    cluster.run("topic", "create", "t", "--partitions", 3,
                "--replication-factor", 1)
    for partition in range(3):
        cluster.run("produce", "t", "--partition", partition, "a", "b")
    (lost,) = cluster.rows(
        "select partition from partitions where topic = 't' and leader = 3")
    cluster.kill(3)
    until(lambda: len(cluster.rows(live)) == 2)
    latest = console(cluster, "topics/t/records")
    forward = console(cluster, "topics/t/records?from=1")
    expect(latest.locator("tr.record")).to_have_count(4)
    expect(forward.locator("tr.record")).to_have_count(2)
    cluster.restart(3)
    expect(latest.get_by_text("A leader has returned")).to_be_visible()
    cluster.run("produce", "t", "--partition", lost["partition"], "c")
    expect(latest.locator("tr.record")).to_have_count(5)
    press(latest, "Load older records")
    expect(latest.get_by_text("7 records, the newest first")).to_be_visible()
    press(forward, "Load newer records")
    expect(forward.get_by_text("4 records, the oldest first")).to_be_visible()
    for page in latest, forward:
        expect(page.locator(".notice")).to_have_count(0)


def test_a_search_without_a_match_is_explained(broker, raw, console):
    topic = unique("held")
    calls.create(raw, topic)
    calls.append(raw, topic, batch([b"{}"]))
    with txn.Producer(broker.address(), topic, timeout_ms=900_000) as stuck:
        stuck.init().send(topic, b"{}")
        calls.append(raw, topic, batch([b'{"n":1}']))
        page = console(
            broker, route("topics", topic, "records", where="value.n=1"))
        note = page.get_by_text("partition 0 at offset 1")
        expect(note).to_be_visible()
        expect(page.locator(".records-state")).to_contain_text(
            'No record has the field "value.n"')
        stuck.abort()
        expect(page.locator("tr.record")).to_have_count(1)
        expect(note).to_have_count(0)
