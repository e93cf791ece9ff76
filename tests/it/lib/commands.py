"""Runs a command as a script would, or as a person on a terminal."""
import os
import pty
import subprocess

import clients


def command(*args, code=0, answer=None, data="", **more):
    """answer: what the person types. Returns the finished process."""
    keyboard, terminal = pty.openpty()
    os.write(keyboard, (answer or "").encode() + b"\n")
    source = {"input": data} if answer is None else {"stdin": terminal}
    try:
        done = subprocess.run([clients.PROGRAM, *map(str, args)], text=True,
                              capture_output=True, timeout=100, check=False,
                              **source, **more)
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert done.returncode == code, done
    return done
