"""Draws the rate and the CPU time against the number of partitions, as SVG.

The background is transparent, and the colours suit light and dark pages."""
import math
import statistics
from collections.abc import Iterator

from results import short

PARTITIONS = (12, 100, 1000)
# The prefix of the cases' names for each row of panels.
ROWS = {"One broker": "partitions", "Three brokers": "cluster_partitions"}
CASES = [f"{prefix}{count}" for prefix in ROWS.values() for count in PARTITIONS]
# The title of each column of panels, and the divisor of its figure.
COLUMNS = {"rate": ("thousand records a second (higher is better)", 1000),
           "cpu_ns": ("µs of CPU a record (lower is better)", 1000)}
LINES = {"tidemark": ("Tidemark, synced", "#2f81f7", "none"),
         "kafka": ("Apache Kafka, not synced", "#d1690a", "6 4")}
GREY = "#768390"
WIDTH, HEIGHT = 420, 230  # of a panel
LEFT, RIGHT, TOP, BOTTOM = 60, 360, 55, 170  # of the points in a panel
LEGEND_HEIGHT = 36


def text(x: float, y: float, words: str, colour: str = GREY,
         anchor: str = "middle") -> str:
    return (f'<text x="{x:.0f}" y="{y:.0f}" fill="{colour}" '
            f'text-anchor="{anchor}">{words}</text>')


def line(name: str, points: list[tuple[float, float]]) -> str:
    _, colour, dashes = LINES[name]
    places = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    return (f'<polyline points="{places}" fill="none" stroke="{colour}" '
            f'stroke-width="2" stroke-dasharray="{dashes}"/>')


def share(value: float, values: list[float] | tuple[float, ...]) -> float:
    """Its place from 0 to 1 among the values, on a logarithmic scale."""
    span = math.log(max(values) / min(values))
    return math.log(value / min(values)) / span if span else 0.5


def panel(title: str, series: dict[str, list[float]]) -> Iterator[str]:
    """Each point has its value: above it for the higher line, else below."""
    values = [value for some in series.values() for value in some]
    xs = [LEFT + (RIGHT - LEFT) * share(n, PARTITIONS) for n in PARTITIONS]
    axis = BOTTOM + 26
    yield text(WIDTH / 2, 16, title)
    yield (f'<path d="M{LEFT - 40} {axis}H{RIGHT + 40}" stroke="{GREY}" '
           'stroke-opacity="0.5"/>')
    for x, count in zip(xs, PARTITIONS, strict=True):
        yield text(x, axis + 16, f"{count:,} partitions")
    for name, some in series.items():
        colour = LINES[name][1]
        points = [(x, BOTTOM - (BOTTOM - TOP) * share(value, values))
                  for x, value in zip(xs, some, strict=True)]
        yield line(name, points)
        for i, (x, y) in enumerate(points):
            _, highest = max((one[i], key) for key, one in series.items())
            yield f'<circle cx="{x:.0f}" cy="{y:.0f}" r="3.5" fill="{colour}"/>'
            yield text(x, y - 10 if highest == name else y + 19,
                       short(some[i]), colour)


def median(case: dict, figure: str, broker: str) -> float:
    return next(statistics.median(row["samples"]["runs"][broker])
                for row in case["rows"] if row["samples"]["figure"] == figure)


def draw(cases: dict[str, dict]) -> str:
    """`cases` are saved results, which must include all of CASES."""
    width = WIDTH * len(COLUMNS)
    height = LEGEND_HEIGHT + HEIGHT * len(ROWS)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" '
             f'height="{height}" viewBox="0 0 {width} {height}" '
             'font-family="sans-serif" font-size="13">']
    for i, (name, (title, colour, _)) in enumerate(LINES.items()):
        x = 20 + 190 * i
        parts += [line(name, [(x, 14), (x + 30, 14)]),
                  text(x + 38, 18, title, colour, "start")]
    parts.append(text(width - 20, 18, "logarithmic scales", anchor="end"))
    for row, (brokers, prefix) in enumerate(ROWS.items()):
        for column, (figure, (title, unit)) in enumerate(COLUMNS.items()):
            series = {name: [median(cases[f"{prefix}{n}"], figure, name) / unit
                             for n in PARTITIONS] for name in LINES}
            parts += [f'<g transform="translate({WIDTH * column} '
                      f'{LEGEND_HEIGHT + HEIGHT * row})">',
                      *panel(f"{brokers}: {title}", series), "</g>"]
    return "\n".join([*parts, "</svg>\n"])
