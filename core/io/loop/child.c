/* child.c - see child.h. posix_spawn() and waitpid() run on a disk thread.
 * uv_spawn() would fork the whole broker on the loop. */
#include "io/loop/child.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/cluster_time.h"
#include "io/loop/loop.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

enum {
    CHILD_PART_BYTES = 64 << 10,
    CHILD_LIFELINE_FD = CHILD_SOCKET_FD + 1,
    CHILD_TIME_FD = CHILD_LIFELINE_FD + 1,
    CHILD_LOW_NICENESS = 10,
};

/* Places in the arrays of socketpair(). */
enum { CHILD_OURS, CHILD_THEIRS };

/* One byte that carries one descriptor. */
struct child_message {
    struct msghdr header;
    struct iovec part;
    char byte;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

struct child {
    struct child_options options;
    int time_fd;      /* of cluster_time_share(), or a negated errno */
    struct work work; /* owns the next five fields while it runs */
    pid_t pid;
    int output[2];
    int socket[2];
    int lifeline; /* the writing end of a pipe; nobody writes to it */
    char failure[80];
    bool is_running; /* its pid is ours, so a signal reaches no other process */
    bool is_killed;
    uv_pipe_t pipe;
    uv_poll_t poll; /* of the socket */
    char bytes[CHILD_PART_BYTES];
};

static void child_close(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
        *fd = -1;
    }
}

/* A file in memory with the text; -1: errno says why. */
static int child_open_input(struct str text)
{
    int fd = memfd_create("input", MFD_CLOEXEC);

    for (size_t at = 0; fd >= 0 && at < text.len;) {
        ssize_t count = pwrite(fd, text.ptr + at, text.len - at, (off_t)at);

        if (count < 0 && errno != EINTR) {
            child_close(&fd);
        }
        at += (size_t)MAX(count, 0);
    }
    return fd;
}

/* Secrets are often in the other variables. */
static const char *const child_variables[] = {
    "TZ=", "LD_LIBRARY_PATH=",
#ifdef __SANITIZE_THREAD__
    "TSAN_OPTIONS=", /* names a file for reports, since stderr is discarded */
#endif
};

/* out: has room for each of child_variables, its own one and a NULL. */
static void child_select_environment(const char *own, char **out)
{
    if (own != NULL) {
        *out++ = (char *)own;
    }
    for (size_t i = 0; i < ARRAY_COUNT(child_variables); i++) {
        const char *prefix = child_variables[i];

        for (char **at = environ; *at != NULL; at++) {
            if (strncmp(*at, prefix, strlen(prefix)) == 0) {
                *out++ = *at;
                break;
            }
        }
    }
    *out = NULL;
}

/* The kernel sends SIGKILL when the writing end closes, so it also ends a
 * stopped child. PR_SET_PDEATHSIG would leave that to the child's own code, and
 * would tie the child to this disk thread. */
static void child_tie(pid_t pid, int lifeline)
{
    if (fcntl(lifeline, F_SETSIG, SIGKILL) == 0 &&
        fcntl(lifeline, F_SETOWN, pid) == 0) {
        (void)fcntl(lifeline, F_SETFL, O_ASYNC);
    }
}

/* The parent may have died during the spawn, before its own child_tie(). */
static void child_follow_parent(void)
{
    struct pollfd lifeline = {.fd = CHILD_LIFELINE_FD}; /* only POLLHUP */

    child_tie(getpid(), CHILD_LIFELINE_FD);
    if (poll(&lifeline, 1, 0) > 0 && (lifeline.revents & POLLHUP) != 0) {
        _exit(EXIT_FAILURE);
    }
}

bool child_is_self(void)
{
    struct stat info;

    return fstat(CHILD_SOCKET_FD, &info) == 0 && S_ISSOCK(info.st_mode);
}

const struct jsontree *child_enter(const char *name, struct arena *arena)
{
    struct jsontree *input;
    struct stat info;
    FILE *score;
    char *text;

    child_follow_parent();
    cluster_time_follow(CHILD_TIME_FD);
    /* Without memory, the kernel shall kill the child and not the broker. */
    score = fopen("/proc/self/oom_score_adj", "we");
    if (score != NULL) {
        fputs("1000", score);
        (void)fclose(score);
    }
    (void)prctl(PR_SET_NAME, name);
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    must(fstat(STDIN_FILENO, &info) == 0);
    text = arena_raw(arena, (size_t)info.st_size);
    must(fread(text, 1, (size_t)info.st_size, stdin) == (size_t)info.st_size);
    must(jsontree_parse(str_sub(text, (size_t)info.st_size), arena, &input,
                        &(struct why){""}) == ERR_NONE);
    return input;
}

