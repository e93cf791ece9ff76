/* A library to preload into an ARM64 program. It hides two effects of QEMU. */
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 256, SLOWDOWN = 20, SECOND_NS = 1000000000 };

static char *qemu;

/* Other child processes are programs of this machine, and cannot load us. */
__attribute__((constructor)) static void qemu_shim_init(void)
{
    qemu = getenv("ARM_QEMU");
    unsetenv("LD_PRELOAD");
}

/* QEMU translates and emulates on the thread's own time. That would use up the
 * few milliseconds that a plugin has for a call. */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    int status = (int)syscall(SYS_clock_gettime, clock, now);

    if (status == 0 && clock == CLOCK_THREAD_CPUTIME_ID) {
        int64_t ns = (now->tv_sec * SECOND_NS + now->tv_nsec) / SLOWDOWN;

        *now = (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
    }
    return status;
}

/* The kernel cannot start an ARM64 program. So a program that starts itself
 * again gets the script that ARM_QEMU names. */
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
