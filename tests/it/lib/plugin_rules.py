"""What plugins and their options in config.lua must not be, with what Tidemark
says of it. variations() makes files and tables that each break one rule.

A rule of FILES is a source, where ">" marks the line that is wrong (none: the
whole file is), the message, and what to put for $0, $1, ... in both. A rule of
TABLES is a value of `partitioner`, the path of what is wrong below it, the
message, and the same.
"""
import collections
import random

MANIFEST = """
return {
  api = 1,
> %s,
  partition = function() end,
}"""
OPTION = """
return { api = 1, partition = function() end, options = {
  other = { type = "string" },
> field = %s,
} }"""
INIT = """
return { api = 1, partition = function() end, init = function(options, env)
> %s
end }"""
BODY = """
return function(key, all, available, record, ctx)
> %s
end"""

FILES = [
    # Lua's grammar, where people write another language.
    (BODY, "write ~=, not !=", "if key != $0 then return 1 end",
     '"a"', "nil", "5"),
    (BODY, "write == to compare, not =", "if key = $0 then return 1 end",
     '"a"', "nil", "5"),
    (BODY, "write $0, not $1", "if key $1 all then return 1 end",
     ("and", "&&"), ("or", "||")),
    (BODY, "write x = x $0 1, not x $0= 1", "local n = 1 n $0= 1",
     "+", "-"),
    (BODY, "write x = x + 1, not x++", "local $0 = 1 $0++", "n", "i", "count"),
    (BODY, "write not x, not !x", "if !$0 then return 1 end", "key", "all"),
    (BODY, "write a and b or c, not a ? b : c", "return key ? $0 : 1",
     "0", "2", "3"),
    (BODY, "a comment begins with --", "$0", "// one", "/* one */", "# one"),
    (BODY, "the closing quote is missing", "return $0", "'a", '"a', "'a\""),
    (BODY, "a comma is missing between $0 and $1", "return f($0 $1)",
     ("key", "all"), ("1", "2"), ("all", "5")),
    ("\nreturn {\n  api = 1,\n> name = $0\n  partition = print }",
     "a comma is missing between $0 and partition", '"a"', '"b"', '"c-d"'),
    ("\nreturn function()\n  return 1\nend\n> end",
     'there is an "end" too many, or its "function", "if" or "do" is written '
     "wrong"),

    # Names.
    (BODY, '"$0" is not defined; did you mean "$1"?', "return $0",
     ("recrod", "record"), ("avialable", "available"), ("pritn", "print")),
    (BODY, '"$0" is not defined', "return $0", "country", "x", "zebra"),
    (BODY, '"$0" is assigned, but not declared; write "local" where it is used '
     "first", "$0 = 1", "count", "x", "seen"),
    (BODY, '"$0" is not there for plugins: $1', "return $0",
     ("os", "tm.time has the time"), ("io", "plugins cannot reach files"),
     ("null", "it is nil"), ("xpcall", "pcall is there"),
     ("package", 'require("lib.name") runs another file')),
    (BODY, '"$0" cannot be used in plugins', "local t = {} t.$0 = print",
     "__gc", "__close", "__mode"),

    # What the file gives.
    ("\nreturn $0", "returned $1: a plugin returns a function, or a table "
     'with a function "partition"',
     ("nil", "nil"), ("5", "a number"), ("'x'", "a string")),
    ("\nreturn { api = 1, partition = print, $0 }",
     "a value in the plugin's table has no name: write partition = "
     "function(key, all) ... end", "5", "print", "[true] = 1"),
    ("\x1bLua$0", "is compiled Lua; only source text is accepted",
     "T", "S", "R"),
    ("\n> error('$0') return print", "$0", "no city", "no", "a: b"),
    ("\n> require '$0' return print", 'there is no "$0" for plugins: '
     'require("lib.geo") runs the file lib/geo.lua', "os", "geo", "../lib/a"),
    ("\n> require 'lib.$0' return print",
     'require "lib.$0": plugins/lib/$0.lua: no such file', "a", "geo", "b-c"),

    # The manifest.
    ("\nreturn { partition = $0 }", "api: is missing: write api = 1",
     "print", "function() end", "tostring"),
    ("\nreturn { api = 1, name = '$0' }", "partition: is missing: the function "
     "that is called for each record", "a", "b", "c"),
    ("\nreturn { partition = print,\n> api = $0 }",
     "api: this Tidemark knows only api = 1 and api = 2", "0", "3", "1.5"),
    (MANIFEST, "$0: expected a $1, got a $2", "$0 = $3",
     ("init", "function", "string", "'x'"),
     ("close", "function", "table", "{}"),
     ("name", "string", "number", "5"), ("doc", "string", "boolean", "true"),
     ("version", "string", "number", "1.0"),
     ("options", "table", "string", "'field'")),
    (MANIFEST, 'kind: expected "partitioner", "serializer", "assignor", '
     '"processor" or "router", got "$0"', 'kind = "$0"',
     "", "partitionr", "Partitioner", "route"),
    (MANIFEST, "kind: is not supported yet: $0", 'kind = "$0"', "view"),
    (MANIFEST, 'name: expected small letters, digits and "-", got "$0"',
     'name = "$0"', "By-Country", "a b", "a_b"),
    (MANIFEST, 'name: expected 1 to 100 characters, such as "by-country"',
     "name = $0", '""', "('x'):rep(101)", "('x'):rep(9999)"),
    (MANIFEST, 'version: expected three numbers such as "1.0.0", got "$0"',
     'version = "$0"', "1", "1.0", "v1.0.0", "1.0.x"),
    (MANIFEST, 'needs: a plugin can need "time", "random" and "kv", not $0',
     'needs = { "$0" }', "clock", "net", "json"),
    (MANIFEST, 'needs: expected a list such as { "time" }', "needs = $0",
     '"time"', "{ time = true }", "{ 5 }", "true"),
    (MANIFEST, 'deterministic: expected "key", "record" or false',
     "deterministic = $0", "true", '"keys"', "1"),
    (MANIFEST, "deterministic: contradicts needs: remove one of the two, for "
     "results vary with $0", 'needs = { "$0" }, deterministic = "key"',
     "time", "random", "kv"),
    (MANIFEST, 'requires: expected a version such as ">= 0.1", got "$0"',
     'requires = "$0"', "0.1", ">=0.1", "> 0.1", ">= new"),
    (MANIFEST, '$0: a plugin has no such key; did you mean "$1"?', "$0 = 1",
     ("versoin", "version"), ("optoins", "options"), ("requirse", "requires")),
    (MANIFEST, "$0: a plugin has no such key; what users can set is declared "
     "in options = { ... }", "$0 = 1", "field", "country", "x"),

    # Declarations of options.
    (OPTION, 'options.field: is declared by a table such as '
     '{ type = "string" }', "$0", '"string"', "5", '{ "string" }'),
    (OPTION, 'options.field: a declaration needs a type, such as "string"',
     "$0", "{}", "{ type = 5 }", "{ required = true }"),
    (OPTION, 'options.field: there is no type "$0"; write one such as '
     '"string", "integer[]" or "map<string,partition>"', '{ type = "$0" }',
     "text", "integer[", "map<string>", "map<table,string>"),
    (OPTION, 'options.field: a declaration has no "$0"; did you mean "$1"?',
     '{ type = "string", $0 = "x" }',
     ("defualt", "default"), ("requierd", "required"), ("docs", "doc")),
    (OPTION, 'options.field: a declaration has no "$0"; it has type, default, '
     "doc, required, min, max and values", '{ type = "string", $0 = "x" }',
     "pattern", "check", "secret"),
    (OPTION, "options.field: $0: expected $1, got a $2",
     '{ type = "string", $0 = $3 }', ("doc", "text", "number", "5"),
     ("required", "true or false", "string", '"yes"'),
     ("required", "true or false", "number", "1")),
    (OPTION, "options.field: an enum needs its values: add values = "
     '{ "a", "b" }', '{ type = "enum", $0 }',
     'doc = "x"', "values = {}", 'values = "a"'),
    (OPTION, "options.field: only an enum has values: remove them, or write "
     'type = "enum"', '{ type = "$0", values = { "a" } }',
     "string", "integer", "topic"),
    (OPTION, "options.field: only numbers, durations and sizes have a $0: "
     "remove it", '{ type = "$1", $0 = 1 }',
     ("min", "string"), ("max", "boolean"), ("max", "partition")),
    (OPTION, "options.field: min is above max, so no value is right: exchange "
     "them", '{ type = "$0", min = $1, max = $2 }', ("integer", "5", "1"),
     ("duration", '"10s"', '"1s"'), ("bytes", '"1MiB"', '"64KiB"')),
    (OPTION, "options.field.$0: expected $1, got $2",
     '{ type = "$3", $0 = $2 }', ("min", "a whole number", '"x"', "integer"),
     ("max", 'a duration such as "10s"', "5", "duration"),
     ("default", "text", "5", "string"),
     ("default", "a list", "5", "integer[]"),
     ("default", 'a size such as "64KiB"', '"much"', "bytes")),
    ("\nreturn { api = 1, partition = print, options = {\n> $0 = "
     '{ type = "string" } } }', "options.$0: is a name of Tidemark's own "
     "settings; choose another", "mode", "on_error", "keep", "apply_to"),
    ("\nreturn { api = 1, partition = print,\n> options = { $0 } }",
     'options: a value has no name: write field = { type = "string" }',
     '"field"', "5", '{ type = "string" }'),

    # init().
    (INIT, "init failed: $0", 'error("$0")', "no city", "no", "a: b"),
    (INIT, "init failed: an error that is not text", "error($0)",
     "", "nil", "{}"),
    (INIT, "init failed: attempt to index a nil value (field '$0')",
     "return options.$0.x", "a", "city", "zones"),
]

