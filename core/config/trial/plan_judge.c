/* plan_judge.c - turns the change into items of a plan, and collects their
 * warnings. */
#include "config/trial/plan_judge.h"

#include "base/array.h"
#include "base/members.h"
#include "config/trial/plan_look_private.h"
#include "config/plan/plan_warnings.h"
#include "config/plan/policy_slips.h"
#include "metadata/model/auth_json.h"
#include "plugin/lua/value.h"

struct judge {
    struct plan_look *look;
    const struct jsontree *change;
    struct principal caller;
    struct plan_item *items;
    size_t count;
    struct arena *arena;
    struct consequences found;
};

void plan_judge_add(struct consequences *list, struct str topic,
                    struct str text, struct arena *arena)
{
    *ARRAY_PUSH_LEAN(arena, list->items, list->count) = (struct consequence){
        .topic = arena_str(arena, topic), .text = arena_str(arena, text)};
}

static struct plan_item *judge_add_item(struct judge *judge,
                                        enum plan_kind kind,
                                        const struct topic *topic)
{
    struct plan_item *item =
        ARRAY_PUSH_LEAN(judge->arena, judge->items, judge->count);

    *item = (struct plan_item){
        .kind = kind, .resource = RESOURCE_TOPIC, .name = topic->name};
    return item;
}

static void judge_add_configs(struct judge *judge, const struct topic *topic,
                              const struct jsontree *values)
{
    struct plan_item *item = judge_add_item(judge, PLAN_CONFIGS, topic);
    const struct topic_settings *defaults = &judge->look->state.topics.defaults;

    for (const struct jsontree *at = values->first; at != NULL; at = at->next) {
        const struct topic_config *config = topic_config_find(at->name);

        if (config != NULL) {
            *ARRAY_PUSH_LEAN(judge->arena, item->configs,
                             item->configs_count) = (struct plan_config){
                .name = at->name,
                .to = str_is_null(at->text)
                          ? topic_config_text(config, defaults, judge->arena)
                          : at->text};
        }
    }
}

static void judge_add_deletion(struct judge *judge, const struct topic *topic)
{
    const struct jsontree *at = jsontree_member(judge->change, "keep")->first;
    struct plan_item *item = judge_add_item(judge, PLAN_DELETE, topic);
    int64_t *keep;

    if (at == NULL) {
        return;
    }
    keep = arena_array(judge->arena, (size_t)topic->partitions_count,
                       sizeof(*keep));
    for (int32_t i = 0; at != NULL && i < topic->partitions_count; i++) {
        keep[i] = at->whole;
        at = at->next;
    }
    item->topic.keep = keep;
}

static void judge_add_topic(struct judge *judge, const struct topic *topic)
{
    const struct jsontree *configs = jsontree_member(judge->change, "config");
    int64_t partitions = jsontree_number(judge->change, "partitions");

    if (jsontree_member(judge->change, "delete")->whole != 0) {
        judge_add_deletion(judge, topic);
    }
    if (configs->kind == JSONTREE_OBJECT) {
        judge_add_configs(judge, topic, configs);
    }
    if (partitions > topic->partitions_count && partitions <= INT32_MAX) {
        judge_add_item(judge, PLAN_PARTITIONS, topic)->topic.to =
            (int32_t)partitions;
    }
}

static bool judge_allows(const struct judge *judge, struct access access)
{
    return authorizer_decide(judge->look->state.auth, &judge->caller, &access)
        .is_allowed;
}

static void judge_hide_group(const struct judge *judge, struct str *group_id)
{
    if (!judge_allows(judge,
                      (struct access){ACL_DESCRIBE, ACL_GROUP, *group_id})) {
        *group_id = STR_LIT("<hidden>");
    }
}

/* A caller with alter on the cluster sees all groups in a plan too. */
static void judge_hide(const struct judge *judge, struct plan_item *item)
{
    struct plan_loss *loss = plan_item_deleted(item);

    if (judge_allows(judge, access_to_cluster(ACL_ALTER))) {
        return;
    }
    if (item->why.len > 0) { /* a plugin's error may quote a record */
        item->why = STR_LIT("keys may move, but no sample could be placed");
    }
    for (size_t i = 0; loss != NULL && i < loss->groups_count; i++) {
        judge_hide_group(judge, &loss->groups[i].group_id);
    }
    for (size_t i = 0; i < item->topic.streams_count; i++) {
        judge_hide_group(judge, &item->topic.streams[i]);
    }
    for (size_t i = 0; i < item->topic.skipping_count; i++) {
        judge_hide_group(judge, &item->topic.skipping[i]);
    }
}

