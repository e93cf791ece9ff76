/* The code of a verb's error, from this version and from older brokers. */
#include "wire/verb_error.h"
#include "base/jsonwrite.h"
#include "base/memtext.h"
#include "lib/fixture.h"

static struct arena arena;

static enum err code_of(struct str line)
{
    struct jsontree *tree;
    enum err err;

    assert_int_equal(jsontree_parse(line, &arena, &tree, NULL), ERR_NONE);
    assert_true(str_eq(tree->first->name, STR_LIT("error")));
    err = verb_error_read(tree, NULL);
    arena_reset(&arena);
    return err;
}

static enum err sent(enum err err, const char *reason)
{
    struct memtext line;

    verb_error_write(memtext_open(&line), err, str_of(reason));
    err = code_of(memtext_get(&line));
    memtext_free(&line);
    return err;
}

static enum err sent_without_code(const char *reason)
{
    return code_of(JSON_PRINT(&arena, JSON_WORD("error", reason)));
}

static void the_code_decides_and_the_words_do_not(void **state)
{
    assert_int_equal(sent(ERR_UNKNOWN_VERB, "x"), ERR_UNKNOWN_VERB);
    assert_int_equal(sent(ERR_DENIED, "x"), ERR_DENIED);
    assert_int_equal(sent(ERR_UNSUPPORTED_VERSION, "x"),
                     ERR_UNSUPPORTED_VERSION);
    assert_int_equal(sent(ERR_INVALID, "no such verb"), ERR_INVALID);
    assert_int_equal(sent(ERR_NONE, "x"), ERR_INVALID);
}

static void older_brokers_are_understood(void **state)
{
    assert_int_equal(sent_without_code("it needs feature level 8"),
                     ERR_UNSUPPORTED_VERSION);
    assert_int_equal(sent_without_code("no such verb on broker 2"),
                     ERR_UNKNOWN_VERB);
    assert_int_equal(sent_without_code("no group \"no such verb\""),
                     ERR_INVALID);
    assert_int_equal(code_of(STR_LIT("{\"error\":\"x\",\"denied\":true}")),
                     ERR_DENIED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_code_decides_and_the_words_do_not),
        cmocka_unit_test(older_brokers_are_understood),

    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
