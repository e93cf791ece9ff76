"""A serializer that obeys its records, and readers of what it leaves."""
import shutil

import calls
import clients
import records

# A value is "WORD NUMBER ...". Tests name the line of each verdict.
OBEY = """\
return { api = 1, version = "1.0.0", on_produce = function(record)
  local word = record.value:match("^%a*")
  if word == "bad" then return tm.reject("it is bad") end
  if word == "dead" then return tm.dead_letter("it is dead") end
  if word == "fail" then error("it failed") end
  if word == "drop" then return tm.drop("unwanted") end
  if word == "mark" then return tm.mark("odd") end
  if word == "change" then return record.value:upper() end
  if word == "grow" then return record.value:rep(3) end
  if word == "late" then return { timestamp = 1 << 50 } end
  if word == "now" then return { timestamp = 5 } end
  if word == "key" then return { key = "made" } end
  if word == "unkey" then return { key = tm.NULL } end
  while word == "loop" do end
end }
"""


def write_plugins(folder, **sources):
    """Fills the folder with the shipped plugins and these."""
    shutil.copytree(clients.ROOT / "plugins", folder, dirs_exist_ok=True)
    for name, source in sources.items():
        (folder / f"{name}.lua").write_text(source)


def stored_batches(connection, topic, partition=0):
    part = calls.fetch(connection, topic, partition=partition)
    assert part["ErrorCode"] == 0, part
    return list(records.batches(part["Records"] or b""))


def stored(connection, topic, partition=0):
    """The values of a partition, which must not have skipped an offset."""
    found = [record for batch in stored_batches(connection, topic, partition)
             for record in batch.records()]
    assert [offset for offset, _, _ in found] == list(range(len(found)))
    return [value for _, _, value in found]
