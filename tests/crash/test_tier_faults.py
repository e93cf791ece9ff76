"""An upload to a folder whose disk fails."""
import calls
import tiering
from records import batch
from waiting import until


def test_an_error_of_an_early_write_back_repeats_the_upload(node):
    """The store is on the broker's own volume, so its writes are paced. The
    object's final sync succeeds, because Linux reports each error once."""
    node.settings |= tiering.folder_store(node.folder / "store")
    armed = node.folder / "armed"
    node.start(FAULT_HOW="late", FAULT_CALLS="write", FAULT_AT=1,
               FAULT_PATHS="/store/.tmp/", FAULT_ARM=armed)
    with node.connect() as raw:
        calls.create(raw, "t", **tiering.TIERED)
        calls.produce(raw, "t", batch([b"first"]))
        tiering.await_offloaded(node.data, "t", 1)
        until(lambda: list(node.folder.glob("store/meta/*")))
        armed.touch()
        calls.produce(raw, "t", batch([bytes(900_000)]))
        tiering.await_offloaded(node.data, "t", 2)
    assert "could not upload to the store" in node.told()
    assert "could not write" in node.told()
