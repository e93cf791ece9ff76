/* From a plugin's source to a topic that has it: what is written, what is
 * refused, and what a crash between two steps leaves. */
#include "unit/cluster/replica/controller_world.h"

#include "plugin/attach/plugin_attach.h"

struct one_attach {
    struct plugin_attach attach;
    struct plugin_attach_spec spec;
    struct plugin_source_file files[2];
    struct errand errand;
    uint64_t index; /* of the state, afterwards */
};

static void attach_done(struct plugin_attach *attach)
{
    struct one_attach *a = container_of(attach, struct one_attach, attach);

    errand_end(&a->errand);
}

static void attach_run(struct errand *errand)
{
    struct one_attach *a = errand->arg;

    plugin_attach_start(&a->attach, loop_env(loop_current()));
}

static void attach_fill(struct node *node, struct one_attach *a,
                        const char *topic, const char *text)
{
    *a = (struct one_attach){
        .files = {{STR_LIT("p.lua"), str_of(text)},
                  {STR_LIT("lib/l.lua"), STR_LIT("return 1")}},
        .spec = {.topic = str_of(topic),
                 .wanted = {.plugin = text == NULL ? STR_NULL : STR_LIT("p"),
                            .version = STR_LIT("1.0.0"),
                            .files_count = 2,
                            .options = STR_LIT("{\"n\":1}"),
                            .words = {STR_LIT("live"), STR_LIT("keep"),
                                      STR_LIT("all")},
                            .keep = STR_LIT("{}"),
                            .by = {.file = STR_LIT("config.lua"), .line = 3}}}};
    a->spec.wanted.files = a->files;
    a->attach.spec = &a->spec;
    a->attach.controller = node->controller;
    a->attach.done = attach_done;
}

static void attach_wait(struct node *node, struct one_attach *a)
{
    errand_start(&node->world, 1, &a->errand, attach_run, a);
    errand_wait(&a->errand);
}

/* text: NULL detaches. */
static enum err attach(struct node *node, const char *topic, const char *text,
                       bool *changed)
{
    struct one_attach a;

    attach_fill(node, &a, topic, text);
    attach_wait(node, &a);
    if (changed != NULL) {
        *changed = a.attach.changed;
    }
    return a.attach.err;
}

/* What the control loop knows of a topic. */
struct found {
    struct node *node;
    const char *name;
    uint64_t index;
    int32_t plugins;
    int64_t partitions;
    bool has_partitioner;
    int32_t generation;
    char plugin[16];
    struct uuid lanes_id;
    struct topic_settings lanes;
    int32_t lanes_partitions;
    int32_t lanes_replicas; /* that are open */
    bool is_shown;          /* the lanes, in an image */
};

static void find_run(struct errand *errand)
{
    struct found *f = errand->arg;
    const struct state *state = controller_state(f->node->controller);
    const struct image *image = controller_image(f->node->controller);
    const struct topic *topic = topics_find(&state->topics, str_of(f->name));
    const struct topic *lanes = topics_find_lanes(&state->topics, topic);

    f->index = state->index;
    f->plugins = state->plugins == NULL ? 0 : state->plugins->count;
    f->partitions = topics_partitions_count(&state->topics);
    if (topic->partitioner != NULL) {
        f->has_partitioner = true;
        f->generation = topic->partitioner->generation;
        f->lanes_id = topic->lanes_id;
        must(str_copy(topic->partitioner->plugin, f->plugin,
                      sizeof(f->plugin)) ||
             str_is_null(topic->partitioner->plugin));
    }
    if (lanes != NULL) {
        f->lanes = lanes->settings;
        f->lanes_partitions = lanes->partitions_count;
        f->is_shown = image_find_topic(image, lanes->name) != NULL ||
                      image_find_topic_id(image, lanes->id) != NULL;
    }
    for (int32_t i = 0; lanes != NULL && i < lanes->partitions_count; i++) {
        f->lanes_replicas +=
            replicas_find(f->node->replicas, lanes->id, i) != NULL;
    }
    errand_end(errand);
}

static struct found find(struct node *node, const char *name)
{
    struct found found = {.node = node, .name = name};

