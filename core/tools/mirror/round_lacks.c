/* round_lacks.c - finds what readers have at the source, and would lack here:
 * plugins, views, users and ACLs. A mirror copies none of them. */
#include "tools/mirror/round_private.h"

#include "base/mem.h"
#include "tools/client/acl_list.h"
#include "tools/client/configs.h"
#include "wire/describe_user_scram_credentials.h"

#define LACKS_REMEDY "use the source's config file here"
#define LACKS_BY_HAND                                                          \
    LACKS_REMEDY ", or repeat the command that has added it there"

enum { LACKS_NAMES_MAX = 10 }; /* of users, and of ACLs */

/* The plugins with on_fetch() of a topic that has some at the source. */
struct round_masks {
    bool has_ours;
    bool exempts_mirror; /* so even a masked copy gets hidden fields */
    char theirs[];       /* their names */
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

static bool lacks_is_masked(const struct mirror_topic *copy)
{
    bool is_masked = false;

    for (int32_t i = 0; copy != NULL && i < copy->partitions_count; i++) {
        is_masked |= copy->facts[i].is_masked;
    }
    return is_masked;
}

bool round_lacks_mask(const struct round *round,
                      const struct round_topic *topic)
{
    const struct round_masks *masks = map_find(&round->masks, topic->name);

    return masks != NULL && !masks->has_ours &&
           (masks->exempts_mirror || !lacks_is_masked(topic->copy));
}

void round_warn_of_masks(struct round *round, struct round_topic *topic)
{
    const struct round_masks *masks = map_find(&round->masks, topic->name);

    if (round_lacks_mask(round, topic)) {
        round_warn(
            round, &topic->warnings,
            (struct mirror_fault){
                .severity = MIRROR_WARNING,
                .cause = "no_mask",
                .subject = masks->theirs,
                .text =
                    arena_printf(&round->arena,
                                 "the source has the mask %s and the copy has "
                                 "none, so readers here see the hidden fields",
                                 masks->theirs)
                        .ptr,
                .remedy = "declare the source's serializers here too"});
    } else if (masks != NULL && lacks_is_masked(topic->copy)) {
        /* The broker has this warning too, but not the name. */
        round_warn(
            round, &topic->warnings,
            (struct mirror_fault){.severity = MIRROR_NOTE,
                                  .cause = "masked",
                                  .text = arena_printf(&round->arena,
                                                       MIRROR_MASKED
                                                       ", by %s at the source",
                                                       masks->theirs)
                                              .ptr,
                                  .remedy = MIRROR_MASKED_REMEDY});
    }
}

void round_compare_plugins(struct round *round, const struct round_topic *topic,
                           const struct describe_configs_response_result *there,
                           const struct describe_configs_response_result *here)
{
    static const char *const kinds[] = {"serializers", "partitioner"};
    struct arena *arena = &round->arena;
    struct str masks = configs_value(there, STR_LIT(TOPIC_MASKS));

    mem_free(map_remove(&round->masks, topic->name));
    if (masks.len > 0) {
        struct round_masks *noted = mem_zalloc(sizeof(*noted) + masks.len + 1);

        noted->has_ours = configs_value(here, STR_LIT(TOPIC_MASKS)).len > 0;
        noted->exempts_mirror = masks.ptr[0] == TOPIC_MASKS_EXEMPT[0];
        memcpy(noted->theirs, masks.ptr + noted->exempts_mirror,
               masks.len - noted->exempts_mirror);
        (void)map_put(&round->masks, topic->name, noted);
    }
    for (size_t i = 0; topic->copy != NULL && i < ARRAY_COUNT(kinds); i++) {
        struct str name = arena_printf(arena, "tidemark.%s", kinds[i]);
        struct str theirs = configs_value(there, name);
        struct str ours = configs_value(here, name);

        if (theirs.len > 0 && !str_eq(theirs, ours)) {
            round_note_lack(
                round, topic->name,
                arena_printf(arena,
                             "the %s %.*s of topic \"%s\", which has %.*s here",
                             kinds[i], STR_ARG(theirs), topic->name.ptr,
                             STR_ARG(ours.len > 0 ? ours : STR_LIT("none"))),
                LACKS_REMEDY);
        }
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
