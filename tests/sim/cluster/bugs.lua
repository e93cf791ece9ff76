-- The planted bugs of cluster_world; see ../plant.lua.
return {
  { "mark clock defaults", "metadata/model/election_core.c", "!r->e->shares_start", "BUG || &" },
  { "mark", "storage/log/log_recover.c", "folder->list.count > 0", "!BUG && &" },
  { "clock", "cluster/controller/controller_clocks.c", "beat->wall_ms <= 0", "BUG || &" },
  { "defaults", "metadata/model/defaults_core.c", "if (defaults_are_agreed(configs)", "& && !BUG" },
  { "swap", "cluster/controller/controller_disk.c", "owner == controller->options.node_id", "BUG || &" },
  { "swap", "cluster/replica/replica_manager_strays.c", "manager->began_empty ||", "BUG ? STRAY_REMOVE : &" },
  { "wal", "cluster/replica/replica.c", "replica->core.is_unconfirmed =", "& !BUG &&" },
  { "sync", "storage/log/log_recover.c", "segment_rewrite(segment, plan.sure, why)", "BUG ? ERR_NONE : &" },
  { "tombstone", "storage/log/compact_batch_core.c", "!rules->keeps_expired", "(BUG || &)" },
  { "tombstone", "cluster/replica/follower_core.c", "update->purged_end > MAX", "!BUG && &" },
  { "place", "io/loop/in_place.c", "work_run_timed(work);", "if (!BUG) &" },
  { "standby", "io/loop/standby.c", "while (standby->is_offered", "& || BUG" },
  { "block", "storage/wal/wal_files.c", "memmove(blocks,", "if (!BUG) &" },
  { "ack", "server/queue/queue_store.c", "bool was_failing =", "if (BUG) change->err = change->refusals_count = 0; &" },
  { "open", "metadata/model/stored_queue_core.c", "if (before.first < part.first", "& && !BUG" },
}
