-- 0012_defaults.sql - feature level 12.

-- When a queue was first declared, if its entry has changed since.
alter table plugin_attachments add column declared_at integer;

-- Has its row from an upgrade of a cluster with serializers, queues or
-- pipelines until the next `tidemark apply`.
create table awaited_apply (
    one integer primary key check (one = 1)
);

-- The user whose commit last moved a group's offsets in a view.
create table view_readers (
    group_id text not null,
    topic text not null,
    reader integer not null,
    primary key (group_id, topic)
) without rowid;
