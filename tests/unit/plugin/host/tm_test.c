/* tm_test.c - what plugins can call: each line of Lua must hold. */
#include "base/must.h"
#include "lib/fixture.h"
#include "plugin/host/plugin.h"
#include <unistd.h>

/* Loads a plugin that does this; gives what the host says about it, "" where
 * all is well. */
static const char *run(const char *body)
{
    static struct why why;
    struct arena arena = {0};
    const struct plugin_file file = {
        STR_LIT("p.lua"),
        arena_printf(&arena, "do %s end\nreturn function() end\n", body)};
    struct plugin_spec spec = {
        .files = &file, .files_count = 1, .limits = PLUGIN_LIMITS};
    struct plugin_program *program = NULL;

    spec.limits.memory_bytes = 16 << 20;
    spec.limits.load_ms = 60000; /* results must not depend on the machine */
    why = (struct why){0};
    if (plugin_program_new(&spec, &program, &why) == ERR_NONE) {
        plugin_program_unref(program);
    }
    arena_reset(&arena);
    return why.text;
}

static void holds(const char *const *bodies, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *why = run(bodies[i]);

        if (why[0] != '\0') {
            fail_msg("%s: %s", bodies[i], why);
        }
    }
}

struct refused {
    const char *body;
    const char *why;
};

static void refuses(const struct refused *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *why = run(cases[i].body);

        if (strstr(why, cases[i].why) == NULL) {
            fail_msg("%s: \"%s\", not \"%s\"", cases[i].body, why,
                     cases[i].why);
        }
    }
}

/* Sources: Kafka's UtilsTest.testMurmur2; librdkafka's 0048-partitioner.c; the
 * check values of the CRC catalogue; RFC 4231, case 2; FIPS 180-2, B.1. */
static void hashes_are_those_of_others(void **state)
{
    static const char *const bodies[] = {
        "local function java(s, n)\n"
        "  assert(tm.hash.murmur2(s) == n & 0xffffffff) end\n"
        "java('21', -973932308) java('foobar', -790332482)\n"
        "java('a-little-bit-long-string', -985981536)\n"
        "java('a-little-bit-longer-string', -1486304829)\n"
        "java('lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8', -58897971)\n"
        "java('abc', 479470107)",
        "assert(tm.hash.kafka('21', 12) == (-973932308 & 0x7fffffff) % 12)",
        "for _, n in ipairs { 1, 3, 12, 1000 } do\n"
        "  assert(tm.hash.librdkafka('', n) == 0)\n"
        "  assert(tm.hash.librdkafka('this is another string with more '\n"
        "    .. 'length to it perhaps', n) == 0xb0150df7 % n)\n"
        "  assert(tm.hash.librdkafka('hejsan', n) == 0xd077037e % n)\n"
        "end",
        "assert(tm.hash.crc32('123456789') == 0xcbf43926)",
        "assert(tm.hash.crc32c('123456789') == 0xe3069283)",
        "assert(tm.hash.fnv1a('') == 0x811c9dc5)",
        "assert(tm.hash.fnv1a('foobar') == 0xbf9cf968)",
        "assert(tm.hash.xxh64('') == 0xef46db3751d8e999)",
        "assert(tm.hash.xxh64('abc') == 0x44bc2cf5ad770999)",
        "assert(tm.hash.xxh64('Nobody inspects the spammish repetition') ==\n"
        "  0xfbcea83c8a378bf1)",
        "assert(tm.hash.sha256('abc'):sub(1, 4) == '\\xba\\x78\\x16\\xbf')",
        "assert(tm.hash.hmac_sha256('Jefe', 'what do ya want for nothing?')\n"
        "  :sub(-4) == '\\x64\\xec\\x38\\x43')",
    };

    (void)state;
    holds(bodies, ARRAY_COUNT(bodies));
}

