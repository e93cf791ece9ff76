"""Uploads, both retentions, deletions and the store's owner, on one broker."""
import contextlib
import pathlib
import time

import pytest

import calls
import tiering
from config_calls import alter
from s3_mock import S3Mock
from tier_records import STORAGE_ERROR, batch, fetch, fill, read
from tiering import TIERED, await_offloaded, object_names, starts
from waiting import until
from wire import Connection

pytestmark = pytest.mark.ours

OUT_OF_RANGE, INVALID_CONFIG = 1, 40
DAY_MS = 86_400_000
KEPT = TIERED | {"local.retention.ms": "-1"}


class Tiered:
    """A broker with a store in a folder, unless the settings have a URL."""

    def __init__(self, start_broker, folder, settings):
        self.store = folder / "store"
        self.broker = start_broker(**(
            {"storage.retention_check": "200ms", **settings}
            if "tier.url" in settings
            else tiering.folder_store(self.store, **settings)))
        self.data = pathlib.Path(self.broker.dir())
        self.raw = Connection(self.broker.bootstrap)

    def restart(self, how="stop", between=lambda: None):
        self.raw.close()
        getattr(self.broker, how)()
        between()
        self.broker.restart()
        self.raw = Connection(self.broker.bootstrap)

    def files(self):
        return sorted(str(path.relative_to(self.store))
                      for path in self.store.glob("log/*/*"))

    def await_log(self, words):
        until(lambda: words in self.broker.log())

    def await_uploaded(self, topic, end):
        until(lambda: (starts(self.data, topic) or [0])[-1] >= end)


@pytest.fixture
def start(start_broker, tmp_path):
    with contextlib.ExitStack() as stack:
        def start(**settings):
            one = Tiered(start_broker, tmp_path, settings)
            stack.callback(lambda: one.raw.close())
            return one
        yield start


def try_alter(raw, topic, **configs):
    """The refusal's text, or None."""
    part = raw.call("IncrementalAlterConfigs", 1, Resources=[{
        "ResourceType": 2, "ResourceName": topic, "Configs": [
            {"Name": name, "ConfigOperation": int(text is None), "Value": text}
            for name, text in configs.items()]}])["Responses"][0]
    assert part["ErrorCode"] in (0, INVALID_CONFIG), part
    return part["ErrorMessage"]


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_a_restart_keeps_the_start(start, how):
    """KAFKA-15351; and KAFKA-15047, because the partition is quiet."""
    one = start()
    calls.create(one.raw, "t", **TIERED)
    for first in 0, 150, 300:
        fill(one.raw, "t", first, first + 150)
        await_offloaded(one.data, "t", first + 150)
        one.restart(how)
        assert calls.look_up(one.raw, "t", -2)[0] == 0
    assert read(one.raw, "t", 0, 450) == list(range(450))


def test_local_retention_by_size_leaves_the_newest_segments(start):
    one = start(**{"storage.retention_check": "1h"})
    calls.create(one.raw, "t", **KEPT | {"local.retention.bytes": "2000000"})
    fill(one.raw, "t", 0, 850)
    await_offloaded(one.data, "t", 600)
    one.await_uploaded("t", 800)
    assert starts(one.data, "t") == (0, 600, 800)


def test_retention_by_time_deletes_objects_after_keep_deleted(start):
    one = start(**{"tier.keep_deleted": "2s"})
    now_ms = time.time_ns() // 1_000_000
    calls.create(one.raw, "t", **TIERED)
    fill(one.raw, "t", 0, 200, began_ms=now_ms - 3 * DAY_MS)
    await_offloaded(one.data, "t", 200)
    fill(one.raw, "t", 200, 400)
    await_offloaded(one.data, "t", 400)
    alter(one.raw, "t", "retention.ms", str(DAY_MS))

    def is_gone():  # Redpanda's pull request 10099: the row goes last
        names = object_names(one.data, "t")
        assert set(object_names(one.data, "t")) & set(names) <= set(one.files())
        return one.files() == names and starts(one.data, "t")[0] == 200
    until(is_gone)
    until(lambda: not object_names(one.data, "t", state="deleting"))
    assert fetch(one.raw, "t", 199)["ErrorCode"] == OUT_OF_RANGE
    assert read(one.raw, "t", 200, 400) == list(range(200, 400))


def test_retention_by_size_counts_each_record_once(start):
    """The disk and the store both have all records."""
    one = start()
    calls.create(one.raw, "t", **KEPT | {"retention.bytes": "4000000"})
    fill(one.raw, "t", 0, 650)
    one.await_uploaded("t", 600)
    until(lambda: starts(one.data, "t")[0] >= 200)
    fill(one.raw, "t", 650, 750)
    one.await_uploaded("t", 700)
    until(lambda: starts(one.data, "t")[0] >= 300)
    assert starts(one.data, "t") == (300, 300, 700)
    assert len(one.files()) >= len(object_names(one.data, "t")) == 4


