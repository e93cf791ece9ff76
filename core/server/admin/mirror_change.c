/* mirror_change.c - the verbs that stop, resume and promote copies.
 *
 * This broker's state may be behind, so state_guard_mirrors() checks each
 * command again when it is applied. */
#include "server/admin/live.h"

#include "cluster/controller/controller_schema_ids.h"
#include "metadata/model/lineage_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/state/schema_ids_core.h"

enum { CHANGE_REASON_BYTES_MAX = 1000, CHANGE_SKIPS_MAX = 100 };

struct changes {
    struct admin_call *call;
    struct mirror_config next; /* without the source's id */
    struct str source;
    struct mirror_change *first;
    size_t pending;
    struct controller_change skip;
    int skips;      /* attempts */
    struct why why; /* of a failure; otherwise empty */
};

struct mirror_change {
    struct controller_change change;
    struct command_alter_topic_config config;
    struct str topic;
    struct changes *all;
    struct mirror_change *next;
};

static void change_count_down(struct changes *all)
{
    if (--all->pending > 0) {
        return;
    }
    if (all->why.text[0] == '\0') {
        admin_done(all->call);
    } else {
        admin_fail(all->call, "%s", all->why.text);
    }
}

static void change_done(struct controller_change *change)
{
    struct mirror_change *one =
        container_of(change, struct mirror_change, change);

    if (change->err) {
        why_set(&one->all->why, change->err, "topic \"%.*s\": %s",
                STR_ARG(one->topic), change->why.text);
    }
    controller_change_end(change);
    change_count_down(one->all);
}

/* Prepares the command for a topic. id: zero fits any topic of this name. */
static void change_add(struct changes *all, struct str name, struct uuid id)
{
    struct admin_call *call = all->call;
    struct controller *controller = call->options->controller;
    const struct state *state = controller_state(controller);
    const struct topic *topic = topics_find(&state->topics, name);
    struct mirror_change *one = ARENA_NEW(&call->arena, struct mirror_change);
    struct author by = admin_author(call);

    if (topic == NULL || !(uuid_is_zero(id) || uuid_eq(id, topic->id)) ||
        !str_eq(topic_mirror(topic).name, all->next.name)) {
        why_set(&all->why, ERR_INVALID,
                "mirror \"%.*s\" has no copy of topic \"%.*s\": see `tidemark "
                "mirror status`",
                STR_ARG(all->next.name), STR_ARG(name));
        return;
    }
    all->next.source_id = topic_mirror(topic).source_id;
    *one = (struct mirror_change){
        .change = {.controller = controller, .done = change_done},
        .config = {STR_LIT(TOPIC_MIRROR),
                   mirror_config_text(&all->next, &call->arena)},
        .topic = name,
        .all = all,
        .next = all->first};
    one->change.command = (struct command){
        .type = COMMAND_ALTER_TOPIC,
        .alter_topic = {
            .topic_id = topic->id,
            .configs = &one->config,
            .configs_count = 1,
            .source = all->source,
            .at_ms = env_wall_ms(loop_env(controller_loop(controller)))}};
    AUTHOR_COPY(&one->change.command.alter_topic.by, &by);
    all->first = one;
    if (state_guard_mirrors(state, &one->change.command, &all->why)) {
        why_wrap(&all->why, ERR_INVALID, "topic \"%.*s\"", STR_ARG(name));
    }
}

static void change_start(struct changes *all)
{
    all->pending = 1;
    for (struct mirror_change *one = all->first;
         one != NULL && all->why.text[0] == '\0'; one = one->next) {
        all->pending++;
        controller_change(&one->change);
    }
    change_count_down(all);
}

static void change_by_worker(struct admin_call *call, enum mirror_state state)
{
    struct changes *all = ARENA_NEW(&call->arena, struct changes);
    struct str reason = admin_text(call, "reason");
    struct uuid id;

    reason.len = MIN(reason.len, (size_t)CHANGE_REASON_BYTES_MAX);
    all->call = call;
    all->next =
        (struct mirror_config){.name = principal_mirror(call->principal),
                               .state = state,
                               .reason = reason};
    if (all->next.name.len == 0 || !uuid_parse(admin_text(call, "id"), &id)) {
        admin_fail(
            call,
            "only a mirror's worker can stop or resume a topic, by its id");
        return;
    }
    all->source = arena_printf(&call->arena, MIRROR_BY_WORKER "%.*s",
                               STR_ARG(all->next.name));
    change_add(all, admin_text(call, "topic"), id);
    change_start(all);
}

static void change_stop(struct admin_call *call)
{
    change_by_worker(call, MIRROR_STOPPED);
}

static void change_resume(struct admin_call *call)
{
    change_by_worker(call, MIRROR_COPYING);
}

static void change_skipped(struct controller_change *skip);

/* The copied records may have schema ids that only the source knows. The skip
 * comes first, so that no crash leaves a promotion without it. */
static void change_skip(struct changes *all)
{
    all->skip =
        (struct controller_change){.controller = all->call->options->controller,
                                   .prepare = controller_prepare_skip,
                                   .by = admin_author(all->call),
                                   .done = change_skipped};
    controller_change(&all->skip);
}

