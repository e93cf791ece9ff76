"""The table `records` of `tidemark sql` beside a plain loop in C: records.c."""
import subprocess
import tempfile
from collections.abc import Iterator

from options import OUT, SCALE, TMP
from results import Row, short
from verdicts import Guard, at_least

LOG_BYTES = 100_000_000
LIMIT_S = 300
# For each query of records.c: its name, and the least ratio by size of value.
BOUNDS = (
    ("count", {"100": Guard(0.337), "1024": Guard(1.46)}),
    ("sum", {"100": Guard(0.381), "1024": Guard(0.603)}),
    ("three columns", {"100": Guard(0.102), "1024": 0.13}),
    ("like", {"100": Guard(0.0719), "1024": 0.035}),
    ("json_extract", {"100": 0.03, "1024": 0.035}),
)


def run() -> Iterator[Row]:
    with tempfile.TemporaryDirectory(dir=TMP) as folder:
        output = subprocess.check_output(
            [OUT / "records", folder, str(int(LOG_BYTES * SCALE))], text=True,
            timeout=LIMIT_S)
    rows: dict[str, Row] = {}
    for line in output.splitlines():
        query, size, *numbers = line.split("\t")
        rate, ratio = map(float, numbers)
        row = rows.setdefault(query, Row({"query": f"`{query}`"}, {}))
        row.cells[f"{size} B: million rows a second"] = short(rate / 1e6)
        row.cells[f"{size} B: ratio to the loop"] = short(ratio)
        row.samples[size] = {"rate": rate, "ratio": ratio}
    for row, (name, bounds) in zip(rows.values(), BOUNDS, strict=True):
        for size, least in bounds.items():
            row.verdicts += at_least(row.samples[size]["ratio"], least,
                                     f"{name}, {size} B: rate, x the loop")
        yield row
