/* meta_commands.c - fuzzes commands and the state that they change.
 *
 * The input is commands one after the other, each with a byte of length in
 * front. What decodes encodes again; what is applied leaves a state whose
 * counts agree with what it holds, and rows that can be walked. It runs
 * twice: on the first schema, and on three brokers with a replicated topic and
 * its lanes. There, two bytes are a step of a transaction, and an odd number of
 * bytes is a step of a consumer group. */
#include "base/must.h"
#include "lib/partition_check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* Any negative length is null, and a version that is not the newest becomes the
 * newest; there are no other two ways to say the same: from the second time on
 * the bytes stay. */
static void same_again(struct str bytes)
{
    struct arena arena = {0};
    struct command command;
    struct str once;
    struct str again;

    if (command_decode(bytes, &arena, &command, NULL) == ERR_NONE) {
        must(command_encode(&command, STATE_SCHEMA_VERSION, &arena, &once) ==
             ERR_NONE);
        must(once.len >= bytes.len);
        must(command_decode(once, &arena, &command, NULL) == ERR_NONE);
        must(command_encode(&command, STATE_SCHEMA_VERSION, &arena, &again) ==
             ERR_NONE);
        must(str_eq(once, again));
    }
    arena_reset(&arena);
}

static void check(const struct state *state)
{
    const struct offsets_group *group;
    int64_t offsets = 0;
    size_t at = 0;

    while (offsets_next(&state->offsets, &at, &group)) {
        must(group->count > 0);
        for (int32_t i = 0; i < group->count; i++) {
            must(group->topics[i].count > 0);
            must(topics_find_id(&state->topics, group->topics[i].topic_id) !=
                 NULL);
            offsets += group->topics[i].count;
        }
    }
    must(offsets == offsets_count(&state->offsets));
}

/* The indexes and counts of the transactions agree with their lists. */
static void check_transactions(const struct transactions *all)
{
    const struct transaction *t = NULL;
    int64_t count = 0;

    while ((t = transactions_next_active(all, t)) != NULL) {
        bool is_open = t->head.state == TXN_ONGOING;

        must(is_open || (t->offsets_count == 0 && t->partitions_count > 0));
        must(transactions_find_producer(all, t->head.writer.id) == t);
        for (int32_t i = 0; i < t->offsets_count; i++) {
            must(transactions_find_own_offset(all, t, t->offsets[i]->group_id,
                                              t->offsets[i]->partition) ==
                 t->offsets[i]);
        }
        count++;
    }
    must(count == all->active_count && (count > 0 || all->open_bytes == 0));
    while ((t = transactions_next_idle(all, t)) != NULL) {
        must(t->offsets_count == 0 && t->partitions_count == 0);
        must(t->head.producer.epoch <= TXN_EPOCH_MAX);
        must(transactions_find_producer(all, t->head.producer.id) == t);
        count++;
    }
    must(count == (int64_t)transactions_count(all));
}

static void apply(struct state *state, struct rows *rows, struct str bytes)
{
    struct state_result result;
    struct row row;
    size_t at = 0;
    size_t count = 0;
    enum err err =
        state_apply(state, &(struct state_entry){state->index + 1, 1, bytes},
                    rows, &result, NULL);

    must(err == ERR_NONE || rows_count(rows) == 0);
    must(result.err == ERR_NONE || rows_count(rows) == 0);
    while (rows_next(rows, &at, &row)) {
        count++;
    }
    must(count == rows_count(rows));
    rows_clear(rows, 1 << 16);
    state_result_fini(&result);
}

static void apply_command(struct state *state, struct rows *rows,
                          struct command command)
{
    struct arena arena = {0};
    struct str bytes;

    must(command_encode(&command, STATE_SCHEMA_VERSION, &arena, &bytes) ==
         ERR_NONE);
    apply(state, rows, bytes);
    arena_reset(&arena);
}

/* Makes a step of two bytes that mostly fits its id, which random commands
 * seldom do. */
static void apply_step(struct state *state, struct rows *rows, uint8_t what,
                       uint8_t how)
{
    struct str id = str_sub(&"abc"[what % 3], 1);
    const struct transaction *t = transactions_find(&state->transactions, id);
    struct txn_head head = t == NULL ? txn_head_none() : t->head;
    struct command_change_transactions_partition partition = {.index =
                                                                  how >> 7};
    struct command_change_transactions_offset offset = {
        .index = how >> 7, .offset = how, .metadata = id};
    struct command_change_transactions_step step = {
        .kind = (int8_t)(what / 3 % 8),
        .id = id,
        .producer_id = head.producer.id,
        .epoch = head.producer.epoch,
        .serial = head.serial + (how & 1),
        .bump = (int8_t)(how >> 1 & 3),
        .is_commit = (how & 8) != 0,
        .timeout_ms = 1,
        .partitions = &partition,
        .partitions_count = 1,
        .group_id = str_sub("g", how >> 4 & 1),
        .offsets = &offset,
        .offsets_count = 1};

    memset(&partition.topic_id, 0xff, sizeof(struct uuid));
    offset.topic_id = partition.topic_id;
    apply_command(state, rows,
                  (struct command){.type = COMMAND_CHANGE_TRANSACTIONS,
                                   .change_transactions = {.steps = &step,
                                                           .steps_count = 1}});
}

