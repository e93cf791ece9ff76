/* image_transfer.c - see image_transfer.h. */
#include "cluster/controller/image_transfer.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "base/trace.h"
#include "cluster/rpc/mesh.h"
#include "wire/members.h"

enum {
    IMAGE_CHUNK_BYTES = 256 << 10,
    IMAGE_PAUSE_MS = 2000,    /* before the next image for the same member */
    IMAGE_ABANDON_MS = 30000, /* without a chunk */
};

static const char IMAGE_PREFIX[] = "meta.db-image-";

/* An image on its way out. */
struct image_out {
    struct image_transfers *transfers;
    struct list node;
    uint64_t to;
    struct arena arena;
    struct db_copy copy;
    bool is_copying;
    struct file *file;
    struct str label;
    uint64_t position;
    uint32_t crc;
    bool is_last; /* the chunk that is under way */
    struct mesh_call call;
    struct env_timer pause;
};

/* The image on its way in. */
struct image_in {
    char *path;
    struct file *file; /* NULL: none */
    uint64_t position;
    uint32_t crc;
    struct env_timer abandon;
    struct meta_install install;
    struct mesh_request *request; /* the last chunk, during the install */
    int64_t full_count; /* refusals for lack of space since the last install */
};

struct image_transfers {
    struct env *env;
    struct membership_options options;
    struct quorum *quorum;
    char *folder;
    struct list outs;
    struct image_in in;
    void (*closed)(void *arg);
    void *closed_arg;
};

static void image_remove_file(struct disk *disk, const char *path)
{
    enum err err = disk_remove(disk, path, NULL);

    (void)err; /* it is absent, or the next start removes it */
}

static void image_in_drop(struct image_transfers *t)
{
    env_timer_stop(t->env, &t->in.abandon);
    if (t->in.file != NULL) {
        file_close(t->in.file);
        t->in.file = NULL;
        image_remove_file(t->env->disk, t->in.path);
    }
}

static void image_transfers_try_close(struct image_transfers *t)
{
    void (*closed)(void *arg) = t->closed;
    void *arg = t->closed_arg;

    if (closed != NULL && list_is_empty(&t->outs) && t->in.request == NULL) {
        image_in_drop(t);
        mem_free(t->in.path);
        mem_free(t->folder);
        mem_free(t);
        closed(arg);
    }
}

/* Sending. */

static void image_out_free(struct image_out *out)
{
    struct image_transfers *t = out->transfers;

    env_timer_stop(t->env, &out->pause);
    mesh_call_end(&out->call);
    file_close(out->file);
    image_remove_file(t->env->disk, out->copy.path);
    quorum_image_sent(t->quorum, out->to);
    list_remove(&out->node);
    arena_reset(&out->arena);
    mem_free(out);
}

static void image_out_paused(struct env_timer *timer)
{
    image_out_free(container_of(timer, struct image_out, pause));
}

/* problem: NULL if there was none. */
static void image_out_end(struct image_out *out, const char *problem)
{
    if (problem != NULL) {
        trace(TRACE_WARN,
              "cluster: cannot send a snapshot of the metadata to node %d, "
              "will retry: %s",
              quorum_node_id(out->to), problem);
    }
    out->pause.fire = image_out_paused;
    env_timer_set(out->transfers->env, &out->pause, IMAGE_PAUSE_MS);
}

static void image_out_answered(struct mesh_call *call);

static void image_out_send_chunk(struct image_out *out)
{
    struct member_image_chunk chunk = {.to = (int64_t)out->to,
                                       .position = (int64_t)out->position};
    struct why why;
    size_t got = 0;
    void *bytes;

    out->call = (struct mesh_call){.to = quorum_node_id(out->to),
                                   .purpose = MESH_IMAGE,
                                   .done = image_out_answered};
    bytes = arena_raw(&out->call.arena, IMAGE_CHUNK_BYTES);
    if (file_read(out->file, out->position, bytes, IMAGE_CHUNK_BYTES, &got,
                  &why) != ERR_NONE) {
        image_out_end(out, why.text);
        return;
    }
    out->position += got;
    out->crc = crc32c(out->crc, bytes, got);
    out->is_last = got < IMAGE_CHUNK_BYTES;
    chunk.crc = (int32_t)out->crc;
    chunk.bytes = str_sub(bytes, got);
    chunk.label = out->is_last ? out->label : STR_NULL;
    chunk.seal_key =
        out->is_last
            ? seal_key_bytes(&meta_image(out->transfers->options.meta)->seal)
            : STR_NULL;
    member_image_chunk_encode(mesh_call_begin(&out->call), 0, &chunk);
    mesh_call(out->transfers->options.mesh, &out->call);
}

