/* transcript.h - the life of a consumer group as text.
 *
 * A transcript has a line for each event, with its time in ms, and below it,
 * indented, its outcome. replay() plays the events, writes the text anew and
 * compares it whole. rig.h describes topics, expressions and the plugin.
 *
 *   0 set [a=4] [deny=b] [plugin=p] [members=] [bytes=] [subscriptions=]
 *         [partitions=]      a=0 deletes a topic; deny is for user 1;
 *         [spent=1] [unseen] unseen: the group is not told
 *   0 share                  makes it a share group, with sessions of 9 s
 *   0 manual [plans] [stores] [matches]    otherwise they end at once
 *   0 show stores            prints each delta; "!" marks a revoking partition
 *   0 join m FIELDS          a heartbeat with epoch 0; names=a unless said
 *   0 beat m epoch=2 FIELDS  FIELDS: names=ab regex=ab owns=a0,b1 static=i
 *                            assignor= rebalance= rack= user=1 v=0 short
 *                            unchecked
 *   0 plan [fail] [last]     the oldest plan ends, or the last one
 *   0 loaded                 the oldest plan has waited for its plugin
 *   0 stored [err=7]   0 match ab
 *   0 commit m epoch=2 [of=a0] [v=8] [txn]     0 fetch m epoch=2
 *   0 classic m gen=4 CLASSIC [has=a0] [data=x] [new]   a member to convert
 *   0 Join m CLASSIC [v=3]   CLASSIC: names= owns= static= protocol= type=
 *   0 Sync m epoch=2   0 Heartbeat m epoch=2   0 Leave m [static=i]
 *   0 failover   0 describe   0 pass
 *
 * The member "-" has no id yet, and gets the id "new". The value "*9" is a
 * text of nine bytes. */
#ifndef UNIT_CONSUMER_TRANSCRIPT_H
#define UNIT_CONSUMER_TRANSCRIPT_H

#include "unit/coordinator/consumer/rig.h"

#include "lib/fixture.h"

#include <stdlib.h>

enum { TRANSCRIPT_LIST_MAX = 8 };

struct transcript {
    struct rig rig;
    struct consumer_group *group;
    struct consumer_effects effects;
    struct consumer_delta delta; /* under way */
    struct consumer_plan *plans[TRANSCRIPT_LIST_MAX];
    int plans_count;
    struct consumer_convert classics[TRANSCRIPT_LIST_MAX];
    int32_t classics_count;
    int32_t generation; /* of the classic group */
    struct str manual;  /* the line that said so */
    bool is_storing;
    bool shows_stores;
    int64_t now_ms;
    struct str line;
    struct str member; /* of the line */
    FILE *out;
};

#define transcript_say(t, ...) ((void)fprintf((t)->out, __VA_ARGS__))

/* The value of " key=" in the line; null when it is not there. */
static struct str transcript_get(struct transcript *t, const char *key)
{
    struct str wanted = arena_printf(&t->rig.arena, " %s=", key);
    const char *at = strstr(t->line.ptr, wanted.ptr);

    if (at == NULL) {
        return STR_NULL;
    }
    at += wanted.len;
    if (at[0] == '*') {
        return arena_printf(&t->rig.arena, "%0*d",
                            (int)strtol(at + 1, NULL, 10), 0);
    }
    return arena_str(&t->rig.arena, str_sub(at, strcspn(at, " ")));
}

static struct str transcript_get_or(struct transcript *t, const char *key,
                                    const char *otherwise)
{
    struct str value = transcript_get(t, key);

    return str_is_null(value) ? str_of(otherwise) : value;
}

static int32_t transcript_number(struct transcript *t, const char *key,
                                 int64_t otherwise)
{
    struct str value = transcript_get(t, key);

    must(str_is_null(value) || str_to_i64(value, &otherwise));
    return (int32_t)otherwise;
}

static bool transcript_has(struct str line, const char *word)
{
    return line.ptr != NULL && strstr(line.ptr, word) != NULL;
}

/* Reads "a0,b1". */
static uint32_t transcript_partitions(struct transcript *t, const char *key)
{
    struct str list = transcript_get(t, key);
    uint32_t set = 0;

    for (size_t i = 0; i + 1 < list.len; i += 3) {
        set |= rig_bit(list.ptr[i] - 'a', list.ptr[i + 1] - '0');
    }
    return set;
}

