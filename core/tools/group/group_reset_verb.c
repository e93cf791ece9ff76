/* group_reset_verb.c - group reset: other offsets for a group.
 *
 * --to, --shift and --as-of choose an offset for each partition; --from-file
 * and --from-sql bring a list (offset_list.h), perhaps for several groups. */
#include "tools/cli/cli_private.h"
#include "tools/group/group_change.h"
#include "base/array.h"
#include "tools/group/offset_history.h"
#include "tools/group/offset_list.h"
#include "io/loop/cluster_time.h"
#include "tools/cli/print.h"
#include "tools/client/place.h"
#include "tools/sql/time_table.h"
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

/* The year 10000. A larger number is meant as "beyond the end". */
#define RESET_TIME_END INT64_C(253402300800000)

struct reset {
    struct cli cli;
    struct group_change change;
    struct str group; /* null: the list names groups */
    struct place to;
    int64_t shift;
    int64_t as_of_ms;
    int64_t partition; /* -1: all */
    int64_t outside; /* entries of the list that lie outside their partition */
    struct offset_entry first_outside;
};

/* Exactly one option must say where the group goes on. */
static void reset_check_how(struct cli *cli)
{
    static const char *const names[] = {"to", "shift", "as-of", "from-file",
                                        "from-sql"};
    const char *how = NULL;

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (!args_has(cli->args, names[i])) {
            continue;
        }
        if (how != NULL) {
            cli_misuse(cli, "--%s and --%s exclude each other", how, names[i]);
        }
        how = names[i];
    }
    if (how == NULL) {
        cli_misuse(
            cli, "say with --to where the group shall go on, e.g. --to first");
    }
}

static void reset_take_as_of(struct reset *reset, const char *text)
{
    int64_t now_ms = cluster_time_now_ms();
    struct place place;

    if (place_parse(text, now_ms, &place, NULL) || place.kind == PLACE_LAST ||
        place.number < (place.kind == PLACE_OFFSET ? PLACE_TIME_MIN : 0)) {
        cli_misuse(
            &reset->cli,
            "--as-of: expected a time such as '2026-11-25 02:00+01:00' or a "
            "duration such as 2h (ago), got \"%s\"",
            text);
    } else if (place.number > now_ms + TIME_CLOCKS_DIFFER_MS) {
        cli_misuse(&reset->cli, "--as-of: \"%s\" " TIME_IS_FUTURE, text);
    }
    reset->as_of_ms = place.number;
}

/* The options that only choose partitions of --to, --shift and --as-of. */
static void reset_options(struct reset *reset, bool from_list)
{
    struct cli *cli = &reset->cli;
    const struct args *args = cli->args;
    const char *to = args_value(args, "to");

    if (from_list && (args_has(args, "topic") || args_has(args, "partition"))) {
        cli_misuse(cli, "--topic and --partition go with --to, "
                        "--shift and --as-of; a list names its partitions");
    }
    if (!from_list && args->operand_count == 0) {
        cli_misuse(cli, "GROUP is missing");
    }
    if (to != NULL &&
        place_parse(to, (int64_t)time(NULL) * 1000, &reset->to, &cli->why)) {
        cli_misuse(cli, "--to: %s", cli->why.text);
    }
    if (args_has(args, "as-of")) {
        reset_take_as_of(reset, args_value(args, "as-of"));
    }
    reset->shift = cli_number(cli, "shift", -INT64_MAX / 2, INT64_MAX / 2, 0);
    reset->partition = cli_number(cli, "partition", 0, INT32_MAX, -1);
}

/* Leaves one partition in the group. */
static enum err reset_choose_partition(const struct reset *reset,
                                       struct group_changed *group,
                                       struct why *why)
{
    struct group_offset *found = NULL;

    for (struct group_offset *o = group->offsets; o != NULL; o = o->next) {
        if (o->partition != reset->partition) {
            continue;
        }
        if (found != NULL) {
            return why_set(why, ERR_INVALID,
                           "group \"%.*s\" has a partition %" PRId64
                           " in more than one topic: choose one with --topic",
                           STR_ARG(group->name), reset->partition);
        }
        found = o;
    }
    if (found == NULL) {
        return why_set(why, ERR_INVALID,
                       "group \"%.*s\" has no partition %" PRId64 "%s",
                       STR_ARG(group->name), reset->partition,
                       args_has(reset->cli.args, "topic")
                           ? ""
                           : " with an offset; name its topic with --topic");
    }
    found->next = NULL;
    group->offsets = found;
    return ERR_NONE;
}

