/* group_live.c - groups as the broker tells them, kept for a query. */
#include "tools/sql/group_live.h"

#include "base/jsonwrite.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/must.h"
#include "coordinator/group/assigned.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/state/status_core.h"
#include "tools/client/client.h"

#include <inttypes.h>
#include <sqlite3.h>
#include <stdlib.h>

/* A query asks for groups one by one for this long, and then for all at once.
 * A page of groups must not pay for thousands of unused ones. */
enum { GROUP_LIVE_SINGLY_MS = 50 };

/* -1: unknown. */
struct group_rates {
    int64_t produced; /* offsets in 1,000 seconds, as the next */
    int64_t consumed;
    int64_t position;
    int64_t chosen_offset;
};

struct group_status {
    enum status status;
    const struct status_trend *trend; /* of its owner */
};

/* The verbs that give a row for each partition of a group. */
enum group_verb { GROUP_RATES, GROUP_STATUS, GROUP_VERBS };

struct group_facts {
    struct str id;
    struct str state; /* null: the group has no members */
    /* "3 orders" -> struct group_rates; the same -> struct group_status */
    struct map rows[GROUP_VERBS];
    struct map trends; /* an owner's number -> struct status_trend */
    struct map owners; /* "3 orders" -> struct str, a member id */
    struct map left;   /* the topics of live.left_offsets */
    /* Later rows are ignored: a query sees one state. */
    bool has_rows[GROUP_VERBS];
};

struct group_live {
    const struct sql_source *source;
    struct arena arena;             /* all from here on is of one query */
    struct map groups;              /* id -> struct group_facts */
    int64_t singly_ms[GROUP_VERBS]; /* spent so far */
    bool has_all[GROUP_VERBS];
    bool has_states;
    bool has_owners;
    bool has_left;
    bool lacks_controller;
};

/* Makes the text the result of the SQL function, and frees it. */
static void group_return_text(struct memtext *text, sqlite3_context *context)
{
    struct str all = memtext_get(text);

    sqlite3_result_text64(context, all.ptr, all.len, SQLITE_TRANSIENT,
                          SQLITE_UTF8);
    memtext_free(text);
}

static struct str group_argument(sqlite3_value *value)
{
    const unsigned char *text = sqlite3_value_text(value);

    return str_sub(text == NULL ? "" : (const char *)text,
                   (size_t)sqlite3_value_bytes(value));
}

struct group_key {
    char text[300]; /* a topic's name has at most 249 bytes */
};

static struct str group_key(struct group_key *key, struct str topic,
                            int64_t partition)
{
    snprintf(key->text, sizeof(key->text), "%" PRId64 " %.*s", partition,
             STR_ARG(topic));
    return str_of(key->text);
}

static struct group_facts *group_find_or_add(struct group_live *live,
                                             struct str id)
{
    struct group_facts *group = map_find(&live->groups, id);

    if (group == NULL) {
        group = ARENA_NEW(&live->arena, struct group_facts);
        group->id = arena_str(&live->arena, id);
        (void)map_put(&live->groups, id, group);
    }
    return group;
}

/* ---- states and owners ---- */

static void group_take_owner(struct group_live *live, struct group_facts *group,
                             const struct jsontree *row)
{
    struct str *id = ARENA_NEW(&live->arena, struct str);
    struct group_key key = {{0}};

    *id = arena_str(&live->arena, jsontree_member(row, "member_id")->text);
    for (const struct jsontree *topic =
             jsontree_member(row, "assignment")->first;
         topic != NULL; topic = topic->next) {
        for (const struct jsontree *p = topic->first; p != NULL; p = p->next) {
            (void)map_put(&group->owners,
                          group_key(&key, topic->name, p->whole), id);
        }
    }
}

/* A row of live.members */
static void group_take_member(void *arg, const struct jsontree *row)
{
    struct group_live *live = arg;
    struct group_facts *group =
        group_find_or_add(live, jsontree_member(row, "group_id")->text);

    if (str_is_null(group->state)) {
        group->state =
            arena_str(&live->arena, jsontree_member(row, "state")->text);
    }
    if (live->has_owners) {
        group_take_owner(live, group, row);
    }
}

