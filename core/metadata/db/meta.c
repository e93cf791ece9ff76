/* meta.c - one call to each of the three. */
#include "metadata/db/meta.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"

struct meta {
    struct meta_options options;
    struct disk *disk;
    char *folder;
    struct state *state;
    struct state_result result; /* of the last command */
    struct db *db;
    struct images *images;
    bool failed;
    enum meta_fault fault;
    void (*closed)(void *arg);
    void *closed_arg;
};

static struct state *meta_new_state(const struct topic_settings *defaults)
{
    struct state *state = MEM_NEW(struct state);

    state_init(state, defaults);
    return state;
}

static void meta_free_state(struct state *state)
{
    state_fini(state);
    mem_free(state);
}

void meta_fail(struct meta *meta, enum meta_fault fault, const struct why *why)
{
    meta->failed = true;
    meta->fault = fault;
    meta->options.failed(meta->options.arg, why);
}

enum meta_fault meta_fault(const struct meta *meta)
{
    return meta->fault;
}

static void meta_db_lacks_room(void *arg)
{
    const struct meta_options *options = &((struct meta *)arg)->options;

    if (options->lacks_room != NULL) {
        options->lacks_room(options->arg);
    }
}

static void meta_db_failed(void *arg, const struct why *why)
{
    struct meta *meta = arg;

    meta_fail(meta, db_is_damaged(meta->db) ? META_DAMAGED : META_OTHER, why);
}

/* Without its key the broker still starts: admin.sock is needed for the repair.
 */
static void meta_load_seal(struct meta *meta)
{
    int64_t id = meta->state->auth->seal_id;
    struct seal_key key;
    struct why why;

    if (id == 0) {
        return;
    }
    if (seal_key_read(meta->disk, meta->folder, id, &key, &why) != ERR_NONE) {
        trace(TRACE_WARN, "security: %s. " SEAL_KEY_REMEDY, why.text);
        return;
    }
    images_set_seal(meta->images, &key);
}

/* Blocks for two syncs, once in the life of a cluster. */
enum err meta_store_seal(struct meta *meta, const struct seal_key *key,
                         struct why *why)
{
    enum err err = seal_key_write(meta->disk, meta->folder, key, why);

    if (err == ERR_NONE) {
        images_set_seal(meta->images, key);
    }
    return err;
}

enum err meta_open(struct env *env, const struct meta_options *options,
                   struct meta **out, struct why *why)
{
    struct meta *meta = MEM_NEW(struct meta);
    struct db_options db_options = {.path = options->path,
                                    .wal_bytes = options->wal_bytes,
                                    .failed = meta_db_failed,
                                    .lacks_room = meta_db_lacks_room,
                                    .arg = meta};
    enum err err = db_open(env, &db_options, &meta->db, why);

    if (err != ERR_NONE) {
        mem_free(meta);
        return err;
    }
    meta->options = *options;
    meta->state = meta_new_state(options->defaults);
    err = db_load(meta->db, meta->state, why);
    if (err == ERR_NONE &&
        meta->state->schema_version == STATE_SCHEMA_VERSION) {
        err = db_check_schema(meta->db, why);
    }
    if (err != ERR_NONE) {
        db_abandon(meta->db);
        meta_free_state(meta->state);
        mem_free(meta);
        return err;
    }
    meta->images = images_open(env, meta->state);
    meta->disk = env->disk;
    meta->folder = disk_parent(options->path);
    meta_load_seal(meta);
    *out = meta;
    return ERR_NONE;
}

uint64_t meta_applied(const struct meta *meta)
{
    return meta->state->index;
}

void meta_apply(struct meta *meta, uint64_t index, int32_t term,
                struct str command)
{
    struct state_entry entry = {
        .index = index, .term = term, .command = command};
    struct why why;
    enum err err;

