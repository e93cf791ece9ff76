/* client_properties.c - fuzzes the files of `profile add --command-config`. */
#include "tools/security/client_properties.h"

#include "base/must.h"
#include "base/text.h"
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static const struct args_option options[] = {
        {.name = "server"}, {.name = "mechanism"}, {.name = "user"},
        {.name = "ca"},     {.name = "cert"},      {.name = "key"},
        {.name = "tls"},    {.name = "no-tls"}};
    static const struct args_command command = {
        .options = options, .option_count = ARRAY_COUNT(options)};
    struct arena arena = {0};
    struct args_given given;
    struct args args = {.command = &command, .given = &given, .arena = &arena};
    int fd = memfd_create("properties", 0);
    const char *password;
    struct why why;

    must(write(fd, data, bytes) == (ssize_t)bytes);
    if (client_properties_read(arena_printf(&arena, "/proc/self/fd/%d", fd).ptr,
                               &args, &password, &why) == ERR_NONE) {
        must(password == NULL || text_is_utf8(str_of(password)));
        must(!args_has(&args, "tls") || !args_has(&args, "no-tls"));
    }
    close(fd);
    arena_reset(&arena);
    return 0;
}
