"""Groups are reset, restored and deleted, and the broker is killed at each call
that this takes."""
from calls import ask, commit, committed, create
from short_run import ShortRun

GROUPS, PARTITIONS = ("g", "h"), range(3)
# Each step, and the offset that both groups have in each partition afterwards;
# None: the groups are gone.
STEPS = (("reset", 2), ("undo", 9), ("delete", None), ("undo", 9))


def tell(node, **request):
    """The rows of an answer."""
    *rows, end = ask(node.data / "admin.sock", request) or [None]
    assert end == {"done": True}
    return rows


def change(node, kind, before, after):
    tell(node, verb=f"group.{kind}", groups=[
        {"group": group, "topics": [{"topic": "t", "offsets": [
            [p, before, after] for p in PARTITIONS]}]} for group in GROUPS])


class Corrections:
    """A person who knows how many of the steps were answered."""

    def __init__(self, connection):
        create(connection, "t", len(PARTITIONS))
        for group in GROUPS:
            for partition in PARTITIONS:
                assert commit(connection, group, "t", 9, partition) == 0
        self.answered = 0

    def state(self):
        return STEPS[self.answered - 1][1] if self.answered else 9

    def run(self, node):
        try:
            for kind, after in STEPS[self.answered:]:
                change(node, kind, self.state(), after)
                self.answered += 1
        except (OSError, AssertionError):
            node.ended()  # the broker was killed

    def check(self, node):
        """Both groups are as after the last step that was answered, or after
        the one under way; and it is known what that has replaced."""
        with node.connect() as connection:
            found = {group: committed(connection, group) for group in GROUPS}
        before = self.state()
        if found != self.expected():
            self.answered += 1
            assert found == self.expected()
        else:
            before = STEPS[self.answered - 2][1] if self.answered > 1 else 9
        for group in GROUPS:
            head, *rows = tell(node, verb="group.offsets", group=group,
                               undo=True)
            assert [r["before"] for r in rows] == (
                [before] * len(PARTITIONS) if self.answered else [])
            assert head["last_change"] == (
                STEPS[self.answered - 1][0] if self.answered else None)

    def expected(self):
        offsets = {} if self.state() is None else {
            ("t", partition): self.state() for partition in PARTITIONS}
        return {group: offsets for group in GROUPS}

    def finish(self, node):
        self.run(node)
        assert self.answered == len(STEPS)
        self.check(node)


class Run(ShortRun):
    LOAD = Corrections


def test_killed_at_each_call_while_groups_change(each):
    runs = 0
    for run, _ in each("quorum", "kill", "write,sync", kind=Run, every=1):
        run.live_on("all", "nothing")
        runs += 1
    assert runs > 3