static void image_out_answered(struct mesh_call *call)
{
    struct image_out *out = container_of(call, struct image_out, call);
    enum err err = call->err;

    mesh_call_end(call);
    if (err != ERR_NONE && err != ERR_EXISTS) {
        image_out_end(out, err_text(err));
    } else if (out->is_last || !quorum_is_leader(out->transfers->quorum)) {
        image_out_end(out, NULL);
    } else {
        image_out_send_chunk(out);
    }
}

static void image_out_copied(struct db_copy *copy)
{
    struct image_out *out = container_of(copy, struct image_out, copy);
    struct image_transfers *t = out->transfers;

    out->is_copying = false;
    if (t->closed != NULL) {
        image_out_free(out);
        image_transfers_try_close(t);
    } else if (copy->err == ERR_DAMAGED) {
        why_wrap(&copy->why, copy->err, "cannot copy meta.db");
        meta_fail(t->options.meta, META_DAMAGED, &copy->why);
        image_out_end(out, copy->why.text);
    } else if (copy->err != ERR_NONE ||
               file_open(t->env->disk, copy->path, FILE_READ, &out->file,
                         &copy->why) != ERR_NONE) {
        image_out_end(out, copy->why.text);
    } else if (quorum_image_label(t->quorum, copy->index, &out->arena,
                                  &out->label) != ERR_NONE) {
        image_out_end(out, "the copy is older than the last checkpoint");
    } else {
        image_out_send_chunk(out);
    }
}

void image_transfers_send(struct image_transfers *t, uint64_t to)
{
    struct image_out *out = MEM_NEW(struct image_out);
    struct str path = arena_printf(&out->arena, "%s/%s%llx", t->folder,
                                   IMAGE_PREFIX, (unsigned long long)to);

    out->transfers = t;
    out->to = to;
    out->is_copying = true;
    out->copy = (struct db_copy){.path = path.ptr, .done = image_out_copied};
    list_push(&t->outs, &out->node);
    meta_copy(t->options.meta, &out->copy);
}

/* Receiving. */

static void image_in_abandon(struct env_timer *timer)
{
    image_in_drop(container_of(timer, struct image_transfers, in.abandon));
}

/* A deletion that would free the disk arrives only with the image. So the image
 * gets the reserved space, and the operator is told if that is too little. */
static void image_in_refuse(struct image_transfers *t,
                            struct mesh_request *request, enum err err)
{
    const struct quorum_options *owner = &t->options.quorum;

    mesh_refuse(request, err);
    if (err != ERR_FULL || t->closed != NULL) {
        return;
    }
    if (owner->lacks_room != NULL) {
        owner->lacks_room(owner->arg);
    }
    if (++t->in.full_count == 2) {
        trace(TRACE_WARN,
              "cluster: a snapshot of the metadata does not fit into \"%s\", "
              "so no deletion reaches this broker: free three times the size "
              "of the controller's meta.db, by enlarging the volume or "
              "removing other programs' files",
              t->folder);
    }
}

static void image_in_installed(struct meta_install *install, enum err err,
                               const struct why *why)
{
    struct image_transfers *t =
        container_of(install, struct image_transfers, in.install);

    if (err != ERR_UNKNOWN_OUTCOME) {
        quorum_install_end(t->quorum, err == ERR_NONE);
    }
    if (err == ERR_NONE) {
        trace(TRACE_INFO,
              "cluster: installed a snapshot of the metadata from node %d "
              "(%llu KiB, up to index %llu)",
              t->in.request->from, (unsigned long long)t->in.position >> 10,
              (unsigned long long)install->index);
        t->in.full_count = 0;
        mesh_reply(t->in.request);
    } else {
        trace(TRACE_WARN,
              "cluster: cannot install a snapshot of the metadata: %s",
              why->text);
        image_in_refuse(t, t->in.request, err);
    }
    image_in_drop(t);
    if (err == ERR_NONE && t->closed == NULL) {
        t->options.installed(t->options.quorum.arg);
    }
    t->in.request = NULL;
    image_transfers_try_close(t);
}

