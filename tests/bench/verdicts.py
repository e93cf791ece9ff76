"""Judges figures against goals and guards, and reports the verdicts.

A bound is a goal, unless it is a Guard. "Goals and guards" in FIGURES.md says
which to choose, and gives the reason for ALLOWANCE."""
import collections
import re

ALLOWANCE = 1.4  # a guard holds up to this factor beyond its recorded figure
WORDS = REGRESSION, MISSED, HOLDS, MET = (
    "REGRESSION", "GOAL MISSED", "guard holds", "goal met")
TABLE = re.compile(r"(?<=<!-- verdicts -->\n).*?(?=<!-- end -->)", re.S)

Verdict = tuple[str, str, float]  # one of WORDS, the bound as text, the figure


class Guard(float):
    """A recorded figure, in the place of a goal whose miss no user feels."""
    allowance: float

    def __new__(cls, figure: float, allowance: float = ALLOWANCE) -> "Guard":
        guard = super().__new__(cls, figure)
        guard.allowance = allowance
        return guard


def judge(value: float, bound: float, holds: bool, text: str) -> list[Verdict]:
    if isinstance(bound, Guard):
        return [(HOLDS if holds else REGRESSION, text, value)]
    return [(MET if holds else MISSED, text, value)]


def number(value: float) -> str:
    return f"{float(f'{value:.3g}'):,.10g}"


def at_most(value: float, bound: float, what: str) -> list[Verdict]:
    """For Row.verdicts."""
    most = bound * bound.allowance if isinstance(bound, Guard) else bound
    return judge(value, bound, value <= most, f"{what} <= {number(most)}")


def at_least(value: float, bound: float, what: str) -> list[Verdict]:
    """For Row.verdicts."""
    least = bound / bound.allowance if isinstance(bound, Guard) else bound
    return judge(value, bound, value >= least, f"{what} >= {number(least)}")


def lines(verdicts: list[Verdict]) -> str:
    return "".join(f"* {word}: {text} (measured: {number(value)})\n"
                   for word, text, value in verdicts)


def summary(cases: dict[str, list[Verdict]]) -> str:
    """Counts the verdicts, and names the cases that need attention."""
    names = collections.defaultdict(list)
    for name, verdicts in cases.items():
        for word, _, _ in verdicts:
            names[word].append(name)
    return "\n".join(
        f"{word}: {len(names[word])}"
        + (f" (in {' '.join(dict.fromkeys(names[word]))})"
           if names[word] and word in (REGRESSION, MISSED) else "")
        for word in reversed(WORDS))


def rewrite(page: str, cases: dict[str, list[Verdict]]) -> str:
    """Replaces the rows of these cases in the page's table of verdicts. The
    table leaves out goals that are met."""
    def replace(found: re.Match) -> str:
        old = re.findall(r"^\| (.+?) \| `(\w+)` \| (.+) \|$", found[0], re.M)
        rows = [row for row in old if row[1] not in cases] + [
            (word, name, text) for name, verdicts in cases.items()
            for word, text, _ in verdicts if word != MET]
        rows.sort(key=lambda row: (WORDS.index(row[0]), row[1]))
        return "\n| verdict | case | bound |\n| --- | --- | --- |\n" + "".join(
            f"| {word} | `{name}` | {text} |\n"
            for word, name, text in rows) + "\n"

    return TABLE.sub(replace, page, count=1)
