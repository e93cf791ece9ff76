#!/usr/bin/env -S python3 -B
"""Rewrites the tables and the chart of the manual from results.

A table stands between `<!-- cases: NAME ... -->` and `<!-- end -->`. It stays
as it is unless all its cases have passed at full size."""
import argparse
import json
import pathlib
import re
import sys

import chart
import results
from options import ROOT

GUIDE = ROOT / "core/docs/performance.md"
PAGES = (GUIDE, ROOT / "core/docs/reference/benchmarks.md",
         ROOT / "tests/bench/FIGURES.md")
TABLE = re.compile(r"(<!-- cases: ([\w ]+) -->\n).*?(?=<!-- end -->)", re.S)
MACHINE = re.compile(r"(?<=<!-- machine -->\n).*?(?=<!-- end -->)", re.S)
CHART = re.compile(r"(?<=<!-- chart -->\n).*?(?=<!-- end -->)", re.S)
PICTURE = GUIDE.with_name("partitions.svg")
PICTURE_LINK = ("\n![Rate and CPU time of Tidemark and Kafka by the number of "
                f"partitions]({PICTURE.name})\n\n")


def block(names: list[str], cases: dict[str, dict]) -> str:
    rows = [row["cells"] for name in names for row in cases[name]["rows"]]
    settings: dict[str, list[str]] = {}
    for name in names:
        settings.setdefault(cases[name]["settings"], []).append(name)
    commands = "".join(f'    make bench {words}T="{" ".join(some)}"\n'
                       for words, some in settings.items())
    notes = {cases[name]["remark"] for name in names} - {""}
    return "\n".join(["", results.table(rows),
                      *(f"{note}\n" for note in sorted(notes)), commands, ""])


def rewrite(pages: list[str],
            cases: dict[str, dict]) -> tuple[list[str], list[str]]:
    """Returns the new pages, and the cases that have no usable result."""
    machines = {results.table([{"part": part, "this machine": text}
                               for part, text in case["machine"].items()])
                for case in cases.values()}
    if len(machines) > 1:
        sys.exit("the results are from different machines or versions: "
                 "run make bench again")
    missing = []

    def replace(found: re.Match) -> str:
        names = found[2].split()
        absent = [name for name in names if name not in cases]
        missing.extend(absent)
        return found[0] if absent else found[1] + block(names, cases)

    pages = [TABLE.sub(replace, page) for page in pages]
    machine = f"\n{machines.pop()}\n"
    if missing and MACHINE.search("".join(pages))[0] != machine:
        print("the tables that were kept are from another machine or version",
              file=sys.stderr)
    return [MACHINE.sub(lambda _: machine, page) for page in pages], missing


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", nargs="?", type=pathlib.Path,
                        default=results.FILE,
                        help="default: build/bench/results.json")
    file = parser.parse_args().results
    try:
        saved = json.loads(file.read_text())["cases"]
    except (OSError, ValueError, KeyError) as e:
        sys.exit(f"cannot read results from {file} ({e}): run make bench")
    cases = {name: case for name, case in saved.items()
             if case["is_full"] and "error" not in case}
    if not cases:
        sys.exit(f"{file} has no case that passed at full size: run make "
                 "bench without SHORT, SCALE and KAFKA")
    pages, missing = rewrite([path.read_text() for path in PAGES], cases)
    if all(name in cases for name in chart.CASES):
        PICTURE.write_text(chart.draw(cases))
        print(f"wrote {PICTURE.relative_to(ROOT)}")
        pages = [CHART.sub(PICTURE_LINK, page) for page in pages]
    for path, page in zip(PAGES, pages, strict=True):
        path.write_text(page)
        print(f"wrote {path.relative_to(ROOT)}")
    if missing:
        sys.exit("some tables were kept; they need "
                 f'make bench T="{" ".join(missing)}"')


if __name__ == "__main__":
    main()
