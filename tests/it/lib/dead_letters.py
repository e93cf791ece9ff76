"""Serializers that divert records, and readers of the dead letters."""

PLUGINS = {
    "check": """return { api = 1, on_produce = function(r)
      while r.value == "loop" do end
      if not r.value:find "^good" then return tm.reject("not " .. r.value) end
    end }""",
    "mend": """local word
    return { api = 1,
      options = { word = { type = "string", default = "bad" } },
      init = function(options) word = options.word end,
      on_produce = function(r)
        assert(r.headers["tidemark.dlq.reason"])
        if r.value == "junk" then return tm.drop("junk") end
        if r.value == "odd" then error("too odd") end
        if r.value == "huge" then -- also after compression
          local parts = { "good" }
          for i = 2, 2000 do parts[i] = tm.hash.crc32(tostring(i)) end
          return table.concat(parts)
        end
        return (r.value:gsub(word, "good"))
      end }""",
}
DIVERT = '{ "check", on_error = "dead_letter" }'


def delivered(one, topic):
    return [row["value"] for row in one.consume(topic)]


def waiting(one, topic, *more):
    return [row["value"] for row in one.rows("dlq", "show", topic, *more)]
