-- 0009_agreements.sql - feature level 9.

-- The offset below which replicas may delete records. Null: the partition has
-- one replica, which decides alone. -1: its leader has yet to propose one.
alter table partitions add column agreed_start integer;

-- The defaults of the cluster, in layers. `resource` is a broker's id in the
-- layer 'broker', the value in the layer 'applied', and otherwise empty.
create table cluster_configs (
    layer    text not null,
    resource text not null,
    name     text not null,
    value    text not null,
    primary key (layer, resource, name)
) without rowid;

-- The configs that clients have set for share groups.
create table group_configs (
    group_id text not null,
    name     text not null,
    value    text not null,
    primary key (group_id, name)
) without rowid;

-- In the stage 'router': the other keys of `queue` in config.lua, as JSON.
alter table plugin_attachments add column queue text;

-- Kafka's quota of processor time. It is stored, but not enforced.
alter table quotas add column request_percentage real;

-- The definition of a pipeline, as JSON. `topic` is then the pipeline's name.
alter table plugin_lineups add column pipeline text;

-- The queues of share groups. Each also has a row in `offsets`.
create table queue_positions (
    group_id         text not null,
    topic            text not null,
    partition        integer not null,
    next_offset      integer not null,
    next_epoch       integer not null,
    open_records     integer not null,
    first_partitions integer not null,
    generation       integer not null,
    number           integer not null,
    primary key (group_id, topic, partition)
) without rowid;

-- Their open records.
create table queue_ranges (
    group_id      text not null,
    topic         text not null,
    partition     integer not null,
    first_offset  integer not null,
    last_offset   integer not null,
    deliveries    integer not null,
    failed_at     integer,
    skips_backoff integer not null,
    death         integer not null,
    primary key (group_id, topic, partition, last_offset)
) without rowid;

-- The last command that deleted a share group or one of its offsets.
create table queue_fence (
    one       integer primary key check (one = 1),
    log_index integer not null
);

-- The schema registry. This table has one row from its first change on.
create table schema_registry (
    one      integer primary key check (one = 1),
    revision integer not null,
    last_id  integer not null
);

-- Every id that was ever given out. `refs` and `form` become null, and the row
-- of `schemas` goes, when the schema is deleted permanently.
create table schema_ids (
    id          integer primary key,
    type        text not null,
    fingerprint text not null,
    refs        text,
    form        blob
);

create table schemas (
    id   integer primary key,
    type text not null,
    text text not null
);

create table schema_versions (
    subject   text not null,
    version   integer not null,
    schema_id integer not null,
    deleted   integer not null,
    primary key (subject, version)
) without rowid;

create table subjects (
    subject       text not null primary key,
    compatibility text,
    mode          text
) without rowid;
