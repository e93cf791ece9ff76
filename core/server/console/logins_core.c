/* logins_core.c - see logins_core.h. */
#include "server/console/logins_core.h"

#include "base/digest.h"
#include "base/mem.h"

void logins_remove(struct login *login)
{
    list_remove(&login->node);
    mem_free(login);
}

void logins_clear(struct logins *logins)
{
    list_each_safe(node, &logins->list)
    {
        logins_remove(container_of(node, struct login, node));
    }
}

static void logins_make_room(struct logins *logins, struct str name,
                             int64_t now_ms)
{
    struct login *first_own = NULL;
    int own = 0;
    int all = 0;

    list_each_safe(node, &logins->list)
    {
        struct login *login = container_of(node, struct login, node);

        if (login->ends_ms <= now_ms) {
            logins_remove(login);
            continue;
        }
        all++;
        if (str_eq(login->name, name) && own++ == 0) {
            first_own = login;
        }
    }
    if (own >= LOGINS_OF_USER_MAX) {
        logins_remove(first_own);
    } else if (all >= LOGINS_MAX) {
        logins_remove(container_of(logins->list.next, struct login, node));
    }
}

struct login *logins_add(struct logins *logins, const struct login *model,
                         int64_t now_ms)
{
    struct login *login = mem_alloc(sizeof(*login) + model->name.len);

    *login = *model;
    login->name.ptr = memcpy(login + 1, model->name.ptr, model->name.len);
    logins_make_room(logins, login->name, now_ms);
    list_push(&logins->list, &login->node);
    return login;
}

struct login *logins_find(struct logins *logins, const void *site,
                          struct str csrf, int64_t now_ms)
{
    if (csrf.len != LOGIN_SECRET_DIGITS) {
        return NULL;
    }
    for (struct list *at = logins->list.prev; at != &logins->list;
         at = at->prev) {
        struct login *login = container_of(at, struct login, node);

        if (digest_eq_bytes(login->csrf, csrf.ptr, csrf.len) &&
            login->site == site && now_ms < login->ends_ms) {
            list_remove(&login->node);
            list_push(&logins->list, &login->node);
            return login;
        }
    }
    return NULL;
}

/* With a weaker hash, a user could hide one query behind another. */
struct login_query login_query_of(struct str request)
{
    uint8_t digest[DIGEST_SHA256_BYTES];
    struct login_query query = {0};

    digest_sha256(request, digest);
    memcpy(query.digest, digest, sizeof(query.digest));
    return query;
}

bool login_has_audited(const struct login *login, struct login_query query,
                       int64_t now_ms)
{
    for (int i = 0; i < LOGIN_QUERIES; i++) {
        if (now_ms < login->audited[i].until_ms &&
            memcmp(login->audited[i].query.digest, query.digest,
                   sizeof(query.digest)) == 0) {
            return true;
        }
    }
    return false;
}

void login_note_audited(struct login *login, struct login_query query,
                        int64_t now_ms)
{
    int oldest = 0;

    for (int i = 1; i < LOGIN_QUERIES; i++) {
        if (login->audited[i].until_ms < login->audited[oldest].until_ms) {
            oldest = i;
        }
    }
    login->audited[oldest].query = query;
    login->audited[oldest].until_ms = now_ms + LOGIN_QUERY_MS;
}
