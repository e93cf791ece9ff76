/* state_plugins_core.c - plugins: their source, the topics that they work for,
 * and what went wrong in them. A part of state_core.c. */
#include "base/must.h"
#include "base/text.h"
#include "metadata/model/attachment_spec_core.h"
#include "metadata/state/state_private.h"

static const enum attachment_stage state_partitioner_stages[] = {
    ATTACHMENT_PARTITIONER, ATTACHMENT_SHADOW_PARTITIONER};

/* a: may be NULL. */
static bool state_uses_source(const struct attachment *a,
                              const struct plugin_source *source)
{
    return a != NULL && a->generation == source->generation &&
           str_eq(a->plugin, source->name);
}

static bool state_plugin_is_attached(const struct topics *topics,
                                     const struct plugin_source *source)
{
    const struct lineup *lineup;
    const struct topic *kept;
    struct topic *topic;
    size_t at = 0;

    while ((lineup = topics_next_lineup(topics, &at)) != NULL) {
        if (lineup_uses(lineup, source->name, source->generation)) {
            return true;
        }
    }
    at = 0;
    while (topics_next(topics, &at, &topic)) {
        if (state_uses_source(topic->partitioner, source) ||
            state_uses_source(topic->shadow, source)) {
            return true;
        }
    }
    for (at = 0; (kept = topics_next_kept(topics, &at)) != NULL;) {
        if (state_uses_source(kept->partitioner, source) ||
            state_uses_source(kept->shadow, source)) {
            return true;
        }
    }
    return false;
}

static void state_drop_plugin(struct state_step *step,
                              const struct plugin_source *source)
{
    struct plugin_sources *before = step->state->plugins;

    rows_add(step->rows, ROW_PLUGIN_FILES_DELETE);
    rows_text(step->rows, source->name);
    rows_i64(step->rows, source->generation);
    rows_add(step->rows, ROW_PLUGIN_DELETE);
    rows_text(step->rows, source->name);
    rows_i64(step->rows, source->generation);
    step->state->plugins = plugin_sources_without(before, source);
    step->result->plugins_changed = true;
    plugin_sources_unref(before);
}

void state_prune_plugin(struct state_step *step, struct str name)
{
    const struct plugin_source *newest =
        plugin_sources_find(step->state->plugins, name, 0);
    int32_t at = 0;

    while (newest != NULL && at < step->state->plugins->count) {
        const struct plugin_source *source = step->state->plugins->items[at];

        if (str_eq(source->name, newest->name) &&
            source->generation <=
                newest->generation - PLUGIN_GENERATIONS_KEPT &&
            !state_plugin_is_attached(&step->state->topics, source)) {
            state_drop_plugin(step, source);
        } else {
            at++;
        }
    }
}

static void state_plugin_rows(const struct plugin_source *source,
                              const struct author *by, struct rows *rows)
{
    rows_add(rows, ROW_PLUGIN_AGE);
    rows_text(rows, source->name);
    rows_add(rows, ROW_PLUGIN_PUT);
    rows_text(rows, source->name);
    rows_i64(rows, source->generation);
    rows_text(rows, source->kind);
    rows_text(rows, source->version);
    rows_text(rows, source->sha256);
    rows_i64(rows, source->put_at_ms);
    author_cells(by, rows);
    for (int32_t i = 0; i < source->files_count; i++) {
        rows_add(rows, ROW_PLUGIN_FILE_PUT);
        rows_text(rows, source->name);
        rows_i64(rows, source->generation);
        rows_i64(rows, i);
        rows_text(rows, source->files[i].name);
        rows_text(rows, source->files[i].text);
    }
}

static struct plugin_source_file *
state_plugin_files(struct state_step *step, const struct command_put_plugin *c)
{
    struct plugin_source_file *files = arena_array(
        &step->state->arena, (size_t)c->files_count, sizeof(*files));

    for (int32_t i = 0; i < c->files_count; i++) {
        files[i].name = c->files[i].name;
        files[i].text = c->files[i].text;
    }
    return files;
}

