/* policy_ask.c - see policy_ask.h. */
#include "config/plan/policy_ask.h"

#include "base/memtext.h"
#include "security/sasl/credentials.h"
#include "config/plan/policy_json.h"
#include "config/plan/policy_password.h"

enum {
    ASK_USERS_MAX = 200, /* in one request */
    /* A request ends behind this, because the broker reads it in one turn. */
    ASK_BATCH_BYTES = 256 << 10,
};

/* A user whose password is being compared. */
struct ask_user {
    struct wanted_item *item;
    struct str password;
    struct scram_keys salts[AUTH_MECHANISMS]; /* mechanism 0: not stored */
    int matches;
};

struct ask_users {
    struct ask_user items[ASK_USERS_MAX];
    size_t count;
};

static enum err ask_read_password(const struct auth_change *change,
                                  struct str reference, struct arena *arena,
                                  struct str *out, struct why *why)
{
    const struct author *by = &change->origin.by;

    if (credentials_resolve(arena_str(arena, reference).ptr, NULL, arena, out,
                            why) == ERR_NONE) {
        return ERR_NONE;
    }
    return why_wrap(why, ERR_INVALID, "%.*s:%d: security.users.%.*s.password",
                    STR_ARG(by->file), (int)by->line, STR_ARG(change->name));
}

/* NULL: the row is not about a user of the request. */
static struct ask_user *ask_find_user(struct ask_users *users,
                                      const struct jsontree *row)
{
    for (size_t i = 0; i < users->count; i++) {
        if (str_eq(users->items[i].item->change.name,
                   jsontree_member(row, "user")->text)) {
            return &users->items[i];
        }
    }
    return NULL;
}

static void ask_take_salt(void *arg, const struct jsontree *row,
                          struct str text)
{
    struct ask_user *user = ask_find_user(arg, row);
    struct scram_keys salt;

    (void)text;
    if (user != NULL && policy_json_read_keys(row, false, &salt)) {
        user->salts[salt.mechanism - 1] = salt;
    }
}

static void ask_take_match(void *arg, const struct jsontree *row,
                           struct str text)
{
    struct ask_user *user = ask_find_user(arg, row);

    (void)text;
    if (user != NULL && jsontree_member(row, "same")->whole != 0) {
        user->item->is_stored = ++user->matches == AUTH_MECHANISMS;
    }
}

static enum err ask_salts(const struct policy_asker *asker,
                          struct ask_users *users, struct why *why)
{
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "security.salts"));
    struct json names = jsonwrite_array(&request, "users");
    enum err err;

    for (size_t i = 0; i < users->count; i++) {
        JSON_ADD(&names, JSON_TEXT(NULL, users->items[i].item->change.name));
    }
    jsonwrite_end(&names);
    jsonwrite_end(&request);
    err = asker->ask(asker->folder, memtext_get(&text), ask_take_salt, users,
                     why);
    memtext_free(&text);
    return err;
}

static enum err ask_compare(const struct policy_asker *asker,
                            struct ask_users *users, struct why *why)
{
    struct memtext text;
    struct json request =
        JSON_BEGIN(memtext_open(&text), JSON_WORD("verb", "security.compare"));
    struct json list = jsonwrite_array(&request, "keys");
    enum err err;

    for (size_t i = 0; i < users->count * AUTH_MECHANISMS; i++) {
        const struct ask_user *user = &users->items[i / AUTH_MECHANISMS];
        const struct scram_keys *salt = &user->salts[i % AUTH_MECHANISMS];
        struct scram_keys keys;
        struct json entry;

        if (salt->mechanism == 0) {
            continue;
        }
        scram_keys_of_password(salt->mechanism, user->password,
                               scram_salt(salt), salt->iterations, &keys);
        entry = jsonwrite_object(&list, NULL);
        JSON_ADD(&entry, JSON_TEXT("user", user->item->change.name));
        policy_json_write_keys(&keys, true, &entry);
        jsonwrite_end(&entry);
    }
    jsonwrite_end(&list);
    jsonwrite_end(&request);
    err = asker->ask(asker->folder, memtext_get(&text), ask_take_match, users,
                     why);
    memtext_free(&text);
    return err;
}

enum err policy_ask_passwords(const struct policy_asker *asker,
                              struct auth_wanted *wanted, struct why *why)
{
    struct arena arena = {0};
    struct ask_users *users = ARENA_NEW(&arena, struct ask_users);
    enum err err = ERR_NONE;

    for (size_t i = 0; i < wanted->count && !err; i++) {
        struct wanted_item *item = &wanted->items[i];

        if (item->change.kind == AUTH_SET_PASSWORD) {
            struct ask_user *user = &users->items[users->count++];

            *user = (struct ask_user){.item = item};
            err = ask_read_password(&item->change, item->reference, &arena,
                                    &user->password, why);
        }
        if (!err && (users->count == ASK_USERS_MAX ||
                     (users->count > 0 && i + 1 == wanted->count))) {
            err = ask_salts(asker, users, why);
            err = err ? err : ask_compare(asker, users, why);
            users->count = 0;
        }
    }
    arena_reset(&arena);
    return err;
}

enum err policy_ask_prepare(const struct policy_plan *plan, struct arena *arena,
                            struct why *why)
{
    for (size_t i = 0; i < plan->count; i++) {
        struct policy_item *item = &plan->items[i];

        if (item->change.kind != AUTH_SET_PASSWORD) {
            continue;
        }
        if (ask_read_password(&item->change, item->reference, arena,
                              &item->password, why) != ERR_NONE) {
            return ERR_INVALID;
        }
        policy_password_make_keys(item, arena);
    }
    return ERR_NONE;
}

enum err policy_ask_apply(const struct policy_asker *asker,
                          const struct policy_plan *plan, size_t *done_count,
                          struct why *why)
{
    size_t count = policy_count_steps(plan);
    enum err err = ERR_NONE;

    *done_count = 0;
    /* Edits that brokers have not read yet must count as older than this. */
    if (count > 0) {
        (void)!asker->ask(asker->folder, STR_LIT("{\"verb\":\"config.note\"}"),
                          NULL, NULL, NULL);
    }
    while (*done_count < count && !err) {
        struct memtext text;
        struct json request = JSON_BEGIN(memtext_open(&text),
                                         JSON_WORD("verb", "security.apply"));
        struct json steps;
        size_t end = *done_count;

        asker->write_author(&request);
        steps = jsonwrite_array(&request, "steps");
        while (end < count && ftello(text.out) < ASK_BATCH_BYTES) {
            policy_json_write_step(&plan->items[end++], &steps);
        }
        jsonwrite_end(&steps);
        jsonwrite_end(&request);
        err = asker->ask(asker->folder, memtext_get(&text), NULL, NULL, why);
        *done_count = err ? *done_count : end;
        memtext_free(&text);
    }
    return err;
}
