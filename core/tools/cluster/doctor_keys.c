/* doctor_keys.c - reports keys that do not lie where their readers look for
 * them, and fields that plugins read wrongly. The records are read on a
 * broker's machine: here, or else in a job. */
#include "tools/cluster/doctor.h"

#include "config/trial/field_problems.h"
#include "tools/client/ask.h"
#include "tools/plan/planned.h"

static void keys_tell(struct doctor *doctor, const char *check,
                      struct key_problems found)
{
    for (size_t i = 0; i < found.count; i++) {
        doctor_tell(doctor, check, DOCTOR_ADVICE, found.items[i].text,
                    found.items[i].remedy);
    }
}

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
        keys_tell(doctor, "keys", key_problems_find(&look, &doctor->arena));
        keys_tell(doctor, "fields", field_problems_find(&look, &doctor->arena));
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
        doctor_tell(
            arg,
            str_eq(jsontree_member(row, "check")->text, STR_LIT("fields"))
                ? "fields"
                : "keys",
            str_eq(status, STR_LIT("advice")) ? DOCTOR_ADVICE : DOCTOR_SKIPPED,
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
