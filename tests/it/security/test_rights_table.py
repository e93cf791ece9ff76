"""Every served request in every version: before a login, without rights, with
all rights but one, and with only the rights that it needs.

A served request without a row in TABLE fails. The errors are those of Kafka's
StandardAuthorizer.
"""
import dataclasses
import re
import typing

import pytest

import acls
import calls
import records
import secure as security
from acls import (ALL, ALTER, ALTER_CONFIGS, CLUSTER, CREATE, DELETE, DENIED,
                  DENY, DESCRIBE, DESCRIBE_CONFIGS, GROUP, IDEMPOTENT_WRITE,
                  READ, TOPIC, TRANSACTION, WRITE, Names, errors, found, make,
                  share_offsets)
from secure import BOSS, secure  # noqa: F401
from wire import APIS, Closed

pytestmark = pytest.mark.ours
# ruff: noqa: F811

# Names that exist. Each has a missing twin, with "fake" in place of "real".
SECRETS = ("real-wages", "real-clerks", "real-user", "real-prefix")
HANDSHAKE = {"ApiVersions", "SaslHandshake", "SaslAuthenticate"}


@dataclasses.dataclass(frozen=True)
class Row:
    """A request needs these (resource type, operation), in this order. One
    that needs none must hide the secrets all the same."""
    fields: typing.Callable
    needs: tuple = ()
    since: int = 0     # the first version that can ask this
    error_since: int = 0  # older versions have no field for the error


def row(fields, *needs, **versions):
    return Row(fields, needs, **versions)


def share_row(fields, *operations):
    """About the share group. The operations are on it, then on the topic."""
    return row(lambda n: fields(dataclasses.replace(n, group=n.group + "-q")),
               *zip((GROUP, TOPIC), operations, strict=False))


def share_session(n, epoch, **more):
    return {"GroupId": n.group, "MemberId": "m", "ShareSessionEpoch": epoch,
            "Topics": [{"TopicId": n.id, "Partitions": [{}]}], **more}


def by(n, id_since, name="Name"):
    """A topic, as the version names it."""
    return {"TopicId": n.id} if n.version >= id_since else {name: n.topic}


def produce(n, **extra):
    data = records.batch([b"x"], attributes=0x10 if extra else 0,
                         producer=(7, 0, 0) if extra else (-1, -1, -1))
    return {"Acks": -1, "TimeoutMs": 10000, **extra, "TopicData": [
        {**by(n, 13), "PartitionData": [{"Index": 0, "Records": data}]}]}


def fetch(n, replica=-1):
    return {"ReplicaId": replica, "MaxBytes": 1 << 20, "SessionEpoch": -1,
            "Topics": [{**by(n, 13, "Topic"), "Partitions": [
                {"Partition": 0, "PartitionMaxBytes": 1 << 20}]}]}


def offset_fetch(n, named=True):
    topics = [{**by(n, 10), "PartitionIndexes": [0]}] if named else None
    if n.version < 8:
        return {"GroupId": n.group, "Topics": topics}
    return {"Groups": [{"GroupId": n.group, "Topics": topics}]}


def transactional(n, prefix="", **fields):
    """The transactional id is named like the group."""
    return {prefix + name: value for name, value in {
        "TransactionalId": n.group, "ProducerId": 7, **fields}.items()}


def configs(kind, name, changes=None):
    resource = {"ResourceType": kind, "ResourceName": name}
    if changes is None:
        return {"Resources": [{**resource, "ConfigurationKeys": None}]}
    return {"Resources": [{**resource, "Configs": [
        {"Name": n, "Value": v} for n, v in changes.items()]}]}


ALTER_CONFIGS_ROWS = [
    row(lambda n: configs(2, n.topic, {"retention.ms": "1234567"}),
        (TOPIC, ALTER_CONFIGS)),
    row(lambda n: configs(4, "1", {"leader.replication.throttled.rate": "9"}),
        (CLUSTER, ALTER_CONFIGS)),
    row(lambda n: configs(32, n.group, {}), (GROUP, ALTER_CONFIGS))]

