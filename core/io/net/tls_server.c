/* tls_server.c - see tls_server.h.
 *
 * A server has one OpenSSL context for its files, or one for each local address
 * that clients use. A connection holds a reference to its context, so replacing
 * a context disturbs no connection. */
#include "io/net/tls_server.h"

#include "base/mem.h"
#include "base/trace.h"
#include "io/net/peers.h"
#include "io/net/tls_pem.h"
#include "io/net/tls_principal.h"
#include "io/net/tls_private.h"

#include <pthread.h>
#include <sys/stat.h>

enum {
    LOOK_MS = 1000,
    ISSUED_MAX = 32,
    RENEW_MS = TLS_CA_ISSUED_DAYS / 2 * 86400 * 1000,
    /* More names of CAs do not fit into the request for a certificate. */
    NAMED_CAS_MAX = 64,
    FILES = 3,
};

/* Changes when a file is written, replaced or gets other permissions. */
struct server_stamp {
    int64_t inode;
    int64_t bytes;
    int64_t changed_s;
    int64_t changed_ns;
};

/* The content of the files. */
struct server_files {
    SSL_CTX *context;            /* NULL: certificates are issued */
    STACK_OF(X509) * client_cas; /* NULL: clients need no certificate */
    struct tls_expiry expiry;
};

struct server_issued {
    SSL_CTX *context; /* NULL: this place is free */
    char address[PEERS_TEXT_BYTES];
    int64_t issued_ms;
};

struct tls_server {
    const struct tls_config *config;
    const char *name;
    pthread_mutex_t lock; /* for all below */
    struct server_files files;
    struct server_stamp stamps[FILES]; /* when they were last read */
    int64_t looked_ms;
    struct why broken;  /* why they were not taken; empty: they were */
    struct tls_pair ca; /* null: it has none */
    struct tls_expiry ca_expiry;
    const char **hosts; /* with a free place at the end */
    size_t hosts_count;
    struct server_issued issued[ISSUED_MAX];
    struct arena arena;
};

