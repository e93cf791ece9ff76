/* repair_serve.c - a request goes to the replica's loop, which compares the two
 * histories and reads one piece. */
#include "cluster/repair/repair_serve.h"

#include "base/mem.h"
#include "cluster/repair/repair_core.h"
#include "wire/repair.h"

enum { SERVE_BYTES = 1 << 20 }; /* in one piece; a larger batch comes alone */

/* In the arena of the request. */
struct serving {
    struct repair_server *server;
    struct mesh_request *request;
    struct repair_request asked;
    struct replica *replica;
    struct call call;
    struct log_piece_read read;
};

static void serve_was_read(struct log_piece_read *read)
{
    call_return(&container_of(read, struct serving, read)->call);
}

/* The end of the offsets for which this log can answer. */
static enum err serve_find_end(const struct serving *serving, struct log *log,
                               int64_t *out)
{
    const struct repair_request *asked = &serving->asked;
    struct epochs epochs = {0};
    enum err err = epochs_decode(&epochs, asked->epochs);

    if (!err) {
        err = repair_core_shared_end(
            (struct repair_history){&epochs, asked->end_offset,
                                    asked->guessed_end},
            (struct repair_history){log_epochs(log), log_end_offset(log),
                                    log_guessed_end(log)},
            log_visible_end(log), asked->from, out);
    }
    epochs_fini(&epochs);
    return err;
}

/* On the replica's loop. */
static void serve_read(struct call *call)
{
    struct serving *serving = container_of(call, struct serving, call);
    struct log_piece_read *read = &serving->read;
    struct log *log = replica_log(serving->replica);
    int64_t end = log_local_start(log);

    *read = (struct log_piece_read){.log = log,
                                    .from = serving->asked.from,
                                    .max_bytes = SERVE_BYTES,
                                    .done = serve_was_read};
    if (read->from >= end) {
        read->err = serve_find_end(serving, log, &end);
    }
    if (!read->err && read->from < end) {
        read->to = MIN(serving->asked.to, end);
        log_read_piece(read);
        return;
    }
    read->piece = (struct log_piece){.kind = LOG_PIECE_ABOVE_END,
                                     .to = serving->asked.to};
    call_return(call);
}

static void serve_answer(struct call *call)
{
    struct serving *serving = container_of(call, struct serving, call);
    struct repair_server *server = serving->server;
    struct mesh_request *request = serving->request;
    const struct log_piece *piece = &serving->read.piece;
    char *bytes = serving->read.bytes;

    if (serving->read.err) {
        mesh_refuse(request, serving->read.err);
    } else {
        struct repair_reply reply = {
            .kind = (int8_t)piece->kind,
            .to = piece->to,
            .compacted_end = piece->compacted_end,
            .purged_end = piece->purged_end,
            .batches = piece->batches.len == 0
                           ? STR_LIT("")
                           : arena_str(&request->arena, piece->batches)};

        repair_reply_encode(mesh_reply_begin(request), REPAIR_VERSION, &reply);
        mesh_reply(request);
    }
    mem_free(bytes);
    if (--server->open_count == 0 && server->is_closing) {
        server->closed(server);
    }
}

static void serve_take(void *arg, struct mesh_request *request)
{
    struct repair_server *server = arg;
    struct serving *serving = ARENA_NEW(&request->arena, struct serving);
    struct repair_request *asked = &serving->asked;
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    repair_request_decode(&reader, &request->arena, REPAIR_VERSION, asked);
    if (reader_finish(&reader) != ERR_NONE || request->kind != REPAIR_READ ||
        asked->from < 0 || asked->from >= asked->to) {
        mesh_refuse(request, ERR_INVALID_REQUEST);
        return;
    }
    serving->replica =
        replicas_find(server->replicas, asked->topic, asked->partition);
    if (serving->replica == NULL) {
        mesh_refuse(request, ERR_REPLICA_NOT_AVAILABLE);
        return;
    }
    serving->server = server;
    serving->request = request;
    serving->call.run = serve_read;
    serving->call.done = serve_answer;
    server->open_count++;
    call_start(&serving->call, replica_loop(serving->replica));
}

void repair_serve(struct repair_server *server)
{
    mesh_handle(server->mesh, MESH_REPAIR,
                &(struct mesh_handler){.request = serve_take, .arg = server});
}

void repair_serve_close(struct repair_server *server)
{
    mesh_handle(server->mesh, MESH_REPAIR, NULL);
    server->is_closing = true;
    if (server->open_count == 0) {
        server->closed(server);
    }
}
