/* select_core_test.c - the parts of a value that a view keeps. */
#include "plugin/view/select_core.h"

#include "quoted.h"
#include "random_json.h"

/* list: paths with blanks between them. */
static struct select select_of(const char *list)
{
    char *rest = (char *)arena_str(&arena, str_of(list)).ptr;
    struct str paths[PATH_COUNT_MAX];
    size_t count = 0;

    while (rest != NULL) {
        paths[count] = str_of(strsep(&rest, " "));
        assert_int_equal(path_check(paths[count++], NULL), ERR_NONE);
    }
    return select_compile(paths, count, &arena);
}

/* Null: it fails. */
static struct str selected(const char *list, struct str value, struct why *why)
{
    struct select select = select_of(list);
    struct str out = value;
    enum err err = select_apply(&select, value, &arena, &out, why);

    assert_int_equal(err, str_is_null(out) ? ERR_INVALID : ERR_NONE);
    return out;
}

static void check_rows(const char *const rows[][3], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct str out = selected(rows[i][0], quoted(rows[i][1]), NULL);

        if (!str_eq(out, quoted(rows[i][2]))) {
            fail_msg("%s of %s: %.*s", rows[i][0], rows[i][1], STR_ARG(out));
        }
    }
}

static void kept_names_and_values_stay_byte_for_byte(void **state)
{
    static const char *const rows[][3] = {
        {"b a", " { 'a' : 1.50 , 'x':0, 'b':'\\u00e9\\/' } ",
         "{'a':1.50,'b':'\\u00e9\\/'}"},
        {"a", "{'\\u0061':123456789012345678901234567890e-0}",
         "{'\\u0061':123456789012345678901234567890e-0}"},
        {"a", "{'a':{ 'x' : [1, -0],'x':2 }}", "{'a':{ 'x' : [1, -0],'x':2 }}"},
        {"a b c", "{'a':null,'b':{},'c':''}", "{'a':null,'b':{},'c':''}"},
        {"a.b a a", "{'a':{'b':1,'c':2},'ab':3}", "{'a':{'b':1,'c':2}}"},
        {"a a-b a.c", "{'a':1,'a-b':2}", "{'a':1,'a-b':2}"},
        {"a", "\xef\xbb\xbf{'a':1}", "{'a':1}"},
    };

    check_rows(rows, ARRAY_COUNT(rows));
}

static void nothing_else_is_revealed(void **state)
{
    static const char *const rows[][3] = {
        {"a", "{'ab':1,'A':2,'a\\u0000':3,'x':{'a':4}}", "{}"},
        {"a.b", "{'a':{'b':1,'c':2},'b':3,'a.b':4}", "{'a':{'b':1},'a.b':4}"},
        {"a.b", "{'a':{'c':2}}", "{}"},
        {"\"a.b\".x", "{'a.b':{'x':1,'y':2},'a':{'b':{'x':3}}}",
         "{'a.b':{'x':1}}"},
        {"\"a.b\".x a.b.y", "{'a.b':{'x':1,'y':2,'z':3}}",
         "{'a.b':{'x':1,'y':2}}"},
        {"\"a.b\".x a.b", "{'a.b':{'x':1,'y':2}}", "{'a.b':{'x':1,'y':2}}"},
        {"a.b", "{'a':'secret'}", "{}"},
        {"a.b", "{'a':null}", "{}"},
        {"a.b", "{'a':['secret',7]}", "{}"},
        {"a", "{'a':'x\\'','b':'\\',\\'a\\':1'}", "{'a':'x\\''}"},
        {"a", "{'x':1,'x':2,'a':3}", "{'a':3}"},
        {"a", "['secret']", "[]"},
    };

    check_rows(rows, ARRAY_COUNT(rows));
}

static void items_of_arrays_keep_their_indexes(void **state)
{
    static const char *const rows[][3] = {
        {"a.n", "{'a':[{'n':1,'x':2},{'x':3},'s',{'n':4},{'x':5}]}",
         "{'a':[{'n':1},{},{},{'n':4}]}"},
        {"n", "[[{'n':1,'x':2}],[]]", "[[{'n':1}]]"},
        {"a.2 a.0.n", "{'a':[{'x':1},'s',[3],4]}", "{'a':[null,null,[3]]}"},
        {"a.9", "{'a':[1,2]}", "{}"},
        {"a.0 a.n", "{'a':{'n':1,'0':2,'1':3}}", "{'a':{'n':1,'0':2}}"},
    };

    check_rows(rows, ARRAY_COUNT(rows));
}

static void a_doubtful_value_fails_without_being_quoted(void **state)
{
    static const char *const rows[][3] = {
        {"a", "{'a':'secret'", "not a JSON object or array"},
        {"a", "{'a':1}secret", "not a JSON object or array"},
        {"a", "{'a':1,'secret':}", "not a JSON object or array"},
        {"a", "{'a':'secret\xff'}", "in UTF-8"},
        {"a", "'secret'", "not a JSON object or array"},
        {"a", "", "not a JSON object or array"},
        {"a", "{'a':1,'\\u0061':'secret'}", "the name \"a\" twice"},
        {"a.b", "{'a':[{'b':1,'b':'secret'}]}", "the name \"b\" twice"},
        {"a.0 a.n", "{'a':['secret']}", "both indexes and names"},
    };
    char deep[100000];
    struct why why;

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_null(selected(rows[i][0], quoted(rows[i][1]), &why).ptr);
        assert_has(why.text, rows[i][2]);
        assert_null(strstr(why.text, "secret"));
    }
    memset(deep, '[', sizeof(deep) / 2);
    memset(deep + sizeof(deep) / 2, ']', sizeof(deep) / 2);
    assert_null(selected("a", str_sub(deep, sizeof(deep)), &why).ptr);
    assert_has(why.text, "deeper than 128");
}

