/* Files of offsets, as we and as spreadsheets save them. */
#include "tools/group/offset_list.h"

#include "lib/fixture.h"

/* The groups of the cluster, each followed by a blank. */
static const char *existing = "";

static enum err has_group(void *arg, struct str group, bool *exists,
                          struct why *why)
{
    *exists = false;
    for (const char *at = existing; *at != '\0'; at = strchr(at, ' ') + 1) {
        *exists = *exists || str_eq(group, str_sub(at, strcspn(at, " ")));
    }
    return ERR_NONE;
}

/* Expects "GROUP/TOPIC/PARTITION/OFFSET " for each entry, or a part of the
 * error. group: of the command line. */
static void assert_reads(const char *group, struct str file,
                         const char *expected)
{
    struct arena arena = {0};
    struct offset_list list = {
        .arena = &arena, .group = str_of(group), .has_group = has_group};
    struct why why = {{0}};
    const char *text = "";

    if (offset_list_parse(&list, file, &why) != ERR_NONE) {
        text = strstr(why.text, expected) != NULL ? expected : why.text;
        list.count = 0;
    }
    for (size_t i = 0; i < list.count; i++) {
        const struct offset_entry *e = &list.items[i];

        text = arena_printf(&arena, "%s%.*s/%.*s/%d/%lld ", text,
                            STR_ARG(e->group), STR_ARG(e->topic),
                            (int)e->partition, (long long)e->offset)
                   .ptr;
    }
    assert_string_equal(text, expected);
    offset_list_free(&list);
    arena_reset(&arena);
}

static void every_form_gives_the_same_offsets(void **state)
{
    static const char *const files[] = {
        "t,0,120",
        "g,t,0,120\n",
        "\"t\", \"0\" ,120,\r\n,,,\r\n",
        "t;0;120\r",
        "g\tt\t0\t120\n\n",
        "topic,partition,offset\nt,0,120\n",
        "app,t,p,offset\ng,t,0,120\n",
        "\xef\xbb\xbfTopic;Partition;Offset\r\nt;0;120,00\r\n;;\r\n",
        "\"OFFSET\"\t\"Group ID\"\t\"partition \"\ttopic\n120.0\tg\t0\tt\n",
        "sep=;\ntopic;partition;offset\nt;0;120\n",
        "\"sep=:\"\r\ntopic:partition:offset\r\nt:0:120\r\n",
        "Offsets, May\n\n# saved today\ntopic;partition;offset\nt;0;120\n",
        "note,topic,end_offset,partition,offset,x\n\"a\n\"\",\",t,9,0,120\n",
        "group_id,topic,partition,offset,lag\ng,t,1,,7\n,t,0,120,0\n",
        "GROUP,TOPIC,PARTITION,CURRENT-OFFSET,LOG-END-OFFSET\ng,t,0,120,130\n",
        "Topic,Partition,Committed offset\nt,0,120\n",
        "topic,partition,current offset,new offset\nt,0,7,120\n",
        "topic,partition,offset,lag\nt,0,120,7,\n",
        "{\"topic\":\"t\",\"partition\":1,\"offset\":null}\r\n"
        "{\"group_id\":\"g\",\"topic\":\"t\",\"partition\":0,\"offset\":120}",
    };

    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        assert_reads("g", str_of(files[i]), "g/t/0/120 ");
    }
    assert_reads("g", STR_LIT("\xff\xfet\0\t\0\x30\0\t\0\x37\0\r\0\n\0"),
                 "g/t/0/7 ");
    assert_reads("g", STR_LIT("\0t\0,\0\x30\0,\0\x37"), "g/t/0/7 ");
    assert_reads(NULL, STR_LIT("app,t,p,offset\ng,t,0,1\n"), "g/t/0/1 ");
}

