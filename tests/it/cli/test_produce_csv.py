"""tidemark produce --csv, without a schema."""
import csv
import io
import itertools
import json
import random

import pytest

from serving import serving
from waiting import until

pytestmark = pytest.mark.ours

CLEAN = ('id,home.zip,name,price,paid,home.note\n'
         '1,12345,Zoë €,1234.50,true,"a ""b""\n\nc"\n'
         '2,007,Bob,-3,FALSE,\n')
VALUES = [
    r'{"id":1,"home":{"zip":"12345","note":"a \"b\"\n\nc"},"name":"Zoë €",'
    '"price":1234.50,"paid":true}',
    '{"id":2,"home":{"zip":"007","note":null},"name":"Bob","price":-3,'
    '"paid":false}']
SAVED = {
    **{name: CLEAN.encode(name) for name in
       ("utf-8", "utf-8-sig", "utf-16", "utf-16-be", "cp1252")},
    "crlf": CLEAN.replace("\n", "\r\n"),
    "cr": CLEAN.replace("\n", "\r"),
    "no last line end": CLEAN[:-1],
    "tabs": CLEAN.replace(",", "\t"),
    "German": CLEAN.replace(",", ";").replace(".50", ",50"),
    "sep=": "sep=:\n" + CLEAN.replace(",", ":"),
    "spaces": CLEAN.replace(",", " , "),
    "quoted numbers": CLEAN.replace("\n2,", '\n"2",'),
    "empty rows": "\n" + CLEAN.replace("\n2,", "\n \n,,,,,\n2,") + "\n\n",
    "joined files": CLEAN.replace("\n2,", f"\n\ufeff{CLEAN.split()[0]}\n2,"),
}
TOPICS = (f"t{n}" for n in itertools.count())


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("csv"), {}) as one:
        yield one


def produce(site, content, *flags, code=0):
    """The stored records; after a failure, the message."""
    topic = next(TOPICS)
    (site.path / "a.csv").write_bytes(
        content.encode() if isinstance(content, str) else content)
    said = site.run("produce", topic, "--csv", "a.csv", "--partition", 0,
                    *flags, code=code)[1]
    assert ("created topic" in said) == (code == 0)
    return said if code else site.consume(topic)


def values(rows):
    return [json.loads(row["value"]) for row in rows]


@pytest.mark.parametrize("how", SAVED)
def test_a_file_gives_the_same_records_however_it_is_saved(site, how):
    rows = produce(site, SAVED[how], "--key-column", "home.zip")
    assert [row["value"] for row in rows] == VALUES
    assert [row["key"] for row in rows] == ["12345", "007"]


def test_the_output_of_sql_loses_its_guards_against_formulas(site):
    cells = {"-a": "+49 30 123", "b": "'=1", "c": "'tis", "d": "-1 2"}
    content = site.run("sql", "--csv", "select " + ", ".join(
        "'{}' as [{}]".format(text.replace("'", "''"), name)
        for name, text in cells.items()))[0]
    assert "'+49 30 123" in content
    rows = produce(site, content, "--key-column=-a")
    assert values(rows) == [cells] and rows[0]["key"] == "+49 30 123"
    said = site.run("produce", "guarded", "--csv", "a.csv")[1]
    assert said.count("removed the apostrophe") == 1


def test_numbers_keep_their_digits(site):
    rows = produce(site, "a;b;c;d\n-.125;+1,50;1.0E+400;0.1234567890123456789")
    assert rows[0]["value"] == (
        '{"a":-0.125,"b":1.50,"c":1.0E+400,"d":0.1234567890123456789}')


def test_one_code_keeps_its_whole_column_as_text(site):
    codes = ["-01", "+4930123", "12E3", "9007199254740993", "5"]
    rows = produce(site, "a,b,c,d,No.\n1,1,1,1,1\n" + ",".join(codes),
                   "--text", "No.", "--key-column", "a", "--key-column", "C")
    assert [list(one.values()) for one in values(rows)] == [["1"] * 5, codes]
    assert rows[1]["key"] == '{"a":"-01","c":"12E3"}'