static void json_comes_back_as_it_went(void **state)
{
    static const char *const bodies[] = {
        "local s = '{\"a\":[1,2.5,\"x\\\\n\"],\"b\":{},\"c\":[],\"d\":null,'\n"
        "  .. '\"e\":true,\"f\":9007199254740993,\"g\":2.0,\"h\":1e+300}'\n"
        "assert(tm.json.encode(tm.json.decode(s)) == s)",
        "assert(tm.json.encode { b = 1, a = { 0.1 } } == "
        "'{\"a\":[0.1],\"b\":1}')",
        "assert(tm.json.encode('\\1\"') == '\"\\\\u0001\\\\\"\"')",
        "assert(tm.json.encode(tm.json.array()) == '[]')",
        "assert(tm.json.encode {} == '{}')",
        "assert(tm.json.decode('18446744073709551616') == 2.0 ^ 64)",
        "assert(tm.json.decode('[18446744073709551616]', { big = 'string' "
        "})[1]\n"
        "  == '18446744073709551616')",
        "local v, e = tm.json.decode('{} x') assert(v == nil and e == 'not "
        "JSON')",
        "assert(tm.json.get('{\"a\":{\"b\":[7]}}', 'a.b.0') == 7)",
        "assert(tm.json.get('{\"a\":null}', 'a') == tm.NULL)",
    };
    static const struct refused refused[] = {
        {"local t = {} t.t = t tm.json.encode(t)", "more than 100 deep"},
        {"tm.json.encode { 1, 2, x = 3 }", "has a key that is number"},
        {"tm.json.encode(print or tm.json.get)", "JSON has no function"},
        {"tm.json.encode(0 / 0)", "JSON has no NaN"},
        {"tm.json.decode(('x'):rep((1 << 20) + 1))", "more than 1 MiB"},
        {"local s = ('x'):rep(1 << 19) tm.json.encode { s, s, s }",
         "the result has more than 1048576 bytes"},
    };

    (void)state;
    holds(bodies, ARRAY_COUNT(bodies));
    refuses(refused, ARRAY_COUNT(refused));
}

static void json_edit_keeps_what_it_does_not_touch(void **state)
{
    static const char before[] =
        "local s = '{ \"z\": 1.00, \"a\": \"x\", \"l\": [1, 2, 3] }'\n"
        "local function edit(changes, want)\n"
        "  local got = tm.json.edit(s, changes)\n"
        "  if got ~= want then error(got) end end\n";
    static const char *const edits[] = {
        "edit({}, s)",
        "edit({ remove = { 'z' } }, '{ \"a\": \"x\", \"l\": [1, 2, 3] }')",
        "edit({ remove = { 'l' } }, '{ \"z\": 1.00, \"a\": \"x\" }')",
        "edit({ remove = { 'l.0', 'l.1', 'l.0', 'no.thing' } },\n"
        "  '{ \"z\": 1.00, \"a\": \"x\", \"l\": [] }')",
        "edit({ set = { a = 'y\"', ['l.1'] = { 5 } } },\n"
        "  '{ \"z\": 1.00, \"a\": \"y\\\\\"\", \"l\": [1, [5], 3] }')",
        "edit({ set = { b = 1 }, remove = { 'z', 'a', 'l' } }, '{\"b\":1 }')",
        "edit({ set = { b = tm.NULL } },\n"
        "  '{ \"z\": 1.00, \"a\": \"x\", \"l\": [1, 2, 3],\"b\":null }')",
        "assert(tm.json.edit('{}', { set = { b = 1 } }) == '{\"b\":1}')",
        "assert(tm.json.edit('{}', { remove = { '$' } }) == '{}')",
        "assert(tm.json.edit('{}', { set = { ['$'] = 1 } }) == '{\"$\":1}')",
        "local odd = '{\"$.a[0]\":1,\"a\":[]}'\n"
        "assert(tm.json.edit(odd, { remove = { '$.a[0]' } }) == odd)",
        "assert(not pcall(tm.json.edit, '{}', { set = { ['$.*'] = 1 } }))",
        "assert(tm.json.edit('{\"a.b\":1}', { remove = { 'a.b' } }) == '{}')",
    };
    static const struct refused refused[] = {
        {"tm.json.edit('{}', { sett = {} })", "not \"sett\""},
        {"tm.json.edit('{}', { set = { ['a.b'] = 1 } })", "no object for"},
        {"tm.json.edit('[]', { set = { ['1'] = 1 } })", "no element for"},
        {"tm.json.edit('{}', { set = { ['.a'] = 1 } })", "a path neither"},
        {"tm.json.edit('{}', { set = { ['a.'] = 1 } })", "a path neither"},
        {"tm.json.edit('{}', { remove = { '' } })", "a path neither"},
        {"tm.json.edit('{} x', {})", "not JSON"},
        {"tm.json.edit('{x', { set = { a = 1 } })", "not JSON"},
    };
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(edits); i++) {
        const char *body = arena_printf(&arena, "%s%s", before, edits[i]).ptr;

        holds(&body, 1);
    }
    arena_reset(&arena);
    refuses(refused, ARRAY_COUNT(refused));
}

