"""Assignors without a broker: plugin new, test, run and bench; tm.assign."""
import json
import subprocess

import pytest

from assignors import script
from clients import PROGRAM

GROUP = {"members": ["b", {"id": "a", "assigned": {"t": [2, 3, 4]}},
                     {"id": "c", "topics": ["u"]}],
         "topics": {"t": 5, "u": {"partitions": [{"lag": 7}]}}}


def plugin(folder, *args, status=0):
    done = subprocess.run([PROGRAM, "plugin", *args], cwd=folder, text=True,
                          capture_output=True, timeout=60, check=False)
    assert done.returncode == status, done
    return done.stderr if status else done.stdout


def run(folder, body, group=None, status=0):
    (folder / "p.lua").write_text(script(body))
    (folder / "g.json").write_text(group or json.dumps(GROUP))
    return plugin(folder, "run", "p.lua", "--group", "g.json", "--json",
                  status=status)


def test_a_new_assignor_is_checked_tested_run_and_measured(tmp_path):
    plugin(tmp_path, "new", "mine", "--kind", "assignor")
    assert "assignor" in plugin(tmp_path, "check", "mine")
    assert "2 passed, 0 failed" in plugin(tmp_path, "test", "mine")
    rows = plugin(tmp_path, "run", "mine", "--partitions", "4").splitlines()
    assert [row[-1] for row in rows[-4:]] == list("1232")
    cost = json.loads(plugin(tmp_path, "bench", "mine", "--members", "20",
                             "--partitions", "100", "--json"))
    assert (cost["members"], cost["partitions"], cost["moved"]) == (20, 100, 0)
    assert "at most 50000" in plugin(tmp_path, "run", "mine", "--partitions",
                                     "50001", status=1)


@pytest.mark.parametrize("plan,owners", [
    ("tm.assign.uniform(group, topics)", "ababac"),
    ("tm.assign.range(group, topics)", "aaabba"),
    ("tm.assign.sticky(group, topics)", "bbaaac"),
    ("tm.assign.balance(group, topics, function(p) return 9 ^ p.id end)",
     "bbbbac"),
    ("tm.assign.repair({ b = { t = { 2, 3, 4 } } }, group, topics)", "aabbbc"),
    ("{ a = { t = { 0, 0, 1.0, 2 } } }", "aaabbc"),
])
def test_plans(tmp_path, plan, owners):
    lines = run(tmp_path, f"return {plan}").splitlines()
    assert "".join(json.loads(line)["to"] for line in lines) == owners


def test_give_adds_to_a_decoded_list(tmp_path):
    lines = run(tmp_path, """
      local plan = tm.json.decode '{"a": {"t": [0]}, "b": {"t": [1, 2, 3]}}'
      tm.assign.give(plan, { id = "b" }, { topic = "t", id = 4 })
      return plan""").splitlines()
    assert "".join(json.loads(line)["to"] for line in lines)[:5] == "abbbb"


@pytest.mark.parametrize("plan,said", [
    ("{ a = { t = { 1 } }, b = { t = { 1 } } }", "t-1 given to both a and b"),
    ("{ c = { t = { 1 } } }", "t-1 given to c, which does not subscribe"),
    ("{ a = { v = { 0 } } }", "v-0 given to a, which does not subscribe"),
    ("{ a = { t = { 1 << 32 } } }", "t-4294967296 does not exist"),
    ("{ d = {} }", '"d", which is not a member\'s id'),
    ("{ {} }", "a number in place of a member's id"),
    ("{ a = 1 }", "a number in place of a member's topics"),
    ("{ a = { 1 } }", "a number in place of a topic's name"),
    ("{ a = { t = 1 } }", "a number in place of a list of partitions"),
    ("{ a = { t = topics.t.partitions } }", "a table in place of a partition"),
    ("nil, 'not today'", "not today"),
    ("tm.assign.uniform(group.members, topics)", 'no list "members"'),
    ("tm.assign.give({}, group.members[0], {})", "member expected, got nil"),
    ("tm.assign.balance(group, topics, function() return 1 / 0 end)",
     "a weight is inf"),
])
def test_mistakes_are_named(tmp_path, plan, said):
    told = run(tmp_path, f"return {plan}", status=1)
    assert said in told and "p.lua:" in told


@pytest.mark.parametrize("group,said", [
    ("{", "JSON"), ("[]", 'no list "members"'),
    ('{"members": []}', '"topics" is missing'),
    ('{"members": ["a", "a"], "topics": {}}', '"a" is listed twice'),
    ('{"members": [{}], "topics": {}}', 'has no "id"'),
    ('{"members": [], "topics": {"t": -1}}', "a number of partitions"),
])
def test_a_bad_group_file_is_refused(tmp_path, group, said):
    told = run(tmp_path, "return {}", group, status=1)
    assert said in told and "g.json: " in told
