/* group_change.c - see group_change.h. */
#include "tools/group/group_change.h"

#include "base/escape.h"
#include "base/memtext.h"
#include "tools/client/ask.h"
#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/shell_word.h"
#include "metadata/model/pipeline_core.h"
#include "tools/group/group_show.h"
#include "tools/cli/print.h"
#include <inttypes.h>

static const char *const group_change_verbs[] = {
    [GROUP_CHANGE_RESET] = "group.reset",
    [GROUP_CHANGE_UNDO] = "group.undo",
    [GROUP_CHANGE_DELETE] = "group.delete",
    [GROUP_CHANGE_DELETE_OFFSETS] = "group.delete_offsets",
};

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
    group->pipeline =
        arena_str(answer->arena, jsontree_member(row, "pipeline")->text);
    group->has_state = jsontree_member(row, "has_state")->whole != 0;
    group->refusal =
        arena_str(answer->arena, jsontree_member(row, "refusal")->text);
    group->last_change =
        arena_str(answer->arena, jsontree_member(row, "last_change")->text);
    group->changed_at_ms = jsontree_number(row, "changed_at");
    group->lost = jsontree_number(row, "lost");
    group->lone_commit_ms = jsontree_number(row, "lone_commit_ms");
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
        .queue_next = jsontree_number(row, "queue_next"),
        .first = jsontree_number(row, "first"),
        .end = jsontree_number(row, "end"),
        .stable = jsontree_number(row, "stable"),
        .barrier = jsontree_number(row, "barrier"),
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

static struct str group_change_request(const struct group_change *change,
                                       const struct group_question *question,
                                       bool asks_all)
{
    return JSON_PRINT(
        change->arena, JSON_IF(asks_all, JSON_WORD("broker", "all")),
        JSON_WORD("verb", "group.offsets"), JSON_TEXT("group", question->group),
        JSON_IF(question->topics_count > 0,
                JSON_TEXTS("topics", question->topics, question->topics_count)),
        JSON_IF(question->lists_unread, JSON_BOOL("unread", true)),
        JSON_IF(question->time_ms >= 0, JSON_NUMBER("time", question->time_ms)),
        JSON_IF(change->kind == GROUP_CHANGE_UNDO, JSON_BOOL("undo", true)),
        JSON_IF(change->kind == GROUP_CHANGE_DELETE_OFFSETS,
                JSON_BOOL("delete", true)));
}

void group_question_take_topics(struct group_question *question,
                                const struct args *args)
{
    const char *const *topics =
        args_values(args, "topic", &question->topics_count);
    struct str *names =
        arena_array(args->arena, question->topics_count, sizeof(*names));

    for (size_t i = 0; i < question->topics_count; i++) {
        names[i] = str_of(topics[i]);
    }
    question->topics = names;
}

enum err group_change_ask(struct group_change *change,
                          const struct group_question *question,
                          struct group_changed **out, struct why *why)
{
    struct group_changed *group =
        ARENA_NEW(change->arena, struct group_changed);
    struct group_change_answer answer = {.arena = change->arena,
                                         .group = group};
    enum err err;

    group->name = question->group;
    group->lone_commit_ms = -1;
    if (change->last == NULL) {
        change->groups = group;
    } else {
        change->last->next = group;
    }
    change->last = group;
    *out = group;
    err = ask(change->cli->place, group_change_request(change, question, false),
              group_change_take, &answer, why);
    if (!err && map_count(&answer.endless) > 0) {
        err = ask(change->cli->place,
                  group_change_request(change, question, true),
                  group_change_take_end, &answer, why);
    }
    map_fini(&answer.endless);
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

/* The offsets of one topic follow each other. Returns the next topic's first.
 */
static const struct group_offset *
group_change_write_topic(struct json *topics, const struct group_offset *first)
{
    struct json topic = jsonwrite_object(topics, NULL);
    const struct group_offset *o = first;
    struct json offsets;

    JSON_ADD(&topic, JSON_TEXT("topic", first->topic));
    offsets = jsonwrite_array(&topic, "offsets");
    for (; o != NULL && str_eq(o->topic, first->topic); o = o->next) {
        JSON_ADD(&offsets,
                 JSON_ARRAY(NULL, JSON_NUMBER(NULL, o->partition),
                            JSON_NUMBER_OR_NULL(NULL, MAX(o->committed, -1)),
                            JSON_NUMBER_OR_NULL(NULL, o->wanted)));
    }
    jsonwrite_end(&offsets);
    jsonwrite_end(&topic);
    return o;
}

static void group_change_write_group(struct json *groups,
                                     const struct group_changed *group)
{
    struct json object = jsonwrite_object(groups, NULL);
    struct json topics;

    JSON_ADD(&object, JSON_TEXT("group", group->name));
    topics = jsonwrite_array(&object, "topics");
    for (const struct group_offset *o = group->offsets; o != NULL;) {
        o = group_change_write_topic(&topics, o);
    }
    jsonwrite_end(&topics);
    jsonwrite_end(&object);
}

static enum err group_change_send(const struct group_change *change,
                                  struct why *why)
{
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text),
                   JSON_WORD("verb", group_change_verbs[change->kind]));
    struct json groups;
    enum err err;

    ask_write_author(&request);
    groups = jsonwrite_array(&request, "groups");
    for (const struct group_changed *g = change->groups; g; g = g->next) {
        group_change_write_group(&groups, g);
    }
    jsonwrite_end(&groups);
    jsonwrite_end(&request);
    err = ask(change->cli->place, memtext_get(&text), NULL, NULL, why);
    memtext_free(&text);
    return err != ERR_UNKNOWN_VERB
               ? err
               : why_set(why, err,
                         "nothing was changed, because this broker or "
                         "the controller runs an older version: upgrade it");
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