    loops_world_do(&node->world, 0, find_run, &found);
    return found;
}

static void a_topic_gets_a_plugin_and_lanes_once(void **state)
{
    struct node node;
    struct found first;
    struct found again;
    struct uuid id;
    bool changed;

    node_init(&node, 2);
    node.options.defaults =
        &(struct topic_override){STR_LIT("tidemark.flush"), STR_LIT("async")};
    node.options.defaults_count = 1;
    node_boot(&node);
    assert_int_equal(create(&node, 0, "t", 3, &id), ERR_NONE);
    assert_int_equal(attach(&node, "t", "one", &changed), ERR_NONE);
    assert_true(changed);
    first = find(&node, "t");
    assert_string_equal(first.plugin, "p");
    assert_int_equal(first.generation, 1);
    assert_int_equal(first.partitions, 6);
    assert_int_equal(first.lanes_replicas, 3);
    assert_false(first.is_shown);
    assert_int_equal(first.lanes.flush, TOPIC_FLUSH_COMMIT);
    assert_int_equal(first.lanes.segment_bytes, 1 << 20);
    assert_int_equal(first.lanes.retention_ms, -1);
    assert_int_equal(first.lanes.retention_bytes, -1);

    assert_int_equal(attach(&node, "t", "one", &changed), ERR_NONE);
    again = find(&node, "t");
    assert_false(changed);
    assert_int_equal(again.index, first.index); /* nothing was written */

    assert_int_equal(attach(&node, "t", "two", &changed), ERR_NONE);
    again = find(&node, "t");
    assert_true(changed);
    assert_int_equal(again.generation, 2);
    assert_int_equal(again.index, first.index + 2);
    assert_int_equal(attach(&node, "t", "one", &changed), ERR_NONE);
    again = find(&node, "t");
    assert_int_equal(again.generation, 1); /* a text that was there before */
    assert_int_equal(again.plugins, 2);

    assert_int_equal(attach(&node, "t", NULL, &changed), ERR_NONE);
    assert_true(changed);
    assert_int_equal(attach(&node, "t", NULL, &changed), ERR_NONE);
    assert_false(changed);
    node_shut(&node);
    node_boot(&node);
    assert_int_equal(node.report.partitions, 3);
    again = find(&node, "t");
    assert_true(again.has_partitioner);
    assert_string_equal(again.plugin, "");
    assert_true(uuid_eq(again.lanes_id, first.lanes_id));
    assert_int_equal(again.lanes_replicas, 3);
    assert_int_equal(delete_topic(&node, 0, first.lanes_id),
                     ERR_UNKNOWN_TOPIC_ID);
    assert_int_equal(delete_topic(&node, 0, id), ERR_NONE);
    assert_int_equal(create(&node, 0, "t", 2, NULL), ERR_NONE);
    again = find(&node, "t");
    assert_int_equal(again.partitions, 2);
    assert_int_equal(again.lanes_partitions, 0);
    assert_false(again.has_partitioner);
    assert_int_equal(attach(&node, "t", "one", NULL), ERR_NONE);
    assert_int_equal(find(&node, "t").lanes_replicas, 2);
    node_close(&node);
}

static void expect_refusal(struct node *node, const char *topic, enum err err,
                           const char *text)
{
    struct one_attach a;

    attach_fill(node, &a, topic, "one");
    attach_wait(node, &a);
    assert_int_equal(a.attach.err, err);
    if (strstr(a.attach.why.text, text) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", a.attach.why.text, text);
    }
}

