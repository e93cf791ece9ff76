/* verbs.c - see verbs.h. */
#include "tools/client/verbs.h"

#include "base/mem.h"
#include "wire/verb_request.h"

#include <pthread.h>

struct verbs_call {
    char *servers;
    struct client *client;
    struct connection *connection; /* that the answer comes from */
    struct arena arena;
    struct str unread; /* of the last piece */
    struct verbs_call *next;
};

static const struct credentials *verbs_credentials;
static pthread_mutex_t verbs_lock = PTHREAD_MUTEX_INITIALIZER;
static struct verbs_call *verbs_idle; /* kept for their connections */

void verbs_set_credentials(const struct credentials *credentials)
{
    verbs_credentials = credentials;
}

static struct verbs_call *verbs_take(const char *servers)
{
    struct verbs_call **at = &verbs_idle;
    struct verbs_call *call;

    pthread_mutex_lock(&verbs_lock);
    while (*at != NULL && strcmp((*at)->servers, servers) != 0) {
        at = &(*at)->next;
    }
    call = *at;
    if (call != NULL) {
        *at = call->next;
    }
    pthread_mutex_unlock(&verbs_lock);
    if (call == NULL) {
        call = MEM_NEW(struct verbs_call);
        call->servers = mem_dupz(servers);
    }
    return call;
}

/* Sends one request 10000, and keeps the piece that comes back. */
static enum err verbs_exchange(struct verbs_call *call, struct str request,
                               struct why *why)
{
    struct exchange x = {.arena = &call->arena};
    enum err err;

    arena_reset(&call->arena);
    call->unread = STR_NULL;
    exchange_begin_own(&x, call->connection, &verb_request_info);
    writer_bytes(&x.writer, false, false,
                 request.len == 0
                     ? STR_LIT("")
                     : arena_printf(&call->arena, "%.*s\n", STR_ARG(request)));
    err = exchange_run(&x, why);
    if (!err) {
        call->unread = reader_bytes(&x.reader, false);
        err = exchange_finish(&x, why);
    }
    return err;
}

enum err verbs_start(const char *servers, struct str request,
                     struct verbs_call **out, struct why *why)
{
    struct verbs_call *call = verbs_take(servers);
    enum err err = call->client != NULL
                       ? ERR_NONE
                       : client_open(servers, &call->client, why);

    *out = call;
    if (!err) {
        client_set_credentials(call->client, verbs_credentials);
        err = client_connect(call->client, CLIENT_ANY, &call->connection, why);
    }
    if (err) {
        return err;
    }
    call->connection->silence_ms = 0;
    err = verbs_exchange(call, request, why);
    if (err) {
        client_try_another(call->client);
    }
    if (err == ERR_CLOSED) {
        return why_set(why, err,
                       "%s closed the connection without an answer: it has "
                       "stopped, needs a login, or is not a Tidemark broker "
                       "that takes commands from other machines",
                       call->connection->address);
    }
    return err;
}

enum err verbs_read(struct verbs_call *call, char *into, size_t capacity,
                    size_t *count, struct why *why)
{
    enum err err =
        call->unread.len > 0 ? ERR_NONE : verbs_exchange(call, STR_NULL, why);

    *count = err ? 0 : MIN(capacity, call->unread.len);
    if (*count > 0) {
        memcpy(into, call->unread.ptr, *count);
        call->unread =
            str_sub(call->unread.ptr + *count, call->unread.len - *count);
    }
    return err;
}

void verbs_end(struct verbs_call *call)
{
    if (call == NULL) {
        return;
    }
    arena_reset(&call->arena);
    pthread_mutex_lock(&verbs_lock);
    call->next = verbs_idle;
    verbs_idle = call;
    pthread_mutex_unlock(&verbs_lock);
}

void verbs_disconnect(void)
{
    while (verbs_idle != NULL) {
        struct verbs_call *call = verbs_idle;

        verbs_idle = call->next;
        if (call->client != NULL) {
            client_close(call->client);
        }
        mem_free(call->servers);
        mem_free(call);
    }
}