static void server_require_certificates(SSL_CTX *context,
                                        const STACK_OF(X509) * client_cas)
{
    int count = sk_X509_num(client_cas);

    tls_pem_trust(context, client_cas);
    SSL_CTX_set_verify(context,
                       SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    for (int i = 0; count <= NAMED_CAS_MAX && i < count; i++) {
        SSL_CTX_add_client_CA(context, sk_X509_value(client_cas, i));
    }
}

static enum err server_make_context(struct tls_pem chain, struct tls_pem key,
                                    struct server_files *files, struct why *why)
{
    SSL_CTX *context;

    if (tls_context_new(&context, why)) {
        return ERR_INVALID;
    }
    if (tls_pem_identify(context, chain, key, &files->expiry, why)) {
        SSL_CTX_free(context);
        return ERR_INVALID;
    }
    if (files->client_cas != NULL) {
        server_require_certificates(context, files->client_cas);
    }
    files->context = context;
    return ERR_NONE;
}

static enum err server_read(const struct tls_config *config,
                            struct server_files *out, struct why *why)
{
    struct tls_pem client_ca = {.name = config->client_ca};
    struct tls_pem chain = {.name = config->cert};
    struct tls_pem key = {config->key, str_of(config->key_text)};

    *out = (struct server_files){0};
    if (config->client_ca != NULL &&
        tls_pem_certificates(client_ca, &out->client_cas, why)) {
        return ERR_INVALID;
    }
    if (config->cert != NULL && server_make_context(chain, key, out, why)) {
        tls_pem_free(out->client_cas);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static void server_forget(struct tls_server *server)
{
    SSL_CTX_free(server->files.context);
    tls_pem_free(server->files.client_cas);
    for (size_t i = 0; i < ISSUED_MAX; i++) {
        SSL_CTX_free(server->issued[i].context);
        server->issued[i] = (struct server_issued){0};
    }
}

/* Stamps the files, and says whether one has changed. */
static bool server_stamp(struct tls_server *server)
{
    const struct tls_config *config = server->config;
    const char *paths[FILES] = {config->cert, config->client_ca,
                                config->key_text == NULL ? config->key : NULL};
    struct server_stamp stamps[FILES] = {{0}};
    bool has_changed;

    for (size_t i = 0; i < FILES; i++) {
        struct stat info;

        if (paths[i] != NULL && stat(paths[i], &info) == 0) {
            stamps[i] = (struct server_stamp){(int64_t)info.st_ino,
                                              info.st_size, info.st_ctim.tv_sec,
                                              info.st_ctim.tv_nsec};
        }
    }
    has_changed = memcmp(stamps, server->stamps, sizeof(stamps)) != 0;
    memcpy(server->stamps, stamps, sizeof(stamps));
    return has_changed;
}

/* After a failure it also reads unchanged files, because the cause may have
 * passed: no descriptor was free, for example. */
static void server_reload(struct tls_server *server, int64_t now_ms)
{
    struct server_files files;
    bool has_changed;

    if (now_ms > server->looked_ms - LOOK_MS &&
        now_ms < server->looked_ms + LOOK_MS) {
        return;
    }
    server->looked_ms = now_ms;
    has_changed = server_stamp(server);
    if (!has_changed && server->broken.text[0] == '\0') {
        return;
    }
    if (server_read(server->config, &files, &server->broken)) {
        trace(has_changed ? TRACE_WARN : TRACE_DEBUG,
              "listener %s keeps its old TLS files: %s", server->name,
              server->broken.text);
        return;
    }
    server_forget(server);
    server->files = files;
    server->broken.text[0] = '\0';
    trace(TRACE_INFO, "listener %s has read its changed TLS files",
          server->name);
}

enum err tls_server_new(const struct tls_config *config, const char *name,
                        struct tls_server **out, struct why *why)
{
    struct tls_server *server = MEM_NEW(struct tls_server);

    server->config = config;
    server->name = name;
    server_stamp(server);
    if (server_read(config, &server->files, why)) {
        mem_free(server);
        return ERR_INVALID;
    }
    pthread_mutex_init(&server->lock, NULL);
    *out = server;
    return ERR_NONE;
}

void tls_server_free(struct tls_server *server)
{
    if (server != NULL) {
        server_forget(server);
        pthread_mutex_destroy(&server->lock);
        arena_reset(&server->arena);
        mem_free(server);
    }
}

enum err tls_server_set_ca(struct tls_server *server, const struct tls_pair *ca,
                           const char *const *hosts, size_t hosts_count,
                           struct why *why)
{
    struct tls_pem pem = {"the cluster's CA", ca->certificate};
    struct arena *arena = &server->arena;
    STACK_OF(X509) * certificates;

    if (tls_pem_certificates(pem, &certificates, why)) {
        return ERR_INVALID;
    }
    pthread_mutex_lock(&server->lock);
    for (size_t i = 0; i < ISSUED_MAX; i++) {
        SSL_CTX_free(server->issued[i].context);
        server->issued[i] = (struct server_issued){0};
    }
    server->ca_expiry = tls_pem_expiry(certificates);
    server->ca.certificate = arena_str(arena, ca->certificate);
    server->ca.key = arena_str(arena, ca->key);
    server->hosts = arena_array(arena, hosts_count + 1, sizeof(*hosts));
    server->hosts_count = hosts_count;
    for (size_t i = 0; i < hosts_count; i++) {
        server->hosts[i] = arena_str(arena, str_of(hosts[i])).ptr;
    }
    pthread_mutex_unlock(&server->lock);
    tls_pem_free(certificates);
    return ERR_NONE;
}

/* The place of the address, or else the oldest place. */
static struct server_issued *server_find(struct tls_server *server,
                                         const char *address)
{
    struct server_issued *oldest = server->issued;

    for (size_t i = 0; i < ISSUED_MAX; i++) {
        if (strcmp(server->issued[i].address, address) == 0) {
            return &server->issued[i];
        }
        if (server->issued[i].issued_ms < oldest->issued_ms) {
            oldest = &server->issued[i];
        }
    }
    return oldest;
}

static enum err server_issue(struct tls_server *server, const char *address,
                             int64_t now_ms, struct server_issued *into,
                             struct why *why)
{
    static const char name[] = "the automatic certificate";
    struct server_files files = {.client_cas = server->files.client_cas};
    struct arena arena = {0};
    struct tls_pair pair;
    enum err err;

    server->hosts[server->hosts_count] = address;
    err = tls_ca_issue(&server->ca, server->hosts, server->hosts_count + 1,
                       now_ms, &arena, &pair, why);
    server->hosts[server->hosts_count] = NULL;
    if (err == ERR_NONE) {
        err =
            server_make_context((struct tls_pem){name, pair.certificate},
                                (struct tls_pem){name, pair.key}, &files, why);
    }
    arena_reset(&arena);
    if (err == ERR_NONE) {
        SSL_CTX_free(into->context);
        into->context = files.context;
        into->issued_ms = now_ms;
        str_copy(str_of(address), into->address, sizeof(into->address));
    }
    return err;
}

/* NULL: there is no certificate. */
static SSL_CTX *server_context(struct tls_server *server,
                               const struct sockaddr_storage *local,
                               int64_t now_ms, struct why *why)
{
    char address[PEERS_TEXT_BYTES];
    struct server_issued *issued;

    if (server->files.context != NULL) {
        return server->files.context;
    }
    if (str_is_null(server->ca.key)) {
        why_set(why, ERR_INVALID,
                "listener %s has no certificate, because the cluster's CA is "
                "not available: the broker is starting, or an earlier line "
                "says why",
                server->name);
        return NULL;
    }
    peers_print_host(local, address);
    issued = server_find(server, address);
    if ((issued->context == NULL || strcmp(issued->address, address) != 0 ||
         now_ms >= issued->issued_ms + RENEW_MS ||
         now_ms < issued->issued_ms - LOOK_MS) &&
        server_issue(server, address, now_ms, issued, why)) {
        return NULL;
    }
    return issued->context;
}

enum err tls_server_accept(struct tls_server *server, int fd,
                           const struct sockaddr_storage *local, int64_t now_ms,
                           struct tls **out, struct why *why)
{
    SSL_CTX *context;

    pthread_mutex_lock(&server->lock);
    server_reload(server, now_ms);
    context = server_context(server, local, now_ms, why);
    *out = context == NULL ? NULL : tls_new(context, fd);
    pthread_mutex_unlock(&server->lock);
    if (*out == NULL) {
        return ERR_INVALID;
    }
    (*out)->has_auto_certificate = server->config->cert == NULL;
    SSL_set_accept_state((*out)->ssl);
    return ERR_NONE;
}

struct tls_server_state tls_server_state(struct tls_server *server,
                                         int64_t now_ms)
{
    struct tls_server_state state;

    pthread_mutex_lock(&server->lock);
    server_reload(server, now_ms);
    state.expiry =
        server->config->cert == NULL ? server->ca_expiry : server->files.expiry;
    state.broken = server->broken;
    pthread_mutex_unlock(&server->lock);
    state.is_due = now_ms >= state.expiry.due_ms;
    return state;
}

enum err tls_server_principal(const struct tls_server *server,
                              const struct tls *tls, char **out,
                              struct why *why)
{
    const X509 *certificate = SSL_get0_peer_certificate(tls->ssl);

    *out = NULL;
    if (server->config->client_ca == NULL) {
        return ERR_NONE;
    }
    if (certificate == NULL || SSL_get_verify_result(tls->ssl) != X509_V_OK) {
        return why_set(why, ERR_INVALID, "it has no verified certificate");
    }
    return tls_principal_of(certificate, server->config->principal, out, why);
}
