/* problems.c - gathers the problems of this broker, and lists them. */
#include "admin/problems.h"

#include "admin/live.h"

static void (*const problems_sources[])(struct problems *problems) = {
    problems_find_conflicts,     problems_find_damaged_metadata,
    problems_find_damage,        problems_find_plugins,
    problems_find_held_wal,      problems_find_forks,
    problems_find_old_secret,    problems_find_awaited_disks,
    problems_find_diverged_peer,
};

static const struct {
    const char *name;
    bool is_fatal; /* `cluster status` exits with 1 */
} problem_kinds[PROBLEM_KINDS] = {
    [PROBLEM_LOST] = {"lost", true},
    [PROBLEM_CONFLICT] = {"conflict", true},
    [PROBLEM_METADATA] = {"metadata", true},
    [PROBLEM_DAMAGED] = {"damaged", false},
    [PROBLEM_PLUGIN] = {"plugin", false},
    [PROBLEM_FOLDER] = {"folder", false},
    [PROBLEM_WAL] = {"wal", false},
    [PROBLEM_SECRET] = {"secret", false},
};

const char *problem_kind_name(enum problem_kind kind)
{
    return problem_kinds[kind].name;
}

void problems_gather(struct problems *problems,
                     const struct admin_options *options, struct arena *arena)
{
    *problems = (struct problems){
        .options = options, .arena = arena, .end = &problems->first};
    for (size_t i = 0; i < ARRAY_COUNT(problems_sources); i++) {
        problems_sources[i](problems);
    }
}

static bool problems_write_row(struct admin_call *call)
{
    struct problems *problems = call->own;
    const struct problem *p = problems->first;
    bool has_offsets = p != NULL && p->to > p->from;

    if (p == NULL) {
        return false;
    }
    problems->first = p->next;
    live_text(call, "{\"problem\":", str_of(problem_kind_name(p->kind)));
    live_text(call, ",\"topic\":", p->topic);
    live_number(call,
                ",\"partition\":", str_is_null(p->topic) ? -1 : p->partition);
    live_number(call, ",\"first_offset\":", has_offsets ? p->from : -1);
    live_number(call, ",\"last_offset\":", has_offsets ? p->to - 1 : -1);
    live_text(call, ",\"text\":", p->text);
    live_text(call, ",\"remedy\":", p->remedy);
    live_number(call, ",\"of_kind\":", problems->counts[p->kind]);
    fprintf(call->out, ",\"fatal\":%s}",
            problem_kinds[p->kind].is_fatal ? "true" : "false");
    admin_end_row(call);
    return true;
}

void live_problems(struct admin_call *call)
{
    struct problems *problems = ARENA_NEW(&call->arena, struct problems);

    problems_gather(problems, call->options, &call->arena);
    call->own = problems;
    admin_rows(call, problems_write_row, admin_done);
}