enum err state_put_plugin(struct state_step *step,
                          const struct command_put_plugin *c)
{
    struct plugin_sources *before = step->state->plugins;
    const struct plugin_source *newest =
        plugin_sources_find(before, c->name, 0);
    struct plugin_source *source;
    struct author by;

    if (c->name.len == 0 || c->files_count < 1) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "a plugin has a name and at least one file");
    }
    if (c->generation != (newest == NULL ? 1 : newest->generation + 1)) {
        return why_set(&step->result->why, ERR_EXISTS,
                       "generation %d of plugin \"%.*s\" does not follow the "
                       "last one, %d",
                       (int)c->generation, STR_ARG(c->name),
                       newest == NULL ? 0 : (int)newest->generation);
    }
    source = plugin_source_new(
        &(struct plugin_source){.generation = c->generation,
                                .name = c->name,
                                .kind = c->kind,
                                .version = c->plugin_version,
                                .sha256 = c->sha256,
                                .put_at_ms = c->at_ms,
                                .files = state_plugin_files(step, c),
                                .files_count = c->files_count});
    AUTHOR_COPY(&by, &c->by);
    state_plugin_rows(source, &by, step->rows);
    step->state->plugins = plugin_sources_with(before, source);
    step->result->plugins_changed = true;
    plugin_sources_unref(before);
    state_prune_plugin(step, c->name);
    return ERR_NONE;
}

void state_attachment_cells(struct str topic, const struct attachment *a,
                            const struct author *by, struct rows *rows)
{
    struct attachment_words words = attachment_words_of(a);

    rows_text(rows, topic);
    rows_text(rows, str_of(attachment_stage_name(a->stage)));
    rows_text(rows, a->plugin);
    if (str_is_null(a->plugin)) {
        rows_null(rows);
    } else {
        rows_i64(rows, a->generation);
    }
    rows_text(rows, words.mode);
    rows_text(rows, words.on_error);
    rows_text(rows, words.apply_to);
    rows_text(rows, a->options);
    rows_text(rows, a->keep);
    rows_i64(rows, a->attached_at_ms);
    rows_i64(rows, (int64_t)a->index);
    author_cells(by, rows);
}

enum err state_check_source(struct state_step *step, const struct attachment *a)
{
    if (a->generation < 1 ||
        plugin_sources_find(step->state->plugins, a->plugin, a->generation) ==
            NULL) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "there is no generation %d of plugin \"%.*s\"",
                       (int)a->generation, STR_ARG(a->plugin));
    }
    return ERR_NONE;
}

/* What the command says, for the topic; refuses what cannot be. */
static enum err state_read_attachment(struct state_step *step,
                                      const struct command_attach_plugin *c,
                                      struct attachment *out)
{
    struct why *why = &step->result->why;
    struct attachment_words words = {
        .mode = c->mode, .on_error = c->on_error, .apply_to = c->apply_to};

    *out = (struct attachment){.index = step->result->index,
                               .attached_at_ms = c->at_ms};
    if (!attachment_stage_find(c->stage, &out->stage) ||
        !attachment_is_partitioner(out->stage) ||
        (out->stage == ATTACHMENT_SHADOW_PARTITIONER &&
         step->state->schema_version < STATE_SCHEMA_OF_FEATURES)) {
        return why_set(why, ERR_INVALID_REQUEST, "there is no stage \"%.*s\"",
                       STR_ARG(c->stage));
    }
    if (str_is_null(c->plugin)) {
        return ERR_NONE;
    }
    out->plugin = c->plugin;
    out->generation = c->generation;
    out->options = c->options;
    out->keep = c->keep;
    out->has_legacy_fields = step->state->schema_version < FIELDS_LEVEL;
    if (out->stage == ATTACHMENT_PARTITIONER &&
        step->state->schema_version >= STATE_SCHEMA_OF_NARROW) {
        out->narrow = c->narrow.len > 0 ? c->narrow : STR_NULL;
        out->keep_order = c->keep_order.len > 0 ? STR_LIT("true") : STR_NULL;
        out->active_partitions =
            c->active_partitions.len > 0 ? c->active_partitions : STR_NULL;
    }
    return attachment_read_words(&words, out, why);
}

void state_inherit_legacy_fields(const struct state_step *step,
                                 struct attachment *next,
                                 const struct attachment *before,
                                 struct str principal)
{
    const struct plugin_sources *all = step->state->plugins;
    struct attachment_spec spec = attachment_spec_of(next);
    const struct plugin_source *source =
        before == NULL || str_is_null(next->plugin)
            ? NULL
            : plugin_sources_find(all, next->plugin, next->generation);

    if (source != NULL) {
        spec.version = source->version;
        next->has_legacy_fields |= attachment_spec_keeps_legacy_fields(
            &spec, before, all,
            next->generation != before->generation && !str_is_null(principal));
    }
}

void state_note_legacy_fields(struct state_step *step, struct str topic,
                              int32_t place, const struct attachment *a)
{
    if (a->has_legacy_fields && step->state->schema_version >= FIELDS_LEVEL) {
        rows_add(step->rows, ROW_ATTACHMENT_LEGACY_FIELDS);
        rows_text(step->rows, topic);
        rows_text(step->rows, str_of(attachment_stage_name(a->stage)));
        rows_i64(step->rows, place);
    }
}

