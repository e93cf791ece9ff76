/* round_lacks.c - finds what readers have at the source, and would lack here:
 * plugins, views, users, ACLs, and topics that the source hides from the
 * mirror. */
#include "tools/mirror/round_private.h"

#include "base/array.h"
#include "tools/client/acl_list.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "wire/describe_user_scram_credentials.h"

#define LACKS_REMEDY "apply the source's config file here"
#define LACKS_BY_HAND                                                          \
    LACKS_REMEDY ", or repeat the command that has added it there"

enum {
    LACKS_NAMES_MAX = 10,   /* of users, and of ACLs */
    LACKS_ASKED_MAX = 1000, /* topics that may be hidden, in one round */
};

void round_note_lack(struct round *round, struct str topic, struct str text,
                     const char *remedy)
{
    if (round->is_check) {
        JSON_ADD(&round->lacks, JSON_OBJECT(NULL, JSON_TEXT("topic", topic),
                                            JSON_TEXT("text", text),
                                            JSON_WORD("remedy", remedy)));
    }
}

/* Appends the names of the members of `one` that differ in `other`.
 * skips_shared: only those that `other` lacks. */
static struct str lacks_list_differences(struct str list,
                                         const struct jsontree *one,
                                         const struct jsontree *other,
                                         bool skips_shared, struct arena *arena)
{
    for (const struct jsontree *at = one->first; at != NULL; at = at->next) {
        struct str name = arena_str(arena, at->name);
        int64_t hash = jsontree_number(other, name.ptr);

        /* keep_order has no effect on where a key goes. */
        if (hash != at->whole && (hash < 0 || !skips_shared) &&
            !str_eq(name, STR_LIT("keep_order"))) {
            list = arena_printf(arena, "%s%s%s", list.ptr,
                                list.len > 0 ? ", " : "", name.ptr);
        }
    }
    return list;
}

/* How two values of TOPIC_PLACEMENT differ, after "which"; null: they do not.
 */
static struct str lacks_compare_placements(struct str theirs, struct str ours,
                                           struct arena *arena)
{
    struct jsontree *there;
    struct jsontree *here;
    struct str list;

    if (str_is_null(theirs) || str_is_null(ours) || str_eq(theirs, ours)) {
        return STR_NULL; /* an older Tidemark tells only the plugin's name */
    }
    if (jsontree_parse(theirs, arena, &there, NULL)) {
        return STR_LIT("has a live partitioner only here");
    }
    if (jsontree_parse(ours, arena, &here, NULL)) {
        return STR_LIT("has a live partitioner only at the source");
    }
    list = lacks_list_differences(STR_LIT(""), there, here, false, arena);
    list = lacks_list_differences(list, here, there, true, arena);
    return list.len == 0
               ? STR_NULL
               : arena_printf(arena,
                              "has a partitioner that differs here in its %s",
                              list.ptr);
}

/* Notes it in a check if keys would change their partition here. */
static void
lacks_compare_partitioners(struct round *round, const struct round_topic *topic,
                           const struct describe_configs_response_result *there,
                           const struct describe_configs_response_result *here)
{
    struct arena *arena = &round->arena;
    struct str theirs = configs_value(there, STR_LIT("tidemark.partitioner"));
    struct str ours = configs_value(here, STR_LIT("tidemark.partitioner"));
    struct str difference =
        theirs.len > 0 && !str_eq(theirs, ours)
            ? arena_printf(
                  arena, "has the partitioner %.*s at the source and %.*s here",
                  STR_ARG(theirs),
                  STR_ARG(ours.len > 0 ? ours : STR_LIT("none")))
            : lacks_compare_placements(
                  configs_value(there, STR_LIT(TOPIC_PLACEMENT)),
                  configs_value(here, STR_LIT(TOPIC_PLACEMENT)), arena);

    if (!str_is_null(difference)) {
        struct str problem = arena_printf(
            arena,
            "the topic %s, so keys may change their partition; apply the same "
            "partitioner, with the same plugin files and options, to both "
            "clusters",
            difference.ptr);

        JSON_ADD(&round->partitioners,
                 JSON_OBJECT(NULL, JSON_TEXT("topic", topic->name),
                             JSON_TEXT("problem", problem)));
    }
}