static void transcript_say_set(struct transcript *t, uint32_t set)
{
    for (int bit = 0; bit < RIG_TOPICS * RIG_WIDTH; bit++) {
        if (set >> bit & 1) {
            transcript_say(t, " %c%d", 'a' + bit / RIG_WIDTH, bit % RIG_WIDTH);
        }
    }
    transcript_say(t, "%s", set == 0 ? " nothing" : "");
}

static void transcript_say_delta(struct transcript *t)
{
    const struct consumer_delta *delta = &t->delta;

    transcript_say(t, "    store %sepoch %d", delta->is_whole ? "all of " : "",
                   delta->epoch);
    for (int32_t i = 0; i < delta->left_count; i++) {
        transcript_say(t, "; no %.*s", STR_ARG(delta->left[i]));
    }
    for (int32_t i = 0; i < delta->members_count; i++) {
        const struct consumer_record *record = &delta->members[i];

        transcript_say(t, "; %.*s at %d%s%s", STR_ARG(record->profile.id),
                       record->epoch, record->is_waiting ? " waits" : "",
                       record->is_away ? " away" : "");
        for (int32_t p = 0; p < record->owned.count; p++) {
            const struct consumer_partition *owned = &record->owned.items[p];

            transcript_say(t, " %c%d%s", 'a' + rig_topic_of(owned->topic_id),
                           owned->index, owned->is_revoking ? "!" : "");
        }
    }
    transcript_say(t, "\n");
}

static void transcript_end_store(struct transcript *t, enum err err)
{
    must(t->is_storing);
    t->is_storing = false;
    if (!err) {
        rig_store(&t->rig, &t->delta);
    }
    consumer_store_end(t->group, err, t->now_ms, &t->effects);
}

static void transcript_end_plan(struct transcript *t, const char *failure)
{
    struct consumer_plan *plan = t->plans[0];

    must(t->plans_count-- > 0);
    memmove(t->plans, t->plans + 1, sizeof(t->plans) - sizeof(plan));
    if (failure == NULL) {
        rig_plan(plan);
    }
    consumer_group_planned(t->group, plan, failure, t->now_ms, &t->effects);
    consumer_plan_close(plan);
}

static void transcript_take_plan(struct transcript *t)
{
    static const char *const names[] = {"uniform", "range", "the plugin"};
    struct consumer_plan *plan = t->effects.plan;

    t->plans[t->plans_count++] = plan;
    if (transcript_has(t->manual, "plans") ||
        plan->assignor != CONSUMER_UNIFORM) {
        transcript_say(t, "    %s plans epoch %d (%s)%s%s\n",
                       names[plan->assignor], plan->seating.generation,
                       plan->seating.reason,
                       t->group->fallback == NULL ? "" : ": ",
                       t->group->fallback == NULL ? "" : t->group->fallback);
    }
}

static void transcript_take_effects(struct transcript *t)
{
    const struct consumer_effects *effects = &t->effects;

    consumer_group_check(t->group);
    for (uint32_t i = 0;
         transcript_has(t->manual, "stores") && i < effects->released.count;
         i++) {
        transcript_say(t, "    to %s: %s\n", (char *)effects->released.items[i],
                       effects->released_err ? err_name(effects->released_err)
                                             : "its answer");
    }
    if (effects->epoch_raised) {
        transcript_say(t, "    epoch %d: %s\n", t->group->epoch,
                       consumer_describe_reason(t->group->reason));
    }
    if (effects->limit_reached) {
        transcript_say(t, "    a limit is reached\n");
    }
    if (effects->store) {
        t->delta = consumer_store_begin(t->group, &t->rig.arena);
        t->is_storing = true;
        if (t->shows_stores || transcript_has(t->manual, "stores")) {
            transcript_say_delta(t);
        }
    }
    if (effects->plan != NULL) {
        transcript_take_plan(t);
    }
    consumer_effects_fini(&t->effects);
}

/* Carries out the effects, and those that follow from them. */
static void transcript_perform(struct transcript *t)
{
    for (;;) {
        struct str expression;

        transcript_take_effects(t);
        if (t->is_storing && !transcript_has(t->manual, "stores")) {
            transcript_end_store(t, ERR_NONE);
            continue;
        }
        if (t->plans_count > 0 && !transcript_has(t->manual, "plans")) {
            transcript_end_plan(t, NULL);
            continue;
        }
        expression = consumer_group_take_expression(t->group);
        if (str_is_null(expression)) {
            return;
        }
        transcript_say(t, "    match %.*s\n", STR_ARG(expression));
        if (!transcript_has(t->manual, "matches")) {
            rig_match(&t->rig, t->group, arena_str(&t->rig.arena, expression),
                      t->now_ms, &t->effects);
        }
    }
}

