/* script.h - commands written as lines of text, for the tests of meta/.
 *
 *   migrate VERSION                     cluster CLUSTER_ID
 *   broker ID RACK HOST:PORT...         topic NAME LETTER COUNT [NAME=VALUE]...
 *                                       [by=PRINCIPAL]
 *   untopic LETTER [PRINCIPAL]          ids BROKER COUNT
 *   alter LETTER [NAME=VALUE]... [NAME]... [by=PRINCIPAL]
 *   grow LETTER FIRST COUNT [BROKER]    partitions from FIRST on
 *   slot SLOT BROKER EPOCH              slots BROKER EPOCH
 *   commit GROUP EPOCH LETTER:PARTITION:OFFSET[:TEXT]... [by=PRINCIPAL]
 *                                       by: it is a reset
 *   uncommit GROUP EPOCH LETTER:PARTITION[:AT]... [by=PRINCIPAL]
 *   group GROUP EPOCH GENERATION [MEMBER:SUBSCRIPTION:ASSIGNMENT]...
 *   delta GROUP EPOCH GROUP_EPOCH [whole] [share] [-MEMBER]...
 *         [MEMBER[:LETTER:PARTITION]]...
 *   ungroup GROUP EPOCH [PRINCIPAL]
 *   correct KIND [GROUP EPOCH [LETTER:PARTITION:COMMITTED:OFFSET]...]...
 *   plugin NAME GENERATION TEXT [LIBRARY]...
 *   attach LETTER NAME GENERATION MODE  detach LETTER
 *   serializers TOPIC [NAME:GENERATION:FLAGS[:ON_ERROR]]...
 *   assignors [PATTERN[:NAME:GENERATION]]...
 *   view NAME LETTER FROM DEFINITION [NAME:GENERATION:FLAGS[:ON_ERROR]]...
 *   pipeline NAME DEFINITION [NAME:GENERATION:FLAGS:ON_ERROR]
 *   failed TOPIC COUNT                  COUNT errors of plugin "p"
 *
 * A letter is a topic id of 16 times that letter. Times are a thousand times
 * the index at which the line is applied. */
#ifndef UNIT_META_SCRIPT_H
#define UNIT_META_SCRIPT_H

#include "lib/fixture.h"

#include "base/must.h"
#include "metadata/state/state_core.h"

enum { SCRIPT_WORDS_MAX = 256, SCRIPT_PARTS_MAX = 4 };

struct script_words {
    struct str words[SCRIPT_WORDS_MAX];
    int count;
};

static inline void script_split(struct str line, char at, struct str *out,
                                int limit, int *count)
{
    *count = 0;
    while (line.len > 0) {
        size_t end = 0;

        while (end < line.len && line.ptr[end] != at) {
            end++;
        }
        must(*count < limit);
        out[(*count)++] = str_sub(line.ptr, end);
        end = MIN(end + 1, line.len);
        line = str_sub(line.ptr + end, line.len - end);
    }
}

static inline int64_t script_i64(struct str s)
{
    int64_t value;

    must(str_to_i64(s, &value));
    return value;
}

static inline int32_t script_i32(struct str s)
{
    return (int32_t)script_i64(s);
}

static inline struct uuid script_uuid(struct str letter)
{
    struct uuid id;

    memset(id.bytes, letter.ptr[0], sizeof(id.bytes));
    return id;
}

static inline void script_broker(const struct script_words *w,
                                 struct arena *arena, int64_t at_ms,
                                 struct command *c)
{
    int listeners = w->count - 3;
    struct command_register_broker *b = &c->register_broker;

