/* complaint.c - everything that is wrong with a config, told at once.
 *
 * 1. complaint_add() keeps each with its place, path and text, in the arena;
 *    beyond COMPLAINTS_MAX they are only counted. So are repeats on one line.
 * 2. complaint_report() sorts them: what was written wrong, by file and line,
 *    then what is missing, for its name may be what was written wrong.
 * 3. Each becomes a line, control characters escaped: names and texts of a
 *    config may hold anything.
 * 4. "and N more" says what was only counted. */
#include "plugin/lua/complaint.h"
#include "base/mem.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { COMPLAINT_BYTES_MAX = 1024, COMPLAINT_NAME_BYTES_MAX = 128 };

/* The part of a path that stays the same when a loop declares many topics. */
static const char *complaint_key(const char *path)
{
    const char *dot = path == NULL ? NULL : strrchr(path, '.');

    if (dot == NULL) {
        return path;
    }
    return strncmp(path, "topics.", (size_t)(dot - path) + 1) == 0 ? "topics"
                                                                   : dot;
}

/* The kept complaint with the same line, key and text; NULL: there is none. */
static struct complaint *complaint_find(const struct complaints *complaints,
                                        const struct complaint *like)
{
    struct str key = str_of(complaint_key(like->path));

    for (struct complaint *c = complaints->items;
         c != NULL && like->place.file != NULL; c = c->next) {
        if (c->place.line == like->place.line &&
            str_eq(str_of(c->place.file), str_of(like->place.file)) &&
            str_eq(str_of(complaint_key(c->path)), key) &&
            strcmp(c->text, like->text) == 0) {
            return c;
        }
    }
    return NULL;
}

/* Keeps a copy, or only counts it if it is a repeat or there are enough. */
static void complaint_keep(struct complaints *complaints,
                           const struct complaint *from)
{
    struct complaint *complaint = complaint_find(complaints, from);
    size_t kept = complaints->items == NULL ? 0 : complaints->items->order;

    complaints->count += 1 + from->repeats;
    if (complaint != NULL) {
        complaint->repeats += 1 + from->repeats;
    } else if (kept < COMPLAINTS_MAX) {
        complaint = ARENA_NEW(complaints->arena, struct complaint);
        *complaint = *from;
        complaint->path = arena_str(complaints->arena, str_of(from->path)).ptr;
        complaint->text = arena_str(complaints->arena, str_of(from->text)).ptr;
        complaint->order = kept + 1;
        complaint->next = complaints->items;
        complaints->items = complaint;
    }
}

static void complaint_add_va(struct complaints *complaints,
                             struct value_place place, const char *path,
                             bool missing, const char *format, va_list args)
    __attribute__((format(printf, 5, 0)));

static void complaint_add_va(struct complaints *complaints,
                             struct value_place place, const char *path,
                             bool missing, const char *format, va_list args)
{
    char text[COMPLAINT_BYTES_MAX];

    vsnprintf(text, sizeof(text), format, args);
    complaint_keep(complaints, &(struct complaint){.place = place,
                                                   .path = path,
                                                   .text = text,
                                                   .missing = missing});
}

void complaint_add(struct complaints *complaints, struct value_place place,
                   const char *path, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    complaint_add_va(complaints, place, path, false, format, args);
    va_end(args);
}

void complaint_add_missing(struct complaints *complaints,
                           struct value_place place, const char *path,
                           const char *format, ...)
{
    va_list args;

    va_start(args, format);
    complaint_add_va(complaints, place, path, true, format, args);
    va_end(args);
}

void complaint_add_all(struct complaints *complaints,
                       const struct complaints *others)
{
    const struct complaint *items[COMPLAINTS_MAX];
    size_t count = 0;

    for (struct complaint *c = others->items; c != NULL; c = c->next) {
        items[count++] = c;
    }
    while (count > 0) { /* the oldest is the last */
        struct complaint copy = *items[--count];

        copy.place.file =
            arena_str(complaints->arena, str_of(copy.place.file)).ptr;
        complaint_keep(complaints, &copy);
    }
}

