/* Changes that were made for a certain state: refused in any other, also if
 * that one is only on its way. */
#include "unit/cluster/replica/controller_world.h"

#include "cluster/controller/topic_alter.h"

/* Sets a config of topic "t" to values, all in one turn. */
struct alters {
    struct errand errand;
    struct alters_one {
        struct alters *all;
        struct topic_alter alter;
        struct topic_alter_spec spec;
        struct topic_alter_config config;
        enum err err;
    } items[3];
    int count;
    int pending;
};

static void alters_done(struct controller_change *change)
{
    struct alters_one *one =
        container_of(change, struct alters_one, alter.change);
    struct alters *all = one->all;

    one->err = change->err;
    controller_change_end(change);
    if (--all->pending == 0) {
        errand_end(&all->errand);
    }
}

/* The topic has the value that arg is, or has not been altered yet. */
static enum err alters_expect(void *arg, const struct state *state,
                              struct why *why)
{
    const struct topic *topic = topics_find(&state->topics, STR_LIT("t"));
    struct str now = topic_find_override(topic, STR_LIT("retention.ms"));

    return str_eq(now, str_of(arg)) ? ERR_NONE
                                    : why_set(why, ERR_INVALID, "changed");
}

static void alters_run(struct errand *errand)
{
    struct alters *all = errand->arg;
    int count = all->count; /* the last start may end the errand */

    all->pending = count;
    for (int i = 0; i < count; i++) {
        topic_alter_start(&all->items[i].alter, loop_env(loop_current()));
    }
}

/* expects: false: any state is right. */
static void alters_add(struct node *node, struct alters *all, const char *value,
                       bool expects, const char *before)
{
    struct alters_one *one = &all->items[all->count++];

    one->all = all;
    one->config = (struct topic_alter_config){.name = STR_LIT("retention.ms"),
                                              .value = str_of(value)};
    one->spec = (struct topic_alter_spec){.topic = STR_LIT("t"),
                                          .configs = &one->config,
                                          .configs_count = 1,
                                          .source = "client"};
    one->alter.spec = &one->spec;
    one->alter.change.controller = node->controller;
    one->alter.change.expect = expects ? alters_expect : NULL;
    one->alter.change.expect_arg = (void *)(uintptr_t)before;
    one->alter.change.done = alters_done;
}

static void alters_wait(struct node *node, struct alters *all)
{
    errand_start(&node->world, 0, &all->errand, alters_run, all);
    errand_wait(&all->errand);
}

static void a_change_finds_the_state_that_it_expects(void **state)
{
    struct alters all = {.count = 0};
    struct node node;

    node_open(&node, 1);
    assert_int_equal(create(&node, 0, "t", 1, NULL), ERR_NONE);
    alters_add(&node, &all, "5", true, "4");
    alters_wait(&node, &all);
    assert_int_equal(all.items[0].err, ERR_INVALID);
    all = (struct alters){.count = 0};
    alters_add(&node, &all, "5", true, NULL);
    alters_wait(&node, &all);
    assert_int_equal(all.items[0].err, ERR_NONE);
    node_close(&node);
}

static void a_change_does_not_overtake_one_that_is_on_its_way(void **state)
{
    struct alters all = {.count = 0};
    struct node node;

    node_open(&node, 1);
    assert_int_equal(create(&node, 0, "t", 1, NULL), ERR_NONE);
    alters_add(&node, &all, "5", false, NULL);
    alters_add(&node, &all, "6", true, NULL);
    alters_add(&node, &all, "7", false, NULL); /* the last one counts */
    alters_wait(&node, &all);
    assert_int_equal(all.items[0].err, ERR_NONE);
    assert_int_equal(all.items[1].err, ERR_BUSY);
    assert_int_equal(all.items[2].err, ERR_NONE);
    all = (struct alters){.count = 0};
    alters_add(&node, &all, "8", true, "7");
    alters_wait(&node, &all);
    assert_int_equal(all.items[0].err, ERR_NONE);
    node_close(&node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_finds_the_state_that_it_expects),
        cmocka_unit_test(a_change_does_not_overtake_one_that_is_on_its_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
