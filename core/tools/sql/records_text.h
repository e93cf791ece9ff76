/* records_text.h - bytes of records as SQLite wants them. Pure. */
#ifndef SQL_RECORDS_TEXT_H
#define SQL_RECORDS_TEXT_H

#include "wire/record.h"
#include <stdio.h>

/* Whether the bytes are UTF-8 without a NUL: then SQL sees a text, else a
 * blob. */
bool records_is_text(struct str bytes);

/* The headers as a JSON object: {"trace":"17","retries":null}. A value that is
 * not UTF-8 is a member "NAME_base64"; a name that comes twice stands there
 * twice. */
void records_write_headers(FILE *out, const struct record *record);

#endif
