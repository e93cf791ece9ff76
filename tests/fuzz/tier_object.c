/* tier_object.c - fuzzes the readers of trailers, blocks and `owner`. */
#include "fuzz/tier_object.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    check_tier_object(str_sub(data, bytes));
    return 0;
}
