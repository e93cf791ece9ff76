/* plugin_templates.c - the files that `plugin new` writes. */
#include "cli_plugin/plugin_templates.h"

#include "base/str.h"

static const char partitioner_source[] =
    "-- %s.lua decides which partition each record of a topic goes to.\n"
    "--\n"
    "-- This one keeps the records of a country together: all with values such "
    "as\n"
    "-- {\"country\":\"de\"} go to one partition. Change it as you like.\n"
    "--\n"
    "--   tidemark plugin test plugins/%s.lua    runs %s_test.lua\n"
    "--   echo '{\"country\":\"de\"}' | tidemark plugin run plugins/%s.lua\n"
    "--\n"
    "-- To use it, write in config.lua:\n"
    "--\n"
    "--   topics = { orders = { partitions = 4, partitioner = \"%s\" } }\n"
    "--\n"
    "-- or, with another field, partitioner = { \"%s\", field = \"city\" }.\n"
    "-- Then run: tidemark apply\n"
    "\n"
    "local field -- init() sets it\n"
    "\n"
    "return {\n"
    "  api = 1, -- the version of this interface\n"
    "  kind = \"partitioner\",\n"
    "  name = \"%s\",\n"
    "  version = \"1.0.0\",\n"
    "  deterministic = \"record\", -- equal records go to one partition\n"
    "\n"
    "  -- What config.lua may set. Tidemark checks the type and names typing "
    "errors.\n"
    "  options = {\n"
    "    field = { type = \"string\", default = \"country\", doc = \"a field "
    "of the value\" },\n"
    "  },\n"
    "\n"
    "  -- Runs once, before any record.\n"
    "  init = function(options)\n"
    "    field = options.field\n"
    "  end,\n"
    "\n"
    "  -- Runs for each record. all: the partitions of the topic, { 0, 1, 2, "
    "... }.\n"
    "  -- Returns one of them, or nil: the record stays where its client sent "
    "it.\n"
    "  partition = function(_key, all, _available, record)\n"
    "    local value = record:json(field) -- nil where there is no such field\n"
    "    if type(value) ~= \"string\" then\n"
    "      return nil\n"
    "    end\n"
    "    -- The hash that Kafka's clients use: a number from 0 to #all - 1. "
    "Lists of\n"
    "    -- Lua begin at 1.\n"
    "    return all[tm.hash.kafka(value, #all) + 1]\n"
    "  end,\n"
    "}\n";

static const char partitioner_tests[] =
    "-- Tests of %s.lua: tidemark plugin test plugins/%s.lua\n"
    "\n"
    "local p = t.plugin() -- the plugin, with its default options\n"
    "\n"
    "t.test(\"records of one country go together\", function()\n"
    "  local ada = t.record { key = \"ada\", json = { country = \"de\" } }\n"
    "  local bob = t.record { key = \"bob\", json = { country = \"de\" } }\n"
    "  t.ok(p:partition(ada, 12)) -- 12: the topic's number of partitions\n"
    "  t.eq(p:partition(ada, 12), p:partition(bob, 12))\n"
    "end)\n"
    "\n"
    "t.test(\"a record without a country stays where it is\", function()\n"
    "  t.eq(p:partition(t.record { value = \"not JSON\" }, 12), nil)\n"
    "end)\n"
    "\n"
    "t.test(\"another field can be chosen\", function()\n"
    "  local by_city = t.plugin { field = \"city\" }\n"
    "  t.ok(by_city:partition(t.record { json = { city = \"Bonn\" } }, 12))\n"
    "end)\n"
    "\n"
    "t.fails(\"a typing error is named\", function()\n"
    "  t.plugin { feild = \"city\" }\n"
    "end, \"did you mean\")\n";

