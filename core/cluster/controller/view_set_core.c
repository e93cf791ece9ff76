/* view_set_core.c - see view_set_core.h. */
#include "cluster/controller/view_set_core.h"

#include "metadata/model/feature_core.h"

enum err view_set_check(const struct state *state, struct str name,
                        const struct view_wanted *wanted, struct why *why)
{
    if (feature_require(state->schema_version, STATE_SCHEMA_OF_FEATURES, why,
                        "views need")) {
        return ERR_UNSUPPORTED_VERSION;
    }
    return topics_check_view(&state->topics, name, wanted->from, why);
}

enum err view_set_wrap(const struct state *state,
                       const struct view_wanted *wanted, struct uuid new_id,
                       struct arena *arena, struct command *command)
{
    struct command_set_view view = {.name = command->set_lineup.topic,
                                    .topic_id = new_id,
                                    .from = wanted->from,
                                    .definition = wanted->definition,
                                    .at_ms = command->set_lineup.at_ms,
                                    .source = str_of(wanted->source)};
    enum err err = command_encode(command, state->schema_version, arena,
                                  &view.serializers);

    AUTHOR_COPY(&view.by, &command->set_lineup.by);
    *command = (struct command){.type = COMMAND_SET_VIEW, .set_view = view};
    return err;
}
