/* dlq_ledger.c - fuzzes the metadata of a replay's commit: any ledger that is
 * read can be counted, written and read again. */
#include "base/must.h"
#include "tools/dlq/dlq_ledger_core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static int64_t count_waiting(const struct dlq_ledger *ledger)
{
    struct dlq_range rest = {0, INT64_MAX};
    struct dlq_range gap;
    int64_t count = 0;

    for (; dlq_ledger_find_gap(ledger, rest, &gap); rest.from = gap.end) {
        count += gap.end - gap.from;
    }
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    char into[DLQ_LEDGER_TEXT_BYTES];
    struct dlq_ledger ledger;
    struct str text;
    int64_t waiting;

    dlq_ledger_read(&ledger, 7, str_sub(data, bytes));
    waiting = count_waiting(&ledger);
    text = dlq_ledger_write(&ledger, into);
    dlq_ledger_read(&ledger, 7, text);
    must(str_is_null(text) || count_waiting(&ledger) == waiting);
    return 0;
}
