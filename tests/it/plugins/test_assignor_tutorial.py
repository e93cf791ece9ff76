"""The tutorial's assignor."""
import contextlib

import pytest

from assignors import stored_plan
from pages import Reader, section
from tutorial import Program, register
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours


def test_three_consumers_follow_ten_lines_of_lua(tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    plan = reader.follow(section("Assign partitions to consumers"))
    assert [row[-1] for row in plan.splitlines()[-4:]] == list("1233")
    bootstrap = reader.broker.bootstrap
    with contextlib.ExitStack() as stack, Connection(bootstrap) as raw:
        crew = [stack.enter_context(Program(bootstrap, "consumer.py", "crew"))
                for _ in range(3)]
        until(lambda: len(stored_plan(raw, "crew", "users")) == 3, 90)
        reader.follow(section("Attach the assignor"))
        until(lambda: stored_plan(raw, "crew", "users") == [[0], [1], [2, 3]],
              120)
        reader.follow(section("See the result"))
        register(bootstrap, 100)
        until(lambda: sum(len(one.lines) for one in crew) >= 100, 120)
        assert sorted(sorted(one.partitions()) for one in crew) == [
            ["users/0"], ["users/1"], ["users/2", "users/3"]]
