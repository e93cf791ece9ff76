"""A broker whose groups have a Lua assignor, and their stored plans."""
import contextlib
import subprocess

import pytest

import clients
from consumers import Consumer, read_assignment
from plugin_folders import Folder
from suite import command_words
from wire import Connection

# No client makes this plan by itself.
UNEVEN = """local plan, members = {}, group.members
  for _, p in ipairs(tm.assign.each(group, topics)) do
    tm.assign.give(plan, p.id ~= 2 and members[2] or members[1], p)
  end
  return plan"""


def script(body):
    return f"return {{ api = 1, assign = function(group, topics)\n{body}\nend}}"


class Groups(Folder):
    """A broker with the topic t. Plugin x serves the groups x*."""

    def __init__(self, path, start_broker, stack):
        super().__init__(path, start_broker)
        self.stack = stack

    def declare(self, more="", **bodies):
        for name, body in bodies.items():
            self.plugin(name, script(body))
        self.config("topics = { t = { partitions = 4 } }\n"
                    "coordinator = { initial_rebalance_delay = '0ms' }\n"
                    "groups = {\n" + more + "".join(
                        f"['{n}*'] = {{ assignor = '{n}' }},\n"
                        for n in bodies) + "}\n")
        return self

    def connect(self):
        return self.stack.enter_context(Connection(self.broker.bootstrap))

    def consumer(self, group, topics=("t",), **how):
        return Consumer(self.connect(), group, topics, **how)

    def cli(self, *args):
        return subprocess.run(
            [clients.PROGRAM, *command_words(args)], text=True, check=True,
            capture_output=True, timeout=60).stdout

    def describe(self, group):
        return self.cli("group", "describe", group, "--server",
                        self.broker.bootstrap)

    def ask(self, verb, *more):
        return self.cli("plugin", verb, "--data", self.broker.dir(), *more)


@pytest.fixture
def groups(tmp_path, start_broker):
    with contextlib.ExitStack() as stack:
        yield Groups(tmp_path, start_broker, stack)


def stored_plan(raw, group, topic="t"):
    """The partitions of each member in the order of ids; [] in a rebalance."""
    found, = raw.call("DescribeGroups", 5, Groups=[group])["Groups"]
    return [read_assignment(m["MemberAssignment"]).get(topic, [])
            for m in sorted(found["Members"], key=lambda m: m["MemberId"])
            if found["GroupState"] == "Stable"]
