/* admin.c - requests on the socket admin.sock, and their answers. */
#include "server/admin/admin_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/net/line_server.h"
#include "wire/verb_error.h"

#include <stdarg.h>
#include <stdlib.h>

const struct jsontree *admin_member(const struct admin_call *call,
                                    const char *name)
{
    const struct jsontree *member = jsontree_member(call->request, name);

    return member->kind == JSONTREE_NULL ? NULL : member;
}

struct members admin_members(struct admin_call *call, struct why *why)
{
    return (struct members){.object = call->request,
                            .arena = &call->arena,
                            .path = "request",
                            .why = why};
}

struct str admin_text(const struct admin_call *call, const char *name)
{
    const struct jsontree *member = admin_member(call, name);

    return member != NULL && member->kind == JSONTREE_TEXT ? member->text
                                                           : STR_NULL;
}

bool admin_send_rows(struct admin_call *call)
{
    must(fflush(call->out) == 0);
    if (call->bytes > 0 && !call->is_gone) {
        call->is_gone =
            !call->channel->write(call->conn, str_sub(call->text, call->bytes));
        call->part_bytes += call->bytes;
    }
    must(fseeko(call->out, 0, SEEK_SET) == 0);
    return !call->is_gone;
}

bool admin_end_row(struct admin_call *call, struct json *row)
{
    if (call->names_broker) {
        JSON_ADD(row, JSON_NUMBER("broker", controller_node_id(
                                                call->options->controller)));
    }
    jsonwrite_end_row(row);
    if (ftello(call->out) >= ADMIN_PART_BYTES) {
        return admin_send_rows(call);
    }
    return !call->is_gone;
}

bool admin_row(struct admin_call *call, const struct json_member *members)
{
    struct json row = jsonwrite_begin(call->out, members);

    return admin_end_row(call, &row);
}

static void admin_turn(void *arg)
{
    struct admin_call *call = arg;

    call->part_bytes = 0;
    call->next(call);
}

void admin_continue(struct admin_call *call,
                    void (*next)(struct admin_call *call))
{
    (void)admin_send_rows(call);
    call->next = next;
    call->channel->resume(call->conn, admin_turn, call);
}

static void admin_rows_part(struct admin_call *call)
{
    for (int i = 0; i < ADMIN_PART_ROWS && !call->is_gone &&
                    call->part_bytes < ADMIN_PART_BYTES;
         i++) {
        if (!call->row(call)) {
            call->end(call);
            return;
        }
    }
    if (call->is_gone) {
        call->end(call);
    } else {
        admin_continue(call, admin_rows_part);
    }
}

void admin_rows(struct admin_call *call, bool (*row)(struct admin_call *call),
                void (*end)(struct admin_call *call))
{
    call->row = row;
    call->end = end;
    admin_rows_part(call);
}

void admin_end(struct admin_call *call)
{
    const struct admin_channel *channel = call->channel;
    void *conn = call->conn;

    (void)admin_send_rows(call);
    must(fclose(call->out) == 0);
    free(call->text); /* open_memstream()'s */
    arena_reset(&call->arena);
    mem_free(call);
    channel->done(conn);
}

void admin_done(struct admin_call *call)
{
    fputs(ADMIN_DONE_LINE, call->out);
    admin_end(call);
}

void admin_refuse(struct admin_call *call, enum err err, const char *reason)
{
    verb_error_write(call->out, err, str_of(reason));
    admin_end(call);
}

void admin_fail(struct admin_call *call, const char *format, ...)
{
    va_list args;
    struct why why;

    va_start(args, format);
    vsnprintf(why.text, sizeof(why.text), format, args);
    va_end(args);
    admin_refuse(call, ERR_INVALID, why.text);
}

const struct admin_verb *admin_find(const struct admin_options *options,
                                    struct str name)
{
    for (size_t i = 0; options->verbs[i] != NULL; i++) {
        for (const struct admin_verb *verb = options->verbs[i];
             verb->name != NULL; verb++) {
            if (str_eq(name, str_of(verb->name))) {
                return verb;
            }
        }
    }
    return NULL;
}

struct admin_call *admin_begin(struct admin *admin,
                               const struct admin_caller *caller,
                               const struct admin_channel *channel, void *conn,
                               struct str line)
{
    struct admin_call *call = MEM_NEW(struct admin_call);
    struct jsontree *tree;
    struct why why = {{0}};

    call->options = &admin->options;
    call->admin = admin;
    call->principal = &caller->principal;
    call->peer = caller->peer;
    call->is_job = caller->is_job;
    call->origin = caller->origin;
    call->channel = channel;
    call->conn = conn;
    call->out = open_memstream(&call->text, &call->bytes);
    must(call->out != NULL);
    if (jsontree_parse(line, &call->arena, &tree, &why) != ERR_NONE ||
        tree->kind != JSONTREE_OBJECT) {
        admin_fail(call,
                   "expected a JSON object such as {\"verb\":\"help\"}%s%s",
                   why.text[0] == '\0' ? "" : ": ", why.text);
        return NULL;
    }
    call->request = tree;
    call->verb = admin_find(call->options, admin_text(call, "verb"));
    if (call->verb == NULL) {
        admin_refuse(call, ERR_UNKNOWN_VERB,
                     VERB_ERROR_UNKNOWN "; {\"verb\":\"help\"} lists all");
        return NULL;
    }
    return rights_check_verb(call) ? call : NULL;
}

static bool admin_socket_write(void *conn, struct str text)
{
    return line_conn_write(conn, text);
}

static void admin_socket_resume(void *conn, void (*next)(void *arg), void *arg)
{
    line_conn_continue(conn, next, arg);
}

static void admin_socket_done(void *conn)
{
    line_conn_done(conn);
}

struct line_conn *admin_socket(const struct admin_call *call)
{
    return call->is_relayed ? NULL : call->conn;
}

/* line_server_cb */
static void admin_handle(void *arg, struct line_conn *conn, struct str line)
{
    static const struct admin_channel channel = {
        admin_socket_write, admin_socket_resume, admin_socket_done};
    struct admin_call *call =
        admin_begin(arg, guests_caller(conn), &channel, conn, line);

    if (call != NULL) {
        relay_start(call, line);
    }
}

enum err admin_open(const struct admin_options *options, struct admin **out,
                    struct why *why)
{
    struct admin *admin = MEM_NEW(struct admin);
    enum err err = line_server_open(controller_loop(options->controller),
                                    options->data_folder, ADMIN_SOCKET,
                                    admin_handle, admin, &admin->server, why);

    admin->options = *options;
    if (err) {
        mem_free(admin);
        return err;
    }
    admin->users = 1;
    list_init(&admin->guests);
    list_init(&admin->dialed);
    list_init(&admin->served);
    list_init(&admin->jobs_queue);
    list_init(&admin->jobs_running);
    relayed_open(admin);
    *out = admin;
    return ERR_NONE;
}

void admin_release(void *arg)
{
    struct admin *admin = arg;
    void (*done)(void *) = admin->done;
    void *done_arg = admin->done_arg;

    if (--admin->users == 0) {
        mem_free(admin);
        done(done_arg);
    }
}

void admin_close(struct admin *admin, void (*done)(void *arg), void *arg)
{
    if (admin == NULL) {
        done(arg);
        return;
    }
    admin->done = done;
    admin->done_arg = arg;
    admin->options.net = NULL;
    relayed_close(admin);
    connect_close_all(admin);
    connected_close_all(admin);
    line_server_close(admin->server, admin_release, admin);
}
