/* group_show.c - see group_show.h. */
#include "tools/group/group_show.h"

#include "base/escape.h"
#include "base/jsonwrite.h"
#include "tools/cli/print.h"

/* How many records lie between `from` and the new offset; negative: the new
 * offset is lower. */
static int64_t group_show_distance(const struct group_offset *o, int64_t from)
{
    return from < 0 || o->wanted < 0 || o->end < 0
               ? 0
               : o->wanted - MIN(MAX(from, o->first), o->end);
}

static int64_t group_show_skipped(const struct group_offset *o)
{
    return MAX(group_show_distance(o, o->committed), INT64_C(0));
}

/* A queue has also finished records beyond its committed offset. */
static int64_t group_show_repeated(const struct group_offset *o)
{
    int64_t from = MAX(o->committed, o->queue_next);

    return MAX(-group_show_distance(o, from), INT64_C(0));
}

struct group_sum group_show_count(const struct group_change *change)
{
    struct group_sum sum = {0};

    for (const struct group_changed *g = change->groups; g; g = g->next) {
        for (const struct group_offset *o = g->offsets; o; o = o->next) {
            sum.offsets++;
            sum.changed += o->wanted != o->committed || o->queue_next > 0;
            sum.has_queues |= o->queue_next > 0;
            sum.skipped += group_show_skipped(o);
            sum.repeated += group_show_repeated(o);
        }
    }
    return sum;
}

static struct str group_show_cell(struct arena *arena, int64_t number,
                                  int64_t none)
{
    return number == none ? STR_LIT("-") : print_number(arena, number);
}

static void group_show_table(struct group_change *change, FILE *out)
{
    struct arena *arena = change->arena;
    struct print_table table = {
        .arena = arena,
        .titles = {"GROUP", "TOPIC", "PARTITION", "COMMITTED", "NEW", "SKIPPED",
                   "READ AGAIN"},
        /* A deletion has nothing new. */
        .columns = group_change_deletes(change) ? 4 : 7};

    for (const struct group_changed *g = change->groups; g; g = g->next) {
        for (const struct group_offset *o = g->offsets; o; o = o->next) {
            struct str cells[] = {
                g->name,
                o->topic,
                print_number(arena, o->partition),
                group_show_cell(arena, o->committed, -1),
                group_show_cell(arena, o->wanted, -1),
                group_show_cell(arena, group_show_skipped(o), 0),
                group_show_cell(arena, group_show_repeated(o), 0)};

            print_table_add(&table, cells);
        }
    }
    print_table_out(&table, out);
}

void group_show_json(const struct group_change *change)
{
    for (const struct group_changed *g = change->groups; g; g = g->next) {
        for (const struct group_offset *o = g->offsets; o; o = o->next) {
            JSON_ROW(stdout, JSON_TEXT("group", g->name),
                     JSON_TEXT("topic", o->topic),
                     JSON_NUMBER("partition", o->partition),
                     JSON_NUMBER_OR_NULL("committed", MAX(o->committed, -1)),
                     JSON_NUMBER_OR_NULL("offset", o->wanted),
                     JSON_NUMBER("skipped", group_show_skipped(o)),
                     JSON_NUMBER("read_again", group_show_repeated(o)));
        }
    }
}

const char *group_show_many(struct arena *arena, int64_t count,
                            const char *noun)
{
    return arena_printf(arena, "%.*s %s%s", STR_ARG(print_number(arena, count)),
                        noun, count == 1 ? "" : "s")
        .ptr;
}

const char *group_show_whose(struct group_change *change)
{
    int64_t count = 0;

    for (const struct group_changed *g = change->groups; g; g = g->next) {
        count++;
    }
    return count == 1 ? arena_printf(change->arena, "group \"%.*s\"",
                                     STR_ARG(escape_text(change->arena,
                                                         change->groups->name)))
                            .ptr
                      : group_show_many(change->arena, count, "group");
}

void group_show(struct group_change *change, const struct group_sum *sum,
                FILE *out)
{
    struct arena *arena = change->arena;
    const char *whose = group_show_whose(change);
    const char *bound = sum->has_queues ? "at most " : "";
    const struct args *args = change->cli->args;
    const char *will =
        args_has(args, "yes") && !args_has(args, "dry-run") ? "will" : "would";
    struct str text;

    group_show_table(change, out);
    if (change->kind == GROUP_CHANGE_DELETE) {
        text = arena_printf(
            arena, "%s %s be deleted with %s\n", whose, will,
            group_show_many(arena, sum->offsets, "committed offset"));
    } else if (change->kind == GROUP_CHANGE_DELETE_OFFSETS) {
        text = arena_printf(
            arena, "%s of %s %s be deleted\n",
            group_show_many(arena, sum->offsets, "committed offset"), whose,
            will);
    } else {
        text = arena_printf(
            arena, "%s of %s %s change: %s%s skipped, %s%s read again\n",
            group_show_many(arena, sum->changed, "offset"), whose, will, bound,
            group_show_many(arena, sum->skipped, "record"), bound,
            group_show_many(arena, sum->repeated, "record"));
    }
    print_text(out, text);
    if (sum->has_queues) {
        fputs("a share group also forgets its acknowledgements and delivery "
              "counts; undo restores only the offsets\n",
              out);
    }
}
