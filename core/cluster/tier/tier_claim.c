/* tier_claim.c - see tier_claim.h.
 *
 * 1. Read `owner`. A preview also compares the owner's copy of the metadata.
 * 2. Read the trailers of the objects. A preview reads all; otherwise one
 *    intact object must show that a store without a good `owner` is ours.
 * 3. Copy meta.db, read `owner` again, and write the copy and then `owner`. So
 *    an owner always has a copy. A new store only gets its id here, and
 *    tier_owner.c writes `owner`.
 * 4. Wait until this broker has read the new `owner`. */
#include "cluster/tier/tier_claim.h"

#include "base/mem.h"
#include "cluster/tier/tier_meta.h"
#include "cluster/tier/tier_private.h"

#define CLAIM_MISSING "missing"
#define CLAIM_DAMAGED "damaged"
#define CLAIM_SCRATCH "meta.claim"

enum {
    CLAIM_CHECKS = 6, /* at a time */
    CLAIM_LOOK_MS = 20,
    CLAIM_WAIT_MS = 30000,
};

struct claim_job {
    struct store_job job;
    struct claim *claim;
    void (*next)(struct claim_job *job);
    const struct tier_object *object;
    enum err err;
    struct store_failure failure;
};

struct claim {
    struct tier_claim shown;
    struct tier *tier;
    struct owner own;
    char expected[UUID_TEXT_BYTES]; /* "": it is a preview */
    bool is_left;
    int32_t busy_count; /* jobs and changes */
    struct claim_job jobs[CLAIM_CHECKS];
    struct controller_change change;
    struct env_timer timer;
    int64_t gives_up_ms;
    const struct tier_object **objects; /* references */
    int64_t next_object;
    bool has_intact;
    char found[UUID_TEXT_BYTES]; /* the first job's, from here on */
    struct state copy;
    bool has_copy;
};

static bool claim_is_preview(const struct claim *claim)
{
    return claim->expected[0] == '\0';
}

static void claim_end(struct claim *claim, enum err err)
{
    claim->shown.has_ended = true;
    claim->shown.err = err;
}

/* Frees a claim that was left, once its jobs are back. False: it goes on. */
static bool claim_is_over(struct claim *claim)
{
    struct tier *tier = claim->tier;

    if (!claim->is_left) {
        return tier->is_stopped;
    }
    if (claim->busy_count == 0) {
        claim_free(claim);
        tier->claim = NULL;
    }
    return true;
}

static void claim_job_done(struct store_job *done)
{
    struct claim_job *job = container_of(done, struct claim_job, job);

    job->claim->busy_count--;
    if (!claim_is_over(job->claim)) {
        job->next(job);
    }
}

static void claim_submit(struct claim_job *job,
                         void (*run)(struct store_job *, struct store_client *),
                         void (*next)(struct claim_job *))
{
    job->job = (struct store_job){.run = run, .done = claim_job_done};
    job->next = next;
    job->claim->busy_count++;
    store_pool_submit(job->claim->tier->readers, &job->job);
}

static void claim_fail(struct claim_job *job)
{
    struct claim *claim = job->claim;

    claim_end(claim, why_set(&claim->shown.why, job->err,
                             "could not claim the store %s: %s",
                             store_address(claim->tier->store),
                             job->failure.why.text));
}

/* On a store thread. Sets claim->found. */
static enum err claim_read_owner(struct claim_job *job,
                                 struct store_client *client,
                                 struct owner *owner)
{
    struct claim *claim = job->claim;
    enum err err = tier_read_owner(client, owner, &job->failure);
    const char *found = owner->cluster_id;

