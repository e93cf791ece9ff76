/* ask.c - see ask.h. */
#include "tools/client/ask.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/must.h"
#include "tools/client/verbs.h"
#include "io/net/local_address.h"
#include "io/loop/child.h"
#include "plugin/registry/registry_script.h"
#include "wire/verb_error.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ASK_ROW_BYTES_MAX = 16 << 20, ASK_ATTACHED_BYTES_MAX = 64 << 20 };

struct ask {
    int fd;                    /* -1: the place is remote */
    struct verbs_call *remote; /* NULL: it is not */
    void (*row)(void *arg, const struct jsontree *row, struct str text);
    void *arg;
    char *bytes; /* that came and are no whole line yet; from mem_ */
    size_t capacity;
    size_t count;
    bool is_done;
};

static bool ask_is_job;

void ask_as_job(void)
{
    ask_is_job = true;
}

bool ask_is_in_job(void)
{
    return ask_is_job;
}

/* NULL: the user has no name, as in some containers. */
static const char *ask_user_name(void)
{
    static const char *const callers[] = {"SUDO_USER", "DOAS_USER"};
    const struct passwd *user;

    for (size_t i = 0; i < ARRAY_COUNT(callers); i++) {
        const char *name = getenv(callers[i]);

        if (name != NULL && name[0] != '\0') {
            return name;
        }
    }
    user = getpwuid(getuid());
    return user != NULL ? user->pw_name : getenv("USER");
}

void ask_write_author(struct json *request)
{
    const char *user = ask_user_name();
    char host[HOST_NAME_MAX + 1] = "";
    char id[16];

    if (user == NULL) {
        snprintf(id, sizeof(id), "%u", (unsigned)getuid());
        user = id;
    }
    JSON_ADD(request,
             JSON_TEXT("user", str_sub(user, strnlen(user, LOGIN_NAME_MAX))),
             JSON_WORD("host",
                       gethostname(host, sizeof(host) - 1) == 0 ? host : NULL));
}

/* Names the user that may ask: the owner of the data folder. */
static enum err ask_denied(const char *folder, struct why *why)
{
    struct stat info;
    const struct passwd *owner =
        stat(folder, &info) == 0 ? getpwuid(info.st_uid) : NULL;

    if (owner == NULL) {
        return why_set(why, ERR_DENIED,
                       "only root and the user that runs the broker may ask "
                       "it: no access to \"%s/" ADMIN_SOCKET "\"",
                       folder);
    }
    return why_set(why, ERR_DENIED,
                   "only root and the user %s may ask the broker of \"%s\": "
                   "put `sudo -u %s` in front of the command",
                   owner->pw_name, folder, owner->pw_name);
}

static enum err ask_connect(struct ask *ask, const char *folder,
                            struct why *why)
{
    struct local_address address;
    enum err err;
    int error = 0;

    if (ask_is_job) {
        ask->fd = child_connect();
        return ask->fd >= 0
                   ? ERR_NONE
                   : why_set(why, ERR_SYSTEM, "could not reach the broker: %s",
                             strerror(errno));
    }
    err = local_address_open(folder, ADMIN_SOCKET, &address, why);
    if (err) {
        return err;
    }
    ask->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (ask->fd < 0 ||
        connect(ask->fd, (const struct sockaddr *)&address.address,
                sizeof(address.address)) != 0) {
        error = errno;
    }
    local_address_close(&address);
    switch (error) {
    case 0:
        return ERR_NONE;
    case ENOENT:
    case ECONNREFUSED:
        return why_set(why, ERR_CLOSED,
                       "no broker runs with the data folder \"%s\": start it "
                       "or wait until it has started, or name another folder "
                       "with --data, or a running broker with --server "
                       "HOST:PORT or --profile NAME",
                       folder);
    case EACCES:
        return ask_denied(folder, why);
    default:
        return why_set(why, ERR_SYSTEM,
                       "could not reach the broker of \"%s\": "
                       "%s",
                       folder, strerror(error));
    }
}

static enum err ask_send(const struct ask *ask, struct str request,
                         struct why *why)
{
    must(ask->fd >= 0);
    while (request.len > 0) {
        ssize_t sent = send(ask->fd, request.ptr, request.len, MSG_NOSIGNAL);

        if (sent < 0 && errno != EINTR) {
            return why_set(why, ERR_CLOSED, "the broker went away: %s",
                           strerror(errno));
        }
        if (sent > 0) {
            request = str_sub(request.ptr + sent, request.len - (size_t)sent);
        }
    }
    return ERR_NONE;
}

