/* group_unused.c - see group_unused.h.
 *
 * The controller lists the groups, and judges them again when it deletes them
 * (server/admin/group_unused.c). The oldest go first, in parts, because `group
 * undo` remembers only the offsets that were deleted last. */
#include "tools/group/group_unused.h"

#include "base/array.h"
#include "base/map.h"
#include "base/memtext.h"
#include "base/streams.h"
#include "base/units.h"
#include "metadata/model/corrections_core.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/group/group_change.h"
#include "tools/group/group_show.h"
#include <stdlib.h>
#include <unistd.h>

enum {
    UNUSED_SHOWN_MAX = 20, /* of each table, unless --dry-run asks for all */
    /* Of one request. The controller does nothing else meanwhile. */
    UNUSED_PART_OFFSETS = 4000,
    UNUSED_PART_BYTES = 128 << 10,
    UNUSED_PROGRESS_PARTS = 20, /* between two lines, without a terminal */
};

struct unused_group {
    struct str name;
    int64_t used_at_ms;
    int64_t offsets;
    struct str *queues; /* the topics of a share group */
    size_t queues_count;
    struct str kept; /* the broker's word for why it stays; null: it goes */
    bool is_deleted;
};

struct unused {
    struct cli cli;
    struct arena *arena;
    const char *time;            /* as it was typed */
    int64_t before_ms;           /* by the controller's clock */
    struct unused_group *groups; /* the oldest first */
    size_t count;
    struct map sent; /* name -> group, of the current request */
};

/* The groups that are not kept. */
struct unused_sum {
    int64_t groups;
    int64_t offsets;
};

static struct unused_sum unused_add_up(const struct unused *u)
{
    struct unused_sum sum = {0};

    for (size_t i = 0; i < u->count; i++) {
        if (str_is_null(u->groups[i].kept)) {
            sum.groups++;
            sum.offsets += u->groups[i].offsets;
        }
    }
    return sum;
}

/* ---- the list ---- */

/* ask()'s row */
static void unused_take_listed(void *arg, const struct jsontree *row,
                               struct str text)
{
    struct unused *u = arg;
    struct unused_group group = {
        .name = jsontree_bytes(row, "group", u->arena),
        .used_at_ms = jsontree_number(row, "used_at"),
        .offsets = jsontree_number(row, "offsets"),
        .kept = arena_str(u->arena, jsontree_member(row, "kept")->text)};

    (void)text;
    if (str_is_null(group.name)) {
        u->before_ms = jsontree_number(row, "before");
        return;
    }
    for (const struct jsontree *at = jsontree_member(row, "queues")->first;
         at != NULL; at = at->next) {
        *ARRAY_PUSH_LEAN(u->arena, group.queues, group.queues_count) =
            arena_str(u->arena, at->text);
    }
    *ARRAY_PUSH_LEAN(u->arena, u->groups, u->count) = group;
}

static int unused_compare(const void *a, const void *b)
{
    const struct unused_group *x = a;
    const struct unused_group *y = b;

    return x->used_at_ms == y->used_at_ms  ? str_cmp(x->name, y->name)
           : x->used_at_ms < y->used_at_ms ? -1
                                           : 1;
}

/* Keeps a queue that may have waiting jobs. The controller knows only those
 * that were delivered. */
static enum err unused_check_queues(struct unused *u,
                                    struct unused_group *group)
{
    struct arena arena = {0};
    struct group_change change = {
        .cli = &u->cli, .kind = GROUP_CHANGE_DELETE, .arena = &arena};
    struct group_question question = {.group = group->name,
                                      .topics = group->queues,
                                      .topics_count = group->queues_count,
                                      .time_ms = -1};
    struct group_changed *found;
    enum err err;

    if (group->queues_count == 0 || !str_is_null(group->kept)) {
        return ERR_NONE;
    }
    err = group_change_ask(&change, &question, &found, &u->cli.why);
    for (const struct group_offset *o = found->offsets; o; o = o->next) {
        /* Retention may have deleted waiting jobs; then they are lost work. */
        if (o->end < 0 ||
            o->end > (o->committed < 0 ? o->first : o->committed)) {
            group->kept = STR_LIT("queue");
        }
    }
    arena_reset(&arena);
    return err;
}

static enum err unused_list(struct unused *u, int64_t unused_ms)
{
    enum err err = ask(u->cli.place,
                       JSON_PRINT(u->arena, JSON_WORD("verb", "group.unused"),
                                  JSON_NUMBER("unused_ms", unused_ms)),
                       unused_take_listed, u, &u->cli.why);

