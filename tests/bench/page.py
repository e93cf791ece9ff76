#!/usr/bin/env -S python3 -B
"""Rewrites the tables and the chart of the manual from results.

A table stands between `<!-- cases: NAME ... -->` and `<!-- end -->`. It stays
as it is unless all its cases have passed at full size. While any table stays,
so does the table of the machine, and each new table says how its own differs.
The table of verdicts gets new rows for the cases of each new table.
"""
import argparse
import json
import pathlib
import re
import sys
import textwrap

import chart
import results
import summaries
import verdicts
from options import ROOT

GUIDE = ROOT / "core/docs/performance.md"
PAGES = (GUIDE, ROOT / "core/docs/reference/benchmarks.md",
         ROOT / "tests/bench/FIGURES.md", ROOT / "README.md")
TABLE = re.compile(r"(<!-- cases: ([\w ]+) -->\n).*?(?=<!-- end -->)", re.S)
MACHINE = re.compile(r"(?<=<!-- machine -->\n).*?(?=<!-- end -->)", re.S)
CHART = re.compile(r"(?<=<!-- chart -->\n).*?(?=<!-- end -->)", re.S)
PICTURE = GUIDE.with_name("partitions.svg")
PICTURE_LINK = ("\n![Rate and CPU time of Tidemark and Kafka by the number of "
                f"partitions]({PICTURE.name})\n\n")


def block(names: list[str], cases: dict[str, dict], note: str) -> str:
    rows = [row["cells"] for name in names for row in cases[name]["rows"]]
    settings: dict[str, list[str]] = {}
    for name in names:
        settings.setdefault(cases[name]["settings"], []).append(name)
    commands = "".join(f'    make bench {words}T="{" ".join(some)}"\n'
                       for words, some in settings.items())
    notes = {note, *(cases[name]["remark"] for name in names)} - {""}
    return "\n".join(["", results.table(rows),
                      *(f"{note}\n" for note in sorted(notes)), commands, ""])


def machine_note(machine: dict[str, str], stated: str) -> str:
    """Names the parts that differ from the stated table of the machine."""
    parts = [f"{part}: {text}" for part, text in machine.items()
             if f"| {part} | {text} |" not in stated]
    return textwrap.fill(f"Measured on another set-up ({'; '.join(parts)}).",
                         120) if parts else ""


def rewrite(pages: list[str],
            cases: dict[str, dict]) -> tuple[list[str], list[str]]:
    """Returns the new pages, and the cases that have no usable result."""
    machine, *others = (case["machine"] for case in cases.values())
    if any(other != machine for other in others):
        sys.exit("the results are from different machines or versions: "
                 "run make bench again")
    missing = [name for _, names in TABLE.findall("".join(pages))
               for name in names.split() if name not in cases]
    if not missing:
        stated = results.table([{"part": part, "this machine": text}
                                for part, text in machine.items()])
        pages = [MACHINE.sub(lambda _: f"\n{stated}\n", page) for page in pages]
    note = machine_note(machine, MACHINE.search("".join(pages))[0])
    judged = {}

    def replace(found: re.Match) -> str:
        names = found[2].split()
        if any(name in missing for name in names):
            return found[0]
        # Results that were saved without verdicts must not erase any.
        judged.update({name: results.verdicts_of(cases[name]) for name in names
                       if "verdicts" in cases[name]["rows"][0]})
        return found[1] + block(names, cases, note)

    if all(name in cases for name in chart.CASES):
        link = PICTURE_LINK + (f"{note}\n\n" if note else "")
        pages = [CHART.sub(lambda _: link, page) for page in pages]
    pages = [TABLE.sub(replace, page) for page in pages]
    pages = [verdicts.rewrite(page, judged) for page in pages]
    return summaries.rewrite(pages), missing


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", nargs="?", type=pathlib.Path,
                        default=results.FILE,
                        help="default: build/bench/results.json")
    parser.add_argument("--only", nargs="+", metavar="CASE",
                        help="rewrite only the tables of these cases")
    args = parser.parse_args()
    file, only = args.results, args.only
    try:
        saved = json.loads(file.read_text())["cases"]
    except (OSError, ValueError, KeyError) as e:
        sys.exit(f"cannot read results from {file} ({e}): run make bench")
    cases = {name: case for name, case in saved.items()
             if case["is_full"] and "error" not in case
             and name in (only or saved)}
    if not cases:
        sys.exit(f"{file} has no case that passed at full size: run make "
                 "bench without SHORT, SCALE and KAFKA")
    pages, missing = rewrite([path.read_text() for path in PAGES], cases)
    if all(name in cases for name in chart.CASES):
        PICTURE.write_text(chart.draw(cases))
        print(f"wrote {PICTURE.relative_to(ROOT)}")
    for path, page in zip(PAGES, pages, strict=True):
        path.write_text(page)
        print(f"wrote {path.relative_to(ROOT)}")
    if only:
        asked = [name for _, names in TABLE.findall("".join(pages))
                 if set(only) & set(names.split()) for name in names.split()]
        missing = sorted({*only, *asked} - set(cases))
    if missing:
        sys.exit("some tables were kept; they need "
                 f'make bench T="{" ".join(missing)}"')


if __name__ == "__main__":
    main()