void round_compare_plugins(struct round *round, const struct round_topic *topic,
                           const struct describe_configs_response_result *there,
                           const struct describe_configs_response_result *here)
{
    struct str theirs = configs_value(there, STR_LIT("tidemark.serializers"));
    struct str ours = configs_value(here, STR_LIT("tidemark.serializers"));

    round_compare_masks(round, topic, there, here);
    if (topic->copy == NULL || !round->is_check) {
        return;
    }
    lacks_compare_partitioners(round, topic, there, here);
    if (theirs.len > 0 && !str_eq(theirs, ours)) {
        round_note_lack(
            round, topic->name,
            arena_printf(
                &round->arena,
                "the serializers %.*s of topic \"%s\", which has %.*s here",
                STR_ARG(theirs), topic->name.ptr,
                STR_ARG(ours.len > 0 ? ours : STR_LIT("none"))),
            LACKS_REMEDY);
    }
}

/* The names of the source that this cluster lacks. */
struct lacks_list {
    struct round *round;
    const char *noun;
    struct map here;
    int count;
};

static void lacks_add(struct lacks_list *list, struct str text)
{
    if (map_find(&list->here, text) == NULL &&
        ++list->count <= LACKS_NAMES_MAX) {
        round_note_lack(list->round, STR_NULL,
                        arena_printf(&list->round->arena, "the %s %.*s",
                                     list->noun, STR_ARG(text)),
                        LACKS_BY_HAND);
    }
}

/* err: of the questions to both sides. */
static void lacks_end(struct lacks_list *list, enum err err)
{
    struct round *round = list->round;
    const char *user = round->mirror->credentials.user;

    if (list->count > LACKS_NAMES_MAX) {
        round_note_lack(round, STR_NULL,
                        arena_printf(&round->arena,
                                     "%d more of the source's %ss",
                                     list->count - LACKS_NAMES_MAX, list->noun),
                        LACKS_BY_HAND);
    }
    if (err && err != ERR_SECURITY_DISABLED && err != ERR_UNSUPPORTED) {
        round_note_lack(
            round, STR_NULL,
            arena_printf(
                &round->arena,
                "perhaps some %ss, because they could not be compared: %s",
                list->noun, err_text(err)),
            err != ERR_CLUSTER_AUTHORIZATION_FAILED ? "try again"
            : !round->is_tidemark
                ? "allow the mirror's login to describe the source's cluster"
                : arena_printf(&round->arena,
                               "run `tidemark acl allow User:%s describe "
                               "--cluster` at the source",
                               user == NULL ? "NAME" : user)
                      .ptr);
    }
    map_fini(&list->here);
}

/* Only the source needs the mirror's own login. */
static bool lacks_is_own(struct round *round, const char *prefix,
                         struct str name)
{
    const char *user = round->mirror->credentials.user;

    return user != NULL &&
           str_eq(name, arena_printf(&round->arena, "%s%s", prefix, user));
}

static void lacks_compare_acls(struct round *round)
{
    struct lacks_list list = {round, .noun = "ACL"};
    struct arena *arena = &round->arena;
    struct acl_list theirs;
    struct acl_list ours = {0};
    struct why why;
    enum err err = acl_list_ask(round->source, arena, &theirs, &why);

    err = err ? err : client_error(theirs.error_code);
    err = err ? err : acl_list_ask(round->local, arena, &ours, &why);
    for (size_t i = 0; i < ours.count; i++) {
        (void)map_put(&list.here, acl_text(&ours.items[i], arena), round);
    }
    for (size_t i = 0; !err && i < theirs.count; i++) {
        if (!lacks_is_own(round, "User:", theirs.items[i].principal)) {
            lacks_add(&list, acl_text(&theirs.items[i], arena));
        }
    }
    lacks_end(&list, err);
}

static enum err
lacks_ask_users(struct round *round, struct client *client,
                struct describe_user_scram_credentials_response *out)
{
    /* For a null list, Kafka never sends its refusal. */
    struct describe_user_scram_credentials_request all = {.users_count = 0};
    struct exchange x = {.arena = &round->arena};
    struct why why;
    enum err err = client_exchange(
        client, CLIENT_ANY, &x, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &why);

    err = err ? err
              : EXCHANGE_ASK(describe_user_scram_credentials, &x, &all, out,
                             &why);
    return err ? err : client_error(out->error_code);
}

