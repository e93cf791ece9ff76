"""Runs `tidemark` as a script would, or as a person on a terminal."""
import contextlib
import json
import os
import pty
import sqlite3
import subprocess

import calls
import clients
from suite import command_words

TIDEMARK = str(clients.PROGRAM)


def command(*args, code=0, answer=None, data="", **more):
    """answer: what the person types. Returns the finished process."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, (answer or "").encode() + b"\n")
    source = {"input": data} if answer is None else {"stdin": terminal}
    try:
        done = subprocess.run([clients.PROGRAM, *command_words(args)],
                              text=True, capture_output=True, timeout=100,
                              check=False, **source, **more)
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert done.returncode == code, done
    return done


class Cli:
    def __init__(self, server):
        self.server = server

    def start(self, *args, **more):
        return subprocess.Popen(
            [TIDEMARK, *command_words(args), "--server", self.server],
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, **more)

    def run(self, *args, given="", code=0):
        """What it printed; on failure, what it printed to stderr."""
        process = self.start(*args)
        out, err = process.communicate(given, timeout=100)
        assert process.returncode == code, (args, out, err)
        return err if code else out

    def lines(self, *args, **more):
        return self.run(*args, **more).splitlines()

    def records(self, topic, *args):
        return [json.loads(line) for line in
                self.lines("consume", topic, "--to", "end", "--json", *args)]


def on_a_terminal(cli, said, *args):
    """(exit code, stdout, stderr) of a verb that is answered by a person."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(
        [TIDEMARK, *args, "--server", cli.server], text=True, stdin=theirs,
        stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    os.close(theirs)
    os.write(ours, said.encode() + b"\n")
    out, err = process.communicate(timeout=100)
    os.close(ours)
    return process.returncode, out, err


def run(folder, *args, before=(), **env):
    """A command in a folder, without a broker."""
    return subprocess.run(
        [*before, clients.PROGRAM, *command_words(args)], text=True, cwd=folder,
        timeout=60, env={"PATH": os.environ["PATH"], **env},
        capture_output=True)


def refused(folder, text, *args):
    """The lines that `config check` says of a config, but for their count."""
    (folder / "config.lua").write_text(text)
    done = run(folder, "config", "check", *args)
    assert (done.returncode, done.stdout) == (1, ""), done
    *lines, count = done.stderr.splitlines()
    assert count.startswith(f"{len(lines)} error"), done.stderr
    return lines


def doctor(server, folder="/nowhere", code=1):
    """Its findings: (check, status, text, remedy)."""
    done = subprocess.run(
        [clients.PROGRAM, "doctor", "--json", "--server", server, "--data",
         folder], text=True, capture_output=True, timeout=60, check=False)
    assert done.returncode == code, (done.stdout, done.stderr)
    return [tuple(json.loads(line).values())
            for line in done.stdout.splitlines()]


def problems(server, folder="/nowhere", code=1):
    return [f for f in doctor(server, folder, code) if f[1] == "problem"]


class Groups:
    """The verbs, for the broker of a data folder."""

    def __init__(self, folder):
        self.folder = folder

    def start(self, *args, **more):
        return subprocess.Popen(
            [clients.PROGRAM, "group", *map(str, args), "--data", self.folder],
            text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **more)

    def run(self, *args, code=0):
        """What it printed; on failure, what it printed to stderr."""
        process = self.start(*args, stdin=subprocess.DEVNULL)
        out, err = process.communicate(timeout=100)
        assert process.returncode == code, (args, out, err)
        return err if code else out

    def change(self, *args):
        """{(group, partition): (committed before, offset)}"""
        rows = map(json.loads,
                   self.run(*args, "--yes", "--json").splitlines())
        return {(r["group"], r["partition"]): (r["committed"], r["offset"])
                for r in rows}

    @contextlib.contextmanager
    def asking(self, *args):
        """Waits until it asks on a terminal. Gives a function that says yes,
        and gives the status and what was printed to stderr."""
        ours, theirs = pty.openpty()
        process = self.start(*args, stdin=theirs)
        os.close(theirs)
        try:
            assert process.stderr.read(1)  # the begin of the question

            def agree():
                os.write(ours, b"y\n")
                return (process.wait(60), process.stderr.read())
            yield agree
        finally:
            process.kill()
            process.communicate()
            os.close(ours)

    def history(self, group):
        """Of `offsets_history`, once all that was applied is there."""
        calls.ask(f"{self.folder}/admin.sock", {"verb": "sync"})
        with contextlib.closing(sqlite3.connect(
                f"file:{self.folder}/meta.db?mode=ro", uri=True)) as db:
            return db.execute(
                "select kind, source, partition, old_offset, new_offset from"
                " offsets_history where group_id = ? order by number",
                (group,)).fetchall()


def tidemark(*args, cwd):
    done = subprocess.run([clients.PROGRAM, *command_words(args)], cwd=cwd,
                          text=True, capture_output=True, timeout=60)
    return done.returncode, done.stdout + done.stderr
