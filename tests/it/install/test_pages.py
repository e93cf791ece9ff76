"""The pages agree with the program, and their links work."""
import collections
import os
import pathlib
import re
import runpy
import shlex
import subprocess
import textwrap
import types

import pytest

from clients import PROGRAM, ROOT
from http_clients import Pages
from pages import FENCE, TUTORIAL, Reader, blocks, page, section

pytestmark = pytest.mark.ours

LIBRARY = "plugins/LIBRARY.md"
MANUAL = [ROOT / "README.md", *sorted(ROOT.glob("core/docs/**/*.md")),
          *sorted(ROOT.glob("plugins/*.md"))]
INDEX = ROOT / "core/docs/README.md"


def is_reference(path):
    return path.parent.name == "reference" or str(path.relative_to(ROOT)) in (
        "core/docs/differences.md", "core/docs/changelog.md", LIBRARY,
        "plugins/REFERENCE.md")


def source_files():
    """All files of the project, without caches and the fuzzers' inputs."""
    yield from (ROOT / name for name in ("README.md", "Makefile", "config.lua"))
    for top in ".ci", "core", "plugins", "schema", "scripts", "tests":
        for folder, below, names in os.walk(ROOT / top):
            below[:] = [name for name in below if name[0] not in "._"
                        and name != "node_modules"
                        and not folder.endswith("tests/fuzz")]
            yield from (pathlib.Path(folder, name) for name in names)


def anchors(path):
    """The anchors of a page's headings, as GitHub makes them."""
    seen = collections.Counter()
    for title in re.findall(r"^#+ (.*)", FENCE.sub("", path.read_text()), re.M):
        name = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
        yield f"{name}-{seen[name]}" if seen[name] else name
        seen[name] += 1


def dead_links(path):
    prose = re.sub(r"`[^`\n]*`", "", FENCE.sub("", path.read_text()))
    for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose):
        name, _, anchor = link.partition("#")
        target = path.parent / name if name else path
        if not target.exists() or (anchor and anchor not in anchors(target)):
            yield link


def tidemark(*args):
    return subprocess.run([PROGRAM, *args], text=True, capture_output=True,
                          timeout=100, check=True).stdout


def test_a_dead_link_is_found(tmp_path):
    path = tmp_path / "page"
    path.write_text("# `tm.a` b\n[1](#tma-b) [2](page#b) [`3`](gone) [4](.)\n")
    assert list(dead_links(path)) == ["page#b", "gone"]


def test_every_link_and_anchor_exists():
    dead = [f"{path.relative_to(ROOT)}: {link}" for path in source_files()
            if path.suffix == ".md" for link in dead_links(path)]
    assert not dead, "\n".join(dead)


def test_every_page_that_a_file_names_exists():
    """A name is relative to the file's folder, a parent, or the manual."""
    missing = []
    for path in source_files():
        text = path.read_text(errors="replace")
        folders = [*path.relative_to(ROOT).parents, "core/docs",
                   "core/docs/reference"]
        if ".md" in text:
            missing += [
                f"{path.relative_to(ROOT)}: {name}" for name in re.findall(
                    r"(?<![\w./$-])(?!build/)[\w.][\w./-]*\.md\b", text)
                if not any((ROOT / top / name).exists() for top in folders)]
    assert not missing, "\n".join(missing)


def test_the_index_lists_every_page():
    listed = {(INDEX.parent / name).resolve() for name in re.findall(
        r"^\| \[.*?\]\((.*?)\)", INDEX.read_text(), re.M)}
    assert set(MANUAL[1:]) - listed == {INDEX}
    assert f"({INDEX.relative_to(ROOT)})" in section("Pages", "README.md")


def prose(path):
    """The lines of a page, without examples, comments and table rows."""
    return [line for line in FENCE.sub("", path.read_text()).splitlines()
            if not line.startswith(("|", "    ", "<!--"))]


def test_the_prose_is_wrapped():
    """Only a single link or piece of code may be too long for a line."""
    assert [f"{path.name}: {line}" for path in MANUAL for line in prose(path)
            if len(line) > 120 and " " in re.sub(
                r"`[^`]*`|\[.*?\]\(", "", line.lstrip("* "))] == []


def test_the_guides_are_short():
    """A guide takes five minutes. Details belong in the reference."""
    words = {path.relative_to(ROOT): len(path.read_text().split())
             for path in MANUAL if not is_reference(path)}
    assert {path: count for path, count in words.items()
            if count > (1600 if str(path) == TUTORIAL else 1200)} == {}


