"""Queries of JSON records in `tidemark sql`, and in DuckDB with one thread on
the same records as a file. DuckDB's time leaves out its start."""
import json
import os
import pathlib
import random
import statistics
import subprocess
import tempfile
from collections.abc import Iterator

import ask
import brokers
import growth
from options import OUT, PAIRS, SCALE, TMP
from results import Row, expect, progress, spread
from verdicts import at_most

DUCKDB = "duckdb==2.0.1"
RECORDS, COUNTRIES, RATIO_MAX, LIMIT_S = 2_000_000, 20, 3, 600
# A title, and the parts of the query before FROM and after WHERE.
QUERIES = (
    ("count", "count(*)", ""),
    ("filter by a field", "count(*)", "and {country} = 'C7'"),
    ("top ten", "{id}, {total}", "order by 2 desc, 1 limit 10"),
    ("count by a field", "{country}, count(*)", "group by 1 order by 1"),
)
FIELDS = ("id", "country", "total")
REFERENCE = """
import duckdb, json, sys, time
db = duckdb.connect(config={"threads": 1,
                            "autoinstall_known_extensions": False})
db.execute("set enable_progress_bar = false")
began = time.process_time()
rows = db.execute(sys.argv[1]).fetchall()
print(json.dumps([time.process_time() - began, rows]))
"""


def install() -> pathlib.Path:
    """Returns a Python that has DuckDB."""
    folder = OUT / "duckdb"
    if not folder.exists():
        subprocess.run(["python3", "-m", "venv", folder], check=True)
    subprocess.run([folder / "bin/pip", "install", "-q",
                    "--disable-pip-version-check", DUCKDB], check=True)
    return folder / "bin/python"


def write(path: pathlib.Path) -> None:
    luck = random.Random(1)
    with path.open("w") as file:
        for n in range(int(RECORDS * SCALE)):
            file.write(
                f'{{"id":{n},"customer":"c{luck.randrange(10**5):06}",'
                f'"country":"C{luck.randrange(COUNTRIES)}",'
                f'"total":{luck.randrange(20_000) / 4},'
                '"created":"2026-12-10T10:00:00Z",'
                f'"items":[{{"sku":"s{n % 9973:04}","count":{n % 9}}}],'
                '"note":"leave it at the front door"}\n')


def ours(folder: str, results: str, rest: str) -> tuple[float, list]:
    """Returns the CPU seconds and the rows."""
    query = f"select {results} from records where topic = 'orders' {rest}"
    before = os.times()
    output = subprocess.check_output(
        [brokers.TIDEMARK, "sql", "--json", "--timeout", f"{LIMIT_S}s",
         "--data", folder,
         query.format(**{name: f"value ->> '{name}'" for name in FIELDS})])
    after = os.times()
    return (after.children_user - before.children_user
            + after.children_system - before.children_system,
            [list(json.loads(line).values()) for line in output.splitlines()])


def theirs(python: pathlib.Path, path: pathlib.Path, results: str,
           rest: str) -> list:
    """The same for DuckDB."""
    query = f"select {results} from '{path.name}' where true {rest}"
    return json.loads(subprocess.check_output(
        [python, "-c", REFERENCE,
         query.format(**{name: name for name in FIELDS})],
        cwd=path.parent, timeout=LIMIT_S))


def run() -> Iterator[Row]:
    python = install()
    with growth.starter() as start, \
            tempfile.TemporaryDirectory(dir=TMP) as folder:
        broker, path = start(), pathlib.Path(folder) / "orders.json"
        write(path)
        ask.create_topic(broker.port, "orders", {}, 1)
        subprocess.run(["kcat", "-b", broker.boot, "-P", "-t", "orders", "-l",
                        path], check=True, timeout=LIMIT_S)
        for title, *parts in QUERIES:
            progress(title)
            pairs = []
            for _ in range(PAIRS):
                seconds, rows = ours(broker.dir, *parts)
                reference, wanted = theirs(python, path, *parts)
                expect(rows, wanted, title)
                pairs.append((seconds, reference))
            ratios = [a / b for a, b in pairs]
            yield Row({"query": title,
                       "CPU seconds": spread([a for a, _ in pairs]),
                       "DuckDB": spread([b for _, b in pairs]),
                       "ratio": spread(ratios)}, pairs,
                      at_most(statistics.median(ratios), RATIO_MAX,
                              f"{title}: ratio"))