/* False: the query fails. The stored columns of groups stay readable while the
 * cluster has no controller. */
static bool group_ask_states(struct group_live *live, sqlite3_context *context)
{
    struct why why = {{0}};
    enum err err;

    if (live->has_states) {
        return true;
    }
    err = live->source->ask(live->source->arg,
                            STR_LIT("{\"verb\":\"live.members\"}"),
                            group_take_member, live, &why);
    if (err && err != ERR_INVALID && err != ERR_UNKNOWN_VERB &&
        err != ERR_UNSUPPORTED_VERSION) {
        sqlite3_result_error(context, why.text, -1);
        return false;
    }
    live->has_states = true;
    live->lacks_controller = err != ERR_NONE;
    return true;
}

static void group_call_state(sqlite3_context *context, int count,
                             sqlite3_value **values)
{
    struct group_live *live = sqlite3_user_data(context);
    const struct group_facts *group;
    struct str state = STR_LIT("Empty");

    (void)count;
    if (!group_ask_states(live, context) || live->lacks_controller) {
        return;
    }
    group = map_find(&live->groups, group_argument(values[0]));
    if (group != NULL && !str_is_null(group->state)) {
        state = group->state;
    }
    sqlite3_result_text64(context, state.ptr, state.len, SQLITE_TRANSIENT,
                          SQLITE_UTF8);
}

/* Owners take memory, so only a query that needs them keeps them. */
static void group_call_owner(sqlite3_context *context, int count,
                             sqlite3_value **values)
{
    struct group_live *live = sqlite3_user_data(context);
    const struct group_facts *group;
    const struct str *owner = NULL;
    struct group_key key = {{0}};

    (void)count;
    if (!live->has_owners) {
        live->has_owners = true;
        live->has_states = false;
    }
    if (!group_ask_states(live, context)) {
        return;
    }
    group = map_find(&live->groups, group_argument(values[0]));
    if (group != NULL) {
        owner =
            map_find(&group->owners, group_key(&key, group_argument(values[1]),
                                               sqlite3_value_int64(values[2])));
    }
    if (owner != NULL) {
        sqlite3_result_text64(context, owner->ptr, owner->len, SQLITE_TRANSIENT,
                              SQLITE_UTF8);
    }
}

static void group_call_ids(sqlite3_context *context, int count,
                           sqlite3_value **values)
{
    struct group_live *live = sqlite3_user_data(context);
    struct memtext text;
    struct json value;
    struct json ids;
    struct str id;
    void *group;

    (void)count;
    (void)values;
    if (!group_ask_states(live, context)) {
        return;
    }
    value = jsonwrite_bare(memtext_open(&text));
    ids = jsonwrite_array(&value, NULL);
    for (size_t at = 0; map_next(&live->groups, &at, &id, &group);) {
        if (!str_is_null(((struct group_facts *)group)->state)) {
            JSON_ADD(&ids, JSON_TEXT(NULL, id));
        }
    }
    jsonwrite_end(&ids);
    group_return_text(&text, context);
}

static void group_call_assigned(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    const void *bytes = sqlite3_value_blob(values[0]);
    struct memtext text;
    struct json bare = jsonwrite_bare(memtext_open(&text));

    (void)count;
    assigned_write_json(&bare, NULL,
                        str_sub(bytes, (size_t)sqlite3_value_bytes(values[0])));
    group_return_text(&text, context);
}

/* ---- rates and status ---- */

/* A row of live.rates */
static void group_take_rates(void *arg, const struct jsontree *row)
{
    struct group_live *live = arg;
    struct group_facts *group =
        group_find_or_add(live, jsontree_member(row, "group_id")->text);
    struct group_rates *rates;
    struct group_key key = {{0}};

    if (!group->has_rows[GROUP_RATES]) {
        rates = ARENA_NEW(&live->arena, struct group_rates);
        rates->produced = jsontree_number(row, "produced");
        rates->consumed = jsontree_number(row, "consumed");
        rates->position = jsontree_number(row, "position");
        rates->chosen_offset = jsontree_number(row, "chosen_offset");
        (void)map_put(&group->rows[GROUP_RATES],
                      group_key(&key, jsontree_member(row, "topic")->text,
                                jsontree_number(row, "partition")),
                      rates);
    }
}

