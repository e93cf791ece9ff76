"""The guide "Mirrors and standby clusters", and the target of a pipeline."""
import calls
import pages
import pytest
from mirrors import Site, await_same
from txn import Producer

pytestmark = pytest.mark.ours


def test_a_standby_takes_over_with_only_committed_records(
        tmp_path, start_broker):
    text = pages.page("core/docs/mirrors.md")
    main = Site(tmp_path / "main", start_broker)
    main.run("topic", "create", "orders", "--partitions", 1, "--config",
             "tidemark.committed.only=true")
    with Producer(main.bootstrap, "id") as producer:
        producer.init()
        for end in producer.abort, producer.commit:
            producer.send("orders", b"order")
            end()
        producer.await_markers()
    reader = pages.Reader(tmp_path)
    standby = Site(tmp_path, start_broker, pages.blocks(text, "lua")[0].replace(
        "main1:9092", main.bootstrap))
    (tmp_path / "data").symlink_to(standby.data)
    await_same(main.bootstrap, standby.bootstrap, "orders")
    standby.mirrored("orders", state="copying")
    reader.warning = "Watching the source .*\n"
    reader.follow(text)
    standby.send("orders", "local")
    assert [row["offset"] for row in standby.read("orders")] == [2, 4]
    with standby.connect() as raw:
        assert 0 not in calls.offsets(calls.fetch(raw, "orders"))
