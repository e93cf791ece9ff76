/* acl_filter.c - see acl_filter.h. */
#include "server/api/acl_filter.h"

enum err acl_filter_check(const struct acl *filter, struct str *text)
{
    if (filter->resource < ACL_RESOURCE_ANY || filter->resource > ACL_USER) {
        *text = STR_LIT("the filter has no valid resource type");
    } else if (filter->pattern < ACL_PATTERN_ANY ||
               filter->pattern > ACL_PREFIXED) {
        *text = STR_LIT("the filter has no valid pattern type");
    } else if (filter->operation < ACL_OPERATION_ANY ||
               filter->operation > ACL_TWO_PHASE_COMMIT) {
        *text = STR_LIT("the filter has no valid operation");
    } else if (filter->permission < ACL_PERMISSION_ANY ||
               filter->permission > ACL_ALLOW) {
        *text = STR_LIT("the filter has no valid permission");
    } else {
        return ERR_NONE;
    }
    return ERR_INVALID_REQUEST;
}

static bool acl_filter_names_one(const struct acl *filter)
{
    return filter->resource != ACL_RESOURCE_ANY &&
           filter->pattern >= ACL_LITERAL && !str_is_null(filter->name);
}

struct acl_walk acl_filter_walk(const struct auth *auth,
                                const struct acl *filter)
{
    struct acl_walk walk = {.auth = auth, .filter = filter};
    const struct acl first = {.resource = filter->resource,
                              .pattern = filter->pattern,
                              .name = filter->name};

    if (acl_filter_names_one(filter)) {
        walk.place = auth_seek_acl(auth, &first);
    }
    return walk;
}

const struct acl *acl_filter_next(struct acl_walk *walk)
{
    const struct acl *filter = walk->filter;
    const struct acl *acl;

    while ((acl = auth_acl_at(walk->auth, walk->place)) != NULL) {
        if (acl_filter_names_one(filter) && !str_eq(acl->name, filter->name)) {
            break;
        }
        walk->place++;
        walk->steps++;
        if (acl_matches(acl, filter)) {
            return acl;
        }
    }
    return NULL;
}
