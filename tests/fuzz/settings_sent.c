/* settings_sent.c - fuzzes the evaluated config that a caller sends for a plan.
 * An answer comes, with a report exactly when the config is refused. */
#include "config/settings/settings_sent.h"
#include "base/mem.h"
#include "base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct settings_received received;
    struct settings *settings = NULL;
    char *report;
    enum err err = settings_receive(str_sub(data, bytes), NULL, &received,
                                    &settings, &report);

    must((err == ERR_NONE) == (report[0] == '\0'));
    must(err || settings->is_received);
    settings_free(settings);
    mem_free(report);
    settings_received_fini(&received);
    return 0;
}