/* What a number of 13 digits means: a time, unless a log is so long. */
static bool reset_is_time(const struct place *to,
                          const struct group_changed *group)
{
    for (const struct group_offset *o = group->offsets; o; o = o->next) {
        if (o->end >= to->number) {
            return false;
        }
    }
    return to->number >= PLACE_TIME_MIN;
}

/* The end as committed readers see it. Behind it, the group would get only a
 * part of an open transaction. */
static int64_t reset_end(const struct group_offset *offset)
{
    if (offset->stable < 0) {
        return offset->end;
    }
    fprintf(stderr,
            "note: \"%.*s-%" PRId32 "\" ends at offset %" PRId64 " for now, "
            "where an open transaction begins; its records are not skipped\n",
            STR_ARG(offset->topic), offset->partition, offset->stable);
    return offset->stable;
}

static int64_t reset_target(const struct place *to,
                            const struct group_offset *offset, bool is_time)
{
    if (to->kind == PLACE_LAST) {
        return reset_end(offset) - to->number;
    }
    if (to->kind == PLACE_OFFSET && !is_time) {
        return to->number;
    }
    if (to->number == PLACE_FIRST) {
        return offset->first;
    }
    return to->number == PLACE_END || offset->found < 0 ? reset_end(offset)
                                                        : offset->found;
}

static enum err reset_choose(const struct reset *reset,
                             struct group_changed *group, struct why *why)
{
    bool shifts = args_has(reset->cli.args, "shift");
    bool is_time = reset_is_time(&reset->to, group);
    enum err err = ERR_NONE;

    if (is_time && reset->to.kind != PLACE_LAST &&
        reset->to.number < RESET_TIME_END &&
        reset->to.number > cluster_time_now_ms() + TIME_CLOCKS_DIFFER_MS) {
        print_warning("the time of --to " TIME_IS_FUTURE);
    }
    for (struct group_offset *o = group->offsets; !err && o; o = o->next) {
        if (!shifts) {
            err = group_offset_choose(o, reset_target(&reset->to, o, is_time),
                                      why);
        } else if (o->committed < 0) {
            err = why_set(
                why, ERR_INVALID,
                "group \"%.*s\" has committed nothing for \"%.*s-%" PRId32
                "\" that could be shifted: use --to",
                STR_ARG(group->name), STR_ARG(o->topic), o->partition);
        } else {
            err = group_offset_choose(o, o->committed + reset->shift, why);
        }
    }
    return err;
}

/* The question for the topics of --topic. */
static struct group_question reset_question(const struct reset *reset)
{
    struct group_question question = {.group = reset->group, .time_ms = -1};

    group_question_take_topics(&question, reset->cli.args);
    return question;
}

/* Adds the group to the change, with the partitions that the options leave. */
static enum err reset_ask(struct reset *reset,
                          const struct group_question *question,
                          struct group_changed **out, struct why *why)
{
    enum err err = group_change_ask(&reset->change, question, out, why);

    if (!err && (*out)->offsets == NULL) {
        return why_set(why, ERR_GROUP_ID_NOT_FOUND,
                       (*out)->exists
                           ? "group \"%.*s\" has committed no offsets: say "
                             "with --topic what it shall read"
                           : "group \"%.*s\" does not exist; `tidemark group "
                             "list` shows all groups, --topic sets the offsets "
                             "of a new one",
                       STR_ARG(reset->group));
    }
    return err || reset->partition < 0
               ? err
               : reset_choose_partition(reset, *out, why);
}

/* Asks with a change of its own, so that the group does not become a part of
 * the reset. */
static enum err reset_probe(struct reset *reset,
                            const struct group_question *question,
                            struct arena *arena, struct group_changed **out,
                            struct why *why)
{
    struct group_change probe = {.cli = &reset->cli, .arena = arena};

    return group_change_ask(&probe, question, out, why);
}

/* --to and --shift */
static enum err reset_plan(struct reset *reset, struct why *why)
{
    struct group_question question = reset_question(reset);
    struct group_changed *group;
    enum err err;

    if (reset->to.kind == PLACE_OFFSET ? reset->to.number >= PLACE_TIME_MIN
                                       : reset->to.kind == PLACE_TIME) {
        question.time_ms = reset->to.number; /* below 0: nothing to search */
    }
    question.lists_unread = args_has(reset->cli.args, "to");
    err = reset_ask(reset, &question, &group, why);
    return err ? err : reset_choose(reset, group, why);
}