TABLE = {
    "ApiVersions": [row(lambda n: {"ClientSoftwareName": "a",
                                   "ClientSoftwareVersion": "1"})],
    "SaslHandshake": [],  # test_login.py has these two
    "SaslAuthenticate": [],
    "Produce": [
        row(produce, (TOPIC, WRITE)),
        row(lambda n: produce(n, TransactionalId=n.group),
            (TRANSACTION, WRITE), (TOPIC, WRITE))],
    "Fetch": [row(fetch, (TOPIC, READ)),
              row(lambda n: fetch(n, replica=2), (TOPIC, READ))],
    "ListOffsets": [row(lambda n: {"ReplicaId": -1, "Topics": [
        {"Name": n.topic, "Partitions": [{"Timestamp": -1}]}]},
        (TOPIC, DESCRIBE))],
    "Metadata": [
        row(lambda n: {"Topics": [{"Name": n.topic}]}, (TOPIC, DESCRIBE)),
        row(lambda n: {"Topics": [{"Name": None, "TopicId": n.id}]},
            (TOPIC, DESCRIBE), since=12),
        row(lambda n: {"Topics": None if n.version else []})],
    "OffsetCommit": [row(lambda n: {"GroupId": n.group, "Topics": [
        {**by(n, 10), "Partitions": [{"CommittedOffset": 99}]}]},
        (GROUP, READ), (TOPIC, READ))],
    "OffsetFetch": [
        row(offset_fetch, (GROUP, DESCRIBE), (TOPIC, DESCRIBE)),
        row(lambda n: offset_fetch(n, named=False), (GROUP, DESCRIBE),
            since=2)],
    "FindCoordinator": [
        row(lambda n: {"Key": n.group, "CoordinatorKeys": [n.group]},
            (GROUP, DESCRIBE)),
        row(lambda n: {"Key": n.group, "CoordinatorKeys": [n.group],
                       "KeyType": 1}, (TRANSACTION, DESCRIBE), since=1)],
    "JoinGroup": [row(lambda n: {
        "GroupId": n.group, "SessionTimeoutMs": 10000, "RebalanceTimeoutMs": 1,
        "ProtocolType": "consumer", "Protocols": [{"Name": "range"}]},
        (GROUP, READ))],
    "Heartbeat": [row(lambda n: {"GroupId": n.group}, (GROUP, READ))],
    "ConsumerGroupHeartbeat": [row(lambda n: {
        "GroupId": n.group, "MemberId": "m", "MemberEpoch": 1,
        "SubscribedTopicNames": [n.topic]}, (GROUP, READ), (TOPIC, DESCRIBE))],
    "LeaveGroup": [row(lambda n: {"GroupId": n.group}, (GROUP, READ))],
    "SyncGroup": [row(lambda n: {
        "GroupId": n.group, "ProtocolType": "consumer",
        "ProtocolName": "range"},
        (GROUP, READ))],
    "DescribeGroups": [row(lambda n: {"Groups": [n.group]}, (GROUP, DESCRIBE))],
    "ConsumerGroupDescribe": [
        row(lambda n: {"GroupIds": [n.group]}, (GROUP, DESCRIBE))],
    "ShareGroupHeartbeat": [row(lambda n: {
        "GroupId": n.group, "MemberId": "m", "MemberEpoch": 1,
        "SubscribedTopicNames": [n.topic]}, (GROUP, READ), (TOPIC, DESCRIBE))],
    "ShareGroupDescribe": [
        row(lambda n: {"GroupIds": [n.group]}, (GROUP, DESCRIBE))],
    "ShareFetch": [
        share_row(lambda n: share_session(n, 0, MaxRecords=1), READ, READ)],
    "ShareAcknowledge": [share_row(lambda n: share_session(n, 1), READ)],
    "DescribeShareGroupOffsets": [
        share_row(lambda n: {"Groups": [share_offsets(n, Partitions=[0])]},
                  DESCRIBE, DESCRIBE),
        share_row(lambda n: {"Groups": [{"GroupId": n.group, "Topics": None}]},
                  DESCRIBE)],
    "AlterShareGroupOffsets": [
        share_row(lambda n: share_offsets(n, Partitions=[{}]), READ, READ)],
    "DeleteShareGroupOffsets": [share_row(share_offsets, DELETE, READ)],
    "ListGroups": [row(lambda n: {})],
    "CreateTopics": [row(lambda n: {"timeoutMs": 10000, "Topics": [
        {"Name": n.topic, "NumPartitions": 1, "ReplicationFactor": 1}]},
        (TOPIC, CREATE))],
    "DeleteTopics": [
        row(lambda n: {"TimeoutMs": 10000, "TopicNames": [n.topic],
                       "Topics": [{"Name": n.topic}]}, (TOPIC, DELETE)),
        row(lambda n: {"TimeoutMs": 10000, "Topics": [
            {"Name": None, "TopicId": n.id}]}, (TOPIC, DELETE), since=6)],
    "DeleteRecords": [row(lambda n: {"TimeoutMs": 10000, "Topics": [
        {"Name": n.topic, "Partitions": [{"Offset": -1}]}]}, (TOPIC, DELETE))],
    "InitProducerId": [
        row(lambda n: {"TransactionalId": None}, (CLUSTER, IDEMPOTENT_WRITE)),
        row(lambda n: {"TransactionalId": n.group}, (TRANSACTION, WRITE))],
    "OffsetForLeaderEpoch": [row(lambda n: {"Topics": [
        {"Topic": n.topic, "Partitions": [{}]}]}, (TOPIC, DESCRIBE))],
    "AddPartitionsToTxn": [row(lambda n: transactional(
        n, "V3AndBelow", Topics=[{"Name": n.topic, "Partitions": [0]}]),
        (TRANSACTION, WRITE), (TOPIC, WRITE))],
    "AddOffsetsToTxn": [row(lambda n: transactional(n, GroupId=n.group),
                            (TRANSACTION, WRITE), (GROUP, READ))],
    "EndTxn": [row(transactional, (TRANSACTION, WRITE))],
    "TxnOffsetCommit": [row(lambda n: transactional(n, GroupId=n.group, Topics=[
        {"Name": n.topic, "Partitions": [{"CommittedOffset": 99}]}]),
        (TRANSACTION, WRITE), (GROUP, READ), (TOPIC, READ))],
    "DescribeTransactions": [row(lambda n: {"TransactionalIds": [n.group]},
                                 (TRANSACTION, DESCRIBE))],
    "ListTransactions": [row(lambda n: {})],
    "DescribeAcls": [row(lambda n: acls.matching(), (CLUSTER, DESCRIBE))],
    "CreateAcls": [row(lambda n: {"Creations": [
        acls.acl("somebody", ALL, n.topic)]}, (CLUSTER, ALTER))],
    "DeleteAcls": [row(lambda n: {"Filters": [
        acls.matching(ResourceNameFilter=n.topic, Operation=READ)]},
        (CLUSTER, ALTER))],
    "DescribeConfigs": [
        row(lambda n: configs(2, n.topic), (TOPIC, DESCRIBE_CONFIGS)),
        row(lambda n: configs(4, "1"), (CLUSTER, DESCRIBE_CONFIGS)),
        row(lambda n: configs(8, "1"), (CLUSTER, DESCRIBE_CONFIGS)),
        row(lambda n: configs(32, n.group), (GROUP, DESCRIBE_CONFIGS))],
    "AlterConfigs": ALTER_CONFIGS_ROWS,
    "IncrementalAlterConfigs": ALTER_CONFIGS_ROWS,
    "AlterReplicaLogDirs": [row(lambda n: {"Dirs": [{"Path": "/x", "Topics": [
        {"Name": n.topic, "Partitions": [0]}]}]}, (CLUSTER, ALTER))],
    "UpdateFeatures": [row(lambda n: {"FeatureUpdates": [
        {"Feature": "group.version", "MaxVersionLevel": 1}]},
        (CLUSTER, ALTER))],
    "DescribeLogDirs": [row(lambda n: {"Topics": None}, (CLUSTER, DESCRIBE),
                            error_since=3)],
    "CreatePartitions": [row(lambda n: {"TimeoutMs": 10000, "Topics": [
        {"Name": n.topic, "Count": 2, "Assignments": None}]}, (TOPIC, ALTER))],
    "DeleteGroups": [
        row(lambda n: {"GroupsNames": [n.group]}, (GROUP, DELETE))],
    "ElectLeaders": [
        row(lambda n: {"TopicPartitions": [
            {"Topic": n.topic, "Partitions": [0]}]}, (CLUSTER, ALTER)),
        row(lambda n: {"TopicPartitions": None}, (CLUSTER, ALTER),
            error_since=1)],
    "AlterPartitionReassignments": [row(lambda n: {"Topics": [
        {"Name": n.topic, "Partitions": [{"Replicas": [1]}]}]},
        (CLUSTER, ALTER))],
    "ListPartitionReassignments": [
        row(lambda n: {"Topics": None}, (CLUSTER, DESCRIBE))],
    "OffsetDelete": [row(lambda n: {"GroupId": n.group, "Topics": [
        {"Name": n.topic, "Partitions": [{}]}]},
        (GROUP, DELETE), (TOPIC, READ))],
    "DescribeClientQuotas": [row(lambda n: {}, (CLUSTER, DESCRIBE_CONFIGS))],
    "AlterClientQuotas": [row(lambda n: {"Entries": [{
        "Entity": [{"EntityType": "user", "EntityName": "somebody"}],
        "Ops": [{"Key": "producer_byte_rate", "Value": 1e6}]}]},
        (CLUSTER, ALTER_CONFIGS))],
    "DescribeUserScramCredentials": [
        row(lambda n: {"Users": None}, (CLUSTER, DESCRIBE))],
    "AlterUserScramCredentials": [row(lambda n: {"Upsertions": [
        security.upsertion("somebody")]}, (CLUSTER, ALTER))],
    "DescribeQuorum": [row(lambda n: {"Topics": [
        {"TopicName": "__cluster_metadata", "Partitions": [{}]}]},
        (CLUSTER, DESCRIBE))],
    "DescribeCluster": [row(lambda n: {})],
    "DescribeProducers": [row(lambda n: {"Topics": [
        {"Name": n.topic, "PartitionIndexes": [0]}]}, (TOPIC, READ))],
    "ListConfigResources": [row(lambda n: {}, (CLUSTER, DESCRIBE_CONFIGS))],
    "DescribeTopicPartitions": [
        row(lambda n: {"Topics": [{"Name": n.topic}], "Cursor": None},
            (TOPIC, DESCRIBE)),
        row(lambda n: {"Topics": [], "Cursor": None})],
}


