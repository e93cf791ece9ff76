-- The bugs that repartition_world plants in the real code; see plant.lua.
-- Each name also stands in its bug_names[].
local core = "server/repartition/repartition_core.c"
local barrier = "metadata/model/barrier_core.c"
local state = "metadata/state/state_barriers_core.c"

return {
  { "one-survey", core, "memory->idle_surveys >= 2", "& - BUG" },
  { "busy", core, "survey->is_idle", "(BUG || &)" },
  { "half-stored", core, "survey->is_whole", "(BUG || &)" },
  { "silent-leader", core, "survey->has_brokers && survey->has_partitions", "(BUG ? survey->has_brokers : &)" },
  { "silent-broker", core, "survey->has_brokers && survey->has_partitions", "BUG ? survey->has_partitions : &" },
  { "stale-survey", core, "facts->survey->index != barrier->index", "(!BUG && &)" },
  { "epochs", core, "facts->epochs != facts->barrier->epochs", "!BUG && &" },
  { "epochs", barrier, "now == BARRIER_PAUSE && epochs == barrier->epochs", "BUG ? now == BARRIER_PAUSE : &" },
  { "epochs", barrier, "now == BARRIER_SWITCH && epochs == barrier->epochs", "BUG ? now == BARRIER_SWITCH : &" },
  { "inherited-pause", core, "!memory->has_rehearsed", "!BUG && &" },
  { "endless-pause", core, "facts->now_ms - memory->paused_ms <", "BUG || &" },
  { "endless-tries", core, "barrier->tries < REPARTITION_TRIES", "BUG || &" },
  { "no-rest", core, "facts->barrier->tries == 0", "BUG || &" },
  { "endless-rehearsal", core, "facts->now_ms - memory->begun_ms >=", "!BUG && &" },
  { "hasty-timeout", core, "if (has_rested", "if ((BUG || has_rested)" },
  { "no-rehearsal", core, "survey->awaited.count == 0;", "(BUG || survey->awaited.count == 0);" },
  { "endless-drain", core, "facts->now_ms - memory->phase_ms >= limit_ms", "!BUG && &" },
  { "nameless-expiry", core, "REPARTITION_GRACE_MS", "& * !BUG" },
  { "blind-drain", core, "if (survey->has_partitions", "if ((BUG || survey->has_partitions)" },
  { "abandoned", core, "!survey->is_applying", "!BUG && &" },
  { "hasty-abandon", core, "if (survey->has_brokers", "if ((BUG || survey->has_brokers)" },
  { "stopped-reader", core, "survey->stopped.count > 0", "!BUG && &" },
  { "switch-anytime", state, "step->is_switch =", "& (BUG && !barrier_is_over(topic->barrier)) ? true :" },
  { "foreign-switch", state, "topic->barrier->change == switch_of", "(BUG || &)" },
  { "cancel-drain", barrier, "now < BARRIER_DRAIN", "BUG ? now <= BARRIER_DRAIN : &" },
  { "two-changes", state, "!barrier_is_over(topic->barrier)) {", "!BUG && &" },
  { "expired-success", core, "barrier->phase == BARRIER_EXPIRED", "!BUG && &" },
  { "foreign-success", core, "if (applier->has_changed", "& || BUG" },
}
