"""A pipeline that counts, and an operator who follows its messages."""
import re
import shlex

from pipelines import SUM, Operator
from waiting import until

GROUP = "tidemark.pipeline.p"


class Tally(Operator):
    """The pipeline p from src to out. Change `topics` and `keys` to vary it."""
    topics = "src = {}, out = {}"
    keys = "from = 'src', to = 'out', processor = 'sum'"

    def declare(self, more=""):
        self.apply(f"topics = {{ {self.topics} }}\n"
                   f"pipelines = {{ p = {{ {self.keys}, {more} }} }}", sum=SUM)
        return self

    def pause(self):
        self.declare("paused = true").status(state="paused")

    def remove(self):
        self.apply("pipelines = { p = { state = 'absent' } }")
        until(lambda: not self.rows("sql", "select * from members"))

    def count_to(self, total, more=10):
        self.send_ones(more)
        self.wait_output(total)
        self.check_sums(total)

    def wait_output(self, count):
        """The values of out, which must be exactly so many."""
        until(lambda: len(self.values("out")) >= count)
        self.status(state="running", lag=0)
        values = self.values("out")
        assert len(values) == count
        return values

    def stopped(self, cause):
        """The pipeline's error, once it has these words."""
        return until(lambda: cause in (error := self.status()["error"] or "")
                     and error)

    def obey(self, message, *verbs):
        """Runs the commands with these verbs, as the message spells them."""
        for verb in verbs:
            [command] = re.findall(f"`tidemark ({verb} [^`]*)`", message)
            self.run(*shlex.split(command), "--yes")

    def obey_paused(self, message, *verbs):
        assert "paused = true" in message
        self.pause()
        self.obey(message, *verbs)
        self.declare()
