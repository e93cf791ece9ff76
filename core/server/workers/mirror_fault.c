/* mirror_fault.c - see mirror_fault.h. */
#include "server/workers/mirror_fault.h"

#include <stdlib.h>

struct mirror_fault *mirror_fault_new(struct arena *arena, const char *cause,
                                      const char *subject, const char *text,
                                      const char *remedy)
{
    struct mirror_fault *fault = ARENA_NEW(arena, struct mirror_fault);

    *fault =
        (struct mirror_fault){.cause = arena_str(arena, str_of(cause)).ptr,
                              .subject = arena_str(arena, str_of(subject)).ptr,
                              .text = arena_str(arena, str_of(text)).ptr,
                              .remedy = arena_str(arena, str_of(remedy)).ptr,
                              .partition = -1};
    return fault;
}

struct mirror_fault *mirror_fault_copy(struct arena *arena,
                                       const struct mirror_fault *fault)
{
    struct mirror_fault *copy = NULL;

    if (fault != NULL) {
        copy = mirror_fault_new(arena, fault->cause, fault->subject,
                                fault->text, fault->remedy);
        copy->partition = fault->partition;
        copy->severity = fault->severity;
    }
    return copy;
}

struct mirror_fault *mirror_fault_of_message(struct arena *arena,
                                             const char *cause,
                                             const char *subject,
                                             const char *message)
{
    const char *end = strrchr(message, ';');

    if (end == NULL || end[1] != ' ') {
        return mirror_fault_new(arena, cause, subject, message, NULL);
    }
    message = arena_str(arena, str_sub(message, (size_t)(end - message))).ptr;
    return mirror_fault_new(arena, cause, subject, message, end + 2);
}

const struct mirror_fault *mirror_fault_choose(const struct mirror_fault *a,
                                               const struct mirror_fault *b)
{
    return a == NULL || (b != NULL && strcmp(a->cause, MIRROR_NO_PROGRESS) == 0)
               ? b
               : a;
}

struct str mirror_fault_line(struct arena *arena,
                             const struct mirror_fault *fault)
{
    struct str line;

    if (fault == NULL) {
        return STR_NULL;
    }
    line = fault->remedy == NULL
               ? arena_str(arena, str_of(fault->text))
               : arena_printf(arena, "%s; %s", fault->text, fault->remedy);
    return fault->partition < 0 ? line
                                : arena_printf(arena, "partition %d: %s",
                                               fault->partition, line.ptr);
}

void mirror_fault_write(struct json *row, const struct mirror_fault *fault)
{
    struct arena arena = {0};

    JSON_ADD(row, JSON_TEXT("problem", mirror_fault_line(&arena, fault)));
    if (fault != NULL) {
        JSON_ADD(row, JSON_WORD("cause", fault->cause),
                 JSON_WORD("subject", fault->subject),
                 JSON_WORD("text", fault->text),
                 JSON_WORD("remedy", fault->remedy),
                 JSON_NUMBER_OR_NULL("partition", fault->partition));
    }
    arena_reset(&arena);
}

/* An older broker sends only the line, so its text serves as the subject. */
static struct mirror_fault *mirror_fault_read_older(struct arena *arena,
                                                    const char *line)
{
    struct mirror_fault *fault;
    char digits[10];
    int skipped = 0;

    (void)sscanf(line, "partition %9[0-9]: %n", digits, &skipped);
    fault = mirror_fault_of_message(arena, "unknown", NULL, line + skipped);
    fault->subject = fault->text;
    fault->partition = skipped > 0 ? (int32_t)strtol(digits, NULL, 10) : -1;
    return fault;
}

struct mirror_fault *mirror_fault_read(struct arena *arena,
                                       const struct jsontree *row)
{
    struct str line = jsontree_bytes(row, "problem", arena);
    struct mirror_fault *fault;

    if (line.len == 0) {
        return NULL;
    }
    fault = ARENA_NEW(arena, struct mirror_fault);
    *fault = (struct mirror_fault){
        .cause = jsontree_bytes(row, "cause", arena).ptr,
        .subject = jsontree_bytes(row, "subject", arena).ptr,
        .text = jsontree_bytes(row, "text", arena).ptr,
        .remedy = jsontree_bytes(row, "remedy", arena).ptr,
        .partition = (int32_t)jsontree_number(row, "partition")};
    return fault->cause != NULL && fault->text != NULL
               ? fault
               : mirror_fault_read_older(arena, line.ptr);
}

static const char *const mirror_severities[MIRROR_SEVERITIES] = {
    "waiting", "unsafe", "warning", "note"};

void mirror_warnings_add(struct arena *arena, const struct mirror_fault **list,
                         const struct mirror_fault *more)
{
    for (; more != NULL; more = more->next) {
        const struct mirror_fault *at = *list;

        while (at != NULL &&
               (strcmp(at->cause, more->cause) != 0 ||
                !str_eq(str_of(at->subject), str_of(more->subject)))) {
            at = at->next;
        }
        if (at == NULL) {
            struct mirror_fault *copy = mirror_fault_copy(arena, more);

            copy->next = *list;
            *list = copy;
        }
    }
}

const struct mirror_fault *
mirror_warnings_find_unsafe(const struct mirror_fault *list)
{
    while (list != NULL && list->severity != MIRROR_UNSAFE) {
        list = list->next;
    }
    return list;
}

void mirror_warnings_write(struct json *row, const struct mirror_fault *list)
{
    struct json all;

    if (list == NULL) {
        return;
    }
    all = jsonwrite_array(row, "warnings");
    for (; list != NULL; list = list->next) {
        struct json one = jsonwrite_object(&all, NULL);

        JSON_ADD(&one,
                 JSON_WORD("severity", mirror_severities[list->severity]));
        mirror_fault_write(&one, list);
        jsonwrite_end(&one);
    }
    jsonwrite_end(&all);
}

const struct mirror_fault *mirror_warnings_read(struct arena *arena,
                                                const struct jsontree *row)
{
    const struct mirror_fault *list = NULL;

    for (const struct jsontree *at = jsontree_member(row, "warnings")->first;
         at != NULL; at = at->next) {
        struct mirror_fault *fault = mirror_fault_read(arena, at);

        for (int i = 0; fault != NULL && i < MIRROR_SEVERITIES; i++) {
            if (str_eq(jsontree_member(at, "severity")->text,
                       str_of(mirror_severities[i]))) {
                fault->severity = (enum mirror_severity)i;
                fault->next = list;
                list = fault;
            }
        }
    }
    return list;
}
