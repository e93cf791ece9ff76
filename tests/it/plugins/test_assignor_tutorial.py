"""The tutorial's assignor, and the examples of plugins/ASSIGNORS.md."""
import contextlib

import pytest

from assignors import stored_plan
from pages import Reader, page, section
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


def test_the_examples_of_the_page_work(tmp_path, start_broker):
    printed = Reader(tmp_path).serve(start_broker).follow(
        page("plugins/ASSIGNORS.md"))
    assert "Applied 1 change." in printed
    assert "1,000 partitions to 100 members" in printed
