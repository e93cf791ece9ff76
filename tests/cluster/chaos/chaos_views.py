"""The views of `make chaos`, and the verdict on their readers.

Each view shows the records of its source with a key that 7 divides. A reader
must get exactly these, whatever fails meanwhile."""
from reader_check import Problem

DIVISOR = 7
PLUGIN = f"""return {{ api = 1, on_fetch = function(record)
  if tonumber(record.key) % {DIVISOR} ~= 0 then return tm.drop("hidden") end
end }}"""
# The sources have moved records, a codec that changes, and transactions.
SOURCES = {"moved.some": "moved", "changed.some": "changed",
           "routed.some": "routed"}


def config(keys):
    """keys: all keys are below this number."""
    shown = ", ".join(f'"{key}"' for key in range(0, keys, DIVISOR))
    where = f"where = {{ key = {{ {shown} }} }}"
    rules = {"moved.some": where, "routed.some": where,
             "changed.some": 'serializers = { "sevens" }'}
    return "views = {}\n" + "".join(
        f'views["{name}"] = {{ from = "{source}", {rules[name]} }}\n'
        for name, source in SOURCES.items())


def check(source, view, end):
    """source, view: what was read of a partition below the offset `end`. Both
    map offsets to Stored."""
    problems = []
    for offset in sorted(o for o in source.keys() | view.keys() if o < end):
        stored, shown = source.get(offset), view.get(offset)
        matches = stored and int(stored.key) % DIVISOR == 0
        if matches and not shown:
            problems.append(Problem("skipped by a view", [], [stored]))
        elif shown and not (matches and shown[1:] == stored[1:]):
            problems.append(Problem("revealed by a view", [], [shown]))
    return problems
