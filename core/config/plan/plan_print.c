/* plan_print.c - see plan_print.h.
 *
 * A loop in the config can give many topics the same error or the same edited
 * script. Both are printed once. */
#include "config/plan/plan_print.h"

#include "base/streams.h"
#include "config/plan/alert_plan_write.h"
#include "config/plan/plan_private.h"
#include "config/plan/plan_text.h"
#include "config/plan/policy_text.h"
#include "plugin/lua/value.h"

enum {
    PRINT_WHAT_MAX = 44, /* a longer name moves only its own line */
    PRINT_UNMANAGED_LINES = 20,
};

struct print_line {
    struct plan_line line;
    struct str details;   /* whole lines; may be null */
    bool has_own_details; /* they are printed even if another line has them */
    size_t repeats;       /* further topics with this error */
    struct print_line *next;
};

/* The lines of one topic, or of the assignors. */
struct print_group {
    struct print_line *first;
    struct print_line *last;
    struct print_group *next; /* in the order of printing */
    bool is_listed;
};

struct printer {
    struct arena arena;
    struct map groups;  /* by topic */
    struct map errors;  /* lines, by place and text */
    struct map details; /* lines, by their details */
    struct print_group *first;
    struct print_group **end;
    const struct plan_item *item; /* that is being told */
    int width;
    size_t unmanaged;
};

static struct print_group *print_find_group(struct printer *p, struct str topic)
{
    struct print_group *group = map_find(&p->groups, topic);

    if (group == NULL) {
        group = ARENA_NEW(&p->arena, struct print_group);
        (void)map_put(&p->groups, topic, group);
    }
    return group;
}

/* True: an earlier line has this error of the same declaration, and counts it.
 */
static bool print_is_repeat(struct printer *p, struct print_line *line)
{
    const struct plan_item *item = p->item;
    struct print_line *first;
    struct str key;

    if (item->kind != PLAN_ERROR || item->file == NULL) {
        return false;
    }
    key = arena_printf(&p->arena, "%s:%d: %.*s", item->file, item->line,
                       STR_ARG(line->line.text));
    first = map_find(&p->errors, key);
    if (first == NULL) {
        (void)map_put(&p->errors, key, line);
        return false;
    }
    first->repeats++;
    return true;
}

/* plan_tell()'s each */
static void print_take(void *arg, const struct plan_line *told)
{
    struct printer *p = arg;
    struct print_group *group = print_find_group(p, p->item->name);
    struct print_line *line = ARENA_NEW(&p->arena, struct print_line);

    line->line = *told;
    if ((told->mark == '?' && ++p->unmanaged > PRINT_UNMANAGED_LINES) ||
        print_is_repeat(p, line)) {
        return;
    }
    if (p->item->kind != PLAN_ERROR && told->mark != '-' &&
        told->mark != PLAN_MARK_WARNING) {
        struct arena scratch = {0};

        line->details =
            arena_str(&p->arena, plan_details_text(p->item, &scratch));
        arena_reset(&scratch);
    }
    /* The serializers of a new topic are stored before it is created. */
    if (p->item->kind == PLAN_CREATE && group->first != NULL) {
        line->next = group->first;
        group->first = line;
    } else {
        *(group->last == NULL ? &group->first : &group->last->next) = line;
        group->last = line;
    }
    p->width = MIN(MAX(p->width, (int)told->what.len), PRINT_WHAT_MAX);
}

static void print_list_group(struct printer *p, struct str topic)
{
    struct print_group *group = print_find_group(p, topic);

    if (!group->is_listed) {
        group->is_listed = true;
        *p->end = group;
        p->end = &group->next;
    }
}

static const char *print_colour(char mark)
{
    return mark == '+'   ? "\033[32m"
           : mark == '~' ? "\033[33m"
           : mark == '?' ? "\033[2m"
                         : "\033[31m";
}

