/* mirror.c - reads a worker's input, and starts its threads. */
#include "tools/mirror/mirror.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/child.h"
#include "tools/client/ask.h"
#include "tools/mirror/copier_private.h"

#include <poll.h>
#include <stdlib.h>

enum { MIRROR_REPORT_MS = 500 };

struct client *mirror_open_source(const struct mirror *mirror)
{
    struct client *client;

    must(client_open(mirror->servers, &client, NULL) == ERR_NONE);
    client_set_credentials(client, &mirror->credentials);
    client_set_impatient(client);
    return client;
}

struct client *mirror_open_local(void)
{
    struct client *client =
        client_open_route(&(struct connection_route){ask_dial, mem_dupz("")},
                          STR_LIT("the worker's broker"));

    /* A worker's requests are for the leader or controller that it runs on. */
    client_set_pinned(client);
    return client;
}

void mirror_start_thread(void *(*run)(void *arg), void *arg)
{
    pthread_t thread;

    must(pthread_create(&thread, NULL, run, arg) == 0);
    (void)pthread_detach(thread);
}

/* A child inherits no variables, but OpenSSL finds the system's CAs by some. */
static void mirror_set_variables(const struct jsontree *all,
                                 struct arena *arena)
{
    for (const struct jsontree *at = all->first; at != NULL; at = at->next) {
        if (at->kind == JSONTREE_TEXT) {
            (void)setenv(arena_str(arena, at->name).ptr,
                         arena_str(arena, at->text).ptr, 1);
        }
    }
}

static struct mirror mirror_read_input(struct arena *arena)
{
    const struct jsontree *input = child_enter("tidemark-mirror", arena);
    struct str name = jsontree_member(input, "name")->text;

    mirror_set_variables(jsontree_member(input, "variables"), arena);
    return (struct mirror){
        .name = name,
        .client_id =
            arena_printf(arena, MIRROR_ID_PREFIX "%.*s", STR_ARG(name)),
        .servers = jsontree_bytes(input, "servers", arena).ptr,
        .setting = input,
        .topics = jsontree_member(input, "topics"),
        .groups = jsontree_member(input, "groups"),
        .credentials = {
            .profile = jsontree_bytes(input, "name", arena).ptr,
            .is_mirror = true,
            .uses_tls = jsontree_member(input, "uses_tls")->whole != 0,
            .allow_insecure =
                jsontree_member(input, "allow_insecure")->whole != 0,
            .ca_file = jsontree_bytes(input, "ca_file", arena).ptr,
            .cert_file = jsontree_bytes(input, "cert_file", arena).ptr,
            .key_file = jsontree_bytes(input, "key_file", arena).ptr,
            .user = jsontree_bytes(input, "user", arena).ptr,
            .password = jsontree_bytes(input, "password", arena).ptr,
            .mechanism = jsontree_bytes(input, "mechanism", arena).ptr,
            .token_file = jsontree_bytes(input, "token_file", arena).ptr}};
}

bool mirror_is_meant(int argc, char **argv)
{
    return argc == 3 && strcmp(argv[1], MIRROR_ARGUMENT) == 0 &&
           child_is_self();
}

/* This thread never waits for the source, so the broker always gets rows. */
void mirror_main(void)
{
    struct arena arena = {0};
    struct mirror mirror;
    struct copier copier = {.mirror = &mirror,
                            .lock = PTHREAD_MUTEX_INITIALIZER};

    child_ignore_signals();
    mirror = mirror_read_input(&arena);
    ask_as_job();
    exchange_set_default_id(mirror.client_id.ptr);
    mirror_start_thread(round_main, &mirror);
    mirror_start_thread(copier_main, &copier);
    for (;;) {
        copier_report(&copier);
        (void)poll(NULL, 0, MIRROR_REPORT_MS);
    }
}
