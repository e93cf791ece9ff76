/* doctor_keys.c - reports keys that do not lie where their readers look for
 * them. The records are read on a broker's machine: here, or else in a job. */
#include "tools/cluster/doctor.h"

#include "config/trial/key_problems.h"
#include "tools/client/ask.h"
#include "tools/plan/planned.h"

static enum err keys_check_here(struct doctor *doctor, const char *folder,
                                struct why *why)
{
    struct settings *settings = planned_empty_settings();
    struct plan_look look;
    enum err err = ask_sync(folder, why);

    settings->is_received = ask_is_in_job();
    err = err ? err
              : plan_look_open(&look, folder, settings, &planned_asker, why);
    if (!err) {
        struct key_problems found = key_problems_find(&look, &doctor->arena);

        for (size_t i = 0; i < found.count; i++) {
            doctor_tell(doctor, "keys", DOCTOR_ADVICE, found.items[i].text,
                        found.items[i].remedy);
        }
        plan_look_close(&look);
    }
    settings_free(settings);
    return err;
}

/* A row of the verb `doctor` */
static void keys_take_row(void *arg, const struct jsontree *row,
                          struct str text)
{
    struct str status = jsontree_member(row, "status")->text;

    (void)text;
    if (status.len > 0) {
        doctor_tell(arg, "keys",
                    str_eq(status, STR_LIT("advice")) ? DOCTOR_ADVICE
                                                      : DOCTOR_SKIPPED,
                    jsontree_member(row, "text")->text,
                    jsontree_member(row, "remedy")->text);
    }
}

void doctor_check_keys(struct doctor *doctor, const char *place)
{
    struct why why;
    enum err err =
        ask_is_remote(place)
            ? ask(place, STR_LIT("{\"verb\":\"doctor\",\"keys\":true}"),
                  keys_take_row, doctor, &why)
            : keys_check_here(doctor, place, &why);

    if (err) {
        doctor_tell(doctor, "keys", DOCTOR_SKIPPED,
                    arena_printf(&doctor->arena,
                                 "the places of keys were not checked: %s",
                                 why.text),
                    STR_NULL);
    }
}
