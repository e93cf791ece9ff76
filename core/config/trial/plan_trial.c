/* plan_trial.c - tries the new and changed serializers of a topic on its latest
 * records. The others stay out, because these records have passed them. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_private.h"

struct trial_plugin {
    struct look_plugin loaded;
    const struct attachment_spec *spec;
    int32_t fates[CHAIN_FATES]; /* of produced records */
    int32_t fetch_failures;
    int32_t withheld;   /* without a failure */
    int32_t changed[2]; /* by is_fetch */
};

struct trial_job {
    struct look_sample sample;
    struct trial_plugin plugins[LINEUP_SERIALIZERS_MAX];
    int32_t count;
    int32_t records;
    struct look_paths paths;
    struct arena *arena;
};

static struct chain_member trial_member(const struct trial_plugin *plugin,
                                        bool is_fetch)
{
    static const char *const words[] = {[CHAIN_ON_ERROR_DEAD_LETTER] =
                                            "dead_letter",
                                        [CHAIN_ON_ERROR_DROP] = "drop",
                                        [CHAIN_ON_ERROR_MARK] = "mark",
                                        [CHAIN_ON_ERROR_PASS] = "pass"};
    int32_t flags = plugin->spec->flags;
    struct chain_member member = {
        .plugin = plugin->loaded.state,
        .allows_key_change = (flags & ATTACHMENT_ALLOWS_KEY_CHANGE) != 0,
        .is_shadow = str_eq(plugin->spec->words.mode, STR_LIT("shadow"))};

    for (size_t i = CHAIN_ON_ERROR_DEAD_LETTER; i < ARRAY_COUNT(words); i++) {
        if (str_eq(is_fetch ? plugin->spec->words.on_fetch_error
                            : plugin->spec->words.on_error,
                   str_of(words[i]))) {
            member.on_error = (enum chain_on_error)i;
        }
    }
    if (is_fetch) {
        member.hooks =
            flags & ATTACHMENT_HAS_ON_FETCH ? PLUGIN_BIT(PLUGIN_ON_FETCH) : 0;
        return member;
    }
    member.hooks =
        (flags & ATTACHMENT_RUNS_ON_PRODUCE ? PLUGIN_BIT(PLUGIN_ON_PRODUCE)
                                            : 0) |
        (flags & ATTACHMENT_HAS_CODEC ? PLUGIN_BIT(PLUGIN_ENCODE) : 0);
    return member;
}

static void trial_pass(struct trial_job *job, const struct chain_result *plain,
                       bool is_fetch, struct arena *arena)
{
    struct chain_member members[LINEUP_SERIALIZERS_MAX];
    struct chain_input input =
        plan_sample_input(&job->sample, &plain->header, plain->payload);
    struct chain_result result = {0};

    input.members = members;
    input.members_count = job->count;
    for (int32_t i = 0; i < job->count; i++) {
        members[i] = trial_member(&job->plugins[i], is_fetch);
    }
    if ((is_fetch ? chain_fetch : chain_produce)(
            &input, arena, &result, &job->sample.why) != ERR_NONE) {
        job->sample.is_over = true;
        return;
    }
    for (int32_t i = 0; i < job->count; i++) {
        const struct chain_tally *tally = &members[i].tally;
        struct trial_plugin *plugin = &job->plugins[i];

        plugin->changed[is_fetch] +=
            MIN(tally->changed, plain->header.record_count);
        plugin->withheld += MAX(tally->withheld - tally->failures, 0);
        plugin->fetch_failures += is_fetch ? tally->failures : 0;
        for (int fate = 0; !is_fetch && fate < CHAIN_FATES; fate++) {
            plugin->fates[fate] += tally->fates[fate];
        }
        plan_errors_note(&plugin->loaded, tally->failure);
        job->sample.is_over |= tally->overruns.count > 0;
    }
}

/* peek's each_batch */
static bool trial_take_batch(void *arg, const struct batch_header *stored,
                             struct str payload)
{
    struct trial_job *job = arg;
    struct batch_header header = *stored;
    struct arena arena = {0};
    struct str batch;

    if (plan_sample_cut(&job->sample, &header, payload, &arena, &batch)) {
        struct chain_input input = plan_sample_input(
            &job->sample, &header, plan_sample_payload(batch));
        struct chain_member codec;
        struct chain_result plain;

        input.members = &codec;
        if (plan_sample_add_codec(&job->sample, stored, &input) &&
            chain_fetch(&input, &arena, &plain, NULL) == ERR_NONE) {
            job->records += header.record_count;
            plan_paths_find(&job->paths, &job->sample.context.decoder,
                            &plain.header, plain.payload);
            trial_pass(job, &plain, false, &arena);
            trial_pass(job, &plain, true, &arena);
        }
    }
    arena_reset(&arena);
    return plan_sample_goes_on(&job->sample);
}

/* "redact would drop 2 of the last 3 records" */
static const char *trial_forecast(const struct trial_job *job,
                                  const struct trial_plugin *plugin,
                                  const char *action, int32_t count,
                                  const char *noun)
{
    bool is_shadow = str_eq(plugin->spec->words.mode, STR_LIT("shadow"));

    return arena_printf(job->arena, "%s%s would %s %d of the last %d %s%s",
                        plugin->spec->plugin.ptr,
                        is_shadow ? ", once it is live," : "", action, count,
                        job->records, noun, job->records == 1 ? "" : "s")
        .ptr;
}

