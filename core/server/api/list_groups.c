/* list_groups.c - the ListGroups request (api key 16).
 *
 * Source: KIP-518 (states), KIP-848 (types). */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "coordinator/group/group_describe.h"
#include "wire/list_groups.h"

struct list_groups {
    struct api_request *r;
    struct group_describe_list list;
};

static void list_groups_done(struct coordinator_ask *ask)
{
    struct list_groups *l = container_of(ask, struct list_groups, list.ask);
    struct api_request *r = l->r;
    int32_t count = ask->err == ERR_NONE ? l->list.groups_count : 0;
    struct list_groups_response response;

    list_groups_response_init(&response);
    response.error_code = err_wire(ask->err);
    response.groups =
        arena_array(r->arena, (size_t)count, sizeof(*response.groups));
    for (int32_t i = 0; i < count; i++) {
        if (!authorize_lists(r, ACL_GROUP, l->list.groups[i].group_id)) {
            continue;
        }
        response.groups[response.groups_count++] =
            (struct list_groups_response_listed_group){
                .group_id = l->list.groups[i].group_id,
                .protocol_type = l->list.groups[i].protocol_type,
                .group_state = str_of(l->list.groups[i].state),
                .group_type = str_of(l->list.groups[i].type)};
    }
    API_ANSWER(r, list_groups, &response, 256);
}

void handle_list_groups(struct api_request *r)
{
    struct list_groups *l = ARENA_NEW(r->arena, struct list_groups);
    struct list_groups_request body;

    if (!API_DECODE(r, list_groups, &body)) {
        return;
    }
    l->r = r;
    l->list.ask = ask_make(r, STR_LIT(""), list_groups_done);
    l->list.states = body.states_filter;
    l->list.states_count = MAX(body.states_filter_count, 0);
    l->list.types = body.types_filter;
    l->list.types_count = MAX(body.types_filter_count, 0);
    group_describe_list(&l->list);
}
