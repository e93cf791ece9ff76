/*
 * A library to preload into an ARM64 program under QEMU. The kernel cannot
 * start such a program, so one that starts itself again must start the script
 * that ARM_QEMU names.
 */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 256 };

static char *qemu;

/* Other child processes are programs of this machine, and cannot load us. */
__attribute__((constructor)) static void spawn_shim_init(void)
{
    qemu = getenv("ARM_QEMU");
    unsetenv("LD_PRELOAD");
}

int posix_spawn(pid_t *pid, const char *path,
                const posix_spawn_file_actions_t *actions,
                const posix_spawnattr_t *attributes, char *const argv[],
                char *const envp[])
{
    void *symbol = dlsym(RTLD_NEXT, "posix_spawn");
    __typeof__(posix_spawn) *real;
    char program[PATH_MAX] = "";
    char *words[ARGUMENTS_MAX] = {qemu, "-0", argv[0], program};
    size_t count = 4;

    memcpy(&real, &symbol, sizeof(real));
    if (strcmp(path, "/proc/self/exe") != 0) {
        return real(pid, path, actions, attributes, argv, envp);
    }
    if (readlink(path, program, sizeof(program) - 1) < 0) {
        return errno;
    }
    for (size_t i = 1; argv[i] != NULL; i++) {
        if (count == ARGUMENTS_MAX - 1) {
            return E2BIG;
        }
        words[count++] = argv[i];
    }
    return real(pid, qemu, actions, attributes, words, envp);
}
