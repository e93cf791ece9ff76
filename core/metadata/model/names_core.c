/* names_core.c - see names_core.h. */
#include "metadata/model/names_core.h"

/* A user with such a name would get the rights of others, or pass for them in
 * the audit table. */
static const struct {
    const char *name;
    const char *meaning;
} names_reserved[] = {
    {"*", "all users"},
    {"ANONYMOUS", "clients without a login"},
    {"admin.sock", "commands on a broker's machine"},
};

enum err names_check_user(struct str name, struct why *why)
{
    for (size_t i = 0; i < ARRAY_COUNT(names_reserved); i++) {
        if (str_eq(name, str_of(names_reserved[i].name))) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "the user name \"%s\" is reserved for %s: choose "
                           "another name",
                           names_reserved[i].name, names_reserved[i].meaning);
        }
    }
    return acl_check_text("the user's name", name, why);
}

enum err names_check_role(struct str name, struct why *why)
{
    if (str_eq(name, STR_LIT("*"))) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the role \"*\" is reserved: name each role");
    }
    return acl_check_text("the role", name, why);
}
