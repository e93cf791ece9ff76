/* tier_verify.c - see tier_verify.h. */
#include "cluster/tier/tier_verify.h"

#include "base/mem.h"
#include "cluster/tier/tier_private.h"

enum {
    SURVEY_OBJECTS_MAX = 256,
    SURVEY_JOBS = 6,         /* consumers keep the other threads */
    SURVEY_WORK_MS = 2000,   /* then it begins no further object */
    SURVEY_SILENT_MS = 4000, /* and after these, it gives up */
};

struct surveyed {
    struct tier_damage damage;
    int64_t part;
    enum err err; /* ERR_DAMAGED: the object; others: the store */
};

struct survey_job {
    struct store_job job;
    struct tier_survey *survey;
};

/* It outlives its caller if the store hangs. */
struct tier_survey {
    struct tier *tier;
    struct tier_verify *verify; /* NULL: it has got its answer */
    struct survey_job jobs[SURVEY_JOBS];
    int32_t jobs_count; /* that have not ended */
    struct env_timer timer;
    struct owner own;
    _Atomic bool is_enough;
    _Atomic bool has_failed;
    bool has_more;
    int32_t count;
    _Atomic int32_t next; /* the jobs take the items in order */
    struct surveyed items[SURVEY_OBJECTS_MAX];
};

static enum err survey_check(struct tier *tier, struct store_client *client,
                             struct surveyed *item)
{
    const struct tier_object *object = item->damage.object;
    struct store_failure *failure = &item->damage.failure;
    struct trailer trailer = {0};
    enum err err = tier_count(
        tier, TIER_GET, tier_get_trailer(client, object, &trailer, failure),
        object->trailer_bytes);

    if (!err && item->part != TIER_TRAILER) {
        struct tier_block_get get = {.object = object,
                                     .block = &trailer.blocks[item->part]};

        get.bytes = mem_alloc(get.block->bytes);
        err = tier_count(tier, TIER_GET, tier_get_block(client, &get, failure),
                         get.block->bytes);
        mem_free(get.batches.items);
        mem_free(get.bytes);
    }
    trailer_fini(&trailer);
    return err;
}

static void survey_run(struct store_job *job, struct store_client *client)
{
    struct tier_survey *s = container_of(job, struct survey_job, job)->survey;

    while (!s->has_failed && (!s->is_enough || s->next == 0)) {
        int32_t at = s->next++;
        struct store_failure failure;
        struct surveyed *item;

        if (at >= s->count) {
            return;
        }
        item = &s->items[at];
        /* One failure is common, and wrong bytes may come from the network. */
        item->err = survey_check(s->tier, client, item);
        item->err = item->err ? survey_check(s->tier, client, item) : ERR_NONE;
        if (item->err == ERR_DAMAGED &&
            !tier_is_readable(
                tier_ask_owner(s->tier, client, &s->own, &failure))) {
            item->err = ERR_DISK;
            item->damage.failure = failure;
        }
        if (item->err && item->err != ERR_DAMAGED) {
            s->has_failed = true;
        }
    }
}

static void survey_answer(struct tier_survey *s)
{
    struct tier_verify *verify = s->verify;
    int32_t checked_count = MIN(atomic_load(&s->next), s->count);

    for (int32_t i = 0; i < checked_count; i++) {
        const struct surveyed *item = &s->items[i];
        const struct tier_object *object = item->damage.object;

        if (item->err == ERR_DAMAGED) {
            tier_note_damage(s->tier, object, item->part,
                             &item->damage.failure);
            verify->each(verify, &item->damage);
        } else if (item->err) {
            verify->done(verify, item->damage.failure.why.text);
            return;
        } else {
            tier_clear_damage(s->tier, object, item->part);
        }
        verify->offset = object->end_offset;
    }
    if (checked_count == s->count && !s->has_more) {
        verify->offset = -1;
    }
    verify->done(verify, NULL);
}

static void survey_end(struct tier_survey *s)
{
    env_timer_stop(s->tier->env, &s->timer);
    if (s->verify != NULL && s->tier->is_stopped) {
        s->verify->done(s->verify, "the broker is stopping");
    } else if (s->verify != NULL) {
        survey_answer(s);
    }
    for (int32_t i = 0; i < s->count; i++) {
        sorted_list_item_unref(s->items[i].damage.object);
    }
    mem_free(s);
}

static void survey_done(struct store_job *job)
{
    struct tier_survey *s = container_of(job, struct survey_job, job)->survey;

    if (--s->jobs_count == 0) {
        survey_end(s);
    }
}

static void survey_fire(struct env_timer *timer)
{
    struct tier_survey *s = container_of(timer, struct tier_survey, timer);
    struct tier_verify *verify = s->verify;

    if (!atomic_exchange(&s->is_enough, true) && !s->tier->is_stopped) {
        env_timer_set(s->tier->env, timer, SURVEY_SILENT_MS);
        return;
    }
    s->verify = NULL;
    verify->done(verify, "it does not answer");
}

static void survey_list(struct tier_survey *s,
                        const struct tier_partition *objects)
{
    int32_t place = tier_partition_seek(objects, s->verify->offset);

    for (; place < objects->objects.count && s->count < SURVEY_OBJECTS_MAX;
         place++) {
        const struct tier_object *object = tier_partition_at(objects, place);
        int64_t part = TIER_TRAILER;

        if (object->state == TIER_STORED &&
            (tier_has_damage(s->tier, object, &part) ||
             !s->verify->only_damaged)) {
            s->items[s->count].damage.object = sorted_list_item_ref(object);
            s->items[s->count++].part = part;
        }
    }
    s->has_more = place < objects->objects.count;
}

void tier_verify(struct tier *tier, const struct tier_partition *objects,
                 struct tier_verify *verify)
{
    struct tier_survey *s;

    if (tier->is_stopped || !tier_is_readable(tier->standing)) {
        verify->done(verify, tier->is_stopped ? "the broker is stopping"
                             : tier->standing == TIER_UNSET
                                 ? "the broker's config has no `tier`"
                             : tier->standing == TIER_UNCHECKED
                                 ? "the broker has not reached it yet"
                                 : tier->standing_failure.why.text);
        return;
    }
    s = MEM_NEW(struct tier_survey);
    s->tier = tier;
    s->verify = verify;
    s->own = tier_own(tier);
    s->timer.fire = survey_fire;
    if (objects != NULL) {
        survey_list(s, objects);
    }
    if (s->count == 0) {
        survey_end(s);
        return;
    }
    env_timer_set(tier->env, &s->timer, SURVEY_WORK_MS);
    s->jobs_count = MIN(s->count, (int32_t)SURVEY_JOBS);
    for (int32_t i = 0; i < s->jobs_count; i++) {
        s->jobs[i] = (struct survey_job){
            .job = {.run = survey_run, .done = survey_done}, .survey = s};
        store_pool_submit(tier->readers, &s->jobs[i].job);
    }
}