def test_the_readme_is_short():
    assert len((ROOT / "README.md").read_text().splitlines()) <= 135


def test_feature_levels_are_left_to_the_upgrade_page():
    """The reference may name them in a row, or in a link to that page."""
    for path in MANUAL:
        text = path.read_text()
        if is_reference(path):
            text = re.sub(r"\[[^]]*\]\([./]*upgrade\.md", "",
                          "\n".join(prose(path)))
        assert path.stem == "upgrade" or not re.search(
            r"feature\s+level", text, re.I), path


def test_every_command_and_option_in_the_manual_exists():
    """Also those in sentences, and those that no test can run as printed."""
    helps = {name: tidemark(*name.split(), "--help") for name in re.findall(
        r"^  tidemark (\w+(?: [\w-]+)?) +[A-Z]", tidemark("--help"), re.M)}
    for path in MANUAL:
        for line in re.findall(
                r"(?:`|^    |sudo |=\w+ )(?:build/)?tidemark ([a-z][^`#|\n]*)",
                path.read_text(), re.M):
            name = [name for name in helps if f"{line} ".startswith(f"{name} ")
                    or name.startswith(f"{line} ")]
            assert name, (path, line)
            for option in re.findall(r" --[a-z-]+ ", f"{line} ".replace(
                    " ", "  ")):
                assert option in helps[name[0]], (path, line)
    text = page("core/docs/reference/commands.md")
    assert [name for name in helps if name not in text] == []


def test_the_main_figures_are_those_of_the_full_tables():
    """If not, run tests/bench/page.py."""
    rewrite = runpy.run_path(ROOT / "tests/bench/summaries.py")["rewrite"]
    pages = [path.read_text()
             for path in (*MANUAL, ROOT / "tests/bench/FIGURES.md")]
    assert rewrite(pages) == pages
    measured_again = [re.sub(r"(\| SIGSTOP to .*?, ms \| )\S+", r"\g<1>77",
                             text) for text in pages]
    assert "lost machine | 77 ms |" in rewrite(measured_again)[0]


def test_a_benchmark_tells_guards_from_goals():
    bench = types.SimpleNamespace(
        **runpy.run_path(ROOT / "tests/bench/verdicts.py"))
    cost, rate = bench.Guard(2), bench.Guard(0.7)
    cases = {
        "met": bench.at_most(2, 2, "cost") + bench.at_least(1, 1, "rate"),
        "missed": (bench.at_most(2.1, 2, "cost")
                   + bench.at_least(0.9, 1, "rate")),
        "noisy": (bench.at_most(2.7, cost, "cost")
                  + bench.at_least(0.51, rate, "rate")),
        "worse": (bench.at_most(2.9, cost, "cost")
                  + bench.at_least(0.49, rate, "rate"))}
    assert bench.lines(cases["noisy"] + cases["worse"]).splitlines() == [
        "* guard holds: cost <= 2.8 (measured: 2.7)",
        "* guard holds: rate >= 0.5 (measured: 0.51)",
        "* REGRESSION: cost <= 2.8 (measured: 2.9)",
        "* REGRESSION: rate >= 0.5 (measured: 0.49)"]
    assert bench.summary(cases).splitlines() == [
        "goal met: 2", "guard holds: 2", "GOAL MISSED: 2 (in missed)",
        "REGRESSION: 2 (in worse)"]

    before = page("tests/bench/FIGURES.md")
    after = bench.rewrite(before, cases)
    assert "| REGRESSION | `worse` | cost <= 2.8 |" in after
    assert "| guard holds | `noisy` | rate >= 0.5 |" in after
    assert bench.rewrite(after, dict.fromkeys(cases, cases["met"])) == before
    assert f"for noise is a factor of {bench.ALLOWANCE}." in before


def test_the_secure_listeners_are_valid(tmp_path):
    reader = Reader(tmp_path)
    reader.run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=broker "
               "-keyout broker.key -out broker.crt 2>&1\n"
               "cp broker.crt clients-ca.crt")
    configs = blocks(page("core/docs/tls.md") + page("core/docs/audit.md"),
                     "lua")
    assert configs
    for config in configs:
        reader.check_config(
            'listeners = { { bind = "127.0.0.1:9092" } }\n' + config)


