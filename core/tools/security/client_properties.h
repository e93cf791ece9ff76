/* client_properties.h - reads the settings of a Java or librdkafka client, as
 * `user add` prints them, for `profile add --command-config`. */
#ifndef CLI_SECURITY_CLIENT_PROPERTIES_H
#define CLI_SECURITY_CLIENT_PROPERTIES_H

#include "base/args.h"
#include "base/why.h"

/* Adds the file's settings to args as options, unless these are given already.
 * password: in the arena of args; NULL: the file has none.
 * Errors: ERR_INVALID, and those of disk_read_all(). why has no secret. */
MUST_USE enum err client_properties_read(const char *path, struct args *args,
                                         const char **password,
                                         struct why *why);

#endif
