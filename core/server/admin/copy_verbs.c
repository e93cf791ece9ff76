/* copy_verbs.c - meta.read and backup.key: the files that commands on another
 * machine cannot read themselves.
 *
 * The copy of meta.db is made in memory, so it also works on a full disk. */
#include "server/admin/admin_private.h"

#include "security/audit/audit.h"
#include "metadata/model/seal_key.h"
#include "base/mem.h"
#include "metadata/db/db_copy.h"

/* Further copies are refused while those under way take more memory. */
enum { COPIED_BYTES_MAX = 256 << 20 };

struct copy {
    struct admin_call *call;
    struct work work;
    struct str image; /* of meta.db */
    size_t sent;
    enum err err;
    struct why why;
};

/* A row, and the raw bytes behind it. */
static void copy_attach(struct admin_call *call, struct str bytes)
{
    (void)ADMIN_ROW(call, JSON_NUMBER("attached", bytes.len));
    fwrite(bytes.ptr, 1, bytes.len, call->out);
    (void)admin_send_rows(call);
}

/* On a disk thread. */
static void copy_meta_run(struct work *work)
{
    struct copy *copy = container_of(work, struct copy, work);
    char *path = mem_printf("%s/meta.db", copy->call->options->data_folder);

    copy->err = db_copy_to_memory(path, &copy->image, &copy->why);
    mem_free(path);
}

static bool copy_meta_row(struct admin_call *call)
{
    struct copy *copy = call->own;
    size_t bytes = MIN(copy->image.len - copy->sent, (size_t)ADMIN_PART_BYTES);

    if (bytes > 0) {
        copy_attach(call, str_sub(copy->image.ptr + copy->sent, bytes));
        copy->sent += bytes;
    }
    return bytes > 0;
}

static void copy_meta_end(struct admin_call *call)
{
    const struct copy *copy = call->own;

    call->admin->copied_bytes -= copy->image.len;
    db_copy_free(copy->image);
    admin_done(call);
}

static void copy_meta_done(struct work *work)
{
    struct copy *copy = container_of(work, struct copy, work);
    struct admin_call *call = copy->call;

    if (copy->err != ERR_NONE) {
        admin_fail(call, "%s", copy->why.text);
    } else if (call->admin->copied_bytes > COPIED_BYTES_MAX) {
        db_copy_free(copy->image);
        admin_fail(call, "other commands are reading the metadata from other "
                         "machines: try again later");
    } else {
        call->admin->copied_bytes += copy->image.len;
        admin_rows(call, copy_meta_row, copy_meta_end);
    }
}

static void copy_meta(struct admin_call *call)
{
    struct copy *copy = ARENA_NEW(&call->arena, struct copy);

    call->own = copy;
    copy->call = call;
    /* One key for all, so copies are made one after the other. */
    copy->work = (struct work){.run = copy_meta_run,
                               .done = copy_meta_done,
                               .key = (uint64_t)(uintptr_t)call->admin};
    env_work(loop_env(controller_loop(call->options->controller)), &copy->work);
}

/* From memory, so a backup saves the key after its file was lost. */
static void copy_key(struct admin_call *call)
{
    struct controller *controller = call->options->controller;
    const struct image *image = controller_image(controller);

    if (image->auth->seal_id != 0 && image->seal.id != image->auth->seal_id) {
        admin_fail(call, "the broker lacks the cluster's " SEAL_KEY_FILE);
        return;
    }
    if (image->auth->seal_id != 0) {
        audit_record(
            controller_audit(controller),
            &(struct audit_event){.kind = AUDIT_QUERY,
                                  .principal = call->principal->name,
                                  .address = call->peer,
                                  .request = str_of(call->verb->name),
                                  .reason = STR_LIT("copy " SEAL_KEY_FILE)});
        copy_attach(call, seal_key_bytes(&image->seal));
    }
    admin_done(call);
}

const struct admin_verb admin_copy_verbs[] = {
    {"meta.read", "Sends a copy of meta.db, as bytes behind its rows.",
     copy_meta, ADMIN_UNRELAYED, ADMIN_ALTER_CLUSTER},
    {"backup.key",
     "Sends the bytes of " SEAL_KEY_FILE " behind a row, if the cluster has a "
     "sealing key.",
     copy_key, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {0},
};