static bool group_change_agree(struct group_change *change)
{
    const char *what = change->kind == GROUP_CHANGE_DELETE ? "delete"
                       : change->kind == GROUP_CHANGE_DELETE_OFFSETS
                           ? "delete these offsets of"
                           : "change the offsets of";

    return cli_agree(
        change->cli, "nothing was changed",
        arena_printf(change->arena, "%s %s?", what, group_show_whose(change))
            .ptr);
}

/* It is done: says so, and how to take it back. */
static void group_change_tell(struct group_change *change)
{
    printf("%s %s; to take it back: tidemark group undo ",
           change->kind == GROUP_CHANGE_DELETE ? "deleted"
           : change->kind == GROUP_CHANGE_DELETE_OFFSETS
               ? "deleted these offsets of"
               : "changed",
           group_show_whose(change));
    if (change->groups->next == NULL) {
        struct str name = change->groups->name;

        fputs(name.len > 0 && name.ptr[0] == '-' ? "-- " : "", stdout);
        fputs(shell_word(change->arena, name, "GROUP").ptr, stdout);
    } else {
        fputs("GROUP...", stdout);
    }
    putchar('\n');
}

bool group_change_rewinds(const struct group_changed *group)
{
    for (const struct group_offset *o = group->offsets; o; o = o->next) {
        if (o->wanted >= 0 && o->wanted < o->committed) {
            return true;
        }
    }
    return false;
}

static void group_change_note_rewind(const struct group_changed *group,
                                     struct arena *arena, FILE *out)
{
    print_text(out,
               arena_printf(arena,
                            "note: pipeline \"%.*s\" writes its output again, "
                            "so the consumers and "
                            "pipelines that read its targets get it twice\n",
                            STR_ARG(group->pipeline)));
    if (group->has_state) {
        fputs("note: it clears its state when it resumes\n", out);
    }
}

/* Warns once if the group would read across a change of the partitioning. */
static void group_change_warn_of_order(const struct group_changed *group,
                                       struct arena *arena, FILE *out)
{
    for (const struct group_offset *o = group->offsets; o; o = o->next) {
        if (o->wanted >= 0 && MAX(o->wanted, o->first) < o->barrier &&
            (o->committed < 0 || o->wanted < o->committed)) {
            print_text(
                out, arena_printf(arena,
                                  "warning: the keys of topic \"%.*s\" moved "
                                  "at offset %" PRId64 " of partition %" PRId32
                                  ", so group \"%.*s\" may get some keys "
                                  "out of order\n",
                                  STR_ARG(o->topic), o->barrier, o->partition,
                                  STR_ARG(group->name)));
            return;
        }
    }
}

static void group_change_warn_of_reader(const struct group_changed *group,
                                        struct arena *arena, FILE *out)
{
    print_text(out,
               arena_printf(arena,
                            "warning: a consumer of group \"%.*s\" committed "
                            "%" PRId64 " s ago without being a member. If it "
                            "still runs, stop it first, or its next commit "
                            "undoes this change\n",
                            STR_ARG(escape_text(arena, group->name)),
                            group->lone_commit_ms / 1000));
}

static void group_change_warn(const struct group_change *change, FILE *out)
{
    for (const struct group_changed *g = change->groups; g; g = g->next) {
        if (change->kind == GROUP_CHANGE_RESET && !str_is_null(g->pipeline) &&
            group_change_rewinds(g)) {
            group_change_note_rewind(g, change->arena, out);
        }
        group_change_warn_of_order(g, change->arena, out);
        if (g->lone_commit_ms >= 0) {
            group_change_warn_of_reader(g, change->arena, out);
        }
        if (group_change_deletes(change) && !str_is_null(g->pipeline)) {
            print_text(
                out,
                arena_printf(
                    change->arena,
                    "warning: pipeline \"%.*s\" still uses its group. Without "
                    "the offsets it stops, or continues where its state ends. "
                    "To rewind it, use `tidemark group reset`\n",
                    STR_ARG(g->pipeline)));
        }
    }
}

void group_change_run(struct group_change *change)
{
    struct cli *cli = change->cli;
    struct group_sum sum = group_show_count(change);
    bool json = args_has(cli->args, "json");
    bool dry = args_has(cli->args, "dry-run");
    enum err err = group_change_check(change, &sum, &cli->why);

    if (!dry && !cli_check(cli, err)) {
        return;
    }
    if (!json) {
        group_show(change, &sum, stdout);
    } else if (!dry && cli_must_ask(cli)) {
        group_show(change, &sum, stderr);
    }
    group_change_warn(change, json ? stderr : stdout);
    if (!dry && (sum.changed > 0 || change->kind == GROUP_CHANGE_DELETE)) {
        if (!group_change_agree(change)) {
            return;
        }
        err = group_change_send(change, &cli->why);
        if (!err && !json) {
            group_change_tell(change);
        }
    }
    if (json && (dry || !err)) {
        group_show_json(change);
    }
    cli_check(cli, err);
}
