/* subjects_write.h - the items of subjects.h as log lines and as JSON. */
#ifndef PLAN_SUBJECTS_WRITE_H
#define PLAN_SUBJECTS_WRITE_H

#include "base/jsontree.h"
#include "base/jsonwrite.h"
#include "config/plan/subjects.h"

/* "config.lua:3: schemas.a: TEXT" on one line, escaped. In the arena. */
const char *subjects_line(const struct subject_item *item, struct str text,
                          struct arena *arena);
/* The rows of `plan --json`. */
void subjects_write_json(const struct subjects_plan *plan, FILE *out);
/* Adds the steps to a saved plan. */
void subjects_write_steps(const struct subjects_plan *plan, struct json *file);
/* The reverse. False: the file is damaged. */
bool subjects_read_steps(const struct jsontree *file, struct arena *arena,
                         struct subjects_plan *out);

#endif