    c->type = COMMAND_REGISTER_BROKER;
    b->broker_id = script_i32(w->words[1]);
    b->rack = str_eq(w->words[2], STR_LIT("-")) ? STR_NULL : w->words[2];
    b->incarnation = script_uuid(STR_LIT("I"));
    b->listeners = arena_array(arena, (size_t)listeners, sizeof(*b->listeners));
    b->listeners_count = listeners;
    b->at_ms = at_ms;
    for (int i = 0; i < listeners; i++) {
        struct str parts[2];
        int count;

        script_split(w->words[3 + i], ':', parts, 2, &count);
        b->listeners[i].name = STR_LIT("PLAINTEXT");
        b->listeners[i].host = parts[0];
        b->listeners[i].port = script_i32(parts[1]);
    }
}

/* A word "by=alice" names who asks. */
static inline bool script_by(struct str word, struct author *by)
{
    if (word.len < 3 || memcmp(word.ptr, "by=", 3) != 0) {
        return false;
    }
    by->principal = str_sub(word.ptr + 3, word.len - 3);
    by->address = STR_LIT("10.0.0.7:5");
    return true;
}

static inline void script_plugin(const struct script_words *w,
                                 struct arena *arena, int64_t at_ms,
                                 struct command *c)
{
    struct command_put_plugin *p = &c->put_plugin;

    c->type = COMMAND_PUT_PLUGIN;
    p->name = w->words[1];
    p->kind = STR_LIT("partitioner");
    p->plugin_version = STR_LIT("1.0.0");
    p->generation = script_i32(w->words[2]);
    p->files_count = w->count - 3;
    p->files = arena_array(arena, (size_t)p->files_count, sizeof(*p->files));
    for (int32_t i = 0; i < p->files_count; i++) {
        p->files[i].name = i == 0 ? STR_LIT("p.lua") : STR_LIT("lib/l.lua");
        p->files[i].text = w->words[3 + i];
    }
    p->sha256 = STR_LIT("5a5a");
    p->by.file = STR_LIT("config.lua");
    p->by.line = 7;
    p->at_ms = at_ms;
}

static inline void script_attach(const struct script_words *w, int64_t at_ms,
                                 struct command *c)
{
    struct command_attach_plugin *a = &c->attach_plugin;

    c->type = COMMAND_ATTACH_PLUGIN;
    a->topic_id = script_uuid(w->words[1]);
    a->stage = STR_LIT("partitioner");
    a->mode = a->on_error = a->apply_to = a->options = a->keep = STR_LIT("");
    a->by.principal = STR_LIT("User:bob");
    a->at_ms = at_ms;
    if (w->count > 2) {
        a->plugin = w->words[2];
        a->generation = script_i32(w->words[3]);
        a->mode = w->words[4];
        a->on_error = STR_LIT("keep");
        a->apply_to = STR_LIT("keyed");
        a->options = STR_LIT("{\"n\":1}");
        a->keep = STR_LIT("{}");
    }
}

static inline void script_lineup(const struct script_words *w,
                                 struct arena *arena, int64_t at_ms,
                                 struct command *c)
{
    struct command_set_lineup *l = &c->set_lineup;
    bool is_of_groups = str_eq(w->words[0], STR_LIT("assignors"));
    int first = is_of_groups ? 1 : 2;

    c->type = COMMAND_SET_LINEUP;
    l->topic = is_of_groups ? STR_LIT("") : w->words[1];
    l->items = arena_array(arena, (size_t)w->count, sizeof(*l->items));
    l->at_ms = at_ms;
    if (str_eq(w->words[0], STR_LIT("pipeline"))) {
        l->pipeline = w->words[first++];
    }
    for (int i = first; i < w->count; i++) {
        struct command_set_lineup_item *item = &l->items[l->items_count++];
        struct str parts[4] = {0};
        int count;

        script_split(w->words[i], ':', parts, 4, &count);
        item->options = STR_LIT("{}");
        item->mode = STR_LIT("live");
        if (is_of_groups) {
            item->pattern = parts[0];
            item->plugin = parts[1];
            item->generation = count > 1 ? script_i32(parts[2]) : 0;
            item->on_error = STR_LIT("fallback");
            continue;
        }
        item->plugin = parts[0];
        item->generation = script_i32(parts[1]);
        item->flags = script_i32(parts[2]);
        item->on_error = count > 3 ? parts[3] : STR_LIT("reject");
        item->on_fetch_error = STR_LIT("null");
        if (str_eq(item->on_error, STR_LIT("dead_letter"))) {
            l->has_dead_letters = true;
            l->dead_letter_retention_ms = at_ms;
        }
    }
}

