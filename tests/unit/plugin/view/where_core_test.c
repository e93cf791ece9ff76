/* where_core_test.c - which records a view shows. */
#include "plugin/view/view_read.h"

#include "quoted.h"
#include "random_json.h"
#include "wire/writer.h"

static const struct str roles[] = {{"support", 7}, {"eu", 2}};
static const struct condition_reader ann = {{"ann", 3}, roles, 2};

static struct topic_view view_of(struct str where)
{
    struct topic_view view;
    struct why why;

    if (view_read(arena_printf(&arena, "{\"from\":\"t\",\"where\":{%.*s}}",
                               STR_ARG(where)),
                  &arena, &view, &why)) {
        fail_msg("%.*s: %s", STR_ARG(where), why.text);
    }
    return view;
}

static bool shows(const char *where, struct record record)
{
    struct topic_view view = view_of(quoted(where));

    return topic_view_shows(&view, &record, &ann);
}

static bool shows_value(const char *where, struct str value)
{
    return shows(where, (struct record){.value = value});
}

struct row {
    const char *where;
    const char *shown[8];
    const char *hidden[16];
};

static void check_rows(const struct row *rows, size_t count,
                       struct record (*record_of)(const char *))
{
    for (const struct row *row = rows; row < rows + count; row++) {
        for (const char *const *at = row->shown; *at != NULL; at++) {
            if (!shows(row->where, record_of(*at))) {
                fail_msg("%s hides %s", row->where, *at);
            }
        }
        for (const char *const *at = row->hidden; *at != NULL; at++) {
            if (shows(row->where, record_of(*at))) {
                fail_msg("%s shows %s", row->where, *at);
            }
        }
    }
}

static struct record with_value(const char *json)
{
    return (struct record){.value = quoted(json)};
}

static struct record with_field(const char *json)
{
    return with_value(arena_printf(&arena, "{'z':1,'a':%s}", json).ptr);
}

/* "-" is the null key. */
static struct record with_key(const char *key)
{
    return (struct record){.key = strcmp(key, "-") ? str_of(key) : STR_NULL,
                           .value = STR_LIT("")};
}

/* "a=1;b;c=": b has a null value. */
static struct record with_headers(const char *list)
{
    struct record record = {.value = STR_LIT("")};
    struct writer out;

    writer_init(&out, &arena, 64);
    for (const char *at = list; *at != '\0'; record.headers_count++) {
        size_t bytes = strcspn(at, ";");
        size_t name = strcspn(at, "=;");

        writer_varint(&out, (int32_t)name);
        writer_raw(&out, at, name);
        writer_varint(&out, (int32_t)bytes - (int32_t)name - 1);
        writer_raw(&out, at + name + 1, bytes - MIN(bytes, name + 1));
        at += bytes + (at[bytes] == ';');
    }
    record.headers = writer_output(&out);
    return record;
}

