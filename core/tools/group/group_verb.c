/* group_verb.c - group list, describe.
 *
 * A group that fails is reported, the others continue, and the exit code is 1.
 */
#include "base/jsonwrite.h"
#include "base/map.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/help.h"
#include "tools/cli/print.h"
#include "tools/client/group_state.h"
#include "wire/list_groups.h"
#include "tools/cli/empty_list.h"
#include "tools/group/group_left.h"
#include "tools/group/group_status.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

/* So many groups go into one request, which keeps its answer small. */
enum { GROUP_BATCH_MAX = 500 };

/* Kafka's member epoch for a static member that has closed. */
enum { GROUP_EPOCH_CLOSED = -2 };

struct group_row {
    struct list_groups_response_listed_group listed;
    int32_t node;    /* the broker that has listed it */
    int64_t members; /* -1: unknown */
    int64_t lag;     /* likewise */
};

/* The groups of all brokers, one broker after another. */
struct group_list {
    struct group_row *groups;
    size_t count;
    struct group_left left;
};

static int group_verb_compare(const void *a, const void *b)
{
    const struct group_row *x = a;
    const struct group_row *y = b;

    return str_cmp(x->listed.group_id, y->listed.group_id);
}

static void group_verb_sort(struct group_list *list)
{
    if (list->count > 0) {
        qsort(list->groups, list->count, sizeof(*list->groups),
              group_verb_compare);
    }
}

/* Each broker tells of the groups that it coordinates. */
static enum err group_verb_ask_node(struct client *client, int32_t node,
                                    struct arena *arena,
                                    struct group_list *list, struct why *why)
{
    struct group_row *groups;
    struct list_groups_response response;
    enum err err = group_state_list(client, node, arena, &response, why);

    if (err || response.groups_count <= 0) {
        return err;
    }
    groups = arena_array(arena, list->count + (size_t)response.groups_count,
                         sizeof(*groups));
    for (size_t i = 0; i < list->count; i++) {
        groups[i] = list->groups[i];
    }
    for (int32_t i = 0; i < response.groups_count; i++) {
        groups[list->count++] =
            (struct group_row){response.groups[i], node, -1, -1};
    }
    list->groups = groups;
    return ERR_NONE;
}

static enum err group_verb_ask(struct client *client, struct arena *arena,
                               struct group_list *list, struct why *why)
{
    static const struct client_topics none = {.count = 0};
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    struct metadata_response response;
    enum err err;

    do {
        list->count = 0;
        err = client_metadata(client, &none, arena, &response, why);
        if (err) {
            return err;
        }
        for (int32_t i = 0; !err && i < response.brokers_count; i++) {
            err = group_verb_ask_node(client, response.brokers[i].node_id,
                                      arena, list, why);
        }
    } while (client_retry(client, err, deadline_ms));
    return err;
}

/* "-" for an empty text, in tables. */
static struct str group_verb_cell(struct str text)
{
    return text.len == 0 ? STR_LIT("-") : text;
}

/* Brokers write "/127.0.0.1", as Java does where an address has no name. */
static struct str group_verb_host(
    const struct describe_groups_response_described_group_member *member)
{
    struct str host = member->client_host;

    return host.len > 1 && host.ptr[0] == '/'
               ? str_sub(host.ptr + 1, host.len - 1)
               : host;
}

static struct str group_verb_offset(struct arena *arena, int64_t number)
{
    return number < 0 ? STR_LIT("-") : print_number(arena, number);
}

/* Whether the error concerns only one group. */
static bool group_verb_is_own_error(enum err err)
{
    return err == ERR_GROUP_ID_NOT_FOUND || err == ERR_INVALID_GROUP_ID ||
           err == ERR_GROUP_AUTHORIZATION_FAILED ||
           err == ERR_TOPIC_AUTHORIZATION_FAILED;
}

/* Fills the members and the lag of groups that one broker has listed. The
 * result is an error of the cluster. */
static enum err group_verb_sum_batch(struct client *client,
                                     struct group_list *list, size_t first,
                                     size_t count, struct group_topics *topics,
                                     struct why *why)
{
    struct group_row *rows = &list->groups[first];
    struct arena arena = {0};
    struct group_query *queries = arena_array(&arena, count, sizeof(*queries));
    enum err err = ERR_NONE;