/* The reader's order: by file, by line, then as they came. */
static int complaint_compare(const void *a, const void *b)
{
    const struct complaint *x = *(const struct complaint *const *)a;
    const struct complaint *y = *(const struct complaint *const *)b;
    const char *x_file = x->place.file == NULL ? "" : x->place.file;
    const char *y_file = y->place.file == NULL ? "" : y->place.file;
    int files = strcmp(x_file, y_file);

    if (x->missing != y->missing) {
        return x->missing ? 1 : -1;
    }
    if (files != 0) {
        return files;
    }
    if (x->place.line != y->place.line) {
        return x->place.line < y->place.line ? -1 : 1;
    }
    return x->order < y->order ? -1 : 1;
}

/* "FILE:LINE: path: text", without the newline. */
static struct str complaint_line(struct arena *arena,
                                 const struct complaint *complaint,
                                 bool is_warning)
{
    struct str text = value_escape(arena, str_of(complaint->text));
    int line = complaint->place.line;
    const char *file;

    if (complaint->repeats > 0) {
        text = arena_printf(arena, "%.*s (and %zu more like it)", STR_ARG(text),
                            complaint->repeats);
    }
    if (complaint->path != NULL) {
        text = arena_printf(arena, "%s: %.*s",
                            value_escape(arena, str_of(complaint->path)).ptr,
                            STR_ARG(text));
    }
    if (is_warning) {
        text = arena_printf(arena, "warning: %.*s", STR_ARG(text));
    }
    if (complaint->place.file == NULL) {
        return text;
    }
    file = value_escape(arena, str_of(complaint->place.file)).ptr;
    return line > 0
               ? arena_printf(arena, "%s:%d: %.*s", file, line, STR_ARG(text))
               : arena_printf(arena, "%s: %.*s", file, STR_ARG(text));
}

char *complaint_report(const struct complaints *complaints)
{
    const struct complaint *sorted[COMPLAINTS_MAX];
    struct arena arena = {0};
    char *report = mem_dupz("");
    size_t untold = complaints->count;
    size_t count = 0;

    for (struct complaint *c = complaints->items; c != NULL; c = c->next) {
        sorted[count++] = c;
        untold -= 1 + c->repeats;
    }
    if (count > 0) {
        qsort(sorted, count, sizeof(sorted[0]), complaint_compare);
    }
    for (size_t i = 0; i < count; i++) {
        struct str line =
            complaint_line(&arena, sorted[i], complaints->are_warnings);
        char *longer = mem_printf("%s%.*s\n", report, STR_ARG(line));

        mem_free(report);
        report = longer;
    }
    if (untold > 0) {
        char *longer = mem_printf("%sand %zu more\n", report, untold);

        mem_free(report);
        report = longer;
    }
    arena_reset(&arena);
    return report;
}

enum err complaint_tell(const struct complaints *complaints, enum err err,
                        struct why *why)
{
    char *report = complaint_report(complaints);

    why_set(why, err, "%.*s", (int)strcspn(report, "\n"), report);
    mem_free(report);
    return err;
}

/* A copy with small letters: "Node" is near "node". */
static struct str complaint_fold(struct str name,
                                 char folded[COMPLAINT_NAME_BYTES_MAX])
{
    size_t bytes = MIN(name.len, (size_t)COMPLAINT_NAME_BYTES_MAX);

    for (size_t i = 0; i < bytes; i++) {
        char c = name.ptr[i];

        folded[i] = c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
    }
    return str_sub(folded, bytes);
}

const char *complaint_nearest(struct str name, const char *const *names,
                              size_t count)
{
    /* Of three letters two are too many to be the same name. */
    unsigned limit =
        name.len < 4 ? 1 : (unsigned)MIN(name.len / 3 + 1, (size_t)4);
    char folded[2][COMPLAINT_NAME_BYTES_MAX];
    const char *nearest = NULL;
    unsigned best = limit + 1;

    name = complaint_fold(name, folded[0]);
    for (size_t i = 0; i < count; i++) {
        struct str other = complaint_fold(str_of(names[i]), folded[1]);
        unsigned distance = str_distance(name, other, limit + 1);

        if (distance < best) {
            best = distance;
            nearest = names[i];
        }
    }
    return nearest;
}