/* A reason could quote a record, and plans are often shared. */
static void trial_warn(const struct trial_job *job,
                       const struct trial_plugin *plugin, const char *action,
                       int32_t count, struct plan_item *item)
{
    if (count > 0) {
        plan_warn(
            job->arena, item,
            arena_printf(job->arena, "%s: `tidemark plugin replay` shows why",
                         trial_forecast(job, plugin, action, count, "record")));
    }
}

static void trial_warn_of_fetches(const struct trial_job *job,
                                  const struct trial_plugin *plugin,
                                  struct plan_item *item)
{
    enum chain_on_error on_error = trial_member(plugin, true).on_error;
    bool passes =
        on_error == CHAIN_ON_ERROR_PASS || on_error == CHAIN_ON_ERROR_MARK;

    if (plugin->withheld > 0) {
        plan_warn(job->arena, item,
                  arena_printf(job->arena,
                               "%s, so consumers would get the reason in their "
                               "place: `tidemark plugin replay` shows it",
                               trial_forecast(job, plugin, "withhold",
                                              plugin->withheld, "value")));
    }
    if (plugin->fetch_failures > 0) {
        plan_warn(
            job->arena, item,
            arena_printf(job->arena,
                         "%s, so readers would %s: `tidemark plugin replay` "
                         "shows why. Correct the plugin",
                         trial_forecast(job, plugin, "fail at a fetch for",
                                        plugin->fetch_failures, "record"),
                         passes ? "get them unmasked" : "wait there"));
    }
}

static void trial_report(const struct trial_job *job, struct plan_item *item)
{
    static const char *const actions[CHAIN_FATES] = {[CHAIN_MARKED] = "mark",
                                                     [CHAIN_DROP] = "drop",
                                                     [CHAIN_DEAD_LETTER] =
                                                         "make dead letters of",
                                                     [CHAIN_REJECT] = "reject"};

    item->topic.trials = arena_array(job->arena, (size_t)job->count,
                                     sizeof(*item->topic.trials));
    for (int32_t i = 0; i < job->count; i++) {
        const struct trial_plugin *plugin = &job->plugins[i];
        struct plan_trial *trial =
            &item->topic.trials[item->topic.trials_count++];

        *trial = (struct plan_trial){
            .plugin = plugin->spec->plugin,
            .records = job->records,
            .changed = MAX(plugin->changed[false], plugin->changed[true]),
            .spares_stored =
                plugin->changed[false] > 0 && plugin->changed[true] == 0};
        for (int fate = CHAIN_KEEP + 1; fate < CHAIN_FATES; fate++) {
            trial->refused += plugin->fates[fate];
            trial_warn(job, plugin, actions[fate], plugin->fates[fate], item);
        }
        trial_warn_of_fetches(job, plugin, item);
    }
    plan_paths_warn(&job->paths, job->records, item, job->arena);
}

static bool trial_open(struct trial_job *job, const struct plan_item *item)
{
    bool is_open = true;

    for (int32_t i = 0; is_open && i < item->lineup->count; i++) {
        const struct plan_plugin *pair = &item->chain[i];

        if (!pair->is_same) {
            struct trial_plugin *plugin = &job->plugins[job->count++];

            plugin->spec = &pair->wanted->spec;
            is_open = plan_sample_open(
                &job->sample, pair->wanted,
                job->sample.used->topic->partitions_count, &plugin->loaded);
        }
    }
    return is_open && job->count > 0;
}

void plan_trial_run(const struct plan_look *look,
                    const struct principal *caller,
                    const struct look_topic *used, size_t items,
                    struct plan_item *item, struct arena *arena)
{
    struct access read = {ACL_READ, ACL_TOPIC, item->name};
    struct trial_job job = {.sample = plan_sample_begin(look, used),
                            .paths = plan_paths_of(look, item, arena),
                            .arena = arena};

    if (job.sample.records > 0 &&
        !authorizer_decide(look->state.auth, caller, &read).is_allowed) {
        (void)why_set(&job.sample.why, ERR_DENIED,
                      "you may not read the topic");
    } else if (job.sample.records > 0 && trial_open(&job, item)) {
        plan_sample_read(&job.sample, items, trial_take_batch, &job);
    }
    if (job.sample.why.text[0] != '\0') {
        item->why = arena_printf(arena, "not tried on records: %s",
                                 job.sample.why.text);
    } else if (job.records > 0) {
        bool may_quote = plan_errors_may_quote(look, caller, used->topic);

        trial_report(&job, item);
        for (int32_t i = 0; i < job.count; i++) {
            plan_errors_warn(&job.plugins[i].loaded, may_quote, item, arena);
            plan_paths_warn_of_plugin(&job.plugins[i].loaded, job.records, item,
                                      arena);
        }
    }
    for (int32_t i = 0; i < job.count; i++) {
        plan_sample_close(&job.plugins[i].loaded);
    }
    plan_sample_end(&job.sample);
}