    for (size_t i = 0; i < count; i++) {
        queries[i].name = rows[i].listed.group_id;
    }
    group_state_ask_many(client, queries, count, topics, &arena);
    for (size_t i = 0; i < count; i++) {
        if (!queries[i].err) {
            (void)group_left_mark(&list->left, &queries[i].state);
        }
    }
    for (size_t i = 0; !err && i < count; i++) {
        struct group_query *it = &queries[i];
        struct arena scratch = {0};

        /* The group may have moved, the answer may have been full, or the
         * error may be that of another group. */
        if (it->err) {
            it->err = group_state_ask(client, it->name, topics, &scratch,
                                      &it->state, why);
        }
        if (!it->err) {
            (void)group_left_mark(&list->left, &it->state);
            rows[i].members = it->state.group->members_count;
            rows[i].lag = group_state_lag(&it->state);
        }
        err = group_verb_is_own_error(it->err) ? ERR_NONE : it->err;
        arena_reset(&scratch);
    }
    arena_reset(&arena);
    return err;
}

/* Fills the members and the lag of each group. After an error of the cluster,
 * the other groups stay unknown, because each would wait for the same error. */
static void group_verb_sum(struct client *client, struct group_list *list)
{
    struct group_topics topics = {0};
    struct why why = {{0}};
    enum err err = ERR_NONE;

    for (size_t first = 0, end = 0; !err && first < list->count; first = end) {
        while (end < MIN(list->count, first + GROUP_BATCH_MAX) &&
               list->groups[end].node == list->groups[first].node) {
            end++;
        }
        err = group_verb_sum_batch(client, list, first, end - first, &topics,
                                   &why);
    }
    if (err) {
        (void)why_wrap(&why, err, "members and lag are incomplete");
        (void)cli_failed(&why);
    }
    group_topics_fini(&topics);
}

/* Older brokers do not tell the type. */
static struct str group_verb_type(const struct group_row *row)
{
    return row->listed.group_type.len == 0 ? STR_LIT("classic")
                                           : row->listed.group_type;
}

static void group_verb_list_json(const struct group_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct group_row *row = &list->groups[i];

        JSON_ROW(stdout, JSON_TEXT("group", row->listed.group_id),
                 JSON_TEXT_OR_NULL("state", row->listed.group_state),
                 JSON_TEXT_OR_NULL("protocol_type", row->listed.protocol_type),
                 JSON_NUMBER_OR_NULL("members", row->members),
                 JSON_NUMBER_OR_NULL("lag", row->lag),
                 JSON_TEXT("type", group_verb_type(row)));
    }
}

static void group_verb_list_table(const struct group_list *list,
                                  struct arena *arena)
{
    struct print_table table = {
        .arena = arena,
        .titles = {"GROUP", "STATE", "TYPE", "MEMBERS", "LAG", "PROTOCOL"},
        .columns = 6};

    /* People get the titles of SQL; scripts may rely on the others. */
    if (isatty(STDOUT_FILENO)) {
        table.titles[2] = "PROTOCOL_TYPE";
        table.titles[5] = "TYPE";
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct group_row *row = &list->groups[i];
        struct str cells[] = {row->listed.group_id,
                              group_verb_cell(row->listed.group_state),
                              group_verb_cell(row->listed.protocol_type),
                              group_verb_offset(arena, row->members),
                              group_verb_offset(arena, row->lag),
                              group_verb_type(row)};

        print_table_add(&table, cells);
    }
    print_table_out(&table, stdout);
}

int group_verb_list(const struct args *args)
{
    struct cli cli = {.args = args};
    struct group_list list = {.left.cli = &cli};

    if (cli_open_client(&cli) &&
        cli_check(&cli,
                  group_verb_ask(cli.client, args->arena, &list, &cli.why))) {
        if (list.count == 0) {
            empty_list_explain(&cli, "group");
        }
        group_verb_sum(cli.client, &list);
        group_verb_sort(&list);
        if (args_has(args, "json")) {
            group_verb_list_json(&list);
        } else {
            group_verb_list_table(&list, args->arena);
            group_status_note_all(&cli);
        }
    }
    return cli_end(&cli);
}

/* "group "x" does not exist", with the nearest group that does. */
static void group_verb_unknown(struct client *client, struct str group,
                               struct why *why)
{
    struct args_guess guess = {.typed = group};
    struct group_list list = {.count = 0};
    struct arena arena = {0};