static struct consumer_call transcript_call(struct transcript *t)
{
    return (struct consumer_call){
        .token = (char *)t->member.ptr,
        .now_ms = t->now_ms,
        .client = rig_client(transcript_number(t, "user", 0)),
        .new_member_id = STR_LIT("new"),
        .is_memory_short = transcript_has(t->line, " short"),
        .arena = &t->rig.arena};
}

static void transcript_say_end(struct transcript *t,
                               const struct consumer_call *call)
{
    transcript_say(
        t, "%s\n",
        call->is_held && transcript_has(t->manual, "stores") ? " (held)" : "");
}

static void transcript_say_err(struct transcript *t, enum err err)
{
    transcript_say(t, "    %s\n", err ? err_name(err) : "ok");
}

static struct consumer_group_heartbeat_request
transcript_request(struct transcript *t, bool is_join)
{
    struct str regex = transcript_get(t, "regex");
    struct str names =
        transcript_get_or(t, "names", is_join && !regex.ptr ? "a" : NULL);
    struct consumer_group_heartbeat_request request = {
        .group_id = transcript_get_or(t, "group", "g"),
        .member_id = t->member,
        .member_epoch = transcript_number(t, "epoch", 0),
        .instance_id = transcript_get(t, "static"),
        .rack_id = transcript_get(t, "rack"),
        .rebalance_timeout_ms =
            transcript_number(t, "rebalance", is_join ? 10000 : -1),
        .subscribed_topic_names_count = -1,
        .subscribed_topic_regex = regex,
        .server_assignor = transcript_get(t, "assignor"),
        .topic_partitions_count = -1};

    if (!str_is_null(names)) {
        request.subscribed_topic_names_count = rig_names(
            rig_letters(names), &t->rig.arena, &request.subscribed_topic_names);
    }
    if (is_join || t->group->is_share || transcript_has(t->line, " owns=")) {
        rig_report(&t->rig, transcript_partitions(t, "owns"), &t->rig.arena,
                   &request);
    }
    return request;
}

static enum err transcript_convert(struct transcript *t, struct why *why)
{
    if (t->classics_count == 0) {
        return ERR_NONE;
    }
    consumer_group_close(t->group);
    t->group =
        consumer_group_open(STR_LIT("g"), t->generation, &t->rig.context);
    return consumer_classic_convert(t->group, t->classics, t->classics_count,
                                    t->now_ms, why);
}

static void transcript_beat(struct transcript *t)
{
    struct consumer_group_heartbeat_request request =
        transcript_request(t, transcript_has(t->line, " join "));
    struct consumer_group_heartbeat_response response;
    struct consumer_call call = transcript_call(t);
    enum err err =
        transcript_has(t->line, " unchecked")
            ? ERR_NONE
            : consumer_heartbeat_check(
                  &request, (int16_t)transcript_number(t, "v", 1), &call.why);

    err = err ? err : transcript_convert(t, &call.why);
    err = err ? err
              : consumer_heartbeat(t->group, &call, &request, &response,
                                   &t->effects);
    if (err && t->classics_count > 0) {
        consumer_group_close(t->group);
        t->group = consumer_group_open(STR_LIT("g"), 0, &t->rig.context);
    }
    t->classics_count = 0;
    if (err) {
        transcript_say(t, "    %s: %s\n", err_name(err), call.why.text);
        return;
    }
    transcript_say(t, "    %.*s is at %d", STR_ARG(response.member_id),
                   response.member_epoch);
    if (response.assignment != NULL) {
        transcript_say(t, " with");
        transcript_say_set(t, rig_assigned(&t->rig, response.assignment));
    }
    if (response.member_epoch > 0 && response.heartbeat_interval_ms != 1000) {
        transcript_say(t, ", back in %d ms", response.heartbeat_interval_ms);
    }
    transcript_say_end(t, &call);
}

static struct consumer_classic transcript_read_classic(struct transcript *t)
{
    struct str metadata = transcript_get(t, "metadata");