    if (err == ERR_NOT_FOUND || err == ERR_DAMAGED) {
        found = err == ERR_NOT_FOUND ? CLAIM_MISSING : CLAIM_DAMAGED;
    } else if (err) {
        return err;
    } else if (owner_judge(owner, &claim->own) == TIER_FOREIGN) {
        return why_set(&job->failure.why, ERR_DENIED,
                       "it has another store id, so its objects are not this "
                       "cluster's. Choose another folder or prefix, or get its "
                       "records with `tidemark restore --from-tier`");
    }
    (void)str_copy(str_of(found), claim->found, sizeof(claim->found));
    return claim_is_preview(claim) || strcmp(found, claim->expected) == 0
               ? ERR_NONE
               : why_set(&job->failure.why, ERR_BUSY,
                         "its object \"" OWNER_NAME "\" has changed meanwhile: "
                         "run the command again");
}

/* ---- the change ---- */

static void claim_await_owner(struct env_timer *timer)
{
    struct claim *claim = container_of(timer, struct claim, timer);
    struct tier *tier = claim->tier;

    if (tier->standing == TIER_OWNED) {
        claim_end(claim, ERR_NONE);
    } else if (env_now_ms(tier->env) < claim->gives_up_ms) {
        env_timer_set(tier->env, timer, CLAIM_LOOK_MS);
    } else {
        claim_end(claim, why_set(&claim->shown.why, ERR_TIMEOUT,
                                 "the store %s is claimed, but cannot be used "
                                 "yet: %s; see `tidemark cluster status`",
                                 store_address(tier->store),
                                 tier->standing_failure.why.text));
    }
}

static void claim_settle(struct claim *claim)
{
    struct tier *tier = claim->tier;

    claim->shown.has_changed = true;
    claim->gives_up_ms = env_now_ms(tier->env) + CLAIM_WAIT_MS;
    owner_check_soon(tier->owner_check);
    env_timer_set(tier->env, &claim->timer, CLAIM_LOOK_MS);
}

static void claim_write(struct store_job *run, struct store_client *client)
{
    struct claim_job *job = container_of(run, struct claim_job, job);
    struct store_failure *failure = &job->failure;
    struct claim *claim = job->claim;
    struct tier_meta meta;
    struct owner owner;
    enum err err = tier_take_meta(claim->tier->options.data_folder,
                                  CLAIM_SCRATCH, &meta, failure);

    err = err ? err : claim_read_owner(job, client, &owner);
    err = err ? err : tier_put_meta(client, &claim->own, &meta, failure);
    job->err = err ? err : tier_write_owner(client, &claim->own, failure);
    file_close(meta.file);
}

static void claim_written(struct claim_job *job)
{
    if (job->err) {
        claim_fail(job);
    } else {
        claim_settle(job->claim);
    }
}

static void claim_store_set(struct controller_change *change)
{
    struct claim *claim = container_of(change, struct claim, change);
    struct claim_job *job = &claim->jobs[0];

    job->err = change->err;
    job->failure.why = change->why;
    controller_change_end(change);
    claim->busy_count--;
    if (!claim_is_over(claim)) {
        claim_written(job);
    }
}

static void claim_set_store(struct claim *claim)
{
    claim->busy_count++;
    claim->change = (struct controller_change){
        .controller = claim->tier->options.controller,
        .done = claim_store_set,
        .command = {.type = COMMAND_SET_STORE,
                    .set_store = {.former_id = claim->own.store_id,
                                  .store_id = env_uuid(claim->tier->env)}}};
    controller_change(&claim->change);
}

/* ---- the objects ---- */

static void claim_decide(struct claim *claim)
{
    struct claim_job *job = &claim->jobs[0];

    if (claim->shown.kind == TIER_CLAIM_MEND && !claim->has_intact) {
        job->err = why_set(
            &job->failure.why, ERR_NOT_FOUND,
            "its object \"" OWNER_NAME "\" is %s, and it has no readable "
            "records of this cluster. Check that it is the right store, and "
            "mounted. If it is lost for good, switch tiering off for all "
            "topics%s, and run this again",
            claim->found,
            strcmp(claim->found, CLAIM_DAMAGED) == 0 ? ", delete that object"
                                                     : "");
        claim_fail(job);
    } else if (claim_is_preview(claim)) {
        claim_end(claim, ERR_NONE);
    } else if (claim->shown.kind == TIER_CLAIM_NEW) {
        claim_set_store(claim);
    } else {
        claim_submit(job, claim_write, claim_written);
    }
}

