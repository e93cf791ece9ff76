/* plugin_attach_core.h - the rules of attachments: which topic may have which
 * plugin, when two plugins are the same, and their commands. Pure; any thread.
 */
#ifndef CLUSTER_PLUGIN_ATTACH_CORE_H
#define CLUSTER_PLUGIN_ATTACH_CORE_H

#include "metadata/model/attachment_spec_core.h"
#include "metadata/model/command_core.h"
#include "metadata/model/plugin_sources_core.h"
#include "metadata/model/topic_config_core.h"

enum { PLUGIN_ATTACH_DIGEST_BYTES = 65 }; /* SHA-256 as text, and a NUL */

/* Whether a topic with this name and these settings may have a plugin that
 * moves its records. is_by_key: records of equal keys go to one partition.
 * Errors: ERR_INVALID_CONFIG; why says what to do instead. */
MUST_USE enum err plugin_attach_allows(struct str topic,
                                       const struct topic_settings *settings,
                                       bool is_by_key, struct why *why);

/* Whether the lineup with this name may have an item with these flags.
 * Errors: as above. */
MUST_USE enum err plugin_attach_allows_item(struct str topic, int32_t flags,
                                            struct why *why);

/* The SHA-256 of the code of a plugin's files, wherever they are. Older
 * versions hashed the paths too: to compare with a stored source, hash its
 * files. */
void plugin_attach_digest(const struct plugin_source_file *files, int32_t count,
                          char sha256[PLUGIN_ATTACH_DIGEST_BYTES]);

/* The stored generation that has the spec's files; 0: there is none, or the
 * spec has no plugin. */
int32_t plugin_attach_generation(const struct attachment_spec *spec,
                                 const struct plugin_sources *stored);
/* The put_plugin that stores the spec's files as the next generation. */
struct command plugin_attach_source_command(const struct attachment_spec *spec,
                                            const struct plugin_sources *stored,
                                            int64_t at_ms, struct arena *arena);
/* The attach_plugin for a partitioner or a shadow. Both borrow from the spec.
 */
struct command plugin_attach_command(const struct attachment_spec *spec,
                                     int32_t generation, struct uuid topic_id,
                                     int64_t at_ms);

#endif
