/* tier_saver.c - the controller copies meta.db to the store, every
 * metadata_every.
 *
 * A new controller or owner copies at once, so frequent restarts cannot keep
 * the copy old. */
#include "cluster/tier/tier_private.h"

#include "base/mem.h"
#include "cluster/tier/tier_meta.h"

enum { SAVER_LOOK_MS = 1000 };

struct saver {
    struct tier *tier;
    struct env_timer timer;
    struct store_job job;
    int64_t due_ms;
    int64_t pause_ms;
    uint64_t saved_index; /* 0: the store may lack this broker's copy */
    bool has_failed;
    struct store_failure trouble; /* valid with has_failed */
    struct owner own;             /* the job's, from here on */
    struct tier_meta meta;
    enum err err;
    struct store_failure failure;
};

static void saver_run(struct store_job *job, struct store_client *client)
{
    struct saver *saver = container_of(job, struct saver, job);
    struct store_failure *failure = &saver->failure;
    struct tier *tier = saver->tier;

    saver->err = tier_take_meta(tier->options.data_folder, "meta.upload",
                                &saver->meta, failure);
    if (!saver->err &&
        tier_ask_owner(tier, client, &saver->own, failure) != TIER_OWNED) {
        saver->err = ERR_CANCELLED; /* the standing tells why */
    }
    if (!saver->err) {
        saver->err = tier_count(
            tier, TIER_PUT,
            tier_put_meta(client, &saver->own, &saver->meta, failure), 0);
    }
    file_close(saver->meta.file);
}

static void saver_done(struct store_job *job)
{
    struct saver *saver = container_of(job, struct saver, job);
    struct tier *tier = saver->tier;
    bool has_failed = saver->err && saver->err != ERR_CANCELLED;

    if (tier->is_stopped) {
        return;
    }
    if (has_failed || saver->has_failed) {
        tier_note_result(tier, TIER_PUT, has_failed ? &saver->failure : NULL);
    }
    saver->has_failed = has_failed;
    saver->trouble = saver->failure;
    if (saver->err) {
        /* Each attempt copies the whole database. */
        saver->pause_ms = MIN(2 * saver->pause_ms + SAVER_LOOK_MS,
                              tier->options.metadata_every_ms);
        saver->due_ms = env_now_ms(tier->env) + saver->pause_ms;
    } else {
        saver->saved_index = saver->meta.index;
        saver->pause_ms = 0;
    }
    env_timer_set(tier->env, &saver->timer, SAVER_LOOK_MS);
}

static void saver_fire(struct env_timer *timer)
{
    struct saver *saver = container_of(timer, struct saver, timer);
    struct tier *tier = saver->tier;
    int64_t now_ms = env_now_ms(tier->env);

    if (tier->is_stopped) {
        return;
    }
    if (tier->standing != TIER_OWNED ||
        controller_term(tier->options.controller) == 0) {
        saver->due_ms = 0;
        saver->saved_index = 0;
        saver->has_failed = false;
    } else if (now_ms >= saver->due_ms &&
               saver->saved_index != tier_state(tier)->index) {
        saver->due_ms = now_ms + tier->options.metadata_every_ms;
        saver->own = tier_own(tier);
        store_pool_submit(tier->writers, &saver->job);
        return;
    }
    env_timer_set(tier->env, timer, SAVER_LOOK_MS);
}

struct saver *saver_open(struct tier *tier)
{
    struct saver *saver = MEM_NEW(struct saver);

    saver->tier = tier;
    saver->timer.fire = saver_fire;
    saver->job = (struct store_job){.run = saver_run, .done = saver_done};
    if (tier->options.data_folder != NULL) {
        env_timer_set(tier->env, &saver->timer, SAVER_LOOK_MS);
    }
    return saver;
}

const struct store_failure *saver_failure(const struct saver *saver)
{
    return saver != NULL && saver->has_failed ? &saver->trouble : NULL;
}
