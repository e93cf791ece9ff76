"""Ways to damage a file or folder of a broker."""
import os
import shutil
import tempfile


def flip(path, chance, _older=None):
    """One bit, of a byte that is not padding."""
    with open(path, "r+b") as file:
        data = file.read()
        used = [at for at in chance.sample(
            range(len(data)), min(len(data), 2000)) if data[at]]
        if used:
            file.seek(used[0])
            file.write(bytes([data[used[0]] ^ 1 << chance.randrange(8)]))


def shorten(path, chance, _older=None):
    os.truncate(path, chance.randrange(max(1, path.stat().st_size)))


def delete(path, _chance=None, _older=None):
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


def replace(path, _chance, older):
    """By `older`, its place in an older copy of the data folder. If it did not
    exist then, it is deleted."""
    if older.is_dir():  # at once: a running broker creates missing folders
        with tempfile.TemporaryDirectory() as aside:
            shutil.copytree(older, f"{aside}/older",
                            ignore=shutil.ignore_patterns("*.sock"))
            path.rename(f"{aside}/newer")
            os.rename(f"{aside}/older", path)
        return
    delete(path)
    if older.exists():
        shutil.copy(older, path)


INJURIES = {"flip": flip, "shorten": shorten, "delete": delete,
            "older": replace}