    if (group_verb_ask(client, &arena, &list, NULL) == ERR_NONE) {
        group_verb_sort(&list);
        for (size_t i = 0; i < list.count; i++) {
            struct str name = list.groups[i].listed.group_id;

            args_guess(&guess, name, name);
        }
    }
    if (str_is_null(guess.nearest)) {
        (void)why_set(why, ERR_GROUP_ID_NOT_FOUND,
                      "group \"%.*s\" does not exist; `tidemark group list` "
                      "shows all groups",
                      STR_ARG(group));
    } else {
        (void)why_set(why, ERR_GROUP_ID_NOT_FOUND,
                      "group \"%.*s\" does not exist; did you mean \"%.*s\"?",
                      STR_ARG(group), STR_ARG(guess.nearest));
    }
    arena_reset(&arena);
}

/* Kafka's member type 0 is a classic member. */
static const char *group_verb_member_type(const struct described_group *state,
                                          ptrdiff_t at)
{
    return state->consumer->members[at].member_type == 0
               ? "classic"
               : state->group->protocol_type.ptr;
}

static void group_verb_json_members(struct json *row,
                                    const struct described_group *state)
{
    struct json list = jsonwrite_array(row, "members");

    for (int32_t i = 0; i < state->group->members_count; i++) {
        const struct describe_groups_response_described_group_member *member =
            &state->group->members[i];
        const struct consumer_group_describe_response_member *consumer =
            state->consumer == NULL ? NULL : &state->consumer->members[i];

        JSON_ADD(
            &list,
            JSON_OBJECT(
                NULL, JSON_TEXT_OR_NULL("member", member->member_id),
                JSON_TEXT_OR_NULL("instance", member->group_instance_id),
                JSON_TEXT_OR_NULL("client_id", member->client_id),
                JSON_TEXT_OR_NULL("host", group_verb_host(member)),
                JSON_IF(consumer != NULL,
                        JSON_NUMBER("epoch", consumer->member_epoch),
                        JSON_WORD("type", group_verb_member_type(state, i)),
                        JSON_OPTIONAL(JSON_TEXT("pattern_problem",
                                                consumer->pattern_problem)))));
    }
    jsonwrite_end(&list);
}

static void group_verb_json_partitions(struct json *row,
                                       const struct described_group *state)
{
    struct json list = jsonwrite_array(row, "partitions");

    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];
        struct str member =
            part->member == NULL ? STR_NULL : part->member->member_id;
        struct str target =
            part->target == NULL ? STR_NULL : part->target->member_id;

        JSON_ADD(
            &list,
            JSON_OBJECT(NULL, JSON_TEXT_OR_NULL("topic", part->topic),
                        JSON_NUMBER_OR_NULL("partition", MAX(part->index, -1)),
                        JSON_NUMBER_OR_NULL("committed_offset",
                                            MAX(part->committed, -1)),
                        JSON_NUMBER_OR_NULL("end_offset", MAX(part->end, -1)),
                        JSON_NUMBER_OR_NULL("lag", group_partition_lag(part)),
                        JSON_TEXT_OR_NULL("member", member),
                        JSON_IF(state->consumer != NULL,
                                JSON_TEXT_OR_NULL("target", target))));
    }
    jsonwrite_end(&list);
}

static void group_verb_json(const struct described_group *state)
{
    const struct describe_groups_response_described_group *group = state->group;
    struct json row = JSON_BEGIN(
        stdout, JSON_TEXT("group", group->group_id),
        JSON_TEXT_OR_NULL("state", group->group_state),
        JSON_TEXT_OR_NULL("protocol_type", group->protocol_type),
        JSON_TEXT_OR_NULL("protocol", group->protocol_data),
        JSON_TEXT_OR_NULL("last_rebalance", group->rebalance_reason),
        JSON_IF(group->assignor.len > 0, JSON_TEXT("assignor", group->assignor),
                JSON_TEXT_OR_NULL("assignor_note", group->assignor_note)),
        JSON_WORD("type", state->consumer == NULL ? "classic"
                                                  : group->protocol_type.ptr),
        JSON_IF(state->consumer != NULL,
                JSON_NUMBER_OR_NULL("epoch", state->consumer->group_epoch)));

    group_verb_json_members(&row, state);
    group_verb_json_partitions(&row, state);
    jsonwrite_end_row(&row);
}

/* Also shows how far the migration of a classic group has come. */
static void group_verb_protocol(
    const struct consumer_group_describe_response_described_group *group)
{
    int32_t classic = 0;

    for (int32_t i = 0; i < group->members_count; i++) {
        classic += group->members[i].member_type == 0;
    }
    printf("\nprotocol: %s, epoch %" PRId32,
           group->is_share ? "share" : "consumer", group->group_epoch);
    if (classic > 0) {
        printf("; %" PRId32 " member%s the classic protocol", classic,
               classic == 1 ? " still uses" : "s still use");
    }
}

