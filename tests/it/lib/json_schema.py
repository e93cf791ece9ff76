"""Runs the plugin json-schema without a broker.

As a program, it runs the public JSON-Schema-Test-Suite, which is not part of
this repository: `json_schema.py FOLDER`, where FOLDER has draft7 and its like.
It lists the refused schemas and the wrong verdicts, and fails for the latter.
"""
import collections
import json
import os
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("TIDEMARK", ROOT / "build/tidemark")
PLUGIN = ROOT / "plugins/json-schema.lua"
DRAFTS = {
    "draft4": "http://json-schema.org/draft-04/schema#",
    "draft6": "http://json-schema.org/draft-06/schema#",
    "draft7": "http://json-schema.org/draft-07/schema#",
    "draft2019-09": "https://json-schema.org/draft/2019-09/schema",
    "draft2020-12": "https://json-schema.org/draft/2020-12/schema",
}


class Refused(Exception):
    """The schema does not load."""


def run(schema, lines=b"", check_formats=True):
    """The finished `plugin run`. The schema is a value, or bytes of JSON."""
    if not isinstance(schema, bytes):
        schema = json.dumps(schema, separators=(",", ":")).encode()
    return subprocess.run(
        [PROGRAM, "plugin", "run", PLUGIN, "--json", "--records", "--option",
         b"schema=" + schema, "--option",
         f"check_formats={json.dumps(check_formats)}"],
        input=lines, capture_output=True, timeout=100, check=False)


def reasons(schema, values, check_formats=True):
    """For each value, None if it is kept, or else why it is rejected."""
    lines = "".join(json.dumps({"value": json.dumps(value)}) + "\n"
                    for value in values)
    done = run(schema, lines.encode(), check_formats)
    if not done.stdout and done.returncode != 0:
        raise Refused(done.stderr.decode())
    assert done.returncode == 0, done
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(rows) == len(values), done
    return [row["reason"].split(": ", 1)[1] if row["verdict"] == "reject"
            else None for row in rows]


def run_group(path, group, counts):
    schema, tests = group["schema"], group["tests"]
    place = f"{path.parent.name}/{path.name}: {group['description']}"
    if isinstance(schema, bool):
        schema = {"allOf": [schema]}  # the option must be an object
    try:
        # format.json expects that `format` has no effect.
        found = reasons({"$schema": DRAFTS[path.parent.name], **schema},
                        [test["data"] for test in tests],
                        check_formats=path.name != "format.json")
    except Refused as error:
        counts["refused"] += len(tests)
        print(f"refused {place}: {str(error).splitlines()[0].split(': ')[-1]}")
        return
    for test, reason in zip(tests, found, strict=True):
        is_right = (reason is None) == test["valid"]
        counts["passed" if is_right else "wrong"] += 1
        if not is_right:
            print(f"WRONG {place}: {test['description']}: {reason}")


def main(folder):
    counts = collections.Counter()
    for draft in DRAFTS:
        for path in sorted((folder / draft).glob("*.json")):
            for group in json.loads(path.read_bytes()):
                run_group(path, group, counts)
    print(f"{counts['passed']} passed, {counts['refused']} refused, "
          f"{counts['wrong']} wrong")
    return 1 if counts["wrong"] or not counts["passed"] else 0


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit(main(pathlib.Path(sys.argv[1])))
