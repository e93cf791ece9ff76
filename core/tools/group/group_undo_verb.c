/* group_undo_verb.c - group undo, delete. */
#include "tools/cli/cli_private.h"
#include "tools/group/group_change.h"
#include "tools/group/group_unused.h"
#include "tools/cli/print.h"
#include <inttypes.h>

/* What the broker remembers, for people. */
static void group_undo_tell(const struct group_change *change,
                            const struct group_changed *group)
{
    FILE *out = args_has(change->cli->args, "json") ? stderr : stdout;
    char text[PRINT_TIME_BYTES];

    fputs("the last change of group \"", out);
    print_field(out, group->name);
    fprintf(out, "\" is the %s of %s\n",
            str_eq(group->last_change, STR_LIT("delete"))
                ? "deletion"
                : group->last_change.ptr,
            print_time(group->changed_at_ms, text));
    if (group->lost > 0) {
        fprintf(out,
                "%" PRId64 " of its offsets cannot come back: their topics "
                "are deleted\n",
                group->lost);
    }
}

static enum err group_undo_plan(struct group_change *change, const char *name,
                                struct why *why)
{
    struct group_question question = {.group = str_of(name), .time_ms = -1};
    struct group_changed *group;
    enum err err = group_change_ask(change, &question, &group, why);

    if (!err && str_is_null(group->last_change)) {
        return why_set(why, ERR_NOT_FOUND,
                       "group \"%s\": no reset, undo or deletion is known that "
                       "could be undone",
                       name);
    }
    if (!err) {
        group_undo_tell(change, group);
    }
    for (struct group_offset *offset = err ? NULL : group->offsets;
         !err && offset != NULL; offset = offset->next) {
        if (offset->before >= 0) {
            err = group_offset_choose(offset, offset->before, why);
        }
        /* A worker must meet deleted offsets, to report them as lost work. */
        if (offset->committed < 0 && !str_is_null(group->pipeline)) {
            offset->wanted = MIN(offset->wanted, offset->before);
        }
    }
    return err;
}

/* Leaves the committed offsets in the list; each topic must have one. */
static enum err group_delete_choose(struct group_changed *group,
                                    const struct group_question *question,
                                    struct why *why)
{
    for (struct group_offset **at = &group->offsets; *at != NULL;) {
        if ((*at)->committed < 0) {
            *at = (*at)->next;
        } else {
            at = &(*at)->next;
        }
    }
    for (size_t i = 0; i < question->topics_count; i++) {
        const struct group_offset *o = group->offsets;

        while (o != NULL && !str_eq(o->topic, question->topics[i])) {
            o = o->next;
        }
        if (o == NULL) {
            return why_set(why, ERR_NOT_FOUND,
                           "group \"%.*s\" has no offset in topic \"%.*s\"; "
                           "`tidemark group describe` shows its topics",
                           STR_ARG(group->name), STR_ARG(question->topics[i]));
        }
    }
    return ERR_NONE;
}

static enum err group_delete_plan(struct group_change *change, const char *name,
                                  struct why *why)
{
    struct group_question question = {.group = str_of(name), .time_ms = -1};
    struct group_changed *group;
    enum err err;

    group_question_take_topics(&question, change->cli->args);
    err = group_change_ask(change, &question, &group, why);
    if (!err && !group->exists) {
        return why_set(why, ERR_GROUP_ID_NOT_FOUND,
                       "group \"%s\" does not exist; `tidemark group list` "
                       "shows all groups",
                       name);
    }
    return err || question.topics_count == 0
               ? err
               : group_delete_choose(group, &question, why);
}

/* Plans all groups, then changes them together. */
static int group_undo_run(const struct args *args, enum group_change_kind kind,
                          enum err (*plan)(struct group_change *change,
                                           const char *name, struct why *why))
{
    struct cli cli = {.args = args};
    struct group_change change = {
        .cli = &cli, .kind = kind, .arena = args->arena};
    bool is_planned = cli_find_place(&cli);

    for (size_t i = 0; is_planned && i < args->operand_count; i++) {
        is_planned =
            cli_check(&cli, plan(&change, args->operands[i], &cli.why));
    }
    if (is_planned) {
        group_change_run(&change);
    }
    return cli_end(&cli);
}

int group_verb_undo(const struct args *args)
{
    return group_undo_run(args, GROUP_CHANGE_UNDO, group_undo_plan);
}

int group_verb_delete(const struct args *args)
{
    struct cli cli = {.args = args};

    if (args_has(args, "unused")) {
        return group_unused_delete(args);
    }
    if (args->operand_count == 0) {
        cli_misuse(&cli, "GROUP is missing: name one, or give --unused 30d");
        return cli_end(&cli);
    }
    return group_undo_run(args,
                          args_has(args, "topic") ? GROUP_CHANGE_DELETE_OFFSETS
                                                  : GROUP_CHANGE_DELETE,
                          group_delete_plan);
}