/* Names the topics that the group read then, or has offsets in now. */
static enum err reset_list_topics(struct reset *reset,
                                  const struct offset_history *history,
                                  struct group_question *question,
                                  struct why *why)
{
    struct arena *arena = reset->change.arena;
    struct str *names = NULL;
    struct group_changed *now;
    enum err err = reset_probe(reset, question, arena, &now, why);

    for (const struct past_topic *t = history->topics; t; t = t->next) {
        if (t->fate == TOPIC_WAS_DELETED) {
            fprintf(stderr, "note: skipped \"%.*s\", which was deleted since\n",
                    STR_ARG(t->name));
        } else {
            *ARRAY_PUSH_LEAN(arena, names, question->topics_count) = t->name;
        }
    }
    for (const struct group_offset *o = now->offsets; o; o = o->next) {
        if ((o->next == NULL || !str_eq(o->topic, o->next->topic)) &&
            offset_history_find_topic(history, o->topic) == NULL) {
            *ARRAY_PUSH_LEAN(arena, names, question->topics_count) = o->topic;
        }
    }
    question->topics = names;
    return err;
}

/* then: the partition's offset in the sample; -1: it had none. */
static enum err reset_choose_past(const struct past_topic *topic, int64_t then,
                                  struct group_offset *o, struct why *why)
{
    enum err err = group_offset_choose(o, then, why);

    if (!err && topic != NULL && topic->fate != TOPIC_IS_SAME) {
        return why_set(
            why, ERR_INVALID,
            "topic \"%.*s\" was deleted and created again since "
            "then, so its old offsets mean nothing; choose the other "
            "topics with --topic, and reset this one with --to",
            STR_ARG(o->topic));
    }
    if (!err && then >= 0 && o->wanted != then) {
        return why_set(why, ERR_OFFSET_OUT_OF_RANGE,
                       "the group was at offset %" PRId64 " of \"%.*s-%" PRId32
                       "\", but %s %" PRId64
                       "; reset that partition with --to, "
                       "and choose the others with --topic and --partition",
                       then, STR_ARG(o->topic), o->partition,
                       then < o->first ? "its records were deleted up to offset"
                                       : "the partition ends at offset",
                       o->wanted);
    }
    return err;
}

/* to_start: the partitions that had no offset then. */
static void reset_tell_past(const struct offset_history *history,
                            int64_t to_start, bool is_trimmed)
{
    char time[PRINT_TIME_BYTES];

    fprintf(stderr, "note: %s the sample at %s, the last one up to that time\n",
            history->topics == NULL ? "the group did not read any topic in"
                                    : "these are the offsets of",
            print_time(history->at_ms, time));
    if (to_start > 0) {
        fprintf(stderr,
                "note: %" PRId64 " partition%s had no offset then, and so go%s "
                "to the start%s\n",
                to_start, to_start == 1 ? "" : "s", to_start == 1 ? "es" : "",
                is_trimmed ? "; older records are deleted already" : "");
    }
}

/* A partition that the group read neither then nor now stays as it is. */
static enum err reset_choose_all_past(const struct reset *reset,
                                      const struct offset_history *history,
                                      struct group_changed *group,
                                      struct why *why)
{
    bool is_named = args_has(reset->cli.args, "topic") || reset->partition >= 0;
    struct group_offset **place = &group->offsets;
    int64_t to_start = 0;
    bool is_trimmed = false;
    enum err err = ERR_NONE;

    while (!err && *place != NULL) {
        struct group_offset *o = *place;
        const struct past_topic *topic =
            offset_history_find_topic(history, o->topic);
        const int64_t *then = past_topic_find(topic, o->partition);

        err = reset_choose_past(topic, then == NULL ? -1 : *then, o, why);
        if (then == NULL && o->committed < 0 && !is_named &&
            !offset_history_is_uncommitted(history, o->topic, o->partition)) {
            *place = o->next;
        } else {
            to_start += then == NULL || *then < 0;
            is_trimmed |= (then == NULL || *then < 0) && o->first > 0;
            place = &o->next;
        }
    }
    if (!err) {
        reset_tell_past(history, to_start, is_trimmed);
    }
    return err;
}

