/* kit_assignor.c - `plugin run`, `bench` and `replay` for assignors. */
#include "cli_plugin/kit_assignor.h"

#include "base/must.h"
#include "cli/cli_private.h"
#include "cli/print.h"
#include "cli_plugin/live_group.h"
#include "coord/round_core.h"
#include "plugin/assignor.h"
#include "script/source.h"
#include "script/watchdog.h"
#include <inttypes.h>
#include <time.h>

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
    int64_t begin_ms = (int64_t)time(NULL) * 1000 - seating->members_count;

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

/* Returns the exit code so far. */
static int kit_find_group(struct kit *kit, const struct args *args,
                          struct seating *out)
{
    const char *path = args_value(args, "group");
    int64_t members;
    int32_t partitions;
    struct str json;
    struct why why;

    if (!kit_partitions(args, 0, &partitions) ||
        !args_number(args, "members", 1, SEATING_ITEMS_MAX, KIT_MEMBERS,
                     &members)) {
        return ARGS_MISUSED;
    }
    if (path == NULL) {
        return kit_invent_group(&kit->arena, (int32_t)members, partitions, out,
                                &why)
                   ? cli_failed(&why)
                   : ARGS_DONE;
    }
    if (!disk_exists(disk_real(), path)) {
        why_set(&why, ERR_NOT_FOUND,
                "--group: there is no file \"%s\"; for a running group, use "
                "`tidemark plugin replay %s --group %s`",
                path, kit->name.ptr, path);
        return cli_failed(&why);
    }
    if (source_read(disk_real(), path, KIT_GROUP_BYTES_MAX, &kit->arena, &json,
                    &why)) {
        return cli_failed(&why);
    }
    if (assignor_read_json(kit->plugin, json, &kit->arena, out, &why)) {
        why_wrap(&why, ERR_INVALID, "%s", path);
        return cli_failed(&why);
    }
    return ARGS_DONE;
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

        fputs("{\"topic\":", stdout);
        print_json_text(stdout, seating->topics[p->topic].name);
        printf(",\"partition\":%" PRId32 ",\"from\":", p->id);
        print_json_text(stdout, kit_name_member(seating, p->owner, STR_NULL));
        fputs(",\"to\":", stdout);
        print_json_text(stdout, kit_name_member(seating, p->planned, STR_NULL));
        if (p->lag < 0) {
            fputs(",\"lag\":null}\n", stdout);
        } else {
            printf(",\"lag\":%" PRId64 "}\n", p->lag);
        }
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

/* Asks the assignor, and prints its plan. Returns the exit code. */
static int kit_plan(struct kit *kit, const struct args *args,
                    struct seating *seating)
{
    struct assignor_call call = {
        .seating = seating,
        .allows_unassigned =
            (kit->attachment.flags & ATTACHMENT_ALLOWS_UNASSIGNED) != 0};
    struct why why;

    if (assignor_run(kit->plugin, &call, &why)) {
        return cli_failed(&why);
    }
    if (args_has(args, "json")) {
        kit_print_plan_json(seating);
    } else {
        kit_print_plan(&kit->arena, seating);
    }
    if (call.repaired > 0) {
        print_text(stderr, arena_printf(&kit->arena, "note: %s\n", why.text));
    }
    return ARGS_DONE;
}

int kit_assignor_run(struct kit *kit, const struct args *args)
{
    struct seating seating = {0};
    int code = kit_find_group(kit, args, &seating);

    return code != ARGS_DONE ? code : kit_plan(kit, args, &seating);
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

int kit_assignor_replay(struct kit *kit, const struct args *args,
                        struct client *client)
{
    struct round round = {.is_cooperative = false};
    struct why why = {{0}};
    int code;

    if (kit_read_group(client, str_of(args_value(args, "group")), &round,
                       &why)) {
        code = cli_failed(&why);
    } else {
        live_group_add_join_times(args, &round.seating);
        code = kit_plan(kit, args, &round.seating);
    }
    if (code == ARGS_DONE && !args_has(args, "json")) {
        kit_print_members(&kit->arena, &round.seating);
    }
    arena_reset(&round.arena);
    return code;
}

static void kit_print_cost(const struct args *args,
                           const struct assignor_call *call, double ms)
{
    const struct seating *seating = call->seating;
    struct arena *arena = args->arena;
    int32_t moved = seating_count_moves(seating);

    if (args_has(args, "json")) {
        printf("{\"partitions\":%" PRId32 ",\"members\":%" PRId32
               ",\"ms\":%.3f,\"memory_bytes\":%zu,\"moved\":%" PRId32
               ",\"repaired\":%" PRId32 "}\n",
               seating->partitions_count, seating->members_count, ms,
               call->memory_bytes, moved, call->repaired);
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
int kit_assignor_bench(struct kit *kit, const struct args *args)
{
    struct seating seating = {0};
    struct assignor_call call = {.seating = &seating};
    int code = kit_find_group(kit, args, &seating);
    int64_t best_ns = INT64_MAX;
    struct why why;

    if (code != ARGS_DONE) {
        return code;
    }
    for (int round = 0; round <= KIT_ROUNDS; round++) {
        int64_t begun_ns = watchdog_cpu_ns();

        for (int32_t p = 0; round > 0 && p < seating.partitions_count; p++) {
            seating.partitions[p].owner = seating.partitions[p].planned;
        }
        if (assignor_run(kit->plugin, &call, &why)) {
            return cli_failed(&why);
        }
        if (round > 0) {
            int64_t spent_ns = watchdog_cpu_ns() - begun_ns;

            best_ns = MIN(best_ns, spent_ns);
        }
    }
    kit_print_cost(args, &call, (double)best_ns / 1e6);
    return ARGS_DONE;
}
