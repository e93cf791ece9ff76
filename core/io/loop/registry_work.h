/* registry_work.h - two threads for the Lua of the schema registry. They have a
 * lower priority than the plugin threads, so that no record waits for them. */
#ifndef IO_LOOP_REGISTRY_WORK_H
#define IO_LOOP_REGISTRY_WORK_H

struct loop;
struct work;

enum { REGISTRY_WORK_QUICK, REGISTRY_WORK_SLOW };

/* As env_compute(), with one of these two keys. */
void registry_work_submit(struct loop *loop, struct work *work);

#endif
