"""A driver with the verb `transact` or `share` (see drivers/README.md)."""
import os
import queue
import signal
import subprocess
import tempfile
import threading


class Transactor:
    def __init__(self, client, verb="transact"):
        self.client = client
        self.errors = tempfile.TemporaryFile("a+", errors="replace")
        self.process = client.start(verb, stdin=subprocess.PIPE,
                                    stderr=self.errors, start_new_session=True)
        self.answers = queue.Queue()
        threading.Thread(target=self.listen, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.errors.close()

    def listen(self):
        for line in self.process.stdout:
            self.answers.put(line.rstrip("\n").split("\t"))
        self.answers.put(None)

    def told(self):
        self.errors.seek(0)
        return self.errors.read()[-4000:]

    def ask(self, *command):
        """The fields of the answer."""
        print(*command, sep="\t", file=self.process.stdin, flush=True)
        try:
            answer = self.answers.get(timeout=90)
        except queue.Empty:
            answer = None
        assert answer, f"{command} got no answer\n{self.told()}"
        return answer

    def do(self, *command):
        """The results of a command that must succeed."""
        status, *results = self.ask(*command)
        assert status == "ok", f"{command}: {results}\n{self.told()}"
        return results

    def attempt(self, *command):
        """The error that the application sees, or "ok"."""
        status, *results = self.ask(*command)
        return status if status == "ok" else results[0]
