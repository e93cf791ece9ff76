/* profile_file.c - see profile_file.h.
 *
 * {"current":"prod","profiles":{"prod":{"server":"kafka1:9092","tls":true}}} */
#include "tools/cli/profile_file.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/text.h"
#include "tools/cli/print.h"
#include "io/loop/file.h"
#include "base/jsonscan.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PROFILE_FILE_BYTES_MAX = 4 << 20 };

/* The members that are texts. The password comes last. */
static const struct profile_member {
    const char *name;
    size_t offset;
} profile_members[] = {
    {"server", offsetof(struct profile, servers)},
    {"ca", offsetof(struct profile, credentials.ca_file)},
    {"cert", offsetof(struct profile, credentials.cert_file)},
    {"key", offsetof(struct profile, credentials.key_file)},
    {"token_file", offsetof(struct profile, credentials.token_file)},
    {"mechanism", offsetof(struct profile, credentials.mechanism)},
    {"user", offsetof(struct profile, credentials.user)},
    {"password", offsetof(struct profile, credentials.password)},
};

struct profile_lock {
    struct arena_cleanup cleanup; /* first */
    int fd;
};

static const char *profile_file_path(struct arena *arena)
{
    const char *config = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");

    if (config != NULL && config[0] != '\0') {
        return arena_printf(arena, "%s/tidemark/profiles.json", config).ptr;
    }
    if (home != NULL && home[0] != '\0') {
        return arena_printf(arena, "%s/.config/tidemark/profiles.json", home)
            .ptr;
    }
    return NULL;
}

static const char *profile_text(const struct jsontree *object, const char *name,
                                struct arena *arena)
{
    const struct jsontree *member = jsontree_member(object, name);

    return member->kind == JSONTREE_TEXT ? arena_str(arena, member->text).ptr
                                         : NULL;
}

static enum err profile_parse(const struct jsontree *object,
                              struct arena *arena, struct profile *out,
                              struct why *why)
{
    struct credentials *credentials = &out->credentials;
    const struct jsontree *tls = jsontree_member(object, "tls");
    const struct jsontree *insecure = jsontree_member(object, "allow_insecure");

    out->name = credentials->profile = arena_str(arena, object->name).ptr;
    for (size_t i = 0; i < ARRAY_COUNT(profile_members); i++) {
        const char *text = profile_text(object, profile_members[i].name, arena);

        memcpy((char *)out + profile_members[i].offset, &text, sizeof(text));
    }
    /* A typing error in this member must not switch TLS off. */
    credentials->uses_tls = tls->kind != JSONTREE_BOOL || tls->whole != 0;
    credentials->allow_insecure =
        insecure->kind == JSONTREE_BOOL && insecure->whole != 0;
    if (out->servers == NULL ||
        (credentials->user == NULL) != (credentials->password == NULL) ||
        (credentials->cert_file == NULL) != (credentials->key_file == NULL)) {
        return why_set(why, ERR_INVALID,
                       "profile \"%s\" lacks its server, password or key",
                       out->name);
    }
    return ERR_NONE;
}

static enum err profile_file_refuse(struct str text, struct why *why)
{
    struct jsonscan scan = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value value;

    if (jsonscan_read(&scan, &value) && jsonscan_ends(&scan)) {
        return why_set(
            why, ERR_INVALID,
            "it is not a JSON object in UTF-8, or it repeats a name");
    }
    return why_set(why, ERR_INVALID,
                   "it is not a JSON object: look for a missing or extra "
                   "comma, quote or bracket at or before line %d",
                   text_line_at(text, (size_t)(scan.at - text.ptr)));
}

static enum err profile_file_parse(struct str raw, struct arena *arena,
                                   struct profile_file *out, struct why *why)
{
    char *bytes = arena_raw(arena, TEXT_ROOM(raw.len) + TEXT_ROOM(0));
    struct text text = {0};
    size_t length = text_decode(&text, raw.ptr, raw.len, bytes);
    const struct jsontree *profiles;
    struct jsontree *tree;
    size_t count = 0;
    enum err err = ERR_NONE;

    length += text_decode_end(&text, bytes + length);
    /* The parser's own message could quote a password. */
    if (jsontree_parse(str_sub(bytes, length), arena, &tree, NULL) ||
        tree->kind != JSONTREE_OBJECT) {
        return profile_file_refuse(str_sub(bytes, length), why);
    }
    profiles = jsontree_member(tree, "profiles");
    if (profiles->kind != JSONTREE_OBJECT) {
        return why_set(why, ERR_INVALID, "it lacks the object \"profiles\"");
    }
    for (const struct jsontree *at = profiles->first; at; at = at->next) {
        count++;
    }
    out->current = profile_text(tree, "current", arena);
    out->profiles = arena_array(arena, count + 1, sizeof(*out->profiles));
    for (const struct jsontree *at = profiles->first; at && !err;
         at = at->next) {
        err = profile_parse(at, arena, &out->profiles[out->count++], why);
    }
    return err;
}

enum err profile_file_read(struct arena *arena, struct profile_file *out,
                           struct why *why)
{
    struct stat info;
    char *bytes;
    size_t count;
    enum err err;

