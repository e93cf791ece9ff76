/* image_variables.c - fuzzes the KAFKA_* variables that the image reads. Each
 * line of the input is one variable. */
#include "config/settings/settings.h"

#include "base/mem.h"
#include "base/must.h"
#include <netdb.h>
#include <unistd.h>

enum { VARIABLES_MAX = 32 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* Replaces libc's, so that no name from an input reaches a name server. */
int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *req, struct addrinfo **pai)
{
    (void)name;
    (void)service;
    (void)req;
    (void)pai;
    return EAI_NONAME;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static char image[] = "TIDEMARK_IMAGE=1";
    const struct settings_input input = {.machine_bytes = UINT64_C(1) << 30,
                                         .reads_secrets = true};
    char *variables[VARIABLES_MAX + 1] = {image};
    char *text = mem_dup(data, bytes);
    char *rest = text;
    char **real = environ;
    struct settings *settings;
    char *report;
    enum err err;

    for (size_t i = 1; i < VARIABLES_MAX; i++) {
        variables[i] = strsep(&rest, "\n");
    }
    environ = variables;
    err = settings_load(&input, &settings, &report);
    environ = real;
    must((err == ERR_NONE) == (report[0] == '\0'));
    must(err != ERR_NONE || settings->listener_count > 0);
    settings_free(settings);
    mem_free(report);
    mem_free(text);
    return 0;
}