    if (index <= meta->state->index || meta->failed) {
        return;
    }
    state_result_fini(&meta->result);
    err = state_apply(meta->state, &entry, db_rows(meta->db), &meta->result,
                      &why);
    if (err == ERR_NONE && !str_is_null(meta->result.seal_key)) {
        struct seal_key key = seal_key_of(meta->result.seal_key);

        /* The file is synced before the tables count the command as applied. */
        err = meta_store_seal(meta, &key, &why);
    }
    if (err != ERR_NONE) {
        why_wrap(&why, err, "cannot apply the command at index %llu",
                 (unsigned long long)index);
        meta_fail(meta, err == ERR_DAMAGED ? META_DIFFERS : META_OTHER, &why);
        return;
    }
    state_store_digest(meta->state, db_rows(meta->db));
    db_applied(meta->db, index, term);
    images_apply(meta->images, meta->state, &meta->result);
    if (meta->options.on_apply != NULL) {
        meta->options.on_apply(meta->options.arg, &meta->result);
    }
}

const struct state_result *meta_result(const struct meta *meta, uint64_t index)
{
    must(meta->result.index == index);
    return &meta->result;
}

const struct state *meta_state(const struct meta *meta)
{
    return meta->state;
}

const struct image *meta_image(struct meta *meta)
{
    return images_current(meta->images);
}

void meta_set_controller(struct meta *meta, int32_t broker_id)
{
    images_set_controller(meta->images, broker_id);
}

void meta_await_queues(struct meta *meta, uint64_t index)
{
    images_await_queues(meta->images, index);
}

size_t meta_backlog_bytes(const struct meta *meta)
{
    return db_backlog_bytes(meta->db);
}

uint64_t meta_unwritten_bytes(const struct meta *meta)
{
    return db_unwritten_bytes(meta->db);
}

enum err meta_postponed(const struct meta *meta)
{
    return db_postponed(meta->db);
}

void meta_checkpoint(struct meta *meta, struct db_checkpoint *checkpoint)
{
    db_checkpoint(meta->db, checkpoint);
}

void meta_wait_db(struct meta *meta, struct db_wait *wait)
{
    db_wait(meta->db, wait);
}

struct db_wal meta_db_wal(const struct meta *meta)
{
    return db_wal(meta->db);
}

void meta_copy(struct meta *meta, struct db_copy *copy)
{
    db_copy_out(meta->db, copy);
}

static void meta_installed(struct db_copy *copy)
{
    struct meta_install *install =
        container_of(copy, struct meta_install, copy);
    struct meta *meta = install->meta;

    if (copy->err == ERR_NONE) {
        meta_free_state(meta->state);
        meta->state = install->state;
        images_replace(meta->images, meta->state);
    } else {
        meta_free_state(install->state);
    }
    if (copy->err == ERR_UNKNOWN_OUTCOME) {
        meta_fail(meta, META_OTHER, &copy->why);
    }
    install->done(install, copy->err, &copy->why);
}

void meta_install(struct meta *meta, struct meta_install *install)
{
    install->meta = meta;
    install->state = meta_new_state(&meta->state->topics.own_defaults);
    install->copy = (struct db_copy){
        .path = install->path, .index = install->index, .done = meta_installed};
    db_copy_in(meta->db, &install->copy, install->state);
}

enum err meta_sync(struct meta *meta, struct why *why)
{
    return db_sync(meta->db, why);
}

static void meta_images_closed(void *arg)
{
    struct meta *meta = arg;
    void (*closed)(void *arg) = meta->closed;
    void *closed_arg = meta->closed_arg;

    state_result_fini(&meta->result);
    meta_free_state(meta->state);
    mem_free(meta->folder);
    mem_free(meta);
    closed(closed_arg);
}

static void meta_db_closed(void *arg)
{
    struct meta *meta = arg;

    images_close(meta->images, meta_images_closed, meta);
}

void meta_close(struct meta *meta, void (*done)(void *arg), void *arg)
{
    meta->closed = done;
    meta->closed_arg = arg;
    db_close(meta->db, meta_db_closed, meta);
}
