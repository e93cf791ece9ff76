/* A library to preload into the release binary: it fakes a container.
 *
 *   CGROUP_FOLDER  its files `mountinfo` and `cgroup` replace those in
 *                  /proc/self. */
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

FILE *fopen(const char *filename, const char *modes)
{
    FILE *(*real)(const char *, const char *);
    const char *folder = getenv("CGROUP_FOLDER");
    char fake[PATH_MAX];

    *(void **)&real = dlsym(RTLD_NEXT, "fopen");
    if (folder != NULL && (strcmp(filename, "/proc/self/mountinfo") == 0 ||
                           strcmp(filename, "/proc/self/cgroup") == 0)) {
        snprintf(fake, sizeof(fake), "%s%s", folder, strrchr(filename, '/'));
        return real(fake, modes);
    }
    return real(filename, modes);
}
