#!/usr/bin/env python3
"""unreached.py BASE 'FILE...' 'TESTS...': lists refusals that no test reaches.

It looks at the C files of core/ that are named, or else at those that differ
from the commit BASE. TESTS are paths below tests/, such as `it/mirrors` or
`unit/tools/mirror`; without any, it runs the gate's cases of DEFAULT_TESTS.

The program is built below OUT from copies of these files. There, each refusal
sets the byte of its line in a mapped file. Unlike gcov's counters, these bytes
survive a kill -9, which ends most brokers of the tests.
"""
import os
import pathlib
import re
import subprocess
import sys

OUT = pathlib.Path("build/unreached")
DEFAULT_TESTS = "unit", "it", "crash", "cluster"

NOT_CODE = re.compile(
    r"""/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|^#(\\\n|[^\n])*""",
    re.S | re.M)
FUNCTION = re.compile(r"^{$.*?^}$", re.S | re.M)
STATIC = re.compile(r"^ +static [^;]*;", re.M)

# The three kinds of refusals.
ERROR_CODE = re.compile(r"(?:\breturn|\?| :| =)\s+(ERR_(?!NONE)\w+)\b(?!\()")
REFUSING_CALL = re.compile(
    r"(?<![\w.>])(why_set|luaL_error|complaint_add\w*|problems_add|"
    r"\w+_(?:refuse|fail|warn|warning)(?:_\w+)?)\(")
EARLY_EXIT = re.compile(
    r"^( {4,})(?:} else )?if (\([^{;]*\)) { *\n(?:\1 .*\n|\n)*?"
    r"\1    (return\b[^;]*|continue); *\n(?=\1})", re.M)
PASSES_AN_ERROR_ON = re.compile(r"\((\w+(\.|->))*err( != ERR_NONE)?\)")

PROLOGUE = """#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>
static char {name}_unshared[{size}], *{name} = {name}_unshared;
__attribute__((constructor)) static void {name}_share(void)
{{
    int fd = open("{file}", O_RDWR);
    char *map = mmap(0, {size}, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (map != MAP_FAILED) {name} = map;
    close(fd);
}}
#line 1 "{source}"
"""


def blank(match):
    return re.sub(r"[^\n]", " ", match[0])


def end_of_call(code, at):
    """`at` is the position after the opening parenthesis."""
    depth = 1
    while depth > 0:
        depth += {"(": 1, ")": -1}.get(code[at], 0)
        at += 1
    return at


def early_exits(code, start, end):
    """Also finds the blocks within other blocks."""
    while found := EARLY_EXIT.search(code, start, end):
        if not PASSES_AN_ERROR_ON.fullmatch(found[2]):
            yield found
        start = found.end(2)


def refusals(text):
    """Yields (start, end) of each expression, and (start, None) of each
    statement."""
    code = STATIC.sub(blank, NOT_CODE.sub(blank, text))
    for function in FUNCTION.finditer(code):
        spans = [found.span(1)
                 for found in ERROR_CODE.finditer(code, *function.span())]
        spans += [(found.start(), end_of_call(code, found.end()))
                  for found in REFUSING_CALL.finditer(code, *function.span())]
        yield from spans
        for block in early_exits(code, *function.span()):
            if not any(block.end(2) < at < block.end() for at, _ in spans):
                yield block.start(3), None


def bytes_file(source):
    return OUT / source.with_suffix(".reached")


def write_copy(source):
    """Returns the numbers of the lines that have a refusal."""
    text, copy = source.read_text(), OUT / source
    name, size = re.sub(r"\W", "_", str(source)), text.count("\n") + 2
    lines, insertions = set(), []
    for start, end in refusals(text):
        line = text.count("\n", 0, start) + 1
        lines.add(line)
        mark = f"{name}[{line}] = 1"
        insertions += [(start, f"({mark}, "), (end, ")")] if end else [
            (start, f"{mark}; ")]
    for at, insertion in sorted(insertions, reverse=True):
        text = text[:at] + insertion + text[at:]
    text = PROLOGUE.format(name=name, size=size, source=source,
                           file=bytes_file(source).absolute()) + text
    copy.parent.mkdir(parents=True, exist_ok=True)
    if not copy.exists() or copy.read_text() != text:
        copy.write_text(text)
    bytes_file(source).write_bytes(bytes(size))
    return sorted(lines)


def changed_files(base):
    names = subprocess.run(
        ["sh", "-c", 'git diff --name-only --diff-filter=d "$0" -- core && '
         "git ls-files --others --exclude-standard core", base],
        stdout=subprocess.PIPE, text=True)
    if names.returncode != 0:
        sys.exit(f"BASE={base} is not a commit; or name the files with F=")
    return re.findall(r"^core/.*/.*\.c$", names.stdout, re.M)


def run(tests):
    """Whether these tests pass."""
    part, _, subject = tests.partition("/")
    command = ["make", "-s", part, f"OUT={OUT}", "WERROR=0", f"T={subject}"]
    return subprocess.run(command, env={"FAST": "1", **os.environ},
                          close_fds=False).returncode == 0


def main(base, files, tests):
    sources = [pathlib.Path(name)
               for name in files.split() or changed_files(base)]
    if not sources:
        sys.exit(f"no C file in a folder of core/ differs from {base}: "
                 "set BASE=COMMIT or F=FILE")
    for source in sources:
        if not (source.is_file() and re.match(r"core/.*/.*\.c$", str(source))):
            sys.exit(f"{source} is not a C file in a folder of core/")
    for path in tests.split():
        if path.split("/")[0] not in (*DEFAULT_TESTS, "web"):
            sys.exit(f"T={path} does not begin with a part: "
                     f"{', '.join(DEFAULT_TESTS)} or web")
    for copy in set(OUT.glob("core/**/*.c")) - {OUT / s for s in sources}:
        copy.unlink()
    lines = {source: write_copy(source) for source in sources}
    failed = [path for path in tests.split() or DEFAULT_TESTS if not run(path)]
    missed = 0
    for source in sources:
        reached = bytes_file(source).read_bytes()
        text = source.read_text().split("\n")
        for line in lines[source]:
            if not reached[line]:
                print(f"{source}:{line}: {text[line - 1].strip()}")
                missed += 1
    print(f"no test reached {missed} of {sum(map(len, lines.values()))} "
          "refusals")
    if failed:
        sys.exit(f"the list may be too long, because {' '.join(failed)} failed")


if __name__ == "__main__":
    main(*sys.argv[1:])
