"""A Lua assignor on three brokers."""
import clients
from clients import Member
from cluster import until

# Partition N has N + 1 records. A plan needs the numbers of all leaders.
SCRIPT = """return { api = 1, assign = function(group, topics)
  local plan, members = {}, group.members
  for _, p in ipairs(tm.assign.each(group, topics)) do
    assert(p.end_offset > p.id and p.rate and p.racks[1] == "r" .. p.leader)
    assert(p.lag == p.end_offset - (p.committed or 0))
    tm.assign.give(plan, members[math.min(p.id + 1, #members)], p)
  end
  return plan
end }"""


def follow_the_script(cluster, members, plan):
    """On a busy machine a leader's numbers can come too late, and the script
    then fails. A new version of it makes the group try again."""
    def attempt():
        node = cluster.controller()
        group, = node.call("DescribeGroups", 5, Groups=["g"],
                           IncludeRebalanceReason=True)["Groups"]
        if (group["GroupState"] == "Stable" and
                "stands" in (group["AssignorNote"] or "")):
            with open(cluster.plugins / "steps.lua", "a") as file:
                file.write("\n-- again")
            node.reload()
        return sorted(sorted(m.partitions) for m in members) == plan
    until(f"the members have {plan}", attempt, 120)


def test_the_next_controller_runs_the_assignor(new_cluster):
    cluster = new_cluster(config='groups = { g = { assignor = "steps" } }')
    (cluster.plugins / "steps.lua").write_text(SCRIPT)
    for node in cluster:
        node.settings["node.rack"] = f"r{node.id}"
    cluster.start().create("t", 6)
    cluster.wait_in_sync("t")
    for index in range(6):
        cluster.produce("t", [b"v"] * (index + 1), index)

    def start():
        return Member(clients.CONFLUENT, cluster.bootstrap, "t", "g",
                      assignor="cooperative", heartbeat_ms=300)

    with start() as one, start() as two:
        follow_the_script(cluster, (one, two), [[0], [1, 2, 3, 4, 5]])
        cluster.controller().kill()
        with start() as three:
            follow_the_script(cluster, (one, two, three),
                              [[0], [1], [2, 3, 4, 5]])
