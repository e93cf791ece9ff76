/* refusal.c - tells a client why its batch was refused. */
#include "plugin/route/refusal.h"

void refusal_blame(struct refusal *refusal, struct arena *arena, int32_t index,
                   const char *text)
{
    if (refusal->errors_count == 0) {
        refusal->errors =
            arena_array(arena, VALIDATE_ERRORS_MAX, sizeof(*refusal->errors));
        why_set(&refusal->why, ERR_NONE, "record %d: %s", (int)index, text);
    }
    if (refusal->errors_count < VALIDATE_ERRORS_MAX) {
        refusal->errors[refusal->errors_count++] = (struct validate_error){
            .index = index, .text = arena_str(arena, str_of(text)).ptr};
    }
}

void refusal_copy(const struct refusal *from, struct arena *arena,
                  struct refusal *out)
{
    *out = *from;
    out->errors =
        arena_array(arena, (size_t)from->errors_count, sizeof(*out->errors));
    for (int32_t i = 0; i < from->errors_count; i++) {
        out->errors[i] = (struct validate_error){
            .index = from->errors[i].index,
            .text = arena_str(arena, str_of(from->errors[i].text)).ptr};
    }
}