void child_ignore_signals(void)
{
    static const int ignored[] = {SIGINT, SIGHUP, SIGUSR1, SIGPIPE};

    for (size_t i = 0; i < ARRAY_COUNT(ignored); i++) {
        (void)signal(ignored[i], SIG_IGN);
    }
}

void child_write(struct str bytes)
{
    while (bytes.len > 0) {
        ssize_t count = write(STDOUT_FILENO, bytes.ptr, bytes.len);

        if (count < 0 && errno != EINTR) {
            _exit(EXIT_FAILURE);
        }
        if (count > 0) {
            bytes = str_sub(bytes.ptr + count, bytes.len - (size_t)count);
        }
    }
}

static void child_message_init(struct child_message *message)
{
    *message = (struct child_message){
        .header = {.msg_iov = &message->part,
                   .msg_iovlen = 1,
                   .msg_control = message->control,
                   .msg_controllen = sizeof(message->control)},
        .part = {&message->byte, 1}};
}

int child_connect(void)
{
    struct child_message message;
    struct cmsghdr *control;
    ssize_t sent;
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return -1;
    }
    child_message_init(&message);
    control = CMSG_FIRSTHDR(&message.header);
    *control = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof(int)),
                                .cmsg_level = SOL_SOCKET,
                                .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(control), &ends[CHILD_THEIRS], sizeof(int));
    do {
        sent = sendmsg(CHILD_SOCKET_FD, &message.header, MSG_NOSIGNAL);
    } while (sent < 0 && errno == EINTR);
    child_close(&ends[CHILD_THEIRS]);
    if (sent < 0) {
        child_close(&ends[CHILD_OURS]);
    }
    return ends[CHILD_OURS];
}

/* If this process has no descriptor left, the kernel closes the one that was
 * sent, and the child sees its socket end. */
static void child_accept(uv_poll_t *handle, int status, int events)
{
    struct child *child = handle->data;
    struct child_message message;
    const struct cmsghdr *control;
    ssize_t count;
    int fd;

    (void)events;
    child_message_init(&message);
    count = recvmsg(child->socket[CHILD_OURS], &message.header,
                    MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    control = count > 0 ? CMSG_FIRSTHDR(&message.header) : NULL;
    if (control != NULL && control->cmsg_len == CMSG_LEN(sizeof(fd))) {
        memcpy(&fd, CMSG_DATA(control), sizeof(fd));
        child->options.connected(child->options.arg, fd);
    } else if (count == 0 || status != 0) {
        uv_poll_stop(handle);
    }
}

/* lifeline: the reading end. Returns 0 or an errno. */
static int child_spawn(struct child *child, int input, int lifeline)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    char *environment[ARRAY_COUNT(child_variables) + 2];
    sigset_t signals;
    int error;

    if (child->time_fd < 0) {
        return -child->time_fd;
    }
    child_select_environment(child->options.variable, environment);
    must(posix_spawnattr_init(&attributes) == 0);
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    sigfillset(&signals);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    must(posix_spawn_file_actions_init(&files) == 0);
    must(posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO) == 0);
    must(posix_spawn_file_actions_adddup2(&files, child->output[CHILD_THEIRS],
                                          STDOUT_FILENO) == 0);
    must(posix_spawn_file_actions_adddup2(&files, child->socket[CHILD_THEIRS],
                                          CHILD_SOCKET_FD) == 0);
    must(posix_spawn_file_actions_adddup2(&files, lifeline,
                                          CHILD_LIFELINE_FD) == 0);
    must(posix_spawn_file_actions_adddup2(&files, child->time_fd,
                                          CHILD_TIME_FD) == 0);
    must(posix_spawn_file_actions_addclosefrom_np(&files, CHILD_TIME_FD + 1) ==
         0);
    must(posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null",
                                          O_WRONLY, 0) == 0);
    error = posix_spawn(&child->pid, "/proc/self/exe", &files, &attributes,
                        (char *const *)child->options.argv, environment);
    if (error == 0) {
        child_tie(child->pid, lifeline);
    }
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return error;
}

static void child_start_run(struct work *work)
{
    struct child *child = container_of(work, struct child, work);
    const int type = SOCK_STREAM | SOCK_CLOEXEC;
    int input = child_open_input(child->options.input);
    int ends[2] = {-1, -1};
    int error = input < 0 || socketpair(AF_UNIX, type, 0, child->output) != 0 ||
                        socketpair(AF_UNIX, type, 0, child->socket) != 0 ||
                        pipe2(ends, O_CLOEXEC) != 0
                    ? errno
                    : child_spawn(child, input, ends[0]);

    child->lifeline = ends[1];
    child_close(&ends[0]);
    child_close(&input);
    child_close(&child->output[CHILD_THEIRS]);
    child_close(&child->socket[CHILD_THEIRS]);
    if (error != 0) {
        child_close(&child->output[CHILD_OURS]);
        child_close(&child->socket[CHILD_OURS]);
        snprintf(child->failure, sizeof(child->failure), "could not start: %s",
                 strerror(error));
    }
}

