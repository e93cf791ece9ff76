/* schema_remote.c - see schema_remote.h. */
#include "tools/schema/schema_remote.h"

#include "base/base64.h"
#include "base/mem.h"
#include "base/units.h"
#include "io/http/http_document.h"
#include "security/sasl/credentials.h"
#include "tools/client/client.h"
#include <inttypes.h>
#include <poll.h>
#include <signal.h>

enum {
    ANSWER_BYTES_MAX = 32 << 20,
    PAUSE_FIRST_MS = 250,
    PAUSE_MAX_MS = 8000,
    QUIET_MS = 10000,
    FIRST_CONTACT_MS = 2000, /* a wrong URL must fail soon */
    THROTTLE_TIMEOUTS = 10,  /* a rate limit may last so many --timeouts */
};

#define URL_HINT "give the URL that your clients have as schema.registry.url"

struct attempt {
    enum err err;
    struct why why;
    struct http_document_head head;
    char *body;
    size_t bytes;
};

static void remote_read_url(struct schema_remote *remote)
{
    struct str url = str_of(remote->cli->args->operands[0]);

    if (strchr(url.ptr, '@') != NULL) {
        cli_misuse(
            remote->cli,
            "the URL must not contain a login: use --user and --password-file");
    } else if (strpbrk(url.ptr, "?#, \t\r\n") != NULL ||
               (strncmp(url.ptr, "http://", strlen("http://")) != 0 &&
                strncmp(url.ptr, "https://", strlen("https://")) != 0)) {
        cli_misuse(remote->cli, "give one URL, such as http://registry:8081");
    }
    while (url.len > 0 && url.ptr[url.len - 1] == '/') {
        url.len--;
    }
    remote->url = arena_str(remote->cli->args->arena, url).ptr;
}

static void remote_read_options(struct schema_remote *remote)
{
    struct cli *cli = remote->cli;
    struct arena *arena = cli->args->arena;
    const char *user = args_value(cli->args, "user");
    const char *path = args_value(cli->args, "password-file");
    const char *timeout = args_value(cli->args, "timeout");
    const char *password;
    int64_t ms = 30000;

    if (timeout != NULL &&
        (!units_duration(str_of(timeout), &ms) || ms < 1000 || ms > 3600000)) {
        cli_misuse(cli, "--timeout takes a duration from 1s to 1h");
    } else if ((user == NULL) != (path == NULL)) {
        cli_misuse(cli, "a login needs both --user and --password-file");
    } else if (user != NULL && cli_is_ok(cli) &&
               cli_check(cli, credentials_read_secret(path, arena, &password,
                                                      &cli->why))) {
        struct str login = arena_printf(arena, "%s:%s", user, password);

        remote->fetch.basic = base64_text(login, arena).ptr;
    }
    remote->fetch.ca = args_value(cli->args, "ca");
    remote->fetch.timeout_s = (int)(ms / 1000);
}

void schema_remote_init(struct schema_remote *remote, struct cli *cli)
{
    *remote = (struct schema_remote){.cli = cli, .problem = ""};
    signal(SIGPIPE, SIG_IGN); /* the source may close a connection early */
    remote_read_url(remote);
    remote_read_options(remote);
}

static bool remote_is_retriable(const struct attempt *attempt)
{
    int status = attempt->head.status;

    return attempt->err == ERR_CLOSED &&
           (status <= 200 || status == 408 || status == 429 ||
            (status >= 500 && status != 501));
}

static bool remote_is_throttled(const struct attempt *attempt)
{
    return attempt->head.status == 429 || attempt->head.retry_after_s > 0;
}

static void remote_pause(struct schema_remote *remote, const char *reason,
                         int64_t pause_ms)
{
    if (remote->has_answered && client_now_ms() >= remote->quiet_until_ms) {
        fprintf(stderr, "retrying in %g s: %s\n", (double)pause_ms / 1000,
                reason);
        remote->quiet_until_ms = client_now_ms() + QUIET_MS;
    }
    poll(NULL, 0, (int)pause_ms);
}

