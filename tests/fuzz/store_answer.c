/* store_answer.c - fuzzes the answers of S3 and of a role's service, and the
 * URL of a store. */
#include "fuzz/store_answer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    check_answer(str_sub(data, bytes));
    return 0;
}
