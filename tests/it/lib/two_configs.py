"""Two copies of a config: a broker's own, and a newer one that is applied."""
import shutil
import subprocess

import clients

OWN = """
topics = {
  a = { partitions = 3, partitioner = 'first' },
  b = { partitions = 3, partitioner = 'first', serializers = 'check' },
  i = { partitioner = inline 'return function() return 0 end' },
  js = { serializers = { 'check' } },
  old = { serializers = 'check' },
}
groups = { g = { assignor = 'deal' } }
"""
NEWER = """
topics = {
  a = { partitioner = 'last' },
  b = { serializers = false },
  i = { partitioner = false },
  js = { serializers = { 'check', { 'redact', mask = { 'email' } } } },
  old = { state = 'absent' },
}
groups = { g = { assignor = 'share' } }
"""
ASSIGNOR = "return { api = 1, kind = 'assignor', assign = function() end }"
PLUGINS = {
    "first": "return function(key, all) return all[1] end",
    "last": "return function(key, all) return all[#all] end",
    "check": "return { api = 1, kind = 'serializer',\n"
             "  on_produce = function() end }",
    "deal": ASSIGNOR, "share": ASSIGNOR}
# The plugins of each topic, and the topic "old" if it exists.
STORED = ("select topic, plugin from plugin_attachments where plugin not null "
          "union all select name, 'exists' from topics where name = 'old' "
          "order by 1, 2")
APPLIED = [("", "share"), ("a", "last"), ("b", "first"), ("js", "check"),
           ("js", "redact")]


def write_plugins(folder):
    shutil.copytree(clients.ROOT / "plugins", folder, dirs_exist_ok=True)
    for name, text in PLUGINS.items():
        (folder / f"{name}.lua").write_text(text)


def apply(folder, data, config=NEWER):
    """Writes the config into the folder, and applies it from there."""
    if not (folder / "plugins").exists():
        write_plugins(folder / "plugins")
    (folder / "config.lua").write_text(config)
    done = subprocess.run(
        [clients.PROGRAM, "apply", "--yes", "--allow-delete", "--force",
         "--allow-reveal", "--data", data], cwd=folder, text=True,
        capture_output=True, timeout=100, check=False)
    assert done.returncode == 0, done
