"""The table is complete, and its checker notices faults."""
import pytest

import calls
import records
from crossing_checker import Outcome, is_known_fault, judge
from crossing_events import EVENTS
from crossing_table import AXES, TABLE, parse, propose, uncovered
from crossing_world import World

pytestmark = pytest.mark.ours

ROWS = parse(TABLE.read_text())
REFUSED = "json plain* lookup* none refused\n says: set ... to compact"
FAULTY = "avro* mask* sql none works\n fault: words\n finds: lost 1a"
WARNED = ("json plain consumer* retention* warned\n"
          " says: would delete\n doctor: behind\n costs: lost 2a")


def test_the_table_covers_each_pair():
    assert len({row.name for row in ROWS}) == len(ROWS), "a row is repeated"
    if missing := uncovered(ROWS):
        pytest.fail(f"no row covers {sorted(missing)}\n"
                    f"add these rows to {TABLE.name}:\n{propose(ROWS)}")


def test_a_new_value_needs_rows_and_gets_a_proposal(monkeypatch):
    monkeypatch.setitem(EVENTS, "flood", None)
    assert uncovered(ROWS) >= {
        (value, "flood") for axis in AXES[:-1] for value in axis}
    assert not uncovered(ROWS + parse(propose(ROWS)))


def test_a_refusal_or_a_fault_covers_only_its_cause():
    assert parse(REFUSED)[0].covered() == {("plain", "lookup")}
    assert parse(FAULTY)[0].covered() == {("avro", "mask")}
    assert not parse(FAULTY.replace("sql", "sql*"))[0].covered()


def test_a_known_fault_excuses_nothing_else():
    row, = parse(FAULTY)
    assert is_known_fault(row, ["lost 1a"])
    for found in [], ["lost 1a 1b"], ["lost 1a", "leaked 1b"], ["leaked 1a"]:
        assert not is_known_fault(row, found)


@pytest.mark.parametrize("text,outcome,found", [
    (REFUSED, Outcome(), ["no refusal"]),
    (REFUSED, Outcome(refusal="no"), ["no remedy"]),
    (WARNED, Outcome([("lost", "2a")]), ["no warning", "doctor is silent"]),
    (WARNED, Outcome(said="would delete", doctor="behind"), ["not lost 2a"]),
    ("json plain sql none works", Outcome(refusal="no", alarms="behind"),
     ["refused: no", "false alarm"])])
def test_another_ending_is_noticed(text, outcome, found):
    assert judge(parse(text)[0], outcome) == found


def test_planted_faults_are_found(tmp_path, start_broker, monkeypatch):
    def plant(world):
        trimmed, unmasked, doubled = world.cases
        unmasked.topic.masks = lambda: [
            '{ "redact", mask = { "crad" }, on = "fetch" }']
        with world.main.connect() as raw:
            calls.trim(raw, trimmed.name, 5)
            calls.append(raw, doubled.name,
                         records.batch([b"{}"] * 2, key=[b"1b", b"stray"]))

    monkeypatch.setitem(EVENTS, "planted", plant)
    rows = parse("json plain sql planted works\n"
                 "json mask pipeline planted works\n"
                 "json plain queue planted works")
    outcomes = World(tmp_path, start_broker, rows).run("planted")
    keys = "1y 2a 2b 2y 2z 3b 3y 3z"
    assert [judge(row, outcomes[row.name]) for row in rows] == [
        ["lost 2a"], [f"leaked {keys}", f"misread value {keys}"],
        ["repeated 1b", "unexpected stray"]], outcomes
