/* read_errors.c - see read_errors.h. */
#include "io/loop/read_errors.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/mail.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>

struct read_error {
    struct mail mail;
    char *path;
    char *text;
};

static pthread_mutex_t read_errors_lock = PTHREAD_MUTEX_INITIALIZER;
static struct loop *read_errors_loop; /* under the lock; NULL: no watch */
/* These belong to that loop. */
static read_errors_cb read_errors_heard;
static void *read_errors_arg;

void read_errors_watch(struct loop *loop, read_errors_cb heard, void *arg)
{
    read_errors_heard = heard;
    read_errors_arg = arg;
    must(pthread_mutex_lock(&read_errors_lock) == 0);
    read_errors_loop = heard == NULL ? NULL : loop;
    must(pthread_mutex_unlock(&read_errors_lock) == 0);
}

static void read_errors_deliver(struct mail *mail)
{
    struct read_error *error = container_of(mail, struct read_error, mail);

    if (read_errors_heard != NULL) {
        read_errors_heard(read_errors_arg, error->path, error->text);
    }
    mem_free(error->path);
    mem_free(error->text);
    mem_free(error);
}

/* The lock keeps a mail from reaching a loop that has stopped. */
void read_errors_note(const char *path, const char *text)
{
    must(pthread_mutex_lock(&read_errors_lock) == 0);
    if (read_errors_loop != NULL) {
        struct read_error *error = MEM_NEW(struct read_error);

        *error = (struct read_error){.mail.deliver = read_errors_deliver,
                                     .path = mem_dupz(path),
                                     .text = mem_dupz(text)};
        mail_send(read_errors_loop, &error->mail);
    }
    must(pthread_mutex_unlock(&read_errors_lock) == 0);
}

bool read_errors_are_cause(const struct why *why)
{
    return strstr(why->text, "could not read \"") != NULL &&
           strstr(why->text, strerror(EIO)) != NULL;
}