static void claim_check(struct store_job *run, struct store_client *client)
{
    struct claim_job *job = container_of(run, struct claim_job, job);
    struct trailer trailer = {0};

    job->err = tier_get_trailer(client, job->object, &trailer, &job->failure);
    trailer_fini(&trailer);
}

static void claim_checked(struct claim_job *job);

static void claim_check_next(struct claim_job *job)
{
    struct claim *claim = job->claim;

    if (claim->next_object < claim->shown.objects_count &&
        (claim_is_preview(claim) || !claim->has_intact)) {
        job->object = claim->objects[claim->next_object++];
        claim_submit(job, claim_check, claim_checked);
    }
}

static void claim_checked(struct claim_job *job)
{
    struct claim *claim = job->claim;
    struct tier_claim *shown = &claim->shown;
    int64_t place = shown->missing_count + shown->unread_count;

    shown->checked_count++;
    claim->has_intact |= !job->err;
    if (job->err && place < TIER_CLAIM_FAULTS_MAX) {
        (void)why_set(&shown->faults[place], job->err,
                      "offsets %lld to %lld of %s-%d: %s",
                      (long long)job->object->first_offset,
                      (long long)job->object->end_offset - 1,
                      job->object->topic, (int)job->object->partition,
                      job->failure.why.text);
    }
    shown->missing_count += job->err == ERR_DAMAGED;
    shown->unread_count += job->err && job->err != ERR_DAMAGED;
    if (job->err == ERR_DAMAGED && tier_is_readable(claim->tier->standing) &&
        shown->kind == TIER_CLAIM_TAKE) {
        tier_note_damage(claim->tier, job->object, TIER_TRAILER, &job->failure);
    }
    claim_check_next(job);
    if (claim->busy_count == 0) {
        claim_decide(claim);
    }
}

/* Returns whether any partition is tiered. */
static bool claim_list_objects(struct claim *claim)
{
    const struct state *state = tier_state(claim->tier);
    bool is_tiered = false;
    struct topic *topic;

    claim->objects = (const struct tier_object **)mem_alloc(
        ((size_t)state->tier.objects_count + 1) * sizeof(void *));
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct tier_partition *tier = topic->partitions[i].tier;

            is_tiered |= tier != NULL;
            for (int32_t j = 0; tier != NULL && j < tier->objects.count; j++) {
                const struct tier_object *object = tier_partition_at(tier, j);

                if (object->state == TIER_STORED) {
                    claim->objects[claim->shown.objects_count++] =
                        sorted_list_item_ref(object);
                }
            }
        }
    }
    return is_tiered;
}

/* ---- the owner ---- */

static void claim_count_later(struct claim *claim, const struct topic *theirs,
                              int32_t index)
{
    const struct topic *topic =
        topics_find_id(&tier_state(claim->tier)->topics, theirs->id);
    const struct tier_partition *later = theirs->partitions[index].tier;
    const struct tier_partition *own =
        topic != NULL && index < topic->partitions_count
            ? topic->partitions[index].tier
            : NULL;

    for (int32_t i = tier_partition_seek(later, own ? own->log_start : 0);
         i < later->objects.count; i++) {
        const struct tier_object *object = tier_partition_at(later, i);
        const struct tier_object *known =
            tier_partition_find(own, object->end_offset - 1);

        if (known == NULL || known->index != object->index ||
            known->random != object->random) {
            claim->shown.later_count++;
            claim->shown.later_bytes += object->bytes;
        }
    }
}

static void claim_compare(struct claim *claim)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(&claim->copy.topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            if (tier_has_objects(topic->partitions[i].tier)) {
                claim_count_later(claim, topic, i);
            }
        }
    }
}