static void tables_work_as_lua_s_do(void **state)
{
    static const char *const bodies[] = {
        "local t = { 3, 1, 2 } table.sort(t)\n"
        "assert(table.concat(t, ',') == '1,2,3')\n"
        "table.sort(t, function(a, b) return a > b end)\n"
        "assert(table.concat(t, ',') == '3,2,1')",
        "local t = {} for i = 1, 1000 do t[i] = i * 7919 % 1009 end\n"
        "table.sort(t) for i = 2, 1000 do assert(t[i - 1] < t[i]) end",
        "local t = { 'ba', 'aa', 'bb', 'ab' }\n"
        "table.sort(t, function(a, b) return a:sub(1, 1) < b:sub(1, 1) end)\n"
        "assert(table.concat(t, ',') == 'aa,ab,ba,bb')",
        "local t = { 1, 2, 3 } table.insert(t, 4) table.insert(t, 1, 0)\n"
        "assert(table.concat(t) == '01234')\n"
        "assert(table.remove(t) == 4 and table.remove(t, 1) == 0)\n"
        "assert(#t == 3 and table.remove({}) == nil)",
        "local t = table.move({ 1, 2, 3 }, 1, 3, 2)\n"
        "assert(table.concat(t) == '1123')\n"
        "assert(table.concat(table.move({ 1, 2, 3 }, 2, 3, 1)) == '233')\n"
        "assert(#table.move({ 1 }, 1, 1, 1, {}) == 1)",
        "local t = table.pack(nil, 2, nil) assert(t.n == 3 and t[2] == 2)\n"
        "assert(select('#', table.unpack(t, 1, 3)) == 3)\n"
        "assert(table.unpack({ 1, 2 }, -1) == nil)\n"
        "assert(table.unpack({}, math.maxinteger, math.maxinteger) == nil)",
        "assert(table.concat({ 1, 2.5, 'x' }, '-', 2, 3) == '2.5-x')",
        "assert(string.unpack('>I4', string.pack('>I4', 77)) == 77)",
        "assert(utf8.char(228) == 'ä' and utf8.len('ä') == 1)",
        "local C = {} C.__index = C function C:m() return self.x end\n"
        "assert(setmetatable({ x = 5 }, C):m() == 5)\n"
        "assert(getmetatable(setmetatable({}, C)) == C)",
        "local t = setmetatable({}, { __index = function() return 1 end })\n"
        "assert(t.x == 1 and rawget(t, 'x') == nil and rawlen(t) == 0)\n"
        "rawset(t, 'x', 2) assert(t.x == 2 and rawequal(t, t))",
    };
    static const struct refused refused[] = {
        {"table.sort({ 1, 'x' })", "attempt to compare"},
        {"table.insert({}, 5, 1)", "position out of bounds"},
        {"table.unpack({}, 1, 1 << 40)", "too many results"},
        {"table.concat({ {} })", "invalid value (at index 1)"},
    };

    (void)state;
    holds(bodies, ARRAY_COUNT(bodies));
    refuses(refused, ARRAY_COUNT(refused));
}

static void what_belongs_to_the_host_stays(void **state)
{
    static const struct refused refused[] = {
        {"string.rep = nil",
         "string belongs to Tidemark and cannot be changed"},
        {"tm.hash.kafka = nil", "tm.hash belongs to Tidemark"},
        {"tm.x = 1", "tm belongs to Tidemark"},
        {"rawset(tm, 'hash', {})", "cannot be changed"},
        {"table.insert(tm, 1)", "cannot be changed"},
        {"table.move({ 1 }, 1, 1, 1, string)", "cannot be changed"},
        {"setmetatable(tm, {})", "protected metatable"},
        {"getmetatable('').__index = nil", "attempt to index a boolean value"},
        {"assert(getmetatable(tm))", "assertion failed"},
        {"setmetatable({}, { ['__' .. 'gc'] = 1 })", "plugins have no __gc"},
        {"setmetatable({}, { ['__' .. 'close'] = 1 })",
         "plugins have no __close"},
        {"setmetatable({}, { ['__' .. 'mode'] = 1 })",
         "plugins have no __mode"},
        {"tm.hash.murmurr2('x')", "has no \"murmurr2\"; did you mean "
                                  "\"murmur2\"?"},
        {"('x'):trim()", "string has no \"trim\""},
    };

    (void)state;
    refuses(refused, ARRAY_COUNT(refused));
}

