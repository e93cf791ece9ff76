/* read_work.h - threads that read bytes which may not be cached. They are apart
 * from the disk threads, so that no sync waits for a reader. */
#ifndef RUN_READ_WORK_H
#define RUN_READ_WORK_H

struct work;

/* As env_work() on the current loop. Sets the key: all jobs may overlap. */
void read_work_submit(struct work *work);

#endif
