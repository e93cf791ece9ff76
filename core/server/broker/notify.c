/* notify.c - see notify.h. One datagram a message, from a socket of its own. */
#include "server/broker/notify.h"

#include "base/mem.h"
#include "base/trace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum {
    NOTIFY_STATUS_BYTES = 512,
    NOTIFY_MESSAGE_BYTES = 2 * NOTIFY_STATUS_BYTES + 128,
    NOTIFY_AGAIN_MS = 100, /* doubles until ... */
    NOTIFY_AGAIN_MS_MAX = 10000,
};

struct notify {
    struct env *env;
    struct env_timer again; /* runs while the message is not sent */
    int64_t again_ms;
    struct sockaddr_un address;
    socklen_t address_bytes; /* 0: there is nobody to tell */
    bool is_stopping;
    char serving[NOTIFY_STATUS_BYTES];
    char message[NOTIFY_MESSAGE_BYTES];
};

/* Reads "/run/systemd/notify", or "@name" for an abstract name, which begins
 * with a NUL and ends with the address. */
static void notify_take_address(struct notify *notify, const char *text)
{
    size_t bytes = strlen(text);

    if ((text[0] != '/' && text[0] != '@') || bytes < 2 ||
        bytes >= sizeof(notify->address.sun_path)) {
        trace(TRACE_WARN,
              "the service manager will not hear from this broker: "
              "NOTIFY_SOCKET is not the path of a socket: \"%s\"",
              text);
        return;
    }
    notify->address.sun_family = AF_UNIX;
    memcpy(notify->address.sun_path, text, bytes);
    if (text[0] == '@') {
        notify->address.sun_path[0] = '\0';
    }
    notify->address_bytes =
        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + bytes);
}

/* Gives 0 or an error number. */
static int notify_try(const struct notify *notify)
{
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int error = 0;

    if (fd < 0) {
        return errno;
    }
    if (sendto(fd, notify->message, strlen(notify->message), MSG_NOSIGNAL,
               (const struct sockaddr *)&notify->address,
               notify->address_bytes) < 0) {
        error = errno;
    }
    close(fd);
    return error;
}

static void notify_send(struct notify *notify)
{
    int error = notify_try(notify);

    env_timer_stop(notify->env, &notify->again);
    if (error == EAGAIN || error == EINTR || error == ENOBUFS ||
        error == EMFILE || error == ENFILE || error == ENOMEM) {
        env_timer_set(notify->env, &notify->again, notify->again_ms);
        notify->again_ms =
            MIN(notify->again_ms * 2, (int64_t)NOTIFY_AGAIN_MS_MAX);
    } else if (error != 0) {
        notify->address_bytes = 0;
        trace(TRACE_WARN,
              "the service manager does not hear from this broker any more: "
              "could not write to NOTIFY_SOCKET: %s",
              strerror(error));
    }
}

static void notify_again(struct env_timer *timer)
{
    notify_send(container_of(timer, struct notify, again));
}

/* state: "READY=1\n", say. The status is one line, whatever is in it. */
static void notify_tell(struct notify *notify, const char *state,
                        const char *status, const char *more)
{
    if (notify->address_bytes == 0 || notify->is_stopping) {
        return;
    }
    snprintf(notify->message, sizeof(notify->message), "%sSTATUS=%s%s%s", state,
             status, more == NULL ? "" : "; ", more == NULL ? "" : more);
    for (char *at = notify->message + strlen(state); *at != '\0'; at++) {
        if (*at == '\n') {
            *at = ' ';
        }
    }
    notify->again_ms = NOTIFY_AGAIN_MS;
    notify_send(notify);
}

struct notify *notify_open(struct env *env)
{
    struct notify *notify = MEM_NEW(struct notify);
    const char *address = getenv("NOTIFY_SOCKET");

    notify->env = env;
    notify->again.fire = notify_again;
    if (address != NULL && address[0] != '\0') {
        notify_take_address(notify, address);
    }
    return notify;
}

void notify_starting(struct notify *notify, const char *status)
{
    notify_tell(notify, "", status, NULL);
}

void notify_waiting_for_peers(struct notify *notify, const char *status)
{
    notify_tell(notify, "READY=1\n", status, NULL);
}

void notify_ready(struct notify *notify, const char *status)
{
    snprintf(notify->serving, sizeof(notify->serving), "%s", status);
    notify_tell(notify, "READY=1\n", status, NULL);
}

/* The time tells systemd that this answers its signal, and not an earlier
 * one. */
void notify_reloading(struct notify *notify)
{
    char state[64];
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    snprintf(state, sizeof(state), "RELOADING=1\nMONOTONIC_USEC=%" PRId64 "\n",
             (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000);
    notify_tell(notify, state, notify->serving, "reading the settings again");
}

void notify_reloaded(struct notify *notify, const char *outcome)
{
    notify_tell(notify, "READY=1\n", notify->serving, outcome);
}

void notify_stopping(struct notify *notify)
{
    notify_tell(notify, "STOPPING=1\n",
                "Stopping: finishing requests, then "
                "closing the logs",
                NULL);
    notify->is_stopping = true;
}

bool notify_has_manager(const struct notify *notify)
{
    return notify->address_bytes > 0;
}

bool notify_extend_stop(struct notify *notify, int64_t ms, int32_t partitions)
{
    if (notify->address_bytes > 0) {
        snprintf(notify->message, sizeof(notify->message),
                 "EXTEND_TIMEOUT_USEC=%" PRId64 "\n"
                 "STATUS=Stopping: %d partitions are still open",
                 ms * 1000, (int)partitions);
        notify_send(notify);
    }
    return notify->address_bytes > 0;
}

void notify_free(struct notify *notify)
{
    mem_free(notify);
}
