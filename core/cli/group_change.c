/* group_change.c - see group_change.h. */
#include "cli/group_change.h"

#include "admin/ask.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/shell_word.h"
#include "cli/cli_private.h"
#include "cli/folder.h"
#include "cli/group_show.h"
#include "cli/print.h"
#include <inttypes.h>
#include <stdlib.h>

static const char *const group_change_verbs[] = {
    [GROUP_CHANGE_RESET] = "group.reset",
    [GROUP_CHANGE_UNDO] = "group.undo",
    [GROUP_CHANGE_DELETE] = "group.delete",
};

bool group_change_open(struct group_change *change)
{
    change->folder = folder_find(change->args);
    return change->folder != NULL;
}

void group_change_close(struct group_change *change)
{
    mem_free(change->folder);
    arena_reset(&change->arena);
}

/* Asking for offsets. */

struct group_change_answer {
    struct arena *arena;
    struct group_changed *group;
    struct map
        endless; /* offsets whose partition the controller does not lead */
};

static struct str group_change_key(struct arena *arena,
                                   const struct jsontree *row)
{
    return arena_printf(arena, "%.*s-%" PRId64,
                        STR_ARG(jsontree_member(row, "topic")->text),
                        jsontree_number(row, "partition"));
}

static void group_change_take_head(const struct group_change_answer *answer,
                                   const struct jsontree *row)
{
    struct group_changed *group = answer->group;

    group->exists = jsontree_member(row, "exists")->whole != 0;
    group->refusal =
        arena_str(answer->arena, jsontree_member(row, "refusal")->text);
    group->last_change =
        arena_str(answer->arena, jsontree_member(row, "last_change")->text);
    group->changed_at_ms = jsontree_number(row, "changed_at");
    group->lost = jsontree_number(row, "lost");
}

/* ask()'s row. The first one is about the group. */
static void group_change_take(void *arg, const struct jsontree *row,
                              struct str text)
{
    struct group_change_answer *answer = arg;
    struct group_changed *group = answer->group;
    struct str topic = jsontree_member(row, "topic")->text;
    struct group_offset *offset;

    (void)text;
    if (str_is_null(topic)) {
        group_change_take_head(answer, row);
        return;
    }
    offset = ARENA_NEW(answer->arena, struct group_offset);
    *offset = (struct group_offset){
        .topic = group->last != NULL && str_eq(group->last->topic, topic)
                     ? group->last->topic
                     : arena_str(answer->arena, topic),
        .partition = (int32_t)jsontree_number(row, "partition"),
        .committed = jsontree_number(row, "committed"),
        .first = jsontree_number(row, "first"),
        .end = jsontree_number(row, "end"),
        .stable = jsontree_number(row, "stable"),
        .found = jsontree_number(row, "found"),
        .before = jsontree_number(row, "before"),
        .wanted = -1};
    if (group->last == NULL) {
        group->offsets = offset;
    } else {
        group->last->next = offset;
    }
    group->last = offset;
    if (offset->end < 0) {
        (void)map_put(&answer->endless, group_change_key(answer->arena, row),
                      offset);
    }
}

/* ask()'s row, from any broker. Only the leader of a partition names its end.
 */
static void group_change_take_end(void *arg, const struct jsontree *row,
                                  struct str text)
{
    struct group_change_answer *answer = arg;
    int64_t end = jsontree_number(row, "end");
    struct group_offset *offset =
        end < 0
            ? NULL
            : map_find(&answer->endless, group_change_key(answer->arena, row));

    (void)text;
    if (offset != NULL && end > offset->end) {
        offset->first = jsontree_number(row, "first");
        offset->end = end;
        offset->stable = jsontree_number(row, "stable");
        offset->found = jsontree_number(row, "found");
    }
}

static void group_change_write_question(const struct group_change *change,
                                        const struct group_question *question,
                                        FILE *out)
{
    fputs("{\"verb\":\"group.offsets\",\"group\":", out);
    jsonwrite_text(out, question->group);
    if (question->topics_count > 0) {
        fputs(",\"topics\":", out);
        for (size_t i = 0; i < question->topics_count; i++) {
            fputc(i == 0 ? '[' : ',', out);
            jsonwrite_text(out, question->topics[i]);
        }
        fputc(']', out);
    }
    if (question->time_ms >= 0) {
        fprintf(out, ",\"time\":%" PRId64, question->time_ms);
    }
    if (change->kind == GROUP_CHANGE_UNDO) {
        fputs(",\"undo\":true", out);
    }
    fputc('}', out);
}

enum err group_change_ask(struct group_change *change,
                          const struct group_question *question,
                          struct group_changed **out, struct why *why)
{
    struct group_changed *group =
        ARENA_NEW(&change->arena, struct group_changed);
    struct group_change_answer answer = {.arena = &change->arena,
                                         .group = group};
    char *request = NULL;
    size_t bytes = 0;
    FILE *file = open_memstream(&request, &bytes);
    enum err err;

    must(file != NULL);
    group_change_write_question(change, question, file);
    must(fclose(file) == 0);
    group->name = question->group;
    if (change->last == NULL) {
        change->groups = group;
    } else {
        change->last->next = group;
    }
    change->last = group;
    *out = group;
    err = ask(change->folder, str_sub(request, bytes), group_change_take,
              &answer, why);
    if (!err && map_count(&answer.endless) > 0) {
        err = ask(
            change->folder,
            arena_printf(&change->arena, "{\"broker\":\"all\",%s", request + 1),
            group_change_take_end, &answer, why);
    }
    map_fini(&answer.endless);
    free(request); /* open_memstream()'s */
    return err;
}

