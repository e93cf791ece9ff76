"""Names and values that clients choose stay text: in reports, in the broker's
log and in spreadsheets."""
import codecs
import csv
import io
import json
import os
import pathlib
import pty
import re
import shlex
import subprocess
import unicodedata

import pytest

import calls
import clients
from group_calls import leave, reads, settle
from records import batch
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

EVIL = "\x1b[31m\x9b\u202e\r\nforged"
SHOWN = r"\x1b[31m\u009b\u202e\x0d\nforged"
CONTROLS = re.compile("[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


def run(*args, code=0):
    """The bytes of stdout; on failure, those of stderr."""
    done = subprocess.run([clients.PROGRAM, *map(str, args)], timeout=100,
                          capture_output=True, check=False)
    assert done.returncode == code, (args, done.stdout, done.stderr)
    return done.stderr if code else done.stdout


def report(*args, code=0):
    text = run(*args, code=code).decode()
    assert not CONTROLS.search(text), (args, text)
    return text


def on_terminal(*args):
    ours, theirs = pty.openpty()
    subprocess.run([clients.PROGRAM, *args], stdout=theirs, timeout=100,
                   check=True)
    text = b""
    while not text.endswith(b"\n"):
        text += os.read(ours, 4096)
    os.close(theirs)
    os.close(ours)
    return text.decode()


def width(text):
    return sum(2 if unicodedata.east_asian_width(c) == "W" else 1 for c in text)


def test_reports_and_the_log_escape_names(start_broker):
    broker = start_broker(**{"coordinator.initial_rebalance_delay": "0"})
    home = pathlib.Path(broker.handle) / "1"
    server, data = ("--server", broker.bootstrap), ("--data", home / "data")
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "t")
        calls.append(raw, "t", batch([EVIL.encode()]))
        members = {}
        for group in EVIL, "東京", "plain":
            assert calls.commit(raw, group, "t", 1) == 0
            members[group] = settle(raw, group, **reads("t"))

        lines = report("group", "list", *server).splitlines()
        assert len(lines) == 4 and any(SHOWN in line for line in lines)
        assert len({width(line.split("Stable")[0]) for line in lines[1:]}) == 1
        assert SHOWN in report("group", "describe", EVIL, *server)
        assert SHOWN in report("group", "delete", EVIL, "--yes", *data, code=1)
        leave(raw, EVIL, members[EVIL])
    for args in (("group", "reset", EVIL, "--to", "first", "--yes", *data),
                 ("group", "undo", EVIL, "--yes", *data),
                 ("sql", "select group_id from offsets", *data),
                 ("log", "dump", "--records", home / "data/log/t-0")):
        text = report(*args)
        assert SHOWN in text and "\nforged" not in text, args
    assert r"\x1b[31m" in report("topic", "list", "--" + EVIL, code=2)
    until(lambda: SHOWN in (home / "log").read_text())
    assert not CONTROLS.search((home / "log").read_bytes().decode())
    found = run("sql", "--json", "select value from records where topic = 't'",
                *data)
    assert json.loads(found) == {"value": EVIL}


def test_consume_is_exact_except_on_a_terminal(bootstrap, raw, topic, create):
    create(topic)
    value = b"\x1b[2J\xff\0\r\xe2\x80\xae"
    calls.append(raw, topic, batch([value]))
    args = ("consume", topic, "--from", "first", "--count", "1",
            "--server", bootstrap)
    assert run(*args) == value + b"\n"
    assert on_terminal(*args) == r"\x1b[2J\xff\x00\x0d\u202e" + "\r\n"


def test_a_stored_plugin_is_shown_exactly(start_broker, tmp_path):
    source = b"-- \x1b[31m \xe2\x80\xae\nreturn function() return 0 end\n"
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/zero.lua").write_bytes(source)
    config = tmp_path / "config.lua"
    config.write_text("topics = { t = { partitioner = 'zero' } }")
    broker = start_broker(CONFIG=str(config))
    assert run("plugin", "show", "zero", "--data", broker.dir()) == source


