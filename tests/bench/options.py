"""The folders of a run, and its settings from the environment."""
import math
import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
OUT = ROOT / "build/bench"
TMP = OUT / "tmp"


def switch(name: str, default: bool) -> bool:
    return os.environ.get(name, str(int(default))) != "0"


def number(name: str, default: float, least: float) -> float:
    text = os.environ.get(name, str(default))
    try:
        if least <= float(text) < math.inf:
            return float(text)
    except ValueError:
        pass
    sys.exit(f"{name}={text}: expected a number of at least {least}")


SHORT = switch("SHORT", False)
PAIRS = int(number("PAIRS", 1 if SHORT else 3, least=1))
# Cases whose turns are long get one, unless PAIRS is set.
LONG_PAIRS = int(number("PAIRS", 1, least=1))
SCALE = number("SCALE", 0.1 if SHORT else 1, least=0.01)
WARM_S = number("WARM", 0 if SHORT else 60, least=0)
WITH_KAFKA = switch("KAFKA", not SHORT)
FIFO = switch("FIFO", False)
# Divides the numbers of topics, partitions and members.
SHRINK = 10 if SHORT else 1