static void child_end(struct work *work)
{
    struct child *child = container_of(work, struct child, work);

    child_close(&child->lifeline);
    child->options.ended(child->options.arg,
                         child->failure[0] == '\0' ? NULL : child->failure);
    mem_free(child);
}

static void child_started(struct work *work)
{
    struct child *child = container_of(work, struct child, work);

    if (child->failure[0] != '\0') {
        child_end(work);
        return;
    }
    child->is_running = true;
    if (child->is_killed) {
        child_kill(child);
    }
    must(uv_pipe_init(loop_uv(child->options.loop), &child->pipe, 0) == 0);
    must(uv_pipe_open(&child->pipe, child->output[CHILD_OURS]) == 0);
    child->pipe.data = child;
    must(uv_poll_init(loop_uv(child->options.loop), &child->poll,
                      child->socket[CHILD_OURS]) == 0);
    must(uv_poll_start(&child->poll, UV_READABLE, child_accept) == 0);
    child->poll.data = child;
    child->options.started(child->options.arg);
}

static void child_work(struct child *child, void (*run)(struct work *work),
                       void (*done)(struct work *work))
{
    child->work = (struct work){.run = run,
                                .done = done,
                                .key = (uint64_t)(uintptr_t)child,
                                .may_be_slow = true};
    env_work(loop_env(child->options.loop), &child->work);
}

struct child *child_start(const struct child_options *options)
{
    struct child *child = MEM_NEW(struct child);
    int time_fd = cluster_time_share();

    child->time_fd = time_fd < 0 ? -errno : time_fd;
    child->options = *options;
    child->output[0] = child->output[1] = -1;
    child->socket[0] = child->socket[1] = -1;
    child_work(child, child_start_run, child_started);
    return child;
}

void child_kill(struct child *child)
{
    child->is_killed = true;
    if (child->is_running) {
        (void)kill(child->pid, SIGKILL);
    }
}

void child_terminate(struct child *child)
{
    if (child->is_running) {
        (void)kill(child->pid, SIGTERM);
    } else {
        child_kill(child);
    }
}

int child_pid(const struct child *child)
{
    return child->pid;
}

int64_t child_cpu_ms(const struct child *child)
{
    struct timespec used;
    clockid_t id;

    if (!child->is_running || clock_getcpuclockid(child->pid, &id) != 0 ||
        clock_gettime(id, &used) != 0) {
        return 0;
    }
    return (int64_t)used.tv_sec * 1000 + used.tv_nsec / 1000000;
}

void child_lower_priority(struct child *child)
{
    if (child->is_running) {
        (void)setpriority(PRIO_PROCESS, (id_t)child->pid, CHILD_LOW_NICENESS);
    }
}

static void child_reap(struct work *work)
{
    struct child *child = container_of(work, struct child, work);
    int status = 0; /* stays so if this process ignores SIGCHLD */

    while (waitpid(child->pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status)) {
        snprintf(child->failure, sizeof(child->failure), "signal %d",
                 WTERMSIG(status));
    } else if (WEXITSTATUS(status) != 0) {
        snprintf(child->failure, sizeof(child->failure), "exit code %d",
                 WEXITSTATUS(status));
    }
}

/* The output ends when the child exits, so the signal changes no exit code. It
 * bounds the wait after an error of the socket. */
static void child_closed(uv_handle_t *handle)
{
    struct child *child = handle->data;

    child_close(&child->socket[CHILD_OURS]);
    child_kill(child);
    child->is_running = false;
    child_work(child, child_reap, child_end);
}

static void child_output_closed(uv_handle_t *handle)
{
    struct child *child = handle->data;

    uv_close((uv_handle_t *)&child->poll, child_closed);
}

static void child_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct child *child = handle->data;

    (void)hint;
    *out = uv_buf_init(child->bytes, sizeof(child->bytes));
}

static void child_got(uv_stream_t *stream, ssize_t count,
                      const uv_buf_t *buffer)
{
    struct child *child = stream->data;

    if (count < 0) {
        uv_close((uv_handle_t *)stream, child_output_closed);
    } else if (count > 0) {
        uv_read_stop(stream);
        child->options.output(child->options.arg,
                              str_sub(buffer->base, (size_t)count));
    }
}

void child_read(struct child *child)
{
    must(uv_read_start((uv_stream_t *)&child->pipe, child_alloc, child_got) ==
         0);
}
