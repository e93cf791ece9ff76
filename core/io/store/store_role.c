/* store_role.c - gets the temporary keys of a role from tier.role_url.
 *
 * There is no default address, and no search for keys. One thread at a time
 * renews them, at most once a second. The other threads go on with the old keys
 * while these work, and otherwise wait for that thread's result. */
#include "io/store/store_private.h"

#include "base/mem.h"
#include "io/loop/clock.h"
#include "io/store/store_secret.h"

#include <pthread.h>
#include <stdlib.h>

#define ROLE_INSTANCE_PATH "/latest/meta-data/iam/security-credentials/"

/* Times are those of role_now_ms(). */
struct store_lease {
    pthread_mutex_t lock;
    pthread_cond_t renewed;
    struct arena arena;     /* has the keys */
    struct store_keys keys; /* without a token: there are none yet */
    int64_t expires_at_ms;
    int64_t asked_at_ms; /* the end of the last renewal */
    int64_t renew_at_ms;
    bool is_renewing;
    bool is_rejected; /* by the store, since the last renewal */
    enum err err;     /* of the last renewal */
    struct store_failure failure;
};

struct role_call {
    struct store_client *client;
    struct store_url url;
    struct store_failure failure;
    struct arena arena;
    struct str text; /* of the last answer */
};

static int64_t role_now_ms(void)
{
    return clock_now_us() / 1000;
}

struct store_lease *store_role_open(void)
{
    struct store_lease *lease = MEM_NEW(struct store_lease);

    pthread_mutex_init(&lease->lock, NULL);
    pthread_cond_init(&lease->renewed, NULL);
    return lease;
}

void store_role_close(struct store_lease *lease)
{
    if (lease != NULL) {
        pthread_cond_destroy(&lease->renewed);
        pthread_mutex_destroy(&lease->lock);
        arena_reset(&lease->arena);
        mem_free(lease);
    }
}

/* path: follows that of role_url. body: NULL for a GET. */
static enum err role_send(struct role_call *call, const char *method,
                          const char *path, struct store_header header,
                          const char *body)
{
    struct store_memory memory = store_memory_of(str_of(body));
    struct store_exchange exchange = {
        .arena = &call->arena,
        .setting = "tier.role_url",
        .method = method,
        .url = path[0] == '\0'
                   ? call->client->store->options.role_url
                   : arena_printf(&call->arena, "%s%s%s", call->url.origin,
                                  call->url.path, path)
                         .ptr,
        .body = body == NULL ? NULL : &memory.body};
    enum err err;

    if (header.value != NULL) {
        store_add_header(&exchange, header.name, header.value);
    }
    err = store_curl_send(call->client, &exchange, &call->failure);
    if (!err && exchange.answer.status != STORE_HTTP_OK) {
        store_answer_name_error(&exchange.answer, &call->failure);
        err = why_set(&call->failure.why, ERR_DISK,
                      "the service has refused; check tier.role_url, and that "
                      "the role exists and trusts this machine (%s)",
                      call->failure.code);
    }
    call->text = exchange.answer.text;
    return err;
}

static enum err role_refuse_answer(struct role_call *call)
{
    return store_fail(&call->failure, ERR_DISK, "NoKeys",
                      "the answer is not that of a role; check that tier.role "
                      "and tier.role_url fit together");
}

static enum err role_read_secret(struct role_call *call, const char *reference,
                                 const char **out)
{
    struct why why;

    return store_secret_read(reference, NULL, &call->arena, out, &why)
               ? store_fail(&call->failure, ERR_DISK, "NoKeys", "%s", why.text)
               : ERR_NONE;
}

/* Reads the file that the variable names. */
static enum err role_read_token(struct role_call *call, const char *variable,
                                const char **out)
{
    const char *path = getenv(variable);

    /* Without a path, this reports that the variable is not set. */
    return role_read_secret(
        call,
        path == NULL ? arena_printf(&call->arena, "env:%s", variable).ptr
                     : arena_printf(&call->arena, "file:%s", path).ptr,
        out);
}

static enum err role_ask_web_identity(struct role_call *call)
{
    static const struct store_header type = {
        "Content-Type", "application/x-www-form-urlencoded"};
    struct arena *arena = &call->arena;
    const char *role = NULL;
    const char *token = NULL;
    struct str form;

    if (role_read_secret(call, "env:" STORE_ROLE_VARIABLE, &role) ||
        role_read_token(call, STORE_TOKEN_VARIABLE, &token)) {
        return ERR_DISK;
    }
    form = arena_printf(arena,
                        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15"
                        "&RoleSessionName=tidemark&RoleArn=%s"
                        "&WebIdentityToken=%s",
                        store_url_encode(str_of(role), "", arena),
                        store_url_encode(str_of(token), "", arena));
    return role_send(call, "POST", "", type, form.ptr);
}

static enum err role_ask_container(struct role_call *call)
{
    static const char token_file[] = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
    const char *path = getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    struct store_header header = {"Authorization", NULL};