def test_failed_uploads_keep_their_name_and_count_for_nothing(start):
    """KAFKA-17062"""
    with S3Mock() as s3:
        one = start(**s3.settings())
        calls.create(one.raw, "t", **TIERED | {"retention.bytes": "4000000"})
        for fault in "lost-answer", "slow-down", "corrupt":
            s3.fail(fault, count=1, method="PUT", match="/log/")
        fill(one.raw, "t", 0, 350)
        await_offloaded(one.data, "t", 350)
        assert sorted(s3.objects) == sorted(
            {*object_names(one.data, "t"), "owner"} |
            {name for name in s3.objects if name.startswith("meta/")})
        assert not object_names(one.data, "t", state="deleting")
        assert read(one.raw, "t", 0, 350) == list(range(350))


def test_while_the_store_is_away_records_stay_and_retention_goes_on(start):
    one = start()
    calls.create(one.raw, "t", **TIERED)
    fill(one.raw, "t", 0, 200, began_ms=1000)
    await_offloaded(one.data, "t", 200)
    with tiering.away(one.store):
        fill(one.raw, "t", 200, 400, began_ms=1000)
        fill(one.raw, "t", 400, 700)
        one.await_log("is away")
        one.restart()
        assert fetch(one.raw, "t", 0)["ErrorCode"] == STORAGE_ERROR
        assert starts(one.data, "t") == (0, 200, 200)
        alter(one.raw, "t", "retention.ms", str(DAY_MS))
        until(lambda: starts(one.data, "t")[0] >= 300)
        assert read(one.raw, "t", 400, 700) == list(range(400, 700))
    await_offloaded(one.data, "t", 700)
    assert read(one.raw, "t", 400, 700) == list(range(400, 700))
    assert "lacks records" not in one.broker.log()


@pytest.mark.parametrize("harm", ["delete", "shorten", "flip"])
def test_a_bad_object_is_uploaded_again_before_the_disk_lets_go(start, harm):
    one = start()
    calls.create(one.raw, "t", **KEPT)
    fill(one.raw, "t", 0, 350)
    one.await_uploaded("t", 300)
    path = one.store / object_names(one.data, "t")[1]
    whole = path.read_bytes()
    path.write_bytes(whole[:-1] + b"?" * (harm == "flip"))
    if harm == "delete":
        path.unlink()
    alter(one.raw, "t", "local.retention.ms", "1")
    await_offloaded(one.data, "t", 350)
    assert path.read_bytes() == whole


@pytest.mark.parametrize("line", [0, 1], ids=["store id", "cluster id"])
def test_nothing_is_written_or_deleted_under_another_owner(start, line):
    one = start(**{"tier.keep_deleted": "1s"})
    for topic in "t", "deleted":
        calls.create(one.raw, topic, **KEPT)
        fill(one.raw, topic, 0, 250)
        one.await_uploaded(topic, 200)
    owner, before = one.store / "owner", one.files()
    own = owner.read_text()
    lines = own.splitlines()
    lines[line] = lines[line][:-22] + "A" * 21 + "Q"
    owner.write_text("\n".join([*lines, ""]))
    calls.delete(one.raw, "deleted")
    alter(one.raw, "t", "local.retention.ms", "1")
    fill(one.raw, "t", 250, 400)
    one.await_log("so all records stay on the disks")
    until(lambda: tiering.stored_rows(one.data, """
        select 1 from tier_objects where deleting_since < ?""",
        time.time() * 1000 - 2500))
    assert (one.files(), starts(one.data, "t")) == (before, (0, 0, 200))
    owner.write_text(own)
    await_offloaded(one.data, "t", 400)
    until(lambda: one.files() == object_names(one.data, "t"))


def test_a_new_cluster_leaves_the_store_of_another_one_alone(start):
    first = start()
    until((first.store / "owner").exists)
    own = (first.store / "owner").read_text()
    second = start()
    calls.create(second.raw, "t", **TIERED)
    fill(second.raw, "t", 0, 300)
    second.await_log("has another store id")
    assert (first.store / "owner").read_text() == own and not first.files()
    assert starts(second.data, "t") == (0, 0, 0)


def test_uploads_can_be_paused(start):
    one = start()
    calls.create(one.raw, "t", **TIERED, **{"remote.log.copy.disable": "true"})
    calls.create(one.raw, "other", **TIERED)
    for topic in "t", "other":
        fill(one.raw, topic, 0, 300)
    await_offloaded(one.data, "other", 300)
    assert starts(one.data, "t") == (0, 0, 0)
    alter(one.raw, "t", "remote.log.copy.disable", "false")
    await_offloaded(one.data, "t", 300)