/* Prints a line for each partition that is not with its target yet. */
static void group_verb_waits(const struct described_group *state)
{
    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];

        if (part->target == NULL || part->target == part->member) {
            continue;
        }
        print_field(stdout, part->target->member_id);
        fputs(part->member == NULL ? " gets " : " waits for ", stdout);
        print_field(stdout, part->topic);
        printf("-%" PRId32, part->index);
        if (part->member == NULL) {
            fputs(" with its next heartbeat\n", stdout);
        } else {
            fputs(", which ", stdout);
            print_field(stdout, part->member->member_id);
            fputs(" has not given up yet\n", stdout);
        }
    }
}

/* Such members look alive in the table, but nobody reads their partitions. */
static void group_verb_closed_members(
    const struct consumer_group_describe_response_described_group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (group->members[i].member_epoch == GROUP_EPOCH_CLOSED) {
            fputs("static member \"", stdout);
            print_field(stdout, group->members[i].instance_id);
            fputs("\" has closed; it keeps its partitions until it restarts or "
                  "its session expires\n",
                  stdout);
        }
    }
}

/* Returns whether the broker could not match the pattern of some member. */
static bool group_verb_pattern_problems(
    const struct consumer_group_describe_response_described_group *group)
{
    bool has_problem = false;

    for (int32_t i = 0; i < group->members_count; i++) {
        if (group->members[i].pattern_problem.len > 0) {
            fputs("the pattern of ", stdout);
            print_field(stdout, group->members[i].member_id);
            fputc(' ', stdout);
            print_field(stdout, group->members[i].pattern_problem);
            fputs(", so its heartbeats are refused: simplify it, or subscribe "
                  "by names\n",
                  stdout);
            has_problem = true;
        }
    }
    return has_problem;
}

/* A client gets no error for a misspelled topic or a pattern without a match.
 */
static void group_verb_subscription(
    const struct consumer_group_describe_response_member *member)
{
    int32_t count = member->subscribed_topic_names_count;

    fputs("no partition is assigned; ", stdout);
    print_field(stdout, member->member_id);
    fputs(" subscribes to ", stdout);
    for (int32_t i = 0; i < count; i++) {
        fputs(i == 0 ? "\"" : ", \"", stdout);
        print_field(stdout, member->subscribed_topic_names[i]);
        fputc('"', stdout);
    }
    if (member->subscribed_topic_regex.len > 0) {
        fputs(count > 0 ? " and to the pattern \"" : "the pattern \"", stdout);
        print_field(stdout, member->subscribed_topic_regex);
        fputs("\", which must match a whole name", stdout);
    } else if (count <= 0) {
        fputs("nothing", stdout);
    }
    fputc('\n', stdout);
}

/* "group "g": Stable, 2 members, assigned by range" and why it rebalanced. */
static void group_verb_head(const struct described_group *state)
{
    const struct describe_groups_response_described_group *group = state->group;
    bool has_own = state->consumer == NULL && group->assignor.len > 0;

    fputs("group \"", stdout);
    print_field(stdout, group->group_id);
    fputs("\": ", stdout);
    print_field(stdout, group->group_state);
    printf(", %" PRId32 " member%s", group->members_count,
           group->members_count == 1 ? "" : "s");
    /* A plugin may have failed, and its own line says so. */
    if (group->protocol_data.len > 0 && (has_own || group->assignor.len == 0)) {
        fputs(has_own ? ", their own strategy is " : ", assigned by ", stdout);
        print_field(stdout, group->protocol_data);
    }
    if (state->consumer != NULL) {
        group_verb_protocol(state->consumer);
    }
    if (group->assignor.len > 0) {
        fputs("\nassignor: ", stdout);
        print_field(stdout, group->assignor);
        if (group->assignor_note.len > 0) {
            fputs("; ", stdout);
            print_field(stdout, group->assignor_note);
        }
    }
    if (group->rebalance_reason.len > 0) {
        fputs("\nlast rebalance: ", stdout);
        print_field(stdout, group->rebalance_reason);
    }
    fputc('\n', stdout);
}

/* part: NULL for a member without a partition. member: NULL for a partition
 * without a member. */