    path = path == NULL ? "" : path;
    /* Any other text could change the host. */
    if (path[0] != '\0' &&
        (path[0] != '/' || !store_answer_is_key(str_of(path)))) {
        return store_fail(&call->failure, ERR_DISK, "NoKeys",
                          "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must be a "
                          "path that begins with a slash");
    }
    if (getenv(token_file) != NULL &&
        role_read_token(call, token_file, &header.value)) {
        return ERR_DISK;
    }
    return role_send(call, "GET", path, header, NULL);
}

static const char *role_first_line(struct role_call *call)
{
    return arena_str(&call->arena,
                     str_sub(call->text.ptr, strcspn(call->text.ptr, "\r\n")))
        .ptr;
}

static enum err role_ask_instance(struct role_call *call)
{
    struct store_header header = {"x-aws-ec2-metadata-token-ttl-seconds",
                                  "300"};
    enum err err = role_send(call, "PUT", "/latest/api/token", header, "");
    const char *name;

    if (err) {
        return err;
    }
    header = (struct store_header){"x-aws-ec2-metadata-token",
                                   role_first_line(call)};
    if (!store_answer_is_key(str_of(header.value))) {
        return role_refuse_answer(call);
    }
    err = role_send(call, "GET", ROLE_INSTANCE_PATH, header, NULL);
    if (err) {
        return err;
    }
    name = role_first_line(call);
    if (!store_url_is_name(str_of(name), "_+=,.@-")) {
        return role_refuse_answer(call);
    }
    return role_send(
        call, "GET",
        arena_printf(&call->arena, ROLE_INSTANCE_PATH "%s", name).ptr, header,
        NULL);
}

static enum err role_ask(struct role_call *call, struct store_keys *out)
{
    const struct store_options *options = &call->client->store->options;
    bool is_web = options->role == STORE_ROLE_WEB_IDENTITY;
    enum err err;

    must(store_url_parse(options->role_url, &call->arena, &call->url) == NULL);
    err = is_web                                  ? role_ask_web_identity(call)
          : options->role == STORE_ROLE_CONTAINER ? role_ask_container(call)
                                                  : role_ask_instance(call);
    if (!err &&
        !store_answer_read_keys(call->text, is_web, &call->arena, out)) {
        err = role_refuse_answer(call);
    }
    return err ? why_wrap(&call->failure.why, err, "got no keys from %.100s",
                          options->role_url)
               : ERR_NONE;
}

static struct store_keys role_copy_keys(struct store_keys keys,
                                        struct arena *arena)
{
    keys.access_key = arena_str(arena, str_of(keys.access_key)).ptr;
    keys.secret_key = arena_str(arena, str_of(keys.secret_key)).ptr;
    keys.token = arena_str(arena, str_of(keys.token)).ptr;
    return keys;
}

/* The caller holds the lock, which is released during the requests. */
static void role_renew(struct store_client *client, struct store_lease *lease)
{
    struct role_call call = {.client = client};
    struct store_keys keys = {0};
    enum err err;
    int64_t now_ms;

    lease->is_renewing = true;
    pthread_mutex_unlock(&lease->lock);
    err = role_ask(&call, &keys);
    pthread_mutex_lock(&lease->lock);
    now_ms = role_now_ms();
    if (!err) {
        arena_reset(&lease->arena);
        lease->keys = role_copy_keys(keys, &lease->arena);
        lease->expires_at_ms =
            now_ms + keys.expires_ms - (int64_t)time(NULL) * 1000;
    }
    lease->err = err;
    lease->failure = call.failure;
    lease->asked_at_ms = now_ms;
    lease->renew_at_ms =
        now_ms + store_answer_renew_ms(lease->expires_at_ms - now_ms);
    lease->is_rejected = false;
    lease->is_renewing = false;
    pthread_cond_broadcast(&lease->renewed);
    arena_reset(&call.arena);
}

enum err store_role_get_keys(struct store_client *client, struct arena *arena,
                             struct store_keys *out,
                             struct store_failure *failure)
{
    struct store_lease *lease = client->store->lease;
    enum err err = ERR_NONE;

    pthread_mutex_lock(&lease->lock);
    if (!lease->is_renewing && role_now_ms() >= lease->renew_at_ms) {
        role_renew(client, lease);
    }
    /* A cancellation ends the renewal, and so this wait. */
    while (lease->is_renewing &&
           (lease->is_rejected || role_now_ms() >= lease->expires_at_ms)) {
        pthread_cond_wait(&lease->renewed, &lease->lock);
    }
    /* New keys are tried even if our clock says that they have expired. The
     * store's answer then names the clock. */
    if (lease->err && role_now_ms() >= lease->expires_at_ms) {
        err = lease->err;
        *failure = lease->failure;
    } else {
        *out = role_copy_keys(lease->keys, arena);
    }
    pthread_mutex_unlock(&lease->lock);
    return err ? err : store_check_cancel(client->store, failure);
}

void store_role_reject_keys(struct store_lease *lease,
                            const struct store_keys *keys)
{
    pthread_mutex_lock(&lease->lock);
    if (strcmp(lease->keys.token, keys->token) == 0) {
        lease->is_rejected = true;
        lease->renew_at_ms = lease->asked_at_ms + STORE_RENEW_MS_MIN;
    }
    pthread_mutex_unlock(&lease->lock);
}
