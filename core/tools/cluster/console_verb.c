/* console_verb.c - console: prints a link to the web console, and opens it. */
#include "tools/client/ask.h"
#include "base/mem.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"

#include <fcntl.h>
#include <spawn.h>
#include <stdlib.h>
#include <unistd.h>

struct console_link {
    struct cli cli;
    struct str url;
};

static void console_take(void *arg, const struct jsontree *row, struct str text)
{
    struct console_link *link = arg;

    link->url = jsontree_bytes(row, "url", link->cli.args->arena);
    if (args_has(link->cli.args, "json")) {
        printf("%.*s\n", STR_ARG(text));
    }
}

static bool console_has_variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0';
}

/* Writes a page that leads to the link; only this user can read it. */
static bool console_write_page(const char *path, struct str url)
{
    int fd;
    bool is_written;

    if (strpbrk(url.ptr, "\"<>&") != NULL) {
        return false;
    }
    (void)unlink(path);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    is_written = dprintf(fd,
                         "<!doctype html><title>Tidemark</title><meta "
                         "http-equiv=\"refresh\" content=\"0;url=%s\">\n",
                         url.ptr) > 0;
    return close(fd) == 0 && is_written;
}

/* All users of a machine can read the arguments of a process, so the browser
 * gets the token in a file. False: no browser was started. */
static bool console_open_browser(struct str url)
{
    char program[] = "xdg-open";
    char *path =
        mem_printf("%s/tidemark-console.html", getenv("XDG_RUNTIME_DIR"));
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    bool is_started;
    pid_t pid;

    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    posix_spawn_file_actions_init(&actions);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    }
    is_started = console_write_page(path, url) &&
                 posix_spawnp(&pid, program, &actions, &attributes,
                              (char *[]){program, path, NULL}, environ) == 0;
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    mem_free(path);
    return is_started;
}

static bool console_is_on_desktop(void)
{
    return isatty(STDOUT_FILENO) && console_has_variable("XDG_RUNTIME_DIR") &&
           (console_has_variable("DISPLAY") ||
            console_has_variable("WAYLAND_DISPLAY"));
}

static enum err console_ask(struct console_link *link)
{
    enum err err =
        ask_change(link->cli.place, JSON_WORD("verb", "console.link"),
                   console_take, link, &link->cli.why);

    if (err == ERR_UNKNOWN_VERB) {
        return why_set(&link->cli.why, err,
                       "this broker runs a version of Tidemark without the web "
                       "console: upgrade and restart it");
    }
    return err;
}

static enum err console_run(struct console_link *link)
{
    enum err err = console_ask(link);

    if (err || args_has(link->cli.args, "json")) {
        return err;
    }
    printf("%s\n", link->url.ptr);
    fflush(stdout);
    if (isatty(STDERR_FILENO)) {
        fputs("The link logs in as a superuser, once, within five minutes.\n",
              stderr);
    }
    if (args_has(link->cli.args, "no-browser") || !console_is_on_desktop()) {
        return ERR_NONE;
    }
    /* The browser gets a link of its own, so the printed one still works. */
    err = console_ask(link);
    if (!err && console_open_browser(link->url)) {
        fputs("Opening the console in your browser.\n", stderr);
    }
    return err;
}

int console_verb(const struct args *args)
{
    struct console_link link = {.cli.args = args, .url = STR_LIT("")};

    return cli_find_place(&link.cli)
               ? cluster_finish(&link.cli, console_run(&link))
               : cli_end(&link.cli);
}
