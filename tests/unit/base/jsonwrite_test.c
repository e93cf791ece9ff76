/* The writer of JSON. */
#include "base/jsonwrite.h"

#include "base/memtext.h"
#include "lib/fixture.h"
#include <math.h>

/* Checks and frees the text. */
static void expect(struct memtext *text, const char *wanted)
{
    assert_string_equal(memtext_get(text).ptr, wanted);
    memtext_free(text);
}

#define EXPECT(wanted, ...)                                                    \
    do {                                                                       \
        struct memtext text;                                                   \
                                                                               \
        JSON_WRITE(memtext_open(&text), __VA_ARGS__);                          \
        expect(&text, wanted);                                                 \
    } while (0)

static void only_a_row_ends_with_a_newline(void **state)
{
    struct arena arena = {0};
    struct memtext row;

    JSON_ROW(memtext_open(&row), JSON_BOOL("a", true), JSON_BOOL("b", false));
    expect(&row, "{\"a\":true,\"b\":false}\n");
    EXPECT("{}", JSON_NONE);
    assert_string_equal(JSON_PRINT(&arena, JSON_NULL("a")).ptr, "{\"a\":null}");
    arena_reset(&arena);
}

static void texts_and_names_are_escaped(void **state)
{
    EXPECT("{\"a\\\"\":\"\\\\\\n\\t\\u0000\\u007f\xc3\xa4\\ufffd\"}",
           JSON_TEXT(STR_LIT("a\""), STR_LIT("\\\n\t\0\x7f\xc3\xa4\xff")));
    EXPECT("{\"\":1}", JSON_NUMBER(STR_NULL, 1));
}

static void json_escapes_what_it_must_and_never_breaks(void **state)
{
    EXPECT("{\"a\":\"a\\\"b\\\\c\\n\\t\\u0001\\u007f\xc3\xa4\"}",
           JSON_WORD("a", "a\"b\\c\n\t\x01\x7f\xc3\xa4"));
    EXPECT("{\"a\":null}", JSON_TEXT("a", STR_NULL));
    EXPECT("{\"a\":\"\\ufffd\\ufffd\\ufffd\\ufffd\\ufffd\\ufffd\"}",
           JSON_WORD("a", "\xff\xc0\x80\xed\xa0\x80"));
}

static void bytes_that_are_no_text_become_base64(void **state)
{
    EXPECT("{\"key\":\"k\",\"a_base64\":\"/w==\",\"b_base64\":\"//4=\","
           "\"c_base64\":\"//4A\",\"d\":null}",
           JSON_BYTES("key", STR_LIT("k")), JSON_BYTES("a", STR_LIT("\xff")),
           JSON_BYTES("b", STR_LIT("\xff\xfe")),
           JSON_BYTES("c", STR_LIT("\xff\xfe\x00")), JSON_BYTES("d", STR_NULL));
}

static void null_and_empty_texts_differ(void **state)
{
    EXPECT("{\"a\":null,\"b\":\"\",\"c\":null,\"d\":\"x\"}",
           JSON_WORD("a", NULL), JSON_WORD("b", ""),
           JSON_TEXT_OR_NULL("c", STR_LIT("")),
           JSON_TEXT_OR_NULL("d", STR_LIT("x")));
}

static void bytes_are_base64_unless_they_are_utf8(void **state)
{
    EXPECT("{\"a\":\"x\",\"b_base64\":\"//4=\",\"c\":null}",
           JSON_BYTES("a", STR_LIT("x")), JSON_BYTES("b", STR_LIT("\xff\xfe")),
           JSON_BYTES("c", STR_NULL));
    EXPECT("{\"a\":\"eA==\",\"b\":\"\",\"c\":\"AAAAAAAAAAAAAAAAAAAAAA\"}",
           JSON_BASE64("a", STR_LIT("x")), JSON_BASE64("b", STR_NULL),
           JSON_UUID("c", (struct uuid){{0}}));
}

static void numbers_keep_their_whole_range(void **state)
{
    EXPECT("{\"a\":-9223372036854775808,\"b\":18446744073709551615,"
           "\"c\":4294967295,\"d\":0,\"e\":-1}",
           JSON_NUMBER("a", INT64_MIN), JSON_NUMBER("b", UINT64_MAX),
           JSON_NUMBER("c", UINT32_MAX), JSON_NUMBER("d", 0),
           JSON_NUMBER("e", -1));
    EXPECT("{\"a\":null,\"b\":-2}", JSON_NUMBER_OR_NULL("a", -1),
           JSON_NUMBER_OR_NULL("b", -2));
    EXPECT("{\"a\":1.250,\"b\":2,\"c\":null}", JSON_FIXED("a", 1.25, 3),
           JSON_FIXED("b", 1.75, 0), JSON_FIXED("c", NAN, 0));
}

