/* guests.c - sockets that work as admin.sock for another principal: those of
 * jobs and workers, and those that request 10000 brings.
 *
 * They take no place of admin.sock. Remote callers have limits of their own,
 * and users without alter on the cluster get only half of these places, so
 * they cannot lock out an administrator. */
#include "server/admin/admin_private.h"

#include "base/mem.h"
#include "base/memtext.h"
#include "wire/verb_error.h"

#include <sys/socket.h>
#include <unistd.h>

enum {
    REMOTE_PLACES = 64,
    REMOTE_PLACES_OF_PRINCIPAL = 16,
    /* The control loop parses a request before it knows the verb's right. The
     * longest request without alter on the cluster is a reset of a group. */
    REMOTE_PLAIN_LINE_BYTES_MAX = 2 << 20,
};

struct guest {
    struct admin_caller caller;
    struct arena arena; /* of the caller's texts */
    struct list node;
    bool is_remote;
    bool may_alter; /* the cluster, when it came */
};

static void guests_release(void *context)
{
    struct guest *guest = context;

    list_remove(&guest->node);
    arena_reset(&guest->arena);
    mem_free(guest);
}

static void guests_add(struct admin *admin, int fd, const struct guest *model)
{
    struct guest *guest = MEM_NEW(struct guest);

    *guest = *model;
    guest->caller.principal =
        principal_copy(&model->caller.principal, &guest->arena);
    guest->caller.peer = arena_str(&guest->arena, model->caller.peer);
    list_init(&guest->node);
    list_push(&admin->guests, &guest->node);
    line_server_adopt(admin->server, fd, guest, guests_release);
}

void admin_adopt(struct admin *admin, int fd, const struct principal *principal,
                 struct str peer, bool filters_rows)
{
    if (admin == NULL || admin->done != NULL) {
        close(fd);
        return;
    }
    guests_add(admin, fd,
               &(struct guest){.caller = {.principal = *principal,
                                          .peer = peer,
                                          .is_job = filters_rows}});
}

/* NULL: there is a place. */
static const char *guests_refusal(const struct admin *admin,
                                  const struct guest *guest, size_t line_bytes)
{
    int all = 0;
    int plain = 0;
    int own = 0;

    if (line_bytes > LINE_SERVER_LINE_BYTES_MAX) {
        return "the request exceeds 12 MiB";
    }
    if (line_bytes > REMOTE_PLAIN_LINE_BYTES_MAX && !guest->may_alter) {
        return "a request of more than 2 MiB needs alter on the cluster";
    }
    for (const struct list *at = admin->guests.next; at != &admin->guests;
         at = at->next) {
        const struct guest *other = container_of(at, struct guest, node);

        if (other->is_remote) {
            all++;
            plain += !other->may_alter;
            own += str_eq(other->caller.principal.name,
                          guest->caller.principal.name);
        }
    }
    if (own >= REMOTE_PLACES_OF_PRINCIPAL) {
        return "this user already runs 16 commands on this broker: try again "
               "later";
    }
    if (all >= REMOTE_PLACES ||
        (plain >= REMOTE_PLACES / 2 && !guest->may_alter)) {
        return "too many commands from other machines run on this broker: try "
               "again later";
    }
    return NULL;
}

/* The socket is new, so the kernel takes the short line at once. */
static void guests_refuse(int fd, const char *reason)
{
    struct memtext text;
    struct str line;

    verb_error_write(memtext_open(&text), ERR_INVALID, str_of(reason));
    line = memtext_get(&text);
    (void)send(fd, line.ptr, line.len, MSG_NOSIGNAL);
    memtext_free(&text);
    close(fd);
}

bool admin_serve_remote(struct admin *admin, int fd,
                        const struct principal *principal, struct str peer,
                        size_t line_bytes, enum admin_origin origin)
{
    struct guest guest = {
        .caller = {.principal = *principal, .peer = peer, .origin = origin},
        .is_remote = true};
    struct access alter = access_to_cluster(ACL_ALTER);
    const char *refusal;

    if (admin == NULL) {
        guests_refuse(fd, "this broker could not open " ADMIN_SOCKET
                          ", and its log says why");
        return false;
    }
    guest.may_alter =
        authorizer_decide(controller_state(admin->options.controller)->auth,
                          principal, &alter)
            .is_allowed;
    refusal = guests_refusal(admin, &guest, line_bytes);
    if (refusal != NULL) {
        guests_refuse(fd, refusal);
    } else {
        guests_add(admin, fd, &guest);
    }
    return refusal == NULL;
}

const struct admin_caller *guests_caller(const struct line_conn *conn)
{
    const struct guest *guest = line_conn_context(conn);

    return guest != NULL ? &guest->caller : &admin_socket_caller;
}

bool guests_is_remote(const struct line_conn *conn)
{
    const struct guest *guest = line_conn_context(conn);

    return guest != NULL && guest->is_remote;
}

bool guests_is_job(const struct line_conn *conn)
{
    const struct guest *guest = conn == NULL ? NULL : line_conn_context(conn);

    return guest != NULL && !guest->is_remote;
}
