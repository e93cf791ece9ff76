/* data_file.h - reads a file that becomes an option of a plugin.
 *
 * Options are stored as JSON, so a binary file is stored as
 * {"$bytes":"BASE64"}. The plugin gets its bytes as a string. */
#ifndef SCRIPT_DATA_FILE_H
#define SCRIPT_DATA_FILE_H

#include "base/arena.h"
#include "io/loop/file.h"
#include "plugin/lua/complaint.h"

#define DATA_FILE_BYTES "$bytes"

enum { DATA_FILE_BYTES_MAX = 1 << 20 };

struct data_file {
    struct str text; /* UTF-8 with "\n" as line ends, or Base64 */
    bool is_binary;
};

/* A file is binary if it has control characters other than white space. Text
 * may be saved in any way that base/text.h knows. The result is in the arena.
 * Errors: ERR_INVALID (text that is not UTF-8), and those of disk_read_all();
 *         why names the file. */
MUST_USE enum err data_file_read(struct disk *disk, const char *path,
                                 struct arena *arena, struct data_file *out,
                                 struct why *why);

/* Whether options, as JSON, hold a binary file at any depth. options: may be
 * null. */
bool data_file_has_binary(struct str options);

/* Adds a doubt for each name that an object of the text repeats with another
 * value. Does nothing if the text is not JSON, or doubts is NULL. path: is not
 * copied. */
void data_file_find_repeats(struct str text, const char *path,
                            struct complaints *doubts);

#endif