static void a_member_that_is_left_out_leaves_no_comma(void **state)
{
    int calls = 0;

    EXPECT("{\"b\":1,\"c\":2,\"f\":\"\"}",
           JSON_IF(false, JSON_NUMBER("a", calls++)),
           JSON_IF(true, JSON_NUMBER("b", 1), JSON_NUMBER("c", 2)),
           JSON_OPTIONAL(JSON_WORD("d", NULL)),
           JSON_OPTIONAL(JSON_NUMBER_OR_NULL("e", -1)),
           JSON_OPTIONAL(JSON_WORD("f", "")), JSON_NONE);
    assert_int_equal(calls, 0);
    EXPECT("{\"a\":null,\"b\":0}", JSON_NULL_IF(true, JSON_NUMBER("a", 1)),
           JSON_NULL_IF(false, JSON_NUMBER("b", calls++)));
    assert_int_equal(calls, 1);
}

static void members_nest(void **state)
{
    const int32_t ids[] = {3, -1};
    const struct str names[] = {STR_LIT("x"), STR_NULL};

    EXPECT("{\"a\":{\"b\":[1,{}]},\"c\":[3,-1],\"d\":[\"x\",null],\"e\":[]}",
           JSON_OBJECT("a", JSON_ARRAY("b", JSON_NUMBER(NULL, 1),
                                       JSON_OBJECT(NULL, JSON_NONE))),
           JSON_INT32S("c", ids, 2), JSON_TEXTS("d", names, 2),
           JSON_INT32S("e", NULL, 0));
}

static void an_object_is_built_in_steps(void **state)
{
    struct memtext text;
    struct json row = JSON_BEGIN(memtext_open(&text), JSON_NONE);
    struct json list = jsonwrite_array(&row, "a");

    for (int i = 0; i < 2; i++) {
        struct json item = jsonwrite_object(&list, NULL);

        JSON_ADD(&item, JSON_NUMBER("i", i));
        jsonwrite_end(&item);
    }
    jsonwrite_end(&list);
    JSON_ADD(&row, JSON_NULL("b"));
    jsonwrite_end_row(&row);
    expect(&text, "{\"a\":[{\"i\":0},{\"i\":1}],\"b\":null}\n");
}

static void a_new_line_begins_behind_the_comma(void **state)
{
    struct memtext text;
    struct json json = JSON_BEGIN(memtext_open(&text), JSON_NONE);

    for (int i = 0; i < 2; i++) {
        jsonwrite_new_line(&json);
        JSON_ADD(&json, JSON_NUMBER("a", i), JSON_NULL("b"));
    }
    jsonwrite_end(&json);
    expect(&text, "{\n\"a\":0,\"b\":null,\n\"a\":1,\"b\":null}");
}

static void finished_json_is_inserted_as_it_is(void **state)
{
    struct memtext part;
    struct json bare = jsonwrite_bare(memtext_open(&part));

    JSON_ADD(&bare, JSON_NUMBER("c", 1), JSON_NUMBER("d", 2));
    EXPECT("{\"a\":[ 1 ],\"b\":null,\"c\":1,\"d\":2}",
           JSON_RAW("a", STR_LIT("[ 1 ]")), JSON_RAW("b", STR_NULL),
           JSON_SPLICE(memtext_get(&part)), JSON_SPLICE(STR_LIT("")));
    memtext_free(&part);
}

static void a_tree_is_written_without_blanks(void **state)
{
    struct arena arena = {0};
    struct jsontree *tree;

    assert_int_equal(
        jsontree_parse(STR_LIT("{\"\": [true, null, 1.5, -2, \"x\", {}]}"),
                       &arena, &tree, NULL),
        ERR_NONE);
    EXPECT("{\"a\":{\"\":[true,null,null,-2,\"x\",{}]},\"b\":null}",
           JSON_TREE("a", tree), JSON_TREE("b", NULL));
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_row_ends_with_a_newline),
        cmocka_unit_test(texts_and_names_are_escaped),
        cmocka_unit_test(json_escapes_what_it_must_and_never_breaks),
        cmocka_unit_test(bytes_that_are_no_text_become_base64),
        cmocka_unit_test(null_and_empty_texts_differ),
        cmocka_unit_test(bytes_are_base64_unless_they_are_utf8),
        cmocka_unit_test(numbers_keep_their_whole_range),
        cmocka_unit_test(a_member_that_is_left_out_leaves_no_comma),
        cmocka_unit_test(members_nest),
        cmocka_unit_test(an_object_is_built_in_steps),
        cmocka_unit_test(a_new_line_begins_behind_the_comma),
        cmocka_unit_test(finished_json_is_inserted_as_it_is),
        cmocka_unit_test(a_tree_is_written_without_blanks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
