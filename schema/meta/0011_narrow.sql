-- 0011_narrow.sql - feature level 11.

-- The producers that see only the first partitions of a partitioner's topic.
alter table plugin_attachments add column narrow text;
alter table plugin_history add column narrow text;
alter table plugin_history add column old_narrow text;

-- The topic's keys of the same names, which belong to its partitioner.
alter table plugin_attachments add column keep_order integer not null default 0;
alter table plugin_attachments add column active_partitions integer;

-- The plugins and views that read fields as they did below this level.
alter table plugin_attachments add column legacy_fields integer not null
    default 0;
update plugin_attachments set legacy_fields = 1 where plugin is not null;
alter table topics add column legacy_fields integer not null default 0;
update topics set legacy_fields = 1 where view_of is not null;

-- The fault of its disk for which a broker has stepped back.
alter table brokers add column stepped_back text;

-- The last change of the partitioning of each topic with keep_order.
create table barriers (
    topic text primary key,
    phase text not null,
    since integer not null,
    problem text,
    ends text not null,
    first_ends text not null,
    tries integer not null,
    wait_ms integer not null,
    change integer not null,
    log_index integer not null,
    epochs integer not null
) without rowid;

-- The readers that this change waits for, and the patterns that it ignores.
create table barrier_readers (
    topic text not null,
    place integer not null,
    group_id text not null,
    is_ignored integer not null,
    primary key (topic, place)
) without rowid;

-- The topics that config.lua has given an owner or a description.
create view topic_owners as
select topic,
    cast(max(iif(name = 'tidemark.owner', value, null)) as text) as team,
    cast(max(iif(name = 'tidemark.description', value, null)) as text)
        as description
from topic_configs where name in ('tidemark.owner', 'tidemark.description')
group by topic;

-- What the earlier commits of an offset say about its reader.
create table offset_progress (
    group_id text not null,
    topic text not null,
    partition integer not null,
    unchanged_since integer,
    patience_ms integer,
    generation integer not null,
    is_reset integer not null,
    cut_from integer,
    cut_epoch integer,
    must_rejoin integer not null,
    primary key (group_id, topic, partition)
) without rowid;

-- The alerts of config.lua.
create table alert_rules (
    name text primary key,
    sql text not null,
    every_ms integer not null,
    after_ms integer not null,
    log_index integer not null
) without rowid;

-- The last deletions, so that an older config.lua does not undo them.
create table deleted_alerts (
    name text primary key,
    log_index integer not null
) without rowid;

-- The rows that their queries have found, and the queries that fail.
create table alerts (
    name text not null,
    labels text not null,
    value numeric,
    state text not null,
    since integer not null,
    error text,
    primary key (name, state, labels)
) without rowid;

-- The store of tiered storage, and the brokers that have read its `owner`.
create table tier_store (
    one integer primary key,
    store_id text not null,
    readers text not null
);

-- The tiered partitions. Their local start is partitions.agreed_start.
create table tier_partitions (
    topic text not null,
    partition integer not null,
    log_start integer not null,
    tiered_end integer not null,
    spans text not null,
    primary key (topic, partition)
) without rowid;

-- The objects in the store.
create table tier_objects (
    topic text not null,
    partition integer not null,
    first_offset integer not null,
    end_offset integer not null,
    records_end integer not null,
    bytes integer not null,
    oldest_at integer,
    newest_at integer not null,
    leader_epoch integer not null,
    state text not null,
    name text not null,
    trailer_bytes integer not null,
    trailer_crc integer not null,
    deleting_since integer,
    was_stored integer not null,
    topic_id text not null,
    log_index integer not null,
    random integer not null,
    primary key (topic, partition, first_offset, log_index)
) without rowid;
