/* view_user.c - see view_user.h. */
#include "coordinator/group/view_user.h"

#include "base/escape.h"
#include "plugin/view/view_read.h"
#include "plugin/view/view_skips.h"

enum err view_user_check(struct controller *controller, struct trace_gate *gate,
                         struct str group_id, const struct topic *topic,
                         struct str principal)
{
    const struct state *state = controller_state(controller);
    const struct topic_view *rules =
        topic != NULL && topic_is_view(topic) ? view_read_topic(topic) : NULL;
    uint64_t reader =
        rules == NULL || !rules->where.needs_reader
            ? 0
            : offsets_find_reader(&state->offsets, group_id, topic->id);
    struct arena arena = {0};

    if (reader == 0 || reader == view_skips_reader(principal)) {
        return ERR_NONE;
    }
    trace_gated(gate, env_now_ms(loop_env(controller_loop(controller))), 1,
                "%s may not read the view \"%s\" in group \"%s\": another user "
                "has committed there, and may see other records; give each "
                "user its own group",
                escape_text(&arena, principal).ptr, topic->name.ptr,
                escape_text(&arena, group_id).ptr);
    arena_reset(&arena);
    return ERR_TOPIC_AUTHORIZATION_FAILED;
}
