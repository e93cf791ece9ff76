"""Each row of table.txt has its ending on real brokers."""
import dataclasses
import fcntl
import json
import traceback

import pytest

from crossing_checker import Outcome, is_known_fault, judge
from crossing_table import TABLE, parse
from crossing_world import World
from suite import SetupFailed

pytestmark = pytest.mark.ours


class KnownFaultError(Exception):
    """The only exception that counts as an expected failure."""


def as_case(row):
    return pytest.param(row, id=row.name, marks=pytest.mark.xfail(
        "fault" in row.details, strict=True, raises=KnownFaultError,
        reason=" ".join(row.details.get("fault", ()))))


@pytest.fixture
def outcome(row, request, tmp_path, tmp_path_factory, start_broker):
    """The first test of an event runs all its selected rows. The others read
    the result from a file, because they may be in other processes."""
    folder = tmp_path_factory.getbasetemp()
    if hasattr(request.config, "workerinput"):
        folder = folder.parent
    rows = [item.callspec.params["row"] for item in request.session.items
            if item.function is request.function]
    rows = [other for other in rows if other.event == row.event]
    with (folder / f"crossings-{row.event}.json").open("a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        if text := file.read():
            return Outcome(**json.loads(text)[row.name])
        try:
            outcomes = World(tmp_path, start_broker, rows).run(row.event)
        except SetupFailed:
            raise
        except (Exception, pytest.fail.Exception):  # noqa: BLE001 - no retry
            outcomes = {other.name: Outcome(error=traceback.format_exc())
                        for other in rows}
        json.dump(outcomes, file, default=dataclasses.asdict)
        return outcomes[row.name]


# Sorted by event, so that few workers wait for the same brokers.
@pytest.mark.parametrize("row", [as_case(row) for row in sorted(
    parse(TABLE.read_text()), key=lambda row: row.event)])
def test_a_row_has_its_ending(row, outcome):
    print(outcome.said, outcome.refusal, outcome.doctor, sep="\n")
    if outcome.error:
        pytest.fail(outcome.error, pytrace=False)
    found = judge(row, outcome)
    if is_known_fault(row, found):
        raise KnownFaultError(found)
    if found:
        pytest.fail("\n".join(found), pytrace=False)
