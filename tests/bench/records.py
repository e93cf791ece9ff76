"""The table `records` of `tidemark sql` beside a plain loop in C: records.c."""
import subprocess
import tempfile
from collections.abc import Iterator

from options import OUT, SCALE, TMP
from results import Row, short

LOG_BYTES = 100_000_000
LIMIT_S = 300


def run() -> Iterator[Row]:
    with tempfile.TemporaryDirectory(dir=TMP) as folder:
        output = subprocess.check_output(
            [OUT / "records", folder, str(int(LOG_BYTES * SCALE))], text=True,
            timeout=LIMIT_S)
    rows: dict[str, Row] = {}
    for line in output.splitlines():
        query, size, *numbers = line.split("\t")
        rate, ratio, goal = map(float, numbers)
        row = rows.setdefault(query, Row({"query": f"`{query}`"}, {}))
        row.cells[f"{size} B: million rows a second"] = short(rate / 1e6)
        row.cells[f"{size} B: ratio to the loop"] = short(ratio)
        row.samples[size] = {"rate": rate, "ratio": ratio}
        if ratio < goal:
            row.missed.append(f"{query}, {size} B: ratio >= {goal:g}")
    yield from rows.values()
