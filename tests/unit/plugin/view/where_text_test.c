/* where_text_test.c - the conditions of `--where`. */
#include "plugin/view/where_text.h"

#include "quoted.h"
#include "plugin/view/view_write.h"

static void a_text_means_the_same_as_a_config(void **state)
{
    static const char *const rows[][2] = {
        {"value.country=FR,DE", "'value.country':['DE','FR']"},
        {" key == a b , c ", "'key':['a b','c']"},
        {"key='a, b',' \\u00e9',''", "'key':['',' é','a, b']"},
        {"header.url=a=b>c", "'header.url':['a=b>c']"},
        {"key=18446744073709551615,null",
         "'key':['18446744073709551615','null']"},
        {"value.a=42,true,'7',007",
         "'value.a':[true,42,'007','42','7','true']"},
        {"value.a=1,2,3", "'value.a':[1,2,3,'1','2','3']"},
        {"value.a=1.50", "'value.a':[1.50,'1.50']"},
        {"value.a>=-2.5", "'value.a':{'min':-2.5}"},
        {"key<=100", "'key':{'max':100}"},
        {"key<='100'", "'key':{'max':'100'}"},
        {"value.day >= 2026-01-01", "'value.day':{'min':'2026-01-01'}"},
        {"value.zip^=10", "'value.zip':{'prefix':'10'}"},
        {"value*=a, b", "'value':{'contains':'a, b'}"},
        {"header.trace", "'header.trace':{'exists':true}"},
        {"!value.a", "'value.a':{'exists':false}"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text = quoted(rows[i][0]).ptr;
        struct topic_view view = {.from = STR_LIT("t")};
        struct why why;

        if (where_text_parse(&text, 1, &arena, &view.where, &why)) {
            fail_msg("%s", why.text);
        }
        assert_has(view_write(&view, &arena).ptr,
                   arena_printf(&arena, ":{%s}}", quoted(rows[i][1]).ptr).ptr);
    }
}

static void several_conditions_on_one_field_must_all_hold(void **state)
{
    static const char *const texts[] = {"value.a>=2", "value.b", "value.a<=3"};
    struct where where;

    assert_int_equal(where_text_parse(texts, 3, &arena, &where, NULL),
                     ERR_NONE);
    for (int a = 1; a <= 4; a++) {
        struct record record = {
            .value = arena_printf(&arena, "{\"a\":%d,\"b\":0}", a)};

        assert_int_equal(
            where_matches(&where, &record, &(struct condition_reader){0}),
            a == 2 || a == 3);
    }
}

static void comparisons_and_words_match_exactly(void **state)
{
    static const struct {
        const char *text;
        const char *key;
        const char *value;
        bool matches;
    } rows[] = {
        {"value.a>298", NULL, "{'a':298.5}", true},
        {"value.a>298", NULL, "{'a':298.0}", false},
        {"value.a < 10", NULL, "{'a':9}", true},
        {"value.a<10", NULL, "{'a':10}", false},
        {"key>9", "10", NULL, true},
        {"key>b", "b", NULL, false},
        {"value.a!=1,x", NULL, "{'a':2}", true},
        {"value.a!=1,x", NULL, "{'a':1.0}", false},
        {"value.a!=1,x", NULL, "{'a':'x'}", false},
        {"value.a!=1", NULL, "{'b':2}", false},
        {"key!=a", "b", NULL, true},
        {"key!=a", NULL, "b", false},
        {"value.a=18446744073709551615", NULL, "{'a':18446744073709551615}",
         true},
        {"value.a=18446744073709551615", NULL, "{'a':'18446744073709551615'}",
         true},
        {"value.a=18446744073709551615", NULL, "{'a':18446744073709551614}",
         false},
        {"key>18446744073709551614", "18446744073709551615", NULL, true},
        {"key<=18446744073709551614", "18446744073709551615", NULL, false},
        {"ada", "canada", NULL, true},
        {"ada l", NULL, "{'a':'ada lovelace'}", true},
        {"ada", "ad", "a", false},
        {"ada", NULL, NULL, false},
        {"Müller", NULL, "{'a':'x','b':'M\\u00fcller'}", true},
        {"ü", NULL, "\\u00f", false},
        {"'a=b'", NULL, "?a=b", true},
        {"'key'", "k", "v", false},
        {"key", "k", "v", true},
        {"keys", "k", "monkeys", true},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text = quoted(rows[i].text).ptr;
        struct record record = {
            .key = str_of(rows[i].key),
            .value = rows[i].value == NULL ? STR_NULL : quoted(rows[i].value)};
        struct where where;
        struct why why;

        if (where_text_parse(&text, 1, &arena, &where, &why)) {
            fail_msg("%s", why.text);
        }
        if (where_matches(&where, &record, &(struct condition_reader){0}) !=
            rows[i].matches) {
            fail_msg("row %zu: %s", i, text);
        }
    }
}

static void a_mistake_is_quoted_with_a_remedy(void **state)
{
    static const char *const rows[][2] = {
        {"country=DE", "the condition \"country=DE\": unknown field: use key"},
        {"", "unknown field"},
        {"headers.trace", "did you mean \"header.trace\""},
        {"!word", "unknown field"},
        {"YWI=", "put it in double quotes"},
        {"value.a~=1", "not supported: write FIELD=A,B"},
        {"value.a<>1", "looks like another condition"},
        {"value.a>", "a value is missing"},
        {"value.a!=null", "FIELD or !FIELD"},
        {"!value.a=1", "not supported"},
        {"value.a=>1", "looks like another condition"},
        {"key=1,value.a=2", "its own --where"},
        {"value.a=", "a value is missing"},
        {"value.a=1,", "a value is missing"},
        {"value.a='DE'", "not in single quotes"},
        {"value.a=\"DE", "close the quote"},
        {"value.a=\"DE\" and key=1", "its own --where"},
        {"value.a=DE and key=1", "its own --where"},
        {"value.a=null", "FIELD or !FIELD"},
        {"value.a^=\"\"", "the text is empty"},
        {"value.a[0]=1", "items.0.sku"},
        {"key=\xff", "\"key=\\xff\": the text is not UTF-8"},
    };
    const char *many[WHERE_CONDITIONS_MAX + 1] = {0};
    struct where where;
    struct why why;

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (where_text_parse(rows[i], 1, &arena, &where, &why) != ERR_INVALID) {
            fail_msg("%s", rows[i][0]);
        }
        assert_has(why.text, rows[i][1]);
    }
    assert_int_equal(
        where_text_parse(many, ARRAY_COUNT(many), &arena, &where, &why),
        ERR_INVALID);
    assert_has(why.text, "64 conditions, not 65");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_text_means_the_same_as_a_config),
        cmocka_unit_test(several_conditions_on_one_field_must_all_hold),
        cmocka_unit_test(comparisons_and_words_match_exactly),
        cmocka_unit_test(a_mistake_is_quoted_with_a_remedy),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
