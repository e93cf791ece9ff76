"""Copies figures from the full tables into the README and the guide.

A summary stands between `<!-- summary: NAME -->` and `<!-- end -->`. It is made
from the tables that page.py has written, so it never shows another run.
"""
import re

SUMMARY = re.compile(r"(<!-- summary: (\w+) -->\n).*?(?=<!-- end -->)", re.S)
RATE, CPU, FAILOVER = "a second", "CPU ns each", "until the next write, ms"
# The README's text and unit; the case, work and figure of the full table.
HEADLINES = (
    ("Produce 100 B to 1 partition; both sync before they answer", "records/s",
     "durable100", "produce 100 B, synced", RATE),
    ("Produce 100 B to 100 partitions; by default only Tidemark syncs",
     "records/s", "partitions100", "produce to 100 partitions", RATE),
    ("Private memory of three idle brokers", "MiB",
     "cluster_start", "start on empty folders", "idle memory, private, MiB"),
    ("Failover after a leader's process is killed", "ms",
     "cluster_kill", "SIGKILL to the leader", FAILOVER),
    ("Failover after a leader goes silent, like a lost machine", "ms",
     "cluster_silent", "SIGSTOP to the leader, which is also the controller",
     FAILOVER),
)
WARMING_UP = " †"

Figures = dict[str, dict[str, list[str]]]  # Tidemark's and Kafka's


def read_table(text: str, case: str) -> Figures:
    """The table that has this case, by work and figure."""
    table = re.search(rf"<!-- cases:[\w ]* {case} [\w ]*-->\n(.*?)<!-- end -->",
                      text, re.S)
    titles, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]]
                        for line in re.findall(r"^\|.*", table[1], re.M))
    figures: Figures = {}
    work = ""
    for cells in rows:
        row = dict(zip(titles, cells, strict=True))
        work = row["work"] or work
        figures.setdefault(work, {})[row["figure"]] = [
            row["Tidemark"], row["Kafka"]]
    return figures


def headlines(text: str) -> list[list[str]]:
    rows = [["work", "Tidemark", "Apache Kafka"]]
    for title, unit, case, work, figure in HEADLINES:
        figures = read_table(text, case)
        if work not in figures:
            title += "; Kafka was still warming up"
            work += WARMING_UP
        rows.append([title, *(f"{value} {unit}"
                              for value in figures[work][figure])])
    return rows


def one_partition(text: str) -> list[list[str]]:
    return [["work", "Tidemark, a second", "Kafka, a second",
             "Tidemark, CPU ns each", "Kafka, CPU ns each"],
            *([work, *figures[RATE], *figures[CPU]] for work, figures
              in read_table(text, "produce100").items())]


def rewrite(pages: list[str]) -> list[str]:
    """Returns the pages with summaries that fit their tables."""
    makers = {"headlines": headlines, "one_partition": one_partition}

    def replace(found: re.Match) -> str:
        titles, *rows = makers[found[2]]("".join(pages))
        lines = "".join(f"| {' | '.join(row)} |\n"
                        for row in (titles, ["---"] * len(titles), *rows))
        return f"{found[1]}\n{lines}\n"

    return [SUMMARY.sub(replace, page) for page in pages]