static inline void script_view(const struct script_words *w,
                               struct arena *arena, int64_t at_ms,
                               struct command *c)
{
    struct script_words items = {.words = {w->words[0], w->words[1]},
                                 .count = 2};
    struct command lineup = {0};

    for (int i = 5; i < w->count; i++) {
        items.words[items.count++] = w->words[i];
    }
    script_lineup(&items, arena, at_ms, &lineup);
    c->type = COMMAND_SET_VIEW;
    c->set_view =
        (struct command_set_view){.name = w->words[1],
                                  .topic_id = script_uuid(w->words[2]),
                                  .from = w->words[3],
                                  .definition = w->words[4],
                                  .at_ms = at_ms,
                                  .source = STR_LIT("test")};
    must(command_encode(&lineup, STATE_SCHEMA_VERSION, arena,
                        &c->set_view.serializers) == ERR_NONE);
}

static inline void script_failed(const struct script_words *w,
                                 struct arena *arena, int64_t at_ms,
                                 struct command *c)
{
    struct command_note_plugin_errors *n = &c->note_plugin_errors;

    c->type = COMMAND_NOTE_PLUGIN_ERRORS;
    n->errors_count = script_i32(w->words[2]);
    n->errors = arena_array(arena, (size_t)n->errors_count, sizeof(*n->errors));
    for (int32_t i = 0; i < n->errors_count; i++) {
        n->errors[i] = (struct command_note_plugin_errors_error){
            .at_ms = at_ms,
            .topic = w->words[1],
            .partition = 1,
            .record = i % 2 == 0 ? i : -1,
            .plugin = STR_LIT("p"),
            .generation = 1,
            .client_id = STR_LIT("c"),
            .file = STR_LIT("p.lua"),
            .line = i % 2 == 0 ? 3 : 0,
            .message = STR_LIT("oops"),
            .key = i % 2 == 0 ? STR_LIT("k") : STR_NULL,
            .offset = i % 2 == 0 ? i : -1,
            .count = 1};
    }
}

static inline void script_topic(const struct script_words *w,
                                struct arena *arena, int64_t at_ms,
                                struct command *c)
{
    struct command_create_topic *t = &c->create_topic;
    static int32_t one[] = {1};

    c->type = COMMAND_CREATE_TOPIC;
    t->name = w->words[1];
    t->topic_id = script_uuid(w->words[2]);
    t->partitions_count = script_i32(w->words[3]);
    t->partitions =
        arena_array(arena, (size_t)t->partitions_count, sizeof(*t->partitions));
    for (int32_t i = 0; i < t->partitions_count; i++) {
        t->partitions[i] =
            (struct command_create_topic_partition){.leader = 1,
                                                    .replicas = one,
                                                    .replicas_count = 1,
                                                    .isr = one,
                                                    .isr_count = 1};
    }
    t->configs = arena_array(arena, (size_t)w->count, sizeof(*t->configs));
    for (int i = 4; i < w->count; i++) {
        struct command_create_topic_config *config =
            &t->configs[t->configs_count];
        struct author by = {0};
        struct str parts[2];
        int count;

        if (script_by(w->words[i], &by)) {
            AUTHOR_COPY(&t->by, &by);
            continue;
        }
        script_split(w->words[i], '=', parts, 2, &count);
        config->name = parts[0];
        config->value = count == 2 ? parts[1] : STR_LIT("");
        t->configs_count++;
    }
    t->source = STR_LIT("test");
    t->at_ms = at_ms;
}