static void print_details(struct printer *p, struct print_line *line, FILE *out)
{
    const struct print_line *first = map_find(&p->details, line->details);

    if (first == NULL || line->has_own_details) {
        (void)map_put(&p->details, line->details, line);
        fprintf(out, "%.*s", STR_ARG(line->details));
    } else {
        fprintf(out, "      the same differences as in %.*s\n",
                STR_ARG(first->line.what));
    }
}

static void print_one(struct printer *p, struct print_line *at,
                      bool has_colours, FILE *out)
{
    const struct plan_line *line = &at->line;

    if (has_colours) {
        streams_control(out, print_colour(line->mark));
    }
    fprintf(out, "  %c %-*.*s  %.*s", line->mark,
            MAX(p->width, (int)line->what.len), STR_ARG(line->what),
            STR_ARG(line->text));
    if (at->repeats > 0) {
        fprintf(out, " (and %zu more like it)", at->repeats);
    }
    fprintf(out, "%s%.*s", line->note.len > 0 ? "  " : "", STR_ARG(line->note));
    if (has_colours) {
        streams_control(out, "\033[0m");
    }
    fputc('\n', out);
    if (at->details.len > 0) {
        print_details(p, at, out);
    }
}

static void print_append(struct printer *p, struct print_group *group,
                         char mark, struct str what, struct str text)
{
    struct print_line *line = ARENA_NEW(&p->arena, struct print_line);

    line->line = (struct plan_line){mark, what, text,
                                    str_of(mark == '!' ? "[error]" : "")};
    *(group->last == NULL ? &group->first : &group->last->next) = line;
    group->last = line;
    p->width = MIN(MAX(p->width, (int)what.len), PRINT_WHAT_MAX);
}

static void print_take_warning(struct printer *p, struct print_group *group,
                               const struct policy_warning *warning)
{
    struct arena *arena = &p->arena;
    struct str what = STR_LIT("security");
    struct str client = STR_LIT("");

    if (!str_is_null(warning->principal)) {
        what = arena_printf(arena, "client %s", warning->principal.ptr);
        client =
            arena_printf(arena, "\"%.*s\" at %s ", STR_ARG(warning->client_id),
                         warning->address.ptr);
    }
    print_append(
        p, group, PLAN_MARK_WARNING, value_escape(arena, what),
        value_escape(arena, arena_printf(arena, "warning: %s%s", client.ptr,
                                         warning->text.ptr)));
}

/* The further lines of an error are its details. */
static void print_take_subject(struct printer *p, struct print_group *group,
                               const struct subject_item *item)
{
    static const char marks[SUBJECT_ACTIONS + 1] = "+~--!?";
    struct arena *arena = &p->arena;
    struct str text = item->action != SUBJECT_ERROR
                          ? item->text
                          : arena_printf(arena, "%s:%d: %s", item->file,
                                         item->line, item->text.ptr);
    const char *at = strchrnul(text.ptr, '\n');
    struct writer details;

    print_append(
        p, group, marks[item->action],
        value_escape(arena,
                     arena_printf(arena, "subject %s", item->subject.ptr)),
        value_escape(arena, str_sub(text.ptr, (size_t)(at - text.ptr))));
    writer_init(&details, arena, 64);
    for (; *at++ != '\0'; at += strcspn(at, "\n")) {
        text = value_escape(arena, str_sub(at, strcspn(at, "\n")));
        text = arena_printf(arena, "      %.*s\n", STR_ARG(text));
        writer_raw(&details, text.ptr, text.len);
    }
    if (item->diff != NULL) {
        plan_diff_print(item->diff, "", arena, &details);
    }
    group->last->details = writer_output(&details);
    if (item->action == SUBJECT_BLOCKED) {
        group->last->line.note = STR_LIT("[needs --allow-delete]");
    }
    for (size_t i = 0; i < item->warnings_count; i++) {
        text = arena_printf(arena, "warning: %s", item->warnings[i].ptr);
        print_append(p, group, PLAN_MARK_WARNING, group->last->line.what,
                     value_escape(arena, text));
    }
}