    if (str_is_null(metadata)) {
        metadata =
            rig_subscription(rig_letters(transcript_get_or(t, "names", "a")),
                             transcript_partitions(t, "owns"), &t->rig.arena);
    }
    return (struct consumer_classic){
        .member_id = t->member,
        .instance_id = transcript_get(t, "static"),
        .protocol_type = transcript_get_or(t, "type", "consumer"),
        .protocol = transcript_get_or(t, "protocol", "range"),
        .metadata = metadata,
        .session_timeout_ms = 20000,
        .rebalance_timeout_ms = 10000};
}

static void transcript_classic(struct transcript *t)
{
    struct str assignment = transcript_get(t, "assignment");

    if (str_is_null(assignment)) {
        assignment = rig_assignment(transcript_partitions(t, "has"),
                                    transcript_get(t, "data"), &t->rig.arena);
    }
    t->generation = transcript_number(t, "gen", t->generation);
    t->classics[t->classics_count++] =
        (struct consumer_convert){.member = transcript_read_classic(t),
                                  .client = transcript_call(t).client,
                                  .assignment = assignment,
                                  .is_new = transcript_has(t->line, " new")};
}

static void transcript_classic_join(struct transcript *t)
{
    struct consumer_classic join = transcript_read_classic(t);
    struct consumer_call call = transcript_call(t);
    struct consumer_caller joined;
    enum err err = consumer_classic_join(t->group, &call, &join,
                                         transcript_number(t, "v", 9) >= 4,
                                         &joined, &t->effects);

    if (err) {
        transcript_say(t, "    %s for \"%.*s\"\n", err_name(err),
                       STR_ARG(joined.member_id));
        return;
    }
    transcript_say(t, "    %.*s is in generation %d", STR_ARG(joined.member_id),
                   joined.generation);
    transcript_say_end(t, &call);
}

static struct consumer_caller transcript_caller(struct transcript *t)
{
    return (struct consumer_caller){t->member, transcript_get(t, "static"),
                                    transcript_number(t, "epoch", -1)};
}

static void transcript_classic_sync(struct transcript *t)
{
    struct consumer_call call = transcript_call(t);
    struct consumer_sync sync = {.caller = transcript_caller(t),
                                 .protocol_type = transcript_get(t, "type"),
                                 .protocol = transcript_get(t, "protocol")};
    enum err err = consumer_classic_sync(t->group, &call, &sync);

    if (err) {
        transcript_say_err(t, err);
        return;
    }
    transcript_say(t, "    gets");
    transcript_say_set(t, rig_synced(sync.assignment, call.arena));
    transcript_say_end(t, &call);
}

static void transcript_classic_heartbeat(struct transcript *t)
{
    struct consumer_caller caller = transcript_caller(t);

    transcript_say_err(
        t, consumer_classic_heartbeat(t->group, &caller, t->now_ms));
}

static void transcript_classic_leave(struct transcript *t)
{
    struct consumer_caller caller = transcript_caller(t);
    struct consumer_call call = transcript_call(t);
    enum err err;

    consumer_classic_leave(t->group, &call, &caller, 1, &err, &t->effects);
    transcript_say(t, "    %s", err ? err_name(err) : "ok");
    transcript_say_end(t, &call);
}

static void transcript_commit(struct transcript *t)
{
    bool is_transactional = transcript_has(t->line, " txn");
    struct consumer_commit commit = {
        .member_id = t->member,
        .epoch = transcript_number(t, "epoch", -1),
        .version = (int16_t)transcript_number(t, "v", is_transactional ? 5 : 9),
        .is_transactional = is_transactional};
    struct str of = transcript_get_or(t, "of", "a0");
    enum err err = consumer_offsets_check_commit(t->group, &commit);

    transcript_say_err(t, err ? err
                              : consumer_offsets_check_partition(
                                    &commit, rig_id(&t->rig, of.ptr[0] - 'a'),
                                    of.ptr[1] - '0'));
}

static void transcript_fetch(struct transcript *t)
{
    transcript_say_err(t, consumer_offsets_check_fetch(
                              t->group, t->member.len ? t->member : STR_NULL,
                              transcript_number(t, "epoch", -1)));
}

static void transcript_say_described(
    struct transcript *t,
    const struct consumer_group_describe_response_assignment *list)
{
    uint32_t set = 0;

    for (int32_t i = 0; i < list->topic_partitions_count; i++) {
        set |= rig_set(list->topic_partitions[i].topic_name.ptr[0] - 'a',
                       list->topic_partitions[i].partitions,
                       list->topic_partitions[i].partitions_count);
    }
    transcript_say_set(t, set);
}

