/* settings_policy.c - the parts of `security` that go into the metadata. This
 * file reads the mode, the superusers and the quotas. */
#include "config/settings/settings_policy.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/units.h"
#include "io/loop/file.h"

static struct str policy_full_path(struct policy_taken *p, const char *file)
{
    struct arena *arena = &p->work->out->arena;
    struct str *path = map_find(&p->files, str_of(file));

    if (path == NULL) {
        path = ARENA_NEW(arena, struct str);
        *path = arena_str(arena, disk_full_path(file, arena));
        (void)map_put(&p->files, str_of(file), path);
    }
    return *path;
}

struct wanted_item *settings_policy_take(struct policy_taken *p,
                                         const struct setting_given *given,
                                         struct auth_change change)
{
    struct why why = {""};

    if (given->source == SETTING_FROM_FILE) {
        change.origin.by.file = policy_full_path(p, given->value->place.file);
        change.origin.by.line = given->value->place.line;
    }
    change.origin.is_declared = given->source != SETTING_NOT_GIVEN;
    if (!text_is_utf8(change.name) || !text_is_utf8(change.quota.user) ||
        !text_is_utf8(change.quota.client_id)) {
        settings_fields_refuse(
            p->work, given,
            "a name is not UTF-8: save the file with that encoding");
        return NULL;
    }
    if (auth_change_check(&change, &why) != ERR_NONE) {
        settings_fields_refuse(p->work, given, "%s", why.text);
        return NULL;
    }
    if (map_put(&p->keys, wanted_key(&change, p->work->complaints.arena), p)) {
        return NULL;
    }
    *ARRAY_PUSH(NULL, p->items, p->count, p->capacity) =
        (struct wanted_item){.change = change};
    return &p->items[p->count - 1];
}

/* --- the mode --- */

/* With "enforce", the clients of such a listener would lose all rights. */
static void policy_refuse_open_listeners(struct policy_taken *p)
{
    struct settings_work *work = p->work;

    for (size_t i = 0; i < work->listener_count; i++) {
        const struct settings_listener *listener = &work->out->listeners[i];
        const struct setting_given *own =
            &work->listeners[i].fields[LISTENER_ALLOW_INSECURE];

        if (listener->allow_insecure && !listener->is_http &&
            !settings_listener_has_login(listener) &&
            (own->source != SETTING_NOT_GIVEN || !listener->loopback)) {
            complaint_add(
                &work->complaints, work->listeners[i].place, "security.mode",
                "must be written, because listener %zu has allow_insecure and "
                "another one has a login: write security = { mode = \"audit\" "
                "} to keep serving its clients, or \"enforce\" to give them "
                "only the rights of User:ANONYMOUS",
                i + 1);
            return;
        }
    }
}

static void policy_take_mode(struct policy_taken *p)
{
    const struct settings *out = p->work->out;
    const struct setting_given *given =
        settings_given(p->work, "security.mode");
    struct auth_change change = {.kind = AUTH_SET_MODE};

    if (given->source != SETTING_NOT_GIVEN) {
        change.mode = (enum auth_mode)(AUTH_MODE_OFF + out->security.mode_word);
    } else if (settings_has_login(out)) {
        change.mode = AUTH_MODE_ENFORCE;
        policy_refuse_open_listeners(p);
    } else {
        return;
    }
    (void)settings_policy_take(p, given, change);
}

static void policy_take_superusers(struct policy_taken *p)
{
    static const struct setting field = {.path = "superusers",
                                         .example = "{ \"User:boss\" }"};
    const struct setting_given *given =
        settings_given(p->work, "security.superusers");
    struct str *names = NULL;
    size_t count = settings_fields_take_texts(p->work, given, &field, &names);
    struct why why = {""};

    for (size_t i = 0; i < count; i++) {
        if (wanted_check_superuser(names[i], &why) != ERR_NONE) {
            settings_fields_refuse(p->work, given, "%s", why.text);
        } else {
            (void)settings_policy_take(
                p, given,
                (struct auth_change){.kind = AUTH_ADD_SUPERUSER,
                                     .name = names[i]});
        }
    }
}

/* --- quotas --- */

#define POLICY_QUOTA_EXAMPLE "{ user = \"shop\", produce = \"10MiB\" }"

