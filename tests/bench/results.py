"""The rows that cases report: as tables, and in build/bench/results.json."""
import dataclasses
import json
import statistics
import sys

import verdicts
from options import OUT
from verdicts import Verdict

FILE = OUT / "results.json"


@dataclasses.dataclass
class Row:
    cells: dict[str, str]  # by the heading of their column
    samples: object  # the measured numbers, for the JSON file
    verdicts: list[Verdict] = dataclasses.field(default_factory=list)
    note: str = ""


def expect(found: object, wanted: object, what: str = "output") -> None:
    """Fails the case if a result is wrong."""
    if found != wanted:
        raise RuntimeError(
            f"{what}: expected {wanted!r:.80}, got {found!r:.80}")


def progress(text: str) -> None:
    print(f"    {text}", file=sys.stderr)


def short(value: float) -> str:
    """Three significant digits."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 1000 else f"{value:g}"


def spread(values: list[float]) -> str:
    """The median, with the range if the values differ."""
    middle, least, most = (short(pick(values))
                           for pick in (statistics.median, min, max))
    return middle if least == most else f"{middle} ({least} to {most})"


def table(rows: list[dict[str, str]]) -> str:
    """Markdown, without the columns that are empty."""
    columns = [name for name in rows[0] if any(row[name] for row in rows)]
    lines = [columns, ["---"] * len(columns),
             *([row[name] for name in columns] for row in rows)]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def save(name: str, result: dict) -> None:
    """Replaces the result of one case. Those of earlier runs stay."""
    saved = json.loads(FILE.read_text()) if FILE.exists() else {}
    cases = {**saved.get("cases", {}), name: result}
    draft = FILE.with_suffix(".new")
    draft.write_text(json.dumps({"cases": cases}, indent=1))
    draft.replace(FILE)
    FILE.with_suffix(".md").write_text("\n".join(
        f"## {name}\n\n{report(result)}" for name, result in cases.items()))


def verdicts_of(result: dict) -> list[Verdict]:
    return [verdict for row in result.get("rows", [])
            for verdict in row.get("verdicts", [])]


def report(result: dict) -> str:
    if "error" in result:
        return f"FAILED: {result['error']}\n"
    rows = result["rows"]
    return (table([row["cells"] for row in rows]) + "\n"
            + verdicts.lines(verdicts_of(result))
            + "".join(f"* note: {row['note']}\n"
                      for row in rows if row.get("note")))
