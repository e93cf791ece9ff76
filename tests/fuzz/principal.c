/* principal.c - fuzzes the stored principal of a group's member. */
#include "security/acl/principal_core.h"

#include "base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct arena arena = {0};
    struct principal first;
    struct principal again;

    if (bytes > 0 && principal_decode(str_sub(data, bytes), &arena, &first)) {
        must(
            principal_decode(principal_encode(&first, &arena), &arena, &again));
        must(str_eq(again.name, first.name));
        must(again.roles_count == first.roles_count);
    }
    arena_reset(&arena);
    return 0;
}