/* As topics_attach(), with the rows. */
static struct topic *state_store_partitioner(struct state_step *step,
                                             const struct topic *topic,
                                             struct attachment *attachment,
                                             const struct author *by,
                                             struct topic **after)
{
    const struct attachment *before =
        topic_partitioner_at(topic, attachment->stage);
    struct topic *old;

    state_inherit_legacy_fields(step, attachment, before, by->principal);
    old = topics_attach(&step->state->topics, topic, attachment, after);
    before = topic_partitioner_at(old, attachment->stage);
    rows_add(step->rows, ROW_ATTACHMENT_PUT);
    state_attachment_cells(old->name, attachment, by, step->rows);
    state_note_legacy_fields(step, old->name, 0, attachment);
    if (attachment->narrow.len + attachment->keep_order.len +
            attachment->active_partitions.len >
        0) {
        rows_add(step->rows, ROW_ATTACHMENT_SETTINGS);
        rows_text(step->rows, attachment->narrow);
        rows_text(step->rows, attachment->keep_order);
        rows_text(step->rows, attachment->active_partitions);
        rows_text(step->rows, old->name);
    }
    state_audit_partitioner(step, old->name, before, attachment, by);
    state_keep_plugin_change(step, old->name, before, attachment, by);
    if (before != NULL) {
        state_prune_plugin(step, before->plugin);
    }
    return old;
}

/* Checks the command, and changes nothing. */
static enum err state_check_attach(struct state_step *step,
                                   const struct command_attach_plugin *c,
                                   struct attachment *out)
{
    struct topic *topic = topics_find_id(&step->state->topics, c->topic_id);
    enum err err = state_read_attachment(step, c, out);

    if (err == ERR_NONE && !str_is_null(c->plugin)) {
        err = state_check_source(step, out);
    }
    if (err != ERR_NONE) {
        return err;
    }
    if (topic == NULL || topic->is_lanes) {
        return why_set(&step->result->why, ERR_UNKNOWN_TOPIC_ID,
                       "no topic has this id");
    }
    if (topic_partitioner_at(topic, out->stage) == NULL &&
        topics_find_lanes(&step->state->topics, topic) == NULL) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "the topic has no lanes yet");
    }
    return ERR_NONE;
}

enum err state_attach_plugin(struct state_step *step,
                             const struct command_attach_plugin *c)
{
    struct attachment attachment;
    struct topic *after;
    struct author by;
    const struct topic *topic =
        topics_find_id(&step->state->topics, c->topic_id);
    enum err err = state_check_attach(step, c, &attachment);

    if (err == ERR_NONE && attachment.stage == ATTACHMENT_PARTITIONER) {
        struct partitioning wanted = partitioning_of(topic);

        wanted.partitioner = &attachment;
        err = state_check_order(step, topic, &wanted, c->switch_of);
    }
    if (err != ERR_NONE) {
        return err;
    }
    AUTHOR_COPY(&by, &c->by);
    step->result->topic_before =
        state_store_partitioner(step, topic, &attachment, &by, &after);
    step->result->topic_after = topic_ref(after);
    return ERR_NONE;
}

static bool state_decode_as(enum command_type type, struct str bytes,
                            struct arena *arena, struct command *out)
{
    return bytes.len > 0 && !command_decode(bytes, arena, out, NULL) &&
           out->type == type;
}

bool state_first_has_dead_letters(const struct command_create_topic *c)
{
    struct arena arena = {0};
    struct command attach;
    bool has = state_decode_as(COMMAND_ATTACH_PLUGIN, c->partitioner, &arena,
                               &attach) &&
               str_eq(attach.attach_plugin.on_error, STR_LIT("dead_letter"));

    arena_reset(&arena);
    return has;
}

/* Topics that are created at the same time may bring the same source, so the
 * generation is chosen here. */
static enum err state_read_first_source(struct state_step *step,
                                        struct str bytes,
                                        struct state_first_partitioner *first)
{
    const struct plugin_sources *all = step->state->plugins;
    struct attachment *a = &first->attachment;
    const struct plugin_source *newest = plugin_sources_find(all, a->plugin, 0);
    struct command put;