/* *got: 0 if the socket has ended. */
static enum err ask_read_socket(int fd, char *into, size_t capacity,
                                size_t *got, struct why *why)
{
    struct pollfd poller = {.fd = fd, .events = POLLIN};
    ssize_t result;

    do {
        if (poll(&poller, 1, ASK_TIMEOUT_MS) == 0) {
            return why_set(why, ERR_TIMEOUT,
                           "the broker has not answered for %d s",
                           ASK_TIMEOUT_MS / 1000);
        }
        result = recv(fd, into, capacity, MSG_DONTWAIT);
    } while (result < 0 && (errno == EINTR || errno == EAGAIN));
    *got = (size_t)MAX(result, 0);
    return ERR_NONE;
}

/* Waits for the next bytes, and adds their number to *count. */
static enum err ask_read(const struct ask *ask, char *into, size_t capacity,
                         size_t *count, struct why *why)
{
    size_t got = 0;
    enum err err = ask->remote != NULL
                       ? verbs_read(ask->remote, into + *count,
                                    capacity - *count, &got, why)
                       : ask_read_socket(ask->fd, into + *count,
                                         capacity - *count, &got, why);

    if (!err && got == 0) {
        return why_set(why, ERR_CLOSED,
                       "the broker went away before the end of its answer");
    }
    *count += got;
    return err;
}

/* Takes the raw bytes behind a row: first from rest, then from the socket. */
static enum err ask_attached(struct ask *ask, const struct jsontree *row,
                             struct str *rest, struct why *why)
{
    size_t bytes = (size_t)row->first->whole;
    size_t count = MIN(bytes, rest->len);
    enum err err = ERR_NONE;
    char *into;

    if (bytes > ASK_ATTACHED_BYTES_MAX) {
        return why_set(why, ERR_INVALID, "the broker's answer is too long");
    }
    into = mem_alloc(bytes);
    memcpy(into, rest->ptr, count);
    *rest = str_sub(rest->ptr + count, rest->len - count);
    while (!err && count < bytes) {
        err = ask_read(ask, into, bytes, &count, why);
    }
    if (!err && ask->row != NULL) {
        ask->row(ask->arg, row, str_sub(into, bytes));
    }
    mem_free(into);
    return err;
}

/* A row, or the end of the answer. rest: the bytes behind the line. */
static enum err ask_line(struct ask *ask, struct str line, struct str *rest,
                         struct why *why)
{
    struct arena arena = {0};
    struct jsontree *tree;
    enum err err = jsontree_parse_row(line, &arena, &tree, why);
    const struct jsontree *first = err ? NULL : tree->first;

    if (err) {
        err = why_wrap(why, ERR_INVALID, "the broker's answer is not JSON");
    } else if (first != NULL && str_eq(first->name, STR_LIT("error"))) {
        err = verb_error_read(tree, why);
    } else if (first != NULL && str_eq(first->name, STR_LIT("done"))) {
        ask->is_done = true;
    } else if (first != NULL && str_eq(first->name, STR_LIT("attached"))) {
        err = ask_attached(ask, tree, rest, why);
    } else if (ask->row != NULL) {
        ask->row(ask->arg, tree, line);
    }
    arena_reset(&arena);
    return err;
}

/* Waits for bytes and takes the whole lines. */
static enum err ask_receive(struct ask *ask, struct why *why)
{
    const char *end;
    struct str rest;
    enum err err;

    if (ask->count > ASK_ROW_BYTES_MAX) {
        return why_set(why, ERR_CLOSED, "the broker's answer is too long");
    }
    if (ask->count == ask->capacity) {
        ask->capacity = MAX(ask->capacity * 2, (size_t)65536);
        ask->bytes = mem_realloc(ask->bytes, ask->capacity);
    }
    err = ask_read(ask, ask->bytes, ask->capacity, &ask->count, why);
    rest = str_sub(ask->bytes, ask->count);
    while (!err && (end = memchr(rest.ptr, '\n', rest.len)) != NULL) {
        struct str line = str_sub(rest.ptr, (size_t)(end - rest.ptr));

        rest = str_sub(end + 1, rest.len - line.len - 1);
        if (line.len == 0 || line.ptr[line.len - 1] != ASK_CANCEL) {
            err = ask_line(ask, line, &rest, why);
        }
    }
    ask->count = rest.len;
    memmove(ask->bytes, rest.ptr, rest.len);
    return err;
}