/* NAME without a value goes back to its default. */
static inline void script_alter(const struct script_words *w,
                                struct arena *arena, int64_t at_ms,
                                struct command *c)
{
    struct command_alter_topic *t = &c->alter_topic;

    c->type = COMMAND_ALTER_TOPIC;
    t->topic_id = script_uuid(w->words[1]);
    t->configs = arena_array(arena, (size_t)w->count, sizeof(*t->configs));
    for (int i = 2; i < w->count; i++) {
        struct author by = {0};
        struct str parts[2];
        int count;

        if (script_by(w->words[i], &by)) {
            AUTHOR_COPY(&t->by, &by);
            continue;
        }
        script_split(w->words[i], '=', parts, 2, &count);
        t->configs[t->configs_count++] = (struct command_alter_topic_config){
            .name = parts[0], .value = count == 2 ? parts[1] : STR_NULL};
    }
    t->source = STR_LIT("test");
    t->at_ms = at_ms;
}

static inline void script_grow(const struct script_words *w,
                               struct arena *arena, int64_t at_ms,
                               struct command *c)
{
    struct command_add_partitions *a = &c->add_partitions;
    int32_t *broker = ARENA_NEW(arena, int32_t);

    c->type = COMMAND_ADD_PARTITIONS;
    a->topic_id = script_uuid(w->words[1]);
    a->first = script_i32(w->words[2]);
    a->partitions_count = script_i32(w->words[3]);
    a->partitions =
        arena_array(arena, (size_t)a->partitions_count, sizeof(*a->partitions));
    *broker = w->count > 4 ? script_i32(w->words[4]) : 1;
    for (int32_t i = 0; i < a->partitions_count; i++) {
        a->partitions[i] =
            (struct command_add_partitions_partition){.leader = *broker,
                                                      .replicas = broker,
                                                      .replicas_count = 1,
                                                      .isr = broker,
                                                      .isr_count = 1};
    }
    a->source = STR_LIT("test");
    a->at_ms = at_ms;
}

/* Each offset is a topic of its own in the command: that is allowed too. */
static inline void script_commit(const struct script_words *w,
                                 struct arena *arena, int64_t at_ms,
                                 struct command *c)
{
    struct command_commit_offsets_commit *commit =
        ARENA_NEW(arena, struct command_commit_offsets_commit);

    c->type = COMMAND_COMMIT_OFFSETS;
    c->commit_offsets.commits = commit;
    c->commit_offsets.commits_count = 1;
    commit->group_id = w->words[1];
    commit->coordinator_epoch = script_i32(w->words[2]);
    commit->at_ms = at_ms;
    commit->expire_at_ms = -1;
    commit->topics =
        arena_array(arena, (size_t)w->count - 3, sizeof(*commit->topics));
    for (int i = 0; i < w->count - 3; i++) {
        struct command_commit_offsets_topic *topic = &commit->topics[i];
        struct author by = {0};
        struct str parts[4];
        int count;

        if (script_by(w->words[3 + i], &by)) {
            c->commit_offsets.resets =
                ARENA_NEW(arena, struct command_commit_offsets_reset);
            c->commit_offsets.resets_count = 1;
            AUTHOR_COPY(&c->commit_offsets.resets->by, &by);
            continue;
        }
        commit->topics_count++;
        script_split(w->words[3 + i], ':', parts, 4, &count);
        topic->topic_id = script_uuid(parts[0]);
        topic->partitions =
            ARENA_NEW(arena, struct command_commit_offsets_partition);
        topic->partitions_count = 1;
        topic->partitions->index = script_i32(parts[1]);
        topic->partitions->offset = script_i64(parts[2]);
        topic->partitions->leader_epoch = -1;
        topic->partitions->metadata = count == 4 ? parts[3] : STR_LIT("");
    }
}

