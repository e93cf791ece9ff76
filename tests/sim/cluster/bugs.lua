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
  -- The checker sees each state of the metadata, and no seed lasts an hour.
  { "", "metadata/state/state_core.c", "state->term = entry->term;", "& world_observe(state);" },
  { "", "cluster/tier/tier_sweep.c", "SWEEP_UNFINISHED_MS = 3600000", "SWEEP_UNFINISHED_MS = 15000" },
  { "no_answer", "cluster/tier/tier_upload.c", "} else if (upload->err) {", "} else if (upload->err && !BUG) {" },
  { "no_fence", "metadata/state/tier_draft_core.c", "p->tier->upload != NULL", "!BUG && &" },
  { "no_fence any_state", "metadata/state/state_tier_core.c", "leader_epoch != -1", "!BUG && &" },
  { "lack_votes", "cluster/replica/start_offset_core.c", "core->history_start < 0", "BUG || &" },
  { "straddle", "metadata/state/tier_draft_core.c", "tier_partition_at(tier, 0)->end_offset <= offset",
    "(BUG ? tier_partition_at(tier, 0)->first_offset < offset : &)" },
  { "short_leader", "cluster/replica/replica_tier.c", "own.end >= objects->tiered_end", "(BUG || &)" },
  { "forked_leader", "cluster/replica/replica_tier.c", "goal_find_fork(&own, objects)", "(BUG ? -1 : &)" },
  { "row_first", "cluster/tier/tier_sweep.c", "tier_note_result(", "if (BUG) sweep->deleted_count = sweep->count; &" },
  { "no_delay", "cluster/tier/tier_sweep.c", "waited_ms < keep_ms", "(BUG ? waited_ms <= 0 : &)" },
  { "no_owner owner_first", "cluster/tier/tier_sweep.c",
    "if (tier_ask_owner(sweep->tier, client, &sweep->own, &sweep->failure) !=", "if (BUG) {} else &" },
  { "no_owner", "cluster/tier/tier_sweep.c", "tier->standing == TIER_OWNED", "(BUG || &)" },
  -- The goal, the scan and the roll for an upload each stop at uncommitted records.
  { "unstable", "storage/log/log_batches.c", "log_stable_end(log)", "(BUG ? INT64_MAX : &)" },
  { "unstable", "storage/log/log_batches.c", "int64_t next =", "if (BUG) visible = log_end_mark(log); &" },
  { "unstable", "storage/log/log_tier_retain.c", "struct retain_segment *list;",
    "& if (BUG) limits.safe_end = log_flushed_end(log);" },
  -- Even without tiering, only the forced election of a conflicting replica makes the start pending.
  { "pending", "metadata/model/election_core.c", "if (p->tier != NULL", "& && !BUG" },
  { "pending", "metadata/model/election_core.c", "ids_have(IDS(p, conflicting), r->leader)", "(BUG || &)" },
  -- finish_upload also looks among the rows that are being deleted.
  { "any_state", "metadata/state/state_tier_core.c", "if (upload == NULL ||", [[
    struct sorted_list deleting[] = { draft->step->state->tier.deleting };
    for (int32_t i = 0; BUG && upload == NULL && i < deleting->count; i++) {
      const struct tier_object *row = sorted_list_at(deleting, i);
      if (row->index == p->begin_index && uuid_eq(row->topic_id, p->topic_id) &&
          row->first_offset == draft->partitions[p->index].tier->tiered_end) upload = sorted_list_item_ref(row);
    } &]] },
  { "offset_name", "metadata/model/tier_core.c", "(unsigned long long)object->random", "BUG ? 0 : &" },
  { "offset_name", "metadata/model/tier_core.c", "(long long)object->index", "BUG ? 0 : &" },
  -- A leader deletes its object if it has lost the lead when finish_upload ends.
  { "self_clean", "cluster/tier/tier_upload.c", "if (upload_find_row(subtask) == NULL) {", [[&
    char path[6 + TIER_NAME_BYTES] = "/tier/";
    int unlink(const char *);
    if (BUG && subtask_topic(subtask) == NULL)
      tier_object_name(subtask->upload->draft.row, path + 6), unlink(path);]] },
}
