"""A pipeline reads its source through the source's plugins."""
import pytest

import txn
from serving import serving
from viewing import OBEY, SLOW, UPPER, put
from waiting import until

pytestmark = pytest.mark.ours

CONFIG = """topics = { source = { serializers = { "%s" } }, target = {} }
pipelines = { copy = { from = "source", to = "target" } }"""


@pytest.fixture
def site(tmp_path):
    with serving(tmp_path, {"obey": OBEY, "upper": UPPER,
                            "slow": SLOW}) as served:
        yield served


def declare(site, plugin):
    site.config(CONFIG % plugin)
    site.run("apply", "--yes", "--allow-reveal")


def test_it_gets_committed_records_with_masks(site):
    declare(site, "upper")
    with (txn.Producer(site.broker.bootstrap, "id").init() as p,
          site.connect() as raw):
        p.send("source", b"no").abort().send("source", b"yes", None).commit()
        assert txn.read(raw, "target", until=2) == [b"YES", None]


def test_a_batch_that_takes_too_long_gives_no_nulls(site):
    declare(site, "slow")
    with site.connect() as raw:
        put(raw, "source", [b"a", b"b", b"c"])
        assert txn.read(raw, "target", until=3) == [b"a", b"b", b"c"]


@pytest.mark.parametrize("word", [b"fail", b"loop"])
def test_it_waits_at_a_failed_mask_and_deletes_no_key(site, word):
    declare(site, "obey")
    with site.connect() as raw:
        put(raw, "source", [b"a"], [word, b"c"])
        assert txn.read(raw, "target", until=1) == [b"a"]
        until(lambda: site.rows("plugin", "errors"))
        declare(site, "upper")
        assert txn.read(raw, "target", until=3) == [b"a", word.upper(), b"C"]