static inline void script_uncommit(const struct script_words *w,
                                   struct arena *arena, int64_t at_ms,
                                   struct command *c)
{
    struct command_delete_offsets_group *group =
        ARENA_NEW(arena, struct command_delete_offsets_group);

    c->type = COMMAND_DELETE_OFFSETS;
    c->delete_offsets.groups = group;
    c->delete_offsets.groups_count = 1;
    c->delete_offsets.at_ms = at_ms;
    group->group_id = w->words[1];
    group->coordinator_epoch = script_i32(w->words[2]);
    group->topics =
        arena_array(arena, (size_t)w->count, sizeof(*group->topics));
    for (int i = 3; i < w->count; i++) {
        struct command_delete_offsets_topic *topic;
        struct author by = {0};
        struct str parts[3];
        int count;

        if (script_by(w->words[i], &by)) {
            AUTHOR_COPY(&c->delete_offsets.by, &by);
            continue;
        }
        topic = &group->topics[group->topics_count++];
        script_split(w->words[i], ':', parts, 3, &count);
        topic->topic_id = script_uuid(parts[0]);
        topic->partitions =
            ARENA_NEW(arena, struct command_delete_offsets_partition);
        topic->partitions_count = 1;
        topic->partitions->index = script_i32(parts[1]);
        topic->partitions->only_if_at_ms =
            count == 3 ? script_i64(parts[2]) : -1;
    }
}

/* Offsets of one topic that follow each other are one topic of the command. */
static inline void script_correct(const struct script_words *w,
                                  struct arena *arena, int64_t at_ms,
                                  struct command *c)
{
    struct command_correct_groups *correct = &c->correct_groups;
    struct command_correct_groups_group *group = NULL;
    struct command_correct_groups_topic *topic = NULL;

    c->type = COMMAND_CORRECT_GROUPS;
    correct->kind = w->words[1];
    correct->source = STR_LIT("cli");
    correct->by.principal = STR_LIT("alice");
    correct->at_ms = at_ms;
    correct->groups =
        arena_array(arena, (size_t)w->count, sizeof(*correct->groups));
    for (int i = 2; i < w->count; i++) {
        struct str parts[4];
        struct uuid id;
        int count;

        script_split(w->words[i], ':', parts, 4, &count);
        if (count < 4) {
            group = &correct->groups[correct->groups_count++];
            group->group_id = w->words[i++];
            group->coordinator_epoch = script_i32(w->words[i]);
            group->topics =
                arena_array(arena, (size_t)w->count, sizeof(*group->topics));
            topic = NULL;
            continue;
        }
        id = script_uuid(parts[0]);
        must(group != NULL);
        if (topic == NULL || !uuid_eq(topic->topic_id, id)) {
            topic = &group->topics[group->topics_count++];
            topic->topic_id = id;
            topic->partitions = arena_array(arena, (size_t)w->count,
                                            sizeof(*topic->partitions));
        }
        topic->partitions[topic->partitions_count++] =
            (struct command_correct_groups_partition){
                .index = script_i32(parts[1]),
                .committed = script_i64(parts[2]),
                .offset = script_i64(parts[3])};
    }
}

static inline void script_group(const struct script_words *w,
                                struct arena *arena, int64_t at_ms,
                                struct command *c)
{
    struct command_save_group *g = &c->save_group;

    c->type = COMMAND_SAVE_GROUP;
    g->group_id = w->words[1];
    g->coordinator_epoch = script_i32(w->words[2]);
    g->generation = script_i32(w->words[3]);
    g->protocol_type = STR_LIT("consumer");
    g->members_count = w->count - 4;
    g->members =
        arena_array(arena, (size_t)g->members_count, sizeof(*g->members));
    g->at_ms = at_ms;
    for (int32_t i = 0; i < g->members_count; i++) {
        struct str parts[3];
        int count;

        script_split(w->words[4 + i], ':', parts, 3, &count);
        g->members[i] = (struct command_save_group_member){
            .member_id = parts[0],
            .client_id = STR_LIT("client"),
            .client_host = STR_LIT("/127.0.0.1"),
            .session_timeout_ms = 6000,
            .rebalance_timeout_ms = 60000,
            .subscription = count > 1 ? parts[1] : STR_LIT(""),
            .assignment = count > 2 ? parts[2] : STR_LIT("")};
        g->protocol = STR_LIT("range");
        g->leader = g->members[0].member_id;
    }
}

