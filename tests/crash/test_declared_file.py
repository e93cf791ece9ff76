"""Faults while a start stores an edit of config.lua: first in data/.declared,
then in the metadata."""
import contextlib
import itertools
import shutil
import sqlite3

import pytest

from node import FILES, Node
from two_configs import apply, write_plugins
from volumes import MadeUp, fill

CONFIG = "topics = { a = { partitioner = %s } }"


@pytest.fixture
def edited():
    """A stopped broker whose config has changed from "first" to "last"."""
    with Node() as node:
        write_plugins(node.folder / "plugins")
        (node.folder / "config.lua").write_text(CONFIG % "'first'")
        node.start().stop()
        (node.folder / "config.lua").write_text(CONFIG % "'last'")
        yield node


def partitioner_after_a_start(node):
    node.start().stop()
    with contextlib.closing(sqlite3.connect(node.data / "meta.db")) as db:
        return db.execute("select plugin from plugin_attachments").fetchone()[0]


def test_the_next_start_completes_an_interrupted_edit(edited, tmp_path):
    shutil.copytree(edited.disk, tmp_path / "before")
    for at in itertools.count(1):
        shutil.rmtree(edited.disk)
        shutil.copytree(tmp_path / "before", edited.disk)
        edited.spawn(journal=True, FAULT_HOW="torn", FAULT_AT=at,
                     FAULT_PATHS=f"/data/.declared:{FILES['quorum']}")
        if edited.serves():
            assert at > 3, "too few calls were counted"
            return
        cut = edited.power_cut()
        for how in "all", "nothing":
            edited.restore(cut.left(how))
            assert partitioner_after_a_start(edited) == "last", (at, how)


@pytest.mark.parametrize("how", ["enospc", "eio"])
def test_an_edit_that_was_not_noted_is_not_repeated(edited, tmp_path, how):
    edited.start(FAULT_HOW=how, FAULT_AT=1, FAULT_TIMES=1000,
                 FAULT_PATHS="/data/.declared")
    assert "has the partitioner last" in edited.told()
    apply(tmp_path, edited.data, CONFIG % "false")
    edited.kill()
    assert partitioner_after_a_start(edited) is None
    assert ".declared" in edited.told()


def test_a_start_on_a_full_disk_leaves_schemas_for_the_next(node):
    volume = MadeUp(node.disk)
    node.start(**volume.start).stop()
    (node.folder / "config.lua").write_text(
        """schemas = { a = { schema = '"int"' } }""")
    fill(volume)
    node.start(**volume.start).stop()
    assert "the remaining schemas were left out" in node.told()
    (node.disk / "filler").unlink()
    node.start().stop()
    assert "schemas.a: new version 1" in node.told()