def served(connection):
    """{request: its versions}, as the broker tells them."""
    by_key = {api.key: api for api in APIS.values()}
    told = connection.call("ApiVersions", 0)["ApiKeys"]
    return {by_key[k["ApiKey"]].name: [
        v for v in range(k["MinVersion"], k["MaxVersion"] + 1)
        if v in by_key[k["ApiKey"]].served] for k in told}


def each_case(connection):
    """(request, version, row) of all that is served."""
    return [(name, version, one)
            for name, versions in served(connection).items()
            for one in TABLE[name] for version in versions
            if version >= one.since]


def ask(connection, name, version, one, names):
    fields = one.fields(dataclasses.replace(names, version=version))
    return fields, connection.call(name, version, **fields)


def state(boss, names):
    """All that a request of the table could change."""
    return [
        sorted((t["Name"], len(t["Partitions"])) for t in boss.call(
            "Metadata", 12, Topics=None)["Topics"]),
        [calls.look_up(boss, names.topic, when)[0] for when in (-2, -1)],
        boss.call("ListGroups", 4), calls.committed(boss, names.group),
        calls.committed(boss, names.group + "-q"),
        boss.call("DescribeGroups", 5, Groups=[names.group]),
        boss.call("DescribeTransactions", 0, TransactionalIds=[names.group]),
        boss.call("DescribeConfigs", 4, **configs(2, names.topic)),
        boss.call("DescribeConfigs", 4, **configs(4, "1")),
        acls.describe(boss), boss.call("DescribeClientQuotas", 1),
        boss.call("DescribeUserScramCredentials", 0, Users=None)]


