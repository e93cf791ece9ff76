/* checker_core.h - tells from its source whether a serializer only checks the
 * records that are produced. Records are read-only, so only the result of
 * on_produce() can change one. Pure; any thread. */
#ifndef ATTACH_CHECKER_CORE_H
#define ATTACH_CHECKER_CORE_H

#include "metadata/model/plugin_sources_core.h"

/* Whether each `return` of on_produce() has nothing, nil, or a verdict such as
 * tm.reject(). False in doubt, as for the result of another function. */
bool checker_only_checks(const struct plugin_source_file *files, int32_t count);

#endif