    if (!state_decode_as(COMMAND_PUT_PLUGIN, bytes, &step->state->arena,
                         &put) ||
        !str_eq(put.put_plugin.name, a->plugin) ||
        put.put_plugin.files_count < 1) {
        return state_check_source(step, a);
    }
    a->generation = plugin_sources_match(
        all, a->plugin, state_plugin_files(step, &put.put_plugin),
        put.put_plugin.files_count);
    if (a->generation == 0) {
        a->generation = newest == NULL ? 1 : newest->generation + 1;
        first->source = put.put_plugin;
        first->source.generation = a->generation;
    }
    return ERR_NONE;
}

enum err state_read_first_partitioner(struct state_step *step,
                                      const struct command_create_topic *c,
                                      struct state_first_partitioner *out)
{
    struct command attach;

    *out = (struct state_first_partitioner){0};
    if (c->partitioner.len == 0) {
        return ERR_NONE;
    }
    if (step->state->schema_version < STATE_SCHEMA_OF_FIRST_PARTITIONERS ||
        topic_name_is_reserved(c->name) ||
        !state_decode_as(COMMAND_ATTACH_PLUGIN, c->partitioner,
                         &step->state->arena, &attach) ||
        state_read_attachment(step, &attach.attach_plugin, &out->attachment) ||
        out->attachment.stage != ATTACHMENT_PARTITIONER ||
        (out->attachment.plugin.len == 0 &&
         step->state->schema_version < STATE_SCHEMA_OF_KEPT_PARTITIONERS)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "the partitioner of the new topic is not valid");
    }
    out->is_set = true;
    AUTHOR_COPY(&out->by, &attach.attach_plugin.by);
    return str_is_null(out->attachment.plugin)
               ? ERR_NONE
               : state_read_first_source(step, c->plugin, out);
}

/* Moves the kept attachments to the new topic. Their rows stay as they are. */
static struct topic *state_attach_kept(struct state_step *step,
                                       struct topic *topic)
{
    struct topics *topics = &step->state->topics;

    for (size_t i = 0; i < ARRAY_COUNT(state_partitioner_stages); i++) {
        const struct attachment none = {.stage = state_partitioner_stages[i]};
        const struct topic *kept = topics_find_kept(topics, topic->name);

        if (kept != NULL && topic_partitioner_at(kept, none.stage) != NULL) {
            struct attachment copy = *topic_partitioner_at(kept, none.stage);

            topic_unref(topics_attach(topics, topic, &copy, &topic));
            topics_keep(topics, topic->name, &none);
        }
    }
    return topic;
}

struct topic *state_attach_first(struct state_step *step, struct topic *topic,
                                 struct state_first_partitioner *first)
{
    topic = state_attach_kept(step, topic);
    if (first->source.files_count > 0) {
        must(state_put_plugin(step, &first->source) == ERR_NONE);
    }
    if (first->is_set) {
        topic_unref(state_store_partitioner(step, topic, &first->attachment,
                                            &first->by, &topic));
    }
    return topic;
}

enum err state_read_grown_partitioner(struct state_step *step,
                                      const struct command_add_partitions *c,
                                      struct state_first_partitioner *out)
{
    struct why *why = &step->result->why;
    struct command attach;
    enum err err;

    *out = (struct state_first_partitioner){.is_set = c->partitioner.len > 0};
    if (!out->is_set) {
        return ERR_NONE;
    }
    if (step->state->schema_version < STATE_SCHEMA_OF_GROWN_PARTITIONERS ||
        !state_decode_as(COMMAND_ATTACH_PLUGIN, c->partitioner,
                         &step->state->arena, &attach) ||
        !uuid_eq(attach.attach_plugin.topic_id, c->topic_id)) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the partitioner of the grown topic is not valid");
    }
    AUTHOR_COPY(&out->by, &attach.attach_plugin.by);
    err = state_guard_pipelines(step->state, &attach, why);
    err = err ? err : state_guard_mirrors(step->state, &attach, why);
    return err ? err
               : state_check_attach(step, &attach.attach_plugin,
                                    &out->attachment);
}

/* Deletes the row of an attachment that no topic has any more. */
static void state_delete_partitioner(struct state_step *step, struct str name,
                                     const struct attachment *a)
{
    if (a->stage == ATTACHMENT_PARTITIONER) {
        rows_add(step->rows, ROW_ATTACHMENTS_DELETE);
        rows_text(step->rows, name);
    } else {
        state_delete_places(step->rows, name, a->stage);
    }
    state_prune_plugin(step, a->plugin);
}

