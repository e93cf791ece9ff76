/* activity.c - see activity.h. */
#include "server/metrics/activity.h"

#include "base/mem.h"
#include "cluster/controller/controller.h"
#include "cluster/replica/replicas.h"
#include "io/loop/wakeup.h"

struct activity {
    struct wakeup *traffic;
    struct controller_watch watch;
    struct mail woken;
    bool is_armed; /* `woken` is in the wakeup, or on its way */
    struct list waiters;

    void (*closed)(void *arg); /* NULL: open */
    void *closed_arg;
};

static void activity_notify(struct activity *activity, bool is_traffic)
{
    struct list due;
    struct list *node;

    list_init(&due);
    list_move(&activity->waiters, &due);
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    while ((node = list_pop(&due)) != NULL) {
        struct activity_waiter *waiter =
            container_of(node, struct activity_waiter, node);

        if (is_traffic && waiter->ignores_traffic) {
            list_push(&activity->waiters, node);
        } else {
            waiter->notify(waiter);
        }
    }
}

static void activity_free(struct activity *activity)
{
    void (*closed)(void *) = activity->closed;
    void *arg = activity->closed_arg;

    mem_free(activity);
    closed(arg);
}

static void activity_hear_traffic(struct mail *mail)
{
    struct activity *activity = container_of(mail, struct activity, woken);

    activity->is_armed = false;
    if (activity->closed != NULL) {
        activity_free(activity);
    } else {
        activity_notify(activity, true);
    }
}

static void activity_hear_command(struct controller_watch *watch,
                                  const struct state_result *result)
{
    (void)result;
    activity_notify(container_of(watch, struct activity, watch), false);
}

void activity_await(struct activity *activity, struct activity_waiter *waiter)
{
    list_remove(&waiter->node);
    list_push(&activity->waiters, &waiter->node);
    if (!waiter->ignores_traffic && !activity->is_armed) {
        activity->is_armed = true;
        wakeup_arm(activity->traffic, &activity->woken);
    }
}

struct activity *activity_open(struct controller *controller,
                               struct replicas *replicas)
{
    struct activity *activity = MEM_NEW(struct activity);

    activity->traffic = replicas_traffic_wakeup(replicas);
    activity->woken.deliver = activity_hear_traffic;
    activity->watch.applied = activity_hear_command;
    list_init(&activity->waiters);
    controller_watch(controller, &activity->watch);
    return activity;
}

void activity_close(struct activity *activity, void (*done)(void *arg),
                    void *arg)
{
    controller_unwatch(&activity->watch);
    activity->closed = done;
    activity->closed_arg = arg;
    if (!activity->is_armed || wakeup_disarm(activity->traffic)) {
        activity_free(activity);
    }
}