static void claim_look(struct store_job *run, struct store_client *client)
{
    struct claim_job *job = container_of(run, struct claim_job, job);
    struct claim *claim = job->claim;
    struct owner owner = {0};
    char *path;

    job->err = claim_read_owner(job, client, &owner);
    if (job->err || !claim_is_preview(claim) ||
        strcmp(claim->found, owner.cluster_id) != 0 ||
        owner_judge(&owner, &claim->own) != TIER_READ_ONLY) {
        return;
    }
    path = mem_printf("%s/" CLAIM_SCRATCH, claim->tier->options.data_folder);
    claim->has_copy =
        !tier_get_meta(client, &owner, path, &claim->copy, &job->failure);
    (void)!disk_remove(disk_real(), path, NULL);
    mem_free(path);
}

static enum tier_claim_kind claim_choose(const struct claim *claim,
                                         bool is_tiered)
{
    if (strcmp(claim->found, CLAIM_MISSING) == 0) {
        return is_tiered ? TIER_CLAIM_MEND : TIER_CLAIM_NEW;
    }
    if (strcmp(claim->found, CLAIM_DAMAGED) == 0) {
        return TIER_CLAIM_MEND;
    }
    return strcmp(claim->found, claim->own.cluster_id) == 0 ? TIER_CLAIM_NONE
                                                            : TIER_CLAIM_TAKE;
}

static void claim_looked(struct claim_job *job)
{
    struct claim *claim = job->claim;
    struct tier_claim *shown = &claim->shown;

    if (job->err) {
        claim_fail(job);
        return;
    }
    memcpy(shown->found, claim->found, sizeof(shown->found));
    shown->kind = claim_choose(claim, claim_list_objects(claim));
    if (shown->kind == TIER_CLAIM_NONE) {
        claim_end(claim, ERR_NONE);
        return;
    }
    if (claim->has_copy) {
        claim_compare(claim);
    } else if (shown->kind == TIER_CLAIM_TAKE) {
        shown->copy_fault = job->failure.why;
    }
    for (int i = 0; i < CLAIM_CHECKS &&
                    (claim_is_preview(claim) || shown->kind == TIER_CLAIM_MEND);
         i++) {
        claim_check_next(&claim->jobs[i]);
    }
    if (claim->busy_count == 0) {
        claim_decide(claim);
    }
}

enum err tier_claim_begin(struct tier *tier, struct str found,
                          const struct tier_claim **out, struct why *why)
{
    struct claim *claim;

    if (tier->store == NULL) {
        return why_set(why, ERR_NOT_FOUND,
                       "this broker has no store: add `tier` to its config, "
                       "and restart it");
    }
    if (!tier->is_started || uuid_is_zero(tier_state(tier)->tier.id)) {
        return why_set(why, ERR_NOT_FOUND,
                       "the cluster does not use its store yet: see `tidemark "
                       "cluster status`");
    }
    if (tier->claim != NULL) {
        return why_set(why, ERR_BUSY,
                       "another claim still waits for the store: try again "
                       "later");
    }
    claim = tier->claim = MEM_NEW(struct claim);
    claim->tier = tier;
    claim->own = tier_own(tier);
    claim->timer.fire = claim_await_owner;
    for (int i = 0; i < CLAIM_CHECKS; i++) {
        claim->jobs[i].claim = claim;
    }
    if (found.len > 0) {
        memcpy(claim->expected, found.ptr,
               MIN(found.len, sizeof(claim->expected) - 1));
    }
    claim_submit(&claim->jobs[0], claim_look, claim_looked);
    *out = &claim->shown;
    return ERR_NONE;
}

void tier_claim_leave(struct tier *tier)
{
    tier->claim->is_left = true;
    env_timer_stop(tier->env, &tier->claim->timer);
    (void)claim_is_over(tier->claim);
}

void claim_free(struct claim *claim)
{
    if (claim == NULL) {
        return;
    }
    for (int64_t i = 0; i < claim->shown.objects_count; i++) {
        sorted_list_item_unref(claim->objects[i]);
    }
    if (claim->has_copy) {
        state_fini(&claim->copy);
    }
    mem_free((void *)claim->objects);
    mem_free(claim);
}