    if (err == ERR_UNKNOWN_VERB) {
        return why_set(&u->cli.why, err,
                       "nothing was deleted, because this broker or the "
                       "controller runs an older version: upgrade it");
    }
    if (u->count > 1) {
        qsort(u->groups, u->count, sizeof(*u->groups), unused_compare);
    }
    for (size_t i = 0; !err && i < u->count; i++) {
        err = unused_check_queues(u, &u->groups[i]);
    }
    return err;
}

/* ---- the preview ---- */

static struct str unused_explain(struct str kept)
{
    static const char *const reasons[][2] = {
        {"pipeline", "it belongs to a pipeline"},
        {"mirror", "a mirror keeps its offsets"},
        {"transaction", "an open transaction has offsets for it"},
        {"queue", "its queue may have unfinished jobs"},
        {"keep_order", "a topic with keep_order may be waiting for it"},
        {"rights", "you may not delete it"},
        {"used", "it was used after the preview"},
        {"gone", "it was deleted after the preview"}};

    for (size_t i = 0; i < ARRAY_COUNT(reasons); i++) {
        if (str_eq(kept, str_of(reasons[i][0]))) {
            return str_of(reasons[i][1]);
        }
    }
    return kept;
}

/* The most recently used groups come first, because they need a look. */
static void unused_show_table(const struct unused *u, bool is_kept, FILE *out)
{
    struct print_table table = {.arena = u->arena,
                                .titles = {is_kept ? "KEPT" : "GROUP",
                                           "LAST USED", "OFFSETS", "REASON"},
                                .columns = is_kept ? 4 : 3};
    int64_t shown_max =
        args_has(u->cli.args, "dry-run") ? INT64_MAX : UNUSED_SHOWN_MAX;
    int64_t count = 0;

    for (size_t i = u->count; i-- > 0;) {
        const struct unused_group *g = &u->groups[i];
        char time[PRINT_TIME_BYTES];

        if (str_is_null(g->kept) != is_kept && count++ < shown_max) {
            print_table_add(
                &table, (struct str[]){
                            g->name,
                            arena_str(u->arena,
                                      str_of(print_time(g->used_at_ms, time))),
                            print_number(u->arena, g->offsets),
                            unused_explain(g->kept)});
        }
    }
    if (count > 0) {
        print_table_out(&table, out);
    }
    if (count > shown_max) {
        fprintf(out, "and %s; --dry-run lists all\n",
                group_show_many(u->arena, count - shown_max, "older group"));
    }
}

static void unused_show(const struct unused *u, FILE *out)
{
    struct unused_sum sum = unused_add_up(u);

    unused_show_table(u, true, out);
    unused_show_table(u, false, out);
    if (sum.groups == 0) {
        fprintf(out, "no %sgroup has been unused for %s\n",
                u->count > 0 ? "other " : "", u->time);
        return;
    }
    fprintf(out, "%s with %s had no member and no commit for %s\n",
            group_show_many(u->arena, sum.groups, "group"),
            group_show_many(u->arena, sum.offsets, "offset"), u->time);
    if (sum.offsets > CORRECTIONS_ROWS_MAX) {
        fprintf(out,
                "note: `tidemark group undo` can bring back only the most "
                "recently used ones, with %s in all\n",
                group_show_many(u->arena, CORRECTIONS_ROWS_MAX, "offset"));
    }
}

static void unused_show_json(const struct unused *u)
{
    for (size_t i = u->count; i-- > 0;) {
        const struct unused_group *g = &u->groups[i];

        JSON_ROW(stdout, JSON_BYTES("group", g->name),
                 JSON_NUMBER("last_used_at", g->used_at_ms),
                 JSON_NUMBER("offsets", g->offsets), JSON_TEXT("kept", g->kept),
                 JSON_BOOL("deleted", g->is_deleted));
    }
}

/* ---- the deletion ---- */

/* ask()'s row */
static void unused_take_kept(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct unused *u = arg;
    struct unused_group *group =
        map_find(&u->sent, jsontree_bytes(row, "group", u->arena));

    (void)text;
    if (group != NULL) {
        group->kept = arena_str(u->arena, jsontree_member(row, "kept")->text);
    }
}

/* Deletes the groups [first, end) that are not kept. */
static enum err unused_send(struct unused *u, size_t first, size_t end)
{
    struct memtext text;
    struct json request = JSON_BEGIN(memtext_open(&text),
                                     JSON_WORD("verb", "group.delete_unused"),
                                     JSON_NUMBER("before", u->before_ms));
    struct json list;
    enum err err = ERR_NONE;

