/* declared_file.h - keeps struct declared in the file data/.declared.
 *
 * The file is replaced atomically, before the broker acts on an edit. So the
 * next start completes an edit that a crash has interrupted, and never repeats
 * a completed edit. Without a usable file, no declaration counts as edited.
 * Control loop; one call at a time. */
#ifndef PLAN_DECLARED_FILE_H
#define PLAN_DECLARED_FILE_H

#include "cluster/controller/controller.h"
#include "config/plan/declared_core.h"

struct declared_file;

/* Reads the file, and logs a warning if it is damaged. Blocks. */
struct declared_file *declared_file_open(struct controller *controller,
                                         const char *data_folder);
void declared_file_close(struct declared_file *file);
/* Borrowed until the next call that changes the file. */
const struct declared *declared_file_content(const struct declared_file *file);

/* Notes the settings that the broker has just read. Writes only if they differ
 * from the file. A failed write is logged. done: perhaps at once. */
void declared_file_note(struct declared_file *file,
                        const struct settings *settings,
                        void (*done)(void *arg), void *arg);
/* Takes back the last declared_file_note(), whose settings were refused. */
void declared_file_undo(struct declared_file *file, void (*done)(void *arg),
                        void *arg);

#endif