static inline struct str script_record(struct str word, int32_t epoch,
                                       struct arena *arena)
{
    struct command_member_record_partition owned = {.epoch = epoch};
    struct command_member_record record = {.epoch = epoch, .owned = &owned};
    struct str parts[3];
    int count;

    script_split(word, ':', parts, 3, &count);
    record.member_id = parts[0];
    if (count == 3) {
        owned.topic_id = script_uuid(parts[1]);
        owned.index = script_i32(parts[2]);
        record.owned_count = 1;
    }
    return stored_record_write(&record, arena);
}

static inline void script_delta(const struct script_words *w,
                                struct arena *arena, int64_t at_ms,
                                struct command *c)
{
    struct command_change_groups_group *g =
        ARENA_NEW(arena, struct command_change_groups_group);

    c->type = COMMAND_CHANGE_GROUPS;
    c->change_groups = (struct command_change_groups){g, 1};
    *g = (struct command_change_groups_group){
        .group_id = w->words[1],
        .coordinator_epoch = script_i32(w->words[2]),
        .at_ms = at_ms,
        .epoch = script_i32(w->words[3]),
        .assignor = STR_LIT("uniform"),
        .topics_digest = -at_ms,
        .assignor_digest = 7,
        .left = arena_array(arena, (size_t)w->count, sizeof(*g->left)),
        .members = arena_array(arena, (size_t)w->count, sizeof(*g->members))};
    for (int i = 4; i < w->count; i++) {
        struct str word = w->words[i];

        if (str_eq(word, STR_LIT("whole"))) {
            g->is_whole = true;
        } else if (str_eq(word, STR_LIT("share"))) {
            g->is_share = true;
        } else if (word.ptr[0] == '-') {
            g->left[g->left_count++] = str_sub(word.ptr + 1, word.len - 1);
        } else {
            g->members[g->members_count++].record =
                script_record(word, g->epoch, arena);
        }
    }
}

static inline void script_slots(const struct script_words *w,
                                struct arena *arena, struct command *c)
{
    bool all = w->count == 3;
    int count = all ? COORDINATOR_SLOTS : 1;
    struct command_set_coordinators_slot *slots =
        arena_array(arena, (size_t)count, sizeof(*slots));

    c->type = COMMAND_SET_COORDINATORS;
    c->set_coordinators.slots = slots;
    c->set_coordinators.slots_count = count;
    for (int i = 0; i < count; i++) {
        slots[i].slot = all ? i : script_i32(w->words[1]);
        slots[i].broker_id = script_i32(w->words[w->count - 2]);
        slots[i].epoch = script_i32(w->words[w->count - 1]);
    }
}

static inline bool script_is(const struct script_words *w, const char *word)
{
    return str_eq(w->words[0], str_of(word));
}

/* The bytes of a line, in the arena. */
static inline struct str script_encode(const char *line, int64_t at_ms,
                                       struct arena *arena)
{
    struct script_words w = {0};
    struct command c = {0};
    struct str bytes;