const char *settings_policy_warn_of_quota(const struct auth_quota *quota,
                                          struct arena *arena)
{
    /* The defaults of a batch's limit and of a request's timeout, and the
     * burst that a quota allows. */
    enum { BATCH_BYTES = 1 << 20, TIMEOUT_S = 30, BURST_S = 10 };
    int64_t rate = MIN(quota->produce > 0 ? quota->produce : INT64_MAX,
                       quota->consume > 0 ? quota->consume : INT64_MAX);
    int64_t pause_s = BATCH_BYTES / rate - BURST_S;

    return pause_s < TIMEOUT_S
               ? NULL
               : arena_printf(arena,
                              "at %s/s, a batch of 1MiB pauses its client for "
                              "%s, so its requests time out: keep the rate "
                              "above a tenth of the largest batch",
                              units_size_text(arena, rate),
                              units_duration_about(arena, pause_s * 1000))
                     .ptr;
}

static void policy_add_quota(struct policy_taken *p,
                             const struct setting_given *entry,
                             const struct quota_given *given)
{
    struct auth_change change = {
        .kind = AUTH_SET_QUOTA,
        .quota = {.user = str_of(given->user),
                  .client_id = str_of(given->client_id),
                  .produce = given->produce,
                  .consume = given->consume}};
    size_t complaints = p->work->complaints.count;
    const char *warning =
        settings_policy_warn_of_quota(&change.quota, p->work->complaints.arena);

    if (settings_policy_take(p, entry, change) == NULL &&
        p->work->complaints.count == complaints) {
        settings_fields_refuse(
            p->work, entry,
            "an earlier quota is for the same clients: write produce "
            "and consume in one table");
    } else if (warning != NULL) {
        complaint_add(&p->work->warnings, entry->value->place, entry->path,
                      "%s", warning);
    }
}

static void policy_take_quota(struct policy_taken *p,
                              const struct setting_given *entry)
{
    struct setting_given slots[QUOTA_FIELDS] = {0};
    struct quota_given quota = {0};
    bool is_good = settings_fields_take(p->work, entry, POLICY_QUOTA_EXAMPLE,
                                        settings_of_quota, QUOTA_FIELDS, slots);

    for (size_t i = 0; i < QUOTA_FIELDS; i++) {
        if (slots[i].source != SETTING_NOT_GIVEN) {
            is_good &= settings_store(p->work, &settings_of_quota[i], &slots[i],
                                      &quota);
        }
    }
    if (!is_good) {
        return;
    }
    if ((quota.user == NULL && quota.client_id == NULL) ||
        (quota.produce == 0 && quota.consume == 0)) {
        settings_fields_refuse(
            p->work, entry,
            "needs user or client_id, and produce or consume, as in "
            "%s",
            POLICY_QUOTA_EXAMPLE);
    } else if (quota.user != NULL && strncmp(quota.user, "User:", 5) == 0) {
        settings_fields_refuse(p->work, &slots[QUOTA_USER],
                               "write \"%s\", without \"User:\"",
                               quota.user + 5);
    } else {
        policy_add_quota(p, entry, &quota);
    }
}

static void policy_take_quotas(struct policy_taken *p)
{
    const struct setting_given *list =
        settings_given(p->work, "security.quotas");
    size_t count =
        settings_fields_count_entries(p->work, list, POLICY_QUOTA_EXAMPLE);

    for (size_t i = 0; i < count; i++) {
        struct setting_given entry = settings_fields_entry(p->work, list, i);

        policy_take_quota(p, &entry);
    }
}

/* The items end with the arena of the settings. */
struct policy_kept {
    struct auth_wanted wanted;
    struct arena_cleanup cleanup;
};

static void policy_free_items(struct arena_cleanup *cleanup)
{
    mem_free(container_of(cleanup, struct policy_kept, cleanup)->wanted.items);
}

void settings_check_policy(struct settings_work *work)
{
    struct arena *arena = &work->out->arena;
    struct policy_kept *kept = ARENA_NEW(arena, struct policy_kept);
    struct policy_taken p = {.work = work};

    policy_take_mode(&p);
    policy_take_superusers(&p);
    settings_users_take(&p);
    settings_acls_take(&p);
    policy_take_quotas(&p);
    kept->wanted = (struct auth_wanted){.items = p.items,
                                        .count = p.count,
                                        .has_table = work->has_security,
                                        .is_incomplete = work->is_incomplete};
    if (work->input->config_path != NULL) {
        kept->wanted.file = policy_full_path(&p, work->input->config_path);
    }
    kept->cleanup.run = policy_free_items;
    arena_on_reset(arena, &kept->cleanup);
    work->out->security.wanted = &kept->wanted;
    map_fini(&p.keys);
    map_fini(&p.files);
}
