/* meta_commands.c - fuzzes commands and the state that they change.
 *
 * The input is commands one after the other, each with a byte of length in
 * front. What decodes encodes again; what is applied leaves a state whose
 * counts agree with what it holds, and rows that can be walked. It runs
 * twice: on the first schema, and on three brokers with a replicated topic and
 * its lanes. */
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
        data += 1 + len;
        bytes -= 1 + len;
    }
    check(&state);
    state_fini(&state);
    rows_fini(&rows);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    run(data, bytes, 1);
    run(data, bytes, STATE_SCHEMA_VERSION);
    return 0;
}