    *out = (struct profile_file){.path = profile_file_path(arena),
                                 .profiles = ARENA_NEW(arena, struct profile)};
    if (out->path == NULL) {
        return ERR_NONE;
    }
    if (stat(out->path, &info) != 0) {
        return errno == ENOENT || errno == ENOTDIR
                   ? ERR_NONE
                   : why_set(why, ERR_DENIED, "cannot read \"%s\": %s",
                             out->path, strerror(errno));
    }
    out->is_exposed = (info.st_mode & (S_IRGRP | S_IROTH)) != 0;
    err = disk_read_all(disk_real(), out->path, PROFILE_FILE_BYTES_MAX, &bytes,
                        &count, why);
    if (err) {
        return err;
    }
    err = profile_file_parse(str_sub(bytes, count), arena, out, why);
    mem_free(bytes);
    return err ? why_wrap(why, err, "correct or delete \"%s\"", out->path)
               : ERR_NONE;
}

static void profile_unlock(struct arena_cleanup *cleanup)
{
    close(((struct profile_lock *)cleanup)->fd);
}

static enum err profile_lock(const char *folder, struct arena *arena,
                             struct why *why)
{
    struct profile_lock *lock = ARENA_NEW(arena, struct profile_lock);

    lock->fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock->fd < 0) {
        return why_set(why, ERR_DISK, "cannot open \"%s\": %s", folder,
                       strerror(errno));
    }
    lock->cleanup.run = profile_unlock;
    arena_on_reset(arena, &lock->cleanup);
    (void)flock(lock->fd, LOCK_EX); /* some file systems have no locks */
    return ERR_NONE;
}

enum err profile_file_edit(struct arena *arena, struct profile_file *out,
                           struct why *why)
{
    const char *path = profile_file_path(arena);
    char *folder;
    enum err err;

    if (path == NULL) {
        return why_set(why, ERR_INVALID,
                       "there is no place for profiles: set HOME or "
                       "XDG_CONFIG_HOME");
    }
    folder = disk_parent(path);
    err = disk_make_folder(disk_real(), folder, why);
    err = err ? err : profile_lock(folder, arena, why);
    mem_free(folder);
    return err ? err : profile_file_read(arena, out, why);
}

void profile_file_write_members(const struct profile *profile,
                                struct json *object)
{
    JSON_ADD(object, JSON_BOOL("tls", profile->credentials.uses_tls));
    if (profile->credentials.allow_insecure) {
        JSON_ADD(object, JSON_BOOL("allow_insecure", true));
    }
    for (size_t i = 0; i + 1 < ARRAY_COUNT(profile_members); i++) {
        const char *text;

        memcpy(&text, (const char *)profile + profile_members[i].offset,
               sizeof(text));
        JSON_ADD(object, JSON_WORD(profile_members[i].name, text));
    }
}

enum err profile_file_write(const struct profile_file *file, struct why *why)
{
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct json root = JSON_BEGIN(out, JSON_WORD("current", file->current));
    struct json profiles = jsonwrite_object(&root, "profiles");
    struct str all;
    enum err err;

    /* Each profile has a line of its own, for people who edit the file. */
    for (size_t i = 0; i < file->count; i++) {
        const struct profile *profile = &file->profiles[i];
        struct json line = jsonwrite_bare(out);
        struct json object;

        fputs(i == 0 ? "\n  " : ",\n  ", out);
        object = jsonwrite_object(&line, profile->name);
        profile_file_write_members(profile, &object);
        JSON_ADD(&object, JSON_WORD("password", profile->credentials.password));
        jsonwrite_end(&object);
    }
    fputc('\n', out);
    jsonwrite_end(&profiles);
    jsonwrite_end_row(&root);
    all = memtext_get(&text);
    err = disk_replace(disk_real(), file->path, all.ptr, all.len, why);
    memtext_free(&text);
    return err;
}

void profile_file_warn_exposed(const struct profile_file *file,
                               struct arena *arena)
{
    static bool has_warned;

    for (size_t i = 0; i < file->count && file->is_exposed && !has_warned;
         i++) {
        if (file->profiles[i].credentials.password != NULL) {
            print_warning(arena_printf(arena,
                                       "other users may read the passwords in "
                                       "\"%s\": run `chmod 600` on it",
                                       file->path)
                              .ptr);
            has_warned = true;
        }
    }
}

struct profile *profile_file_find(const struct profile_file *file,
                                  const char *name, struct why *why)
{
    struct args_guess guess = {.typed = str_of(name)};

    for (size_t i = 0; i < file->count; i++) {
        struct str other = str_of(file->profiles[i].name);

        if (str_eq(other, guess.typed)) {
            return &file->profiles[i];
        }
        args_guess(&guess, other, other);
    }
    if (str_is_null(guess.nearest)) {
        (void)why_set(why, ERR_NOT_FOUND,
                      "profile \"%s\" does not exist: see `tidemark profile "
                      "list` and `tidemark profile add`",
                      name);
    } else {
        (void)why_set(why, ERR_NOT_FOUND,
                      "profile \"%s\" does not exist; did you mean \"%.*s\"?",
                      name, STR_ARG(guess.nearest));
    }
    return NULL;
}
