/* dataflow_trace_core.h - follows hidden data to the topics and views that show
 * it unmasked.
 *
 * A mask ends the trail even if it exempts some users, because somebody chose
 * them. Only a pipeline that is exempt takes the data further. Pure. */
#ifndef PLAN_DATAFLOW_TRACE_CORE_H
#define PLAN_DATAFLOW_TRACE_CORE_H

#include "config/plan/dataflow_core.h"
#include "security/acl/authorizer_core.h"

enum hidden_kind {
    HIDDEN_FIELD,     /* that a mask lists */
    HIDDEN_BY_MASK,   /* the unknown fields of a mask of the origin */
    HIDDEN_BY_VIEW,   /* the fields that a view leaves out */
    HIDDEN_BY_FILTER, /* the records that a view leaves out */
    HIDDEN_IN_KEY,    /* a field that has become a key; only within a trace */
};

struct hidden {
    enum hidden_kind kind;
    struct str field;
    struct str origin; /* the topic to which producers send it */
};

/* A place that the data reaches. */
struct trail {
    const struct dataflow_node *node;
    const struct trail *from; /* NULL: the node is the origin */
    bool is_certain;  /* otherwise a processor or a queue's workers decide */
    bool is_in_key;   /* otherwise the data is in the value */
    struct str field; /* its path there, which a join changes */
    const struct trail *next;
};

/* Lists the topics and views whose readers get the data, in the arena. */
const struct trail *dataflow_trace(const struct dataflow *flow,
                                   const struct auth *auth,
                                   const struct hidden *hidden,
                                   struct arena *arena);

/* Whether the node masks the data, at a fetch or else before it is stored. */
bool dataflow_masks(const struct dataflow_node *node,
                    const struct hidden *hidden, bool at_fetch);
/* Whether a mask's `except` lists the reader or one of its roles. */
bool dataflow_exempts(const struct auth *auth, const struct principal *reader,
                      struct str except);

#endif