static void change_skipped(struct controller_change *skip)
{
    struct changes *all = container_of(skip, struct changes, skip);

    controller_change_end(skip);
    if (skip->err == ERR_BUSY && ++all->skips < CHANGE_SKIPS_MAX) {
        change_skip(all);
        return;
    }
    if (skip->err) {
        why_set(&all->why, skip->err, "nothing was promoted: %s",
                skip->why.text);
    }
    change_start(all);
}

/* A writable topic could not store its dead letters in a read-only copy. */
static void change_check_letters(struct changes *all,
                                 const struct topics *topics,
                                 const struct map *chosen)
{
    for (struct mirror_change *one = all->first; one != NULL; one = one->next) {
        char into[TOPIC_NAME_BYTES_MAX];
        struct str name = topic_name_of_dead_letters(one->topic, into);

        if (topic_has_dead_letters(topics_find(topics, one->topic)) &&
            topic_check_mirror(topics_find(topics, name), NULL) &&
            map_find(chosen, name) == NULL) {
            why_set(&all->why, ERR_INVALID,
                    "nothing was promoted: the plugins of topic \"%.*s\" write "
                    "to the copy \"%.*s\"; promote both together",
                    STR_ARG(one->topic), STR_ARG(name));
        }
    }
}

/* If a waiting pipeline's sources and outputs ended at different times, it
 * would process some records twice. */
static void change_check_pipeline(struct changes *all,
                                  const struct state *state,
                                  const struct pipeline *pipeline,
                                  const struct map *chosen)
{
    const struct topics *topics = &state->topics;
    struct arena *arena = &all->call->arena;
    struct lineage lineage = lineage_of(lineage_pipeline(pipeline), arena);
    struct str missing = STR_LIT("");
    bool has_chosen = false;

    for (size_t i = 0; i < lineage.count; i++) {
        const struct topic *topic =
            topics_resolve(topics, topics_find(topics, lineage.links[i].topic));

        if (topic == NULL || lineage.links[i].role == LINEAGE_LOOKUP) {
            continue;
        }
        if (map_find(chosen, topic->name) != NULL) {
            has_chosen = true;
        } else if (topic_check_mirror(topic, NULL) &&
                   str_eq(topic_mirror(topic).name, all->next.name)) {
            missing =
                arena_printf(arena, "%s %s", missing.ptr, topic->name.ptr);
        }
    }
    if (has_chosen && missing.len > 0) {
        why_set(&all->why, ERR_INVALID,
                "nothing was promoted, because pipeline \"%.*s\" needs all its "
                "topics at once: add%s",
                STR_ARG(pipeline->name), missing.ptr);
    }
}

/* Refuses to separate topics that depend on each other. */
static void change_check_together(struct changes *all)
{
    const struct state *state =
        controller_state(all->call->options->controller);
    const struct pipelines *pipelines = state->topics.pipelines;
    struct map chosen = {0};

    for (struct mirror_change *one = all->first; one != NULL; one = one->next) {
        (void)map_put(&chosen, one->topic, one);
    }
    change_check_letters(all, &state->topics, &chosen);
    for (int32_t i = 0;
         i < pipelines_count(pipelines) && all->why.text[0] == '\0'; i++) {
        if (state_find_awaited_copy(state, pipelines->items[i]) != NULL) {
            change_check_pipeline(all, state, pipelines->items[i], &chosen);
        }
    }
    map_fini(&chosen);
}

/* Prepares the commands, and checks them. */
static struct changes *change_plan_promotion(struct admin_call *call)
{
    struct changes *all = ARENA_NEW(&call->arena, struct changes);
    struct members members = admin_members(call, &all->why);
    const struct jsontree *topics =
        members_kind(&members, "topics", JSONTREE_ARRAY, "an array of names");

    all->call = call;
    all->next.name = members_text(&members, "mirror");
    all->next.state = MIRROR_PROMOTED;
    all->source = str_of(members_bool(&members, "force") ? MIRROR_BY_FORCE
                                                         : MIRROR_BY_PROMOTE);
    for (const struct jsontree *name = members.err ? NULL : topics->first;
         name != NULL && all->why.text[0] == '\0'; name = name->next) {
        change_add(all, name->text, (struct uuid){0});
    }
    change_check_together(all);
    return all;
}

static void change_try_promotion(struct admin_call *call)
{
    struct changes *all = change_plan_promotion(call);

    all->first = NULL;
    change_start(all);
}

static void change_promote(struct admin_call *call)
{
    struct changes *all = change_plan_promotion(call);

    if (all->first != NULL && all->why.text[0] == '\0' &&
        schema_ids_promotion_skips(controller_state(call->options->controller),
                                   all->next.name)) {
        change_skip(all);
    } else {
        change_start(all);
    }
}

const struct admin_verb admin_mirror_change_verbs[] = {
    {"mirror.stop",
     "For a mirror's worker: stops the \"topic\" with an \"id\" for a "
     "\"reason\".",
     change_stop, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {"mirror.resume",
     "For a mirror's worker: copies the stopped \"topic\" with an \"id\" "
     "again.",
     change_resume, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {"mirror.store",
     "For a mirror's worker: stores a \"command\" with facts or schemas.",
     mirror_store, ADMIN_UNRELAYED, ADMIN_SUPERUSER},
    {"mirror.promote",
     "Makes the \"topics\" of a \"mirror\" writable; \"force\": also stopped "
     "ones.",
     change_promote, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"mirror.try_promote", "Makes only the checks of mirror.promote.",
     change_try_promotion, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {0},
};
