-- luacheck: plugins see the library tm, and their tests the table t.
std = "lua54"
files["plugins"] = { read_globals = { "tm", "t" } }
files["core/plugin/registry"] = { read_globals = { "tm" } }
files["core/docs"] = { read_globals = { "tm" } }
files["core/tools/plugin/templates"] = { read_globals = { "tm", "t" } }
files["tests/it/crossings/plugins"] = { read_globals = { "tm" } }
files["scripts/package/compose"] = { read_globals = { "env", "secret" },
  globals = { "allow_insecure", "auto_create", "cluster", "listeners", "node", "topics" } }