enum err group_offset_choose(struct group_offset *offset, int64_t wanted,
                             struct why *why)
{
    if (offset->end < 0) {
        return why_set(why, ERR_LEADER_NOT_AVAILABLE,
                       "partition \"%.*s-%" PRId32 "\" is not open just now: "
                       "try again, or see `tidemark cluster status`",
                       STR_ARG(offset->topic), offset->partition);
    }
    offset->wanted = MIN(MAX(wanted, offset->first), offset->end);
    return ERR_NONE;
}

/* The offsets of one topic follow each other. */
static void group_change_write_group(const struct group_changed *group,
                                     FILE *out)
{
    struct str topic = STR_NULL;

    fputs("{\"group\":", out);
    jsonwrite_text(out, group->name);
    fputs(",\"topics\":[", out);
    for (const struct group_offset *o = group->offsets; o; o = o->next) {
        if (str_eq(topic, o->topic)) {
            fputc(',', out);
        } else {
            fputs(str_is_null(topic) ? "{\"topic\":" : "]},{\"topic\":", out);
            jsonwrite_text(out, o->topic);
            fputs(",\"offsets\":[", out);
            topic = o->topic;
        }
        fprintf(out, "[%" PRId32, o->partition);
        group_show_offset(out, ",", o->committed);
        group_show_offset(out, ",", o->wanted);
        fputc(']', out);
    }
    fputs(str_is_null(topic) ? "]}" : "]}]}", out);
}

static enum err group_change_send(const struct group_change *change,
                                  struct why *why)
{
    char *request = NULL;
    size_t bytes = 0;
    FILE *out = open_memstream(&request, &bytes);
    enum err err;

    must(out != NULL);
    fprintf(out, "{\"verb\":\"%s\"", group_change_verbs[change->kind]);
    ask_write_author(out);
    fputs(",\"groups\":", out);
    for (const struct group_changed *g = change->groups; g; g = g->next) {
        fputc(g == change->groups ? '[' : ',', out);
        group_change_write_group(g, out);
    }
    fputs("]}", out);
    must(fclose(out) == 0);
    err = ask(change->folder, str_sub(request, bytes), NULL, NULL, why);
    free(request); /* open_memstream()'s */
    return err;
}

/* Why one of the groups cannot change now; null: all can. */
static struct str group_change_refusal(const struct group_change *change)
{
    for (const struct group_changed *g = change->groups; g; g = g->next) {
        if (!str_is_null(g->refusal)) {
            return g->refusal;
        }
    }
    return STR_NULL;
}

static enum err group_change_check(const struct group_change *change,
                                   const struct group_sum *sum, struct why *why)
{
    struct str refusal = group_change_refusal(change);

    if (!str_is_null(refusal)) {
        return why_set(why, ERR_NON_EMPTY_GROUP, "%.*s", STR_ARG(refusal));
    }
    return sum->offsets > ASK_GROUP_OFFSETS_MAX
               ? why_set(why, ERR_TOO_LARGE,
                         "these are %" PRId64 " offsets, and at most %d can "
                         "change at once: do it in parts",
                         sum->offsets, ASK_GROUP_OFFSETS_MAX)
               : ERR_NONE;
}

/* Whether the change may be made; else *code says how the verb ends. */
static bool group_change_agree(struct group_change *change, int *code)
{
    const char *what = change->kind == GROUP_CHANGE_DELETE
                           ? "delete"
                           : "change the offsets of";

    if (args_has(change->args, "yes")) {
        return true;
    }
    if (!cli_can_ask()) {
        *code = args_misused(change->args->command,
                             "nothing was changed, as there is no terminal to "
                             "ask on: say --yes");
        return false;
    }
    fflush(stdout);
    if (!cli_confirm(arena_printf(&change->arena, "%s %s?", what,
                                  group_show_whose(change))
                         .ptr)) {
        fputs("nothing was changed\n", stderr);
        *code = ARGS_FAILED;
        return false;
    }
    return true;
}

/* It is done: says so, and how to take it back. */
static void group_change_tell(struct group_change *change)
{
    printf("%s %s; to take it back: tidemark group undo ",
           change->kind == GROUP_CHANGE_DELETE ? "deleted" : "changed",
           group_show_whose(change));
    if (change->groups->next == NULL) {
        struct str name = change->groups->name;
        struct arena arena = {0};

        fputs(name.len > 0 && name.ptr[0] == '-' ? "-- " : "", stdout);
        fputs(shell_word(&arena, name, "GROUP").ptr, stdout);
        arena_reset(&arena);
    } else {
        fputs("GROUP...", stdout);
    }
    putchar('\n');
}

int group_change_run(struct group_change *change)
{
    struct group_sum sum = group_show_count(change);
    bool json = args_has(change->args, "json");
    bool dry = args_has(change->args, "dry-run");
    struct why why = {{0}};
    enum err err = group_change_check(change, &sum, &why);
    int code = ARGS_DONE;

    if (err && !dry) {
        return cli_failed(&why);
    }
    if (!json) {
        group_show(change, &sum, stdout);
    } else if (!dry && !args_has(change->args, "yes")) {
        group_show(change, &sum, stderr);
    }
    if (!dry && (sum.changed > 0 || change->kind == GROUP_CHANGE_DELETE)) {
        if (!group_change_agree(change, &code)) {
            return code;
        }
        err = group_change_send(change, &why);
        if (!err && !json) {
            group_change_tell(change);
        }
    }
    if (json && (dry || !err)) {
        group_show_json(change);
    }
    return err ? cli_failed(&why) : ARGS_DONE;
}