static void group_verb_row(
    struct print_table *table, const struct described_group *state,
    const struct group_partition *part,
    const struct describe_groups_response_described_group_member *member)
{
    struct arena *arena = table->arena;
    struct str cells[PRINT_COLUMNS_MAX];

    for (size_t i = 0; i < table->columns; i++) {
        cells[i] = STR_LIT("-");
    }
    if (part != NULL) {
        cells[0] = part->topic;
        cells[1] = print_number(arena, part->index);
        cells[2] = group_verb_offset(arena, part->committed);
        cells[3] = group_verb_offset(arena, part->end);
        cells[4] = group_verb_offset(arena, group_partition_lag(part));
    }
    if (member != NULL) {
        cells[5] = member->member_id;
        cells[6] = group_verb_host(member);
    } else if (state->consumer != NULL && state->consumer->is_share &&
               state->group->members_count > 0) {
        cells[5] = STR_LIT("any");
    }
    if (member != NULL && state->consumer != NULL) {
        cells[7] = group_verb_cell(member->client_id);
        cells[8] = str_of(
            group_verb_member_type(state, member - state->group->members));
    }
    print_table_add(table, cells);
}

/* Members without a partition come last. Only the id of a classic member begins
 * with its client id, so a consumer group gets more columns. */
static void group_verb_table(const struct described_group *state,
                             struct arena *arena)
{
    const struct describe_groups_response_described_group *group = state->group;
    struct print_table table = {.arena = arena,
                                .titles = {"TOPIC", "PARTITION", "COMMITTED",
                                           "END", "LAG", "MEMBER", "HOST",
                                           "CLIENT", "PROTOCOL"},
                                .columns = state->consumer == NULL ? 7 : 9};
    struct map busy = {0};
    bool is_idle = group->members_count > 0 &&
                   str_eq(group->group_state, STR_LIT("Stable"));

    group_verb_head(state);
    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];

        if (part->member != NULL) {
            (void)map_put(&busy, part->member->member_id, &busy);
            is_idle = false;
        }
        group_verb_row(&table, state, part, part->member);
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        if (map_find(&busy, group->members[i].member_id) == NULL) {
            group_verb_row(&table, state, NULL, &group->members[i]);
        }
    }
    map_fini(&busy);
    print_table_out(&table, stdout);
    if (state->consumer == NULL) {
        return;
    }
    if (group_verb_pattern_problems(state->consumer)) {
        is_idle = false;
    } else {
        group_verb_waits(state);
    }
    group_verb_closed_members(state->consumer);
    /* Share members own no row, but have an assignment. */
    if (is_idle &&
        state->consumer->members[0].assignment.topic_partitions_count == 0) {
        group_verb_subscription(&state->consumer->members[0]);
    } else if (state->consumer->is_share) {
        printf("COMMITTED is the oldest unfinished record; the SQL table %s "
               "lists the open ones\n",
               group->members_count > 0 ? "queue_records" : "queue_ranges");
    }
}

/* topic: of group_left_mark(). */
static void group_verb_explain_left(struct str group, struct str topic)
{
    if (!str_is_null(topic)) {
        printf("no pipeline of this name reads \"%.*s\" now, so these offsets "
               "have no lag; `tidemark group delete ",
               STR_ARG(topic));
        help_print_word(group);
        printf(" --topic %.*s` removes them\n", STR_ARG(topic));
    }
}

int group_verb_describe(const struct args *args)
{
    struct cli cli = {.args = args};
    struct group_left left = {.cli = &cli};

    if (!cli_open_client(&cli)) {
        return cli_end(&cli);
    }
    for (size_t i = 0; i < args->operand_count; i++) {
        struct str name = str_of(args->operands[i]);
        struct described_group state = {.partitions_count = 0};
        struct arena arena = {0};
        struct group_topics topics = {0};
        enum err err = group_state_ask(cli.client, name, &topics, &arena,
                                       &state, &cli.why);
        struct str left_topic = err ? STR_NULL : group_left_mark(&left, &state);

        if (err == ERR_GROUP_ID_NOT_FOUND) {
            group_verb_unknown(cli.client, name, &cli.why);
        }
        if (err) {
            cli_check(&cli, err);
        } else if (args_has(args, "json")) {
            group_verb_json(&state);
        } else {
            group_verb_table(&state, &arena);
            group_verb_explain_left(name, left_topic);
            group_status_describe(&cli, name);
        }
        group_topics_fini(&topics);
        arena_reset(&arena);
    }
    return cli_end(&cli);
}