/* Leaves the socket open. */
static enum err ask_run(struct ask *ask, const char *place, struct str request,
                        struct why *why)
{
    enum err err;

    if (ask_is_remote(place)) {
        err =
            verbs_start(place + strlen(ASK_REMOTE), request, &ask->remote, why);
    } else {
        err = ask_connect(ask, place, why);
        err = err ? err : ask_send(ask, request, why);
        err = err ? err : ask_send(ask, STR_LIT("\n"), why);
    }
    while (!err && !ask->is_done) {
        err = ask_receive(ask, why);
    }
    verbs_end(ask->remote);
    mem_free(ask->bytes);
    return err;
}

enum err ask(const char *place, struct str request,
             void (*row)(void *arg, const struct jsontree *row,
                         struct str text),
             void *arg, struct why *why)
{
    struct ask asked = {.fd = -1, .row = row, .arg = arg};
    enum err err = ask_run(&asked, place, request, why);

    if (asked.fd >= 0) {
        close(asked.fd);
    }
    return err;
}

enum err ask_change(const char *place, struct json_member members,
                    void (*row)(void *arg, const struct jsontree *row,
                                struct str text),
                    void *arg, struct why *why)
{
    struct memtext text;
    struct json request = JSON_BEGIN(memtext_open(&text), members);
    enum err err;

    ask_write_author(&request);
    jsonwrite_end(&request);
    err = ask(place, memtext_get(&text), row, arg, why);
    memtext_free(&text);
    return err;
}

enum err ask_dial(const char *folder, int32_t node, int *fd, struct why *why)
{
    struct ask asked = {.fd = -1};
    struct arena arena = {0};
    struct str request =
        JSON_PRINT(&arena, JSON_WORD("verb", "connect"),
                   JSON_IF(node >= 0, JSON_NUMBER("broker", node)));
    enum err err = ask_run(&asked, folder, request, why);

    arena_reset(&arena);
    if (!err) {
        must(fcntl(asked.fd, F_SETFL, O_NONBLOCK) == 0);
        *fd = asked.fd;
        return ERR_NONE;
    }
    if (asked.fd >= 0) {
        close(asked.fd);
    }
    if (err != ERR_UNKNOWN_VERB && err != ERR_UNSUPPORTED_VERSION) {
        return err == ERR_INVALID ? ERR_CLOSED : err;
    }
    /* A listener would not know the principal of a job's caller. */
    return ask_is_job ? ERR_INVALID : ERR_UNSUPPORTED;
}

static void ask_note_stale(void *arg, const struct jsontree *row,
                           struct str text)
{
    (void)text;
    *(bool *)arg = jsontree_member(row, "stale")->whole != 0;
}

enum err ask_sync(const char *place, struct why *why)
{
    bool is_stale = false;
    enum err err = ask(place, STR_LIT("{\"verb\":\"sync\"}"), ask_note_stale,
                       &is_stale, why);

    return !err && is_stale
               ? why_set(why, ERR_NOT_CONTROLLER, ADMIN_NO_CONTROLLER)
               : err;
}

struct registry_reply {
    struct arena *arena;
    struct registry_answer *answer;
};

static void ask_take_registry_row(void *arg, const struct jsontree *row,
                                  struct str text)
{
    struct registry_reply *reply = arg;

    (void)text;
    reply->answer->status = (int)jsontree_number(row, "status");
    reply->answer->body = jsontree_bytes(row, "body", reply->arena);
}

enum err ask_registry(const char *place, const struct registry_request *request,
                      struct arena *arena, struct registry_answer *out,
                      struct why *why)
{
    struct json_member members =
        JSON_GROUP(JSON_WORD("verb", "registry.request"),
                   JSON_TEXT("method", request->method),
                   JSON_TEXT("target", request->target),
                   JSON_OPTIONAL(JSON_TEXT("body", request->body)),
                   JSON_BOOL("declared", true));

    *out = (struct registry_answer){.body = STR_LIT("")};
    return ask_change(place, members, ask_take_registry_row,
                      &(struct registry_reply){arena, out}, why);
}
