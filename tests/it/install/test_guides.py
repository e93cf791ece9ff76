"""The README, the tutorial and the guides work on one config and one broker.

Each page has its own names for topics, groups, users and files, and only adds
to the config. Steps that need programs in other terminals have their own tests.
"""
import json
import re

import pytest

from clients import ROOT
from pages import TUTORIAL, Reader, blocks, page
from registries import Registry
from tutorial import Program
from waiting import until

pytestmark = pytest.mark.ours


def docs(*names: str) -> list[str]:
    return [f"core/docs/{name}.md" for name in names]


WITHOUT_LOGIN = [
    "README.md", TUTORIAL,
    *docs("command-line", "declaring-topics", "changing-topics", "defaults",
          "consumer-groups"),
    *(f"plugins/{name}.md" for name in (
        "README", "PARTITIONERS", "SERIALIZERS", "DEAD-LETTERS", "FORMATS",
        "ASSIGNORS", "ROUTERS", "TESTING")),
    *docs("views", "pipelines", "queues", "schemas", "monitoring", "alerts",
          "console", "operating", "recovery", "backup", "tiered-storage")]
WITH_LOGIN = docs("security", "view-rights", "login", "rights", "remote",
                  "audit", "quotas")
# These need other machines, so only their configs are checked.
ELSEWHERE = docs("sql", "nearest-replica", "mirrors", "moving-from-kafka")
GUIDES = list(dict.fromkeys(WITHOUT_LOGIN + WITH_LOGIN + ELSEWHERE))
# Headings of sections that need running consumers or workers.
SKIPPED = ("See the result", "Start with classic members",
           "Restart the first member", "Find a stuck job")


class Newcomer(Reader):
    """Also takes the steps that a page gives in words."""

    def read(self, path: str) -> None:
        text = page(path).replace("localhost:9092", self.broker.bootstrap)
        text = re.sub(r'bind = "[\d.:]+"', 'bind = "127.0.0.1:0"', text)
        for title in SKIPPED:
            text = re.sub(rf"^#+ {title}\n.*?(?=^##)", "", text,
                          flags=re.S | re.M)
        name = path.removesuffix(".md").removeprefix("core/docs/")
        getattr(self, f"read_{name}".replace("-", "_"), self.follow)(text)

    def restart_with(self, block: str) -> None:
        self.save(block)
        self.broker.restart()

    def read_tutorial(self, text: str) -> None:
        before, after = text.split("## Query with SQL")
        self.follow(before)
        self.run("tidemark consume users --group crew --to end")
        self.follow(after)

    def read_monitoring(self, text: str) -> None:
        self.restart_with(*blocks(text, "lua"))

    def read_tiered_storage(self, text: str) -> None:
        self.run(*blocks(text, "sh"))
        self.restart_with(blocks(text, "lua")[0])
        self.follow(text[text.index("```console"):])

    def read_views(self, text: str) -> None:
        self.follow(text)
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("TOPIC", re.search(r"TOPIC=(\S+)", text)[1])
            with Program(self.broker.bootstrap, "consumer.py") as consumer:
                until(lambda: len(consumer.lines) == 2, 120)

    def read_schemas(self, text: str) -> None:
        self.restart_with(blocks(text, "lua")[0])
        url = Registry(self.broker.log).url
        (self.path / "fare.avsc").write_text(blocks(text, "json")[0])
        (self.path / "fare.py").write_text(blocks(text, "python")[0].replace(
            "127.0.0.1:9092", self.broker.bootstrap).replace(
            "http://127.0.0.1:8081", url))
        self.follow(text[text.index("```console"):])
        self.run("tidemark schema check fares-value fare.avsc\n"
                 "python fare.py\npython fare.py")
        rows = self.run("""tidemark sql --json "
            select count(*) as records from records
            where topic = 'fares' and decoded ->> 'currency' = 'EUR'
            group by decoded ->> 'country', partition" """).splitlines()
        assert list(map(json.loads, rows)) == [{"records": 2}] * 2

    def read_security(self, text: str) -> None:
        self.restart_with(blocks(text, "lua")[0])
        self.secure = {"SECURE": "1"}
        before, after = text.split("## Connect a client")
        self.follow(before[before.index("## Add a user"):])
        pasted = "".join(re.findall(r'^\w+=".*",\n',
                                    (self.path / "ada.txt").read_text(), re.M))
        (self.path / "producer.py").write_text(re.sub(
            r" *bootstrap_servers=.*\n", lambda _: pasted,
            page("core/docs/tutorial/producer.py")))
        self.follow(after)


def assert_other_orders_start(reader: Reader) -> None:
    """Each page comes first, and before and after each other page."""
    def check(paths: list[str]) -> str:
        (reader.path / "config.lua").write_text(page("config.lua"))
        for path in paths:
            for block in blocks(page(path), "lua"):
                if block.startswith("-- config.lua"):
                    reader.save(block)
        return reader.run("tidemark config check", ": good: ")

    reader.run("openssl req -x509 -newkey ed25519 -nodes -subj /CN=web "
               "-keyout web.key -out web.crt 2>&1\n"
               "cp web.crt kafka-ca.crt; echo word > kafka.pw")
    for path in GUIDES:
        check([path])
    assert check(GUIDES) == check(GUIDES[::-1])


def test_no_guide_replaces_the_config_or_is_left_out():
    editing = {str(path.relative_to(ROOT)): edits
               for path in (*ROOT.glob("core/docs/*.md"),
                            *ROOT.glob("plugins/*.md"))
               if (edits := re.findall(r"^-- config\.lua(.*)", path.read_text(),
                                       re.M))}
    assert set(editing) <= set(GUIDES)
    assert [path for path, edits in editing.items() if "" in edits] == []


def test_no_guide_without_a_login_secures_the_broker():
    assert [path for path in WITHOUT_LOGIN
            if "serve --secure" in page(path)] == []


@pytest.mark.timeout(600)
@pytest.mark.parametrize("order", (
    pytest.param(WITHOUT_LOGIN, id="forward"),
    pytest.param(WITHOUT_LOGIN[::-1], id="backward", marks=pytest.mark.slow)))
def test_the_guides_work_one_after_the_other(order, tmp_path, start_broker):
    reader = Newcomer(tmp_path).serve(start_broker)
    for path in order + WITH_LOGIN:
        print(path)
        reader.read(path)
    reader.run("tidemark plan", "Nothing to apply")
    assert_other_orders_start(reader)


@pytest.mark.slow
@pytest.mark.parametrize("path", WITHOUT_LOGIN + ["core/docs/security.md"])
def test_a_guide_needs_no_other(path, tmp_path, start_broker):
    Newcomer(tmp_path).serve(start_broker).read(path)
