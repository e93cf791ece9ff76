/* profile.c - see profile.h. */
#include "tools/cli/profile.h"

#include "base/mem.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/folder.h"
#include "tools/cli/profile_file.h"
#include "tools/client/client_topic.h"

#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

/* Takes the first HOST:PORT off the list. False: the list is empty. */
static bool profile_next_server(const char **list, struct str *host,
                                uint16_t *port)
{
    size_t bytes = strcspn(*list, ", ");

    if (**list == '\0') {
        return false;
    }
    if (credentials_parse_server(str_sub(*list, bytes), host, port, NULL)) {
        *port = 0;
    }
    *list += bytes + strspn(*list + bytes, ", ");
    return true;
}

static bool profile_lists(const struct profile *profile, struct str host,
                          uint16_t port)
{
    const char *list = profile->servers;
    struct str own_host;
    uint16_t own_port;

    while (profile_next_server(&list, &own_host, &own_port)) {
        if (own_port == port && own_host.len == host.len &&
            strncasecmp(own_host.ptr, host.ptr, host.len) == 0) {
            return true;
        }
    }
    return false;
}

static bool profile_lists_all(const struct profile *profile, const char *list)
{
    struct str host;
    uint16_t port;

    while (profile_next_server(&list, &host, &port)) {
        if (!profile_lists(profile, host, port)) {
            return false;
        }
    }
    return true;
}

/* name: NULL takes the profile of `profile use`, if there is one. */
static enum err profile_load(const char *name, struct arena *arena,
                             struct profile **out, struct why *why)
{
    struct profile_file file;
    enum err err = profile_file_read(arena, &file, why);

    /* Behind sudo, HOME may be another user's. */
    if (name == NULL && (err == ERR_DENIED || (!err && file.current == NULL))) {
        return ERR_NONE;
    }
    if (err) {
        return err;
    }
    *out = profile_file_find(&file, name == NULL ? file.current : name, why);
    if (*out == NULL && name == NULL) {
        return why_set(why, ERR_NOT_FOUND,
                       "the default profile \"%s\" does not exist: choose "
                       "another with `tidemark profile use`, or none with "
                       "`tidemark profile use --none`",
                       file.current);
    }
    if (*out == NULL) {
        return ERR_NOT_FOUND;
    }
    profile_file_warn_exposed(&file, arena);
    return ERR_NONE;
}

/* Like args_value(), for an option that only some commands have. */
static const struct args_given *profile_find_given(const struct args *args,
                                                   const char *option)
{
    for (size_t i = args->given_count; i > 0; i--) {
        if (strcmp(args->given[i - 1].option->name, option) == 0) {
            return &args->given[i - 1];
        }
    }
    return NULL;
}

/* A default is easy to forget, and may be the production cluster.
 * is_saved: it is that of `profile use`, which no script shows. */
static int profile_announce(const struct args *args,
                            const struct profile *profile, bool is_saved)
{
    static bool is_announced;
    const struct args_given *config = profile_find_given(args, "config");
    char *folder = NULL;
    int code = ARGS_DONE;

    if (is_announced) {
        return ARGS_DONE;
    }
    /* The --config of `topic create` and `topic alter` is not a file. */
    if (config != NULL && strcmp(config->option->value, "FILE") != 0) {
        config = NULL;
    }
    if (is_saved && !args_has(args, "server")) {
        folder = folder_of_running(config == NULL ? NULL : config->value);
    }
    if (folder != NULL && profile_find_given(args, "yes") != NULL) {
        struct why why;

        (void)why_set(&why, ERR_INVALID,
                      "nothing was changed: this could mean the default "
                      "profile \"%s\" (%s) or the broker on this machine: pass "
                      "--profile %s or --data %s",
                      profile->name, profile->servers, profile->name, folder);
        code = cli_failed(&why);
    } else if (folder != NULL) {
        fprintf(stderr,
                "using profile \"%s\" (%s); for the broker on this machine, "
                "pass --data %s\n",
                profile->name, profile->servers, folder);
    } else if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "using profile \"%s\" (%s)\n", profile->name,
                profile->servers);
    }
    is_announced = code == ARGS_DONE;
    mem_free(folder);
    return code;
}

int profile_choose(const struct args *args, const struct profile **out)
{
    const char *named = args_value(args, "profile");
    const char *name = named != NULL ? named : getenv("TIDEMARK_PROFILE");
    const char *servers = args_value(args, "server");
    struct profile *profile = NULL;
    struct why why = {{0}};

    *out = NULL;
    if (named != NULL && args_has(args, "data")) {
        return args_misused(args->command,
                            "--profile and --data each name a cluster: give "
                            "only one of them");
    }
    /* As in --profile "$UNSET", which must not mean another cluster. */
    if (named != NULL && named[0] == '\0') {
        return args_misused(args->command, "--profile is empty");
    }
    if (args_has(args, "data") || (name != NULL && name[0] == '\0')) {
        return ARGS_DONE;
    }
    if (profile_load(name, args->arena, &profile, &why)) {
        if (named == NULL && name != NULL) {
            (void)why_wrap(&why, ERR_INVALID, "TIDEMARK_PROFILE");
        }
        return cli_failed(&why);
    }
    if (profile != NULL && servers != NULL) {
        if (named == NULL && !profile_lists_all(profile, servers)) {
            return ARGS_DONE;
        }
        profile->servers = servers;
    }
    if (profile != NULL && named == NULL &&
        profile_announce(args, profile, name == NULL) != ARGS_DONE) {
        return ARGS_FAILED;
    }
    *out = profile;
    return ARGS_DONE;
}

int profile_choose_unless_config(const struct args *args,
                                 const struct profile **out)
{
    if (args_has(args, "config") && !args_has(args, "profile") &&
        !args_has(args, "server")) {
        *out = NULL;
        return ARGS_DONE;
    }
    return profile_choose(args, out);
}

enum err profile_connect(const struct profile *profile, struct client **out,
                         struct why *why)
{
    enum err err = client_open(profile->servers, out, why);

    if (!err) {
        client_set_credentials(*out, &profile->credentials);
        client_set_stop(*out, &client_stop);
    }
    return err;
}