static void judge_topics(struct judge *judge, const struct jsontree *names)
{
    struct arena *arena = judge->arena;

    for (const struct jsontree *at = names->first; at != NULL; at = at->next) {
        const struct topic *topic =
            at->text.len == 0
                ? NULL
                : topics_find(&judge->look->state.topics, at->text);

        if (topic != NULL && !topic_is_view(topic)) {
            judge_add_topic(judge, topic);
        }
    }
    plan_look_at_usage(judge->look, judge->items, judge->count, arena);
    for (size_t i = 0; i < judge->count; i++) {
        struct plan_item *item = &judge->items[i];
        size_t first = judge->found.count;
        struct plan_warnings warnings;

        judge_hide(judge, item);
        warnings = plan_warnings_of(item, arena);
        for (size_t j = 0; j < warnings.count; j++) {
            plan_judge_add(&judge->found, item->name, warnings.texts[j], arena);
        }
        if (item->loss != NULL && warnings.count > 0) {
            judge->found.items[first].needs = "allow-delete";
            judge->found.items[first].freed_bytes = item->loss->freed_bytes;
            judge->found.items[first].held_bytes = item->loss->held_bytes;
        }
        if (item->why.len > 0) {
            plan_judge_add(&judge->found, item->name,
                           value_escape(arena, item->why), arena);
        }
    }
}

static bool judge_is_removal(enum auth_change_kind kind)
{
    return kind == AUTH_REMOVE_ACL || kind == AUTH_REMOVE_ROLE ||
           kind == AUTH_REMOVE_SUPERUSER || kind == AUTH_REMOVE_USER;
}

static void judge_check_acl(struct judge *judge,
                            const struct auth_change *change)
{
    struct consequences *found = &judge->found;
    struct str text = change->kind == AUTH_ADD_ACL
                          ? policy_slips_check(&judge->look->state,
                                               &change->acl, judge->arena)
                          : STR_NULL;

    if (str_is_null(text)) {
        return;
    }
    text = value_escape(judge->arena, text);
    /* A command has an ACL for each operation. */
    if (found->count == 0 ||
        !str_eq(found->items[found->count - 1].text, text)) {
        plan_judge_add(found, STR_NULL, text, judge->arena);
    }
}

static void judge_security(struct judge *judge, const struct jsontree *changes)
{
    struct arena *arena = judge->arena;
    struct plan plan = {0};
    struct policy_plan *policy = &plan.policy;

    policy->items =
        arena_array(arena, members_count(changes), sizeof(*policy->items));
    for (const struct jsontree *at = changes->first; at != NULL;
         at = at->next) {
        struct policy_item *item = &policy->items[policy->count];

        if (auth_json_read_change(at, arena, &item->change, NULL) == ERR_NONE) {
            item->action = judge_is_removal(item->change.kind) ? POLICY_REMOVE
                                                               : POLICY_ADD;
            policy->counts[item->action]++;
            policy->count++;
            judge_check_acl(judge, &item->change);
        }
    }
    plan_policy_warn(judge->look, &plan);
    for (const struct policy_warning *at = policy->warnings; at;
         at = at->next) {
        struct str text =
            str_is_null(at->principal)
                ? at->text
                : arena_printf(arena, "the client \"%.*s\" of %s at %s %s",
                               STR_ARG(at->client_id), at->principal.ptr,
                               at->address.ptr, at->text.ptr);

        plan_judge_add(&judge->found, STR_NULL, value_escape(arena, text),
                       arena);
        judge->found.items[judge->found.count - 1].needs =
            at->reveals ? "allow-reveal" : NULL;
    }
    arena_reset(&plan.arena);
}

struct consequences plan_judge(struct plan_look *look,
                               const struct jsontree *change,
                               struct arena *arena)
{
    struct judge judge = {.look = look,
                          .change = change,
                          .caller = plan_policy_caller(look, arena),
                          .arena = arena};

    judge_topics(&judge, jsontree_member(change, "topics"));
    judge_security(&judge, jsontree_member(change, "changes"));
    return judge.found;
}