static void print_take_alerts(struct printer *p, const struct alert_plan *plan)
{
    static const char marks[ALERT_ACTIONS + 1] = "-+~-!?";
    struct print_group *group = ARENA_NEW(&p->arena, struct print_group);
    struct arena *arena = &p->arena;

    *p->end = group;
    p->end = &group->next;
    for (size_t i = 0; i < plan->count; i++) {
        const struct alert_item *item = &plan->items[i];
        struct str what =
            arena_printf(arena, "alert %.*s", STR_ARG(item->rule.name));

        print_append(p, group, marks[item->action], what,
                     alert_plan_text(item, arena));
        group->last->details = alert_plan_details(item, arena);
        group->last->has_own_details = true;
        if (item->action == ALERT_BLOCKED) {
            group->last->line.note = STR_LIT("[needs --allow-delete]");
        }
        if (!str_is_null(item->warning)) {
            print_append(p, group, PLAN_MARK_WARNING, what,
                         value_escape(arena, arena_printf(arena, "warning: %s",
                                                          item->warning.ptr)));
        }
    }
}

/* Security is the last group. */
static void print_take_policy(struct printer *p, const struct plan *plan)
{
    const struct policy_plan *policy = &plan->policy;
    struct print_group *group = ARENA_NEW(&p->arena, struct print_group);

    *p->end = group;
    for (size_t i = 0; i < policy->count; i++) {
        const struct policy_item *item = &policy->items[i];

        if (item->action != POLICY_ADOPT &&
            (item->action != POLICY_UNMANAGED ||
             ++p->unmanaged <= PRINT_UNMANAGED_LINES)) {
            print_append(p, group, policy_mark(item),
                         policy_subject(item, &p->arena),
                         policy_text(item, &p->arena));
        }
        if (item->action == POLICY_BLOCKED) {
            group->last->line.note = STR_LIT("[needs --allow-delete]");
        }
    }
    for (const struct policy_warning *at = policy->warnings; at;
         at = at->next) {
        print_take_warning(p, group, at);
        if (at->reveals && plan->blocked_reveals > 0) {
            group->last->line.note = STR_LIT("[needs --allow-reveal]");
        }
    }
    if (!str_is_null(policy->error)) {
        print_append(p, group, '!', STR_LIT("security"), policy->error);
    }
}

void plan_print(const struct plan *plan, bool has_colours, FILE *out)
{
    struct print_group subjects = {0};
    struct printer p = {.first = &subjects, .end = &subjects.next};

    for (size_t i = 0; i < plan->subjects.count; i++) {
        print_take_subject(&p, &subjects, &plan->subjects.items[i]);
    }
    for (size_t i = 0; i < plan->count; i++) {
        p.item = &plan->items[i];
        plan_tell(p.item, &p.arena, print_take, &p);
        if (p.item->kind == PLAN_CREATE) {
            print_list_group(&p, p.item->name);
        }
    }
    for (size_t i = 0; i < plan->count; i++) {
        print_list_group(&p, plan->items[i].name);
    }
    print_take_alerts(&p, &plan->alerts);
    print_take_policy(&p, plan);
    for (struct print_group *group = p.first; group; group = group->next) {
        for (struct print_line *at = group->first; at; at = at->next) {
            print_one(&p, at, has_colours, out);
        }
    }
    if (p.unmanaged > PRINT_UNMANAGED_LINES) {
        fprintf(out,
                "  ? %zu more lines about what is not in the file: --json "
                "prints all\n",
                p.unmanaged - PRINT_UNMANAGED_LINES);
    }
    for (const struct plan_setting *at = plan->settings; at; at = at->next) {
        struct print_line line = {.line = plan_setting_line(at, &p.arena)};

        print_one(&p, &line, has_colours, out);
    }
    map_fini(&p.groups);
    map_fini(&p.errors);
    map_fini(&p.details);
    arena_reset(&p.arena);
}
