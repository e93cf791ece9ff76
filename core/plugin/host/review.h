/* review.h - finds mistakes in a plugin's source that show only when their line
 * runs. A broker loads such a plugin, because the line may never run. */
#ifndef PLUGIN_REVIEW_H
#define PLUGIN_REVIEW_H

#include "plugin/host/plugin.h"

/* errors: gets the lines that would raise an error, such as a call of a
 * function that tm lacks. warnings: gets those that would have no effect. They
 * may be the same list, and must share their arena. */
void review_program(const struct plugin_program *program,
                    struct complaints *errors, struct complaints *warnings);

#endif
