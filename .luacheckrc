-- luacheck: plugins see the library tm, and their tests the table t.
std = "lua54"
files["plugins"] = { read_globals = { "tm", "t" } }
files["core/docs"] = { read_globals = { "tm" } }
files["core/tools/plugin/templates"] = { read_globals = { "tm", "t" } }
