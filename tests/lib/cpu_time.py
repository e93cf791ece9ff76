#!/usr/bin/env python3
"""cpu_time.py FILE COMMAND...: runs the command, and writes the CPU seconds of
all its processes to FILE.

Unlike time(1), it also counts the brokers that outlive the script that started
them: it adopts them, and waits for each one that ends.
"""
import contextlib
import ctypes
import os
import pathlib
import signal
import sys

PR_SET_CHILD_SUBREAPER = 36

ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
# Ctrl-C reaches the command too, and this program ends with it.
signal.signal(signal.SIGINT, lambda *_: None)
child = os.posix_spawnp(sys.argv[2], sys.argv[2:], os.environ,
                        setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
ended = None
while ended != child:
    ended, status = os.wait()
# On a busy machine, others may have ended at the same time.
with contextlib.suppress(ChildProcessError):
    while os.waitpid(-1, os.WNOHANG)[0]:
        pass
used = os.times()
pathlib.Path(sys.argv[1]).write_text(
    f"{used.children_user + used.children_system:.0f}\n")
code = os.waitstatus_to_exitcode(status)
sys.exit(code if code >= 0 else 128 - code)
