/* kit_assignor.c - `plugin run`, `bench` and `replay` for assignors. */
#include "tools/plugin/kit_assignor.h"

#include "base/jsonwrite.h"
#include "base/must.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/print.h"
#include "tools/plugin/live_group.h"
#include "coordinator/group/round_core.h"
#include "plugin/host/assignor.h"
#include "plugin/lua/source.h"
#include "plugin/lua/watchdog.h"
#include <inttypes.h>

enum {
    KIT_MEMBERS = 3,
    KIT_RACKS = 3,
    KIT_GROUP_BYTES_MAX = 8 << 20,
    KIT_ROUNDS = 5,
};

static const struct str kit_racks[KIT_RACKS] = {{"a", 1}, {"b", 1}, {"c", 1}};

bool kit_is_assignor(const struct kit *kit)
{
    return plugin_program_manifest(kit->program)->kind_id == PLUGIN_ASSIGNOR;
}

/* As in a real group, a member's id is not its client_id. */
static void kit_invent_members(struct arena *arena, struct seating *seating)
{
    int digits = snprintf(NULL, 0, "%" PRId32, seating->members_count);
    int64_t begin_ms = cluster_time_now_ms() - seating->members_count;

    seating->members = arena_array(arena, (size_t)seating->members_count,
                                   sizeof(*seating->members));
    for (int32_t m = 0; m < seating->members_count; m++) {
        struct str id = arena_printf(arena, "member-%0*" PRId32, digits, m + 1);
        struct str client_id =
            arena_printf(arena, "client-%0*" PRId32, digits, m + 1);

        seating->members[m] =
            (struct seating_member){.id = id,
                                    .client_id = client_id,
                                    .host = STR_LIT("127.0.0.1"),
                                    .rack = kit_racks[m % KIT_RACKS],
                                    .joined_at_ms = begin_ms + m,
                                    .topics = ARENA_NEW(arena, int32_t),
                                    .topics_count = 1};
    }
}

/* All members read the topic "test", whose partitions have uneven lags. */
static enum err kit_invent_group(struct arena *arena, int32_t members,
                                 int32_t partitions, struct seating *out,
                                 struct why *why)
{
    enum err err;

    *out = (struct seating){.group_id = STR_LIT("test"),
                            .generation = 1,
                            .reason = "join",
                            .members_count = members,
                            .topics = ARENA_NEW(arena, struct seating_topic),
                            .topics_count = 1};
    out->topics->name = STR_LIT("test");
    out->topics->count = partitions;
    kit_invent_members(arena, out);
    err = seating_lay_out(out, arena, why);
    for (int32_t i = 0; i < out->partitions_count; i++) {
        struct seating_partition *p = &out->partitions[i];

        p->leader = i % KIT_RACKS + 1;
        p->racks = &kit_racks[i % KIT_RACKS];
        p->racks_count = 1;
        p->lag = (int64_t)i * 370 % 1010;
        p->end_offset = p->lag;
        p->committed = 0;
        p->rate = 0;
    }
    return err;
}

/* Returns cli_is_ok(). */
static bool kit_find_group(struct cli *cli, struct kit *kit,
                           struct seating *out)
{
    const char *path = args_value(cli->args, "group");
    struct why *why = &cli->why;
    int64_t members;
    int32_t partitions;
    struct str json;

    if (!kit_partitions(cli->args, 0, &partitions)) {
        return cli_take_code(cli, ARGS_MISUSED);
    }
    members = cli_number(cli, "members", 1, SEATING_ITEMS_MAX, KIT_MEMBERS);
    if (!cli_is_ok(cli)) {
        return false;
    }
    if (path == NULL) {
        cli_check(cli, kit_invent_group(&kit->arena, (int32_t)members,
                                        partitions, out, why));
    } else if (!disk_exists(disk_real(), path)) {
        cli_fail(cli,
                 "--group: there is no file \"%s\"; for a running group, use "
                 "`tidemark plugin replay %s --group %s`",
                 path, kit->name.ptr, path);
    } else if (cli_check(cli,
                         source_read(disk_real(), path, KIT_GROUP_BYTES_MAX,
                                     &kit->arena, &json, why)) &&
               assignor_read_json(kit->plugin, json, &kit->arena, out, why)) {
        cli_check(cli, why_wrap(why, ERR_INVALID, "%s", path));
    }
    return cli_is_ok(cli);
}

static struct str kit_name_member(const struct seating *seating, int32_t member,
                                  struct str nobody)
{
    return member == SEATING_NONE ? nobody : seating->members[member].id;
}

static void kit_print_plan_json(const struct seating *seating)
{
    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];

        JSON_ROW(
            stdout, JSON_TEXT("topic", seating->topics[p->topic].name),
            JSON_NUMBER("partition", p->id),
            JSON_TEXT("from", kit_name_member(seating, p->owner, STR_NULL)),
            JSON_TEXT("to", kit_name_member(seating, p->planned, STR_NULL)),
            JSON_NULL_IF(p->lag < 0, JSON_NUMBER("lag", p->lag)));
    }
}

static void kit_print_plan(struct arena *arena, const struct seating *seating)
{
    const struct str none = STR_LIT("-");
    struct print_table table = {
        .arena = arena,
        .titles = {"topic", "partition", "lag", "from", "to"},
        .columns = 5};

    for (int32_t i = 0; i < seating->partitions_count; i++) {
        const struct seating_partition *p = &seating->partitions[i];

        print_table_add(
            &table,
            (struct str[]){seating->topics[p->topic].name,
                           arena_printf(arena, "%" PRId32, p->id),
                           p->lag < 0 ? none : print_number(arena, p->lag),
                           kit_name_member(seating, p->owner, none),
                           kit_name_member(seating, p->planned, none)});
    }
    print_table_out(&table, stdout);
}