@pytest.fixture(scope="module")
def boss(secure):
    with secure.connect(BOSS) as connection:
        acls.add_users(connection, "nobody", "walker", "real-user")
        acls.create(connection, acls.acl("real-user", ALL, "real-prefix*"),
                    acls.acl("real-user", READ, "real-wages"))
        yield connection


@pytest.fixture(scope="module")
def real(boss):
    return make(boss, "real-wages", "real-clerks")


def test_each_served_request_has_a_row(boss):
    assert set(served(boss)) == set(TABLE)


def test_nothing_but_the_handshake_is_served_before_a_login(
        secure, boss, real):
    before = state(boss, real)
    for name, version, one in each_case(boss):
        if name not in HANDSHAKE and one is TABLE[name][0]:
            with secure.connect() as stranger, pytest.raises(Closed):
                ask(stranger, name, version, one, real)
    assert state(boss, real) == before


def check_denial(nobody, name, version, one, real):
    fields, answer = ask(nobody, name, version, one, real)
    wanted = {DENIED[kind] for kind, _ in one.needs[:1]
              if version >= one.error_since}
    assert errors(answer) == wanted, (name, version, answer)
    for secret in SECRETS:
        assert secret in repr(fields) or secret not in repr(answer), (
            name, version, answer)
    assert str(real.id) in repr(fields) or str(real.id) not in repr(answer)
    if str(real.id) not in repr(fields):
        _, twin = ask(nobody, name, version, one,
                      Names("fake-wages", "fake-clerks"))
        assert repr(twin) == repr(answer).replace("real-", "fake-"), name
    return answer


