"""The example of core/docs/consumer-groups.md works as it is printed."""
import contextlib

import pytest

from live_group import LiveGroup
from pages import Reader, blocks, section
from tutorial import Program

pytestmark = pytest.mark.ours

PAGE = "core/docs/consumer-groups.md"


def test_a_group_with_a_lua_assignor_moves_and_skips_no_record(
        tmp_path, start_broker):
    reader = Reader(tmp_path).serve(start_broker)
    bootstrap = reader.broker.bootstrap
    text = section("Move a running group", PAGE)
    reader.follow(text)
    program, = blocks(text, "python")
    (tmp_path / "member.py").write_text(
        program.replace("localhost:9092", bootstrap))

    with contextlib.ExitStack() as stack, \
            LiveGroup(bootstrap, "readings", 6, "meters") as group:
        workers = []

        def start(protocol):
            workers.append(stack.enter_context(
                Program(bootstrap, tmp_path / "member.py", protocol)))

        def restart(worker, classic):
            worker.ctrl_c()
            start("consumer")
            group.wait("converted", lambda: (found := group.describe()) and (
                found["GroupState"],
                sorted(member["MemberType"] for member in found["Members"])
            ) == ("Stable", [0] * classic + [1] * (3 - classic)))

        with group.writing():
            for _ in range(3):
                start("classic")
            group.wait("classic", lambda: group.is_classic("Stable", 3))
            reader.follow(section("Start with classic members", PAGE))
            restart(workers[0], classic=2)
            reader.follow(section("Restart the first member", PAGE))
            restart(workers[1], classic=1)
            restart(workers[2], classic=0)
        group.write()
        group.wait("all records read", lambda: set(group.written) <= {
            line.strip().encode() for one in workers for line in one.lines})
