/* delete_groups.c - the DeleteGroups request (api key 42).
 *
 * Groups fail one by one. One that is named twice is answered once.
 *
 * Source: KIP-229. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "coordinator/group/removal.h"
#include "wire/delete_groups.h"

struct delete_groups {
    struct api_request *r;
    struct removal_groups removal;
};

static void delete_groups_done(struct coordinator_ask *ask)
{
    struct delete_groups *d =
        container_of(ask, struct delete_groups, removal.ask);
    struct api_request *r = d->r;
    struct delete_groups_response response;

    delete_groups_response_init(&response);
    response.results_count = d->removal.groups_count;
    response.results = arena_array(r->arena, (size_t)response.results_count,
                                   sizeof(*response.results));
    for (int32_t i = 0; i < response.results_count; i++) {
        response.results[i] = (struct delete_groups_response_deletable_group){
            .group_id = d->removal.groups[i].group_id,
            .error_code = err_wire(d->removal.groups[i].err)};
    }
    API_ANSWER(r, delete_groups, &response, 128);
}

/* Fills removal->groups with the names, each once. */
static void delete_groups_fill(struct arena *arena, const struct str *names,
                               int32_t count, struct removal_groups *removal)
{
    struct map seen = {0};

    removal->groups =
        arena_array(arena, (size_t)MAX(count, 0), sizeof(*removal->groups));
    for (int32_t i = 0; i < count; i++) {
        if (map_put(&seen, names[i], removal) == NULL) {
            removal->groups[removal->groups_count++].group_id = names[i];
        }
    }
    map_fini(&seen);
}

void handle_delete_groups(struct api_request *r)
{
    struct delete_groups *d = ARENA_NEW(r->arena, struct delete_groups);
    struct delete_groups_request body;
    struct removal_groups *removal = &d->removal;

    if (!API_DECODE(r, delete_groups, &body)) {
        return;
    }
    d->r = r;
    removal->ask = ask_make(r, STR_LIT(""), delete_groups_done);
    removal->by = api_author(r);
    delete_groups_fill(r->arena, body.groups_names, body.groups_names_count,
                       removal);
    for (int32_t i = 0; i < removal->groups_count; i++) {
        struct removal_group *group = &removal->groups[i];

        group->err = authorize(r, ACL_GROUP, group->group_id, NULL);
    }
    removal_groups(removal);
}