/* Retries with growing pauses, and leaves the last attempt in `last`. */
static void remote_fetch(struct schema_remote *remote, struct attempt *last)
{
    int64_t start_ms = client_now_ms();
    int64_t failed_ms = 0;

    for (int64_t step_ms = PAUSE_FIRST_MS;;
         step_ms = MIN(2 * step_ms, PAUSE_MAX_MS)) {
        int64_t limit_ms = remote->fetch.timeout_s * 1000L;
        int64_t pause_ms;
        int64_t end_ms;

        last->err =
            http_document_get(&remote->fetch, ANSWER_BYTES_MAX, &last->head,
                              &last->body, &last->bytes, &last->why);
        remote->has_answered |= last->head.status != 0;
        if (!remote_is_retriable(last)) {
            return;
        }
        failed_ms = failed_ms != 0 ? failed_ms : client_now_ms();
        limit_ms *= remote_is_throttled(last) ? THROTTLE_TIMEOUTS : 1;
        end_ms = remote->has_answered ? failed_ms + limit_ms
                                      : start_ms + FIRST_CONTACT_MS;
        pause_ms = MAX(step_ms, last->head.retry_after_s * 1000L);
        if (client_now_ms() + pause_ms > end_ms) {
            return;
        }
        remote_pause(remote, last->why.text, pause_ms);
    }
}

static const char *remote_advise(const struct schema_remote *remote,
                                 const struct attempt *last)
{
    if (!remote->has_answered) {
        return "check the URL and its port (often 8081, not Kafka's), --ca and "
               "--timeout";
    }
    if (last->head.status == 401) {
        return "check --user and --password-file";
    }
    if (last->head.status == 403) {
        return "give --user and --password-file of a login that may read all "
               "subjects and their settings";
    }
    if (last->head.status == 429) {
        return "the source limits its requests, so run the import when it is "
               "less busy, or retry for longer with a higher --timeout";
    }
    if (remote_is_retriable(last)) {
        return "run the import again when the source is healthy, or retry for "
               "longer with a higher --timeout";
    }
    if (last->head.status == 404) {
        return "if the source has changed meanwhile, run the import again";
    }
    return last->head.status < 400 || last->head.status == 405
               ? URL_HINT
               : "see the source's log";
}

static enum remote_result remote_classify(const struct attempt *last)
{
    if (last->err == ERR_NONE) {
        return REMOTE_FOUND;
    }
    if (last->err == ERR_NOT_FOUND) {
        return REMOTE_MISSING;
    }
    return last->head.status < 400 || last->head.status == 401 ||
                   remote_is_retriable(last)
               ? REMOTE_FAILED
               : REMOTE_REFUSED;
}

void schema_remote_reject(struct schema_remote *remote)
{
    remote->result = REMOTE_FAILED;
    remote->problem =
        arena_printf(remote->cli->args->arena,
                     "%s does not answer like a schema registry: " URL_HINT,
                     remote->fetch.url)
            .ptr;
}

const struct jsontree *schema_remote_get(struct schema_remote *remote,
                                         enum jsontree_kind kind,
                                         struct str target)
{
    static const struct jsontree empty;
    struct arena *arena = remote->cli->args->arena;
    struct attempt last = {0};
    struct jsontree *tree;
    enum err err;

    if (!cli_is_ok(remote->cli)) {
        remote->result = REMOTE_FAILED;
        return &empty;
    }
    remote->fetch.url =
        arena_printf(arena, "%s%s", remote->url, target.ptr).ptr;
    remote_fetch(remote, &last);
    remote->result = remote_classify(&last);
    if (last.err) {
        remote->problem = arena_printf(arena, "%s: %s", last.why.text,
                                       remote_advise(remote, &last))
                              .ptr;
        return &empty;
    }
    err =
        jsontree_parse(str_sub(last.body, last.bytes), arena, &tree, &last.why);
    mem_free(last.body);
    if (err || tree->kind != kind) {
        schema_remote_reject(remote);
        return &empty;
    }
    return tree;
}
