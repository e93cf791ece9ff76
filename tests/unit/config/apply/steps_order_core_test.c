/* The order of steps, and the steps that a failure leaves out.
 *
 * "0 1|2" says that the steps 0 and 1 run at one time, and then step 2. A step
 * in parentheses is left out. */
#include "config/apply/steps_order_core.h"

#include "base/must.h"
#include "lib/fixture.h"

enum { STEPS_MAX = 8, NONE = -1 };

static struct arena arena;

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

static struct step topic(enum step_kind kind, const char *name)
{
    return (struct step){.kind = kind, .topic = str_of(name)};
}

static struct step view(const char *name, const char *source)
{
    struct step step = topic(STEP_LINEUP, name);

    step_add_view(&step, str_of(source), STR_LIT("{}"), &arena);
    return step;
}

static struct step pipeline(const char *name, const char *from)
{
    struct pipeline *wanted = ARENA_NEW(&arena, struct pipeline);
    struct str *source = ARENA_NEW(&arena, struct str);
    struct step step = topic(STEP_LINEUP, name);

    wanted->name = step.topic;
    *source = str_of(from);
    wanted->sources = source;
    wanted->sources_count = 1;
    step.resource = RESOURCE_PIPELINE;
    step.pipeline = wanted;
    return step;
}

/* name: "" for the defaults. */
static struct step retention(const char *name, bool is_reset)
{
    struct topic_alter_config *config =
        ARENA_NEW(&arena, struct topic_alter_config);
    struct step step = topic(STEP_CONFIGS, name);

    config->name = STR_LIT("retention.ms");
    config->operation = is_reset ? TOPIC_ALTER_DELETE : TOPIC_ALTER_SET;
    step.resource = name[0] == '\0' ? RESOURCE_DEFAULTS : RESOURCE_TOPIC;
    step.to.alter =
        (struct topic_alter_spec){.configs = config, .configs_count = 1};
    return step;
}

static const char *run(const struct step *given, size_t count, int failing)
{
    const struct topics stored = {0};
    struct step steps[STEPS_MAX];
    struct steps_order order;
    const char *text = "";

    must(count < STEPS_MAX);
    memcpy(steps, given, count * sizeof(*given));
    steps_order_init(&order, steps, count, &stored, &arena);
    while (steps_order_has_next(&order)) {
        bool has_begun[STEPS_MAX] = {false};
        char gap = '|';

        while (steps_order_has_next(&order)) {
            has_begun[steps_order_next(&order, &stored) - steps] = true;
        }
        for (int i = 0; i < (int)count; i++) {
            if (has_begun[i]) {
                text =
                    arena_printf(&arena, steps[i].err ? "%s%c(%d)" : "%s%c%d",
                                 text, gap, i)
                        .ptr;
                gap = ' ';
                steps[i].err = i == failing ? ERR_INVALID : steps[i].err;
                steps_order_finish(&order, &steps[i], &stored);
            }
        }
    }
    return text + 1;
}

#define EXPECT(steps, failing, text)                                           \
    assert_string_equal(run(steps, ARRAY_COUNT(steps), failing), text)

static void a_topic_is_not_created_without_its_serializers(void **state)
{
    const struct step steps[] = {topic(STEP_LINEUP, "a"),
                                 topic(STEP_CREATE, "a"),
                                 topic(STEP_CREATE, "b"), view("v", "a")};

    EXPECT(steps, NONE, "0 2|1|3");
    EXPECT(steps, 0, "0 2|(1)|(3)");
    EXPECT(steps, 2, "0 2|1|3");
}

static void a_source_waits_for_an_early_view(void **state)
{
    const struct step steps[] = {view("v", "a"), topic(STEP_LINEUP, "a")};

    EXPECT(steps, NONE, "0|1");
    EXPECT(steps, 0, "0|(1)");
}

static void declared_dead_letters_come_before_their_topic(void **state)
{
    const struct step steps[] = {topic(STEP_CREATE, "a"),
                                 topic(STEP_CREATE, "a.dlq")};

    EXPECT(steps, NONE, "1|0");
}

static void a_pipeline_runs_alone_and_needs_only_its_topics(void **state)
{
    const struct step steps[] = {topic(STEP_LINEUP, "a"),
                                 topic(STEP_LINEUP, "b"), pipeline("p", "a"),
                                 pipeline("q", "b"), topic(STEP_DELETE, "c")};

    EXPECT(steps, NONE, "0 1|2|3|4");
    EXPECT(steps, 0, "0 1|(2)|3|4");
    EXPECT(steps, 1, "0 1|2|(3)|4");
}

static void defaults_change_between_sets_and_resets(void **state)
{
    const struct step steps[] = {retention("a", true), retention("b", false),
                                 retention("", false)};

    EXPECT(steps, NONE, "1|2|0");
    EXPECT(steps, 1, "1|(2)|(0)");
    EXPECT(steps, 2, "1|2|(0)");
}

static void the_first_step_with_a_plugin_runs_before_the_others(void **state)
{
    struct step steps[] = {topic(STEP_ATTACH, "a"), topic(STEP_ATTACH, "b"),
                           topic(STEP_ATTACH, "c")};

    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        steps[i].to.attach =
            (struct plugin_attach_spec){.wanted.plugin = STR_LIT("mine")};
    }
    EXPECT(steps, 0, "0|1 2");
}

static void partitions_wait_for_a_partitioner_that_is_refused(void **state)
{
    struct step steps[] = {topic(STEP_PARTITIONS, "a"), topic(STEP_ATTACH, "a"),
                           topic(STEP_PARTITIONS, "b")};

    steps[1].to.attach =
        (struct plugin_attach_spec){.wanted.plugin = STR_LIT("mine")};
    EXPECT(steps, NONE, "0 2|1");
    steps[1].err = ERR_INVALID_CONFIG;
    EXPECT(steps, NONE, "(0) 2|(1)");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_is_not_created_without_its_serializers),
        cmocka_unit_test(a_source_waits_for_an_early_view),
        cmocka_unit_test(declared_dead_letters_come_before_their_topic),
        cmocka_unit_test(a_pipeline_runs_alone_and_needs_only_its_topics),
        cmocka_unit_test(defaults_change_between_sets_and_resets),
        cmocka_unit_test(the_first_step_with_a_plugin_runs_before_the_others),
        cmocka_unit_test(partitions_wait_for_a_partitioner_that_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
