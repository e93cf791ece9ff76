-- 0011_narrow.sql - feature level 11.

-- The producers that see only the first partitions of a partitioner's topic.
alter table plugin_attachments add column narrow text;
alter table plugin_history add column narrow text;
alter table plugin_history add column old_narrow text;