    ask_write_author(&request);
    list = jsonwrite_array(&request, "groups");
    for (size_t i = first; !err && i < end; i++) {
        struct unused_group *g = &u->groups[i];

        err = unused_check_queues(u, g); /* jobs may have come meanwhile */
        if (str_is_null(g->kept)) {
            JSON_ADD(&list, JSON_OBJECT(NULL, JSON_BYTES("group", g->name)));
            (void)map_put(&u->sent, g->name, g);
        }
    }
    jsonwrite_end(&list);
    jsonwrite_end(&request);
    if (!err && map_count(&u->sent) > 0) {
        err = ask(u->cli.place, memtext_get(&text), unused_take_kept, u,
                  &u->cli.why);
    }
    for (size_t i = first; !err && i < end; i++) {
        u->groups[i].is_deleted = str_is_null(u->groups[i].kept);
    }
    map_fini(&u->sent);
    u->sent = (struct map){0};
    memtext_free(&text);
    return err;
}

/* The end of the part that begins with this group. */
static size_t unused_end_part(const struct unused *u, size_t first)
{
    int64_t offsets = u->groups[first].offsets;
    size_t bytes = u->groups[first].name.len;
    size_t end = first + 1;

    for (; end < MIN(u->count, first + ASK_UNUSED_GROUPS_MAX); end++) {
        offsets += u->groups[end].offsets;
        bytes += u->groups[end].name.len;
        if (offsets > UNUSED_PART_OFFSETS || bytes > UNUSED_PART_BYTES) {
            break;
        }
    }
    return end;
}

static void unused_show_progress(const struct unused *u, size_t done,
                                 size_t parts)
{
    if (isatty(STDERR_FILENO)) {
        streams_clear_line();
        if (done < u->count) {
            fprintf(stderr, "deleting group %zu of %zu", done, u->count);
            streams_control(stderr, "\r"); /* an error overwrites it */
        }
    } else if (parts % UNUSED_PROGRESS_PARTS == 0 && done < u->count) {
        fprintf(stderr, "deleting group %zu of %zu\n", done, u->count);
    }
}

/* Also says which groups of the preview have stayed. */
static enum err unused_delete(struct unused *u, FILE *out)
{
    bool *was_kept = arena_array(u->arena, u->count, sizeof(*was_kept));
    int64_t deleted = 0;
    enum err err = ERR_NONE;

    for (size_t i = 0; i < u->count; i++) {
        was_kept[i] = !str_is_null(u->groups[i].kept);
    }
    for (size_t at = 0, parts = 1; !err && at < u->count; parts++) {
        size_t first = at;

        at = unused_end_part(u, first);
        err = unused_send(u, first, at);
        unused_show_progress(u, err ? u->count : at, parts);
    }
    for (size_t i = 0; i < u->count; i++) {
        const struct unused_group *g = &u->groups[i];

        deleted += g->is_deleted;
        if (!was_kept[i] && !str_is_null(g->kept)) {
            fputs("skipped group \"", out);
            print_field(out, g->name);
            fprintf(out, "\": %.*s\n", STR_ARG(unused_explain(g->kept)));
        }
    }
    if (err) {
        return why_wrap(&u->cli.why, err,
                        "stopped after %s; run the command again for the rest",
                        group_show_many(u->arena, deleted, "group"));
    }
    fprintf(out, "deleted %s%s\n", group_show_many(u->arena, deleted, "group"),
            deleted > 0 ? "; to take one back: tidemark group undo GROUP" : "");
    return ERR_NONE;
}

int group_unused_delete(const struct args *args)
{
    struct unused u = {.cli.args = args,
                       .arena = args->arena,
                       .time = args_value(args, "unused")};
    struct cli *cli = &u.cli;
    bool is_json = args_has(args, "json");
    bool is_dry = args_has(args, "dry-run");
    FILE *out = is_json ? stderr : stdout;
    int64_t unused_ms = 0;

    if (args->operand_count > 0 || args_has(args, "topic")) {
        cli_misuse(cli, "--unused chooses whole groups by their age: leave out "
                        "GROUP and --topic");
    } else if (!units_duration(str_of(u.time), &unused_ms) || unused_ms <= 0) {
        cli_misuse(cli,
                   "--unused: \"%s\" is not a duration above 0, such as 30d",
                   u.time);
    }
    if (!cli_find_place(cli) || !cli_check(cli, unused_list(&u, unused_ms))) {
        return cli_end(cli);
    }
    if (!is_json || (!is_dry && cli_must_ask(cli))) {
        unused_show(&u, out);
    }
    if (!is_dry && unused_add_up(&u).groups > 0) {
        if (!cli_agree(
                cli, "nothing was deleted",
                arena_printf(
                    u.arena, "delete %s?",
                    group_show_many(u.arena, unused_add_up(&u).groups, "group"))
                    .ptr)) {
            return cli_end(cli);
        }
        cli_check(cli, unused_delete(&u, out));
    }
    if (is_json) {
        unused_show_json(&u);
    }
    return cli_end(cli);
}