static void other_formats_come_back_as_they_went(void **state)
{
    static const char *const bodies[] = {
        "for _, v in ipairs { 0, 127, 128, 255, 256, 65535, 65536, 1 << 32,\n"
        "  math.maxinteger, -1, -32, -33, -128, -129, -32768, -32769,\n"
        "  -1 << 31, (-1 << 31) - 1, math.mininteger, 1.5, true, false,\n"
        "  tm.NULL, '', ('x'):rep(31), ('x'):rep(32), ('x'):rep(256),\n"
        "  ('x'):rep(65536) } do\n"
        "  local back = tm.msgpack.decode(tm.msgpack.encode(v))\n"
        "  assert(back == v and math.type(back) == math.type(v))\n"
        "end",
        "local s = '{\"a\":[1,[],{}],\"b\":{\"c\":null}}'\n"
        "local v = tm.msgpack.decode(tm.msgpack.encode(tm.json.decode(s)))\n"
        "assert(tm.json.encode(v) == s)",
        "local t = {} for i = 1, 70000 do t[i] = i end\n"
        "local v = tm.msgpack.decode(tm.msgpack.encode(t))\n"
        "assert(#v == 70000 and v[70000] == 70000)",
        /* The specification's own example. */
        "assert(tm.msgpack.encode { compact = true, schema = 0 } ==\n"
        "  '\\x82\\xa7compact\\xc3\\xa6schema\\x00')",
        "assert(tm.msgpack.decode('\\xca\\x3f\\xc0\\0\\0') == 1.5)",
        "for _, bad in ipairs { '', '\\xdd\\xff\\xff\\xff\\xff', "
        "'\\xdb\\xff',\n"
        "  '\\x92\\x01', '\\xc1', '\\x01\\x01', '\\xd5\\x01\\x01',\n"
        "  ('\\x91'):rep(1000) } do\n"
        "  assert(tm.msgpack.decode(bad) == nil) end",
        "for b, t in pairs { [''] = '', f = 'Zg==', fo = 'Zm8=', foo = "
        "'Zm9v',\n"
        "  foob = 'Zm9vYg==', fooba = 'Zm9vYmE=', foobar = 'Zm9vYmFy' } do\n"
        "  assert(tm.base64.encode(b) == t and tm.base64.decode(t) == b)\n"
        "  assert(tm.base64.decode((t:gsub('=', ''))) == b) end\n"
        "assert(tm.base64.decode('-_-_') == tm.base64.decode('+/+/'))\n"
        "assert(tm.base64.decode('a') == nil and tm.base64.decode('a b=') == "
        "nil)",
        "assert(tm.hex.encode('\\0\\xff') == '00ff')\n"
        "assert(tm.hex.decode('00fF') == '\\0\\xff')\n"
        "assert(tm.hex.decode('0') == nil and tm.hex.decode('0g') == nil)",
        "local s = ('tide'):rep(1000) local z = tm.gzip.encode(s)\n"
        "assert(#z < 100 and tm.gzip.decode(z) == s)\n"
        "assert(tm.gzip.decode('no') == nil)\n"
        "z = tm.gzip.encode(('\\0'):rep(600000)) assert(#z < 1000)\n"
        "local v, why = tm.gzip.decode(z .. z)\n"
        "assert(v == nil and why == 'unpacks to more than 1 MiB')",
        "assert(tm.re.match('a1', '%d') == '1')\n"
        "assert(('a.b*c'):match('^' .. tm.re.escape('a.b*c') .. '$'))",
        "for p, t in pairs { ['*'] = '', ['a*'] = 'abc', ['*c'] = 'abc',\n"
        "  ['a?c'] = 'abc', ['*b*'] = 'abc', ['a*b*c'] = 'aXbbXc' } do\n"
        "  assert(tm.glob(p, t)) end\n"
        "for p, t in pairs { ['a'] = 'ab', ['?'] = '', ['a*c'] = 'abd' } do\n"
        "  assert(not tm.glob(p, t)) end",
        "tm.log.debug('%d of %s', 1, 'x') tm.log.debug('100 %')",
        "tm.metric.count('a') tm.metric.count('a', 2, { region = 'eu' })\n"
        "tm.metric.gauge('b', 5) tm.metric.observe('c', 0.5)",
    };
    static const struct refused refused[] = {
        {"tm.msgpack.encode(print)", "MessagePack has no function"},
        {"tm.metric.count('a b')", "expected letters"},
        {"tm.metric.count('a') tm.metric.gauge('a', 1)", "of another kind"},
        {"for i = 1, 65 do tm.metric.count('m' .. i) end",
         "more than 64 names"},
        {"tm.log.info('%d', 'x')", "number expected"},
        {"tm.time.now()", "needs = { \"time\" }"},
    };

    (void)state;
    holds(bodies, ARRAY_COUNT(bodies));
    refuses(refused, ARRAY_COUNT(refused));
}

