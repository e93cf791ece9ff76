/* dlq_ledger.c - fuzzes the metadata of a replay's commit: any ledger that is
 * read can be counted, written and read again. */
#include "base/must.h"
#include "cli_plugin/dlq_ledger_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const struct dlq_range all = {0, INT64_MAX};
    char into[DLQ_LEDGER_TEXT_BYTES];
    struct dlq_ledger ledger;
    struct str text;
    int64_t waiting;

    dlq_ledger_read(&ledger, 7, str_sub(data, bytes));
    waiting = dlq_ledger_count_waiting(&ledger, all);
    text = dlq_ledger_write(&ledger, into);
    dlq_ledger_read(&ledger, 7, text);
    must(str_is_null(text) ||
         dlq_ledger_count_waiting(&ledger, all) == waiting);
    return 0;
}
