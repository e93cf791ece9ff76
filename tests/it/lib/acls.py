"""ACLs through Kafka's requests, each as a function of a connection."""
import secure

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