/* Asks the assignor, and prints its plan. */
static void kit_plan(struct cli *cli, struct kit *kit, struct seating *seating)
{
    struct assignor_call call = {
        .seating = seating,
        .allows_unassigned =
            (kit->attachment.flags & ATTACHMENT_ALLOWS_UNASSIGNED) != 0};

    if (!cli_check(cli, assignor_run(kit->plugin, &call, &cli->why))) {
        return;
    }
    if (args_has(cli->args, "json")) {
        kit_print_plan_json(seating);
    } else {
        kit_print_plan(&kit->arena, seating);
    }
    if (call.repaired > 0) {
        print_text(stderr,
                   arena_printf(&kit->arena, "note: %s\n", cli->why.text));
    }
}

void kit_assignor_run(struct cli *cli, struct kit *kit)
{
    struct seating seating = {0};

    if (kit_find_group(cli, kit, &seating)) {
        kit_plan(cli, kit, &seating);
    }
}

/* Prints each member's share of the plan, and how much would move. */
static void kit_print_members(struct arena *arena,
                              const struct seating *seating)
{
    struct seating_lists lists = seating_list_plan(seating, arena);
    struct print_table table = {.arena = arena,
                                .titles = {"member", "partitions", "lag"},
                                .columns = 3};

    for (int32_t m = 0; m < seating->members_count; m++) {
        int64_t count = 0;
        int64_t lag = 0;

        for (int32_t p = lists.first[m]; p != SEATING_NONE; p = lists.next[p]) {
            count++;
            lag += MAX(seating->partitions[p].lag, (int64_t)0);
        }
        print_table_add(&table, (struct str[]){seating->members[m].id,
                                               print_number(arena, count),
                                               print_number(arena, lag)});
    }
    fputc('\n', stdout);
    print_table_out(&table, stdout);
    printf("\n%s of %s partitions would move; the group was not changed\n",
           print_number(arena, seating_count_moves(seating)).ptr,
           print_number(arena, seating->partitions_count).ptr);
}

/* Takes a running group through the steps of a rebalance, up to the script. */
static enum err kit_read_group(struct client *client, struct str name,
                               struct round *round, struct why *why)
{
    struct live_group live;
    enum err err = live_group_ask(client, name, &round->arena, &live, why);

    if (err) {
        return err;
    }
    if (live.is_classic) {
        err = round_check_protocol(
            &(struct group){.protocol_type = live.described->protocol_type,
                            .protocol = live.described->protocol_data},
            why);
    }
    if (err) {
        return why_wrap(why, err, "no assignor would run for group \"%s\"",
                        name.ptr);
    }
    round_begin_described(round, live.described);
    round->seating.is_consumer = !live.is_classic;
    err = round_read(round, why);
    err = err ? err
              : live_group_survey(client, &live, &round->seating, &round->arena,
                                  why);
    if (!err) {
        bool has_plan = round_resume(round); /* finds the owners */

        must(!has_plan);
    }
    return err;
}

void kit_assignor_replay(struct cli *cli, struct kit *kit)
{
    struct str name = str_of(args_value(cli->args, "group"));
    struct round round = {.is_cooperative = false};

    if (cli_check(cli, kit_read_group(cli->client, name, &round, &cli->why))) {
        live_group_add_join_times(cli->args, &round.seating);
        kit_plan(cli, kit, &round.seating);
    }
    if (cli_is_ok(cli) && !args_has(cli->args, "json")) {
        kit_print_members(&kit->arena, &round.seating);
    }
    arena_reset(&round.arena);
}

static void kit_print_cost(const struct args *args,
                           const struct assignor_call *call, double ms)
{
    const struct seating *seating = call->seating;
    struct arena *arena = args->arena;
    int32_t moved = seating_count_moves(seating);

    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_NUMBER("partitions", seating->partitions_count),
                 JSON_NUMBER("members", seating->members_count),
                 JSON_FIXED("ms", ms, 3),
                 JSON_NUMBER("memory_bytes", call->memory_bytes),
                 JSON_NUMBER("moved", moved),
                 JSON_NUMBER("repaired", call->repaired));
        return;
    }
    printf("%s partitions to %s members: %.2f ms, with %s KiB of memory\n"
           "when nothing has changed, it moves %s partitions and forgets %s\n",
           print_number(arena, seating->partitions_count).ptr,
           print_number(arena, seating->members_count).ptr, ms,
           print_number(arena, (int64_t)(call->memory_bytes / 1024)).ptr,
           print_number(arena, moved).ptr,
           print_number(arena, call->repaired).ptr);
}

/* Each round starts from the plan of the round before. The first round only
 * warms up; the fastest of the others counts. */
void kit_assignor_bench(struct cli *cli, struct kit *kit)
{
    struct seating seating = {0};
    struct assignor_call call = {.seating = &seating};
    int64_t best_ns = INT64_MAX;

    if (!kit_find_group(cli, kit, &seating)) {
        return;
    }
    for (int round = 0; round <= KIT_ROUNDS; round++) {
        int64_t begun_ns = watchdog_cpu_ns();

        for (int32_t p = 0; round > 0 && p < seating.partitions_count; p++) {
            seating.partitions[p].owner = seating.partitions[p].planned;
        }
        if (!cli_check(cli, assignor_run(kit->plugin, &call, &cli->why))) {
            return;
        }
        if (round > 0) {
            int64_t spent_ns = watchdog_cpu_ns() - begun_ns;

            best_ns = MIN(best_ns, spent_ns);
        }
    }
    kit_print_cost(cli->args, &call, (double)best_ns / 1e6);
}