/* The first byte chooses the members. Any others are one more record. */
static void apply_delta(struct state *state, struct rows *rows,
                        struct str bytes)
{
    uint8_t what = (uint8_t)bytes.ptr[0];
    struct str left = str_sub(&"abcd"[what & 3], 1);
    struct arena arena = {0};
    struct command_member_record_partition owned[2] = {{.index = what}};
    struct command_member_record record = {
        .member_id = str_sub(&"abcd"[what >> 2 & 3], 1),
        .instance_id = what & 16 ? left : STR_NULL,
        .owned = owned,
        .owned_count = 2};
    struct command_change_groups_member members[2] = {
        [1] = {str_sub(bytes.ptr + 1, bytes.len - 1)}};
    struct command_change_groups_group group = {.group_id = STR_LIT("g"),
                                                .coordinator_epoch = -1,
                                                .is_whole = what >> 6 == 3,
                                                .left = &left,
                                                .left_count = 1,
                                                .members = members,
                                                .members_count =
                                                    bytes.len > 1 ? 2 : 1};

    memset(&owned[what >> 5 & 1].topic_id, 0xff, sizeof(struct uuid));
    members[0].record = stored_record_write(&record, &arena);
    apply_command(state, rows,
                  (struct command){.type = COMMAND_CHANGE_GROUPS,
                                   .change_groups = {&group, 1}});
    arena_reset(&arena);
}

/* The digest of the groups is that of their copies, as after a start. */
static void check_groups(const struct groups *groups)
{
    const struct stored_group *group;
    struct groups copies = {0};

    for (size_t at = 0; groups_next(groups, &at, &group);) {
        struct stored_group *copy = stored_group_new(group);

        for (int32_t i = 0; i < group->members_count; i++) {
            stored_group_add(copy, &group->members[i]);
        }
        groups_put(&copies, copy, NULL);
    }
    must(copies.digest == groups->digest);
    groups_fini(&copies);
}

/* Ids are small or uniform, so that the fuzzer finds them. */
static void add_cluster(struct state *state, struct rows *rows)
{
    int32_t ids[] = {0, 1, 2};
    struct command_create_topic_partition partition = {
        .replicas = ids, .replicas_count = 2, .isr = ids, .isr_count = 2};
    struct command topic = {.type = COMMAND_CREATE_TOPIC,
                            .create_topic = {.name = STR_LIT("t"),
                                             .source = STR_LIT(""),
                                             .partitions = &partition,
                                             .partitions_count = 1}};

    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        apply_command(
            state, rows,
            (struct command){.type = COMMAND_REGISTER_BROKER,
                             .register_broker = {.broker_id = ids[i]}});
    }
    memset(&topic.create_topic.topic_id, 0xff, sizeof(struct uuid));
    apply_command(state, rows, topic);
    topic.create_topic.name = STR_LIT("__lanes.t");
    topic.create_topic.topic_id.bytes[0] = 0;
    apply_command(state, rows, topic);
    must(topics_count(&state->topics) == 2);
}

static void run(const uint8_t *data, size_t bytes, int32_t schema)
{
    bool is_cluster = schema >= STATE_SCHEMA_OF_REPLICATION;
    struct topic_settings defaults;
    struct state state;
    struct rows rows = {0};

    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    for (int32_t i = 1; i <= schema; i++) {
        apply_command(&state, &rows,
                      (struct command){.type = COMMAND_MIGRATE,
                                       .migrate = {.schema_version = i}});
    }
    must(state.schema_version == schema);
    if (is_cluster) {
        add_cluster(&state, &rows);
    }
    while (bytes > 0) {
        size_t len = MIN((size_t)data[0], bytes - 1);

        same_again(str_sub(data + 1, len));
        apply(&state, &rows, str_sub(data + 1, len));
        if (is_cluster) {
            partition_check_all(&state);
        }
        if (is_cluster && len == 2) {
            apply_step(&state, &rows, data[1], data[2]);
        }
        if (is_cluster && len % 2 == 1) {
            apply_delta(&state, &rows, str_sub(data + 1, len));
        }
        check_transactions(&state.transactions);
        data += 1 + len;
        bytes -= 1 + len;
    }
    check(&state);
    check_groups(&state.groups);
    state_fini(&state);
    rows_fini(&rows);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    run(data, bytes, 1);
    run(data, bytes, STATE_SCHEMA_VERSION);
    return 0;
}
