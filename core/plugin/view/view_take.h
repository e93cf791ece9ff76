/* view_take.h - checks the table `views` of a config. */
#ifndef VIEW_VIEW_TAKE_H
#define VIEW_VIEW_TAKE_H

#include "plugin/view/given.h"
#include "plugin/view/topic_view_core.h"

struct view_declared {
    struct str name;
    struct value_place place; /* its file is borrowed from the config */
    bool is_absent;           /* then `view` may lack its source */
    struct topic_view view;
    bool names_on_error; /* otherwise `view` has the default */
    bool names_tombstones;
    /* Borrowed from the config, and not checked; NULL: it has none. */
    const struct value *serializers;
};

/* Checks one view. out: in the check's arena; it may be used only if the check
 * is not wrong. */
void view_take_one(const struct given *given, struct view_declared *out);

/* Checks all views, and complains about each mistake. Returns the number of
 * views without a mistake; *out has them in the table's order, in the arena.
 * The caller must compare their names and sources with the topics. */
size_t view_take_all(const struct value *views, struct complaints *complaints,
                     struct arena *arena, struct view_declared **out);

#endif
