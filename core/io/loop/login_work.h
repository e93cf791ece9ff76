/* login_work.h - threads for the work that clients cause before they have
 * logged in. They are apart from the disk and plugin threads, so that strangers
 * cannot keep those busy. */
#ifndef RUN_LOGIN_WORK_H
#define RUN_LOGIN_WORK_H

#include "io/loop/loop.h"

/* As env_work(), with keys of its own. WORK_URGENT gets an extra thread. */
void login_work_submit(struct loop *loop, struct work *work);

#endif
