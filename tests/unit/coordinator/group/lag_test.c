/* How far groups are behind: a walk over what they have committed. */
#include "coordinator/group/lag_order.h"

#include "unit/coordinator/group/node.h"
#include "wire/batch.h"

/* A step that is not a question to the coordinator. */
struct errand {
    struct node *node;
    struct arena arena;
    struct replica_append append;
    struct call call;
};

static struct errand *errand_new(struct node *node)
{
    struct errand *errand = MEM_NEW(struct errand);

    errand->node = node;
    node->open++;
    return errand;
}

static void errand_end(struct errand *errand)
{
    struct node *node = errand->node;

    arena_reset(&errand->arena);
    mem_free(errand);
    if (--node->open == 0) {
        node_next(node);
    }
}

static void append_done(struct replica_append *append)
{
    must(append->err == ERR_NONE);
    errand_end(container_of(append, struct errand, append));
}

/* Adds records to the node's one partition. */
static void append_records(struct node *node, int count)
{
    struct errand *errand = errand_new(node);
    struct batch_options options = BATCH_OPTIONS;
    struct batch_record record = {.timestamp = 1800000000000,
                                  .value = STR_LIT("value")};
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &errand->arena, &options, 256);
    for (int i = 0; i < count; i++) {
        batch_builder_add(&builder, &record);
    }
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    errand->append = (struct replica_append){
        .replica = replicas_find(node->replicas, node->topic_id, 0),
        .batch = (uint8_t *)(uintptr_t)batch.ptr,
        .bytes = (uint32_t)batch.len,
        .acks = -1,
        .timeout_ms = 60000,
        .done = append_done};
    replica_append(&errand->append);
}

static void walk_run(struct call *call)
{
    struct errand *errand = container_of(call, struct errand, call);
    struct lag_walk walk = {.controller = errand->node->controller,
                            .replicas = errand->node->replicas};
    struct lag_order order;
    struct lag_rates lag;

    lag_walk_begin(&walk, STR_NULL, &errand->arena);
    lag_order_begin(&order, &walk, &errand->arena);
    while (lag_order_step(&order) > 0) {
        while (lag_walk_next_rates(&walk, &lag)) {
            if (!str_is_null(lag.topic)) {
                node_say(errand->node, "%.*s reads %.*s: %lld\n",
                         STR_ARG(lag.group_id), STR_ARG(lag.topic),
                         (long long)lag.records);
            }
        }
    }
    lag_order_end(&order);
    lag_walk_end(&walk);
    call_return(call);
}

static void walk_done(struct call *call)
{
    errand_end(container_of(call, struct errand, call));
}

static void walk(struct node *node)
{
    struct errand *errand = errand_new(node);

    errand->call.run = walk_run;
    errand->call.done = walk_done;
    call_start(&errand->call, loops_at(node->loops, 0));
}

static void behind_script(struct node *node)
{
    struct node_ask *ask;

    switch (node->step) {
    case 1:
        walk(node); /* nobody has committed anything */
        break;
    case 2:
        append_records(node, 10);
        break;
    case 3:
        node_commit(node, "even", "a", -1, 10);
        break;
    case 4:
        ask = node_commit_new(node, "gone", "a", -1, 1);
        ask->commit.retention_ms = 1; /* and then it counts as not committed */
        committed_commit(&ask->commit);
        break;
    case 5:
    case 7:
    case 9:
        node_pause(node, 20);
        break;
    case 6:
        node_commit(node, "slow", "a", -1, 4);
        break;
    case 8:
        node_commit(node, "ahead", "a", -1, 12);
        break;
    case 10:
        node->len = 0;
        walk(node);
        break;
    default:
        node_end(node);
    }
}

static void groups_are_behind_by_what_they_have_not_committed(void **state)
{
    /* The latest commit comes first. */
    node_play(behind_script, "ahead reads topic: 0\n"
                             "slow reads topic: 6\n"
                             "even reads topic: 0\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(groups_are_behind_by_what_they_have_not_committed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
