"""Plugins for queues, and readers of the answers to share requests."""
import calls
import share
from waiting import until

MASK = """return { api = 1, on_fetch = function(record, ctx)
  assert(record.value ~= "secret fail", record.value)
  while record.value == "secret loop" do end
  return (record.value:gsub("secret", ctx.client_id))
end }"""
ROUTER = """return { api = 1, route = function(record)
  assert(not record.value:find("secret") and not record.value:find("country"))
  while record.value:find("spin") do end
  if record.value:find("2") then return tm.drop("two") end
  if record.value:find("dead") then return tm.dead_letter("it is dead") end
end }"""

SLOW_ROUTER = """return { api = 1, route = function(record)
  if record.offset == 0 then tm.log.warn("the read is under way") end
  for _ = 1, 30000 do end
end }"""

FOREVER = 300_000  # a fetch that waits so long fails its test


def await_start(member, raw, offset):
    """The member gets nothing more, and all below the offset is finished."""
    def is_there():
        assert member.fetch(wait=20) == []
        return calls.committed(raw, member.group).get(
            (member.topics[0], 0)) == offset
    until(is_there)


def got(answer):
    assert answer["ErrorCode"] == 0, answer
    return [(job.offset, job.deliveries) for job in share.jobs_of(answer)]


def new(*span):
    return [(offset, 1) for offset in range(*span)]


def errors(answer, field="ErrorCode"):
    assert answer["ErrorCode"] == 0, answer
    return {where: part[field] for where, part in share.parts(answer).items()}