/* --as-of */
static enum err reset_plan_past(struct reset *reset, struct why *why)
{
    struct offset_history history = {.arena = reset->change.arena};
    struct group_question question = reset_question(reset);
    struct group_changed *group;
    enum err err = offset_history_read(&history, reset->cli.place, reset->group,
                                       reset->as_of_ms, why);

    if (err == ERR_INVALID && strstr(why->text, "lag_history ") == why->text) {
        err = why_set(
            why, err,
            "--as-of: %s. Choose a time with samples; --to would go by the "
            "times of the records, and skip the backlog of that moment",
            arena_str(history.arena, str_of(why->text)).ptr);
    }
    if (!err && question.topics_count == 0) {
        err = reset_list_topics(reset, &history, &question, why);
    }
    err = err ? err : reset_ask(reset, &question, &group, why);
    err = err ? err : reset_choose_all_past(reset, &history, group, why);
    offset_history_fini(&history);
    return err;
}

/* Sets the offsets that the list names in a group, and takes the others out.
 * Both are sorted alike. */
static enum err reset_take(struct reset *reset, struct offset_list *list,
                           struct group_changed *group,
                           const struct offset_entry *entry, size_t count,
                           struct why *why)
{
    struct group_offset **place = &group->offsets;
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < count; i++) {
        struct group_offset *offset = *place;

        while (offset != NULL && (!str_eq(offset->topic, entry[i].topic) ||
                                  offset->partition != entry[i].partition)) {
            offset = offset->next;
        }
        if (offset == NULL) {
            return why_set(why, ERR_INVALID,
                           "%s %" PRId64 ": topic \"%.*s\" has no partition "
                           "%" PRId32,
                           list->place, entry[i].number,
                           STR_ARG(entry[i].topic), entry[i].partition);
        }
        if (entry[i].is_null && offset->committed >= 0) {
            return why_set(why, ERR_INVALID,
                           "--from-sql: row %" PRId64
                           ": the offset is NULL; to keep the committed "
                           "offset, add `where offset is not null`",
                           entry[i].number);
        }
        if (entry[i].is_null) {
            list->skipped++;
            continue;
        }
        err = group_offset_choose(offset, entry[i].offset, why);
        if (offset->wanted != entry[i].offset && reset->outside++ == 0) {
            reset->first_outside = entry[i];
        }
        *place = offset;
        place = &offset->next;
    }
    *place = NULL;
    return err;
}

/* The entries of one group. */
static enum err reset_plan_group(struct reset *reset, struct offset_list *list,
                                 const struct offset_entry *entry, size_t count,
                                 struct why *why)
{
    struct str *topics =
        arena_array(reset->change.arena, count, sizeof(*topics));
    struct group_question question = {
        .group = entry->group, .topics = topics, .time_ms = -1};
    struct group_changed *group;
    enum err err;

    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !str_eq(entry[i - 1].topic, entry[i].topic)) {
            topics[question.topics_count++] = entry[i].topic;
        }
    }
    err = group_change_ask(&reset->change, &question, &group, why);
    return err ? err : reset_take(reset, list, group, entry, count, why);
}

/* struct offset_list's has_group */
static enum err reset_has_group(void *arg, struct str name, bool *exists,
                                struct why *why)
{
    struct arena arena = {0};
    struct group_changed *group;
    enum err err =
        reset_probe(arg, &(struct group_question){.group = name, .time_ms = -1},
                    &arena, &group, why);

    *exists = !err && group->exists;
    arena_reset(&arena);
    return err;
}

/* Says what the preview does not show: a name that was changed by accident
 * looks like any group without commits. */
static void reset_tell_notes(const struct reset *reset,
                             const struct offset_list *list)
{
    for (const struct group_changed *g = reset->change.groups; g; g = g->next) {
        if (!g->exists) {
            fputs("note: the group \"", stderr);
            print_field(stderr, g->name);
            fputs("\" does not exist, so the reset creates it\n", stderr);
        }
    }
    if (reset->outside > 0) {
        fprintf(stderr,
                "note: %" PRId64 " offset%s outside the stored records, such "
                "as %" PRId64 " in %s %" PRId64 "; the reset uses the start "
                "or the end of the partition instead\n",
                reset->outside, reset->outside == 1 ? " is" : "s are",
                reset->first_outside.offset, list->place,
                reset->first_outside.number);
    }
    if (list->skipped > 0) {
        fprintf(stderr, "note: skipped %" PRId64 " row%s without an offset\n",
                list->skipped, list->skipped == 1 ? "" : "s");
    }
}