void state_detach_deleted(struct state_step *step, const struct topic *topic,
                          const struct command_delete_topic *c)
{
    bool keeps =
        step->state->schema_version >= STATE_SCHEMA_OF_KEPT_PARTITIONERS &&
        str_is_null(c->by.file);

    for (size_t i = 0; i < ARRAY_COUNT(state_partitioner_stages); i++) {
        const struct attachment *a =
            topic_partitioner_at(topic, state_partitioner_stages[i]);

        if (a != NULL && keeps && !str_is_null(a->plugin)) {
            topics_keep(&step->state->topics, topic->name, a);
        } else if (a != NULL) {
            state_delete_partitioner(step, topic->name, a);
        }
    }
    if (topic_has_lanes(topic) || topic->partitioner != NULL ||
        topic->shadow != NULL) {
        state_forget_plugin_history(step, topic->name, topic);
    }
}

/* Gives the dropped attachment, in the state's arena. Its plugin is null if
 * none was kept. */
static struct attachment state_drop_kept_stage(struct state_step *step,
                                               struct str name,
                                               enum attachment_stage stage)
{
    struct topics *topics = &step->state->topics;
    const struct topic *kept = topics_find_kept(topics, name);
    const struct attachment none = {.stage = stage};
    struct attachment dropped;

    if (kept == NULL || topic_partitioner_at(kept, stage) == NULL) {
        return none;
    }
    dropped =
        attachment_copy(topic_partitioner_at(kept, stage), &step->state->arena);
    topics_keep(topics, name, &none);
    state_delete_partitioner(step, name, &dropped);
    rows_add(step->rows, ROW_PLUGIN_RUNNING);
    rows_text(step->rows, dropped.plugin);
    return dropped;
}

void state_drop_kept(struct state_step *step, struct str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(state_partitioner_stages); i++) {
        (void)state_drop_kept_stage(step, name, state_partitioner_stages[i]);
    }
}

enum err state_detach_kept(struct state_step *step,
                           const struct command_detach_kept *c)
{
    struct attachment none = {.attached_at_ms = c->at_ms};
    struct attachment dropped;
    struct author by;

    if (!attachment_stage_find(c->stage, &none.stage) ||
        !attachment_is_partitioner(none.stage)) {
        return why_set(&step->result->why, ERR_INVALID_REQUEST,
                       "there is no stage \"%.*s\"", STR_ARG(c->stage));
    }
    if (topics_find(&step->state->topics, c->topic) != NULL) {
        return why_set(&step->result->why, ERR_TOPIC_ALREADY_EXISTS,
                       "topic \"%.*s\" was created again", STR_ARG(c->topic));
    }
    dropped = state_drop_kept_stage(step, c->topic, none.stage);
    AUTHOR_COPY(&by, &c->by);
    state_audit_partitioner(step, c->topic, &dropped, &none, &by);
    return ERR_NONE;
}

/* The key is text if it can be, so that it equals a string in SQL. */
static void
state_note_failed_record(struct rows *rows,
                         const struct command_note_plugin_errors_error *e)
{
    rows_add(rows, ROW_PLUGIN_ERROR_RECORD);
    if (str_is_null(e->key) || text_is_utf8(e->key)) {
        rows_text(rows, e->key);
    } else {
        rows_blob(rows, e->key);
    }
    if (e->offset < 0) {
        rows_null(rows);
    } else {
        rows_i64(rows, e->offset);
    }
}

enum err state_note_plugin_errors(struct state_step *step,
                                  const struct command_note_plugin_errors *c)
{
    struct rows *rows = step->rows;

    for (int32_t i = MAX(0, c->errors_count - STATE_PLUGIN_ERRORS_MAX);
         i < c->errors_count; i++) {
        const struct command_note_plugin_errors_error *e = &c->errors[i];

        rows_add(rows, ROW_PLUGIN_ERROR_PUT);
        rows_i64(rows, e->at_ms);
        rows_text(rows, e->topic);
        rows_i64(rows, e->partition);
        if (e->record < 0) {
            rows_null(rows);
        } else {
            rows_i64(rows, e->record);
        }
        rows_text(rows, e->plugin);
        rows_i64(rows, e->generation);
        rows_text(rows, e->client_id);
        rows_text(rows, e->principal);
        rows_text(rows, e->file);
        if (e->line <= 0) {
            rows_null(rows);
        } else {
            rows_i64(rows, e->line);
        }
        rows_text(rows, e->message);
        rows_i64(rows, e->count);
        if (step->state->schema_version >= STATE_SCHEMA_OF_FEATURES &&
            (!str_is_null(e->key) || e->offset >= 0)) {
            state_note_failed_record(rows, e);
        }
    }
    rows_add(rows, ROW_PLUGIN_ERRORS_TRIM);
    rows_i64(rows, STATE_PLUGIN_ERRORS_MAX);
    return ERR_NONE;
}
