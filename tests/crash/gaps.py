"""Ways in which a partition's files are unavailable at a start. Each takes the
path of the missing folder and of the real one, and gives the cause that the
broker must name."""
import re
import shutil
import subprocess

SEGMENT = f"{0:020}.log"


def no_folder(_folder, _real):
    return "that folder is missing"


def dangling_link(folder, real):
    folder.symlink_to(real.with_name("not mounted"))
    return "a link whose target is missing"


def empty_mount_point(folder, _real):
    folder.mkdir()
    return f"lacks the segment {SEGMENT}"


def no_segment(folder, real):
    shutil.copytree(real, folder, ignore=shutil.ignore_patterns(SEGMENT))
    return f"lacks the segment {SEGMENT}"


def older_copy(folder, real):
    shutil.copytree(real, folder,
                    ignore=shutil.ignore_patterns("flushed-point"))
    (folder / SEGMENT).write_bytes(b"")
    return "an older copy"


def another_topic(folder, real):
    shutil.copytree(real, folder)
    (folder / "partition.metadata").write_text(
        "version: 0\ntopic_id: 7kPq2mXzR0aVt5LwYc9BdA\n")
    return "belongs to another topic"


def unreadable_folder(folder, _real):
    """Rights do not stop root; this error takes the path of EACCES and EIO."""
    folder.symlink_to(folder.name)
    return "Too many levels of symbolic links"


ACCIDENTS = (no_folder, dangling_link, empty_mount_point, no_segment,
             older_copy, another_topic, unreadable_folder)


def follow_remedies(told):
    commands = set(re.findall("gone for good, run `(.*?)`", told))
    assert commands, told
    for command in commands:
        subprocess.run(command, shell=True, check=True)
