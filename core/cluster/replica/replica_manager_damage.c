/* replica_manager_damage.c - brings news of damage to the control loop. */
#include "cluster/replica/replica_manager_private.h"

/* Reconciling a topic closes the replicas that have lost their folders. */
static void replica_manager_find_lost_folders(struct replica_manager *manager)
{
    struct str name;
    void *found;

    for (size_t at = 0; map_next(&manager->topics, &at, &name, &found);) {
        struct local_topic *local = found;

        for (int32_t i = 0; i < local->topic->partitions_count; i++) {
            if (local->replicas[i] != NULL &&
                replica_has_lost_folder(local->replicas[i])) {
                replica_manager_touch(local);
            }
        }
    }
}

static void replica_manager_deliver_damage(struct mail *mail)
{
    struct replica_manager *manager =
        container_of(mail, struct replica_manager, damage_mail);

    atomic_store(&manager->is_damage_mailed, false);
    replica_manager_find_lost_folders(manager);
    if (manager->damage_changed != NULL) {
        manager->damage_changed(manager->damage_arg);
    }
}

void replica_manager_note_damage(void *arg)
{
    struct replica_manager *manager = arg;

    if (!atomic_exchange(&manager->is_damage_mailed, true)) {
        manager->damage_mail.deliver = replica_manager_deliver_damage;
        mail_send(controller_loop(manager->controller), &manager->damage_mail);
    }
}

void replica_manager_watch_damage(struct replica_manager *manager,
                                  void (*changed)(void *arg), void *arg)
{
    manager->damage_changed = changed;
    manager->damage_arg = arg;
}