static struct status_trend *group_find_trend(struct group_live *live,
                                             struct group_facts *group,
                                             int64_t owner)
{
    struct str key = str_sub(&owner, sizeof(owner));
    struct status_trend *trend = map_find(&group->trends, key);

    if (trend == NULL) {
        trend = ARENA_NEW(&live->arena, struct status_trend);
        (void)map_put(&group->trends, key, trend);
    }
    return trend;
}

/* A row of live.status */
static void group_take_status(void *arg, const struct jsontree *row)
{
    struct group_live *live = arg;
    struct group_facts *group =
        group_find_or_add(live, jsontree_member(row, "group_id")->text);
    struct str name = jsontree_member(row, "status")->text;
    struct group_key key = {{0}};
    struct status_trend *trend;
    struct group_status *it;
    enum status status = 0;

    while (status < STATUS_COUNT &&
           !str_eq(name, str_of(status_names[status]))) {
        status++;
    }
    if (status == STATUS_COUNT || group->has_rows[GROUP_STATUS]) {
        return;
    }
    trend = group_find_trend(live, group, jsontree_number(row, "owner"));
    status_add_to_trend(trend, status,
                        (double)jsontree_number(row, "produced") / 1000,
                        (double)jsontree_number(row, "consumed") / 1000);
    it = ARENA_NEW(&live->arena, struct group_status);
    *it = (struct group_status){status, trend};
    (void)map_put(&group->rows[GROUP_STATUS],
                  group_key(&key, jsontree_member(row, "topic")->text,
                            jsontree_number(row, "partition")),
                  it);
}

static enum err group_ask_rows(struct group_live *live, enum group_verb verb,
                               struct group_facts *group, struct why *why)
{
    int64_t begun_ms = client_now_ms();
    struct memtext request;
    enum err err;

    live->has_all[verb] = live->singly_ms[verb] >= GROUP_LIVE_SINGLY_MS;
    JSON_WRITE(
        memtext_open(&request),
        JSON_WORD("verb", verb == GROUP_RATES ? "live.rates" : "live.status"),
        JSON_TEXT("group", live->has_all[verb] ? STR_NULL : group->id));
    err = live->source->ask(
        live->source->arg, memtext_get(&request),
        verb == GROUP_RATES ? group_take_rates : group_take_status, live, why);
    memtext_free(&request);
    group->has_rows[verb] = true;
    live->singly_ms[verb] += client_now_ms() - begun_ms;
    return err == ERR_UNKNOWN_VERB
               ? why_set(why, err,
                         "the broker runs an older version, which lacks "
                         "this column: upgrade it")
               : err;
}

/* values: a group, a topic and a partition. NULL: the broker has no row, or the
 * query fails. */
static const void *group_find_row(sqlite3_context *context,
                                  enum group_verb verb, sqlite3_value **values)
{
    struct group_live *live = sqlite3_user_data(context);
    struct group_facts *group =
        group_find_or_add(live, group_argument(values[0]));
    struct why why = {{0}};
    struct group_key key = {{0}};

    if (!group->has_rows[verb] && !live->has_all[verb] &&
        group_ask_rows(live, verb, group, &why) != ERR_NONE) {
        sqlite3_result_error(context, why.text, -1);
        return NULL;
    }
    return map_find(&group->rows[verb],
                    group_key(&key, group_argument(values[1]),
                              sqlite3_value_int64(values[2])));
}

static const struct group_rates *group_find_rates(sqlite3_context *context,
                                                  sqlite3_value **values)
{
    return group_find_row(context, GROUP_RATES, values);
}

static void group_call_status(sqlite3_context *context, int count,
                              sqlite3_value **values)
{
    const struct group_status *it =
        group_find_row(context, GROUP_STATUS, values);

    (void)count;
    if (it != NULL) {
        sqlite3_result_text(
            context, status_names[status_with_trend(it->status, it->trend)], -1,
            SQLITE_STATIC);
    }
}

