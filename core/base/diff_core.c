/* diff_core.c - see diff_core.h.
 *
 * Source: E. Myers, "An O(ND) Difference Algorithm and Its Variations". A path
 * leads through the grid of x (items of `from`) and y (items of `to`). Round d
 * notes, for each diagonal x - y, how far a path with d edits gets. */
#include "base/diff_core.h"

#include "base/array.h"

enum { DIFF_EDITS_MAX = 1000 };

void diff_add(struct diff *diff, struct diff_change change)
{
    if (diff->count == diff->count_max) {
        diff->omitted++;
        return;
    }
    change.path = arena_str(diff->arena, change.path);
    *ARRAY_PUSH_LEAN(diff->arena, diff->changes, diff->count) = change;
}

struct diff_search {
    struct diff_items from;
    struct diff_items to;
    size_t *ends[DIFF_EDITS_MAX + 1]; /* [edits][removals]: the largest x */
    struct arena arena;
};

/* Whether the best path with so many edits and removals ends by adding. */
static bool diff_ends_by_adding(const struct diff_search *search, size_t edits,
                                size_t removals)
{
    const size_t *before = search->ends[edits - 1];

    return removals == 0 ||
           (removals < edits && before[removals - 1] < before[removals]);
}

static size_t diff_y(size_t x, size_t edits, size_t removals)
{
    return x - removals + (edits - removals);
}

/* Runs one round. True: the path with *removals has reached both ends. */
static bool diff_advance(struct diff_search *search, size_t edits,
                         size_t *removals)
{
    size_t *ends = arena_array(&search->arena, edits + 1, sizeof(*ends));

    search->ends[edits] = ends;
    for (size_t r = 0; r <= edits; r++) {
        size_t x = 0;
        size_t y;

        if (edits > 0) {
            x = diff_ends_by_adding(search, edits, r)
                    ? search->ends[edits - 1][r]
                    : search->ends[edits - 1][r - 1] + 1;
        }
        y = diff_y(x, edits, r);
        while (x < search->from.count && y < search->to.count &&
               str_eq(search->from.items[x], search->to.items[y])) {
            x++;
            y++;
        }
        ends[r] = x;
        if (x == search->from.count && y == search->to.count) {
            *removals = r;
            return true;
        }
    }
    return false;
}

/* Follows the path back to its start, and then reports its edits in order. */
static void diff_report(const struct diff_search *search, size_t edits,
                        size_t removals,
                        void (*each)(void *arg, bool is_added, size_t index),
                        void *arg)
{
    bool is_added[DIFF_EDITS_MAX] = {0};

    for (size_t d = edits; d > 0; d--) {
        is_added[d - 1] = diff_ends_by_adding(search, d, removals);
        removals -= !is_added[d - 1];
    }
    for (size_t d = 0; d < edits; d++) {
        size_t x = search->ends[d][removals];

        each(arg, is_added[d], is_added[d] ? diff_y(x, d, removals) : x);
        removals += !is_added[d];
    }
}

/* Reports all items between the common start and the common end. */
static void
diff_report_all(struct diff_items from, struct diff_items to, size_t common,
                void (*each)(void *arg, bool is_added, size_t index), void *arg)
{
    while (from.count > common && to.count > common &&
           str_eq(from.items[from.count - 1], to.items[to.count - 1])) {
        from.count--;
        to.count--;
    }
    for (size_t i = common; i < from.count; i++) {
        each(arg, false, i);
    }
    for (size_t i = common; i < to.count; i++) {
        each(arg, true, i);
    }
}

void diff_sequences(struct diff_items from, struct diff_items to,
                    void (*each)(void *arg, bool is_added, size_t index),
                    void *arg)
{
    struct diff_search search = {.from = from, .to = to};
    size_t removals = 0;
    size_t edits = 0;

    while (edits <= DIFF_EDITS_MAX &&
           !diff_advance(&search, edits, &removals)) {
        edits++;
    }
    if (edits <= DIFF_EDITS_MAX) {
        diff_report(&search, edits, removals, each, arg);
    } else {
        diff_report_all(from, to, search.ends[0][0], each, arg);
    }
    arena_reset(&search.arena);
}

struct diff_text {
    struct diff_items lines;
    size_t skipped; /* empty lines before the first one */
};

struct diff_texts {
    struct diff *diff;
    struct str path;
    struct diff_text from;
    struct diff_text to;
};

static struct diff_text diff_split(struct str text, struct arena *arena)
{
    struct diff_text out = {0};
    size_t room = 1;
    struct str *lines;

    while (out.skipped < text.len && text.ptr[out.skipped] == '\n') {
        out.skipped++;
    }
    for (size_t i = out.skipped; i < text.len; i++) {
        room += text.ptr[i] == '\n';
    }
    lines = arena_array(arena, room, sizeof(*lines));
    for (size_t at = out.skipped; at < text.len;) {
        const char *end = memchr(text.ptr + at, '\n', text.len - at);
        size_t len =
            end == NULL ? text.len - at : (size_t)(end - text.ptr) - at;

        lines[out.lines.count++] = str_sub(text.ptr + at, len);
        at += len + 1;
    }
    out.lines.items = lines;
    return out;
}

static void diff_add_line(void *arg, bool is_added, size_t index)
{
    const struct diff_texts *texts = arg;
    const struct diff_text *text = is_added ? &texts->to : &texts->from;
    struct str line = text->lines.items[index];

    diff_add(texts->diff,
             (struct diff_change){.path = texts->path,
                                  .line = (int32_t)(text->skipped + index + 1),
                                  .from = is_added ? STR_NULL : line,
                                  .to = is_added ? line : STR_NULL});
}

void diff_lines(struct diff *diff, struct str path, struct str from,
                struct str to)
{
    struct arena scratch = {0};
    struct diff_texts texts = {diff, path, diff_split(from, &scratch),
                               diff_split(to, &scratch)};

    diff_sequences(texts.from.lines, texts.to.lines, diff_add_line, &texts);
    arena_reset(&scratch);
}
