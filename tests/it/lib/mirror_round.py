"""Runs a mirror's round, and reads the offsets and configs that it copies."""
import calls
import records
from waiting import until


def fill(site, topic):
    with site.connect() as raw:
        calls.create(raw, topic)
        calls.append(raw, topic, records.batch([b"1"] * 10))


def ask_round(site):
    asked = {}

    def poll():
        row = calls.ask(f"{site.data}/admin.sock", {
            "verb": "mirror.check", "mirror": "old", **asked})[0]
        asked.update({k: row[k] for k in ("round", "term") if k in row})
        return asked and row.get("check")

    return until(poll)


def check(site, topic):
    """Runs a round. Returns the topic's row, and its groups' rows by name."""
    row = ask_round(site)
    assert row["problem"] is None
    return (next(t for t in row["topics"] if t["topic"] == topic),
            {g["group"]: g for g in row["groups"] if g["topic"] == topic})


def commit(site, group, topic, offset, epoch=0, note=""):
    with site.connect() as raw:
        answer = raw.call("OffsetCommit", 7, GroupId=group, Topics=[{
            "Name": topic, "Partitions": [{
                "PartitionIndex": 0, "CommittedOffset": offset,
                "CommittedLeaderEpoch": epoch, "CommittedMetadata": note}]}])
    assert answer["Topics"][0]["Partitions"][0]["ErrorCode"] == 0


def stored(site, group, topic):
    """Offset, leader epoch and metadata."""
    with site.connect() as raw:
        part = raw.call("OffsetFetch", 7, GroupId=group, Topics=[{
            "Name": topic, "PartitionIndexes": [0]}]
        )["Topics"][0]["Partitions"][0]
    return (part["CommittedOffset"], part["CommittedLeaderEpoch"],
            part["Metadata"])


def configs(site, topic):
    with site.connect() as raw:
        result, = raw.call("DescribeConfigs", 4, Resources=[{
            "ResourceType": 2, "ResourceName": topic,
            "ConfigurationKeys": None}])["Results"]
    return {c["Name"]: c["Value"] for c in result["Configs"]}