#define IN_INIT                                                                \
    "return { api = 1, needs = { 'time', 'random', 'kv' },\n"                  \
    "partition = print, init = function()\n%s\nend }"

static void capabilities_work_where_they_are_asked_for(void **state)
{
    static const char *const bodies[] = {
        "assert(tm.time.now() > 1700000000000)\n"
        "assert(tm.time.format(0) == '1970-01-01T00:00:00Z')",
        "assert(tm.time.format(-1, '%Y%m%d %H:%M:%S %j') ==\n"
        "  '19691231 23:59:59 365')",
        "assert(tm.time.parse('1970-01-02') == 86400000)\n"
        "assert(tm.time.parse('2026-12-18T15:04:05.678+01:30') ==\n"
        "  tm.time.parse('2026-12-18 13:34:05.678Z'))\n"
        "assert(tm.time.format(tm.time.parse('2024-02-29')) ==\n"
        "  '2024-02-29T00:00:00Z')\n"
        "for _, bad in ipairs { '', '2026-02-29', '2026-13-01', '2026-1-1',\n"
        "  '2026-01-01T', '2026-01-01T25:00', '2026-01-01x' } do\n"
        "  assert(tm.time.parse(bad) == nil, bad) end",
        "local seen = {}\n"
        "for _ = 1, 1000 do local n = tm.random.integer(-1, 2)\n"
        "  seen[n] = true local f = tm.random.number()\n"
        "  assert(f >= 0 and f < 1 and n >= -1 and n <= 2) end\n"
        "assert(seen[-1] and seen[0] and seen[1] and seen[2])\n"
        "tm.random.integer(math.mininteger, math.maxinteger)",
        "tm.kv.set('a', 'x') assert(tm.kv.get('a') == 'x')\n"
        "tm.kv.set('a', nil) assert(tm.kv.get('a') == nil)\n"
        "assert(tm.kv.incr('n') == 1 and tm.kv.incr('n', 5, '10s') == 6)\n"
        "assert(tm.kv.get('n') == 6)",
        "for i = 1, 20 do tm.kv.set(i, ('x'):rep(100000)) end\n"
        "assert(tm.kv.get(1) == nil and #tm.kv.get(20) == 100000)",
    };
    static const struct refused refused[] = {
        {"tm.kv.set('a', ('x'):rep(1 << 20))", "1 MiB at most"},
        {"tm.kv.set('a', 'x', 'soon')", "expected a duration"},
        {"tm.kv.set('a', 'x') tm.kv.incr('a')", "the value is a text"},
        {"tm.time.format(0, '%c')", "knows %Y"},
        {"tm.time.format(1 << 60)", "the years 0 to 9999"},
        {"tm.random.integer(2, 1)", "the interval is empty"},
    };
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        const char *body = arena_printf(&arena, IN_INIT, bodies[i]).ptr;

        holds(&body, 1);
    }
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        struct refused one = {
            arena_printf(&arena, IN_INIT, refused[i].body).ptr, refused[i].why};

        refuses(&one, 1);
    }
    arena_reset(&arena);
}

