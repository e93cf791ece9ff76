/* plugin_new_verb.c - plugin new and plugin types: the files that an author
 * starts with.
 *
 * `plugin new` makes both its files before one is written, so that no file is
 * replaced and nothing is left of an attempt that fails. */
#include "base/mem.h"
#include "base/must.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/plugin/plugin_templates.h"
#include "tools/plugin/plugin_verb.h"
#include "plugin/host/types.h"
#include "io/loop/installed.h"
#include "config/settings/machine.h"
#include "config/settings/settings.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PLUGIN_NEW_NAME_MAX = 60 };

struct plugin_new_file {
    const char *path;
    const char *text; /* with "%s" for the name */
    int fd;
};

/* Writes the text with the name in it. */
static bool plugin_new_write(const struct plugin_new_file *file,
                             const char *name)
{
    const char *at = file->text;
    bool is_written;
    FILE *out;

    must(file->fd >= 0);
    out = fdopen(file->fd, "w");
    if (out == NULL) {
        close(file->fd);
        return false;
    }
    for (const char *mark = strstr(at, "%s"); mark != NULL;
         mark = strstr(at, "%s")) {
        fwrite(at, 1, (size_t)(mark - at), out);
        fputs(name, out);
        at = mark + 2;
    }
    fputs(at, out);
    is_written = ferror(out) == 0;
    return fclose(out) == 0 && is_written;
}

/* Makes the file, empty. Errors: ERR_EXISTS, ERR_DISK. */
static enum err plugin_new_make(struct plugin_new_file *file, struct why *why)
{
    file->fd = open(file->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (file->fd >= 0) {
        return ERR_NONE;
    }
    if (errno == EEXIST) {
        return why_set(why, ERR_EXISTS,
                       "%s exists already and was not changed; choose another "
                       "name",
                       file->path);
    }
    return why_set(why, ERR_DISK, "could not create %s: %s", file->path,
                   strerror(errno));
}

static enum err plugin_new_files(struct plugin_new_file files[2],
                                 const char *name, struct why *why)
{
    enum err err = plugin_new_make(&files[0], why);

    if (err) {
        return err;
    }
    err = plugin_new_make(&files[1], why);
    if (err) {
        close(files[0].fd);
        unlink(files[0].path);
        return err;
    }
    for (int i = 0; i < 2; i++) {
        if (!err && !plugin_new_write(&files[i], name)) {
            err = why_set(why, ERR_DISK, "could not write %s: %s",
                          files[i].path, strerror(errno));
        }
    }
    if (err) {
        unlink(files[0].path);
        unlink(files[1].path);
    }
    return err;
}

/* The manifest takes these names, and every disk does. */
static bool plugin_new_is_name(const char *name)
{
    size_t bytes = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    return bytes > 0 && bytes <= PLUGIN_NEW_NAME_MAX && name[bytes] == '\0' &&
           name[0] != '-';
}

static bool plugin_new_is_here(const char *folder)
{
    struct stat here;
    struct stat there;

    return stat("plugins", &here) == 0 && stat(folder, &there) == 0 &&
           here.st_dev == there.st_dev && here.st_ino == there.st_ino;
}

/* The first folder of plugins of a config; NULL: ./plugins is one of them. If
 * this user cannot read the config, the default is the best guess. */
static const char *plugin_new_find_folder(struct arena *arena,
                                          const char *config)
{
    const struct settings_input input = {.config_path = config,
                                         .machine_bytes =
                                             machine_memory_bytes(""),
                                         .skips_broken_plugins = true,
                                         .skips_plugin_checks = true};
    char *parent = disk_parent(config);
    const char *folder = arena_printf(arena, "%s/plugins", parent).ptr;
    bool is_here = plugin_new_is_here(folder);
    struct settings *settings;
    char *report;

    if (settings_load(&input, &settings, &report) == ERR_NONE) {
        is_here = false;
        for (size_t i = settings->plugins.count; i > 0; i--) {
            folder =
                arena_str(arena, str_of(settings->plugins.items[i - 1].path))
                    .ptr;
            is_here = is_here || plugin_new_is_here(folder);
        }
        settings_free(settings);
    }
    mem_free(report);
    mem_free(parent);
    return is_here ? NULL : folder;
}

/* Says where the file must go, if the config that `apply` reads in this folder
 * would not find it. */
static void plugin_new_advise(struct arena *arena, const char *path)
{
    const struct installed *installed = installed_find();
    const char *config = "config.lua";
    const char *folder;

    if (access(config, F_OK) != 0) {
        if (installed == NULL || access(installed->config, F_OK) != 0) {
            return;
        }
        config = installed->config;
    }
    folder = plugin_new_find_folder(arena, config);
    if (folder != NULL) {
        printf("before you attach it in %s, copy it to the folder where the "
               "broker looks:\n  %sinstall -D -m 644 %s %s%s\n",
               config,
               geteuid() != 0 && access(config, W_OK) != 0 ? "sudo " : "", path,
               folder, strchr(path, '/'));
    }
}

int plugin_verb_new(const struct args *args)
{
    const char *name = args->operands[0];
    const char *kind = args_value(args, "kind");
    struct plugin_template start;
    struct plugin_new_file files[2] = {{0}};
    struct cli cli = {.args = args};

    if (!plugin_templates_find(kind == NULL ? "partitioner" : kind, &start)) {
        cli_misuse(&cli,
                   "--kind: expected partitioner, serializer, view, assignor, "
                   "processor or router, got \"%s\"",
                   kind);
        return cli_end(&cli);
    }
    if (!plugin_new_is_name(name)) {
        cli_misuse(&cli,
                   "\"%s\" cannot be the name of a plugin: use small "
                   "letters, digits and \"-\", as in \"by-country\"",
                   name);
    }
    files[0].text = start.source;
    files[1].text = start.tests;
    files[0].path = arena_printf(args->arena, "plugins/%s.lua", name).ptr;
    files[1].path = arena_printf(args->arena, "plugins/%s_test.lua", name).ptr;
    if (cli_is_ok(&cli) && mkdir("plugins", 0777) != 0 && errno != EEXIST) {
        cli_fail(&cli, "could not create the folder plugins: %s",
                 strerror(errno));
    }
    if (cli_is_ok(&cli) &&
        cli_check(&cli, plugin_new_files(files, name, &cli.why))) {
        printf("created %s and %s\nnext: tidemark plugin test %s\n",
               files[0].path, files[1].path, files[0].path);
        plugin_new_advise(args->arena, files[0].path);
    }
    return cli_end(&cli);
}

int plugin_verb_types(const struct args *args)
{
    print_text(stdout, types_text(args->arena));
    return ARGS_DONE;
}