static void transcript_describe(struct transcript *t)
{
    struct consumer_group_describe_response_described_group group =
        consumer_describe(t->group, &t->rig.arena);

    transcript_say(
        t, "    %s%s at %d, target %d by %s; in use:", group.group_state.ptr,
        consumer_group_is_idle(t->group) ? " and idle" : "", group.group_epoch,
        group.assignment_epoch, group.assignor_name.ptr);
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        if (consumer_offsets_are_in_use(t->group, rig_id(&t->rig, topic))) {
            transcript_say(t, " %c", 'a' + topic);
        }
    }
    for (int32_t i = 0; i < group.members_count; i++) {
        const struct consumer_group_describe_response_member *member =
            &group.members[i];

        transcript_say(t, "\n    %.*s%s at %d has", STR_ARG(member->member_id),
                       member->member_type == 0 ? " (classic)" : "",
                       member->member_epoch);
        transcript_say_described(t, &member->assignment);
        transcript_say(t, ", target");
        transcript_say_described(t, &member->target_assignment);
    }
    transcript_say(t, "\n");
}

static void transcript_set(struct transcript *t)
{
    struct rig *rig = &t->rig;
    struct consumer_limits *limits = &rig->context.limits;
    struct str plugin = transcript_get(t, "plugin");

    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        char key[2] = {(char)('a' + topic)};

        rig->counts[topic] = transcript_number(t, key, rig->counts[topic]);
        if (rig->counts[topic] == 0) {
            rig->incarnations[topic]++;
        }
    }
    if (transcript_has(t->line, " deny=")) {
        rig->denied[1] = rig_letters(transcript_get(t, "deny"));
    }
    if (!str_is_null(plugin)) {
        rig->plugin.name = plugin.len == 0 ? STR_NULL : plugin;
        rig->plugin.version = plugin.len == 0 ? 0 : rig->plugin.version + 1;
    }
    rig->context.is_memory_spent =
        transcript_number(t, "spent", rig->context.is_memory_spent) != 0;
    limits->members =
        (uint32_t)transcript_number(t, "members", limits->members);
    limits->bytes =
        (uint64_t)transcript_number(t, "bytes", (int64_t)limits->bytes);
    limits->subscriptions =
        (uint32_t)transcript_number(t, "subscriptions", limits->subscriptions);
    limits->partitions =
        (uint32_t)transcript_number(t, "partitions", limits->partitions);
    if (!transcript_has(t->line, " unseen")) {
        consumer_group_refresh(t->group, t->now_ms, &t->effects);
    }
}

static void transcript_close(struct transcript *t)
{
    consumer_store_abandon(t->group, ERR_NOT_COORDINATOR, &t->effects);
    transcript_take_effects(t);
    consumer_group_close(t->group);
    while (t->plans_count > 0) {
        consumer_plan_close(t->plans[--t->plans_count]);
    }
    t->is_storing = false;
}

static void transcript_failover(struct transcript *t)
{
    transcript_close(t);
    t->group = consumer_store_load(STR_LIT("g"), &t->rig.disk, &t->rig.context,
                                   t->now_ms, &t->effects);
}

static void transcript_share(struct transcript *t)
{
    t->group->is_share = true;
}

static void transcript_manual(struct transcript *t)
{
    t->manual = t->line;
}

static void transcript_show(struct transcript *t)
{
    t->shows_stores = true;
}

static void transcript_plan(struct transcript *t)
{
    if (transcript_has(t->line, " last")) {
        struct consumer_plan *first = t->plans[0];

        t->plans[0] = t->plans[t->plans_count - 1];
        t->plans[t->plans_count - 1] = first;
    }
    transcript_end_plan(t, transcript_has(t->line, " fail") ? "boom" : NULL);
}

static void transcript_loaded(struct transcript *t)
{
    struct consumer_plan *plan = t->plans[0];

    if (consumer_group_replace_late(t->group, plan, t->now_ms, &t->effects)) {
        t->plans[0] = t->plans[--t->plans_count];
        consumer_plan_close(plan);
    }
}

static void transcript_stored(struct transcript *t)
{
    transcript_end_store(t, (enum err)transcript_number(t, "err", 0));
}

