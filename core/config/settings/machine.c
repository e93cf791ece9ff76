/* machine.c - see machine.h.
 *
 * /proc/self/cgroup says in which group the process is, /proc/self/mountinfo
 * where the folders of groups are: there may be one tree of them (version 2),
 * one for each resource (version 1), or both. A container may see only a part
 * of a tree: the mount's root is cut off the path of the group.
 *
 * A file that is not there or not a number ("max", -1) limits nothing. */
#include "config/settings/machine.h"

#include "base/mem.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include <sched.h>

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

struct machine_resource {
    const char *name;                     /* in version 1 */
    uint64_t (*read)(const char *folder); /* the limit of one group */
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

/* The first number of a file. second: gets the next number, if there is one. */
static uint64_t machine_read(const char *folder, const char *name,
                             unsigned long long *second)
{
    FILE *file = machine_open(folder, name);
    unsigned long long first = UINT64_MAX;

    if (file != NULL) {
        if (fscanf(file, "%llu %llu", &first, second) < 1) {
            first = UINT64_MAX;
        }
        fclose(file);
    }
    return first;
}

static uint64_t machine_read_memory(const char *folder)
{
    static const char *const names[] = {"/memory.max", "/memory.high",
                                        "/memory.limit_in_bytes"};
    unsigned long long unused;
    uint64_t bytes = UINT64_MAX;

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        uint64_t limit = machine_read(folder, names[i], &unused);

        bytes = MIN(bytes, limit);
    }
    return bytes;
}

/* The quota of processor time in processors, rounded up. */
static uint64_t machine_read_cpus(const char *folder)
{
    unsigned long long period = 0;
    uint64_t quota = machine_read(folder, "/cpu.max", &period);

    if (period == 0) {
        quota = machine_read(folder, "/cpu.cfs_quota_us", &period);
    }
    if (quota != UINT64_MAX && period == 0) {
        period = machine_read(folder, "/cpu.cfs_period_us", &period);
    }
    return quota == UINT64_MAX || period == 0 ? UINT64_MAX
                                              : (quota - 1) / period + 1;
}

/* The smallest limit of the group and of all above it. */
static uint64_t machine_group_limit(const char *root,
                                    const struct machine_mount *mount,
                                    const char *group,
                                    const struct machine_resource *resource)
{
    size_t cut = strcmp(mount->root, "/") == 0 ? 0 : strlen(mount->root);
    bool is_below = strncmp(group, mount->root, cut) == 0 &&
                    (group[cut] == '/' || group[cut] == '\0');
    char *folder =
        mem_printf("%s%s%s", root, mount->at, is_below ? group + cut : "");
    uint64_t least = UINT64_MAX;

    while (strlen(folder) >= strlen(root) + strlen(mount->at)) {
        char *slash = strrchr(folder, '/');
        uint64_t limit = resource->read(folder);

        least = MIN(least, limit);
        if (slash == NULL) {
            break;
        }
        *slash = '\0';
    }
    mem_free(folder);
    return least;
}

/* The group of this process in the mount's tree; false: it is in none. */
static bool machine_find_group(const char *root,
                               const struct machine_mount *mount,
                               const char *resource,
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
                            : machine_lists(resources + 1, resource)) &&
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
static bool machine_parse_mount(const char *line, const char *resource,
                                struct machine_mount *out)
{
    const char *type = strstr(line, " - ");

    return type != NULL &&
           sscanf(line, "%*s %*s %*s " MACHINE_PATH " " MACHINE_PATH, out->root,
                  out->at) == 2 &&
           sscanf(type, " - %15s %*s %255s", out->type, out->options) == 2 &&
           (strcmp(out->type, "cgroup2") == 0 ||
            (strcmp(out->type, "cgroup") == 0 &&
             machine_lists(out->options, resource)));
}

static uint64_t machine_groups_limit(const char *root,
                                     const struct machine_resource *resource)
{
    FILE *file = machine_open(root, "/proc/self/mountinfo");
    uint64_t least = UINT64_MAX;
    char line[MACHINE_LINE_BYTES];
    char group[MACHINE_PATH_BYTES];

    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        struct machine_mount mount;

        if (machine_parse_mount(line, resource->name, &mount) &&
            machine_find_group(root, &mount, resource->name, group)) {
            uint64_t limit = machine_group_limit(root, &mount, group, resource);

            least = MIN(least, limit);
        }
    }
    if (file != NULL) {
        fclose(file);
    }
    return least;
}

static uint64_t machine_physical_bytes(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t machine_container_bytes(const char *root)
{
    static const struct machine_resource memory = {"memory",
                                                   machine_read_memory};
    uint64_t bytes = machine_groups_limit(root, &memory);

    return bytes < machine_physical_bytes() ? bytes : UINT64_MAX;
}

uint64_t machine_memory_bytes(const char *root)
{
    uint64_t of_groups = machine_container_bytes(root);
    uint64_t bytes = machine_physical_bytes();
    struct rlimit limit; /* RLIM_INFINITY is the largest number */

    if (getrlimit(RLIMIT_AS, &limit) == 0) {
        bytes = MIN(bytes, (uint64_t)limit.rlim_cur);
    }
    if (getrlimit(RLIMIT_DATA, &limit) == 0) {
        bytes = MIN(bytes, (uint64_t)limit.rlim_cur);
    }
    return MIN(bytes, of_groups);
}

unsigned machine_cpus(const char *root)
{
    static const struct machine_resource cpu = {"cpu", machine_read_cpus};
    uint64_t quota = machine_groups_limit(root, &cpu);
    cpu_set_t allowed;

    if (sched_getaffinity(0, sizeof(allowed), &allowed) != 0) {
        return 1;
    }
    return (unsigned)MIN(quota, (uint64_t)CPU_COUNT(&allowed));
}
