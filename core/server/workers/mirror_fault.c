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