static void lacks_compare_users(struct round *round)
{
    struct describe_user_scram_credentials_response theirs = {0};
    struct describe_user_scram_credentials_response ours = {0};
    struct lacks_list list = {round, .noun = "user"};
    enum err err = lacks_ask_users(round, round->source, &theirs);

    err = err ? err : lacks_ask_users(round, round->local, &ours);
    for (int32_t i = 0; !err && i < ours.results_count; i++) {
        (void)map_put(&list.here, ours.results[i].user, round);
    }
    for (int32_t i = 0; !err && i < theirs.results_count; i++) {
        if (!lacks_is_own(round, "", theirs.results[i].user)) {
            lacks_add(&list, theirs.results[i].user);
        }
    }
    lacks_end(&list, err);
}

void round_find_lacks(struct round *round)
{
    struct str name;
    void *value;

    for (size_t at = 0; map_next(&round->views, &at, &name, &value);) {
        const struct round_view *view = value;

        if (uuid_is_zero(view->id)) {
            round_note_lack(
                round, view->from,
                arena_printf(&round->arena, "the view \"%.*s\"", STR_ARG(name)),
                LACKS_REMEDY);
        }
    }
    lacks_compare_users(round);
    lacks_compare_acls(round);
}

/* This cluster's chosen topics that the source does not list. */
static size_t lacks_find_unlisted(struct round *round, struct place_topic **out)
{
    struct map listed = {0};
    size_t count = 0;

    for (int32_t i = 0; i < round->metadata.topics_count; i++) {
        (void)map_put(&listed, round->metadata.topics[i].name, round);
    }
    for (int32_t i = 0; i < round->here.topics_count; i++) {
        const struct metadata_response_topic *topic = &round->here.topics[i];

        if (!topic->is_internal && map_find(&listed, topic->name) == NULL &&
            map_find(&round->by_name, topic->name) == NULL &&
            mirror_chooses(round->mirror->setting, topic->name)) {
            *ARRAY_PUSH_LEAN(&round->arena, *out, count) = (struct place_topic){
                .topic = topic,
                .offsets =
                    arena_array(&round->arena, (size_t)topic->partitions_count,
                                sizeof(int64_t))};
        }
    }
    map_fini(&listed);
    return count;
}

/* The names of those that never had a record, so that they could be adopted. */
static size_t lacks_find_empty(struct round *round, struct str **out)
{
    struct place_topic *topics = NULL;
    size_t topics_count = lacks_find_unlisted(round, &topics);
    size_t count = 0;

    if (topics_count == 0 || place_find_once(round->local, topics, topics_count,
                                             PLACE_END, &round->arena, NULL)) {
        return 0;
    }
    for (size_t i = 0; i < topics_count; i++) {
        bool is_empty = true;

        for (int32_t p = 0; p < topics[i].topic->partitions_count; p++) {
            is_empty &= topics[i].offsets[p] == 0;
        }
        if (is_empty) {
            *ARRAY_PUSH_LEAN(&round->arena, *out, count) =
                topics[i].topic->name;
        }
    }
    return count;
}

/* A source lists only the topics that the login may describe. Asked by name, it
 * refuses the others, whether or not it has them. */
void round_warn_of_hidden_topics(struct round *round)
{
    struct describe_configs_response answer;
    struct str *names = NULL;
    size_t count = lacks_find_empty(round, &names);
    struct why why;

    if (count == 0 || configs_ask_all(round->source, names,
                                      MIN(count, (size_t)LACKS_ASKED_MAX),
                                      &round->arena, &answer, &why)) {
        return;
    }
    for (int32_t i = 0; i < answer.results_count; i++) {
        enum err err = client_error(answer.results[i].error_code);

        if (!err || err == ERR_TOPIC_AUTHORIZATION_FAILED) {
            round_warn(
                round, &round->warnings,
                (struct mirror_fault){
                    .severity = MIRROR_WARNING,
                    .cause = "hidden_topic",
                    .text = arena_printf(
                                &round->arena,
                                "the source may have the topic \"%.*s\" too, "
                                "but the mirror has no right to read it",
                                STR_ARG(answer.results[i].resource_name))
                                .ptr,
                    .remedy = "allow the mirror's login to read it, or add it "
                              "to the mirror's `except`"});
            return;
        }
    }
}
