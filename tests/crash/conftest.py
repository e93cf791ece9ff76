"""What the crash tests share; `run` says where the program is."""
import pytest

import node as nodes
from short_run import every_run
from volumes import MadeUp, Mounted


@pytest.fixture
def node():
    with nodes.Node() as one:
        yield one


@pytest.fixture
def each(request, record_property):
    """every_run(), which says how many there were."""
    def runs(*args, **more):
        count = 0
        for run in every_run(*args, **more):
            count += 1
            yield run
        record_property("told", f"{request.node.name}: {count} points")
    return runs


@pytest.fixture(params=["mounted", "made up"])
def volume(request, node, record_property):
    folder = node.folder / "volume"
    folder.mkdir()
    volume = Mounted(folder) if request.param == "mounted" else MadeUp(folder)
    if request.param == "mounted" and not volume.is_there:
        volume.close()
        record_property("told", "nobody may mount here: a made up volume alone "
                        "is filled")
        volume = MadeUp(folder)
    node.data = folder / "data"
    node.settings["node.data_dir"] = node.data
    node.settings["defaults.partitions"] = 1
    yield volume
    node.kill()
    volume.close()