def test_tiering_is_switched_on_and_off_for_a_topic_with_records(start):
    one = start(**{"tier.keep_deleted": "1s"})
    calls.create(one.raw, "t", **TIERED | {"remote.storage.enable": "false"})
    fill(one.raw, "t", 0, 300)
    one.raw.call("DeleteRecords", 2, TimeoutMs=15000, Topics=[{
        "Name": "t", "Partitions": [{"PartitionIndex": 0, "Offset": 125}]}])
    alter(one.raw, "t", "remote.storage.enable", "true")
    await_offloaded(one.data, "t", 300)
    assert starts(one.data, "t") == (125, 300, 300)
    alter(one.raw, "t", "local.retention.ms", "-1")
    fill(one.raw, "t", 300, 550)
    one.await_uploaded("t", 500)
    for off in "false", None:
        assert "remote.log.delete.on.disable" in try_alter(
            one.raw, "t", **{"remote.storage.enable": off})
    assert read(one.raw, "t", 125, 550) == list(range(125, 550))
    assert not try_alter(one.raw, "t", **{
        "remote.storage.enable": "false",
        "remote.log.delete.on.disable": "true"})
    until(lambda: not starts(one.data, "t") and not one.files())
    one.restart()
    assert calls.look_up(one.raw, "t", -2)[0] == 300
    assert read(one.raw, "t", 300, 550) == list(range(300, 550))


def test_configs_that_do_not_go_with_tiering_are_refused(start, start_broker):
    one = start()
    calls.create(one.raw, "t", **{"local.retention.ms": str(30 * DAY_MS)})
    on = {"remote.storage.enable": "true"}
    assert "keeps more than retention.ms" in try_alter(one.raw, "t", **on)
    assert not try_alter(one.raw, "t", **on, **{"retention.ms": "-1"})
    assert "compacted" in try_alter(one.raw, "t",
                                    **{"cleanup.policy": "compact,delete"})
    assert "keeps more than retention.bytes" in try_alter(one.raw, "t", **{
        "retention.bytes": "5", "local.retention.bytes": "-1"})
    with Connection(start_broker().bootstrap) as raw:
        calls.create(raw, "t")
        assert "needs a store" in try_alter(raw, "t", **on)


def test_below_level_11_the_store_stays_untouched(start):
    one = start(**{"cluster.max_feature_level": 10})
    calls.create(one.raw, "t")
    assert "feature level 11" in try_alter(
        one.raw, "t", **{"remote.storage.enable": "true"})
    assert not list(one.store.iterdir())


@pytest.mark.parametrize("harm", ["oldest", "flipped", "folder"])
def test_the_store_replaces_the_lost_records_of_the_only_copy(start, harm):
    one = start()
    calls.create(one.raw, "t", **KEPT)
    fill(one.raw, "t", 0, 350)
    one.await_uploaded("t", 300)
    folder = one.data / "log/t-0"

    def damage():
        oldest, second, *_ = sorted(folder.glob("*.log"))
        if harm == "flipped":
            second.write_bytes(second.read_bytes().replace(b"<150>", b"<15!>"))
        for path in {"oldest": [oldest], "flipped": [],
                     "folder": list(folder.iterdir())}[harm]:
            path.unlink()
    one.restart(between=damage)
    end = 300 if harm == "folder" else 350
    assert calls.look_up(one.raw, "t", -2)[0] == 0
    assert read(one.raw, "t", 0, end) == list(range(end))
    local_start = {"oldest": 100, "flipped": 200, "folder": 300}[harm]
    until(lambda: starts(one.data, "t") == (0, local_start, 300))
    assert calls.produce(one.raw, "t", batch(end))["BaseOffset"] == end


def test_uploads_wait_at_damage(start):
    one = start()
    calls.create(one.raw, "t", **TIERED, **{"remote.log.copy.disable": "true"})
    fill(one.raw, "t", 0, 350)
    for path in (one.data / "log/t-0").glob("*.log"):
        if (at := path.read_bytes().find(b"<150>")) > 0:
            with path.open("r+b") as file:
                file.seek(at)
                file.write(b"!")
    alter(one.raw, "t", "remote.log.copy.disable", "false")
    one.await_log("uploads wait at offset 150")
    assert starts(one.data, "t")[::2] == (0, 150)
    assert read(one.raw, "t", 0, 150) == list(range(150))
    assert read(one.raw, "t", 160, 350) == list(range(160, 350))


def test_a_broker_without_a_store_starts_no_thread_and_no_library(
        start_broker):
    process = pathlib.Path("/proc", start_broker().pid())
    assert "libcurl" not in (process / "maps").read_text()
    assert not [name for name in process.glob("task/*/comm")
                if name.read_text().startswith("tier")]