/* What a plugin writes to the log, as the broker's operator reads it. */
static void a_busy_line_of_log_does_not_silence_others(void **state)
{
    char text[32 << 10] = {0};
    int ends[2];
    int own = dup(STDERR_FILENO);
    const char *why;
    int lines = 0;

    (void)state;
    must(own >= 0 && pipe(ends) == 0);
    dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    why = run("for i = 1, 1000 do tm.log.info('busy %d', i) end\n"
              "print('rare', nil, 5) tm.log.warn('100 %')\n"
              "tm.log.error(('x'):rep(5000))");
    dup2(own, STDERR_FILENO);
    close(own);
    assert_true(read(ends[0], text, sizeof(text) - 1) > 0);
    close(ends[0]);
    assert_string_equal(why, "");
    for (const char *at = text; (at = strstr(at, "busy")) != NULL; at++) {
        lines++;
    }
    /* 5 in a second: of a slow run, or one that meets the next, some more. */
    assert_in_range(lines, 5, 50);
    assert_non_null(strstr(text, "info  plugin p.lua: rare nil 5\n"));
    assert_non_null(strstr(text, "warn  plugin p.lua: 100 %\n"));
    assert_non_null(strstr(text, "xxx...\n"));
    assert_int_equal(strspn(strstr(text, "xxx"), "x"), 1024);
}

static void fast_paths_agree_with_lua(void **state)
{
    static const char *const bodies[] = {
        /* With a second argument, utf8.len() is Lua's own. */
        "for _, c in ipairs { '', 'ä', '€', '\\u{10ffff}', '\\x80', '\\xc3',\n"
        "    '\\xc0\\x80', '\\u{d800}', '\\u{110000}', '\\0' } do\n"
        "  for i = 0, 35 do for j = 0, 18, 3 do\n"
        "    local s = ('a'):rep(i) .. c .. ('b'):rep(j) .. c\n"
        "    local count, at = utf8.len(s)\n"
        "    local wanted, wanted_at = utf8.len(s, 1)\n"
        "    assert(count == wanted and at == wanted_at, s)\n"
        "  end end\n"
        "end assert(utf8.len(123) == 3 and not pcall(utf8.len))",
        "for i = 0, 3000 do\n"
        "  local digits = tostring(tm.hash.xxh64('', i) >> 1)\n"
        "  local s = (i % 2 == 0 and '-' or '') .. digits:sub(1, i % 7 + 1)\n"
        "    .. '.' .. digits:sub(-(i % 13 + 1))\n"
        "  assert(tm.json.decode(s) == tonumber(s), s)\n"
        "end assert(1 / tm.json.decode('-0.0') < 0)",
        "assert(type(nil) == 'nil' and type(false) == 'boolean')\n"
        "assert(type(tm.NULL) == 'userdata' and type(tm.drop()) == 'userdata')"
        "assert(type(1) == 'number' and type('') == 'string')\n"
        "assert(type({}) == 'table' and type(type) == 'function')\n"
        "assert(select(2, pcall(type)):find 'value expected')",
    };

    holds(bodies, ARRAY_COUNT(bodies));
}

static void json_of_any_size_and_spacing_is_decoded(void **state)
{
    static const char *const bodies[] = {
        "local all = {}\n"
        "for i = 1, 300 do all[i] = { ['n' .. i] = { i, { ']' } }, e = {} } end"
        " local text = tm.json.encode({ all = all, z = 1 })\n"
        "local spaced = text:gsub('[{},:]', ' %0\\t\\r\\n')\n"
        "assert(tm.json.encode(tm.json.decode(spaced)) == text)\n"
        "assert(tm.json.get(spaced, 'all')[300].n300[2][1] == ']')",
    };
    static const struct refused repeated[] = {
        {"tm.json.encode(tm.json.decode[[{\"a\":1,\"\\u0061\":2}]])",
         "repeats"},
        {"tm.json.encode(tm.json.decode[[{\"\\u0061\":1,\"a\":2}]])",
         "repeats"},
        {"tm.json.encode(tm.json.decode[[{\"\":1,\"\":2}]])", "repeats"},
    };

    holds(bodies, ARRAY_COUNT(bodies));
    refuses(repeated, ARRAY_COUNT(repeated));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hashes_are_those_of_others),
        cmocka_unit_test(json_comes_back_as_it_went),
        cmocka_unit_test(json_edit_keeps_what_it_does_not_touch),
        cmocka_unit_test(json_of_any_size_and_spacing_is_decoded),
        cmocka_unit_test(fast_paths_agree_with_lua),
        cmocka_unit_test(tables_work_as_lua_s_do),
        cmocka_unit_test(other_formats_come_back_as_they_went),
        cmocka_unit_test(capabilities_work_where_they_are_asked_for),
        cmocka_unit_test(a_busy_line_of_log_does_not_silence_others),
        cmocka_unit_test(what_belongs_to_the_host_stays),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