static void a_registry_prefix_and_a_tombstone_stay(void **state)
{
    struct select select = select_of("a");
    struct str out;

    assert_true(
        str_eq(selected("a", STR_LIT("\0\0\0\0\7{\"a\":1,\"b\":2}"), NULL),
               STR_LIT("\0\0\0\0\7{\"a\":1}")));
    assert_int_equal(select_apply(&select, STR_NULL, &arena, &out, NULL), 0);
    assert_null(out.ptr);
    assert_int_equal(
        select_apply(&(struct select){0}, STR_LIT("x"), &arena, &out, NULL), 0);
    assert_true(str_eq(out, STR_LIT("x")));
}

static void the_most_paths_are_told_apart(void **state)
{
    const char *list = "n0";
    const char *json = "'n0':0";
    struct str value;

    for (int i = 1; i < PATH_COUNT_MAX; i++) {
        list = arena_printf(&arena, "%s n%d", list, i).ptr;
        json = arena_printf(&arena, "%s,'n%d':0", json, i).ptr;
    }
    value = quoted(arena_printf(&arena, "{%s}", json).ptr);
    assert_true(str_eq(selected(list, value, NULL), value));
    value = quoted(arena_printf(&arena, "{%s,'n99':0}", json).ptr);
    assert_null(selected(list, value, NULL).ptr);
}

/* --- against jansson --- */

/* The paths behind a name. An empty one keeps the whole value. */
struct paths {
    const char *items[4];
    size_t count;
    bool *is_mixed;
};

static struct paths reference_behind(struct paths paths, const char *name)
{
    struct paths out = {.is_mixed = paths.is_mixed};
    size_t bytes = strlen(name);

    for (size_t i = 0; i < paths.count; i++) {
        const char *path = paths.items[i];

        if (strcspn(path, ".") == bytes && strncmp(path, name, bytes) == 0) {
            out.items[out.count++] = path + bytes + (path[bytes] == '.');
        }
    }
    return out;
}

static json_t *reference_select(json_t *value, struct paths paths);

// NOLINTNEXTLINE(misc-no-recursion): the values are shallow
static json_t *reference_select_items(json_t *array, struct paths paths)
{
    size_t indexes =
        reference_behind(paths, "0").count + reference_behind(paths, "1").count;
    json_t *out = json_array();

    *paths.is_mixed |= indexes > 0 && indexes < paths.count;
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *name = arena_printf(&arena, "%zu", i).ptr;
        json_t *kept = reference_select(
            json_array_get(array, i),
            indexes > 0 ? reference_behind(paths, name) : paths);

        while (kept != NULL && json_array_size(out) < i) {
            json_array_append_new(out,
                                  indexes > 0 ? json_null() : json_object());
        }
        (void)json_array_append_new(out, kept);
    }
    return out;
}

/* NULL: nothing is kept. */
// NOLINTNEXTLINE(misc-no-recursion): the values are shallow
static json_t *reference_select(json_t *value, struct paths paths)
{
    const char *name;
    json_t *member;
    json_t *out;

    for (size_t i = 0; i < paths.count; i++) {
        if (paths.items[i][0] == '\0') {
            return json_incref(value);
        }
    }
    out = json_is_array(value) ? reference_select_items(value, paths)
                               : json_object();
    json_object_foreach(value, name, member)
    {
        (void)json_object_set_new(
            out, name, reference_select(member, reference_behind(paths, name)));
    }
    if (json_object_size(out) + json_array_size(out) == 0) {
        json_decref(out);
        return NULL;
    }
    return out;
}

/* Returns whether something was kept. */
static bool check_random_case(uint64_t *seed)
{
    struct str value = random_json(seed);
    struct reference given = reference_read(value);
    bool is_mixed = false;
    struct paths paths = {{random_path(seed)}, 1, &is_mixed};
    const char *list = paths.items[0];
    json_t *wanted;
    json_t *got;
    struct str out;
    bool is_right;

    while (paths.count < ARRAY_COUNT(paths.items) && random_chance(seed, 2)) {
        paths.items[paths.count] = random_path(seed);
        list =
            arena_printf(&arena, "%s %s", list, paths.items[paths.count++]).ptr;
    }
    out = selected(list, value, NULL);
    wanted = reference_select(given.json, paths);
    got = str_is_null(out) ? NULL : reference_read(out).json;
    if (str_is_null(out)) {
        is_right = given.json == NULL || given.has_repeats || is_mixed;
    } else {
        is_right = given.json != NULL && got != NULL && !is_mixed &&
                   (wanted == NULL ? out.len == 2 : json_equal(got, wanted));
    }
    if (!is_right && !given.is_undecided) {
        fail_msg("%s of %.*s: %.*s", list, STR_ARG(value), STR_ARG(out));
    }
    json_decref(given.json);
    json_decref(wanted);
    json_decref(got);
    arena_reset(&arena);
    return out.len > 2;
}

static void random_paths_agree_with_jansson(void **state)
{
    uint64_t seed = 22;
    int kept = 0;

    for (int i = 0; i < 20000; i++) {
        kept += check_random_case(&seed);
    }
    assert_in_range(kept, 4000, 19000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_names_and_values_stay_byte_for_byte),
        cmocka_unit_test(nothing_else_is_revealed),
        cmocka_unit_test(items_of_arrays_keep_their_indexes),
        cmocka_unit_test(a_doubtful_value_fails_without_being_quoted),
        cmocka_unit_test(a_registry_prefix_and_a_tombstone_stay),
        cmocka_unit_test(the_most_paths_are_told_apart),
        cmocka_unit_test(random_paths_agree_with_jansson),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
