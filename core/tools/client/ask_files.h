/* ask_files.h - a broker's meta.db and seal.key, for a command at any place
 * (ask.h). From another machine they come by the verbs meta.read and
 * backup.key. Blocks. */
#ifndef ADMIN_ASK_FILES_H
#define ADMIN_ASK_FILES_H

#include "metadata/model/seal_key.h"
#include "metadata/db/db.h"

/* Each has the errors of ask(), and those of the function that it names. */

/* As db_open_reader(). */
MUST_USE enum err ask_open_meta(const char *place, struct db **out,
                                struct why *why);
/* As db_read_state(). */
MUST_USE enum err ask_read_state(const char *place, struct state *state,
                                 struct why *why);
/* As db_copy_file(). */
MUST_USE enum err ask_copy_meta(const char *place, const char *to,
                                struct why *why);
/* As seal_key_read(); without a good file it asks the broker. With id 0 it
 * gives the missing key, but a remote caller must be a superuser all the same. */
MUST_USE enum err ask_read_seal_key(const char *place, int64_t id,
                                    struct seal_key *out, struct why *why);

#endif