/* The CRC also tells the chunks of two senders apart. */
static enum err image_in_store(struct image_transfers *t,
                               const struct member_image_chunk *chunk)
{
    struct image_in *in = &t->in;
    struct iovec part = {(void *)(uintptr_t)chunk->bytes.ptr, chunk->bytes.len};
    enum err err = ERR_NONE;

    if (chunk->position == 0) {
        image_in_drop(t);
        in->position = 0;
        in->crc = 0;
        err = file_open(t->env->disk, in->path, FILE_CREATE, &in->file, NULL);
    }
    if (err != ERR_NONE) {
        return err;
    }
    in->crc = crc32c(in->crc, part.iov_base, part.iov_len);
    if (in->file == NULL || (uint64_t)chunk->position != in->position ||
        (uint32_t)chunk->crc != in->crc) {
        return ERR_CORRUPT;
    }
    in->position += part.iov_len;
    return part.iov_len == 0 ? ERR_NONE
                             : file_write(in->file, (uint64_t)chunk->position,
                                          &part, 1, NULL);
}

static enum err image_in_install(struct image_transfers *t,
                                 struct mesh_request *request,
                                 const struct member_image_chunk *last)
{
    struct seal_key key = seal_key_of(last->seal_key);
    uint64_t index = 0;
    enum err err = quorum_install_begin(t->quorum, last->label, &index);

    if (err == ERR_NONE && key.id != 0) {
        /* Before the tables name the key. If this fails, seal_fetch.c retries.
         */
        (void)!meta_store_seal(t->options.meta, &key, NULL);
    }
    if (err == ERR_NONE) {
        env_timer_stop(t->env, &t->in.abandon);
        t->in.request = request;
        t->in.install = (struct meta_install){
            .path = t->in.path, .index = index, .done = image_in_installed};
        meta_install(t->options.meta, &t->in.install);
    }
    return err;
}

static void image_in_request(void *arg, struct mesh_request *request)
{
    struct image_transfers *t = arg;
    struct member_image_chunk chunk;
    struct reader r;
    enum err err;

    reader_init(&r, request->body.ptr, request->body.len);
    member_image_chunk_decode(&r, &request->arena, 0, &chunk);
    if (request->kind != 0 || reader_finish(&r) != ERR_NONE ||
        (uint64_t)chunk.to != quorum_self(t->quorum)) {
        mesh_refuse(request, ERR_MALFORMED);
        return;
    }
    if (t->in.request != NULL) {
        mesh_refuse(request, ERR_BUSY);
        return;
    }
    err = image_in_store(t, &chunk);
    if (err == ERR_NONE && str_is_null(chunk.label)) {
        env_timer_set(t->env, &t->in.abandon, IMAGE_ABANDON_MS);
        mesh_reply(request);
    } else if (err == ERR_NONE) {
        err = image_in_install(t, request, &chunk);
    }
    if (err != ERR_NONE) {
        image_in_drop(t);
        image_in_refuse(t, request, err);
    }
}

/* Open and close. */

static void image_find_leftover(void *arg, const char *name, bool is_folder)
{
    char **found = arg;

    if (*found == NULL && !is_folder &&
        strncmp(name, IMAGE_PREFIX, sizeof(IMAGE_PREFIX) - 1) == 0) {
        *found = mem_dupz(name);
    }
}

enum err image_transfers_recover(struct env *env, const char *folder,
                                 struct meta *meta, struct why *why)
{
    char *name = NULL;
    enum err err;

    while ((err = disk_list(env->disk, folder, image_find_leftover, &name,
                            why)) == ERR_NONE &&
           name != NULL) {
        char *path = mem_printf("%s/%s", folder, name);

        /* A killed install may have been written but not synced. */
        err = meta_sync(meta, why);
        if (err == ERR_NONE) {
            err = disk_remove(env->disk, path, why);
        }
        mem_free(path);
        if (err != ERR_NONE) {
            break;
        }
        mem_free(name);
        name = NULL;
    }
    mem_free(name);
    return err;
}

struct image_transfers *
image_transfers_open(struct env *env, const struct membership_options *options,
                     struct quorum *quorum)
{
    struct image_transfers *t = MEM_NEW(struct image_transfers);
    struct mesh_handler handler = {.request = image_in_request, .arg = t};

    t->env = env;
    t->options = *options;
    t->quorum = quorum;
    t->folder = mem_dupz(options->data_folder);
    t->in.path = mem_printf("%s/%sin", t->folder, IMAGE_PREFIX);
    t->in.abandon.fire = image_in_abandon;
    list_init(&t->outs);
    mesh_handle(options->mesh, MESH_IMAGE, &handler);
    return t;
}

void image_transfers_close(struct image_transfers *t, void (*done)(void *arg),
                           void *arg)
{
    t->closed = done;
    t->closed_arg = arg;
    mesh_handle(t->options.mesh, MESH_IMAGE, NULL);
    list_each_safe(node, &t->outs)
    {
        struct image_out *out = container_of(node, struct image_out, node);

        if (!out->is_copying) {
            image_out_free(out);
        }
    }
    image_transfers_try_close(t);
}