def test_a_user_without_rights_learns_nothing_and_changes_nothing(
        secure, boss, real):
    before = state(boss, real)
    with secure.connect("nobody") as nobody:
        for name, version, one in each_case(boss):
            answer = check_denial(nobody, name, version, one, real)
            texts = found(answer, "ErrorMessage")
            if errors(answer) and texts:
                assert re.match(
                    r"access denied: User:nobody needs \w+ on "
                    r'(the cluster|\w+ "[\w-]+")$', texts[0] or ""), name
    assert state(boss, real) == before


def grant(boss, names, needs, permission=acls.ALLOW):
    resources = {TOPIC: names.topic, GROUP: names.group + "*",
                 TRANSACTION: names.group, CLUSTER: "kafka-cluster"}
    acls.create(boss, *(
        acls.acl("walker", operation, resources[kind], kind, permission)
        for kind, operation in needs))


def check_needs(boss, walker, name, version, one, names):
    """The connection stays open, so each change must reach it."""
    kinds = [(kind, ALL) for kind, _ in one.needs]
    for kind, operation in one.needs:
        grant(boss, names, kinds)
        grant(boss, names, [(kind, operation)], DENY)
        answer = ask(walker, name, version, one, names)[1]
        assert errors(answer) == {DENIED[kind]}, (name, operation, answer)
        acls.revoke(boss, "walker")
    grant(boss, names, one.needs)
    answer = ask(walker, name, version, one, names)[1]
    acls.revoke(boss, "walker")
    return errors(answer) & set(DENIED.values())


def test_a_request_needs_exactly_the_rights_of_its_row(secure, boss):
    newest = {(name, id(one)): (name, version, one)
              for name, version, one in each_case(boss) if one.needs}
    shared = make(boss, "shared", "shared")
    with secure.connect("walker") as walker:
        for number, (name, version, one) in enumerate(newest.values()):
            names = (make(boss, f"doomed-{number}", f"doomed-{number}")
                     if "Delete" in name else shared)
            assert not check_needs(boss, walker, name, version, one,
                                   names), name