static void a_json_field_is_compared_with_its_type(void **state)
{
    static const struct row rows[] = {
        {"'value.a':['FR','DE']",
         {"'DE'", "'FR'", "'\\u0044E'"},
         {"'de'", "'DE '", "'D'", "'DE\\u0000'", "['DE']", "{'DE':1}", "null"}},
        {"'value.a':'1'", {"'1'"}, {"1", "true"}},
        {"'value.a':true", {"true"}, {"'true'", "false", "1", "null"}},
        {"'value.a':[false,'',0]", {"false", "''", "0"}, {"null", "[]", "{}"}},
        {"'value.a':'é😀'", {"'é😀'", "'\\u00E9\\ud83d\\ude00'"}, {"'é'"}},
        {"'value.a':'\\ufffd'", {"'\\ufffd'"}, {"'\\ud800'", "'\\udc00'"}},
        {"'value.a':{'prefix':'1/'}",
         {"'1/'", "'1\\/x'"},
         {"'1'", "1", "'01/'"}},
        {"'value.a':{'prefix':'1'}", {"'12'"}, {"12", "['1']"}},
        {"'value.a':{'contains':'n'}",
         {"'ann'", "'a\\u006e'", "[1,'n']", "['\\u006e']"},
         {"'a\\n'", "['ann']", "[['n']]", "{'n':'n'}", "null", "'n\\ud800'"}},
        {"'value.a':{'max':'2026-02','min':'2026-01'}",
         {"'2026-01'", "'2026-01-31'", "'2026-02'"},
         {"'2026-02-01'", "'2026'", "2026"}},
        {"'value.a':{'exists':true}",
         {"0", "false", "''", "[]", "{}"},
         {"null"}},
        {"'value.a':{'exists':false}", {"null"}, {"0", "false", "''", "{}"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_field);
}

static void numbers_are_compared_exactly(void **state)
{
    static const struct row rows[] = {
        {"'value.a':100",
         {"100", "1e2", "1E+2", "100.000", "0.1e3", "1000e-1"},
         {"'100'", "100.00000000000000000001", "-100", "0100", "+100", "100."}},
        {"'value.a':0",
         {"0", "-0", "-0.0", "0e99999999999999999999"},
         {"1e-400"}},
        {"'value.a':9007199254740993",
         {"9007199254740993", "9007199254740993.0"},
         {"9007199254740992", "9007199254740994"}},
        {"'value.a':1", {"1"}, {"18446744073709551617", "4294967297"}},
        {"'value.a':{'max':0.1,'min':-2}",
         {"0.1", "1e-1", "-2", "-0", "1e-99999999999999999999"},
         {"0.10000000000000000001", "-2.0000000000000000001", "'0'", "null",
          "false", "NaN", "[0]"}},
        {"'value.a':{'max':9223372036854775807}",
         {"9223372036854775807", "-1e400"},
         {"9223372036854775808", "1e400", "1e18446744073709551617"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_field);
}

static void only_whole_json_matches(void **state)
{
    static const struct row rows[] = {
        {"'value.a':1",
         {" {\r\n'a' : 1 }\n", "\xef\xbb\xbf{'a':1}"},
         {"{'a':1", "{'a':1,", "{'a':1,}", "{'a':1]", "{'a':1}x",
          "{'a':1}{'a':2}", "{'a':1,'b':[}", "{'a':1,'b':'\xff'}",
          "{'a':1,'b':'\\x'}", "{'a':1,'b':'\n'}", "{,'a':1}", "{'a':1/**/}",
          "\xef\xbb\xbf\xef\xbb\xbf{'a':1}", ""}},
        {"'value.a':{'exists':false}",
         {"{}", "{'b':{'a':1}}"},
         {"", "text", "{", "null", "1", "'{}'", "[{'a':1}]"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_value);
    assert_true(shows_value("'value.a':1", STR_LIT("\0\0\0\1\xff{\"a\":1}")));
    assert_false(shows_value("'value.a':1", STR_LIT("{\"a\":1}\0")));
    assert_false(
        shows_value("'value.a':{'exists':false}", STR_LIT("\xff\xfe{\0}\0")));
}

static void a_repeated_name_on_a_path_never_matches(void **state)
{
    static const struct row rows[] = {
        {"'value.a':1",
         {"{'\\u0061':1}", "{'b':1,'a':1,'b':2}"},
         {"{'a':1,'a':2}", "{'a':2,'a':1}", "{'a':1,'a':1}",
          "{'a':1,'\\u0061':2}", "{'a':null,'a':1}", "{'a\\u0000':1}",
          "{'A':1}"}},
        {"'value.a.b':1",
         {"{'a':{'b':1},'b':2}"},
         {"{'a':{'b':1},'a':{}}", "{'a':{'b':1,'b':2}}"}},
        {"'value.a':1,'value.b':1", {"{'b':1,'a':1}"}, {"{'a':1,'a':1}"}},
        {"'value.a':{'exists':false}", {0}, {"{'a':null,'a':null}"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_value);
}

static void a_path_must_fit_the_value(void **state)
{
    static const struct row rows[] = {
        {"'value.a.1.b':1",
         {"[0,{'b':1}]", "{'1':{'b':1}}", "{'1.b':1}"},
         {"[{'b':1}]", "[{'b':1},{'b':2}]", "[0,{'b':1},]"}},
        {"'value.a.01':1", {"{'01':1}"}, {"[1,1]"}},
        {"'value.a.b':1", {"{'b':1}"}, {"[{'b':1}]", "'{\\'b\\':1}'"}},
        {"'value.a.b':{'exists':false}",
         {"{}", "null", "{'b':null}"},
         {"[{'b':1}]", "'{\\'b\\':1}'", "7"}},
        {"'value.a':{'contains':'x'},'value.a.0':'y'",
         {"['y','x']"},
         {"['x','y']", "['y']", "'x'"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_field);
}

static void a_dot_may_be_part_of_a_name(void **state)
{
    static const struct row rows[] = {
        {"'value.a.b.c':1",
         {"{'b.c':1}", "{'b\\u002ec':1}", "{'b':'x','b.c':1}",
          "{'b':[],'b.c':1}", "{'b':{},'b.c':1}", "{'b.c':2,'b':{'c':1}}"},
         {"{'b.c':2}", "{'b.c':1,'b':{'c':2}}", "{'b.c':1,'b.c':1}",
          "{'b.c':1,'b':{},'b.c':2}", "{'b.cc':1}", "{'b.c':1,}"}},
        {"'value.a.\\'b.c\\'':1",
         {"{'b.c':1}", "{'b.c':1,'b':{'c':2}}"},
         {"{'b':{'c':1}}"}},
        {"'value.a.b.c':1,'value.a.d':2", {"{'b.c':1,'d':2}"}, {"{'b.c':1}"}},
        {"'value.a.b.c.d':{'exists':false}",
         {"{'b.c':{}}", "{'b.c':null}", "{'b.c.d':null}"},
         {"{'b.c':{'d':1}}", "{'b.c.d':1}", "{'b.c':'x'}", "{'b.c':[]}"}},
    };
    struct topic_view view = view_of(quoted("'value.a.b':1"));
    struct record dotted = {.value = quoted("{'a.b':1}")};
    struct record both = {.value = quoted("{'a.b':2,'a':{'b':1}}")};

    check_rows(rows, ARRAY_COUNT(rows), with_field);
    topic_view_set_legacy_fields(&view, true);
    assert_false(topic_view_shows(&view, &dotted, &ann));
    assert_true(topic_view_shows(&view, &both, &ann));
}

static struct str repeated(const char *before, const char *piece, size_t count,
                           const char *after)
{
    struct writer out;

    writer_init(&out, &arena, 64);
    writer_raw(&out, before, strlen(before));
    for (size_t i = 0; i < count; i++) {
        writer_raw(&out, piece, strlen(piece));
    }
    writer_raw(&out, after, strlen(after));
    return quoted(arena_str(&arena, writer_output(&out)).ptr);
}

static struct str nested(size_t depth)
{
    return repeated("{'a':1,'b':", "[", depth - 1,
                    repeated("", "]", depth - 1, "}").ptr);
}

static void depth_is_bounded(void **state)
{
    assert_true(shows_value("'value.a':1", nested(JSONSCAN_DEPTH_MAX)));
    assert_false(shows_value("'value.a':1", nested(JSONSCAN_DEPTH_MAX + 1)));
    assert_false(shows_value("'value.a':1", nested(100000)));
}

/* Texts with escapes are decoded in pieces. */
static void long_texts_with_escapes_are_compared_whole(void **state)
{
    const size_t most = CONDITION_TEXT_BYTES_MAX;
    const char *equal = repeated("'value.a':'", "x", most, "'").ptr;
    const char *name = repeated("'value.", "x", PATH_BYTES_MAX, "':1").ptr;

    for (size_t more = 0; more < 6; more++) {
        assert_int_equal(shows_value(equal, repeated("{'a':'", "\\u0078",
                                                     most + more, "'}")),
                         more == 0);
        assert_int_equal(
            shows_value(
                name, repeated("{'", "\\u0078", PATH_BYTES_MAX + more, "':1}")),
            more == 0);
    }
    for (size_t before = 4080; before < 4100; before++) {
        struct str value = repeated("{'a':'\\n", "x", before, "needle\\t'}");

        assert_true(shows_value("'value.a':{'contains':'needle'}", value));
        assert_false(shows_value("'value.a':{'contains':'needlex'}", value));
    }
}

static void a_key_is_compared_as_bytes(void **state)
{
    static const struct row rows[] = {
        {"'key':['a','',42,true]",
         {"a", "", "42", "true"},
         {"-", "A", "\"a\"", "42.0", "042"}},
        {"'key':{'max':100,'min':9}",
         {"9", "10", "1e2", "99.5"},
         {"8", "101", " 10", "10 ", "010", "\"10\"", "", "-"}},
        {"'key':{'max':'b','min':'a'}", {"a", "a\xff", "b"}, {"ba", "", "-"}},
        {"'key':{'contains':'-','prefix':'eu'}", {"eu-1"}, {"eu", "-eu", "-"}},
        {"'key':{'exists':true}", {""}, {"-"}},
        {"'key':{'exists':false}", {"-"}, {""}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_key);
    assert_true(
        shows_value("'value':{'contains':'rr'}", STR_LIT("\xff error")));
    assert_false(shows_value("'value':{'contains':'rr'}", STR_LIT("fine")));
}

static void every_header_of_a_name_must_pass(void **state)
{
    static const struct row rows[] = {
        {"'header.a':['1','2']",
         {"a=1", "b=3;a=2;c", "a=1;a=2"},
         {"", "b=1", "A=1", "a=1;a=3", "a=3;a=1", "a=1;a", "a"}},
        {"'header.a':''", {"a="}, {"a"}},
        {"'header.a':{'min':1}", {"a=1"}, {"a", "a="}},
        {"'header.a.b':{'exists':true}", {"a.b", "a.b="}, {"", "a=b"}},
        {"'header.a':{'exists':false}", {"", "b=1"}, {"a", "a=", "b;a=1"}},
        {"'header.a':'1','header.b':'2'", {"b=2;a=1"}, {"a=1", "a=1;b=1"}},
    };

    check_rows(rows, ARRAY_COUNT(rows), with_headers);
}

static void user_and_role_compare_with_the_reader(void **state)
{
    static const struct row headers[] = {
        {"'header.a':{'user':true}",
         {"a=ann"},
         {"a=anna", "a=an", "a=Ann", "a=User:ann", "a=eu", "a=*", "a=", "a", "",
          "a=ann;a=bob"}},
        {"'header.a':{'role':true}",
         {"a=eu", "a=support", "a=eu;a=support"},
         {"a=ann", "a=us", "a=eu,support", "a"}},
        {"'header.a':{'role':true,'user':true}", {0}, {"a=ann", "a=eu"}},
    };
    static const struct row fields[] = {
        {"'value.a':{'user':true}",
         {"'ann'", "'\\u0061nn'"},
         {"['ann']", "'ann\\u0000'", "true", "null"}},
    };

    check_rows(headers, ARRAY_COUNT(headers), with_headers);
    check_rows(fields, ARRAY_COUNT(fields), with_field);
    assert_true(view_of(quoted("'key':{'role':true}")).where.needs_reader);
    assert_false(view_of(quoted("'key':'ann'")).where.needs_reader);
}

static void a_reader_without_a_login_owns_nothing(void **state)
{
    static const char *const principals[] = {
        "User:ANONYMOUS", "User:*", "User:", "ann", "Role:ann", NULL};
    static const char *const owners[] = {"a=ANONYMOUS", "a=*", "a=", "a",
                                         "a=ann"};
    struct topic_view view = view_of(quoted("'header.a':{'user':true}"));

    for (size_t i = 0; i < ARRAY_COUNT(principals); i++) {
        struct condition_reader reader =
            condition_reader_of(str_of(principals[i]), NULL, 0);

        for (size_t k = 0; k < ARRAY_COUNT(owners); k++) {
            struct record record = with_headers(owners[k]);

            assert_false(topic_view_shows(&view, &record, &reader));
        }
    }
    assert_true(str_eq(condition_reader_of(STR_LIT("User:ann"), NULL, 0).user,
                       STR_LIT("ann")));
}

static void tombstones_pass_only_on_request_and_by_their_key(void **state)
{
    struct topic_view view =
        view_of(quoted("'key':'k','value':'x','value.a':1"));
    struct topic_view missing = view_of(quoted("'value.a':{'exists':false}"));
    struct record fitting = {.key = STR_LIT("k")};
    struct record other = {.key = STR_LIT("other")};

    assert_false(topic_view_shows(&(struct topic_view){0}, &fitting, &ann));
    assert_false(topic_view_shows(&view, &fitting, &ann));
    assert_false(where_matches(&missing.where, &fitting, &ann));
    view.has_tombstones = true;
    assert_true(topic_view_shows(&view, &fitting, &ann));
    assert_false(topic_view_shows(&view, &other, &ann));
    fitting.value = STR_LIT("");
    assert_false(topic_view_shows(&view, &fitting, &ann));
}

/* --- against jansson --- */

/* As strcmp(); 2: the types differ. */
static int reference_order(const json_t *a, const json_t *b)
{
    if (json_is_number(a) && json_is_number(b)) {
        return (json_number_value(a) > json_number_value(b)) -
               (json_number_value(a) < json_number_value(b));
    }
    if (json_is_string(a) && json_is_string(b)) {
        size_t x = json_string_length(a);
        size_t y = json_string_length(b);
        int order =
            memcmp(json_string_value(a), json_string_value(b), MIN(x, y));

        return order != 0 ? (order > 0) - (order < 0) : (x > y) - (x < y);
    }
    return json_is_boolean(a) && json_equal(a, b) ? 0 : 2;
}

static bool reference_is_in(const json_t *value, const json_t *list)
{
    bool is_in = false;

    for (size_t i = 0; i < json_array_size(list); i++) {
        is_in |= reference_order(value, json_array_get(list, i)) == 0;
    }
    return is_in;
}

static bool reference_test(const json_t *field, const char *test,
                           const json_t *given)
{
    struct str text = {json_string_value(field), json_string_length(field)};
    struct str part = {json_string_value(given), json_string_length(given)};
    int order = reference_order(field, given);

    if (strcmp(test, "min") == 0) {
        return order == 0 || order == 1;
    }
    if (strcmp(test, "max") == 0) {
        return order <= 0;
    }
    if (strcmp(test, "exists") == 0) {
        return json_is_true(given);
    }
    if (text.ptr == NULL) {
        return strcmp(test, "contains") == 0 && reference_is_in(given, field);
    }
    if (strcmp(test, "user") == 0 || strcmp(test, "role") == 0) {
        return str_eq(text, str_of(test[0] == 'u' ? "ann" : "eu"));
    }
    part.ptr = memmem(text.ptr, text.len, part.ptr, part.len);
    return strcmp(test, "prefix") == 0 ? part.ptr == text.ptr
                                       : part.ptr != NULL;
}

static bool reference_passes(json_t *field, const char *path, json_t *tests)
{
    char *rest = (char *)arena_str(&arena, str_of(path)).ptr;
    const char *test;
    json_t *given;

    while (rest != NULL && field != NULL && !json_is_null(field)) {
        const char *name = strsep(&rest, ".");

        if (json_is_array(field) && (name[0] == '0' || name[0] == '1')) {
            field = json_array_get(field, (size_t)(name[0] - '0'));
        } else if (json_is_object(field)) {
            field = json_object_get(field, name);
        } else {
            return false;
        }
    }
    if (field == NULL || json_is_null(field)) {
        return json_is_false(json_object_get(tests, "exists"));
    }
    json_object_foreach(tests, test, given)
    {
        if (!reference_test(field, test, given)) {
            return false;
        }
    }
    return json_is_object(tests) || reference_is_in(field, tests);
}

/* Returns one or two conditions. */
static json_t *random_where(uint64_t *seed)
{
    static const char *const tests[] = {
        "[0,100,2.5,true]",    "['ann','é','','1',1,false]",
        "{'min':0,'max':2.5}", "{'min':1}",
        "{'max':-0.0}",        "{'min':'ann','max':'n'}",
        "{'prefix':'an'}",     "{'contains':'n'}",
        "{'contains':'ann'}",  "{'exists':true}",
        "{'exists':false}",    "{'exists':false}",
        "{'user':true}",       "{'role':true,'exists':true}",
    };
    json_t *where = json_object();

    do {
        json_object_set_new(
            where, arena_printf(&arena, "value.%s", random_path(seed)).ptr,
            json_loads(quoted(PICK(seed, tests)).ptr, 0, NULL));
    } while (json_object_size(where) < 2 && random_chance(seed, 3));
    return where;
}

/* Returns whether the view shows the value. */
static bool check_random_case(uint64_t *seed)
{
    json_t *where = random_where(seed);
    char *text = json_dumps(where, JSON_SORT_KEYS | JSON_EMBED);
    struct topic_view view = view_of(str_of(text));
    struct record record = {.value = random_json(seed)};
    struct reference reference = reference_read(record.value);
    bool is_shown = topic_view_shows(&view, &record, &ann);
    bool is_wanted = reference.json != NULL;
    const char *field;
    json_t *tests;

    json_object_foreach(where, field, tests)
    {
        is_wanted =
            is_wanted &&
            reference_passes(reference.json, field + strlen("value."), tests);
    }
    if (is_shown != is_wanted && !reference.is_undecided &&
        (is_shown || !reference.has_repeats)) {
        fail_msg("%s %s %.*s", text, is_shown ? "shows" : "hides",
                 STR_ARG(record.value));
    }
    free(text);
    json_decref(where);
    json_decref(reference.json);
    arena_reset(&arena);
    return is_shown;
}

static void random_conditions_agree_with_jansson(void **state)
{
    uint64_t seed = 22;
    int shown = 0;

    for (int i = 0; i < 20000; i++) {
        shown += check_random_case(&seed);
    }
    assert_in_range(shown, 1000, 19000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_json_field_is_compared_with_its_type),
        cmocka_unit_test(numbers_are_compared_exactly),
        cmocka_unit_test(only_whole_json_matches),
        cmocka_unit_test(a_repeated_name_on_a_path_never_matches),
        cmocka_unit_test(a_path_must_fit_the_value),
        cmocka_unit_test(a_dot_may_be_part_of_a_name),
        cmocka_unit_test(depth_is_bounded),
        cmocka_unit_test(long_texts_with_escapes_are_compared_whole),
        cmocka_unit_test(a_key_is_compared_as_bytes),
        cmocka_unit_test(every_header_of_a_name_must_pass),
        cmocka_unit_test(user_and_role_compare_with_the_reader),
        cmocka_unit_test(a_reader_without_a_login_owns_nothing),
        cmocka_unit_test(tombstones_pass_only_on_request_and_by_their_key),
        cmocka_unit_test(random_conditions_agree_with_jansson),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