/* The start of a serializer's table, up to its first option. */
#define SERIALIZER_HEAD                                                        \
    "\n"                                                                       \
    "---@type tidemark.Serializer\n"                                           \
    "return {\n"                                                               \
    "  api = 1, -- the version of this interface\n"                            \
    "  kind = \"serializer\",\n"                                               \
    "  name = \"%s\",\n"                                                       \
    "  version = \"1.0.0\",\n"                                                 \
    "\n"                                                                       \
    "  -- The options that config.lua may set.\n"                              \
    "  options = {\n"

static const char serializer_source[] =
    "-- %s.lua checks each record of a topic before it is stored.\n"
    "--\n"
    "-- This one refuses values without an id. Change it as you like.\n"
    "--\n"
    "--   tidemark plugin test plugins/%s.lua    runs %s_test.lua\n"
    "--   echo '{\"id\":1}' | tidemark plugin run plugins/%s.lua\n"
    "--\n"
    "-- To use it, write in config.lua:\n"
    "--\n"
    "--   topics = { orders = { serializers = { \"%s\" } } }\n"
    "--\n"
    "-- Producers get an error for a bad record. To move such records\n"
    "-- to the topic orders.dlq instead:\n"
    "--\n"
    "--   serializers = { { \"%s\", on_error = \"dead_letter\" } }\n"
    "\n"
    "local field -- init() sets it\n" SERIALIZER_HEAD
    "    field = { type = \"string\", default = \"id\" },\n"
    "  },\n"
    "\n"
    "  -- Runs once, before any record.\n"
    "  init = function(options)\n"
    "    field = options.field\n"
    "  end,\n"
    "\n"
    "  -- Runs for each record. Return nothing to keep it, a string to\n"
    "  -- replace its value, or a verdict: tm.reject(why),\n"
    "  -- tm.dead_letter(why), tm.drop(why) or tm.mark(why).\n"
    "  on_produce = function(record)\n"
    "    local value = record:json()\n"
    "    if type(value) ~= \"table\" then\n"
    "      return tm.reject(\"the value is not a JSON object\")\n"
    "    end\n"
    "    if value[field] == nil then\n"
    "      return tm.reject(field .. \" is missing\")\n"
    "    end\n"
    "  end,\n"
    "}\n";

static const char serializer_tests[] =
    "-- Tests of %s.lua: tidemark plugin test plugins/%s.lua\n"
    "\n"
    "local p = t.plugin() -- the plugin, with its default options\n"
    "\n"
    "t.test(\"a good record is kept as it is\", function()\n"
    "  local result = p:produce(t.record { value = '{\"id\":1}' })\n"
    "  t.eq(result.verdict, \"keep\")\n"
    "  t.eq(result.value, '{\"id\":1}')\n"
    "end)\n"
    "\n"
    "t.test(\"a record without an id is refused\", function()\n"
    "  local result = p:produce(t.record { json = { name = \"Ada\" } })\n"
    "  t.eq(result.verdict, \"reject\")\n"
    "  t.ok(result.reason:find(\"id is missing\"))\n"
    "end)\n";

static const char view_source[] =
    "-- %s.lua decides which records the readers of a view get.\n"
    "--\n"
    "-- This one shows large orders, and all orders to the role \"audit\".\n"
    "--\n"
    "--   tidemark plugin test plugins/%s.lua    runs %s_test.lua\n"
    "--   echo '{\"total\":5}' | tidemark plugin run plugins/%s.lua\n"
    "--\n"
    "-- To use it, write in config.lua:\n"
    "--\n"
    "--   views = { large = { from = \"orders\", serializers = { \"%s\" } } }\n"
    "\n"
    "local least -- init() sets it\n" SERIALIZER_HEAD
    "    least = { type = \"number\", default = 100 },\n"
    "  },\n"
    "\n"
    "  -- Runs once, before any record.\n"
    "  init = function(options)\n"
    "    least = options.least\n"
    "  end,\n"
    "\n"
    "  -- Runs for each record at each fetch; ctx describes the reader.\n"
    "  -- Return nothing to show the record, a string to replace its\n"
    "  -- value, or tm.drop(why) to hide it.\n"
    "  on_fetch = function(record, ctx)\n"
    "    if ctx.roles.audit then\n"
    "      return\n"
    "    end\n"
    "    local total = record:json(\"total\")\n"
    "    if type(total) ~= \"number\" or total < least then\n"
    "      return tm.drop(\"the order is too small\")\n"
    "    end\n"
    "  end,\n"
    "}\n";

