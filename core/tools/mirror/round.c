/* round.c - compares the source with this cluster, on the controller. */
#include "tools/mirror/round_private.h"

void *round_main(void *arg)
{
    struct round round = {.mirror = arg,
                          .source = mirror_open_source(arg),
                          .local = mirror_open_local(arg),
                          .copies_configs = true};
    struct why why;

    for (;;) {
        if (!mirror_list(&round.listing, &why) && round.listing.is_controller &&
            round_follow_topics(&round, &why)) {
            mirror_log(TRACE_WARN, "%s", why.text);
        }
        map_fini(&round.by_name);
        arena_reset(&round.arena);
        round.topics = NULL;
        round.topics_count = 0;
        client_sleep(round.local, 1000);
    }
}
