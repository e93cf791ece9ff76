"""A run of `tidemark backup` keeps the state that it replaces."""
import json
import os
from pathlib import Path

import pytest

import calls
from backups import backup, contents, node, restored, run, write  # noqa: F401
from clients import CONFLUENT
from node import Node
from waiting import until

# ruff: noqa: F811

pytestmark = pytest.mark.ours

KIB = b"x" * 1024
DAY_MS = 86_400_000


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return tmp_path / "backup"


def create(node: Node, topic: str, *values: bytes) -> None:
    with node.connect() as connection:
        calls.create(connection, topic)
    write(node, topic, *values)


def states(folder: Path, status: int = 0) -> list[dict[str, object]]:
    return [json.loads(line) for line in run(
        "restore", folder, "--list", "--json",
        status=status).stdout.splitlines()]


def held(folder: Path, as_of: object) -> object:
    with restored(folder, "--as-of", as_of) as copy:
        return contents(copy)


def age(folder: Path, run_number: int, days: float) -> None:
    """Pretends that this run began so long ago."""
    kept, = folder.glob(f"earlier/{run_number}.*")
    began = int(kept.suffix[1:]) - int(days * DAY_MS)
    kept.rename(kept.with_suffix(f".{began}"))


@pytest.mark.parametrize("accident", ["delete", "trim", "retention"])
def test_the_next_run_keeps_deleted_records(node: Node, folder: Path,
                                            accident: str) -> None:
    values = [b"%d" % i for i in range(100)]
    create(node, "t", *values)
    backup(node, folder)
    with node.connect() as connection:
        if accident == "delete":
            calls.delete(connection, "t")
        elif accident == "trim":
            connection.call("DeleteRecords", 2, TimeoutMs=15000, Topics=[{
                "Name": "t",
                "Partitions": [{"PartitionIndex": 0, "Offset": -1}]}])
        else:
            connection.call("IncrementalAlterConfigs", 1, Resources=[{
                "ResourceType": 2, "ResourceName": "t", "Configs": [{
                    "Name": "retention.ms", "ConfigOperation": 0,
                    "Value": "90"}]}])
    until(lambda: not any(contents(node).values()))
    for _ in range(2):
        backup(node, folder)

    assert [(state["dropped"], state["most_in"])
            for state in states(folder)] == [(100, "t-0"), (0, None), (0, None)]
    time = run("restore", folder, "--list").stdout.splitlines()[1].split()[0]
    with restored(folder, "--as-of", time) as copy:
        assert [got.record.value for got in CONFLUENT.consume(
            copy.bootstrap, "t", 100)] == values
    with restored(folder) as copy:
        assert not any(contents(copy).values())


def test_each_state_comes_back_and_no_record_is_stored_twice(
        node: Node, folder: Path) -> None:
    create(node, "grows", *[KIB] * 100)
    wanted = {}
    for turn in range(4):
        create(node, "again", *[b"%d" % turn] * (4 - turn))
        write(node, "grows", KIB)
        wanted[backup(node, folder)["began_at"]] = contents(node)
        with node.connect() as connection:
            calls.delete(connection, "again")
    assert sum(path.stat().st_size
               for path in folder.rglob("*.log")) < 120 * len(KIB)
    for began, records in wanted.items():
        assert held(folder, began) == records
    assert held(folder, max(wanted) - 1) == list(wanted.values())[-2]
    assert "--list shows" in run("restore", folder, "--check", "--as-of",
                                 min(wanted) - 1, status=1).stderr


def test_a_state_goes_three_days_after_the_next_run(node: Node,
                                                    folder: Path) -> None:
    times = []
    for turn in range(3):
        create(node, "t", b"%d" % turn)
        times.append(backup(node, folder)["began_at"])
        with node.connect() as connection:
            calls.delete(connection, "t")
    age(folder, 2, 3.01)
    age(folder, 3, 2.99)
    times.append(backup(node, folder)["began_at"])
    assert [state["began_at"] for state in states(folder)] == times[1:]
    assert len(os.listdir(folder / "earlier")) == 2
    assert held(folder, times[1]) == {("t", 0): [(0, b"1")]}


def test_earlier_states_outlive_a_damaged_manifest(node: Node,
                                                   folder: Path) -> None:
    create(node, "t", b"a")
    first = backup(node, folder)["began_at"]
    backup(node, folder)
    (folder / "manifest").write_text("damaged")
    assert [state["began_at"] for state in states(folder, 1)] == [first]
    assert held(folder, "0s") == {("t", 0): [(0, b"a")]}

    with node.connect() as connection:
        calls.delete(connection, "t")
    create(node, "t", b"b")
    for _ in range(2):
        backup(node, folder)
    assert len(states(folder)) == 3
    assert held(folder, first) == {("t", 0): [(0, b"a")]}


@pytest.mark.parametrize("words,says", [
    (("b", "--as-of", "first"), "expected a time"),
    (("b", "--as-of", "17"), "expected a time"),
    (("b", "--list", "--data", "d"), "only lists"),
    (("--from-tier", "--as-of", "2h"), "only one state")])
def test_a_state_is_chosen_only_by_a_time(words: tuple[str, ...],
                                          says: str) -> None:
    assert says in run("restore", *words, status=2).stderr
