/* help.c - the verb "help". */
#include "server/admin/admin_private.h"

/* NULL: the console does not serve the verb. */
static const char *help_console(enum admin_right right)
{
    if ((right & ADMIN_CONSOLE_CHANGES) != 0) {
        return "changes";
    }
    return (right & ADMIN_CONSOLE_READS) != 0 ? "reads" : NULL;
}

static void admin_help(struct admin_call *call)
{
    const struct admin_verb *const *tables = call->options->verbs;

    for (size_t i = 0; tables[i] != NULL; i++) {
        for (const struct admin_verb *verb = tables[i]; verb->name != NULL;
             verb++) {
            ADMIN_ROW(call, JSON_WORD("verb", verb->name),
                      JSON_WORD("about", verb->about),
                      JSON_WORD("right", rights_name(verb->right)),
                      JSON_WORD("console", help_console(verb->right)));
        }
    }
    admin_done(call);
}

const struct admin_verb admin_help_verbs[] = {
    {"help", "Lists the verbs, and the right that each needs.", admin_help,
     ADMIN_HERE, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {0},
};