static const char view_tests[] =
    "-- Tests of %s.lua: tidemark plugin test plugins/%s.lua\n"
    "\n"
    "local p = t.plugin() -- the plugin, with its default options\n"
    "local small = t.record { json = { total = 5 } }\n"
    "\n"
    "t.test(\"only large orders are shown\", function()\n"
    "  t.eq(p:fetch(t.record { json = { total = 500 } }).verdict, \"keep\")\n"
    "  t.eq(p:fetch(small).verdict, \"drop\")\n"
    "end)\n"
    "\n"
    "t.test(\"an auditor sees all orders\", function()\n"
    "  t.eq(p:fetch(small, { roles = { audit = true } }).verdict, \"keep\")\n"
    "end)\n";

static const char assignor_source[] =
    "-- %s.lua decides which member of a group reads which partitions.\n"
    "--\n"
    "-- Here the first member reads only partition 0 of each topic, and the\n"
    "-- other members share the rest. Change it as you like.\n"
    "--\n"
    "--   tidemark plugin test plugins/%s.lua\n"
    "--   tidemark plugin run plugins/%s.lua --members 3\n"
    "--\n"
    "-- To use it, write in config.lua:\n"
    "--\n"
    "--   groups = { [\"billing*\"] = { assignor = \"%s\" } }\n"
    "\n"
    "---@type tidemark.Assignor\n"
    "return {\n"
    "  api = 1, -- the version of this interface\n"
    "  kind = \"assignor\",\n"
    "  name = \"%s\",\n"
    "  version = \"1.0.0\",\n"
    "\n"
    "  -- Runs at each rebalance. The members are sorted by id. This example\n"
    "  -- assumes that all of them subscribe to the same topics.\n"
    "  assign = function(group, topics)\n"
    "    local plan, members = {}, group.members\n"
    "    for _, p in ipairs(tm.assign.each(group, topics)) do\n"
    "      local place = 1 -- p also has topic, lag, rate and leader\n"
    "      if p.id > 0 and #members > 1 then\n"
    "        place = 2 + (p.id - 1) % (#members - 1)\n"
    "      end\n"
    "      tm.assign.give(plan, members[place], p)\n"
    "    end\n"
    "    return plan\n"
    "  end,\n"
    "}\n";

static const char assignor_tests[] =
    "-- Tests of %s.lua: tidemark plugin test plugins/%s.lua\n"
    "\n"
    "local p = t.plugin()\n"
    "\n"
    "t.test(\"the first member reads only partition 0\", function()\n"
    "  local plan = p:assign({ members = { \"a\", \"b\" } }, { orders = 3 })\n"
    "  t.eq(plan, { a = { orders = { 0 } }, b = { orders = { 1, 2 } } })\n"
    "end)\n"
    "\n"
    "t.test(\"a single member reads everything\", function()\n"
    "  local plan = p:assign({ members = { \"a\" } }, { orders = 3 })\n"
    "  t.eq(plan.a.orders, { 0, 1, 2 })\n"
    "end)\n";

static const struct plugin_template plugin_templates[] = {
    {"partitioner", partitioner_source, partitioner_tests},
    {"serializer", serializer_source, serializer_tests},
    {"view", view_source, view_tests},
    {"assignor", assignor_source, assignor_tests},
};

const struct plugin_template *plugin_templates_find(const char *kind)
{
    for (size_t i = 0; i < ARRAY_COUNT(plugin_templates); i++) {
        if (strcmp(plugin_templates[i].kind, kind) == 0) {
            return &plugin_templates[i];
        }
    }
    return NULL;
}
