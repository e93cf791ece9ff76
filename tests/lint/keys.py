#!/usr/bin/env python3
"""keys.py SETTINGS FILE...: prints "KEY FILE" for each C file.

The key is a hash of SETTINGS, of the file, and of all our headers that it
includes, directly or not. While the key stays, so does a linter's result.
"""
import functools
import hashlib
import os
import re
import sys

INCLUDE = re.compile(rb'^\s*#\s*include\s*"([^"]+)"', re.M)


@functools.cache
def read(path):
    """The file's hash, and the paths of the headers that it includes."""
    with open(path, "rb") as file:
        text = file.read()
    folders = os.path.dirname(path), "core", "build/gen", "tests"
    paths = (os.path.normpath(os.path.join(folder, name.decode()))
             for name in INCLUDE.findall(text) for folder in folders)
    return hashlib.sha256(text).hexdigest(), set(filter(os.path.isfile, paths))


def key(settings, path):
    found, waiting = {path}, [path]
    while waiting:
        headers = read(waiting.pop())[1] - found
        found |= headers
        waiting += headers
    parts = [settings, path, *(read(each)[0] for each in sorted(found))]
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()


for name in sys.argv[2:]:
    if name.endswith(".c") and os.path.isfile(name):
        print(key(sys.argv[1], name), name)
