/* help.c - the verb "help". */
#include "admin/admin_private.h"

#include "base/jsonwrite.h"

/* As JSON. */
static const char *help_console(enum admin_right right)
{
    if ((right & ADMIN_CONSOLE_CHANGES) != 0) {
        return "\"changes\"";
    }
    return (right & ADMIN_CONSOLE_READS) != 0 ? "\"reads\"" : "null";
}

static void admin_help(struct admin_call *call)
{
    const struct admin_verb *const *tables = call->options->verbs;

    for (size_t i = 0; tables[i] != NULL; i++) {
        for (const struct admin_verb *verb = tables[i]; verb->name != NULL;
             verb++) {
            fprintf(call->out, "{\"verb\":\"%s\",\"about\":", verb->name);
            jsonwrite_text(call->out, str_of(verb->about));
            fputs(",\"right\":", call->out);
            jsonwrite_text(call->out, str_of(rights_name(verb->right)));
            fprintf(call->out, ",\"console\":%s}", help_console(verb->right));
            admin_end_row(call);
        }
    }
    admin_done(call);
}

const struct admin_verb admin_help_verbs[] = {
    {"help", "Lists the verbs, and the right that each needs.", admin_help,
     ADMIN_HERE, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {0},
};