def test_the_mark_of_a_mistake_counts_columns(data_dir):
    told = report("sql", "--data", data_dir, "select '東京\x1b',\tnope", code=1)
    line, mark = told.splitlines()[-2:]
    assert width(line.split("nope")[0]) == mark.index("^")


def test_csv_has_three_styles(data_dir):
    query = ("select '=1+1' as \"@a\", -5 as n, x'ff00' as b,"
             " 1798183153334 as made_at, 'ä' as t")

    def sql(*options, code=0):
        return run("sql", *options, "--data", data_dir, query, code=code)

    rest = b',-5,"\xff\0",1798183153334,\xc3\xa4\n'
    assert sql("--csv") == b"'@a,n,b,made_at,t\n'=1+1" + rest
    assert sql("--csv", "--raw") == b"@a,n,b,made_at,t\n=1+1" + rest
    assert sql("--spreadsheet") == sql("--csv", "--spreadsheet") == (
        "\ufeff'@a,n,b,made_at,t\n"
        "'=1+1,-5,base64:/wA=,2026-12-25 07:19:13,ä\n").encode()
    assert b"needs --csv" in sql("--raw", code=2)
    assert b"exclude each other" in sql("--raw", "--spreadsheet", code=2)
    assert b"exclude each other" in sql("--json", "--spreadsheet", code=2)


def test_a_reset_reads_our_csv_back(start_broker, tmp_path):
    broker = start_broker()
    data = ("--data", broker.dir())
    groups = ["=1+1", "'=1+1", "'a", "-5", " a,\"b\";\r\n ", "base64:QQ==",
              "Müller", "{g", EVIL]
    with Connection(broker.bootstrap) as raw:
        calls.create(raw, "-t", 2)
        calls.append(raw, "-t", batch([b"x"] * 20))
        for offset, group in enumerate(groups):
            assert calls.commit(raw, group, "-t", offset) == 0
    query = ("select group_id, topic, partition, offset + 1 as offset,"
             " committed_at from offsets"
             " union all select 'new', '-t', 1, null, null")
    file = tmp_path / "offsets.csv"

    def check(*source):
        told = run("group", "reset", *source, "--dry-run", "--json", *data)
        rows = map(json.loads, told.splitlines())
        assert {(r["group"], r["topic"], r["offset"]) for r in rows} == {
            (group, "-t", offset + 1) for offset, group in enumerate(groups)}

    for style in ["--json"], ["--csv", "--raw"], ["--csv"], ["--spreadsheet"]:
        file.write_bytes(run("sql", *style, query, *data))
        check("--from-file", file)

    done = subprocess.run(
        [clients.PROGRAM, "group", "reset", "--from-file", "-",
         "--dry-run", *data], input=b"topic,partition,offset,group\n"
        b"-t,0,21,Muller\n-t,1,,Muller\n", capture_output=True, check=True)
    assert b'"Muller" does not exist' in done.stderr
    assert b"outside the stored records, such as 21 in line 2" in done.stderr
    assert b"skipped 1 row without an offset" in done.stderr

    # As Excel saves "Unicode Text", after somebody moved the columns.
    rows = list(csv.reader(io.StringIO(file.read_bytes().decode("utf-8-sig"),
                                       newline="")))
    rows[0] = [title.upper() for title in rows[0]]
    saved = io.StringIO(newline="")
    csv.writer(saved, dialect="excel-tab").writerows(r[::-1] for r in rows)
    file.write_bytes(codecs.BOM_UTF16_LE + saved.getvalue().encode("utf-16-le"))
    check("--from-file", file)


def test_the_hint_to_undo_suits_a_shell(data_dir, raw, topic, create):
    create(topic)
    calls.append(raw, topic, batch([b"x"]))
    for group in f"{topic}; echo 'x' $y", f"-{topic}":
        assert calls.commit(raw, group, topic, 1) == 0
        options = ("--yes", "--data", data_dir)
        told = report("group", "reset", *options, "--to", "first", "--", group)
        words = shlex.split(told.split("tidemark group undo ")[1])
        assert words[-1] == group
        run("group", "undo", *options, *words)
