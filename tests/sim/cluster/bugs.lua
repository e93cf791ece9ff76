-- The planted bugs: each one switches a safeguard of the broker off. The world is
-- built from changed copies of these files, so the product has no such switches.
--
--   bugs.lua         lists the files, below core/
--   bugs.lua FILE    prints the changed copy
--
-- A row has the names of its bugs, a file, a text that occurs once in it, and the
-- replacement. There, & is that text, and BUG is true while one of these bugs is planted.
local changes = {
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

local file = arg[1]
if not file then
  for _, change in ipairs(changes) do
    print(change[2])
  end
  return
end

local source = assert(io.open("core/" .. file)):read("a")
for _, change in ipairs(changes) do
  local name, path, text, replacement = table.unpack(change)
  if path == file then
    local first, last = source:find(text, 1, true)
    if not first or source:find(text, last, true) then
      error(("core/%s must have `%s` once: update the bug %q"):format(file, text, name))
    end
    replacement = replacement:gsub("BUG", ("world_has_bug(%q)"):format(name)):gsub("&+", { ["&"] = text })
    source = source:sub(1, first - 1) .. replacement .. source:sub(last + 1)
  end
end
io.write(('_Bool world_has_bug(const char *names);\n#line 1 "core/%s"\n'):format(file), source)
