/* view_work.h - threads that scan logs for the readers of views. They are apart
 * from the plugin threads and have a lower priority, so that no producer waits
 * for a scan. */
#ifndef RUN_VIEW_WORK_H
#define RUN_VIEW_WORK_H

#include "io/loop/loop.h"

/* Plugin threads and view threads together. */
enum { VIEW_WORK_THREADS_END = ENV_COMPUTE_THREADS_MAX + LOOPS_MAX };

/* As env_compute(), with keys of its own. */
void view_work_submit(struct loop *loop, struct work *work);

/* The number of this view thread. They come after the plugin threads. */
static inline unsigned view_work_thread(void)
{
    return ENV_COMPUTE_THREADS_MAX + env_compute_thread();
}

#endif