static void transcript_match(struct transcript *t)
{
    rig_match(&t->rig, t->group, t->member, t->now_ms, &t->effects);
}

static void transcript_pass(struct transcript *t)
{
}

static const struct {
    const char *verb;
    void (*run)(struct transcript *t);
} transcript_verbs[] = {
    {"set", transcript_set},
    {"share", transcript_share},
    {"manual", transcript_manual},
    {"show", transcript_show},
    {"join", transcript_beat},
    {"beat", transcript_beat},
    {"plan", transcript_plan},
    {"loaded", transcript_loaded},
    {"stored", transcript_stored},
    {"match", transcript_match},
    {"commit", transcript_commit},
    {"fetch", transcript_fetch},
    {"classic", transcript_classic},
    {"Join", transcript_classic_join},
    {"Sync", transcript_classic_sync},
    {"Heartbeat", transcript_classic_heartbeat},
    {"Leave", transcript_classic_leave},
    {"failover", transcript_failover},
    {"describe", transcript_describe},
    {"pass", transcript_pass},
};

/* A deadline that lies before the event fires first, and says when. */
static void transcript_event(struct transcript *t)
{
    char *rest;
    int64_t now_ms = strtoll(t->line.ptr, &rest, 10);
    char verb[16] = "";
    char member[16] = "";
    size_t i = 0;

    must(sscanf(rest, "%15s %15s", verb, member) >= 1);
    while (consumer_group_deadline_ms(t->group) <= now_ms) {
        t->now_ms = consumer_group_deadline_ms(t->group);
        transcript_say(t, "  at %lld\n", (long long)t->now_ms);
        consumer_group_tick(t->group, t->now_ms, &t->effects);
        transcript_perform(t);
    }
    transcript_say(t, "%s\n", t->line.ptr);
    t->now_ms = now_ms;
    t->member = arena_str(&t->rig.arena, str_of(member + (member[0] == '-')));
    while (strcmp(transcript_verbs[i].verb, verb) != 0) {
        must(++i < ARRAY_COUNT(transcript_verbs));
    }
    transcript_verbs[i].run(t);
    transcript_perform(t);
}

/* Plays the events of the text, and writes the transcript. */
static void transcript_play(const char *text, FILE *out)
{
    struct transcript *t = MEM_NEW(struct transcript);

    t->out = out;
    rig_init(&t->rig);
    t->rig.counts[0] = 4;
    t->group = consumer_group_open(STR_LIT("g"), 0, &t->rig.context);
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");

        if (text[0] != ' ') {
            t->line = arena_str(&t->rig.arena, str_sub(text, len));
            transcript_event(t);
        }
        text += len + 1;
    }
    transcript_close(t);
    arena_reset(&t->rig.arena);
    mem_free(t);
}

static void replay(const char *text)
{
    char *played = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&played, &len);

    transcript_play(text, out);
    must(fclose(out) == 0);
    if (strcmp(played, text) != 0) {
        (void)fputs(played, stderr);
    }
    assert_string_equal(played, text);
    free(played);
}

/* Topic "a" has four partitions at first. Here "m" gets all of them: */
#define ONE_STABLE                                                             \
    "0 join m\n"                                                               \
    "    m is at 1 with nothing, back in 100 ms\n"                             \
    "    epoch 2: a member joined\n"                                           \
    "0 beat m epoch=1\n"                                                       \
    "    m is at 2 with a0 a1 a2 a3\n"                                         \
    "0 beat m epoch=2 owns=a0,a1,a2,a3\n"                                      \
    "    m is at 2\n"

/* Then "n" joins, and "m" must give up two: */
#define ONE_REVOKING                                                           \
    ONE_STABLE                                                                 \
    "0 join n\n"                                                               \
    "    n is at 2 with nothing, back in 100 ms\n"                             \
    "    epoch 3: a member joined\n"                                           \
    "0 beat m epoch=2\n"                                                       \
    "    m is at 2 with a0 a1\n"

/* Then both have two: */
#define TWO_STABLE                                                             \
    ONE_REVOKING                                                               \
    "0 beat m epoch=2 owns=a0,a1\n"                                            \
    "    m is at 3\n"                                                          \
    "0 beat n epoch=2\n"                                                       \
    "    n is at 3 with a2 a3\n"                                               \
    "0 beat n epoch=3 owns=a2,a3\n"                                            \
    "    n is at 3\n"

#endif
