/* controller_refusal.c - remembers the first change of this broker's config
 * that a start or SIGHUP has refused, until somebody changes that resource. */
#include "cluster/controller/controller_private.h"

#include <stdio.h>

/* Rises with each change of the resource's plugins or definition. */
static uint64_t refusal_version(const struct controller *controller)
{
    const struct state *state = meta_state(controller->meta);
    struct str name = str_of(controller->refusal.name);
    const struct attachment *partitioner =
        topics_find_partitioner(&state->topics, name, ATTACHMENT_PARTITIONER);

    if (controller->refusal.is_of_security) {
        return (uint64_t)state->auth->version;
    }
    return lineup_index(topics_find_lineup(&state->topics, name)) +
           (partitioner == NULL ? 0 : partitioner->index);
}

void controller_note_refusal(struct controller *controller, struct str name,
                             struct str text)
{
    struct controller_refusal *refusal = &controller->refusal;

    if (str_is_null(controller_find_refusal(controller))) {
        refusal->is_of_security = str_is_null(name);
        snprintf(refusal->name, sizeof(refusal->name), "%.*s", STR_ARG(name));
        (void)why_set(&refusal->why, ERR_INVALID, "%.*s", STR_ARG(text));
        refusal->version = refusal_version(controller);
    }
}

void controller_forget_refusal(struct controller *controller)
{
    controller->refusal = (struct controller_refusal){0};
}

struct str controller_find_refusal(const struct controller *controller)
{
    const struct controller_refusal *refusal = &controller->refusal;

    return refusal->why.text[0] != '\0' &&
                   refusal->version == refusal_version(controller)
               ? str_of(refusal->why.text)
               : STR_NULL;
}
