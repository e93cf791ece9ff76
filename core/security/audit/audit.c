/* audit.c - the first waiting event starts a round: mail to the control loop, a
 * timer, a job. Rounds follow each other while events wait.
 *
 * All jobs have one key, so they never run beside each other. The lock guards
 * only memory, and is never held over a call to the disk. */
#include "security/audit/audit.h"

#include "base/mem.h"
#include "base/trace.h"
#include <pthread.h>

enum { AUDIT_DELAY_MS = 1000 };

struct audit {
    struct loop *loop;
    struct env *env;
    char *folder;
    char *path;
    uint64_t reserve_bytes;

    pthread_mutex_t lock; /* of the next two */
    struct audit_batch waiting;
    bool has_round;

    struct audit_db db;         /* these three are the jobs' */
    struct audit_batch writing; /* kept after a failure, for the next job */
    bool has_warned;

    struct mail mail;
    struct env_timer timer;
    bool has_timer;
    struct work work;
    bool must_retry; /* the job's result */
    bool is_last;    /* the job closes the file */
    void (*closed)(void *arg);
    void *closed_arg;
};

static bool audit_write(struct audit *audit)
{
    struct why why;
    enum err err =
        disk_free_bytes(audit->env->disk, audit->folder) < audit->reserve_bytes
            ? why_set(&why, ERR_FULL, "the disk is full down to its reserve")
            : audit_db_write(&audit->db, &audit->writing,
                             env_wall_ms(audit->env), &why);

    if (err == ERR_NONE) {
        audit_batch_clear(&audit->writing);
    } else if (!audit->has_warned) {
        trace(TRACE_WARN, "audit: events wait in memory, will retry: %s",
              why.text);
    }
    audit->has_warned = err != ERR_NONE;
    return err == ERR_NONE;
}

/* In a job. False: some events could not be written. */
static bool audit_flush(struct audit *audit)
{
    if (audit->writing.first != NULL && !audit_write(audit)) {
        return false;
    }
    pthread_mutex_lock(&audit->lock);
    audit->writing = audit->waiting;
    audit->waiting = (struct audit_batch){0};
    pthread_mutex_unlock(&audit->lock);
    return audit->writing.first == NULL || audit_write(audit);
}

static void audit_work_run(struct work *work)
{
    struct audit *audit = container_of(work, struct audit, work);

    audit->must_retry = !audit_flush(audit);
    if (audit->is_last) {
        audit_db_close(&audit->db);
    }
}

static void audit_start_work(struct audit *audit)
{
    audit->has_timer = false;
    audit->is_last = audit->closed != NULL;
    env_work(audit->env, &audit->work);
}

static void audit_fire(struct env_timer *timer)
{
    audit_start_work(container_of(timer, struct audit, timer));
}

static void audit_schedule(struct audit *audit)
{
    if (audit->closed != NULL) {
        audit_start_work(audit);
    } else {
        audit->has_timer = true;
        env_timer_set(audit->env, &audit->timer, AUDIT_DELAY_MS);
    }
}

static void audit_deliver(struct mail *mail)
{
    audit_schedule(container_of(mail, struct audit, mail));
}

static void audit_free(struct audit *audit)
{
    void (*closed)(void *arg) = audit->closed;
    void *arg = audit->closed_arg;

    audit_batch_clear(&audit->waiting);
    audit_batch_clear(&audit->writing);
    pthread_mutex_destroy(&audit->lock);
    mem_free(audit->folder);
    mem_free(audit->path);
    mem_free(audit);
    closed(arg);
}

static void audit_work_done(struct work *work)
{
    struct audit *audit = container_of(work, struct audit, work);
    bool goes_on;

    if (audit->is_last) {
        audit_free(audit);
        return;
    }
    pthread_mutex_lock(&audit->lock);
    goes_on = audit->must_retry || audit->waiting.first != NULL ||
              audit->closed != NULL;
    audit->has_round = goes_on;
    pthread_mutex_unlock(&audit->lock);
    if (goes_on) {
        audit_schedule(audit);
    }
}

struct audit *audit_open(const struct audit_options *options)
{
    struct audit *audit = MEM_NEW(struct audit);

    audit->loop = options->loop;
    audit->env = loop_env(options->loop);
    audit->folder = mem_dupz(options->data_folder);
    audit->path = mem_printf("%s/audit.db", options->data_folder);
    audit->reserve_bytes = options->reserve_bytes;
    audit->db = (struct audit_db){.path = audit->path,
                                  .retention_ms = options->retention_ms,
                                  .kind_bytes_max = AUDIT_KIND_BYTES};
    audit->mail.deliver = audit_deliver;
    audit->timer.fire = audit_fire;
    audit->work = (struct work){.run = audit_work_run,
                                .done = audit_work_done,
                                .key = (uintptr_t)audit,
                                .may_be_slow = true};
    pthread_mutex_init(&audit->lock, NULL);
    return audit;
}

void audit_close(struct audit *audit, void (*done)(void *arg), void *arg)
{
    bool has_round;

    audit->closed = done;
    audit->closed_arg = arg;
    pthread_mutex_lock(&audit->lock);
    has_round = audit->has_round;
    pthread_mutex_unlock(&audit->lock);
    if (!has_round && audit->db.sql == NULL && audit->writing.first == NULL) {
        audit_free(audit);
    } else if (!has_round || audit->has_timer) {
        env_timer_stop(audit->env, &audit->timer);
        audit_start_work(audit);
    }
}

void audit_record(struct audit *audit, const struct audit_event *event)
{
    bool had_round;
    int64_t now_ms;

    if (audit == NULL) {
        return;
    }
    now_ms = env_wall_ms(audit->env);
    pthread_mutex_lock(&audit->lock);
    audit_batch_add(&audit->waiting, event, now_ms);
    had_round = audit->has_round;
    audit->has_round = true;
    pthread_mutex_unlock(&audit->lock);
    if (!had_round) {
        mail_send(audit->loop, &audit->mail);
    }
}

static void audit_read_run(struct work *work)
{
    struct audit_read *read = container_of(work, struct audit_read, work);
    struct audit *audit = read->audit;

    if (read->page.after == 0) {
        (void)audit_flush(audit); /* the round of these events retries */
    }
    read->err = audit_db_read(&audit->db, &read->page, env_wall_ms(audit->env),
                              &read->why);
    if (read->err == ERR_DAMAGED) {
        trace(TRACE_WARN, "audit: %s", read->why.text);
    }
}

static void audit_read_done(struct work *work)
{
    struct audit_read *read = container_of(work, struct audit_read, work);

    read->done(read);
}

void audit_read(struct audit *audit, struct audit_read *read)
{
    read->audit = audit;
    read->work = (struct work){.run = audit_read_run,
                               .done = audit_read_done,
                               .key = (uintptr_t)audit,
                               .may_be_slow = true};
    env_work(audit->env, &read->work);
}