# What the tables are given to.
PLUGINS = {
    "by-country": "return function() end",
    "broken": "\nreturn function(key all) end",
    "picky": "return { api = 1, partition = print,\n"
             "  init = function() error('no city') end }",
    "needy": "return { api = 1, partition = print, options = {\n"
             "  zones = { type = 'string[]', required = true,\n"
             "    doc = 'in order' } } }",
    "typed": "return { api = 1, partition = print, options = {\n" + "".join(
        f"  {kind} = {{ type = '{kind}' }},\n" for kind in (
            "string", "integer", "number", "boolean", "duration", "bytes",
            "pattern", "topic", "partition", "secret", "table")) + """
  enum = { type = 'enum', values = { 'strict', 'lax' } },
  few = { type = 'integer', min = 1, max = 5 },
  list = { type = 'integer[]' },
  regions = { type = 'map<string,partition[]>' } } }""",
}

TABLES = [
    ("$0", "", 'expected a plugin such as "by-country", or a table of a plugin '
     'and its options such as { "by-region", field = "region" }, or false',
     "5", "{}", "true", '{ plugin = "by-country" }', "{ 5 }"),
    ('"$0"', "", '"$0" is not the name of a plugin: write "by-country" for the '
     "file by-country.lua", "", "../x", "by country", "by-country.lua"),
    ('"$0"', "", 'no plugin "$0" in the folder plugins; did you mean "$1"?',
     ("by-contry", "by-country"), ("by_country", "by-country"),
     ("typd", "typed")),
    ('"broken"', "",
     "plugins/broken.lua:2: a comma is missing between key and all"),
    ('"picky"', "", "plugins/picky.lua:2: init failed: no city"),
    ("inline 'return $0'", "", 'config.lua:LINE: "$0" is not defined',
     "country", "x", "zebra"),
    ('{ "by-country", $0 }', "",
     "$0 has no name: an option is name = value", "5", '"x"', "true"),
    ('{ "by-country", mode = $0 }', ".mode",
     'expected "live" or "shadow" or "guard", got $0', '"dry"', "5", "true"),
    ('{ "by-country", on_error = $0 }', ".on_error",
     'expected "keep" or "murmur2" or "reject" or "dead_letter", '
     'got $0', '"pass"', "0"),
    ('{ "by-country", apply_to = $0 }', ".apply_to",
     'expected "all" or "keyed" or "unkeyed", got $0', '"key"', "false"),
    ('{ "by-country", keep = $0 }', ".keep", "expected a table such as "
     '{ client_ids = { "mirror*" } }, with at most 100 texts', "true",
     '"mirror*"', '{ "mirror*" }', '{ client_ids = "a" }',
     "{ client_ids = { 5 } }"),
    ('{ "by-country", keep = { $0 = {} } }', ".keep",
     'unknown key "$0"; there is "client_ids"', "client_id", "clients", "x"),
    ('{ "by-country", $0 = "x" }', ".$0", "is not supported yet",
     "limits", "granularity", "recompress", "transactions"),
    ('{ "by-country", $0 = "x" }', ".$0",
     'by-country has no option "$0"; it has none', "field", "zones", "city"),
    ('{ "by-country", $0 = "x" }', ".$0",
     'by-country has no option "$0"; did you mean "$1"?',
     ("moed", "mode"), ("on_eror", "on_error"), ("aply_to", "apply_to")),
    ('{ "needy", zones = {}, $0 = 1 }', ".$0", 'needy has no option "$0"; did '
     'you mean "zones"? (plugins/needy.lua:2)', "zone", "zoens", "zonse"),
    ("$0", ".zones", "is missing; needy needs it: string[], in order",
     '"needy"', '{ "needy" }', '{ "needy", mode = "shadow" }'),
    ('{ "by-country", x = $0 }', "", "a plugin's option cannot be a function: "
     "write text, a number, true, false or a table of these",
     "function() end", "{ function() end }"),
    ('{ "typed", $0 = $2 }', ".$0", "expected $1, got $2",
     ("string", "text", "5"), ("integer", "a whole number", "1.5"),
     ("number", "a number", '"x"'), ("boolean", "true or false", '"yes"'),
     ("duration", 'a duration such as "10s"', '"5 parsecs"'),
     ("bytes", 'a size such as "64KiB"', "-1"),
     ("pattern", 'a pattern of Lua such as "^eu%-"', '"[a"'),
     ("topic", "the name of a topic", '"a b"'),
     ("partition", "the number of a partition", '"x"'),
     ("secret", "a secret text", "5"), ("table", "a table", "5"),
     ("enum", 'one of "strict", "lax"', '"loose"'),
     ("few", "at least 1", "0"), ("few", "at most 5", "6"),
     ("list", "a list", '"x"'), ("regions", "a table with names", "5")),
    ('{ "typed", list = { 1, $0 } }', ".list[2]",
     "expected a whole number, got $0", '"x"', "1.5", "true"),
    ('{ "typed", regions = { eu = { 0, $0 } } }', ".regions.eu[2]",
     "partition $0 does not exist (TOPIC has 4: 0-3)", "4", "14", "-1"),
]

