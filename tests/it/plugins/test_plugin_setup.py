"""Loading a plugin: the encoding of its source, the log lines of init(), and
setup work that it postpones until the first records."""
import json
import random
import shutil
import subprocess

import pytest

import clients
from json_schema import PLUGIN, reasons

pytestmark = pytest.mark.ours

REMEDY = b"is not UTF-8 at line 2: save the file with the encoding UTF-8"


def tidemark(folder, *words, lines=b"{}\n"):
    return subprocess.run([clients.PROGRAM, *words], cwd=folder, input=lines,
                          capture_output=True, timeout=100, check=False)


def load_everywhere(folder, source):
    """Each finished command that reads the partitioner p.lua."""
    (folder / "p.lua").write_bytes(source)
    (folder / "config.lua").write_text(
        'plugins = { path = "." }\ntopics = { t = { partitioner = "p" } }\n')
    return [tidemark(folder, "plugin", "check", "p.lua"),
            tidemark(folder, "plugin", "run", "p.lua"),
            tidemark(folder, "config", "check")]


@pytest.mark.parametrize("line", [
    b'\nlocal city = "Z\xfcrich"', b"local city = [[\nZ\xfcrich]]",
    b'require "lib.city"'])
def test_a_string_that_is_not_utf8_is_refused(tmp_path, line):
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib/city.lua").write_bytes(b'\nreturn "Z\xfcrich"')
    for done in load_everywhere(tmp_path, line + b"\nreturn function() end"):
        assert done.returncode != 0
        assert (b"city.lua " if b"lib" in line else b"p.lua ") + REMEDY \
            in done.stderr


def test_comments_and_escapes_may_have_any_bytes(tmp_path):
    source = (b'-- "Z\xfcrich"\n--[[\xfc]]\n'
              b'return function() local _ = "\\xfc" end')
    for done in load_everywhere(tmp_path, source):
        assert done.returncode == 0, done


@pytest.mark.parametrize("ending", ["", 'error "no"'])
def test_run_prints_the_lines_of_init_once(tmp_path, ending):
    (tmp_path / "p.lua").write_text(f"""return {{ api = 1, kind = "partitioner",
      init = function() tm.log.warn "in init" {ending} end,
      partition = function() tm.log.warn "for a record" end }}""")
    said = tidemark(tmp_path, "plugin", "run", "p.lua").stderr
    assert said.count(b"in init") == 1
    assert said.count(b"for a record") == (0 if ending else 1)


def run_partitioner(folder, source, values):
    """The error of each record, or None."""
    shutil.copytree(PLUGIN.parent / "lib", folder / "lib")
    (folder / "p.lua").write_text(source)
    done = tidemark(folder, "plugin", "run", "p.lua", "--json",
                    lines="\n".join(values).encode() + b"\n")
    errors = [json.loads(line)["error"] for line in done.stdout.splitlines()]
    assert len(errors) == len(values), done
    return errors


def test_setup_has_its_own_limit_of_time(tmp_path):
    slow, wrong, after, endless = run_partitioner(tmp_path, """
      local function count(last) for _ = 1, last do end return 1, 2 end
      return function(_, _, _, record)
        if record.value == "wrong" then tm.setup(error, "wrong") end
        local last = record.value == "endless" and math.maxinteger or 3000000
        assert(select(2, tm.setup(tm.setup, count, last)) == 2)
        if record.value == "after" then count(30000000) end
      end""", ["slow", "wrong", "after", "endless"])
    assert slow is None
    assert "wrong" in wrong
    assert "took more than" in after
    assert "took more than" in endless


def test_a_partitioner_can_use_the_library_regex(tmp_path):
    luck = random.Random(1)
    values = ["".join(luck.choices("ab", k=12)) for _ in range(500)]
    assert not any(run_partitioner(tmp_path, """
      local regex = require "lib.regex"
      local all = { regex "^[a-z]{1,2000}(-x)?$" }
      for i = 11, 18 do all[#all + 1] = regex("a[ab]{" .. i .. "}$") end
      return function(_, _, _, record)
        for _, matches in ipairs(all) do matches(record.value) end
        assert(all[1] "ab" and not all[1](12))
        assert(all[2](record.value) == (record.value:sub(1, 1) == "a"))
      end""", values))


def with_patterns(count, pattern):
    return {"properties": {f"f{n}": {"pattern": pattern % (2000 + n)}
                           for n in range(count)}}


@pytest.mark.parametrize("schema, value", [
    ({"allOf": [{"if": {"properties": {"k": {"const": n}}}, "then": False}
                for n in range(2200)]}, {"k": "a"}),
    (with_patterns(20, "^[a-z]{1,%d}(-[a-z0-9]{1,64})?$"),
     {f"f{n}": "abc-1" for n in range(20)}),
    (with_patterns(150, r"^arn:[a-z-]*:s%d:[a-z0-9-]+:\d{12}:[\w/-]{1,64}$"),
     {f"f{n}": f"arn:aws:s{2000 + n}:eu-west-1:123456789012:thing/abc"
      for n in range(150)}),
], ids=["conditions", "long patterns", "many patterns"])
def test_compiling_a_schema_costs_records_no_time(schema, value):
    assert reasons(schema, [value] * 30) == [None] * 30


def test_a_rounding_error_is_named():
    why = "the value: must be a multiple of 0.01"
    hint = "; it has a rounding error, so round it before sending"
    assert reasons({"multipleOf": 0.01}, [19.99, 0.001, 0.1 + 0.2]) == [
        None, why, why + hint]