static void group_call_produced(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    const struct group_rates *rates = group_find_rates(context, values);

    (void)count;
    if (rates != NULL && rates->produced >= 0) {
        sqlite3_result_double(context, (double)rates->produced / 1000);
    }
}

static void group_call_consumed(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    const struct group_rates *rates = group_find_rates(context, values);

    (void)count;
    if (rates != NULL && rates->consumed >= 0) {
        sqlite3_result_double(context, (double)rates->consumed / 1000);
    }
}

static void group_call_position(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    const struct group_rates *rates = group_find_rates(context, values);

    (void)count;
    if (rates != NULL && rates->position >= 0) {
        sqlite3_result_int64(context, rates->position);
    }
}

static void group_call_chosen(sqlite3_context *context, int count,
                              sqlite3_value **values)
{
    const struct group_rates *rates = group_find_rates(context, values);

    (void)count;
    if (rates != NULL && rates->chosen_offset >= 0) {
        sqlite3_result_int64(context, rates->chosen_offset);
    }
}

/* ---- offsets that pipelines have left ---- */

static void group_take_left(void *arg, const struct jsontree *row)
{
    struct group_facts *group =
        group_find_or_add(arg, jsontree_member(row, "group_id")->text);

    (void)map_put(&group->left, jsontree_member(row, "topic")->text, group);
}

/* values: a group and a topic. An older broker lacks the verb. */
static void group_call_has_left(sqlite3_context *context, int count,
                                sqlite3_value **values)
{
    struct group_live *live = sqlite3_user_data(context);
    struct str id = group_argument(values[0]);
    const struct group_facts *group = NULL;
    struct why why = {{0}};

    (void)count;
    if (!str_is_null(pipeline_of_group(id))) {
        enum err err =
            live->has_left
                ? ERR_NONE
                : live->source->ask(live->source->arg,
                                    STR_LIT("{\"verb\":\"live.left_offsets\"}"),
                                    group_take_left, live, &why);

        if (err && err != ERR_UNKNOWN_VERB) {
            sqlite3_result_error(context, why.text, -1);
            return;
        }
        live->has_left = true;
        group = map_find(&live->groups, id);
    }
    sqlite3_result_int(
        context, group != NULL &&
                     map_find(&group->left, group_argument(values[1])) != NULL);
}

struct group_live *group_live_open(struct sqlite3 *db,
                                   const struct sql_source *source)
{
    static const struct {
        const char *name;
        int arguments;
        void (*call)(sqlite3_context *, int, sqlite3_value **);
    } functions[] = {
        {"live_group_state", 1, group_call_state},
        {"live_group_ids", 0, group_call_ids},
        {"live_owner", 3, group_call_owner},
        {"live_produced", 3, group_call_produced},
        {"live_consumed", 3, group_call_consumed},
        {"live_status", 3, group_call_status},
        {"live_view_position", 3, group_call_position},
        {"live_chosen_offset", 3, group_call_chosen},
        {"live_has_left", 2, group_call_has_left},
        {"assigned_partitions", 1, group_call_assigned},
    };
    struct group_live *live = MEM_NEW(struct group_live);

    live->source = source;
    for (size_t i = 0; i < ARRAY_COUNT(functions); i++) {
        must(sqlite3_create_function(
                 db, functions[i].name, functions[i].arguments,
                 SQLITE_UTF8 | SQLITE_INNOCUOUS, live, functions[i].call, NULL,
                 NULL) == SQLITE_OK);
    }
    return live;
}

void group_live_forget(struct group_live *live)
{
    struct str id;
    void *group;

    for (size_t at = 0; map_next(&live->groups, &at, &id, &group);) {
        for (size_t verb = 0; verb < GROUP_VERBS; verb++) {
            map_fini(&((struct group_facts *)group)->rows[verb]);
        }
        map_fini(&((struct group_facts *)group)->trends);
        map_fini(&((struct group_facts *)group)->owners);
        map_fini(&((struct group_facts *)group)->left);
    }
    map_fini(&live->groups);
    arena_reset(&live->arena);
    *live = (struct group_live){.source = live->source};
}

void group_live_close(struct group_live *live)
{
    if (live != NULL) {
        group_live_forget(live);
        mem_free(live);
    }
}
