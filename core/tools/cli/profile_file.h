/* profile_file.h - reads and writes profiles.json. */
#ifndef CLI_PROFILE_FILE_H
#define CLI_PROFILE_FILE_H

#include "base/jsonwrite.h"
#include "tools/cli/profile.h"

#include <stdio.h>

struct profile_file {
    const char *path;    /* NULL: this user has no home folder */
    const char *current; /* the name that `profile use` chose; may be NULL */
    struct profile *profiles; /* with room for one more */
    size_t count;
    bool is_exposed; /* other users may read it */
};

/* A missing file has no profiles. out: in the arena.
 * Errors: ERR_INVALID (damaged), ERR_DENIED (this user
 *         cannot reach its folder), ERR_DISK. */
MUST_USE enum err profile_file_read(struct arena *arena,
                                    struct profile_file *out, struct why *why);
/* The same, but first creates the folder and locks it until the arena is reset,
 * so that two commands do not overwrite each other's changes. */
MUST_USE enum err profile_file_edit(struct arena *arena,
                                    struct profile_file *out, struct why *why);
/* Replaces the file atomically; only its owner can read it. */
MUST_USE enum err profile_file_write(const struct profile_file *file,
                                     struct why *why);

/* Warns once if other users can read a password in it. */
void profile_file_warn_exposed(const struct profile_file *file,
                               struct arena *arena);

/* NULL: there is none; why (which may be NULL) then says what to do. */
struct profile *profile_file_find(const struct profile_file *file,
                                  const char *name, struct why *why);
/* Adds the members of the profile's JSON object, without the password. */
void profile_file_write_members(const struct profile *profile,
                                struct json *object);

#endif
