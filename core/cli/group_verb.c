/* group_verb.c - group list, describe.
 *
 * A group that fails is reported, the others continue, and the exit code is 1.
 */
#include "base/map.h"
#include "cli/cli_private.h"
#include "cli/print.h"
#include "client/group_state.h"
#include "wire/list_groups.h"
#include <inttypes.h>
#include <stdlib.h>

/* The groups of all brokers. */
struct group_list {
    struct list_groups_response_listed_group *groups;
    size_t count;
};

static int group_verb_compare(const void *a, const void *b)
{
    const struct list_groups_response_listed_group *x = a;
    const struct list_groups_response_listed_group *y = b;

    return str_cmp(x->group_id, y->group_id);
}

/* Each broker tells of the groups that it coordinates. */
static enum err group_verb_ask_node(struct client *client, int32_t node,
                                    struct arena *arena,
                                    struct group_list *list, struct why *why)
{
    struct list_groups_response_listed_group *groups;
    struct list_groups_request request;
    struct list_groups_response response;
    struct exchange x = {.arena = arena};
    enum err err = client_exchange(client, node, &x, API_LIST_GROUPS, 4, why);

    if (!err) {
        list_groups_request_init(&request);
        err = EXCHANGE_ASK(list_groups, &x, &request, &response, why);
    }
    if (!err && response.error_code != 0) {
        err = client_error(response.error_code);
        err = why_set(why, err,
                      "broker %" PRId32 " does not list its groups: "
                      "%s",
                      node, err_text(err));
    }
    if (err || response.groups_count <= 0) {
        return err;
    }
    groups = arena_array(arena, list->count + (size_t)response.groups_count,
                         sizeof(*groups));
    for (size_t i = 0; i < list->count; i++) {
        groups[i] = list->groups[i];
    }
    for (int32_t i = 0; i < response.groups_count; i++) {
        groups[list->count++] = response.groups[i];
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
    if (!err && list->count > 0) {
        qsort(list->groups, list->count, sizeof(*list->groups),
              group_verb_compare);
    }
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

/* "name":"text", or null for an empty text. */
static void group_verb_member(const char *name, struct str text)
{
    printf("\"%s\":", name);
    print_json_text(stdout, text.len == 0 ? STR_NULL : text);
}

/* A number that may be unknown. */
static void group_verb_number(const char *name, int64_t number)
{
    if (number < 0) {
        printf(",\"%s\":null", name);
    } else {
        printf(",\"%s\":%" PRId64, name, number);
    }
}

static struct str group_verb_offset(struct arena *arena, int64_t number)
{
    return number < 0 ? STR_LIT("-") : print_number(arena, number);
}

/* -1: unknown. */
struct group_sums {
    int64_t members;
    int64_t lag;
};

/* The sums of each group. After an error of the cluster, the other groups stay
 * unknown, because each would wait for the same error. */
static struct group_sums *group_verb_sums(struct client *client,
                                          const struct group_list *list,
                                          struct arena *arena)
{
    struct group_sums *sums = arena_array(arena, list->count, sizeof(*sums));
    struct group_topics topics = {0};
    bool goes_on = true;

    for (size_t i = 0; i < list->count; i++) {
        struct group_state state = {.partitions_count = 0};
        struct arena scratch = {0};
        struct why why = {{0}};
        enum err err = goes_on
                           ? group_state_ask(client, list->groups[i].group_id,
                                             &topics, &scratch, &state, &why)
                           : ERR_CANCELLED;

        sums[i] = err ? (struct group_sums){-1, -1}
                      : (struct group_sums){state.group->members_count,
                                            group_state_lag(&state)};
        if (goes_on && err && err != ERR_GROUP_ID_NOT_FOUND &&
            err != ERR_INVALID_GROUP_ID &&
            err != ERR_GROUP_AUTHORIZATION_FAILED) {
            (void)why_wrap(&why, err, "members and lag are incomplete");
            (void)cli_failed(&why);
            goes_on = false;
        }
        arena_reset(&scratch);
    }
    group_topics_fini(&topics);
    return sums;
}

static void group_verb_list_json(const struct group_list *list,
                                 const struct group_sums *sums)
{
    for (size_t i = 0; i < list->count; i++) {
        fputs("{\"group\":", stdout);
        print_json_text(stdout, list->groups[i].group_id);
        fputc(',', stdout);
        group_verb_member("state", list->groups[i].group_state);
        fputc(',', stdout);
        group_verb_member("protocol_type", list->groups[i].protocol_type);
        group_verb_number("members", sums[i].members);
        group_verb_number("lag", sums[i].lag);
        fputs("}\n", stdout);
    }
}

static void group_verb_list_table(const struct group_list *list,
                                  const struct group_sums *sums,
                                  struct arena *arena)
{
    struct print_table table = {
        .arena = arena,
        .titles = {"GROUP", "STATE", "TYPE", "MEMBERS", "LAG"},
        .columns = 5};

    for (size_t i = 0; i < list->count; i++) {
        struct str cells[] = {list->groups[i].group_id,
                              group_verb_cell(list->groups[i].group_state),
                              group_verb_cell(list->groups[i].protocol_type),
                              group_verb_offset(arena, sums[i].members),
                              group_verb_offset(arena, sums[i].lag)};

        print_table_add(&table, cells);
    }
    print_table_out(&table, stdout);
}

int group_verb_list(const struct args *args)
{
    struct group_list list = {.count = 0};
    struct arena arena = {0};
    struct why why = {{0}};
    struct client *client;
    int code = ARGS_DONE;

    if (!cli_connect(args, &client, &code)) {
        return code;
    }
    if (group_verb_ask(client, &arena, &list, &why)) {
        code = cli_failed(&why);
    } else if (args_has(args, "json")) {
        group_verb_list_json(&list, group_verb_sums(client, &list, &arena));
    } else {
        group_verb_list_table(&list, group_verb_sums(client, &list, &arena),
                              &arena);
    }
    client_close(client);
    arena_reset(&arena);
    return code;
}

/* "group "x" does not exist", with the nearest group that does. */
static void group_verb_unknown(struct client *client, struct str group,
                               struct why *why)
{
    struct args_guess guess = {.typed = group};
    struct group_list list = {.count = 0};
    struct arena arena = {0};

    if (group_verb_ask(client, &arena, &list, NULL) == ERR_NONE) {
        for (size_t i = 0; i < list.count; i++) {
            args_guess(&guess, list.groups[i].group_id,
                       list.groups[i].group_id);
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

static void group_verb_json(const struct group_state *state)
{
    const struct describe_groups_response_described_group *group = state->group;

    fputs("{\"group\":", stdout);
    print_json_text(stdout, group->group_id);
    fputc(',', stdout);
    group_verb_member("state", group->group_state);
    fputc(',', stdout);
    group_verb_member("protocol_type", group->protocol_type);
    fputc(',', stdout);
    group_verb_member("protocol", group->protocol_data);
    fputc(',', stdout);
    group_verb_member("last_rebalance", group->rebalance_reason);
    if (group->assignor.len > 0) {
        fputc(',', stdout);
        group_verb_member("assignor", group->assignor);
        fputc(',', stdout);
        group_verb_member("assignor_note", group->assignor_note);
    }
    fputs(",\"members\":[", stdout);
    for (int32_t i = 0; i < group->members_count; i++) {
        fputs(i == 0 ? "{" : ",{", stdout);
        group_verb_member("member", group->members[i].member_id);
        fputc(',', stdout);
        group_verb_member("instance", group->members[i].group_instance_id);
        fputc(',', stdout);
        group_verb_member("client_id", group->members[i].client_id);
        fputc(',', stdout);
        group_verb_member("host", group_verb_host(&group->members[i]));
        fputc('}', stdout);
    }
    fputs("],\"partitions\":[", stdout);
    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];

        fputs(i == 0 ? "{" : ",{", stdout);
        group_verb_member("topic", part->topic);
        group_verb_number("partition", part->index);
        group_verb_number("committed_offset", part->committed);
        group_verb_number("end_offset", part->end);
        group_verb_number("lag", group_partition_lag(part));
        fputc(',', stdout);
        group_verb_member("member", part->member == NULL
                                        ? STR_NULL
                                        : part->member->member_id);
        fputc('}', stdout);
    }
    fputs("]}\n", stdout);
}

/* "group "g": Stable, 2 members, assigned by range" and why it rebalanced. */
static void
group_verb_head(const struct describe_groups_response_described_group *group)
{
    fputs("group \"", stdout);
    print_field(stdout, group->group_id);
    fputs("\": ", stdout);
    print_field(stdout, group->group_state);
    printf(", %" PRId32 " member%s", group->members_count,
           group->members_count == 1 ? "" : "s");
    if (group->protocol_data.len > 0) {
        fputs(group->assignor.len > 0 ? ", their own strategy is "
                                      : ", assigned by ",
              stdout);
        print_field(stdout, group->protocol_data);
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

/* Members without a partition come last. */
static void group_verb_table(const struct group_state *state,
                             struct arena *arena)
{
    struct print_table table = {.arena = arena,
                                .titles = {"TOPIC", "PARTITION", "COMMITTED",
                                           "END", "LAG", "MEMBER", "HOST"},
                                .columns = 7};
    struct map busy = {0};

    group_verb_head(state->group);
    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];
        bool is_owned = part->member != NULL;
        struct str cells[] = {
            part->topic,
            print_number(arena, part->index),
            group_verb_offset(arena, part->committed),
            group_verb_offset(arena, part->end),
            group_verb_offset(arena, group_partition_lag(part)),
            is_owned ? part->member->member_id : STR_LIT("-"),
            is_owned ? group_verb_host(part->member) : STR_LIT("-")};

        if (is_owned) {
            (void)map_put(&busy, part->member->member_id, &busy);
        }
        print_table_add(&table, cells);
    }
    for (int32_t i = 0; i < state->group->members_count; i++) {
        struct str id = state->group->members[i].member_id;
        struct str none = STR_LIT("-");
        struct str cells[] = {none,
                              none,
                              none,
                              none,
                              none,
                              id,
                              group_verb_host(&state->group->members[i])};

        if (map_find(&busy, id) == NULL) {
            print_table_add(&table, cells);
        }
    }
    map_fini(&busy);
    print_table_out(&table, stdout);
}

int group_verb_describe(const struct args *args)
{
    struct why why = {{0}};
    struct client *client;
    int code = ARGS_DONE;

    if (!cli_connect(args, &client, &code)) {
        return code;
    }
    for (size_t i = 0; i < args->operand_count; i++) {
        struct str name = str_of(args->operands[i]);
        struct group_state state = {.partitions_count = 0};
        struct arena arena = {0};
        struct group_topics topics = {0};
        enum err err =
            group_state_ask(client, name, &topics, &arena, &state, &why);

        if (err == ERR_GROUP_ID_NOT_FOUND) {
            group_verb_unknown(client, name, &why);
        }
        if (err) {
            code = cli_failed(&why);
        } else if (args_has(args, "json")) {
            group_verb_json(&state);
        } else {
            group_verb_table(&state, &arena);
        }
        group_topics_fini(&topics);
        arena_reset(&arena);
    }
    client_close(client);
    return code;
}