def test_the_tutorial_quotes_its_files():
    quotes = re.findall(r"\(tutorial/([\w.-]+)\).*\n\n```(?:lua|python)\n"
                        r"((?s:.*?))```", page(TUTORIAL))
    assert len(quotes) >= 4
    for name, quote in quotes:
        assert any(textwrap.indent(quote, " " * depth) in page(
            f"core/docs/tutorial/{name}") for depth in (0, 2, 4)), name


def test_the_queries_run_and_hide_internal_topics(tmp_path, start_broker):
    text = page("core/docs/sql.md") + page("core/docs/reference/sql.md")
    reader = Reader(tmp_path).serve(
        start_broker, 'topics = { orders = { partitioner = "murmur2" } }')
    reader.run("tidemark produce orders --key ada {}\n"
               "tidemark consume orders --group billing --to end\n"
               "tidemark produce orders {} {}")
    reader.follow(text)
    # This broker has not run for a night.
    reader.warning = "warning: (lag_)?history (has no|begins|is empty).*\n"
    for block in blocks(text, "sql"):
        for query in block.split("\n\n"):
            printed = reader.run(f"tidemark sql {shlex.quote(query)}")
            # Internal topics take space too.
            assert "__lanes" not in printed or " as mib" in query


def test_the_monitoring_config_and_metrics_are_real(tmp_path, start_broker):
    config, = blocks(page("core/docs/monitoring.md"), "lua")
    reader = Reader(tmp_path).serve(
        start_broker, re.sub(r":\d{4}", ":0", config))
    status, health = Pages(reader.broker).get("/health")
    assert f"{status} and `{health.strip()}`" in page("core/docs/monitoring.md")
    # The broker leaves out metrics that have no series yet.
    known = page("core/server/metrics/metrics_table.c")
    assert [name for path in MANUAL for name in re.findall(
        r"\btidemark_[a-z_]+\b", path.read_text())
        if f'"{name}"' not in known] == []


def library():
    """{class: {field: type}}, from the tables that build the library."""
    return {text.split()[0]: dict(re.findall(r"@field (\w+) (.*)", text))
            for text in tidemark("plugin", "types").split(
                "@class tidemark.")[1:]}


def signature(owner, name, kind):
    """A field as the reference writes it: tm.kv.set(key, value, ttl?)."""
    if not kind.startswith("fun("):
        return f"{owner}.{name}"
    text, count = kind.removeprefix("fun("), 1
    while count:
        text, count = re.subn(r"\([^()]*\)|\{[^{}]*\}", "", text)
    arguments = re.findall(r"(?:^|, )([\w.?]+):", text.split(")")[0])
    if arguments[:1] == ["self"]:
        return f"{owner}:{name}({', '.join(arguments[1:])})"
    return f"{owner}.{name}({', '.join(arguments)})"


def test_the_reference_lists_exactly_the_library():
    owners = {"Record": "record", "Ctx": "ctx", "Trial": "p"}
    real = [signature(owners.get(owner, owner), name, kind)
            for owner, fields in library().items()
            if owner in owners or owner.islower()
            for name, kind in fields.items()
            if not kind.startswith("tidemark.tm.")]
    cells = re.findall(r"^\| (.*?) \|", page(LIBRARY), re.M)
    listed = re.findall(r"`((?:tm|t|p|record|ctx)[.:].*?)`", "\n".join(cells))
    assert len(real) > 80
    assert sorted(listed) == sorted(real)


def test_the_pages_name_every_field_of_a_plugin():
    text = "".join(path.read_text() for path in ROOT.glob("plugins/*.md"))
    assert [f"{owner}.{name}" for owner, fields in library().items()
            for name in fields if not re.search(rf"[`.:]{name}\b", text)] == []


def test_the_recipes_and_results_in_the_reference_are_right(tmp_path):
    reader = Reader(tmp_path)
    reader.follow(page(LIBRARY))
    results = re.findall(r"`(tm\.[^`]*)` gives `([^`]*)`", page(LIBRARY))
    assert len(results) > 10
    for call, result in results:
        reader.save(f"""-- plugins/example.lua
            return {{ api = 1, needs = {{ "time", "kv" }},
              on_produce = function()
                local got = tm.json.encode(({call}))
                assert(got == tm.json.encode({result}), got)
              end }}""")
        reader.run(f"echo x | tidemark plugin run example # {call}")