static void what_cannot_have_a_plugin_is_told_what_to_do(void **state)
{
    static const char *const names[] = {"app-KTABLE-changelog",
                                        "app-by-key-repartition", "__mine"};
    char name[TOPIC_LANES_OF_BYTES_MAX + 2];
    struct node node;

    node_open(&node, 2);
    memset(name, 'x', sizeof(name));
    name[sizeof(name) - 1] = '\0';
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        assert_int_equal(create(&node, 0, names[i], 1, NULL), ERR_NONE);
    }
    assert_int_equal(create(&node, 0, name, 1, NULL), ERR_NONE);
    expect_refusal(&node, names[0], ERR_INVALID_CONFIG, "Kafka Streams");
    expect_refusal(&node, names[1], ERR_INVALID_CONFIG, "Kafka Streams");
    expect_refusal(&node, names[2], ERR_INVALID_CONFIG, "is internal");
    expect_refusal(&node, name, ERR_INVALID_CONFIG,
                   "create a topic with a shorter name");
    expect_refusal(&node, "nowhere", ERR_UNKNOWN_TOPIC_OR_PARTITION,
                   "there is no topic \"nowhere\"");
    assert_int_equal(find(&node, "__mine").plugins, 0);
    name[TOPIC_LANES_OF_BYTES_MAX] = '\0';
    assert_int_equal(create(&node, 0, name, 1, NULL), ERR_NONE);
    assert_int_equal(attach(&node, name, "one", NULL), ERR_NONE);
    node_close(&node);
}

/* All topics are compacted here. */
static void a_compacted_topic_takes_plugins_that_go_by_key(void **state)
{
    struct topic_override policy = {STR_LIT("cleanup.policy"),
                                    STR_LIT("compact")};
    struct one_attach a;
    struct node node;

    node_init(&node, 2);
    node.options.defaults = &policy;
    node.options.defaults_count = 1;
    node_boot(&node);
    assert_int_equal(create(&node, 0, "t", 1, NULL), ERR_NONE);
    expect_refusal(&node, "t", ERR_INVALID_CONFIG, "deterministic = \"key\"");
    attach_fill(&node, &a, "t", "one");
    a.spec.wanted.is_by_key = true;
    attach_wait(&node, &a);
    assert_int_equal(a.attach.err, ERR_NONE);
    node_close(&node);
}

static void lanes_count_in_the_limit_of_partitions(void **state)
{
    struct node node;

    node_init(&node, 2);
    node.options.partitions_max = 7;
    node_boot(&node);
    assert_int_equal(create(&node, 0, "t", 4, NULL), ERR_NONE);
    expect_refusal(&node, "t", ERR_POLICY_VIOLATION, "limits.partitions");
    assert_false(find(&node, "t").has_partitioner);
    node_close(&node);
}

struct one_lanes {
    struct controller_change change;
    struct errand errand;
    struct uuid id;
};

static void lanes_done(struct controller_change *change)
{
    must(change->err == ERR_NONE);
    controller_change_end(change);
    errand_end(&container_of(change, struct one_lanes, change)->errand);
}

static void lanes_run(struct errand *errand)
{
    static int32_t one[] = {1};
    static struct command_create_topic_partition partition = {.leader = 1,
                                                              .replicas = one,
                                                              .replicas_count =
                                                                  1,
                                                              .isr = one,
                                                              .isr_count = 1};
    struct one_lanes *l = errand->arg;

    l->id = env_uuid(loop_env(loop_current()));
    l->change.command =
        (struct command){.type = COMMAND_CREATE_TOPIC,
                         .create_topic = {.name = STR_LIT("__lanes.t"),
                                          .topic_id = l->id,
                                          .partitions = &partition,
                                          .partitions_count = 1,
                                          .source = STR_LIT("plugin")}};
    controller_change(&l->change);
}

/* A crash leaves the first steps done; whoever attaches next does the rest. */
static void a_start_between_two_steps_goes_on_from_there(void **state)
{
    struct one_lanes lanes = {.change = {.done = lanes_done}};
    struct node node;
    struct found found;

    node_init(&node, 2);
    node.options.partitions_max = 1; /* ends the first call before lanes */
    node_boot(&node);
    assert_int_equal(create(&node, 0, "t", 1, NULL), ERR_NONE);
    assert_int_equal(attach(&node, "t", "one", NULL), ERR_POLICY_VIOLATION);
    assert_int_equal(find(&node, "t").plugins, 1);
    node_shut(&node);
    node.options.partitions_max = 100;
    node_boot(&node);
    lanes.change.controller = node.controller;
    errand_start(&node.world, 0, &lanes.errand, lanes_run, &lanes);
    errand_wait(&lanes.errand);
    node_shut(&node);
    node_boot(&node);
    assert_false(find(&node, "t").has_partitioner);
    assert_int_equal(attach(&node, "t", "one", NULL), ERR_NONE);
    found = find(&node, "t");
    assert_int_equal(found.plugins, 1);
    assert_int_equal(found.partitions, 2);
    assert_true(uuid_eq(found.lanes_id, lanes.id));
    node_close(&node);
}