    script_split(str_of(line), ' ', w.words, SCRIPT_WORDS_MAX, &w.count);
    if (script_is(&w, "migrate")) {
        c.type = COMMAND_MIGRATE;
        c.migrate.schema_version = script_i32(w.words[1]);
        c.migrate.at_ms = at_ms;
    } else if (script_is(&w, "cluster")) {
        c.type = COMMAND_INIT_CLUSTER;
        c.init_cluster.cluster_id = w.words[1];
        c.init_cluster.at_ms = at_ms;
    } else if (script_is(&w, "broker")) {
        script_broker(&w, arena, at_ms, &c);
    } else if (script_is(&w, "topic")) {
        script_topic(&w, arena, at_ms, &c);
    } else if (script_is(&w, "untopic")) {
        c.type = COMMAND_DELETE_TOPIC;
        c.delete_topic.topic_id = script_uuid(w.words[1]);
        c.delete_topic.at_ms = at_ms;
        c.delete_topic.by.principal = w.count > 2 ? w.words[2] : STR_NULL;
    } else if (script_is(&w, "ids")) {
        c.type = COMMAND_ALLOCATE_PRODUCER_IDS;
        c.allocate_producer_ids.broker_id = script_i32(w.words[1]);
        c.allocate_producer_ids.count = script_i32(w.words[2]);
        c.allocate_producer_ids.at_ms = at_ms;
    } else if (script_is(&w, "slot") || script_is(&w, "slots")) {
        script_slots(&w, arena, &c);
    } else if (script_is(&w, "commit")) {
        script_commit(&w, arena, at_ms, &c);
    } else if (script_is(&w, "uncommit")) {
        script_uncommit(&w, arena, at_ms, &c);
    } else if (script_is(&w, "group")) {
        script_group(&w, arena, at_ms, &c);
    } else if (script_is(&w, "delta")) {
        script_delta(&w, arena, at_ms, &c);
    } else if (script_is(&w, "correct")) {
        script_correct(&w, arena, at_ms, &c);
    } else if (script_is(&w, "plugin")) {
        script_plugin(&w, arena, at_ms, &c);
    } else if (script_is(&w, "attach") || script_is(&w, "detach")) {
        script_attach(&w, at_ms, &c);
    } else if (script_is(&w, "serializers") || script_is(&w, "assignors") ||
               script_is(&w, "pipeline")) {
        script_lineup(&w, arena, at_ms, &c);
    } else if (script_is(&w, "view")) {
        script_view(&w, arena, at_ms, &c);
    } else if (script_is(&w, "alter")) {
        script_alter(&w, arena, at_ms, &c);
    } else if (script_is(&w, "grow")) {
        script_grow(&w, arena, at_ms, &c);
    } else if (script_is(&w, "failed")) {
        script_failed(&w, arena, at_ms, &c);
    } else {
        must(script_is(&w, "ungroup"));
        c.type = COMMAND_DELETE_GROUP;
        c.delete_group.group_id = w.words[1];
        c.delete_group.coordinator_epoch = script_i32(w.words[2]);
        c.delete_group.at_ms = at_ms;
        c.delete_group.by.principal = w.count > 3 ? w.words[3] : STR_NULL;
    }
    must(command_encode(&c, STATE_SCHEMA_VERSION, arena, &bytes) == ERR_NONE);
    return bytes;
}

/* "  offsets put g orders 0 42 ... null": a line for each row. */
static inline struct str script_rows_text(const struct rows *rows,
                                          struct arena *arena)
{
    struct str text = STR_LIT("");
    struct row row;
    size_t at = 0;

    while (rows_next(rows, &at, &row)) {
        text = arena_printf(arena, "%.*s  %s", STR_ARG(text),
                            row_kind_name(row.kind));
        for (int i = 0; i < row.cell_count; i++) {
            const struct row_cell *cell = &row.cells[i];

            if (cell->type == ROW_CELL_NULL) {
                text = arena_printf(arena, "%.*s null", STR_ARG(text));
            } else if (cell->type == ROW_CELL_I64) {
                text = arena_printf(arena, "%.*s %lld", STR_ARG(text),
                                    (long long)cell->i64);
            } else {
                text = arena_printf(arena, "%.*s '%.*s'", STR_ARG(text),
                                    STR_ARG(cell->text));
            }
        }
        text = arena_printf(arena, "%.*s\n", STR_ARG(text));
    }
    return text;
}

#endif
