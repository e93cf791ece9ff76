/* plan_matches.c - how many of the latest records a declared view would show.
 *
 * They take a fetch's way here: the source's decode() and on_fetch(), then the
 * view. Plugins see a reader without a login. */
#include "plan/plan_look_private.h"

#include "view/topic_view_core.h"

struct matches_job {
    struct look_sample sample;
    const struct topic_view *view;
    struct plan_matches *out;
    struct look_plugin masks[LINEUP_SERIALIZERS_MAX]; /* of the source */
    int32_t masks_count;
};

static bool matches_add_mask(struct matches_job *job,
                             const struct settings_plugin *plugin)
{
    return (plugin->spec.flags & ATTACHMENT_HAS_ON_FETCH) == 0 ||
           !str_eq(plugin->spec.words.mode, STR_LIT("live")) ||
           plan_sample_open(&job->sample, plugin,
                            job->sample.used->topic->partitions_count,
                            &job->masks[job->masks_count++]);
}

/* Loads the plugins with on_fetch() that the source has after the plan. */
static bool matches_open_masks(struct matches_job *job, struct arena *arena)
{
    const struct topic *source = job->sample.used->topic;
    const struct settings_topic *wanted =
        settings_find_topic(job->sample.look->settings, source->name);
    const struct settings_lineup *declared =
        wanted == NULL ? NULL : wanted->serializers;
    int32_t count =
        declared != NULL ? declared->count : lineup_count(source->serializers);
    bool is_open = true;

    for (int32_t i = 0; is_open && i < count; i++) {
        struct settings_plugin stored;

        is_open = declared != NULL
                      ? matches_add_mask(job, &declared->items[i])
                      : plan_sample_declare(&job->sample,
                                            &source->serializers->items[i],
                                            arena, &stored) &&
                            matches_add_mask(job, &stored);
    }
    return is_open;
}

static void matches_count(struct matches_job *job, const struct record *record,
                          struct arena *arena)
{
    static const struct condition_reader nobody;
    struct str selected;
    struct why why;

    job->out->records++;
    if (!topic_view_shows(job->view, record, &nobody)) {
        return;
    }
    if (select_apply(&job->view->select, record->value, arena, &selected,
                     &why) == ERR_NONE) {
        job->out->shown++;
    } else {
        job->out->failed++;
    }
}

/* peek's each_batch */
static bool matches_take_batch(void *arg, const struct batch_header *header,
                               struct str payload)
{
    struct matches_job *job = arg;
    struct look_sample *sample = &job->sample;
    struct chain_member members[LINEUP_SERIALIZERS_MAX + 1];
    struct chain_result plain = {0};
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;

    for (int32_t i = 0; i < job->masks_count; i++) {
        members[i] =
            (struct chain_member){.plugin = job->masks[i].state,
                                  .hooks = PLUGIN_BIT(PLUGIN_ON_FETCH)};
    }
    plain.header = *header;
    plain.payload = payload;
    if (plan_sample_render(sample, members, job->masks_count, &arena, &plain)) {
        record_iter_init(&iter, &plain.header, plain.payload);
        for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
            if (!peek_wants(&sample->peek, header, &record)) {
                continue;
            }
            if (plain.verdicts != NULL && plain.verdicts[i].is_failure) {
                job->out->records++;
                job->out->failed++;
            } else {
                matches_count(job, &record, &arena);
            }
        }
    }
    arena_reset(&arena);
    return plan_sample_goes_on(sample);
}

/* Why the records are not counted; null: they may be. */
static struct str matches_refusal(const struct principal *caller,
                                  const struct plan_look *look,
                                  const struct plan_item *item,
                                  struct arena *arena)
{
    struct access read = {ACL_READ, ACL_TOPIC, item->view_of};

    if (!authorizer_decide(look->state.auth, caller, &read).is_allowed) {
        return arena_printf(arena, "you may not read the topic %.*s",
                            STR_ARG(item->view_of));
    }
    return item->wanted->view->where.needs_reader
               ? STR_LIT("they depend on the reader")
               : STR_NULL;
}

void plan_matches_count(const struct plan_look *look,
                        const struct principal *caller,
                        const struct look_topic *used, size_t views,
                        struct plan_item *item, struct arena *arena)
{
    struct plan_matches *out = ARENA_NEW(arena, struct plan_matches);
    struct matches_job job = {.sample = plan_sample_begin(look, used),
                              .view = item->wanted->view,
                              .out = out};

    out->unknown = matches_refusal(caller, look, item, arena);
    if (str_is_null(out->unknown) && job.sample.records > 0 &&
        matches_open_masks(&job, arena)) {
        plan_sample_read(&job.sample, views, matches_take_batch, &job);
    }
    if (job.sample.why.text[0] != '\0') {
        out->unknown = arena_printf(arena, "a plugin does not run here: %s",
                                    job.sample.why.text);
    }
    if (out->records > 0 || !str_is_null(out->unknown)) {
        item->matches = out;
    }
    for (int32_t i = 0; i < job.masks_count; i++) {
        plan_sample_close(&job.masks[i]);
    }
    plan_sample_end(&job.sample);
}