Variation = collections.namedtuple("Variation", "text line path message")


def fill(text, values):
    values = values if isinstance(values, tuple) else (values,)
    for n, value in enumerate(values):
        text = text.replace(f"${n}", value)
    return text


def file_variations(rng):
    fillers = ("", "-- a comment", "local _ = 1", "--[[ one more ]]")
    for source, message, *choices in FILES:
        if "%s" in source:
            source = source.replace("%s", choices.pop(0))
        for values in choices or [()]:
            lines = fill(source, values).split("\n")
            if not source.startswith("\x1b"):
                lines[:1] = rng.choices(fillers, k=rng.randrange(9))
            wrong = [n for n, line in enumerate(lines) if line[:1] == ">"]
            for n in wrong:
                lines[n] = " " + lines[n][1:]
            yield Variation("\n".join(lines), wrong[0] + 1 if wrong else None,
                            None, fill(message, values))


def table_variations():
    for value, path, message, *choices in TABLES:
        for values in choices or [()]:
            yield Variation(fill(value, values), None, fill(path, values),
                            fill(message, values))


def variations(seed=1):
    """Files that are wrong, and values of `partitioner`."""
    rng = random.Random(seed)
    files, tables = list(file_variations(rng)), list(table_variations())
    rng.shuffle(tables)
    return files, tables