/* --from-file and --from-sql */
static enum err reset_plan_list(struct reset *reset, struct why *why)
{
    struct offset_list list = {.arena = reset->change.arena,
                               .group = reset->group,
                               .has_group = reset_has_group,
                               .arg = reset};
    const char *file = args_value(reset->cli.args, "from-file");
    enum err err =
        file != NULL
            ? offset_list_read(&list, file, why)
            : offset_list_query(&list, reset->cli.place,
                                args_value(reset->cli.args, "from-sql"), why);
    size_t end;

    for (size_t at = 0; !err && at < list.count; at = end) {
        for (end = at + 1; end < list.count &&
                           str_eq(list.items[at].group, list.items[end].group);
             end++) {
        }
        err = reset_plan_group(reset, &list, &list.items[at], end - at, why);
    }
    if (!err) {
        reset_tell_notes(reset, &list);
    }
    offset_list_free(&list);
    return err;
}

/* Without an offset, a consumer's auto.offset.reset decides whether it would
 * have read a record. So the preview does not count it as skipped. */
static void reset_tell_uncounted(const struct group_change *change)
{
    int64_t count = 0;

    for (const struct group_changed *g = change->groups; g; g = g->next) {
        for (const struct group_offset *o = g->offsets; o; o = o->next) {
            count += g->exists && o->committed < 0 ? o->wanted - o->first : 0;
        }
    }
    if (count > 0) {
        fprintf(stderr,
                "note: the reset also skips %" PRId64 " record%s in partitions "
                "without a committed offset\n",
                count, count == 1 ? "" : "s");
    }
}

/* Whether the group will be at the first record of all its partitions.
 * whole: all of them; both lists are sorted alike. */
static bool reset_reaches_start(const struct group_changed *group,
                                const struct group_changed *whole)
{
    const struct group_offset *moved = group->offsets;

    for (const struct group_offset *o = whole->offsets; o; o = o->next) {
        int order = -1;

        while (moved != NULL) {
            order = str_cmp(moved->topic, o->topic);
            order = order != 0 ? order : moved->partition - o->partition;
            if (order >= 0) {
                break;
            }
            moved = moved->next;
        }
        if (order == 0 ? moved->wanted > moved->first
                       : o->committed > o->first) {
            return false;
        }
    }
    return true;
}

/* A pipeline clears its state only at the start of all its sources. After any
 * other rewind, its worker would stop. */
static enum err reset_check_state(struct reset *reset, struct why *why)
{
    struct arena *arena = reset->change.arena;
    enum err err = ERR_NONE;

    for (const struct group_changed *g = reset->change.groups; !err && g;
         g = g->next) {
        struct group_question question = {
            .group = g->name, .lists_unread = true, .time_ms = -1};
        struct group_changed *whole;

        if (!g->has_state || !group_change_rewinds(g)) {
            continue;
        }
        err = reset_probe(reset, &question, arena, &whole, why);
        if (!err && !reset_reaches_start(g, whole)) {
            err =
                why_set(why, ERR_INVALID,
                        "pipeline \"%.*s\" has state, which would count these "
                        "records twice: reset all its sources with `tidemark "
                        "group reset %.*s --to first`, which clears the state",
                        STR_ARG(g->pipeline), STR_ARG(g->name));
        }
    }
    return err;
}

int group_verb_reset(const struct args *args)
{
    struct reset reset = {.cli.args = args,
                          .change = {.cli = &reset.cli,
                                     .kind = GROUP_CHANGE_RESET,
                                     .arena = args->arena},
                          .group = args->operand_count > 0
                                       ? str_of(args->operands[0])
                                       : STR_NULL};
    struct cli *cli = &reset.cli;
    bool from_list = args_has(args, "from-file") || args_has(args, "from-sql");

    reset_check_how(cli);
    reset_options(&reset, from_list);
    if (cli_find_place(cli) &&
        cli_check(cli, from_list ? reset_plan_list(&reset, &cli->why)
                       : args_has(args, "as-of")
                           ? reset_plan_past(&reset, &cli->why)
                           : reset_plan(&reset, &cli->why)) &&
        cli_check(cli, reset_check_state(&reset, &cli->why))) {
        reset_tell_uncounted(&reset.change);
        group_change_run(&reset.change);
    }
    return cli_end(cli);
}
