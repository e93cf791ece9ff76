/* The memory and processors of the process, by a made up /proc and /sys. */
#include "config/settings/machine.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"
#include "io/loop/file.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

enum { MIB = 1 << 20 };

/* A file below the root, and the folders above it. */
static void put(const char *root, const char *path, const char *text)
{
    char *whole = mem_printf("%s%s", root, path);
    char *folder = disk_parent(whole);
    FILE *file;

    assert_int_equal(disk_make_folder(disk_real(), folder, NULL), ERR_NONE);
    file = fopen(whole, "w");
    must(file != NULL);
    fputs(text, file);
    fclose(file);
    mem_free(folder);
    mem_free(whole);
}

/* What a system of these files gives, in MiB: "path", "text", ..., NULL. */
static uint64_t mib_of(const char *const *files)
{
    char root[FIXTURE_PATH_BYTES];
    uint64_t bytes;

    fixture_folder(root);
    for (size_t i = 0; files[i] != NULL; i += 2) {
        put(root, files[i], files[i + 1]);
    }
    bytes = machine_memory_bytes(root);
    fixture_remove(root);
    return bytes / MIB;
}

#define VERSION_2                                                              \
    "/proc/self/mountinfo",                                                    \
        "22 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw\n"                       \
        "31 22 0:27 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 "    \
        "rw\n"
#define SERVICE "/proc/self/cgroup", "0::/system.slice/tidemark.service\n"

/* systemd: MemoryMax=, MemoryHigh=, and those of its slices. */
static void the_smallest_limit_of_all_groups_above_counts(void **unused)
{
    const char *const own[] = {VERSION_2,
                               SERVICE,
                               "/sys/fs/cgroup/system.slice/memory.max",
                               "max\n",
                               "/sys/fs/cgroup/system.slice/tidemark.service/"
                               "memory.max",
                               "104857600\n",
                               NULL};
    const char *const high[] = {VERSION_2,
                                SERVICE,
                                "/sys/fs/cgroup/system.slice/tidemark.service/"
                                "memory.max",
                                "104857600\n",
                                "/sys/fs/cgroup/system.slice/tidemark.service/"
                                "memory.high",
                                "52428800\n",
                                NULL};
    const char *const above[] = {VERSION_2,
                                 SERVICE,
                                 "/sys/fs/cgroup/system.slice/memory.max",
                                 "31457280\n",
                                 "/sys/fs/cgroup/system.slice/tidemark.service/"
                                 "memory.max",
                                 "104857600\n",
                                 NULL};
    const char *const another[] = {VERSION_2,
                                   SERVICE,
                                   "/sys/fs/cgroup/system.slice/memory.max",
                                   "104857600\n",
                                   "/sys/fs/cgroup/system.slice/ssh.service/"
                                   "memory.max",
                                   "31457280\n",
                                   NULL};

    assert_int_equal(mib_of(own), 100);
    assert_int_equal(mib_of(high), 50);
    assert_int_equal(mib_of(above), 30);
    assert_int_equal(mib_of(another), 100);
}

static void a_container_sees_its_own_group_as_the_root(void **unused)
{
    const char *const files[] = {VERSION_2,     "/proc/self/cgroup",
                                 "0::/\n",      "/sys/fs/cgroup/memory.max",
                                 "104857600\n", NULL};

    assert_int_equal(mib_of(files), 100);
}

/* Version 1, beside a tree of version 2 that limits no memory. The container's
 * mount shows only the part of the tree that is below its group. */
static void version_1_has_a_tree_for_memory(void **unused)
{
    static const char mounts[] =
        "33 32 0:30 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"
        "36 32 0:33 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
        "42 32 0:39 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n";
    static const char part[] =
        "36 32 0:33 /docker/f00 /sys/fs/cgroup/memory ro "
        "master:9 - cgroup cgroup rw,memory\n";
    static const char groups[] = "5:cpu,cpuacct:/docker\n"
                                 "4:hugetlb,memory:/docker/f00/a\n"
                                 "0::/\n";
    const char *const host[] = {
        "/proc/self/mountinfo",
        mounts,
        "/proc/self/cgroup",
        groups,
        "/sys/fs/cgroup/memory/memory.limit_in_bytes",
        "9223372036854771712\n",
        "/sys/fs/cgroup/memory/docker/memory.limit_in_bytes",
        "73400320\n",
        "/sys/fs/cgroup/memory/docker/f00/a/memory.limit_in_bytes",
        "104857600\n",
        NULL};
    const char *const container[] = {
        "/proc/self/mountinfo",
        part,
        "/proc/self/cgroup",
        groups,
        "/sys/fs/cgroup/memory/memory.limit_in_bytes",
        "104857600\n",
        "/sys/fs/cgroup/memory/a/memory.limit_in_bytes",
        "94371840\n",
        NULL};

    assert_int_equal(mib_of(host), 70);
    assert_int_equal(mib_of(container), 90);
}

static void
without_groups_it_is_the_machines_or_the_process_limit(void **unused)
{
    const char *const none[] = {NULL};
    const char *const odd[] = {"/proc/self/mountinfo", "\n - \n1 2 3 - cgroup2",
                               "/proc/self/cgroup", "::\n:\n\n0::", NULL};
    uint64_t all = mib_of(none);
    struct rlimit before;
    struct rlimit less;

    assert_true(all > 100);
    assert_int_equal(mib_of(odd), all);
    assert_int_equal(getrlimit(RLIMIT_DATA, &before), 0);
    less = before;
    less.rlim_cur = (rlim_t)(all - 1) * MIB;
    assert_int_equal(setrlimit(RLIMIT_DATA, &less), 0);
    /* QEMU ignores a new limit. */
    assert_int_equal(getrlimit(RLIMIT_DATA, &less), 0);
    assert_int_equal(mib_of(none), MIN(all, less.rlim_cur / MIB));
    assert_int_equal(setrlimit(RLIMIT_DATA, &before), 0);
}

static void a_quota_limits_the_processors(void **unused)
{
    char root[FIXTURE_PATH_BYTES];
    unsigned all;

    fixture_folder(root);
    all = machine_cpus(root);
    put(root, VERSION_2);
    put(root, SERVICE);
    put(root, "/sys/fs/cgroup/system.slice/cpu.max", "max 100000\n");
    assert_int_equal(machine_cpus(root), all);
    put(root, "/sys/fs/cgroup/system.slice/cpu.max", "150000 100000\n");
    assert_int_equal(machine_cpus(root), MIN(all, 2U));
    put(root, "/sys/fs/cgroup/system.slice/cpu.max", "25000 100000\n");
    assert_int_equal(machine_cpus(root), 1);

    put(root, "/proc/self/mountinfo",
        "31 22 0:27 /pod /cpu rw - cgroup cgroup rw,cpu,cpuacct\n");
    put(root, "/proc/self/cgroup", "3:cpuset:/\n2:cpu,cpuacct:/pod\n");
    put(root, "/cpu/cpu.cfs_period_us", "100000\n");
    put(root, "/cpu/cpu.cfs_quota_us", "-1\n");
    assert_int_equal(machine_cpus(root), all);
    put(root, "/cpu/cpu.cfs_quota_us", "100000\n");
    assert_int_equal(machine_cpus(root), 1);
    fixture_remove(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_smallest_limit_of_all_groups_above_counts),
        cmocka_unit_test(a_container_sees_its_own_group_as_the_root),
        cmocka_unit_test(a_quota_limits_the_processors),
        cmocka_unit_test(version_1_has_a_tree_for_memory),
        cmocka_unit_test(
            without_groups_it_is_the_machines_or_the_process_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
