/* machine.c - see machine.h.
 *
 * /proc/self/cgroup says in which group the process is, /proc/self/mountinfo
 * where the folders of groups are: there may be one tree of them (version 2),
 * one for each resource (version 1), or both. A container may see only a part
 * of a tree: the mount's root is cut off the path of the group.
 *
 * A file that is not there or not a number ("max") limits nothing. */
#include "config/settings/machine.h"

#include "base/mem.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { MACHINE_LINE_BYTES = 4096 };

/* Kept short of the line, so that sscanf() can be told a width. */
#define MACHINE_PATH "%2047s"
enum { MACHINE_PATH_BYTES = 2048 };

/* One line of mountinfo that is about groups. */
struct machine_mount {
    char root[MACHINE_PATH_BYTES]; /* the group that the mount shows */
    char at[MACHINE_PATH_BYTES];   /* where */
    char type[16];                 /* "cgroup2", "cgroup" */
    char options[256];             /* "rw,memory": the resources of "cgroup" */
};

static FILE *machine_open(const char *root, const char *path)
{
    char *whole = mem_printf("%s%s", root, path);
    FILE *file = fopen(whole, "re");

    mem_free(whole);
    return file;
}

/* Whether a list such as "cpu,memory" has the word. */
static bool machine_lists(const char *list, const char *word)
{
    size_t len = strlen(word);

    for (const char *at = list; at != NULL; at = strchr(at, ',')) {
        at += *at == ',' ? 1 : 0;
        if (strncmp(at, word, len) == 0 && (at[len] == ',' || !at[len])) {
            return true;
        }
    }
    return false;
}

static uint64_t machine_read_limit(const char *root, const char *folder,
                                   const char *name)
{
    char *path = mem_printf("%s/%s", folder, name);
    FILE *file = machine_open(root, path);
    unsigned long long limit = UINT64_MAX;

    mem_free(path);
    if (file != NULL) {
        if (fscanf(file, "%llu", &limit) != 1) {
            limit = UINT64_MAX;
        }
        fclose(file);
    }
    return limit;
}

/* The smallest limit of the group and of all above it. */
static uint64_t machine_group_bytes(const char *root,
                                    const struct machine_mount *mount,
                                    const char *group)
{
    size_t cut = strcmp(mount->root, "/") == 0 ? 0 : strlen(mount->root);
    bool is_below = strncmp(group, mount->root, cut) == 0 &&
                    (group[cut] == '/' || group[cut] == '\0');
    char *folder = mem_printf("%s%s", mount->at, is_below ? group + cut : "");
    uint64_t bytes = UINT64_MAX;

    while (strlen(folder) >= strlen(mount->at)) {
        char *slash = strrchr(folder, '/');

        bytes = MIN(bytes, machine_read_limit(root, folder, "memory.max"));
        bytes = MIN(bytes, machine_read_limit(root, folder, "memory.high"));
        bytes = MIN(bytes,
                    machine_read_limit(root, folder, "memory.limit_in_bytes"));
        if (slash == NULL) {
            break;
        }
        *slash = '\0';
    }
    mem_free(folder);
    return bytes;
}

/* The group of this process in the mount's tree; false: it is in none. */
static bool machine_find_group(const char *root,
                               const struct machine_mount *mount,
                               char group[MACHINE_PATH_BYTES])
{
    FILE *file = machine_open(root, "/proc/self/cgroup");
    char line[MACHINE_LINE_BYTES];
    bool is_found = false;

    while (file != NULL && !is_found &&
           fgets(line, sizeof(line), file) != NULL) {
        char *resources = strchr(line, ':');
        char *path = resources == NULL ? NULL : strchr(resources + 1, ':');

        if (path != NULL) {
            *path = '\0';
            is_found = (strcmp(mount->type, "cgroup2") == 0
                            ? resources[1] == '\0'
                            : machine_lists(resources + 1, "memory")) &&
                       sscanf(path + 1, MACHINE_PATH, group) == 1;
        }
    }
    if (file != NULL) {
        fclose(file);
    }
    return is_found;
}

/* A line that is longer than ours is read in pieces: none of them is about
 * groups, whose lines are short. */
static bool machine_parse_mount(const char *line, struct machine_mount *out)
{
    const char *type = strstr(line, " - ");

    return type != NULL &&
           sscanf(line, "%*s %*s %*s " MACHINE_PATH " " MACHINE_PATH, out->root,
                  out->at) == 2 &&
           sscanf(type, " - %15s %*s %255s", out->type, out->options) == 2 &&
           (strcmp(out->type, "cgroup2") == 0 ||
            (strcmp(out->type, "cgroup") == 0 &&
             machine_lists(out->options, "memory")));
}

static uint64_t machine_groups_bytes(const char *root)
{
    FILE *file = machine_open(root, "/proc/self/mountinfo");
    uint64_t bytes = UINT64_MAX;
    char line[MACHINE_LINE_BYTES];
    char group[MACHINE_PATH_BYTES];

    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        struct machine_mount mount;

        if (machine_parse_mount(line, &mount) &&
            machine_find_group(root, &mount, group)) {
            bytes = MIN(bytes, machine_group_bytes(root, &mount, group));
        }
    }
    if (file != NULL) {
        fclose(file);
    }
    return bytes;
}

uint64_t machine_memory_bytes(const char *root)
{
    uint64_t bytes =
        (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    struct rlimit limit; /* RLIM_INFINITY is the largest number */

    if (getrlimit(RLIMIT_AS, &limit) == 0) {
        bytes = MIN(bytes, (uint64_t)limit.rlim_cur);
    }
    if (getrlimit(RLIMIT_DATA, &limit) == 0) {
        bytes = MIN(bytes, (uint64_t)limit.rlim_cur);
    }
    return MIN(bytes, machine_groups_bytes(root));
}
