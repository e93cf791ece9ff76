-- 0010_losses.sql - feature level 10.
--
-- From this level on, the stored sources of plugins may use keys of the
-- manifest that older brokers refuse.

-- The checkpoint that each pipeline has committed last.
create table pipeline_checkpoints (
    pipeline   text primary key,
    checkpoint text not null
) without rowid;

-- Offsets that a queue or a pipeline will never process.
create table losses (
    at           integer not null,
    reader       text not null,
    topic        text not null,
    partition    integer not null,
    first_offset integer not null,
    end_offset   integer not null,
    cause        text not null,
    accepted_at  integer,
    topic_id     text not null,
    primary key (reader, topic_id, partition, first_offset)
);

-- How far `losses` is complete for a reader that a deletion has passed.
create table loss_checks (
    reader      text not null,
    topic_id    text not null,
    partition   integer not null,
    topic       text not null,
    records_end integer not null,
    end_offset  integer not null,
    primary key (reader, topic_id, partition)
) without rowid;

-- The deliveries of a range that do not count towards its limit.
alter table queue_ranges add column excused integer not null default 0;

-- The holds of running backups on compaction.
create table backup_holds (
    id            integer primary key,
    renewed_index integer not null,
    lease_ms      integer not null
);

-- Whether each registration counts as one with normalize=true.
alter table subjects add column normalize text;

-- What a mirror knows about each partition of its copies.
create table mirror_partitions (
    topic          text not null,
    partition      integer not null,
    source_cluster text not null,
    source_epoch   integer not null,
    epoch_offset   integer not null,
    complete_at    integer not null,
    gap_end        integer not null,
    promoted_end   integer not null,
    is_masked      integer not null,
    is_overtaken   integer not null,
    cut_epoch      integer not null,
    primary key (topic, partition)
) without rowid;

-- Schema ids that mean another schema at the source of a mirror.
create table schema_conflicts (
    id     integer not null,
    mirror text not null,
    primary key (id, mirror)
) without rowid;