@pytest.mark.parametrize("content, message", [
    ('a,b\n1,"x\ny"\n2,x\nn/a,x', 'line 5: column "a": "n/a" is not a number;'
     " correct it, or keep the column as text with --text a"),
    ('a\n5\n"1,234.5"\n"-25,000"', 'line 3: column "a": "1,234.5" is not a'),
    ("a;b\n5;x\n1\xa0234,5;x", "is not a number"),
    ("a\ntrue\nfalse\nmaybe", '"maybe" is not true or false'),
    ("a;b\n1.234;x", "thousands separator"),
    ("a\tb\n1,234\tx", "thousands separator"),
    ("a,b\n1,2\n3", "line 3: the row has 1 cell, but the header in line 1"),
    ("a,b\n1,234.5,", "line 2: the row has 3 cells"),
    ("a\n\nb;c\n1;2", "remove any lines above the header"),
    ("a,\nb,c\n1,2", 'line 2: column 2 has "c", but no name'),
    ('a,b\n1,"x\n2,y\n', "line 2: column 2 has a quote that is not closed"),
    ("a,b,b\n", 'both fill the field "b"'),
    ("a,b.c,b\n", 'both fill the field "b"'),
    ("a,a.b\n", 'both fill the field "a"'),
    ("a,b\n,1", 'line 2: column "a" is empty, but it is the key'),
    ("b,c\n", 'no column "a"'),
    ("Ada,36\n", "begin the file with a row of names"),
    ('{"a":1}\n', "leave out --csv"),
    ("PK\3\4", "workbook"),
    ("\n", "the input is empty"),
    ("a\nМосква".encode("cp1251"), "line 2: column 1 is not UTF-8"),
    ("a\nMüller".encode("mac-roman"), "line 2: column 1 is not UTF-8"),
    (b"a\n\xc3\xbc\n\xfc", "line 3: column 1 has another encoding"),
    pytest.param("a" + "," * 20000, "more than 16384 cells", id="wide"),
])
def test_a_bad_row_is_named_and_nothing_is_written(site, content, message):
    said = produce(site, content, "--key-column", "a", code=1)
    assert message in said and "nothing was written" in said


def test_options_that_do_not_combine_name_the_right_one(site):
    assert "--key-column" in produce(site, CLEAN, "--keys", ",", code=2)
    assert "one file" in produce(site, CLEAN, "b.csv", code=2)
    assert "need --csv" in site.run("produce", "t", "--text=a", code=2)[1]


def test_random_cells_survive_the_borders_of_reads(site):
    luck = random.Random(1)
    rows = [{name: "".join(luck.choices('x,;"\n é😀', k=size))
             for name in "ab"} | {"code": str(size)}
            for size in [*luck.choices(range(1, 90), k=2000), 100_000]]
    rows[-1]["code"] = "007"
    text = io.StringIO()
    writer = csv.DictWriter(text, list(rows[0]), quoting=csv.QUOTE_ALL)
    writer.writeheader()
    writer.writerows(rows)
    assert values(produce(site, text.getvalue().encode("utf-16"))) == rows
    site.run("produce", "piped", "--csv", "--partition", 0, "--text", "code",
             data=text.getvalue())
    assert values(site.consume("piped")) == rows


def test_an_open_pipe_is_sent_and_its_types_stay(site):
    site.run("topic", "create", "live", "--partitions", 1)
    with site.spawn("produce", "live", "--csv") as process:
        process.stdin.write('n,t\n1,a\n2,"b\n')
        process.stdin.flush()
        until(lambda: site.consume("live"))
        out, said = process.communicate('c"\n007,d\n8,e\n', timeout=60)
    assert (process.returncode, out) == (1, '2 records to topic "live"\n')
    assert '"007" would lose' in said and "--from-line 5" in said
    site.run("produce", "live", "--csv", "--from-line", 5,
             data='n,t\nbroken\n2,"b\nc"\n7,d\n8,e\n')
    assert [one["n"] for one in values(site.consume("live"))] == [1, 2, 7, 8]
