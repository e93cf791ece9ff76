/* installed.c - see installed.h. scripts/package/install has the same rules. */
#include "io/loop/installed.h"

#include "base/mem.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

static pthread_once_t installed_once = PTHREAD_ONCE_INIT;
static struct installed installed_here; /* zero: it is not */

/* Cuts the end of a path off where it has it. */
static bool installed_cut(char *path, const char *end)
{
    size_t bytes = strlen(path);
    size_t cut = strlen(end);

    if (bytes < cut || strcmp(path + bytes - cut, end) != 0) {
        return false;
    }
    path[bytes - cut] = '\0';
    return true;
}

bool installed_paths(const char *program, char **plugins, char **config)
{
    char *prefix = mem_dupz(program);
    char *slash = strrchr(prefix, '/');

    if (slash != NULL) {
        *slash = '\0';
    }
    if (slash == NULL || !installed_cut(prefix, "/bin")) {
        mem_free(prefix);
        return false;
    }
    *plugins = mem_printf("%s/share/tidemark/plugins", prefix);
    if (!installed_cut(prefix, "/usr/local")) {
        (void)installed_cut(prefix, "/usr");
    }
    *config = mem_printf("%s/etc/tidemark/config.lua", prefix);
    mem_free(prefix);
    return true;
}

static void installed_look(void)
{
    char program[PATH_MAX];
    ssize_t bytes = readlink("/proc/self/exe", program, sizeof(program));
    char *plugins;
    char *config;

    if (bytes <= 0 || bytes == (ssize_t)sizeof(program)) {
        return;
    }
    program[bytes] = '\0';
    if (!installed_paths(program, &plugins, &config)) {
        return;
    }
    if (access(plugins, F_OK) == 0) {
        installed_here = (struct installed){plugins, config};
    } else {
        mem_free(plugins);
        mem_free(config);
    }
}

const struct installed *installed_find(void)
{
    (void)pthread_once(&installed_once, installed_look);
    return installed_here.plugins == NULL ? NULL : &installed_here;
}