static void a_word_that_is_none_writes_nothing(void **state)
{
    struct one_attach a;
    struct node node;

    node_open(&node, 2);
    assert_int_equal(create(&node, 0, "t", 1, NULL), ERR_NONE);
    attach_fill(&node, &a, "t", "one");
    a.spec.wanted.words.mode = STR_LIT("faster");
    attach_wait(&node, &a);
    assert_int_equal(a.attach.err, ERR_INVALID_CONFIG);
    assert_int_equal(find(&node, "t").plugins, 0);
    node_close(&node);
}

/* Each topic wants the next generation, and lanes of its own. */
static void many_attach_at_once(void **state)
{
    enum { TOPICS = 8, EACH = 4 };
    struct one_attach all[TOPICS * EACH];
    char names[TOPICS][16];
    struct node node;

    node_open(&node, 4);
    for (int i = 0; i < TOPICS; i++) {
        snprintf(names[i], sizeof(names[i]), "t%d", i);
        assert_int_equal(create(&node, 0, names[i], 2, NULL), ERR_NONE);
    }
    for (int i = 0; i < TOPICS * EACH; i++) {
        attach_fill(&node, &all[i], names[i % TOPICS], names[i / TOPICS]);
        errand_start(&node.world, (unsigned)i % 4, &all[i].errand, attach_run,
                     &all[i]);
    }
    for (int i = 0; i < TOPICS * EACH; i++) {
        errand_wait(&all[i].errand);
        assert_int_equal(all[i].attach.err, ERR_NONE);
    }
    for (int i = 0; i < TOPICS; i++) {
        struct found found = find(&node, names[i]);

        assert_int_equal(found.plugins, EACH);
        assert_int_equal(found.partitions, 4 * TOPICS);
        assert_int_equal(found.lanes_replicas, 2);
        assert_true(found.has_partitioner);
    }
    node_close(&node);
}

static enum err set_view(struct node *node, const char *name,
                         const char *definition, bool *changed)
{
    const struct view_wanted wanted = {STR_LIT("t"), str_of(definition),
                                       "test"};
    const struct plugin_attach_lineup lineup = {.topic = str_of(name),
                                                .view = &wanted};
    struct one_attach a = {.attach = {.controller = node->controller,
                                      .lineup = &lineup,
                                      .done = attach_done}};

    attach_wait(node, &a);
    *changed = a.attach.changed;
    return a.attach.err;
}

static void a_view_is_written_only_when_it_differs(void **state)
{
    const char *all = "{\"from\":\"t\"}";
    const char *some = "{\"from\":\"t\",\"where\":{\"key\":[\"a\"]}}";
    struct node node;
    bool changed;

    node_open(&node, 2);
    assert_int_equal(set_view(&node, "v", all, &changed),
                     ERR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(create(&node, 0, "t", 2, NULL), ERR_NONE);
    assert_int_equal(set_view(&node, "t", all, &changed),
                     ERR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(set_view(&node, "v", "{\"from\":\"u\"}", &changed),
                     ERR_INVALID_CONFIG);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(set_view(&node, "v", i < 2 ? all : some, &changed),
                         ERR_NONE);
        assert_int_equal(changed, i % 2 == 0);
    }
    assert_int_equal(attach(&node, "v", "text", NULL), ERR_POLICY_VIOLATION);
    node_close(&node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_gets_a_plugin_and_lanes_once),
        cmocka_unit_test(what_cannot_have_a_plugin_is_told_what_to_do),
        cmocka_unit_test(a_compacted_topic_takes_plugins_that_go_by_key),
        cmocka_unit_test(lanes_count_in_the_limit_of_partitions),
        cmocka_unit_test(a_start_between_two_steps_goes_on_from_there),
        cmocka_unit_test(a_word_that_is_none_writes_nothing),
        cmocka_unit_test(many_attach_at_once),
        cmocka_unit_test(a_view_is_written_only_when_it_differs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
