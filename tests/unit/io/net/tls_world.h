/* tls_world.h - a CA in a folder, and servers and clients that use it. */
#ifndef UNIT_NET_TLS_WORLD_H
#define UNIT_NET_TLS_WORLD_H

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"
#include "io/net/tls_client.h"
#include "io/net/tls_server.h"

#include <stdio.h>
#include <time.h>

struct tls_world {
    char folder[FIXTURE_PATH_BYTES];
    struct arena arena;
    int64_t now_ms;
    struct tls_pair ca;
    struct tls_config config;
    struct tls_server *server; /* with automatic certificates at first */
    struct tls_client *client; /* trusts the CA */
};

/* Gives the path of the file. */
static inline const char *tls_world_write(struct tls_world *t, const char *name,
                                          struct str text)
{
    const char *path = arena_printf(&t->arena, "%s/%s", t->folder, name).ptr;
    const char *beside = arena_printf(&t->arena, "%s.new", path).ptr;
    FILE *file = fopen(beside, "we");

    must(file != NULL && fwrite(text.ptr, 1, text.len, file) == text.len);
    must(fclose(file) == 0 && rename(beside, path) == 0);
    return path;
}

static inline void tls_world_open(struct tls_world *t)
{
    static const char *const hosts[] = {"localhost", "not a name", ""};
    struct tls_client_options options = {0};

    *t = (struct tls_world){.now_ms = (int64_t)time(NULL) * 1000};
    fixture_folder(t->folder);
    must(!tls_ca_create("test", t->now_ms, &t->arena, &t->ca, NULL));
    options.ca = tls_world_write(t, "ca.crt", t->ca.certificate);
    must(!tls_client_new(&options, &t->client, NULL));
    must(!tls_server_new(&t->config, "TEST", &t->server, NULL));
    must(
        !tls_server_set_ca(t->server, &t->ca, hosts, ARRAY_COUNT(hosts), NULL));
}

static inline void tls_world_close(struct tls_world *t)
{
    tls_server_free(t->server);
    tls_client_free(t->client);
    arena_reset(&t->arena);
    fixture_remove(t->folder);
}

#endif
