"""ACLs through Kafka's requests, each as a function of a connection."""
import dataclasses

import calls
import records
import secure
from waiting import until
from wire import NO_UUID

TOPIC, GROUP, CLUSTER, TRANSACTION = 2, 3, 4, 5
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
(ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION,
 DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE) = range(2, 13)
DENIED = {TOPIC: 29, GROUP: 30, CLUSTER: 31, TRANSACTION: 53}


def acl(principal, operation, name="kafka-cluster", kind=None,
        permission=ALLOW, host="*"):
    """An item of CreateAcls. "a*" is a prefix; a bare principal is a user."""
    is_prefix = name.endswith("*") and name != "*"
    return {
        "ResourceType": kind or (CLUSTER if name == "kafka-cluster" else TOPIC),
        "ResourceName": name[:-1] if is_prefix else name,
        "ResourcePatternType": PREFIXED if is_prefix else LITERAL,
        "Principal": principal if ":" in principal else f"User:{principal}",
        "Host": host, "Operation": operation, "PermissionType": permission}


def matching(**fields):
    """A filter; without fields it matches all ACLs."""
    return {"ResourceTypeFilter": ANY, "ResourceNameFilter": None,
            "PatternTypeFilter": ANY, "PrincipalFilter": None,
            "HostFilter": None, "Operation": ANY, "PermissionType": ANY,
            **fields}


def create(connection, *items):
    results = connection.call("CreateAcls", 3, Creations=items)["Results"]
    assert [r["ErrorCode"] for r in results] == [0] * len(items), results


def revoke(connection, user):
    """Deletes all ACLs of a user."""
    result, = connection.call("DeleteAcls", 3, Filters=[
        matching(PrincipalFilter=f"User:{user}")])["FilterResults"]
    assert result["ErrorCode"] == 0, result


def describe(connection, version=3, **fields):
    """The matching ACLs, as items of CreateAcls."""
    answer = connection.call("DescribeAcls", version, **matching(**fields))
    assert answer["ErrorCode"] == 0, answer
    return [{"ResourceType": r["ResourceType"],
             "ResourceName": r["ResourceName"],
             "ResourcePatternType": r["PatternType"], **a}
            for r in answer["Resources"] for a in r["Acls"]]


def add_users(connection, *names):
    """Each has secure.PASSWORD, for the mechanism of Secure.connect()."""
    results = connection.call("AlterUserScramCredentials", 0, Upsertions=[
        secure.upsertion(name, mechanism="SCRAM-SHA-256")
        for name in names])["Results"]
    assert [r["ErrorCode"] for r in results] == [0] * len(names), results


@dataclasses.dataclass(frozen=True)
class Names:
    """What a request is about, and its version."""
    topic: str
    group: str
    id: object = NO_UUID
    version: int = 0


def share_offsets(n, **more):
    return {"GroupId": n.group, "Topics": [{"TopicName": n.topic, **more}]}


def found(answer, field):
    """The values of all fields of this name, at any depth."""
    if isinstance(answer, list):
        return [v for item in answer for v in found(item, field)]
    if not isinstance(answer, dict):
        return []
    return [v for name, value in answer.items()
            for v in ([value] if name == field else found(value, field))]


def errors(answer):
    return {*found(answer, "ErrorCode"),
            *found(answer, "PartitionErrorCode")} - {0}


def make(boss, topic, group):
    """A topic with a record, a group and a share group with an offset in it,
    and a transactional id."""
    names = Names(topic, group, calls.create(boss, topic)["TopicId"])
    until(lambda: calls.produce(
        boss, topic, records.batch([b"real-wages"]))["ErrorCode"] == 0)
    until(lambda: calls.commit(boss, group, topic, 1) == 0)
    assert not errors(boss.call("InitProducerId", 4, TransactionalId=group,
                                TransactionTimeoutMs=60000))
    assert not errors(boss.call("AlterShareGroupOffsets", 0, **share_offsets(
        Names(topic, group + "-q"), Partitions=[{"StartOffset": 1}])))
    return names
