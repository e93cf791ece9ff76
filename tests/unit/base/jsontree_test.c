/* JSON texts as trees. */
#include "base/jsontree.h"

#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "lib/fixture.h"

static void every_kind_is_kept_in_its_order(void **state)
{
    struct arena arena = {0};
    struct jsontree *tree;
    const struct jsontree *at;

    assert_int_equal(
        jsontree_parse(
            STR_LIT(" {\"z\":[true,false,null],\"a\":\"\\u00e4\\u0000"
                    "\",\"n\":-9223372036854775808,\"w\":12.0,\"r\":1.5}\n"),
            &arena, &tree, NULL),
        ERR_NONE);
    assert_int_equal(tree->kind, JSONTREE_OBJECT);
    assert_true(str_is_null(tree->name));
    at = tree->first;
    assert_true(str_eq(at->name, STR_LIT("z")));
    assert_int_equal(at->kind, JSONTREE_ARRAY);
    assert_int_equal(at->first->kind, JSONTREE_BOOL);
    assert_int_equal(at->first->whole, 1);
    assert_int_equal(at->first->next->whole, 0);
    assert_int_equal(at->first->next->next->kind, JSONTREE_NULL);
    assert_null(at->first->next->next->next);
    at = at->next;
    assert_true(str_eq(at->text, STR_LIT("\xc3\xa4\0")));
    at = at->next;
    assert_int_equal(at->kind, JSONTREE_WHOLE);
    assert_true(at->whole == INT64_MIN);
    at = at->next;
    assert_int_equal(at->kind, JSONTREE_WHOLE);
    assert_int_equal(at->whole, 12);
    assert_int_equal(at->next->kind, JSONTREE_REAL);
    assert_null(at->next->next);
    arena_reset(&arena);
}

static void what_is_not_json_has_a_reason(void **state)
{
    static const char *const texts[] = {
        "",        "{",        "{\"a\":1,\"a\":2}",   "1 2",
        "{'a':1}", "\"\xff\"", "99999999999999999999"};
    struct arena arena = {0};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct jsontree *tree;
        struct why why = {{0}};

        assert_int_equal(jsontree_parse(str_of(texts[i]), &arena, &tree, &why),
                         ERR_INVALID);
        assert_non_null(strstr(why.text, " at byte "));
    }
    arena_reset(&arena);
}

static void a_row_has_the_same_tree_as_with_the_full_parser(void **state)
{
    static const char *const texts[] = {
        "{}",
        " { \"a\" : -9223372036854775808 , \"\":\"\",\"n\":null } ",
        "{\"t\":true,\"f\":false,\"u\":\"\xc3\xa4\",\"z\":-0}",
        "{\"a\":1,\"b\":\"\\n\\u0000\"}",
        "{\"\\u0061\":1}",
        "{\"a\":12.0,\"b\":1e2}",
        "{\"a\":1,\"b\":[{\"c\":2}]}",
        "[1]",
        "1",
        "",
        "{\"a\":1",
        "{\"a\":1,}",
        "{\"a\":01}",
        "{\"a\":1} x",
        "{\"a\":\"\xff\"}",
        "{\"a\":9223372036854775808}"};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct arena arena = {0};
        struct jsontree *trees[2];
        struct memtext written[2];
        enum err err =
            jsontree_parse(str_of(texts[i]), &arena, &trees[0], NULL);

        assert_int_equal(
            jsontree_parse_row(str_of(texts[i]), &arena, &trees[1], NULL), err);
        if (!err) {
            JSON_WRITE(memtext_open(&written[0]), JSON_TREE("v", trees[0]));
            JSON_WRITE(memtext_open(&written[1]), JSON_TREE("v", trees[1]));
            assert_true(
                str_eq(memtext_get(&written[0]), memtext_get(&written[1])));
            memtext_free(&written[0]);
            memtext_free(&written[1]);
        }
        arena_reset(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_is_kept_in_its_order),
        cmocka_unit_test(what_is_not_json_has_a_reason),
        cmocka_unit_test(a_row_has_the_same_tree_as_with_the_full_parser),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