static void damage_is_refused_with_its_line(void **state)
{
    static const char *const cases[][2] = {
        {"t,0,1.23E+11", "line 1: the offset \"1.23E+11\" was rounded"},
        {"topic;partition;offset\r\n\r\nt;0;1,23457E+11",
         "line 3: the offset \"1,23457E+11\" was rounded"},
        {"t;0;1.000", "\"1.000\" is not a whole number"},
        {"t;0;1 234", "\"1 234\" is not a whole number"},
        {"t;0;1,5", "\"1,5\" is not a whole number"},
        {"t,0,99999999999999999999", "is not a whole number"},
        {"t,4294967296,1", "the partition \"4294967296\" is not"},
        {"topic,partition,offset\nt,0,#N/A", "the offset \"#N/A\" is not"},
        {"topic,partition,offset\nt,0,1,234", "line 2 has 4 cells"},
        {"topic,partition,offset\nt,0", "line 2 has 2 cells"},
        {"topic,partition,offset\nTotal,,7", "the partition \"\" is not"},
        {"topic,partition,offset\n\"t,0,1\nt,1,1", "line 2: a quote is not"},
        {"topic,partition,lag\nt,0,1", "the header has no column \"offset\""},
        {"topic,partition,offset,Offset\nt,0,1,2", "column \"offset\" twice"},
        {"topic,partition,offset\nt,0,\n", "there is no offset in it"},
        {"topic,partition,offset,New offset\nt,0,1,2", "has both \"offset\""},
        {"new_offset,topic,partition,offset\n2,t,0,1", "has both \"offset\""},
        {"topic,partition,offset,lag,note\nt,0,100,500,7,",
         "line 2 has 6 cells"},
        {"Lag\ng,t,0,1,9\ngroup,topic,partition,offset,lag\ng,t,1,1,9",
         "line 2 has an offset, but the header is below it, in line 3"},
        {"group_name,topic,partition,offset,lag\nh,t,0,1,9",
         "about group \"h\""},
        {"group,topic,partition,offset\nTotal,,0,7", "line 2 has no topic"},
        {"title\nt,0,1", "line 1: expected topic,partition,offset"},
        {"M\xfcller,t,0,1", "is not UTF-8"},
        {"PK\3\4", "save the sheet as"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_reads("g", str_of(cases[i][0]), cases[i][1]);
    }
    assert_reads(NULL, STR_LIT("1.2E+11,t,0,1"), "spreadsheet has rounded");
}

static void the_existing_groups_decide_the_style(void **state)
{
    existing = "";
    assert_reads(NULL, STR_LIT("'=x,'-t,0,1"), "=x/-t/0/1 ");
    assert_reads(NULL, STR_LIT("base64:Gw==,t,0,1"), "\x1b/t/0/1 ");
    assert_reads(NULL, STR_LIT("\" a\r\n\",t,0,1"), " a\r\n/t/0/1 ");
    existing = "'=x base64:Gw== ";
    assert_reads(NULL, STR_LIT("'=x,t,0,1"), "'=x/t/0/1 ");
    assert_reads(NULL, STR_LIT("base64:Gw==,t,0,1"), "base64:Gw==/t/0/1 ");
    existing = "=x '=x ";
    assert_reads(NULL, STR_LIT("=x,t,0,1\n'=x,t,0,2"), "'=x/t/0/2 =x/t/0/1 ");
    assert_reads(NULL, STR_LIT("'=x,t,0,1\n''=x,t,0,2"), "'=x/t/0/2 =x/t/0/1 ");
    assert_reads(NULL, STR_LIT("'=x,t,0,1"), "and both exist");
    assert_reads("=x", STR_LIT("'=x,t,0,1"), "=x/t/0/1 ");
    assert_reads("'=x", STR_LIT("'=x,t,0,1"), "'=x/t/0/1 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_gives_the_same_offsets),
        cmocka_unit_test(damage_is_refused_with_its_line),
        cmocka_unit_test(the_existing_groups_decide_the_style),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
